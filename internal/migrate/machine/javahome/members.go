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

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/sys/files"
)

// The member list, and its backup during a rollback. The backup is not in conf, because Java
// reloads the list whenever a file with a similar name changes there.
const (
	membersFile     = "conf/cluster.conf"
	membersBackup   = "data/java-members"
	firstNodeMarker = "data/java-alone" // exists during a rollback if no other Java node was running
)

// writeMembers replaces the member list atomically, so that Java reloads it once and in full.
func writeMembers(home string, content []byte) error {
	tmp := filepath.Join(home, "conf/.members")
	if err := os.WriteFile(tmp, content, 0o644); err != nil {
		return err
	}
	return os.Rename(tmp, filepath.Join(home, membersFile))
}

// BeginRollback marks the home as being rolled back, until [EndRollback]. It backs up the member
// list and, until [RestoreMembers], reduces it to the Java nodes, including this one. Otherwise the
// node would treat Nactor nodes as owners and, if it is the first Java node, could not become the
// leader of its raft groups. If the home has no cluster.conf, because the list is in a setting,
// members is used as the backup.
func BeginRollback(home string, java, members []string) error {
	backup := filepath.Join(home, membersBackup)
	if _, err := os.Stat(backup); errors.Is(err, fs.ErrNotExist) {
		content, err := os.ReadFile(filepath.Join(home, membersFile))
		if errors.Is(err, fs.ErrNotExist) {
			content, err = []byte(strings.Join(members, "\n")+"\n"), nil
		}
		if err != nil {
			return err
		}
		if err := os.MkdirAll(filepath.Dir(backup), 0o755); err != nil {
			return err
		}
		if err := files.WriteAtomic(backup, content, 0o644); err != nil {
			return err
		}
	}
	if err := remove(home, firstNodeMarker); err != nil {
		return err
	}
	if len(java) == 1 {
		if err := os.WriteFile(filepath.Join(home, firstNodeMarker), nil, 0o644); err != nil {
			return err
		}
	}
	return writeMembers(home, []byte(strings.Join(java, "\n")+"\n"))
}

// StartedFirst reports whether the Java node that is being rolled back started as the only Java
// node, with raft groups of its own.
func StartedFirst(home string) bool { return exists(filepath.Join(home, firstNodeMarker)) }

// StartedFirstAt returns when it did so, or the zero time.
func StartedFirstAt(home string) time.Time {
	info, err := os.Stat(filepath.Join(home, firstNodeMarker))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// stopMarker exists while nactor upgrade stop may have other Java nodes paused.
const stopMarker = "data/java-stopping"

// BeginStop marks the home until [EndStop].
func BeginStop(home string) error { return os.WriteFile(filepath.Join(home, stopMarker), nil, 0o644) }

// InStop reports whether a stop of the home's Java node has begun and not ended.
func InStop(home string) bool { return exists(filepath.Join(home, stopMarker)) }

// EndStop undoes [BeginStop].
func EndStop(home string) error { return remove(home, stopMarker) }

// holdMarker exists while the home's Java node may have been made to reject configs.
const holdMarker = "data/java-rejecting-configs"

// returnMarker tells a stopping server that nactor upgrade return will start Java.
const returnMarker = "data/returning"

// AnnounceReturn marks the home until withdraw is called, or for a minute if the caller is killed.
func AnnounceReturn(home string) (withdraw func()) {
	_ = os.WriteFile(filepath.Join(home, returnMarker), nil, 0o644) // or the server prepares for a manual downgrade
	return func() { _ = remove(home, returnMarker) }
}

// ReturnAnnounced reports whether [AnnounceReturn] is in effect.
func ReturnAnnounced(home string) bool { return announced(home, returnMarker) }

// restartMarker tells shutdown.sh that nactor upgrade replace has killed Java for a restart.
const restartMarker = "data/restarting"

// AnnounceRestart marks the home until [WithdrawRestart], or for a minute if the caller is killed.
func AnnounceRestart(home string) error {
	return os.WriteFile(filepath.Join(home, restartMarker), nil, 0o644)
}

// RestartAnnounced reports whether [AnnounceRestart] is in effect.
func RestartAnnounced(home string) bool { return announced(home, restartMarker) }

// WithdrawRestart undoes [AnnounceRestart].
func WithdrawRestart(home string) error { return remove(home, restartMarker) }

func announced(home, marker string) bool {
	info, err := os.Stat(filepath.Join(home, marker))
	return err == nil && time.Since(info.ModTime()) < time.Minute
}

// BeginHold marks the home until [EndHold].
func BeginHold(home string) error { return os.WriteFile(filepath.Join(home, holdMarker), nil, 0o644) }

// InHold reports whether the Java node may reject configs.
func InHold(home string) bool { return exists(filepath.Join(home, holdMarker)) }

// EndHold undoes [BeginHold].
func EndHold(home string) error { return remove(home, holdMarker) }

func remove(home, name string) error {
	if err := os.Remove(filepath.Join(home, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// InRollback reports whether a rollback of the home has begun and not ended.
func InRollback(home string) bool {
	return exists(filepath.Join(home, membersBackup)) || distro.GateClosed(home) // the gate closes first
}

// Members returns the addresses in the home's cluster.conf, if it has one.
func Members(home string) []string {
	content, _ := os.ReadFile(filepath.Join(home, membersFile))
	return parseMembers(content)
}

// SavedMembers returns the full member list during a rollback, and "" otherwise.
func SavedMembers(home string) string {
	content, _ := os.ReadFile(filepath.Join(home, membersBackup))
	return string(content)
}

// RestoreMembers restores the full member list during a rollback. Java reloads it while running.
// Every reload discards what the members have reported about themselves, so a list that already has
// all members is left as Java wrote it.
func RestoreMembers(home string) error {
	content, err := os.ReadFile(filepath.Join(home, membersBackup))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	current, readErr := os.ReadFile(filepath.Join(home, membersFile))
	if readErr == nil && slices.Equal(parseMembers(current), parseMembers(content)) {
		return nil
	}
	return writeMembers(home, content)
}

// parseMembers returns the sorted addresses in a cluster.conf. It skips comments, such as the
// timestamp that Java writes at the top.
func parseMembers(content []byte) []string {
	var out []string
	for line := range strings.Lines(string(content)) {
		line, _, _ = strings.Cut(line, "#")
		for address := range strings.FieldsFuncSeq(line, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
			out = append(out, distro.MemberAt(address).Address)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// EndRollback restores the member list and clears the rollback state, after a completed or
// abandoned rollback.
func EndRollback(home string) error {
	if err := RestoreMembers(home); err != nil {
		return err
	}
	return errors.Join(distro.OpenGate(home), remove(home, firstNodeMarker), remove(home, membersBackup))
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
