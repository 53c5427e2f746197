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

// What the operator must know before a return is decided.

func (r *rollback) printCost(ctx context.Context) {
	fmt.Fprintf(r.Out, "Returning %s, in %s, to Java. All of %v switch together.\n", r.Config.Self(), r.Home, r.members())
	if r.Firewall {
		fmt.Fprintf(r.Out, "A firewall rule keeps clients out until Java has all instances, which takes a minute or two. Deploy nothing,\n"+
			"and do not interrupt the command: it keeps the instances registered until their clients are back.\n")
		return
	}
	fmt.Fprint(r.Out, "No server responds until Java has started, which takes a minute or two. With --firewall=false, lists can then be\n"+
		"incomplete or old for about a minute, and include offline instances, so calls between applications can fail.\n"+
		"Change no persistent instances, offline states or weights until this command ends: it may overwrite them.\n")
	if offline, err := r.offlineInstances(ctx); err != nil {
		fmt.Fprintf(r.Out, "The offline instances could not be listed: %v\n", err)
	} else if len(offline) > 0 {
		fmt.Fprintf(r.Out, "These offline instances may get traffic: %s\n", someOf(offline))
	}
}

func (r *rollback) servesNaming() bool { return r.NactorPID() != 0 && r.hasServices() }

func (r *rollback) nactorClient() *nacosclient.Client {
	options := r.clientOptions()
	options.Timeout = 5 * exchangeTimeout
	if r.Config.Access.Required {
		options.Header = nil // the token has to do, as it does for Java's gRPC port
		options.Token = func() string { return r.adminToken(r.Config.Access.Secret) }
	}
	return nacosclient.New(r.Config.Self().String(), options)
}

func (r *rollback) offlineInstances(ctx context.Context) (names []string, err error) {
	if !r.servesNaming() {
		return nil, nil
	}
	nactor := r.nactorClient()
	defer nactor.Close()
	lists, err := nactor.Lists(ctx)
	for key, list := range lists {
		for _, in := range list.Instances {
			if !in.Enabled {
				names = append(names, copies.AddressOf(key, in))
			}
		}
	}
	return names, err
}

// adminToken signs a token for the user of the operator's login, or else for the first administrator.
func (c *command) adminToken(key auth.Secret) string {
	claims := auth.Claims{User: settings.FirstAdmin, Expires: time.Now().Add(max(c.Config.Access.TokenTTL, 2*voteTimeout))}
	for _, k := range []auth.Secret{key, c.Config.Access.Secret} {
		if login, err := k.Verify(c.SavedToken(c.Self), time.Now()); err == nil {
			claims.User = login.User
		}
	}
	claims.Fingerprint = c.Fingerprint(claims.User)
	return key.Sign(claims)
}

// checkFirewall returns an error if the ports could not be closed, or Java would reject the copies.
func (r *rollback) checkFirewall(ctx context.Context) error {
	if !r.Firewall {
		return nil
	}
	if _, err := r.offlineInstances(ctx); nacosclient.Denied(err) && !machine.IsKeyRejected(err) { // both servers have the same users
		return machine.Usagef("this command needs an administrator to register instances in Java: run nactor login --server %s (%w)", r.Self, err)
	}
	return r.findFirewall(lossOfReturn)
}

// checkKinds returns an error if Java could not become complete, because it would reject instances.
func (r *rollback) checkKinds(ctx context.Context) error {
	if !r.Firewall || !r.servesNaming() {
		return nil
	}
	nactor := r.nactorClient()
	defer nactor.Close()
	var mixed []string
	for s, err := range nactor.Services(ctx, nil) {
		if err != nil {
			break // a broken node must not prevent the return; the other machines check too
		}
		if len(s.Instances) > 0 && s.Ephemeral > 0 {
			mixed = append(mixed, s.Key.String())
		}
	}
	if len(mixed) > 0 {
		return fmt.Errorf("these services have both persistent and ephemeral instances, and Java would reject the ephemeral ones: %s. "+
			"Move one kind to another service, or add --force", someOf(mixed))
	}
	return nil
}

// keyChoice is what decides which applications Java locks out. It accepts one token key, and SDKs do not
// log in again when their token is rejected.
type keyChoice struct {
	replacedAt time.Time // when Nactor began to sign with a new key; zero if it has kept Java's
	tokenTTL   time.Duration
	javaHasNew bool // Java's setting has the key with which Nactor signs
}

// advise says which key to leave in Java's setting, and whom to restart. It returns an error if the
// other key would lock out fewer applications.
func (k keyChoice) advise(now time.Time) (string, error) {
	const setting = "nacos.core.auth.plugin.nacos.token.secret.key (for Nacos 2.0: nacos.core.auth.default.token.secret.key)"
	since := k.replacedAt.Local().Format(time.DateTime)
	allNew := k.replacedAt.Add(k.tokenTTL)
	mostlyNew := now.After(k.replacedAt.Add(k.tokenTTL / 2))
	wait := fmt.Sprintf(" With the new key, a return after %s locks out none", allNew.Local().Format(time.DateTime))
	switch {
	case k.javaHasNew && now.After(allNew):
		return "", nil
	case now.After(allNew):
		return "", errors.New("all applications have tokens of Nactor's key, which Java would reject: " +
			"put that key into " + setting + " on all machines, or add --force and restart the applications")
	case k.javaHasNew && mostlyNew:
		return "Leave the new token key in " + setting + ". Afterwards, restart the applications that have run since before " + since +
			" and get 403, because they have not renewed their token." + wait + ".", nil
	case k.javaHasNew:
		return "", errors.New("most applications still have tokens of the old key, which Java would reject: put the old key back into " + setting +
			" on all machines, or add --force and restart those that have run since before " + since + "." + wait)
	case mostlyNew:
		return "", errors.New("most applications have tokens of the new key by now, which Java would reject: put that key into " + setting +
			" on all machines, or add --force and restart the applications." + wait)
	}
	return "Leave the old token key in " + setting + ". Afterwards, restart the applications that have started since " + since +
		", and those that get 403, because they have renewed their token." + wait + ".", nil
}

func keyDigest(key auth.Secret) string { return fmt.Sprintf("%.4x", sha256.Sum256(key)) }

func (r *rollback) checkTokens() error {
	a := r.Config.Access
	if !a.Required {
		return nil
	}
	// Without a key for Nactor alone, a second one is Java's only if the replacement has seen it in use.
	usesSecond := a.JavaSecret != nil && r.plan.Origin.OldTokenKey
	newIsRemoved := keyDigest(a.Secret) == r.plan.OldKeyDigest
	choice := keyChoice{tokenTTL: a.TokenTTL, javaHasNew: !a.OwnKeyDiffers && !usesSecond && !newIsRemoved}
	if r.plan.Origin.OldTokenKey {
		choice.replacedAt = r.plan.Origin.At
	}
	advice, err := choice.advise(time.Now())
	if advice != "" {
		fmt.Fprintf(r.Out, "\n      %s  ", advice)
	}
	return err
}
