//go:build ci || full

package system

import (
	"regexp"
	"testing"

	"nactor/test/harness/proctest"
)

// The commands stop broken text in a config without a type, and show a reviewer all that was forced.
func TestBrokenText(t *testing.T) {
	t.Parallel()
	d := newConfigDir(t, proctest.Start(t, t.TempDir()).Addr)
	run := cliFor(t, d.server)
	const broken, config = "pool: [20\r# more\n", "app.yaml -g G -n TestBrokenText"
	d.publish("G", "app.yaml", "pool: 10\n", "")
	d.publish("G", "db.properties", "pool=10\n", "")
	for _, command := range []string{"put", "rollout start", "propose --reason more"} {
		run(broken, "config "+command+" "+config, 1, "invalid yaml at line", "--force")
	}
	out := run(broken, "config propose --force --reason more "+config, 0, "warning: invalid yaml")
	id := regexp.MustCompile(`(\w+) proposed`).FindStringSubmatch(out)[1]
	run("", "config rollout show "+id, 0, "invalid yaml at line", `+pool: [20\r# more`)
	run("", "config rollout approve "+id, 8, "invalid yaml at line", "--force")
	d.run("get app.yaml -g G", 0, "pool: 10\n")
	run("", "config rollout approve --force "+id, 0, "finished")
	d.run("diff app.yaml -g G", 0, `+pool: [20\r# more`)
	d.run("get app.yaml -g G", 0, broken)

	d.publish("G", "app.yaml", "pool: [25\n", "tag=blue")
	d.run("gray promote app.yaml -g G --tag blue", 1, "invalid yaml")
	d.run("gray promote app.yaml -g G --tag blue --force", 0)

	d.run("pull DIR", 0)
	d.write("G/db.properties", "<<<<<<< HEAD\npool=20\n=======\npool=1\n>>>>>>> trial\n")
	d.write("G/app.yaml", "pool: [30\n")
	d.run("apply DIR", 1, "db.properties: invalid properties at line 1: conflict marker", "app.yaml: invalid yaml")
	d.run("apply DIR --force", 0, "warning: invalid properties", "applied: update G/db.properties")
}
