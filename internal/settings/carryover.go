package settings

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/auth"
)

// Carryover is what conf/application.properties lacks to give this server the settings of a Java server.
// That file is the one source that every release reads, however it is started.
type Carryover struct {
	Changes  []Change
	Problems []Problem
	// Resolved names the variables of Java that this server must not inherit: they would override the file.
	Resolved []string
	// Misread names those of them that would give this server other values than Java has.
	Misread []string
	// Lost has the settings, without values, that later starts would lack if the file stayed unchanged.
	Lost []Change

	java    *javaSettings
	file    map[string]string // without the changes
	changed *Properties       // caches [Carryover.properties]
}

// Change replaces all spellings of a setting in the file.
type Change struct {
	Key    string
	Values map[string]string // by name, which may have an index; none to unset it. Never print them
	Source string            // "" if Java does not have the setting
}

// Problem is a setting that cannot be carried over. It shows no value.
type Problem struct {
	Found, Advice string
	Critical      bool // it decides data, addresses or security
}

// PlanCarryover resolves the settings of the Java server of a home. lasting has the variables that
// later starts of this server will get too.
func PlanCarryover(home string, c JavaCommand, lasting []string) (*Carryover, error) {
	file, err := readProperties((&Properties{home: home}).File(), mainFile)
	if err != nil {
		return nil, err
	}
	t := &Carryover{java: readJava(home, c, nil), file: file}
	for _, key := range carriedKeys() {
		t.carry(key)
	}
	t.dropInvalid()
	t.checkVariables(newEnvironment(lasting))
	t.checkUnsupported()
	t.findLost(lasting)
	t.Resolved = slices.Sorted(maps.Keys(t.java.variables))
	return t, nil
}

// NeedsChanges reports whether the Java server would have other settings after [RevertChanges], as
// it does once it has been started without its earlier flags.
func (c JavaCommand) NeedsChanges(home string) bool {
	with := readJava(home, c, nil)
	without := readJava(home, c, RevertChanges)
	return slices.ContainsFunc(carriedKeys(), func(key string) bool { return !sameSetting(key, with.value(key), without.value(key)) })
}

// SourceOf names what gives the Java server of a home a setting, or returns "" if it is unset.
func (c JavaCommand) SourceOf(home, key string) string {
	_, from := readJava(home, c, nil).lookup(key)
	return from
}

// Setting returns the value that the Java server of a home has for a setting, or "" if it is unset.
func (c JavaCommand) Setting(home, key string) string { return readJava(home, c, nil).value(key) }

// undeclaredKeys are read by rules, and have no [Key].
var undeclaredKeys = []string{
	"server.ssl.key-store-type", "server.ssl.trust-store-type", "management.server.port", "management.endpoints.enabled-by-default",
	"management.endpoint.prometheus.enabled", "management.metrics.export.prometheus.enabled",
}

// carriedKeys returns the settings to carry over, each in one spelling. The mode is left to the -m flag.
func carriedKeys() (names []string) {
	for _, k := range keys {
		if k.Name != keyContextPath && k.Name != keyStandalone {
			names = append(names, k.Name)
		}
	}
	return append(names, undeclaredKeys...)
}

// carry adds a change, unless the file already gives a setting the value that it has in Java.
func (t *Carryover) carry(key string) {
	items, from := t.java.lookupList(key)
	if from == jarSource && items[0] == auth.DefaultNacosSecret { // only the operator may decide to accept a public key
		return
	}
	addedForNactor := strings.HasPrefix(key, "nactor.") || key == keyTokenSecret || key == keyTokenSecret20
	if from == "" && addedForNactor {
		return
	}
	for i, raw := range items {
		value, references, err := t.java.expand(raw)
		switch {
		case err != nil && from == mainFile: // Java has not read it, and Load reports it if need be
			return
		case err != nil:
			t.reject(key, from, "has a ${…} that cannot be resolved")
			return
		case strings.HasPrefix(value, "ENC("):
			t.reject(key, from, "is encrypted")
			return
		case from == mainFile: // keep its placeholders, so that a variable can still fill them
			for _, name := range references {
				t.carry(name)
			}
		}
		items[i] = value
	}
	value := strings.Join(items, ",")
	inFile, brokenErr := t.properties().value(key)
	switch {
	case isIndexedDBKey(key + ".0"):
		t.carryDatabases(key, items, from)
	case key == keyContextPath2:
		if from == "" {
			value = ContextPath
		}
		t.carryContextPath(cmp.Or(value, "/"), from)
	case inFile == "" && t.mustBeExplicit(key):
		t.change(Change{key, map[string]string{key: cmp.Or(value, "false")}, from})
	case brokenErr == nil && sameSetting(key, strings.TrimSpace(inFile), value):
	case value == "":
		t.change(Change{Key: key, Source: from})
	default:
		t.change(Change{key, map[string]string{key: value}, from})
	}
}

