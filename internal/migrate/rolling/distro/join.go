package distro

import (
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"nactor/internal/sys/files"
)

// These files survive when a Nacos release is unpacked over the home.
const (
	joinBeanFile     = "conf/nactor-join.xml"
	accountsBeanFile = "conf/nactor-accounts.xml"
)

// joinSettingsFiles are read by Spring in addition to application.properties, under every profile.
var joinSettingsFiles = []string{"conf/application.yaml", "conf/application.yml"}

// joinBean makes a node load the persistent services from its raft group. Otherwise it serves
// those in its files, and misses every change between Nactor's stop and its own start. It also restores
// the config files that a node with embedded storage deletes at its start.
//
//go:embed nactor-join.xml
var joinBean []byte

// accountsBean makes a node load its users and roles before it serves. Otherwise it rejects clients for 5 s.
// joinBean and gateBean import it.
//
//go:embed nactor-accounts.xml
var accountsBean []byte

// Each of these is a YAML document, which can follow those of the operator.
const (
	documentStart = "\n---\n"
	beanSetting   = documentStart + `# Written by Nactor for a downgrade. It can be deleted once this node has started, and needs the file that it names.
spring.main.sources[0]: file:${nacos.home:${user.home}/nacos}/`
	accountsSettings = beanSetting + accountsBeanFile + "\n"
	joinSettings     = beanSetting + joinBeanFile + "\n" + WarmUpKey + ": true\n" + loadRetryKey + ": " + loadRetryMillis + "\n"
)

// WarmUpKey makes a node reject clients until it has loaded the ephemeral instances from another.
const WarmUpKey = "nacos.naming.data.warmup"

// LoadRetrySetting shortens the delay before a node tries again to load the ephemeral instances. The first
// attempt can fail by a race at startup. After the default of 30 s, the load overwrites newer writes.
const LoadRetrySetting = loadRetryKey + "=" + loadRetryMillis

const loadRetryKey, loadRetryMillis = "nacos.naming.distro.loadDataRetryDelayMillis", "500"

// What Nactor wrote until 0.7.0. With raftFirstSettings, Nacos does not wait for the leader, and never
// serves if its first read precedes the leader's heartbeat. Nactor 0.3.0 wrote no warmUpSettings.
const (
	oldSettingsFile   = "conf/application-default.properties"
	raftFirstSettings = `# Written by Nactor for a downgrade. It can be deleted once this node has started.
nacos.naming.use-new-raft.first=true
`
	warmUpSettings = `# Likewise.
nacos.naming.data.warmup=true
nacos.naming.distro.loadDataRetryDelayMillis=500
`
)

// PrepareJoin makes the Java node of a home take its persistent services from its raft group, in
// which it must have a seat ([Witness.Leave]). It lasts until the next [PrepareHome] or [CancelJoin].
func PrepareJoin(home string) error {
	if err := errors.Join(writeBean(home, accountsBeanFile, accountsBean), writeBean(home, joinBeanFile, joinBean)); err != nil {
		return err
	}
	return setJoinSettings(home, joinSettings)
}

// PreloadAccounts is the part of [PrepareJoin] that makes Java accept its users as soon as it listens.
func PreloadAccounts(home string) error {
	err := writeBean(home, accountsBeanFile, accountsBean)
	if err == nil {
		err = setJoinSettings(home, accountsSettings)
	}
	if err != nil {
		return fmt.Errorf("keep Java from rejecting its clients in its first 5 s: %w", err)
	}
	return nil
}

func writeBean(home, name string, bean []byte) error {
	return files.WriteAtomic(filepath.Join(home, name), bean, 0o644)
}

// CancelJoin undoes [PrepareJoin] and [InstallGate], and deletes the snapshot of [PrepareHome] unless Java has
// used it. All are outdated once Nactor runs again: Java would replay the deletions since then as new ones.
func CancelJoin(home string) error {
	if err := OpenGate(home); err != nil {
		return err
	}
	if err := removeJoinSettings(home); err != nil || !WrittenByNactor(home) {
		return err
	}
	return os.RemoveAll(filepath.Join(home, groupDir))
}

// removeJoinSettings keeps the beans while a setting names one, because Java would not start without them.
func removeJoinSettings(home string) error {
	if GateClosed(home) { // it must hold while a rollback prepares the home again
		return nil
	}
	err := editSettings(filepath.Join(home, oldSettingsFile), strings.NewReplacer(raftFirstSettings, "", warmUpSettings, "").Replace)
	if err != nil && (!errors.Is(err, errLink) || strings.Contains(springFiles(home), raftFirstSettings)) {
		return err
	}
	err = setJoinSettings(home, "")
	text := springFiles(home)
	harmless := strings.Contains(text, accountsSettings) || strings.Contains(text, gateSettings)
	if err != nil && !harmless { // those may stay in a read-only conf
		return err
	}
	for _, name := range []string{joinBeanFile, gateBeanFile, accountsBeanFile} { // the others import the last
		if strings.Contains(text, name) {
			return nil
		}
		if exists(home, name) {
			if err := os.Remove(filepath.Join(home, name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// springFiles returns the text of the files that may name a bean.
func springFiles(home string) string {
	var all []byte
	for _, name := range append([]string{oldSettingsFile, "conf/application.properties"}, joinSettingsFiles...) {
		text, _ := os.ReadFile(filepath.Join(home, name))
		all = append(all, text...)
	}
	return string(all)
}

// setJoinSettings puts settings into the first of the files that can be edited, and removes earlier ones from all.
func setJoinSettings(home, settings string) error {
	var writeErr, removeErr error
	for _, name := range joinSettingsFiles {
		path := filepath.Join(home, name)
		err := editSettings(path, func(text string) string { return withoutJoinSettings(text) + settings })
		if err == nil {
			settings = ""
		} else if !errors.Is(err, errLink) { // its target is the operator's, or the other file
			removeErr = errors.Join(removeErr, editSettings(path, withoutJoinSettings))
		}
		writeErr = errors.Join(writeErr, err)
	}
	if settings != "" {
		return writeErr
	}
	return removeErr
}

// withoutJoinSettings returns what the operator has put into a file.
func withoutJoinSettings(text string) string {
	for _, part := range []string{joinSettings, accountsSettings, gateSettings} {
		before, after, _ := strings.Cut(text, part)
		if before != "" && after != "" { // in one document, their keys could conflict
			before += documentStart
		}
		text = before + after
	}
	return text
}

var errLink = errors.New("it is a link; replace it with a file")

// editSettings rewrites a file, and deletes it if nothing remains.
func editSettings(name string, edit func(text string) string) error {
	old, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	mode := fs.FileMode(0o644)
	info, statErr := os.Lstat(name)
	if statErr == nil {
		mode = info.Mode().Perm()
	}
	switch text := edit(string(old)); {
	case statErr == nil && !info.Mode().IsRegular(): // a copy would miss later changes, and the target may be shared
		return fmt.Errorf("edit %s: %w", name, errLink)
	case text == string(old):
		return nil
	case text == "":
		return os.Remove(name)
	default:
		if err := files.WriteAtomic(name, []byte(text), mode); err != nil || statErr != nil {
			return err
		}
		return files.ChownLike(name, info) // root may run a rollback
	}
}
