// Package compat names what a Nacos installation uses that does not work in Nactor. [Home] looks at
// its files, and [Contents] at its data. The server's log, doctor, preflight, import
// and bridge all report these findings. They stop only a cutover, unless it is forced.
package compat

import (
	"fmt"
	"slices"
	"strings"

	"nactor/internal/finding"
	"nactor/internal/settings"
)

// Finding is something that will stop working, with what to do about it.
type Finding = finding.Finding

func note(check, found, advice string) Finding {
	return Finding{Check: check, Level: finding.Warning, Found: found, Advice: advice}
}

// DatabaseCheck is the check of findings about the rows of a database.
const DatabaseCheck = "database"

// Rows returns a finding about the named rows of a database.
func Rows(found, advice string, names []string) Finding {
	var s sample
	for _, name := range names {
		s.add(name)
	}
	return note(DatabaseCheck, found+" ("+s.String()+")", advice)
}

// Line returns a finding as one line of a log or report.
func Line(f Finding) string { return f.Found + ": " + f.Advice }

const aesAdvice = "set " + settings.KeyEncryption + "=aes on all nodes; " +
	"without it, HTTP clients and the console get ciphertext, and what they publish is stored unencrypted"

// Decrypts reports whether the settings replace the AES plugin.
func Decrypts(p *settings.Properties) bool {
	return strings.EqualFold(p.Value(settings.KeyEncryption), "aes")
}

// sample counts names and keeps the first few in sort order, so that all nodes report the same.
type sample struct {
	count int
	names []string
}

func (s *sample) add(name string) { s.addUpTo(5, name) }

func (s *sample) addUpTo(maxNames int, name string) {
	s.count++
	i, _ := slices.BinarySearch(s.names, name)
	s.names = slices.Insert(s.names, i, name)
	s.names = s.names[:min(len(s.names), maxNames)]
}

func (s sample) String() string {
	text := strings.Join(s.names, ", ")
	if more := s.count - len(s.names); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
