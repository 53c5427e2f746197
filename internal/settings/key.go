package settings

import (
	"fmt"
	"slices"
)

// Key declares a setting. Its default, its row in docs/settings.md and its entry in
// conf/application.properties all come from here.
type Key struct {
	Name        string
	Default     string // as an operator would write it; "" if there is none, or it depends on other settings
	Description string // Markdown

	// field parses a value into the setting's field of [Config]; see [into]. It is nil for a setting
	// whose meaning depends on others, which a rule in [Load] reads.
	field func(text string) error
}

// section is a table of docs/settings.md.
type section struct {
	heading string
	keys    []Key
}

// into returns a [Key.field] that parses a value and stores it in dst.
func into[T any](dst *T, parse parser[T]) func(string) error {
	return func(text string) error {
		value, err := parse(text)
		*dst = value
		return err
	}
}

// keysOf returns all settings, bound to the fields of c.
func keysOf(c *Config) (all []Key) {
	for _, s := range sections(c) {
		all = append(all, s.keys...)
	}
	return all
}

var keys = keysOf(new(Config))

// Keys lists the properties that this version reads, in the order of the documentation.
// Do not modify.
func Keys() []Key { return keys }

func keyIndex(name string) int {
	return slices.IndexFunc(keys, func(k Key) bool { return k.Name == name })
}

func isKnownKey(name string) bool { return keyIndex(name) >= 0 || isWebhookKey(name) }

// defaultOf returns the declared default of a setting, or the zero value if it has none.
func defaultOf[T any](name string, parse parser[T]) (value T) {
	i := keyIndex(name)
	if i < 0 || keys[i].Default == "" {
		return value
	}
	value, err := parse(keys[i].Default)
	if err != nil {
		panic(fmt.Sprintf("the declared default of %s %v", name, err))
	}
	return value
}
