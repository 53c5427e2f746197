package settings

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/naming"
)

// javaSettings are the property sources of a Nacos 1.4 or 2.0 server.
type javaSettings struct {
	command     JavaCommand
	home        string
	edit        func(string) string // changes the text of the main file; may be nil
	sources     []source            // highest precedence first
	system, env source
	unread      []string        // the sources that cannot be read, with the reason
	invalid     []error         // of the files among them that exist, and may have any setting
	used        map[string]bool // the properties that have been looked up, by [springName]
	variables   map[string]bool // the variables that have supplied a value
}

// The names of sources.
const (
	argumentSource    = "a -- argument"
	systemSource      = "a -D flag"
	environmentSource = "the environment"
	inlineSource      = "spring.application.json"
	jarSource         = "the jar"
	mainFile          = "conf/application.properties"
)

// DefaultSource is the [Change.Source] of a value that Java has without any setting.
const DefaultSource = "the defaults of Nacos"

func readJava(home string, c JavaCommand, edit func(string) string) *javaSettings {
	c.Dir = cmp.Or(c.Dir, home)
	l := c.parse()
	j := &javaSettings{
		command: c, home: home, edit: edit, used: map[string]bool{}, variables: map[string]bool{},
		system: source{systemSource, l.system}, env: source{environmentSource, map[string]string{}},
	}
	for _, file := range l.unread {
		j.unread = append(j.unread, file+" cannot be read")
	}
	for _, variable := range c.Env {
		if name, value, _ := strings.Cut(variable, "="); !serviceLink(name, value) {
			j.env.values[name] = value
		}
	}
	if l.system[keyMembers] == "" { // startup.sh always passes it
		delete(l.system, keyMembers)
	}
	const olderName = "nacos.preferHostnameOverIp"
	if strings.EqualFold(l.system[olderName], "true") {
		l.system[keyPreferHostname] = "true"
		delete(l.system, olderName)
	}
	l.system["user.dir"] = c.Dir
	l.system["user.home"] = cmp.Or(l.system["user.home"], j.env.values["HOME"])
	j.sources = []source{{argumentSource, l.arguments}, j.system, j.env}
	text, _ := j.lookup(inlineSource)
	inline, err := parseYAML(inlineSource, text)
	if err != nil {
		j.unread = append(j.unread, inlineSource+" is not valid JSON")
	}
	j.sources = slices.Insert(j.sources, 1, inline...)
	j.readFiles(l.jar)
	j.sources = append(j.sources, j.securityDefaults())
	return j
}

// springName returns the same name for all spellings of a property.
func springName(key string) string { return relaxed(withoutBrackets.Replace(key)) }

var withoutBrackets = strings.NewReplacer("[", ".", "]", "")

// sourcesOf returns where Nacos looks for a property. It reads some without Spring.
func (j *javaSettings) sourcesOf(key string) []source {
	switch key {
	case keyServerIP, keyEmbedded, keyFunctions:
		return []source{j.system}
	case keyCompatibleMode:
		if naming.ParseNacosVersion(j.command.Version).AtLeast(3, 3) { // it has dropped the mode, and ignores the setting
			return []source{{DefaultSource, map[string]string{key: "false"}}}
		}
	case keyAuth:
		if j.system.values[key] != "" {
			return []source{j.system}
		}
	case keyAddressDomain, keyAddressPort, keyAddressURL:
		if j.env.values[strings.ToLower(envName(key))] != "" {
			return []source{j.env}
		}
	}
	return j.sources
}

// lookup returns the raw value of a property and the name of its source, which is "" if it is unset.
// The items of a list are joined by commas.
func (j *javaSettings) lookup(key string) (value, from string) {
	items, from := j.lookupList(key)
	return strings.Join(items, ","), from
}

// lookupList is like lookup. As in Spring, all items come from one source.
func (j *javaSettings) lookupList(key string) (items []string, from string) {
	j.used[springName(key)] = true
	for _, s := range j.sourcesOf(key) {
		if items = j.findList(s, key); items != nil {
			return items, s.name
		}
	}
	return nil, ""
}

// findList returns the value of a property in one source, or else the items that it has under an index.
func (j *javaSettings) findList(s source, key string) (items []string) {
	if value, ok := j.find(s, key); ok {
		return []string{value}
	}
	for {
		item, ok := j.find(s, key+"."+strconv.Itoa(len(items)))
		if !ok {
			return items
		}
		items = append(items, item)
	}
}

func (j *javaSettings) find(s source, key string) (value string, ok bool) {
	if s.name == environmentSource {
		return j.findVariable(key)
	}
	value, ok = s.values[key]
	anySpelling := key == strings.ToLower(key) || strings.HasPrefix(key, "db.") || guardOf(key) != nil
	if ok || !anySpelling {
		return value, ok
	}
	want := springName(key)
	for _, name := range slices.Sorted(maps.Keys(s.values)) {
		if springName(name) == want {
			return s.values[name], true
		}
	}
	return "", false
}

func (j *javaSettings) findVariable(key string) (value string, ok bool) {
	names := []string{key, envName(strings.ReplaceAll(key, "-", "")), envName(key), envName(key) + "_"}
	if strings.HasPrefix(key, "db.") {
		names = append(names, envName(splitCamel(key)))
	}
	for _, name := range names {
		for _, name := range []string{name, strings.ToLower(name)} {
			if value, ok := j.env.values[name]; ok {
				j.variables[name] = true
				return value, true
			}
		}
	}
	return "", false
}

// expand expands references, and returns the names that it has resolved.
func (j *javaSettings) expand(raw string) (value string, references []string, err error) {
	r := &javaReferences{java: j}
	value, err = (&expander{p: r}).expand(raw, nil)
	return strings.TrimSpace(value), r.names, err
}

// value returns a property with its references expanded, or "" if one is broken.
func (j *javaSettings) value(key string) string {
	raw, _ := j.lookup(key)
	value, _, _ := j.expand(raw)
	return value
}

// list returns the items of a setting of Spring itself.
func (j *javaSettings) list(key string) []string {
	raw, _ := j.lookup(key)
	return j.split(key, raw)
}

func (j *javaSettings) split(key, raw string) (items []string) {
	value, _, err := j.expand(raw)
	if err != nil {
		j.unread = append(j.unread, key+" "+err.Error())
	}
	for item := range strings.FieldsFuncSeq(value, func(c rune) bool { return c == ',' || c == ';' }) {
		items = append(items, strings.TrimSpace(item))
	}
	return items
}

// javaReferences is the [resolver] of Spring, for which an empty value is one.
type javaReferences struct {
	java  *javaSettings
	names []string
}

func (r *javaReferences) resolve(name string) (string, bool) {
	value, from := r.java.lookup(name)
	if from != "" {
		r.names = append(r.names, name)
	}
	return value, from != ""
}

func (*javaReferences) emptyVariable(string) string { return "" }