// mustBeExplicit reports whether this server would not take a switch that is unset as false.
func (t *Carryover) mustBeExplicit(key string) bool {
	if key != keyAdminAuth && key != keyConsoleAuth {
		return key == keyAuth
	}
	withVariables := *t.properties()
	withVariables.env = newEnvironment(t.java.command.Env)
	return withVariables.managedAsNacos3()
}

func (t *Carryover) carryContextPath(path, from string) {
	if (&reader{p: t.properties()}).contextPath() != path {
		t.change(Change{keyContextPath, map[string]string{keyContextPath: path}, from})
	}
}

// carryDatabases carries a setting that has a value for each database.
func (t *Carryover) carryDatabases(key string, items []string, from string) {
	r := &reader{p: t.properties()}
	count := read(r, keyDBNum, integer(1, 16))
	if count > 1 && len(items) == 1 {
		items = strings.Split(items[0], ",")
	}
	values := map[string]string{}
	for i, item := range items {
		values[key+"."+strconv.Itoa(i)] = strings.TrimSpace(item)
	}
	java := &reader{p: &Properties{file: values}}
	for i := range count {
		_, want := java.indexed(key, i)
		if _, got := r.indexed(key, i); got != want || len(r.errs) > 0 {
			t.change(Change{key, values, from})
			return
		}
	}
}

// sameSetting reports whether two values of a setting mean the same. "" is the default.
func sameSetting(key, a, b string) bool {
	def := defaultOf(key, verbatim)
	meaning := func(value string) string {
		switch {
		case value == "", key == keyMaxHeader && value == "524288": // as startup.sh writes the default
			return def
		case key == keyEmbedded && value == string(Embedded):
			return "true"
		}
		return value
	}
	isSwitch := def == "true" || def == "false"
	return meaning(a) == meaning(b) || (isSwitch && sameValue(meaning(a), meaning(b)))
}

func (t *Carryover) change(c Change) {
	t.Changes = append(slices.DeleteFunc(t.Changes, func(old Change) bool { return old.Key == c.Key }), c)
	t.changed = nil
}

// replaces reports whether the change takes the place of an entry of the file.
func (c Change) replaces(name string) bool {
	return springName(name) == springName(c.Key) || listName(name) == springName(c.Key)
}

// listName is like [springName], without an index.
func listName(name string) string {
	name = springName(name)
	if list, indexed := strings.CutSuffix(strings.TrimRight(name, "0123456789"), "."); indexed {
		return list
	}
	return name
}

// Secret reports whether a value of the change may be one.
func (c Change) Secret() bool {
	public := defaultOf(c.Key, verbatim) != "" || slices.Contains(shareable, c.Key)
	return len(c.Values) > 0 && (!public || secretKey.MatchString(c.Key))
}

// Critical reports whether a server must not restart without the change. The storage and the member
// list are options of startup.sh, and a server that needs them does not start without them.
func (c Change) Critical() bool {
	isOption := (c.Key == keyEmbedded || c.Key == keyMembers) && c.Source != ""
	return isCritical(c.Key) && !isOption
}

func withChanges(file map[string]string, changes []Change) map[string]string {
	file = maps.Clone(file)
	for _, c := range changes {
		maps.DeleteFunc(file, func(name, _ string) bool { return c.replaces(name) })
		maps.Copy(file, c.Values)
	}
	return file
}

// properties returns what a server without variables would read after the changes so far.
func (t *Carryover) properties() *Properties {
	if t.changed == nil {
		t.changed = &Properties{home: t.java.home, file: normalizeDBKeys(withChanges(t.file, t.Changes)), fileName: mainFile}
	}
	return t.changed
}

// dropInvalid unsets the values with which this server would not start.
func (t *Carryover) dropInvalid() {
	_, err := Load(Options{Home: t.java.home, Mode: string(Standalone), Storage: string(External), Environ: []string{}, Changes: t.Changes})
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return
	}
	for _, err := range joined.Unwrap() {
		invalid, ok := errors.AsType[*Error](err)
		if !ok || invalid.Key == keyTokenSecret20 { // a weak one is valid once the new key is set
			continue
		}
		for _, c := range slices.Clone(t.Changes) {
			if c.Values[invalid.Key] != "" {
				t.reject(c.Key, c.Source, invalid.Problem)
				t.change(Change{Key: c.Key, Source: c.Source})
			}
		}
	}
}
