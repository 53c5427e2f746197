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

const mainSettingsFile = "conf/application.properties"

// These files survive when a Nacos release is unpacked over the home.
const (
	// joinSettingsFile is read by Spring in addition to application.properties.
	joinSettingsFile = "conf/application-default.properties"
	joinBeanFile     = "conf/nactor-join.xml"
	accountsBeanFile = "conf/nactor-accounts.xml"
)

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

const (
	beanSetting = `# Written by Nactor for a downgrade. It can be deleted once this node has started, and needs the file that it names.
spring.main.sources[0]=file:${nacos.home:${user.home}/nacos}/`
	joinSettings     = beanSetting + joinBeanFile + "\n"
	accountsSettings = beanSetting + accountsBeanFile + "\n"
)

// raftFirstSettings are the joinSettings of Nactor 0.7.0. Nacos does not wait for the leader with them,
// and never serves if its first read precedes the leader's heartbeat.
const raftFirstSettings = `# Written by Nactor for a downgrade. It can be deleted once this node has started.
nacos.naming.use-new-raft.first=true
`

// warmUpSettings make a node reject clients until it has loaded the ephemeral instances. Nactor 0.3.0 did not write them.
const warmUpSettings = "# Likewise.\nnacos.naming.data.warmup=true\n" + LoadRetrySetting + "\n"

// LoadRetrySetting shortens the delay before a node tries again to load the ephemeral instances. The first
// attempt can fail by a race at startup. After the default of 30 s, the load overwrites newer writes.
const LoadRetrySetting = "nacos.naming.distro.loadDataRetryDelayMillis=500"

// PrepareJoin makes the Java node of a home take its persistent services from its raft group, in
// which it must have a seat ([Witness.Leave]). It lasts until the next [PrepareHome] or [CancelJoin].
func PrepareJoin(home string) error {
	if err := errors.Join(writeBean(home, accountsBeanFile, accountsBean), writeBean(home, joinBeanFile, joinBean)); err != nil {
		return err
	}
	return setJoinSettings(home, joinSettings+warmUpSettings)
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
	err := setJoinSettings(home, "")
	text, _ := os.ReadFile(filepath.Join(home, joinSettingsFile))
	harmless := strings.HasPrefix(string(text), accountsSettings) || strings.HasPrefix(string(text), gateSettings)
	if err != nil && !harmless { // those may stay in a read-only conf
		return err
	}
	moved, _ := os.ReadFile(filepath.Join(home, mainSettingsFile))
	for _, name := range []string{joinBeanFile, gateBeanFile, accountsBeanFile} { // the others import the last
		if strings.Contains(string(text)+string(moved), name) {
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

// setJoinSettings replaces Nactor's part of the file, and keeps what the operator has put there.
func setJoinSettings(home, settings string) error {
	name, mode := filepath.Join(home, joinSettingsFile), fs.FileMode(0o644)
	old, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	info, statErr := os.Stat(name)
	if statErr == nil {
		mode = info.Mode().Perm()
	}
	switch text := settings + strings.NewReplacer(joinSettings, "", accountsSettings, "", gateSettings, "", raftFirstSettings, "", warmUpSettings, "").Replace(string(old)); text {
	case string(old):
		return nil
	case "":
		return os.Remove(name)
	default:
		if err := files.WriteAtomic(name, []byte(text), mode); err != nil || statErr != nil {
			return err
		}
		return files.ChownLike(name, info) // root may run a rollback
	}
}
