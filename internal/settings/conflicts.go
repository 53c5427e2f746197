package settings

import (
	"fmt"
	"slices"
	"strings"
)

// This file finds the variables that disagree with the files. Nacos may choose otherwise, because most
// variables of its images only fill a placeholder. No message shows a value, which may be secret.

// synonyms are the settings with several names, the one with the highest precedence first.
var synonyms = [][]string{
	{keyPort, keyMainPort},
	{keyServerIP, keyIP},
	{keyContextPath, keyContextPath2},
	{keyPlatform, keyPlatform22},
	{keyTokenSecret, keyTokenSecret20},
	{keyTokenTTL, keyTokenTTL20},
	{keyDBURL + ".0", keyDBURL},
	{keyDBUser + ".0", keyDBUser},
	{keyDBPassword + ".0", keyDBPassword},
}

// settingNames returns the names of each setting. That of Nacos 3.3 has the lowest precedence.
func settingNames() [][]string {
	var names []string
	for _, k := range keys {
		names = append(names, namesOf(k.Name)...)
		names = append(names, indexedDBNames(k.Name)...)
	}
	all := slices.Clone(synonyms)
	grouped := slices.Concat(synonyms...)
	for _, name := range names {
		if !slices.Contains(grouped, name) {
			all = append(all, []string{name})
		}
	}
	for i, old := range all {
		for _, name := range old {
			if name33 := newNames[name]; name33 != "" {
				all[i] = append(slices.Clip(all[i]), name33)
			}
		}
	}
	return all
}

// conflicts returns a warning for each such variable.
func conflicts(c *Config, o Options) (out []string) {
	p := c.Raw
	out = p.ignoredVariables()
	for _, names := range settingNames() {
		out = append(out, p.conflict(names)...)
		for _, name := range names {
			out = append(out, p.defaultsForEmpty(name)...)
		}
	}
	if c.Mode == Cluster && o.Members == "" {
		out = append(out, p.membersConflict(c.Port)...)
	}
	if c.Storage == External {
		out = append(out, p.databaseConflict()...)
	}
	const leftover = variableSource + "NACOS_SERVER_PORT"
	_, source, _ := p.Lookup(keyPort)
	named := slices.ContainsFunc(out, func(w string) bool { return strings.HasPrefix(w, leftover) })
	if source == leftover && !named && c.Port != defaultOf(keyPort, portNumber) {
		out = append(out, leftover+" sets the port, although Nacos's images ignore it: to keep that port, rename it to NACOS_APPLICATION_PORT")
	}
	return out
}

func disagreement(variable, setting, winner string) []string {
	return []string{fmt.Sprintf("%s differs from %s, and the %s takes precedence: "+
		"to keep the value in use, remove or correct the other one", variable, setting, winner)}
}

// conflict compares the variable for a setting with the file.
func (p *Properties) conflict(names []string) []string {
	inFile := slices.IndexFunc(names, func(name string) bool { return p.fileValue(name) != "" })
	if inFile < 0 {
		return nil
	}
	key := names[inFile]
	written := p.fileValue(key)
	for i, name := range names {
		_, source, _ := p.Lookup(name)
		if source == "--set" {
			return nil
		}
		variable, ok := strings.CutPrefix(source, variableSource)
		if !ok {
			continue
		}
		// Stock files spell out defaults, and Nacos too lets a setting's own variable override them.
		overridesDefault := i <= inFile && !isImageVariable(variable) && written == defaultOf(key, verbatim)
		switch {
		case overridesDefault, sameValue(p.Value(name), written):
			return nil
		case i > inFile:
			return disagreement(source, key+" in "+p.fileName, "file")
		}
		return disagreement(source, key+" in "+p.fileName, "variable")
	}
	return nil
}

// fileValue returns what the file alone sets key to, or "" if a reference in it is broken.
func (p *Properties) fileValue(key string) string {
	raw, _ := findKey(p.file, key)
	value, _ := (&expander{p: p}).expand(raw, nil)
	return strings.TrimSpace(value)
}

func sameValue(a, b string) bool {
	onA, errA := boolean(a)
	onB, errB := boolean(b)
	return a == b || (errA == nil && errB == nil && onA == onB)
}

// defaultsForEmpty names the empty variables that have lost against a default in the value of key.
func (p *Properties) defaultsForEmpty(key string) (out []string) {
	if len(p.emptyEnv) == 0 || p.renamed[key] != "" {
		return nil
	}
	raw, source, _ := p.Lookup(key)
	x := expander{p: p}
	_, _ = x.expand(raw, nil) // whoever reads the setting reports its error
	for _, variable := range slices.Compact(x.defaulted) {
		out = append(out, fmt.Sprintf("%s is empty, so the default of its placeholder in %s applies, unlike in Nacos: "+
			"unset the variable, or remove the default (%s)", variableSource+variable, key, source))
	}
	return out
}

// membersConflict compares the member list of the images' variables with that of the files.
func (p *Properties) membersConflict(port int) []string {
	list, source := p.env.imageMembers(port)
	given, _ := parseMembers(list, source, port) // Load has checked it
	files := *p
	files.env = nil
	written, _ := loadMembers("", p.home, &files, port) // an invalid list is not in use
	same := len(given) == len(written) && !slices.ContainsFunc(given, func(m Peer) bool { return !slices.Contains(written, m) })
	if same || len(given) == 0 || len(written) == 0 {
		return nil
	}
	return disagreement(source, "the member list in conf/cluster.conf or "+keyMembers, "variable")
}

// databaseConflict compares the database of the images' variables with that of the file.
func (p *Properties) databaseConflict() []string {
	r := &reader{p: p}
	key, text := r.indexed(keyDBURL, 0)
	_, source, _ := p.Lookup(key)
	_, problem := parseJDBC(r.imageURL())
	if text == "" || source != p.fileName || problem != "" || sameDatabase(text, r.imageURL()) {
		return nil
	}
	return disagreement("the database of MYSQL_SERVICE_HOST, MYSQL_SERVICE_PORT and MYSQL_SERVICE_DB_NAME", key+" in "+p.fileName, "file")
}
