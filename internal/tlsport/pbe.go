package tlsport

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/asn1"
	"hash"
	"slices"
)

// Password-based encryption in PKCS#12 files: PBES2 (RFC 8018), and the older schemes of RFC 7292,
// which are the default of Java 8 and OpenSSL 1.

const oidPBES2, oidPBKDF2 = "1.2.840.113549.1.5.13", "1.2.840.113549.1.5.12"

// maxIterations is Java's limit.
const maxIterations = 5_000_000

type blockCipher struct {
	keySize int
	new     func(key []byte) (cipher.Block, error)
}

var (
	legacyCiphers = map[string]blockCipher{
		"1.2.840.113549.1.12.1.3": {24, des.NewTripleDESCipher},
		"1.2.840.113549.1.12.1.5": {16, newRC2},
		"1.2.840.113549.1.12.1.6": {5, newRC2},
	}
	pbes2Ciphers = map[string]blockCipher{
		"1.2.840.113549.3.7":      {24, des.NewTripleDESCipher},
		"2.16.840.1.101.3.4.1.2":  {16, aes.NewCipher},
		"2.16.840.1.101.3.4.1.22": {24, aes.NewCipher},
		"2.16.840.1.101.3.4.1.42": {32, aes.NewCipher},
	}
	pbes2Hashes = map[string]func() hash.Hash{
		"":                    sha1.New,
		"1.2.840.113549.2.7":  sha1.New,
		"1.2.840.113549.2.8":  sha256.New224,
		"1.2.840.113549.2.9":  sha256.New,
		"1.2.840.113549.2.10": sha512.New384,
		"1.2.840.113549.2.11": sha512.New,
	}
)

// decrypt returns the DER value in data.
func decrypt(algorithm pkix.AlgorithmIdentifier, data []byte, password string) ([]byte, error) {
	oid := algorithm.Algorithm.String()
	if oid == oidPBES2 {
		return decryptPBES2(algorithm.Parameters.FullBytes, data, password)
	}
	c, known := legacyCiphers[oid]
	if !known {
		return nil, unsupported("the encryption " + oid)
	}
	var p struct {
		Salt       []byte
		Iterations int
	}
	if unmarshal(algorithm.Parameters.FullBytes, &p) != nil || p.Iterations > maxIterations {
		return nil, errDamaged
	}
	try := func(secret []byte) ([]byte, error) {
		const keyID, ivID = 1, 2
		key := deriveLegacy(keyID, secret, p.Salt, p.Iterations, c.keySize)
		return c.decrypt(key, deriveLegacy(ivID, secret, p.Salt, p.Iterations, 8), data)
	}
	plain, err := try(utf16BE(password + "\x00"))
	if err != nil && password == "" { // some programs omit its terminator
		return try(nil)
	}
	return plain, err
}

func decryptPBES2(params, data []byte, password string) ([]byte, error) {
	var p struct{ KDF, Cipher pkix.AlgorithmIdentifier }
	if err := unmarshal(params, &p); err != nil {
		return nil, err
	}
	c, known := pbes2Ciphers[p.Cipher.Algorithm.String()]
	if !known || p.KDF.Algorithm.String() != oidPBKDF2 {
		return nil, unsupported("the encryption " + p.Cipher.Algorithm.String() + " with " + p.KDF.Algorithm.String())
	}
	var kdf struct {
		Salt       []byte
		Iterations int
		KeySize    int                      `asn1:"optional"`
		Hash       pkix.AlgorithmIdentifier `asn1:"optional"`
	}
	if unmarshal(p.KDF.Parameters.FullBytes, &kdf) != nil || kdf.Iterations > maxIterations {
		return nil, errDamaged
	}
	newHash := pbes2Hashes[kdf.Hash.Algorithm.String()]
	if newHash == nil {
		return nil, unsupported("the hash " + kdf.Hash.Algorithm.String())
	}
	key, err := pbkdf2.Key(newHash, password, kdf.Salt, kdf.Iterations, c.keySize)
	if err != nil {
		return nil, err
	}
	return c.decrypt(key, p.Cipher.Parameters.Bytes, data)
}

// decrypt decrypts a DER value in CBC mode. Only its syntax and its padding reveal a wrong key.
func (c blockCipher) decrypt(key, iv, data []byte) ([]byte, error) {
	block, err := c.new(key)
	if err != nil {
		return nil, err
	}
	if len(iv) != block.BlockSize() || len(data)%len(iv) != 0 {
		return nil, errDamaged
	}
	plain := make([]byte, len(data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, data)
	var value asn1.RawValue
	padding, err := asn1.Unmarshal(plain, &value)
	if n := len(padding); err != nil || n == 0 || bytes.Count(padding, []byte{byte(n)}) != n {
		return nil, errPassword
	}
	return value.FullBytes, nil
}

// deriveLegacy is the key derivation of RFC 7292, appendix B.2, with SHA-1.
func deriveLegacy(id byte, secret, salt []byte, iterations, size int) (key []byte) {
	const v = sha1.BlockSize
	fill := func(b []byte) []byte { return bytes.Repeat(b, v)[:(len(b)+v-1)/v*v] }
	input := slices.Concat(fill(salt), fill(secret))
	for len(key) < size {
		digest := sha1Of(fill([]byte{id}), input)
		for range iterations - 1 {
			digest = sha1Of(digest)
		}
		key = append(key, digest...)
		for block := range slices.Chunk(input, v) { // block += fill(digest) + 1
			carry := 1
			for i := v - 1; i >= 0; i-- {
				carry += int(block[i]) + int(digest[i%len(digest)])
				block[i], carry = byte(carry), carry>>8
			}
		}
	}
	return key[:size]
}
