package access

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"fmt"

	"nactor/internal/auth"
)

// NewSetupCode returns a new one-time code for creating the first administrator on this node.
func (c *Control) NewSetupCode() string {
	code := rand.Text()
	c.setupCode.Store(&code)
	return code
}

// FirstAdmin creates the first administrator, if code is this node's setup code.
func (c *Control) FirstAdmin(ctx context.Context, cred Credentials, code string) error {
	if c.Accounts().HasAdmin() {
		return auth.ErrHasAdmin
	}
	want := c.setupCode.Load()
	if want == nil || subtle.ConstantTimeCompare([]byte(code), []byte(*want)) != 1 {
		c.AuditDenial(cred.User, cred.From, "make the first administrator", errWrongCode)
		return errWrongCode
	}
	user, err := c.NewUser(cred.User, cred.Password, true)
	if err != nil {
		return err
	}
	if err := c.Change(ctx, auth.FirstAdmin{User: user}); err != nil {
		return err
	}
	c.setupCode.Store(nil)
	c.cfg.Audit.Info("first administrator", "user", cred.User, "from", cred.From)
	return nil
}

// errNoAdmin starts with the usual message, because clients match on that prefix.
var errNoAdmin = fmt.Errorf("%w This server has no administrator yet. To create one, run this in its home directory: "+
	"nactor user create nacos --admin, or start it with nactor.auth.admin-password", auth.ErrUnknownUser)
