package access

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"fmt"

	"nactor/internal/auth"
)

// OfferCode returns a new code with which somebody can make the first administrator here.
func (c *Control) OfferCode() string {
	code := rand.Text()
	c.code.Store(&code)
	return code
}

// FirstAdmin makes the first administrator for who knows the code of this node.
func (c *Control) FirstAdmin(ctx context.Context, cred Credentials, code string) error {
	if c.Accounts().HasAdmin() {
		return auth.ErrHasAdmin
	}
	want := c.code.Load()
	if want == nil || subtle.ConstantTimeCompare([]byte(code), []byte(*want)) != 1 {
		c.Refused(cred.User, cred.From, "make the first administrator", errNoCode)
		return errNoCode
	}
	user, err := c.NewUser(cred.User, cred.Password, true)
	if err != nil {
		return err
	}
	if err := c.Change(ctx, auth.FirstAdmin{User: user}); err != nil {
		return err
	}
	c.code.Store(nil)
	c.cfg.Audit.Info("first administrator", "user", cred.User, "from", cred.From)
	return nil
}

// errNobody begins as any refusal does, since clients know it by its beginning.
var errNobody = fmt.Errorf("%w This server has no administrator yet. To make one, run this on its machine: nactor user create nacos --admin", auth.ErrUnknownUser)
