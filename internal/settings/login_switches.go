package settings

import (
	"maps"
	"slices"
)

// loginSwitches each require a login for a part of the server.
var loginSwitches = []string{keyAuth, keyAdminAuth, keyConsoleAuth, KeyManagementAuth}

// origin is a raw value, with the name of its source.
type origin struct{ value, source string }

// keepLoginsOn makes a source that turns one of the [loginSwitches] on take precedence over the
// variables that turn it off. Those are often leftovers, which Nacos ignores beside a mounted file.
func (p *Properties) keepLoginsOn() {
	p.keptOn = nil
	keptOn := map[string]origin{}
	for _, key := range loginSwitches {
		if _, err := boolean(p.Value(key)); err != nil || p.isOn(p.Value(key)) { // an invalid value is an error
			continue
		}
		inFile, _ := findKey(p.file, key)
		candidates := []origin{{inFile, p.fileName}}
		for _, name := range slices.Sorted(maps.Keys(p.env)) {
			value, _, _ := environment{name: p.env[name]}.lookup(key)
			candidates = append(candidates, origin{value, variableSource + name})
		}
		if i := slices.IndexFunc(candidates, func(o origin) bool { return p.isOn(o.value) }); i >= 0 {
			keptOn[key] = candidates[i]
		}
	}
	p.keptOn = keptOn
}

// ignoredVariables names the variables that [Properties.keepLoginsOn] has overruled.
func (p *Properties) ignoredVariables() (out []string) {
	for _, key := range slices.Sorted(maps.Keys(p.keptOn)) {
		_, variable, ok := p.env.lookup(key)
		if _, source, _ := p.Lookup(key); ok && source != "--set" {
			out = append(out, variableSource+variable+" is ignored: a variable cannot turn off "+key+", which "+source+" turns on")
		}
	}
	return out
}
