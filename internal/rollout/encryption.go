package rollout

import (
	"cmp"
	"encoding/json"
	"strings"

	"nactor/internal/configs"
)

// A request has the plain text of an encrypted config. Its record and its beta release have the
// ciphertext, and the MD5 of that.

// encrypt gives the record of an encrypted config its data key and its MD5. main is decrypted, if
// this server can do that.
func (s *Service) encrypt(r *Record, text string, main *configs.Config) error {
	if main.KeyOfContent() != "" || r.DataKey != "" && !s.cfg.Configs.Encrypts(main.Key) {
		return because(Encrypted, "the config is encrypted: publish it with a client that has the encryption plugin")
	}
	// With the config's own key, equal content has an equal MD5, so a repeated proposal is recognized.
	p := &configs.Publish{Name: main.Name, Content: text, EncryptedDataKey: cmp.Or(r.DataKey, main.EncryptedDataKey), MayBePlain: true}
	p, err := s.cfg.Configs.Encrypt(p)
	r.DataKey, r.MD5 = p.EncryptedDataKey, configs.MD5(p.Content)
	return err
}

// stored returns the content that is stored for a plain text.
func (r *Record) stored(text string) string {
	if r.DataKey == "" {
		return text
	}
	return configs.Ciphertext(r.DataID, r.DataKey, text)
}

// plaintext is the inverse of [Record.stored].
func (r *Record) plaintext(content string) string {
	text, _ := configs.Plaintext(r.DataID, r.DataKey, content)
	return text
}

// UnmarshalJSON removes the prefix that 0.4.0 gives the BaseMD5 of a record with a data key.
func (r *Record) UnmarshalJSON(data []byte) error {
	type fields Record // without this method
	err := json.Unmarshal(data, (*fields)(r))
	if r.DataKey != "" { // else 0.3.0 has dropped the key, and the rollout must stop
		r.BaseMD5 = strings.TrimPrefix(r.BaseMD5, "encrypted:")
	}
	return err
}
