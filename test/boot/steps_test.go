//go:build full && linux

package boot

import (
	"cmp"
	"regexp"
	"strings"
	"testing"

	"nactor/persistence/database/databasetest"
)

// site is a machine with an installation.
type site struct {
	*machine
	installation
	addr string
}

// install returns a machine whose boot has started Java.
func install(t *testing.T, in installation, mysql *databasetest.Server) *site {
	in.user, in.release = cmp.Or(in.user, "root"), cmp.Or(in.release, standalone2x)
	s := &site{machine: newMachine(t), installation: in}
	s.addr = in.release.unpack(s.machine, mysql)
	if in.user != "root" {
		s.run("useradd -m " + in.user + "; chown -R " + in.user + ": " + home)
		s.write("/etc/sudoers.d/nacos", in.user+" ALL=NOPASSWD: /usr/bin/systemctl, /usr/bin/supervisorctl\n")
	}
	s.run(in.setup)
	s.rebootTo(java)
	return s
}

func (s *site) replaceAndReturn() {
	if s.refusal != "" {
		if out, err := s.followAdvice("replace"); err == nil || !regexp.MustCompile(s.refusal).MatchString(out) {
			s.t.Fatalf("want a refusal with %s", s.refusal)
		}
		s.run(s.remedy)
		s.expect(java, s.launcher)
	}
	const listScripts = "cd " + home + "/bin; find . -type f ! -name startup.options -printf '%p %u %m ' -exec cksum {} ';' | sort"
	const listOwnScripts = listScripts + " | sed -E '/.(startup|shutdown).sh /d'"
	scripts, ownScripts := s.run(listScripts), s.run(listOwnScripts)

	s.switchTo(nactor, "replace")
	s.expectOutput(listOwnScripts, ownScripts)
	s.rebootTo(nactor)
	s.stop()
	s.rebootTo(nactor)

	s.switchTo(java, "return")
	s.expectOutput(listScripts, scripts)
	s.rebootTo(java)
	s.stop()
}

// force overrides the refusal. Nactor must serve, but the next boot would start Java.
func (s *site) force() {
	if s.launcher.restart != "" {
		s.launcher.restart = s.launcher.stop // a restart would bring Java back
	}
	if out, err := s.followAdvice("replace --force"); err == nil || strings.Contains(out, "Done") {
		s.t.Error("the command claims success")
	}
	s.expect(nactor, launcher{})
}

// upgrade runs nactor upgrade as the user of Nacos.
func (s *site) upgrade(args string) (string, error) {
	s.t.Helper()
	out, err := s.try(s.user, "nactor upgrade "+args+" --firewall=false --yes --home "+home)
	s.t.Logf("nactor upgrade %s (succeeded: %t)\n%s", args, err == nil, out)
	return out, err
}

var restartAdvice = regexp.MustCompile(`add\s+--restart\s+'(?:sudo -n )?([^']+)'`)

// followAdvice runs nactor upgrade, and again with --restart if it says so. Unless it is forced, a
// command that fails must leave the server alone.
func (s *site) followAdvice(args string) (string, error) {
	s.t.Helper()
	before, forced := s.servers()[0], strings.Contains(args, "--force")
	out, err := s.upgrade(args)
	if err == nil && s.launcher.restart != "" && !forced {
		s.t.Fatal("the command has not asked for --restart")
	}
	if advice := restartAdvice.FindStringSubmatch(out); advice != nil && err != nil {
		restart := advice[1]
		if strings.TrimSuffix(restart, ".service") != s.launcher.restart {
			s.t.Fatalf("the advice is %q, want %q", restart, s.launcher.restart)
		}
		s.expectOnly(before)
		if s.user != "root" {
			restart = "sudo -n " + restart
		}
		out, err = s.upgrade(args + " --restart '" + restart + "'")
	}
	if err != nil && !forced {
		s.expectOnly(before)
	}
	return out, err
}

var nextBoot = regexp.MustCompile(`(?m)^\s*At the next boot`)

func (s *site) switchTo(program, command string) {
	s.t.Helper()
	out, err := s.followAdvice(command)
	if err != nil {
		s.t.Fatalf("%s has failed", command)
	}
	if !strings.Contains(out, "Done") || len(nextBoot.FindAllString(out, -1)) != 1 {
		s.t.Errorf("the summary of %s needs Done, and one line on the next boot", command)
	}
	atExit := s.servers()
	if s.launcher.restart == "" {
		s.expect(program, launcher{}) // the command has started it
	} else {
		s.expect(program, s.launcher)
	}
	s.expectOnly(atExit...)
}

func (s *site) rebootTo(program string) {
	s.t.Helper()
	s.t.Log("reboot, which must start", program)
	s.reboot()
	s.expect(program, s.launcher)
}

func (s *site) stop() {
	s.t.Helper()
	s.run(s.launcher.stop)
	s.eventually("the server stops", func() error { return s.checkOnly() })
	s.expectStable()
}
