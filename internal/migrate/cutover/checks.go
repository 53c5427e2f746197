package cutover

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"nactor/internal/auth"
	"nactor/internal/migrate/copies"
	"nactor/internal/migrate/machine"
	"nactor/internal/nacosclient"
	"nactor/internal/settings"
)

const bridgeAdvice = "start Nactor beside it, and move the applications with nactor bridge start; see docs/migration.md"

var errEmbedded = machine.Usagef("this Nacos has embedded storage, and can be replaced in place only with an external database: %s. Otherwise %s",
	settings.KeepAddressAdvice, bridgeAdvice)

// checkMethod returns an error if a running Java node needs another method. It precedes the other
// checks, whose advice would be in vain, and so needs no valid keys.
func checkMethod(ctx context.Context, m *machine.Machine) error {
	if err := CheckProcess(m.JavaProc); err != nil {
		return err
	}
	if platform := m.JavaProc.Command.Java().UnsupportedPlatform(m.Home); platform != "" {
		return machine.Usagef("this Nacos uses the database %s, which Nactor lacks: %s. Otherwise %s", platform, settings.KeepAddressAdvice, bridgeAdvice)
	}
	o := m.ServerOptions()
	o.Set = append(o.Set, "nacos.core.auth.enabled=false")
	cfg, err := settings.Load(o)
	if err != nil {
		return nil // a later check reports it
	}
	if cfg.Storage != settings.External {
		return errEmbedded
	}
	java := nacosclient.New(cfg.Self().String(), nacosclient.Options{ContextPath: cfg.ContextPath, Timeout: exchangeTimeout})
	defer java.Close()
	state, _ := java.State(ctx) // likewise
	m.SetJavaVersion(state.Version)
	return checkCopyable(state.Version)
}

func checkCopyable(version string) error {
	if nacosclient.ListsAllInstances(version) {
		return nil
	}
	return machine.Usagef("Nacos %s cannot be replaced in place, because it cannot list all its instances: upgrade it to 2.0.4 first, or %s", version, bridgeAdvice)
}

// CheckProcess returns an error if Nactor cannot take the place of a Java process, whatever its settings.
func CheckProcess(java *machine.Process) error {
	switch {
	case java.InContainer():
		return machine.Usagef("this Nacos runs in a container, which would end with Java, or come back with it: %s", bridgeAdvice)
	case java.Command.Embedded():
		return errEmbedded
	}
	return nil
}

// checkMembers returns an error if the running server has more members than vote.
func (c *command) checkMembers(ctx context.Context) error {
	nodes, _ := c.Client.Node(c.Config.Self().String()).Nodes(ctx) // Nacos 3 lacks that route, and Nactor may be down
	if len(nodes) <= len(c.members()) {
		return nil
	}
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, n.Address)
	}
	return fmt.Errorf("the cluster has the members %v, but this home lists %v: correct conf/cluster.conf, or remove the other nodes", addresses, c.members())
}

// findTokenKey finds out how Java signs tokens, and makes the command use such a token.
func (c *command) findTokenKey(ctx context.Context) (found copies.JavaTokens, err error) {
	if !c.Config.Access.Required {
		return found, nil
	}
	tried := map[string]bool{}
	for _, old := range []bool{false, true} { // an old key may be a mere leftover of Nacos 2.0
		for _, reading := range []auth.Reading{"", auth.Verbatim, auth.Lenient} {
			candidate := copies.JavaTokens{OldTokenKey: old, KeyReading: reading}
			key := c.javaKey(candidate)
			if !tried[string(key)] && c.javaAccepts(ctx, key) {
				c.useTokenOf(candidate)
				return candidate, nil
			}
			tried[string(key)] = true
		}
	}
	return found, errors.New("the applications would lose their tokens, because Java does not accept the token key of conf/application.properties. " +
		"If it is ready, put Java's key into nacos.core.auth.plugin.nacos.token.secret.key, and a new one, if you need it, into nactor.auth.token-key. " +
		"If Java was given none, its key is " + auth.DefaultNacosSecret)
}

// javaKey returns the secret that signs Java's tokens, or nil if the settings have none.
func (c *command) javaKey(t copies.JavaTokens) auth.Secret {
	a := c.Config.Access
	if t.OldTokenKey && a.JavaSecret != nil {
		return a.JavaReadings.Or(t.KeyReading, a.JavaSecret)
	}
	return a.Readings.Or(t.KeyReading, a.Secret)
}

// useTokenOf gives the command's client a token that Java accepts, preferably that of the operator's login.
func (c *command) useTokenOf(t copies.JavaTokens) {
	key := c.javaKey(t)
	if key == nil || !c.Config.Access.NeedsAccounts() {
		return
	}
	c.Client.Token = c.SavedToken(c.Self)
	if login, err := key.Verify(c.Client.Token, time.Now()); err != nil || login.Fingerprint == "" {
		c.Client.Token = c.adminToken(key)
	}
}

func (c *command) javaAccepts(ctx context.Context, key auth.Secret) bool {
	self := c.Config.Self().String() // the list of an address server may have changed it
	if !c.hasServices() {
		return c.JavaAccepts(ctx, self, key, "/v1/cs/history", "/v3/client/cs/config")
	}
	return c.JavaAccepts(ctx, self, key, "/v1/ns/service/list", "/v3/client/ns/instance/list")
}

// tokenKeyDigest lets machines compare their token keys without showing them.
func tokenKeyDigest(cfg *settings.Config) string {
	if !cfg.Access.Required {
		return ""
	}
	sum := sha256.Sum256(cfg.Access.Secret)
	return fmt.Sprintf(" and token key %x", sum[:2])
}
