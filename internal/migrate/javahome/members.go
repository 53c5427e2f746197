package javahome

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"nactor/internal/migrate/distro"
)

// The list of nodes, and where it is kept while a Java node comes back: Java reads its list again when
// anything happens to a file with such a name beside it.
const (
	membersFile = "conf/cluster.conf"
	membersKept = "data/java-members"
	aloneFile   = "data/java-alone" // is there while a Java node comes back that was the first one when it started
)

// writeMembers replaces the list, so that Java reads all of it, and once.
func writeMembers(home string, text []byte) error {
	temporary := filepath.Join(home, "conf/.members")
	if err := os.WriteFile(temporary, text, 0o644); err != nil {
		return err
	}
	return os.Rename(temporary, filepath.Join(home, membersFile))
}

// Returning notes that the Java node of a home is about to come back, until [Returned]. Until [Together] it knows only
// the Java nodes, itself among them: it would take ours for responsible, and could not lead its raft groups if it is
// the first. A home without a list, because a setting has it, gets one of all members.
func Returning(home string, java, members []string) error {
	kept := filepath.Join(home, membersKept)
	if _, err := os.Stat(kept); errors.Is(err, fs.ErrNotExist) {
		text, err := os.ReadFile(filepath.Join(home, membersFile))
		if errors.Is(err, fs.ErrNotExist) {
			text, err = []byte(strings.Join(members, "\n")+"\n"), nil
		}
		if err != nil {
			return err
		}
		if err := os.MkdirAll(filepath.Dir(kept), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(kept, text, 0o644); err != nil {
			return err
		}
	}
	if err := remove(home, aloneFile); err != nil {
		return err
	}
	if len(java) == 1 {
		if err := os.WriteFile(filepath.Join(home, aloneFile), nil, 0o644); err != nil {
			return err
		}
	}
	return writeMembers(home, []byte(strings.Join(java, "\n")+"\n"))
}

// Alone reports whether the Java node of a home that is on its way back has started as the first one, with raft groups
// of its own.
func Alone(home string) bool { return exists(filepath.Join(home, aloneFile)) }

func remove(home, name string) error {
	if err := os.Remove(filepath.Join(home, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// IsReturning reports whether the Java node of a home is on its way back.
func IsReturning(home string) bool { return exists(filepath.Join(home, membersKept)) }

// Members returns the full list while a Java node is on its way back, else "".
func Members(home string) string {
	text, _ := os.ReadFile(filepath.Join(home, membersKept))
	return string(text)
}

// Together gives a node that is on its way back the full list again. Java notices that while it runs. Each time it
// forgets what the members have said of themselves, so a list that has all of them stays as Java has written it.
func Together(home string) error {
	text, err := os.ReadFile(filepath.Join(home, membersKept))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if now, err := os.ReadFile(filepath.Join(home, membersFile)); err == nil && slices.Equal(listed(now), listed(text)) {
		return nil
	}
	return writeMembers(home, text)
}

// listed returns the addresses of a list, sorted. Java writes the time above them.
func listed(text []byte) []string {
	var out []string
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		for address := range strings.FieldsFuncSeq(line, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
			out = append(out, distro.MemberAt(address).Address)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Returned notes that the Java node of a home is back, or will not come.
func Returned(home string) error {
	if err := Together(home); err != nil {
		return err
	}
	return errors.Join(remove(home, aloneFile), remove(home, membersKept))
}

// PutAside moves what a Java node has kept of its cluster to a folder of its own: it would go on from where it was when it
// was replaced.
func PutAside(home string, now time.Time) error {
	data, aside := filepath.Join(home, "data"), ""
	for _, name := range []string{"naming", "protocol", "derby-data"} {
		from := filepath.Join(data, name)
		if !exists(from) {
			continue
		}
		if aside == "" {
			var err error
			if aside, err = os.MkdirTemp(data, now.Format("java-20060102-150405-*")); err != nil { // one may have failed in this second
				return err
			}
		}
		if err := os.Rename(from, filepath.Join(aside, name)); err != nil {
			return err
		}
	}
	return nil
}
