package access

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/bcrypt"

	"nactor/internal/auth"
	"nactor/internal/naming"
)

// ThrottledError means that a user or an address has had too many failed logins.
type ThrottledError struct{ Wait time.Duration }

func (e ThrottledError) Error() string {
	return fmt.Sprintf("too many wrong passwords: try again in %v", max(e.Wait.Round(time.Second), time.Second))
}

const (
	defaultCost = 10 // as in Nacos
	maxPassword = 72 // bcrypt ignores further bytes
)

// Hash returns the bcrypt hash of a password, as Nacos stores it.
func Hash(password string) (string, error) { return hash(password, defaultCost) }

func hash(password string, cost int) (string, error) {
	b, err := bcrypt.GenerateFromPassword(truncatePassword(password), cost)
	if err != nil {
		return "", fmt.Errorf("hash a password: %w", err)
	}
	return string(b), nil
}

// IsHash reports whether s is a valid bcrypt hash.
func IsHash(s string) bool {
	_, err := bcrypt.Cost([]byte(s))
	return err == nil && len(s) == hashLength
}

const hashLength = 60

// MatchesHash reports whether a password matches a hash.
func MatchesHash(hash, password string) bool {
	return bcrypt.CompareHashAndPassword([]byte(hash), truncatePassword(password)) == nil
}

// truncatePassword truncates a long password, as Java's bcrypt silently does.
func truncatePassword(password string) []byte {
	return []byte(password[:min(len(password), maxPassword)])
}

// passwordChecker verifies passwords. A bcrypt comparison deliberately takes about 50 ms of CPU, so
// recent results are cached, as digests with a per-process salt.
type passwordChecker struct {
	salt  [16]byte
	sem   chan struct{} // limits the CPUs that bcrypt may use
	decoy func() string // a dummy hash, so that a login takes equally long for an unknown user

	directory Directory // may be nil

	mu       sync.Mutex
	throttle auth.Throttle
	verified map[string]verification   // by login name
	busy     map[auth.ThrottleKey]bool // the attempts of a key take turns, so that each one is counted
	running  int                       // calls of verify
	idle     sync.Cond                 // signals the end of an attempt
}

// verification is a cached correct password.
type verification struct {
	digest  auth.Digest
	account string
	expires time.Time // zero for a stored password, whose hash is part of the digest
}

const (
	maxVerified = 50_000
	maxRunning  = 64 // also bounds the connections to the directory
)

func newPasswordChecker(cost int, directory Directory) *passwordChecker {
	p := &passwordChecker{
		busy: map[auth.ThrottleKey]bool{}, sem: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
		verified: map[string]verification{}, directory: directory,
	}
	p.idle.L = &p.mu
	if directory != nil {
		p.throttle.Recheck = directoryRecheck
	}
	rand.Read(p.salt[:]) // never fails
	p.decoy = sync.OnceValue(func() string {
		h, err := hash(rand.Text(), cost)
		if err != nil {
			panic(err) // hashing a short random string cannot fail
		}
		return h
	})
	return p
}

// check returns the name of the account that the credentials are for: user's, or else that of a
// directory user. A user with an empty name does not exist.
func (p *passwordChecker) check(user auth.User, cred Credentials, now time.Time) (account string, err error) {
	key := auth.ThrottleKey{User: cred.User, Address: throttleAddress(cred.From)}
	if len(key.User) > naming.MaxName { // no account has such a name, and the throttle would keep it
		key.User = "(too long)"
	}
	if p.directory != nil { // directories ignore case
		key.User = strings.ToLower(key.User)
	}
	// notStored stands for a password that is not the stored one, and that the directory could not
	// check.
	digest, notStored := p.digest("checked", user, cred), p.digest("not stored", user, cred)

	p.mu.Lock()
	defer p.mu.Unlock()
	for p.busy[key] {
		p.idle.Wait()
	}
	if account, err := p.cached(key, cred.User, digest, now); account != "" || err != nil {
		return account, err
	}
	p.busy[key] = true
	defer p.idle.Broadcast()
	defer delete(p.busy, key)
	for p.running == maxRunning {
		p.idle.Wait()
	}
	if wait := p.throttle.Wait(key, now); wait > 0 { // the address has been blocked meanwhile
		return "", ThrottledError{wait}
	}
	repeated := p.throttle.KnownWrong(key, notStored, now)
	known, err := func() (verification, error) {
		p.running++
		p.mu.Unlock()
		defer func() { p.mu.Lock(); p.running-- }()
		return p.verify(user, cred, repeated, now)
	}()

	switch {
	case err == nil:
		p.throttle.Succeeded(key)
		if len(p.verified) >= maxVerified {
			clear(p.verified)
		}
		known.digest = digest
		p.verified[cred.User] = known
	case err == auth.ErrUnknownUser:
		p.throttle.Failed(key, digest, now)
	case user.Name != "": // the guess at the stored password counts, even if the directory is down
		if !repeated {
			p.throttle.Failed(key, notStored, now)
		}
		err = auth.ErrUnknownUser
	}
	return known.account, err
}

// cached returns the account or the error if the result is known without a check. p.mu must be held.
func (p *passwordChecker) cached(key auth.ThrottleKey, name string, digest auth.Digest, now time.Time) (string, error) {
	switch known, wait := p.verified[name], p.throttle.Wait(key, now); {
	case p.throttle.KnownWrong(key, digest, now):
		return "", auth.ErrUnknownUser
	case wait > 0:
		return "", ThrottledError{wait}
	case known.digest == digest && (known.expires.IsZero() || now.Before(known.expires)):
		return known.account, nil
	}
	return "", nil
}

// verify tries the stored password, unless skipStored, and then the directory, as Nacos does.
func (p *passwordChecker) verify(user auth.User, cred Credentials, skipStored bool, now time.Time) (verification, error) {
	if user.Name != "" && !skipStored && p.compare(user.Hash, cred.Password) {
		// Test the hash rather than the password: bcrypt has other spellings of each password.
		if !strings.HasPrefix(user.Name, directoryPrefix) || !p.compare(user.Hash, placeholderPassword) {
			return verification{account: user.Name}, nil
		}
	}
	name, err := "", error(auth.ErrUnknownUser)
	if p.directory != nil && cred.Password != "" && auth.CheckUserName(directoryPrefix+cred.User) == nil {
		name, err = p.directory.Authenticate(cred.User, cred.Password)
	}
	if err == nil {
		return verification{account: directoryPrefix + name, expires: now.Add(directoryCacheTTL)}, nil
	}
	// No decoy while the directory is down: those attempts are not throttled.
	if user.Name == "" && err == auth.ErrUnknownUser {
		p.compare(p.decoy(), cred.Password)
	}
	return verification{}, err
}

func (p *passwordChecker) compare(hash, password string) bool {
	p.sem <- struct{}{}
	defer func() { <-p.sem }()
	return MatchesHash(hash, password)
}

// digest returns the cache key of a kind for credentials and the hash they are compared with.
func (p *passwordChecker) digest(kind string, user auth.User, cred Credentials) auth.Digest {
	return sha256.Sum256(fmt.Appendf(p.salt[:len(p.salt):len(p.salt)], "%s\x00%s\x00%q%s", kind, user.Hash, cred.User, cred.Password))
}

// throttleAddress returns the address to throttle. For IPv6 that is the /64 prefix, because a host
// typically controls all of it.
func throttleAddress(a netip.Addr) string {
	a = a.Unmap()
	if a.Is6() {
		if p, err := a.Prefix(64); err == nil {
			return p.String()
		}
	}
	return a.String()
}
