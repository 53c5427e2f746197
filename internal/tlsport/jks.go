package tlsport

import (
	"bytes"
	"crypto/sha1"
	"crypto/subtle"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf16"

	"golang.org/x/crypto/cryptobyte"
)

// The JKS format is that of the JDK's JavaKeyStore and KeyProtector. keystore-go reads it too, but
// not without a password, nor with one outside Latin-1.
const (
	jksMagic                 = "\xfe\xed\xfe\xed"
	jksKeyTag, jksTrustedTag = 1, 2
	jksDigestSalt            = "Mighty Aphrodite"
)

var errDamaged = errors.New("the file is damaged")

func parseJKS(data []byte, password string) (*keyStore, error) {
	r := jksReader{in: data[len(jksMagic):]}
	r.version = r.uint32()
	store := &keyStore{}
	for n := r.uint32(); n > 0 && r.err == nil; n-- {
		tag, alias := r.uint32(), r.text()
		r.bytes(8) // creation time
		switch tag {
		case jksKeyTag:
			encrypted := r.bytes(int(r.uint32()))
			key := keyEntry{alias: alias, decrypt: func(password string) ([]byte, error) { return decryptJKSKey(encrypted, password) }}
			for n := r.uint32(); n > 0 && r.err == nil; n-- {
				key.chain = append(key.chain, r.certificate())
			}
			store.keys = append(store.keys, key)
		case jksTrustedTag:
			store.trusted = append(store.trusted, r.certificate())
		default:
			return nil, errDamaged
		}
	}
	signed := data[:len(data)-len(r.in)]
	digest := r.bytes(sha1.Size)
	if r.err != nil {
		return nil, r.err
	}
	if password != "" && !bytes.Equal(digest, sha1Of(utf16BE(password), []byte(jksDigestSalt), signed)) {
		return nil, fmt.Errorf("%w, or %w", errPassword, errDamaged)
	}
	slices.SortFunc(store.keys, func(a, b keyEntry) int { return strings.Compare(a.alias, b.alias) }) // Java has them in hash order
	return store, nil
}

// jksReader reads the fields of a file. After an error it returns zero values.
type jksReader struct {
	in      cryptobyte.String
	version uint32
	err     error
}

func (r *jksReader) check(ok bool) {
	if !ok && r.err == nil {
		r.err = errDamaged
	}
}

func (r *jksReader) uint32() (n uint32) {
	r.check(r.in.ReadUint32(&n))
	return n
}

func (r *jksReader) bytes(n int) (b []byte) {
	r.check(r.in.ReadBytes(&b, n))
	return b
}

func (r *jksReader) text() string {
	var s cryptobyte.String
	r.check(r.in.ReadUint16LengthPrefixed(&s))
	return string(s)
}

func (r *jksReader) certificate() []byte {
	if r.version > 1 {
		r.text() // the type, X.509
	}
	return r.bytes(int(r.uint32()))
}

// decryptJKSKey decrypts a salt, followed by the key XORed with a chain of digests, and a checksum.
func decryptJKSKey(der []byte, password string) ([]byte, error) {
	var info encryptedKey
	if _, err := asn1.Unmarshal(der, &info); err != nil || len(info.Data) < 2*sha1.Size {
		return nil, errDamaged
	}
	secret, end := utf16BE(password), len(info.Data)-sha1.Size
	digest, key := info.Data[:sha1.Size], slices.Clone(info.Data[sha1.Size:end])
	for block := range slices.Chunk(key, sha1.Size) {
		digest = sha1Of(secret, digest)
		subtle.XORBytes(block, block, digest)
	}
	if !bytes.Equal(info.Data[end:], sha1Of(secret, key)) {
		return nil, errPassword
	}
	return key, nil
}

func sha1Of(parts ...[]byte) []byte {
	sum := sha1.Sum(slices.Concat(parts...))
	return sum[:]
}

// utf16BE returns the bytes of a Java char array.
func utf16BE(s string) (b []byte) {
	for _, c := range utf16.Encode([]rune(s)) {
		b = binary.BigEndian.AppendUint16(b, c)
	}
	return b
}
