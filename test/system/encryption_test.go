//go:build ci || full

package system

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

// The commands work with the plain text of a cipher-aes- config, and the server stores none of it.
func TestCommandsWithEncryptedConfigs(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	d := newConfigDir(t, proctest.Start(t, home, "--set", "nactor.config.encryption=aes").Addr)
	const name, file = "cipher-aes-db.yaml", "G/cipher-aes-db.yaml"
	run := func(input, command string, code int, want ...string) string {
		t.Helper()
		return cliFor(t, d.server)(input, "config "+command+" "+name+" -g G -n "+d.namespace, code, want...)
	}
	run("password: secret-1\n", "put", 0)
	run("password: [\n", "put", 1, "invalid yaml")
	run("password: secret-2\n", "put", 0)
	run("", "diff", 0, "-password: secret-1\n+password: secret-2\n")
	run("", "rollback", 0)
	run("", "get", 0, "password: secret-1\n")

	d.run("pull DIR", 0)
	pulled := d.files()[file]
	run("", "get --json", 0, md5Of(pulled)) // the stored ciphertext
	d.run("list", 0, md5Of(pulled))
	d.write(file, pulled+"\r\n")
	d.run("apply DIR", 0, noChanges)
	d.write(file, pulled[:32])
	d.run("apply DIR", 1, "does not decrypt")
	d.write(file, "password: secret-3\n")
	d.write("G/cipher-aes-new", "secret-4")
	d.run("apply DIR", 0, "+password: secret-3\n", "1 to create, 1 to update")
	d.run("apply DIR", 0, noChanges)
	d.run("pull DIR", 0)
	if files := fmt.Sprint(d.files()); strings.Contains(files, "secret-") {
		t.Errorf("pulled plain text: %s", files)
	}
	run("password: secret-3\n", "put", 0, md5Of(d.files()[file]))

	id := regexp.MustCompile(`(\w+) proposed`).FindStringSubmatch(run("password: secret-5\n", "propose --reason new", 0))[1]
	run("password: secret-5\n", "propose --reason again", 0, id)
	cliFor(t, d.server)("", "config rollout show "+id, 0, "-password: secret-3\n+password: secret-5\n")
	cliFor(t, d.server)("", "config rollout approve "+id, 0, "finished")
	run("", "get --json", 0, `"content":"password: secret-5\n"`, `"decrypted":true`)

	d.publish("G", "open", "visible-text", "")
	stored, err := os.ReadFile(filepath.Join(home, "data", "nactor.db"))
	noError(t, err)
	if !strings.Contains(string(stored), "visible-text") || strings.Contains(string(stored), "secret-") {
		t.Error("the store must have the plain text of the other config only")
	}
}
