package settings

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"nactor/internal/sys/textfile"
)

// Properties holds the raw settings, in layers. Reading a property takes it from the layer with the
// highest precedence and expands its ${…} references.
type Properties struct {
	home     string
	file     map[string]string
	fileName string // for error messages
	env      environment
	emptyEnv map[string]bool // the variables that are set to nothing, which env omits
	set      map[string]string
	pending  []Change // that file has, and the file on disk has yet to get

	javaOptions map[string]string // see [Properties.Lookup]
	keptOn      map[string]origin // see [Properties.keepLoginsOn]
	read        map[string]bool   // normalized keys that have been looked up; may be nil
	renamed     map[string]string // for a key that is read under its name of Nacos 3.3, that name
}

const maxFileSize = 1 << 20

// readProperties reads a .properties file. A missing file counts as empty.
func readProperties(path, name string) (map[string]string, error) {
	text, err := readText(path, name)
	if err != nil {
		return nil, err
	}
	m, err := parseProperties(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return m, nil
}

// readText reads a small text file as Java does. A missing file counts as empty.
func readText(path, name string) (string, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("%s cannot be read: %w", name, err)
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxFileSize+1))
	if err != nil {
		return "", fmt.Errorf("%s cannot be read: %w", name, err)
	}
	if len(data) > maxFileSize {
		return "", fmt.Errorf("%s is larger than 1 MiB: check that it is the right file", name)
	}
	text, err := textfile.DecodeJava(data)
	if err != nil {
		return "", fmt.Errorf("%s %w", name, err)
	}
	return text, nil
}

// Home returns the home directory that the properties were read from.
func (p *Properties) Home() string { return p.home }

// File returns the path of the settings file.
func (p *Properties) File() string { return filepath.Join(p.home, "conf", "application.properties") }

// Value returns any property with its references expanded, or "" if it is unset or one is broken.
func (p *Properties) Value(key string) string {
	value, _ := p.value(key)
	return strings.TrimSpace(value)
}

// parseSet reads the arguments of --set.
func parseSet(args []string) (map[string]string, error) {
	m := make(map[string]string, len(args))
	var errs []error
	for _, arg := range args {
		key, value, ok := strings.Cut(arg, "=")
		key = strings.TrimSpace(key)
		if !ok || key == "" {
			errs = append(errs, &Error{Key: "--set", Value: arg, Problem: "is not of the form key=value"})
			continue
		}
		m[key] = strings.TrimSpace(value)
	}
	return m, errors.Join(errs...)
}

// normalizeDBKeys renames the db.* properties that use another spelling that Spring accepts, such
// as db.url[0] or db.pool.config.maximum-pool-size, and likewise the names of Nacos 3.3.
func normalizeDBKeys(values map[string]string) map[string]string {
	out := maps.Clone(values)
	for name, value := range values {
		dotted := strings.NewReplacer("[", ".", "]", "").Replace(name)
		canonical := newSpelling(dotted)
		if strings.HasPrefix(name, "db.") {
			canonical = afterHyphen.ReplaceAllStringFunc(dotted, func(s string) string { return strings.ToUpper(s[1:]) })
			if match := similar(canonical); strings.HasPrefix(match, "db.") {
				canonical = match
			}
		}
		if _, both := values[canonical]; !both && canonical != "" {
			delete(out, name)
			out[canonical] = value
		}
	}
	return out
}

var afterHyphen = regexp.MustCompile("-[a-z]")

