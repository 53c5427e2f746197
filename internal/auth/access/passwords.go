package access

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"hash/maphash"
	"net/netip"
	"runtime"
	"sync"
	"time"

	"golang.org/x/crypto/bcrypt"

	"nactor/internal/auth"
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
	seed  maphash.Seed
	locks [64]sync.Mutex // striped; serializes the attempts of a throttle key
	sem   chan struct{}  // limits the CPUs that bcrypt may use
	decoy func() string  // a dummy hash, so that a login takes equally long for an unknown user

	directory Directory // may be nil

	mu       sync.Mutex
	throttle auth.Throttle
	verified map[string]verification // by login name
}

// verification is a cached correct password.
type verification struct {
	digest  auth.Digest
	account string
	expires time.Time // zero for a stored password, whose hash is part of the digest
}

const maxVerified = 50_000

func newPasswordChecker(cost int, directory Directory) *passwordChecker {
	p := &passwordChecker{seed: maphash.MakeSeed(), sem: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)), verified: map[string]verification{}, directory: directory}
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
	lock := &p.locks[maphash.Comparable(p.seed, key)%uint64(len(p.locks))]
	lock.Lock()
	defer lock.Unlock()

	digest := p.digest(user.Hash, cred.Password)
	p.mu.Lock()
	wait, wrong := p.throttle.Wait(key, now), p.throttle.KnownWrong(key, digest, now)
	known := p.verified[cred.User]
	p.mu.Unlock()
	switch {
	case wrong:
		return "", auth.ErrUnknownUser
	case wait > 0:
		return "", ThrottledError{wait}
	case known.digest == digest && (known.expires.IsZero() || now.Before(known.expires)):
		return known.account, nil
	}
	known, err = p.verify(user, cred, now)
	p.mu.Lock()
	defer p.mu.Unlock()
	switch err {
	case auth.ErrUnknownUser:
		p.throttle.Failed(key, digest, now)
	case nil:
		p.throttle.Succeeded(key)
		if len(p.verified) >= maxVerified {
			clear(p.verified)
		}
		known.digest = digest
		p.verified[cred.User] = known
	}
	return known.account, err
}

// verify tries the stored password and then the directory, as Nacos does.
func (p *passwordChecker) verify(user auth.User, cred Credentials, now time.Time) (verification, error) {
	if p.compare(user, cred.Password) {
		return verification{account: user.Name}, nil
	}
	if p.directory == nil || cred.Password == "" || !auth.ValidUserName(directoryPrefix+cred.User) {
		return verification{}, auth.ErrUnknownUser
	}
	name, err := p.directory.Authenticate(cred.User, cred.Password)
	switch {
	case err == nil:
		return verification{account: directoryPrefix + name, expires: now.Add(directoryCacheTTL)}, nil
	case user.Name != "": // the guess at the stored password counts, even if the directory is down
		return verification{}, auth.ErrUnknownUser
	}
	return verification{}, err
}

func (p *passwordChecker) compare(user auth.User, password string) bool {
	p.sem <- struct{}{}
	defer func() { <-p.sem }()
	stored := user.Hash
	if user.Name == "" {
		stored = p.decoy()
	}
	return MatchesHash(stored, password) && user.Name != ""
}

// digest returns the cache key for a password and the hash it is compared with.
func (p *passwordChecker) digest(hash, password string) auth.Digest {
	return sha256.Sum256(fmt.Appendf(p.salt[:len(p.salt):len(p.salt)], "%s\x00%s", hash, password))
}

// throttleAddress returns the address to throttle. For IPv6 that is the /64 prefix, because a host
// typically controls all of it.
func throttleAddress(a netip.Addr) string {
	if a = a.Unmap(); a.Is6() {
		if p, err := a.Prefix(64); err == nil {
			return p.String()
		}
	}
	return a.String()
}
