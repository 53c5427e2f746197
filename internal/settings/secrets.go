package settings

import (
	"regexp"
	"slices"
)

// onlyReference matches a value that is taken from elsewhere, without a default.
var onlyReference = regexp.MustCompile(`^\$\{[^:}]*:?\}$`)

// SecretFiles returns the paths of the settings files that have a secret, and of the TLS keys.
func (p *Properties) SecretFiles() (paths []string) {
	for _, path := range append([]string{p.File()}, unreadFiles(p.home)...) {
		if slices.ContainsFunc(fileSources(path, path), source.hasSecret) {
			paths = append(paths, path)
		}
	}
	r := &reader{p: p, home: p.home}
	ssl := r.sslKeys()
	for _, key := range []string{ssl.key, ssl.store, keyTLSKey} {
		if path := r.file(key); path != "" && !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	return paths
}

func (s source) hasSecret() bool {
	for key, value := range s.values {
		if masked(key, value) != value && !onlyReference.MatchString(value) {
			return true
		}
	}
	return false
}
