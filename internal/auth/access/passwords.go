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

// TooMany says that a user or an address has guessed too often.
type TooMany struct{ Wait time.Duration }

func (e TooMany) Error() string {
	return fmt.Sprintf("too many wrong passwords: try again in %v", max(e.Wait.Round(time.Second), time.Second))
}

const (
	cost        = 10 // as in Nacos
	maxPassword = 72 // bytes that bcrypt looks at
)

// Hash returns the hash of a password as Nacos stores it.
func Hash(password string) (string, error) { return hash(password, cost) }

func hash(password string, cost int) (string, error) {
	b, err := bcrypt.GenerateFromPassword(cutPassword(password), cost)
	if err != nil {
		return "", fmt.Errorf("hash a password: %w", err)
	}
	return string(b), nil
}

// IsHash reports whether a text is a hash that passwords can be compared with.
func IsHash(text string) bool {
	_, err := bcrypt.Cost([]byte(text))
	return err == nil && len(text) == hashLength
}

const hashLength = 60

// HasPassword reports whether a hash is that of a password.
func HasPassword(hash, password string) bool {
	return bcrypt.CompareHashAndPassword([]byte(hash), cutPassword(password)) == nil
}

// cutPassword does what Java's bcrypt does without a word.
func cutPassword(password string) []byte { return []byte(password[:min(len(password), maxPassword)]) }

// passwords checks passwords. One check takes some 50 ms of a processor, on purpose, so those
// that were right or wrong just now are remembered, as sums with a salt of this process.
type passwords struct {
	salt  [16]byte
	seed  maphash.Seed
	turns [64]sync.Mutex // one guess at a time for who guesses
	slots chan struct{}  // the processors that may check
	decoy func() string  // a hash that takes as long as a real one, for users that are not there

	mu       sync.Mutex
	throttle auth.Throttle
	right    map[string]auth.Digest // by user
}

func newPasswords(cost int) *passwords {
	p := &passwords{seed: maphash.MakeSeed(), slots: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)), right: map[string]auth.Digest{}}
	rand.Read(p.salt[:]) // never fails
	p.decoy = sync.OnceValue(func() string {
		h, err := hash(rand.Text(), cost)
		if err != nil {
			panic(err) // a password of letters has a hash
		}
		return h
	})
	return p
}

// check returns nil for the right password. A user without a name is not there.
func (p *passwords) check(user auth.User, cred Credentials, now time.Time) error {
	who := auth.Guesser{User: cred.User, Address: network(cred.From)}
	turn := &p.turns[maphash.Comparable(p.seed, who)%uint64(len(p.turns))]
	turn.Lock()
	defer turn.Unlock()

	digest := p.digest(user.Hash, cred.Password)
	p.mu.Lock()
	wait, wrong := p.throttle.Wait(who, now), p.throttle.Known(who, digest, now)
	known, ok := p.right[user.Name]
	p.mu.Unlock()
	switch {
	case wrong:
		return auth.ErrUnknownUser
	case wait > 0:
		return TooMany{wait}
	case ok && known == digest:
		return nil
	}
	right := p.compare(user, cred.Password)
	p.mu.Lock()
	defer p.mu.Unlock()
	if !right {
		p.throttle.Failed(who, digest, now)
		return auth.ErrUnknownUser
	}
	p.throttle.Succeeded(who)
	p.right[user.Name] = digest // of users that exist: their number bounds it
	return nil
}

func (p *passwords) compare(user auth.User, password string) bool {
	p.slots <- struct{}{}
	defer func() { <-p.slots }()
	stored := user.Hash
	if user.Name == "" {
		stored = p.decoy()
	}
	return HasPassword(stored, password) && user.Name != ""
}

// digest stands for a password and the hash that it was compared with.
func (p *passwords) digest(hash, password string) auth.Digest {
	return sha256.Sum256(fmt.Appendf(p.salt[:len(p.salt):len(p.salt)], "%s\x00%s", hash, password))
}

// network is what counts as one address: who has an IPv6 address has the 2⁶⁴ beside it.
func network(a netip.Addr) string {
	if a = a.Unmap(); a.Is6() {
		if p, err := a.Prefix(64); err == nil {
			return p.String()
		}
	}
	return a.String()
}
