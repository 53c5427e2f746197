package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"nactor/internal/settings"
	"nactor/internal/sys/files"
)

// tokenFiles returns the places for the saved tokens, best first. Tokens are keyed by server, so that
// one is never sent to another.
func tokenFiles() (paths []string) {
	if dir, err := os.UserConfigDir(); err == nil {
		paths = append(paths, filepath.Join(dir, "nactor", "tokens.json"))
	}
	// In a container, the server's data directory may be the only one that can be written.
	if home, err := settings.DefaultHome(); err == nil {
		_, noData := os.Stat(filepath.Join(home, "data"))
		_, noConf := os.Stat(filepath.Join(home, "conf"))
		if noData == nil && noConf == nil {
			paths = append(paths, filepath.Join(home, "data", "cli", "tokens.json"))
		}
	}
	return paths
}

// readTokens reads the file that was saved last, and takes a corrupt one for empty.
func readTokens() (tokens map[string]string) {
	var newest []byte
	var saved time.Time
	for _, path := range tokenFiles() {
		text, readErr := os.ReadFile(path)
		if info, err := os.Stat(path); err == nil && readErr == nil && (saved.IsZero() || info.ModTime().After(saved)) {
			newest, saved = text, info.ModTime()
		}
	}
	_ = json.Unmarshal(newest, &tokens)
	if tokens == nil {
		tokens = map[string]string{}
	}
	return tokens
}

// SaveToken saves the token for a server.
func SaveToken(token, server string) error {
	tokens := readTokens()
	tokens[CanonicalServer(server)] = token
	text, err := json.Marshal(tokens)
	if err != nil {
		return err
	}
	var first error
	for _, path := range tokenFiles() {
		if err = os.MkdirAll(filepath.Dir(path), 0o700); err == nil {
			err = files.WriteAtomic(path, text, 0o600)
		}
		if err == nil {
			return nil
		}
		first = cmp.Or(first, err)
	}
	return fmt.Errorf("cannot save the token: %w; set NACTOR_TOKEN instead", cmp.Or(first, errors.New("there is no home directory")))
}

// TokenFor is like [Env.Token] for a server's name, but never logs in.
func TokenFor(server string) string {
	if token := os.Getenv("NACTOR_TOKEN"); token != "" {
		return token
	}
	return SavedToken(server)
}

// SavedToken is like [TokenFor], but ignores NACTOR_TOKEN.
func SavedToken(server string) string {
	return readTokens()[CanonicalServer(server)]
}

// CanonicalServer maps localhost to 127.0.0.1, so that both names share a token.
func CanonicalServer(name string) string {
	if port, ok := strings.CutPrefix(name, "localhost:"); ok {
		return "127.0.0.1:" + port
	}
	return name
}