// Lookup returns the raw value of a property and its source. An empty value counts as unset, and
// defaults are not consulted.
func (p *Properties) Lookup(key string) (value, source string, ok bool) {
	p.markRead(key)
	if name := p.renamed[key]; name != "" {
		return p.Lookup(name)
	}
	if v, _ := findKey(p.set, key); v != "" {
		return v, "--set", true
	}
	if o, ok := p.keptOn[key]; ok {
		return o.value, o.source, true
	}
	// A leftover flag must not open what the other layers close. So it comes last, unless it turns
	// on TLS or authentication.
	flag, _ := findKey(p.javaOptions, key)
	isSwitch := strings.HasSuffix(key, ".enabled") || strings.HasSuffix(key, ".enableTls")
	if isSwitch && strings.EqualFold(flag, "true") {
		return flag, javaOptionsSource, true
	}
	if v, name, ok := p.env.lookup(key); ok {
		return v, variableSource + name, true
	}
	if v, _ := findKey(p.file, key); v != "" {
		return v, p.fileName, true
	}
	if flag != "" {
		return flag, javaOptionsSource, true
	}
	return "", "", false
}

// markRead exempts a key from the warning about unsupported settings.
func (p *Properties) markRead(key string) {
	if p.read != nil {
		p.read[normalizeKey(key)] = true
	}
}

// value returns a property with its references expanded, or "" if it is unset or expands to nothing.
func (p *Properties) value(key string) (string, error) {
	raw, _, _ := p.Lookup(key)
	x := expander{p: p}
	value, err := x.expand(raw, []string{key})
	if err != nil {
		return "", p.invalid(key, err.Error())
	}
	if strings.TrimSpace(value) != "" {
		return value, nil
	}
	if x.blank != "" && slices.Contains(protections, key) {
		return "", p.invalid(key, "refers to the empty variable "+x.blank+", which could leave the server unprotected: "+
			"set the variable, or give its placeholder a default")
	}
	return "", nil
}

// blankVariable returns an empty variable that key refers to without a default, or that is its own.
func (p *Properties) blankVariable(key string) string {
	raw, _, _ := p.Lookup(key)
	x := expander{p: p}
	_, _ = x.expand(raw, nil) // whoever reads the setting reports its error
	return cmp.Or(x.blank, p.emptyVariable(key))
}

// protections are the settings that a variable must not unset by being empty, as after a failed lookup of a secret.
var protections = []string{
	keyAddress, keyClusterKey, keyAuth, keyAdminAuth, keyConsoleAuth, KeyManagementAuth, keyLDAPStartTLS,
	keySSL, keySSLClientAuth, keySSLPlain, keyTLS, keyTLSMutual, keyTLSPlain,
}

// invalid returns the error for a problem with the value of key.
func (p *Properties) invalid(key, problem string) error {
	raw, source, _ := p.Lookup(key)
	return &Error{Key: cmp.Or(p.renamed[key], key), Value: raw, Problem: problem, Source: source}
}

// resolve returns the value of ${name}: a property, or else the environment variable of exactly
// that name.
func (p *Properties) resolve(name string) (string, bool) {
	if v, _, ok := p.Lookup(name); ok {
		return v, true
	}
	if v, ok := p.env[name]; ok {
		return v, true
	}
	return "", false
}

// emptyVariable returns the variable that sets ${name} to nothing, or "".
func (p *Properties) emptyVariable(name string) string {
	for _, variable := range envNames(name) {
		if p.emptyEnv[variable] {
			return variable
		}
	}
	return ""
}

// warnings reports settings that were probably meant for this server but have no effect.
func (p *Properties) warnings() []string {
	var out []string
	for _, layer := range []struct {
		name   string
		values map[string]string
	}{{p.fileName, p.file}, {"--set", p.set}} {
		for key := range layer.values {
			if isKnownKey(key) || isRelaxedKey(key) {
				continue
			}
			if match := cmp.Or(similar(key), mistyped(key)); match != "" && !isIndexedDBKey(key) {
				out = append(out, fmt.Sprintf("%s: not a property of this server, did you mean %s? (%s)", key, match, layer.name))
			} else if strings.HasPrefix(key, "nactor.") {
				out = append(out, fmt.Sprintf("%s: not a property of this version, ignored (%s)", key, layer.name))
			}
		}
	}
	slices.Sort(out)
	return append(out, p.env.warnings()...)
}
