package settings

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Limits on ${…} expansion, so that exponentially growing references cause an error instead of
// hanging the startup.
const (
	maxExpandDepth = 16
	maxExpandSteps = 1000
	maxExpandBytes = 8 << 10
)

// resolver looks up the names in references.
type resolver interface {
	resolve(name string) (value string, ok bool)
	emptyVariable(name string) string
}

// expander expands ${name} and ${name:default} as Spring does: a default may contain further
// references, and a name without value or default is an error.
type expander struct {
	p     resolver
	steps int
	// defaulted has the empty variables in whose place a default was used. Spring would use nothing.
	defaulted []string
	// blank is an empty variable whose placeholder has no default.
	blank string
}

func (x *expander) expand(s string, path []string) (string, error) {
	if !strings.Contains(s, "${") {
		return s, nil
	}
	if len(path) > maxExpandDepth {
		return "", errors.New("nests references more than 16 levels deep")
	}
	var out strings.Builder
	for {
		i := strings.Index(s, "${")
		if i < 0 {
			out.WriteString(s)
			return out.String(), nil
		}
		out.WriteString(s[:i])
		end := closingBrace(s[i+2:])
		if end < 0 {
			return "", errors.New("has a ${ without its }")
		}
		value, err := x.reference(s[i+2:i+2+end], path)
		if err != nil {
			return "", err
		}
		out.WriteString(value)
		if out.Len() > maxExpandBytes {
			return "", errors.New("grows beyond 8 KiB when its ${…} references are expanded")
		}
		s = s[i+2+end+1:]
	}
}

// reference returns the expanded value of ${ref}.
func (x *expander) reference(ref string, path []string) (string, error) {
	x.steps++
	if x.steps > maxExpandSteps {
		return "", errors.New("refers to more than 1000 other values")
	}
	name, def, hasDefault := strings.Cut(ref, ":")
	if slices.Contains(path, name) {
		return "", fmt.Errorf("refers to itself: %s", strings.Join(append(path[:len(path):len(path)], name), " → "))
	}
	subpath := append(path[:len(path):len(path)], name)
	if value, ok := x.p.resolve(name); ok {
		return x.expand(value, subpath)
	}
	variable := x.p.emptyVariable(name)
	if variable != "" && !hasDefault {
		x.blank = variable
		return "", nil
	}
	if hasDefault {
		value, err := x.expand(def, subpath)
		if variable != "" && value != "" {
			x.defaulted = append(x.defaulted, variable)
		}
		return value, err
	}
	return "", fmt.Errorf("refers to ${%s}, which is set neither as a property nor in the environment; ${%s:default} gives it a default",
		name, name)
}

// closingBrace returns the index of the } that ends a reference, skipping nested ones, or -1.
func closingBrace(s string) int {
	depth := 0
	for i := 0; i < len(s); i++ {
		switch {
		case s[i] == '}' && depth == 0:
			return i
		case s[i] == '}':
			depth--
		case strings.HasPrefix(s[i:], "${"):
			depth++
		}
	}
	return -1
}
