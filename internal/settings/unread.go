package settings

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"nactor/internal/sys/shell"
)

// This file finds the sources of settings that Nacos may read and this server does not.

// springFile matches the names that Spring reads, with those of profiles and of Nacos's older images.
var springFile = regexp.MustCompile(`^(application|custom)(-.+)?\.(properties|ya?ml)(\.txt)?$`)

// springFiles returns the paths of the settings files in a directory.
func springFiles(dir string) (paths []string) {
	entries, _ := os.ReadDir(dir) // most do not exist
	for _, e := range entries {
		if springFile.MatchString(e.Name()) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

// unreadFiles returns the other settings files in a home. Spring also searches the working directory,
// which is the home or bin, and config in it.
func unreadFiles(home string) (paths []string) {
	for _, dir := range []string{"conf", "init.d", ".", "config", "bin", "bin/config"} {
		paths = append(paths, springFiles(filepath.Join(home, dir))...)
	}
	return slices.DeleteFunc(paths, func(path string) bool { return path == filepath.Join(home, "conf", "application.properties") })
}

func warnUnreadFiles(home string) (warnings []string) {
	for _, path := range unreadFiles(home) {
		warnings = append(warnings, fmt.Sprintf("%s is not read: move its settings to conf/application.properties", InHome(home, path)))
	}
	return warnings
}

// InHome returns a path for messages: relative to the home, if it is in it.
func InHome(home, path string) string {
	if rel, err := filepath.Rel(home, path); err == nil && filepath.IsLocal(rel) {
		return filepath.ToSlash(rel)
	}
	return path
}

// source is a set of properties with its name for messages.
type source struct {
	name   string
	values map[string]string
}

// foreignSources returns what Nacos would read beside conf/application.properties, or prefer to it.
func (p *Properties) foreignSources() (all []source) {
	for _, name := range slices.Sorted(maps.Keys(p.env)) { // JAVA_TOOL_OPTIONS, JVM_XMS and others end up on Java's command line
		values := javaFlags(p.env[name])
		for _, v := range imageVariables {
			if v.name == name {
				values[v.key] = p.env[name]
			}
		}
		all = append(all, source{"the environment variable " + name, values})
	}
	for _, name := range []string{startupScript, "bin/docker-startup.sh"} {
		all = append(all, source{name, scriptFlags(readScript(p.shell(), p.home, name))})
	}
	const batchFile = "bin/startup.cmd"
	batch, _ := readText(filepath.Join(p.home, batchFile), batchFile) // Nacos could not run an unreadable file either
	all = append(all, source{batchFile, javaFlags(batchComment.ReplaceAllString(batch, ""))})
	all = append(all, yamlSources("spring.application.json", p.Value("spring.application.json"))...)
	paths := append(unreadFiles(p.home), p.springLocations(all)...)
	slices.Sort(paths)
	for _, path := range slices.Compact(paths) {
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || path == p.File() {
			continue
		}
		all = append(all, fileSources(path, InHome(p.home, path))...)
	}
	return all
}

// shell returns a reader of scripts that knows the server's variables.
func (p *Properties) shell() (sh shell.Shell) {
	for name, value := range p.env {
		sh.Setenv(name, value)
	}
	return sh
}

// fileSources returns the documents of a settings file. It omits what cannot be parsed: such a file
// has a warning or an error of its own.
func fileSources(path, name string) []source {
	if ext := filepath.Ext(path); ext == ".yml" || ext == ".yaml" {
		text, _ := readText(path, name)
		return yamlSources(name, text)
	}
	values, _ := readProperties(path, name)
	return []source{{name, values}}
}

// springLocations returns the files that the settings, or Java's flags, tell Spring to read.
func (p *Properties) springLocations(flags []source) (paths []string) {
	for _, key := range []string{"spring.config.location", "spring.config.additional-location", "spring.config.import"} {
		list := p.Value(key)
		for _, s := range flags {
			value, _ := findKey(s.values, key)
			list += "," + value
		}
		for location := range strings.FieldsFuncSeq(list, func(c rune) bool { return c == ',' || c == ';' }) {
			path := filepath.Clean(strings.TrimPrefix(strings.TrimPrefix(strings.TrimSpace(location), "optional:"), "file:"))
			if !filepath.IsAbs(path) {
				path = filepath.Join(p.home, path)
			}
			paths = append(append(paths, path), springFiles(path)...)
		}
	}
	return paths
}

var (
	javaFlag     = regexp.MustCompile(`(?:-D|--)([\w.-]+)=\\?["']?([^\s"'\\]*)`)
	batchComment = regexp.MustCompile(`(?im)^[ \t]*(rem |::).*$`)
)

// javaFlags returns the properties that a command line sets.
func javaFlags(text string) map[string]string {
	values := map[string]string{}
	for _, m := range javaFlag.FindAllStringSubmatch(text, -1) {
		values[m[1]] = m[2]
	}
	return values
}

// readScript returns the commands of a shell script in a home.
func readScript(sh shell.Shell, home, name string) []shell.Command {
	sh.File = filepath.Join(home, name)
	text, _ := readText(sh.File, name) // Nacos could not run an unreadable script either
	return sh.Read(text).Commands
}

// scriptFlags returns the properties in the variables, arguments and here-documents of commands.
func scriptFlags(commands []shell.Command) map[string]string {
	var words []string
	for _, c := range commands {
		for _, a := range c.Assigned {
			words = append(words, a.Value)
		}
		words = append(append(words, c.Words...), c.Input)
	}
	return javaFlags(strings.Join(words, " "))
}

// yamlSources returns the documents of a YAML or JSON text, up to the first invalid one.
func yamlSources(name, text string) []source {
	all, _ := parseYAML(name, text)
	return all
}

func parseYAML(name, text string) (all []source, err error) {
	for d := yaml.NewDecoder(strings.NewReader(text)); ; {
		var document any
		if err := d.Decode(&document); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil { // its message may quote a secret
			return all, fmt.Errorf("%s is not valid YAML", name)
		}
		values := map[string]string{}
		flatten(values, "", document)
		all = append(all, source{name, values})
	}
}

func flatten(into map[string]string, key string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, child := range value {
			flatten(into, key+"."+name, child)
		}
	case map[any]any: // some keys are numbers, as in db.url.0
		for name, child := range value {
			flatten(into, fmt.Sprintf("%s.%v", key, name), child)
		}
	case []any:
		for i, item := range value {
			flatten(into, fmt.Sprintf("%s[%d]", key, i), item)
		}
	case nil:
		into[strings.TrimPrefix(key, ".")] = ""
	default:
		into[strings.TrimPrefix(key, ".")] = fmt.Sprint(value)
	}
}
