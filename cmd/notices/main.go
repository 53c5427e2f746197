// Command notices prints the licences of everything that is linked into the programs of this module, as their
// authors ask for. It fails when one has no licence that it knows: somebody has to read that one first.
//
//	go run ./cmd/notices ./cmd/nactor ./cmd/nactor-bench
package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

func main() {
	if err := write(os.Stdout, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "notices:", err)
		os.Exit(1)
	}
}

// module is one that is linked.
type module struct{ path, version, dir string }

// systems are those that packages are made for: each links other modules.
var systems = []string{"linux", "darwin", "windows"}

// linked returns the modules that the programs need on any system, sorted.
func linked(programs []string) ([]module, error) {
	var all []module
	for _, system := range systems {
		c := exec.Command("go", append([]string{"list", "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Path}}\t{{.Version}}\t{{.Dir}}{{end}}{{end}}"}, programs...)...)
		c.Env = append(os.Environ(), "GOOS="+system, "CGO_ENABLED=0")
		var complaint bytes.Buffer
		c.Stderr = &complaint
		out, err := c.Output()
		if err != nil {
			return nil, fmt.Errorf("list the modules that are linked on %s: %w: %s", system, err, complaint.String())
		}
		for line := range strings.Lines(string(out)) {
			if f := strings.Split(strings.TrimSuffix(line, "\n"), "\t"); len(f) == 3 {
				all = append(all, module{f[0], f[1], f[2]})
			}
		}
	}
	slices.SortFunc(all, func(a, b module) int { return strings.Compare(a.path, b.path) })
	return slices.Compact(all), nil
}

// terms are what the known licences say, by their short names.
var terms = []struct{ name, phrase string }{
	{"Apache-2.0", "Apache License Version 2.0"},
	{"MPL-2.0", "Mozilla Public License"},
	{"MIT", "Permission is hereby granted, free of charge"},
	{"BSD", "Redistribution and use in source and binary forms"},
}

// kind returns the short name of a licence; "": it is not known.
func kind(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	for _, t := range terms {
		if strings.Contains(text, t.phrase) {
			return t.name
		}
	}
	return ""
}

// legal are the names of files that have to go along.
var legal = regexp.MustCompile(`(?i)^(licen[cs]e|notice|patents|copying|copyright)(\.(txt|md))?$`)

// write prints the notices of the programs.
func write(w io.Writer, programs []string) error {
	modules, err := linked(programs)
	if err != nil {
		return err
	}
	out, err := exec.Command("go", "env", "GOVERSION", "GOROOT").Output()
	if err != nil {
		return fmt.Errorf("find the licence of Go: %w", err)
	}
	version, root, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	modules = append([]module{{"the Go programming language", version, root}}, modules...)
	var b bytes.Buffer
	b.WriteString("Nactor is licensed under the Apache License 2.0 (see LICENSE). Its programs contain the following works.\n")
	var errs []error
	for _, m := range modules {
		files, err := os.ReadDir(m.dir)
		if err != nil {
			return fmt.Errorf("read the licence of %s: %w", m.path, err)
		}
		var texts bytes.Buffer
		licence := ""
		for _, f := range files {
			if f.IsDir() || !legal.MatchString(f.Name()) {
				continue
			}
			text, err := os.ReadFile(filepath.Join(m.dir, f.Name()))
			if err != nil {
				return fmt.Errorf("read the licence of %s: %w", m.path, err)
			}
			if k := kind(string(text)); k != "" && licence == "" {
				licence = k
			}
			fmt.Fprintf(&texts, "\n%s\n", bytes.TrimRight(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), "\n"))
		}
		if licence == "" {
			errs = append(errs, fmt.Errorf("%s %s has no licence that is known here: read it, then add it to terms or do without the module", m.path, m.version))
			continue
		}
		fmt.Fprintf(&b, "\n%s\n%s %s: %s\n", strings.Repeat("=", 80), m.path, m.version, licence)
		if licence == "MPL-2.0" {
			fmt.Fprintf(&b, "Its source code, which was not changed, is at https://%s\n", m.path)
		}
		b.Write(texts.Bytes())
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	_, err = w.Write(b.Bytes())
	return err
}
