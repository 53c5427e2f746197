//go:build linux

package launcher

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nactor/internal/sys/shell"
)

// files are those of a machine. In their texts, "@/" is its root. "units/NAME" is what systemctl shows.
type files map[string]string

func newSystem(t *testing.T, all ...files) system {
	t.Helper()
	root := t.TempDir()
	merged := files{}
	for _, home := range []string{"opt/nacos", "opt/second"} {
		merged[home+"/bin/startup.sh"] = "java -Dnacos.home=$UNKNOWN -jar nacos-server.jar &"
		merged[home+"/target/nacos-server.jar"] = ""
		merged[home+"/data/protocol/a"] = ""
		merged[home+"/conf/application.properties"] = ""
	}
	for _, f := range all {
		maps.Copy(merged, f)
	}
	for name, text := range merged {
		name = filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(strings.ReplaceAll(text, "@/", root+"/")), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("nacos", root+"/opt/current"); err != nil {
		t.Fatal(err)
	}
	show := func(command ...string) string { return readText(root + "/units/" + command[len(command)-1]) }
	return system{root: root, home: root + "/opt/nacos", output: show}
}

func running(pid, parent int, unit, command string, env ...string) files {
	dir, args := fmt.Sprint("proc/", pid), strings.Fields(command)
	return files{
		dir + "/stat":    fmt.Sprintf("%d (%s) S %d %[1]d", pid, filepath.Base(args[0]), parent) + strings.Repeat(" 0", 47),
		dir + "/cmdline": strings.Join(args, "\x00"),
		dir + "/environ": strings.Join(append(env, "A=b"), "\x00"),
		dir + "/cgroup":  "0::/system.slice/" + unit + ".service\n",
	}
}

func unit(name, kind string, mainPID int, command string) files {
	return files{
		"units/" + name + ".service": fmt.Sprintf("Type=%s\nMainPID=%d\nUnitFileState=enabled\nExecStart={ argv[]=%s ; ignore_errors=no }\n", kind, mainPID, command),

		"etc/systemd/system/" + name + ".service": "[Service]\nExecStart=" + command,
	}
}

func TestInspect(t *testing.T) {
	const server, script = 9, "@/opt/nacos/bin/startup.sh"
	supervisord := []files{
		running(5, 1, "supervisor", "/usr/bin/python3 /usr/bin/supervisord -n"), unit("supervisor", "simple", 5, "supervisord"),
		{"etc/supervisord.conf": "[include]\nfiles = none/*\n  conf.d/*.ini ; all\n", "etc/conf.d/a.ini": "\uFEFF[program:registry]\r\ncommand = " + script + "\r\n"},
	}
	program := []string{"SUPERVISOR_GROUP_NAME=base", "SUPERVISOR_PROCESS_NAME=registry"}
	for name, tt := range map[string]struct {
		machine         []files
		restart, atBoot string
		foreground      bool
	}{
		"by hand": {machine: []files{running(server, 1, "ssh", "java")}},
		"forking": {
			[]files{running(server, 1, "registry", "java"), unit("registry", "forking", server, script)},
			"systemctl restart registry.service", "registry.service", false,
		},
		"simple": {
			[]files{running(server, 1, "registry", "java"), unit("registry", "simple", server, script)},
			"systemctl restart registry.service", "registry.service", true,
		},
		"simple, but forked": {
			[]files{running(server, 1, "registry", "java"), running(8, 1, "registry", "tail"), unit("registry", "simple", 8, "sh -c "+script+" && tail -f log")},
			"systemctl restart registry.service", "registry.service", false,
		},
		"moved out of its unit by su": {
			[]files{running(server, 8, "login", "java"), running(8, 1, "login", "su"), unit("registry", "simple", 8, "su -c "+script)},
			"systemctl restart registry.service", "registry.service", true,
		},
		"a unit with other services": {
			[]files{running(server, 1, "all", "java"), running(8, 1, "all", "redis"), unit("all", "forking", 0, "sh -c redis & "+script)},
			"", "all.service", false,
		},
		"a unit with other nodes": {
			[]files{running(server, 1, "nacos", "java"), running(8, 1, "nacos", "nactor server"), unit("nacos", "forking", 0, script)},
			"", "nacos.service", false,
		},
		"a unit that is not in use": {
			[]files{running(server, 1, "ssh", "java"), unit("registry", "forking", 0, script)}, "", "registry.service", false,
		},
		"a unit with special characters": {
			[]files{running(server, 1, "ssh", "java"), unit("registry", "forking", 0, "env A=node #1 B=it's "+script)}, "", "registry.service", false,
		},
		"a unit with a script": {
			[]files{running(server, 1, "ssh", "java"), unit("registry", "forking", 0, "/bin/bash -lc cd @/opt/nacos && bin/startup.sh")}, "", "registry.service", false,
		},
		"cron": {
			[]files{running(server, 1, "cron", "java"), unit("cron", "simple", 5, "cron"), {"etc/cron.d/a": "D=@/opt/nacos\n@reboot root $D/bin/startup.sh\n"}},
			"", "cron (/etc/cron.d/a)", false,
		},
		"a nightly restart": {machine: []files{{"etc/crontab": "0 3 * * * root " + script + "\n#@reboot root " + script}}},
		"rc.local": {
			[]files{running(server, 1, "rc-local", "java"), unit("rc-local", "forking", server, "@/etc/rc.local"), {"etc/rc.local": script}},
			"", "/etc/rc.local", false,
		},
		"supervisord": {
			append(supervisord, running(8, 5, "supervisor", "bash "+script), running(server, 8, "supervisor", "java", program...)),
			"supervisorctl restart base:registry", "supervisord's program registry", true,
		},
		"supervisord in a virtual environment": {
			[]files{
				running(5, 1, "ssh", "python3 @/venv/bin/supervisord"), running(server, 5, "ssh", "java", program...),
				{"venv/etc/supervisord.conf": "[program:registry]\ncommand=" + script, "etc/supervisord.conf": "[supervisord]"},
			},
			"supervisorctl -c /venv/etc/supervisord.conf restart base:registry", "", true,
		},
		"lost by supervisord": {
			append(supervisord, running(server, 1, "supervisor", "java", program...)), "", "supervisord's program registry", false,
		},
	} {
		sys := newSystem(t, tt.machine...)
		s := sys.inspect(server)
		var restart, atBoot string
		if s.Owner != nil {
			restart = strings.ReplaceAll(s.Owner.Command("restart"), sys.root, "")
		}
		for _, l := range s.Launchers {
			if l.AtBoot {
				atBoot += strings.ReplaceAll(l.Name, sys.root, "")
			}
		}
		if restart != tt.restart || atBoot != tt.atBoot || s.Foreground != tt.foreground {
			t.Errorf("%s: got restart %q, at boot %q, foreground %t; want %q, %q, %t", name, restart, atBoot, s.Foreground, tt.restart, tt.atBoot, tt.foreground)
		}
	}
}

func TestUnitOf(t *testing.T) {
	for cgroups, want := range map[string]unitID{
		"0::/system.slice/nacos.service\n":                                 {name: "nacos.service"},
		"0::/apps.slice/nacos@1.service\n":                                 {name: "nacos@1.service"},
		"1:name=systemd:/system.slice/nacos.service\n0::/\n":               {name: "nacos.service"},
		"2:cpu:/system.slice/sshd.service\n1:name=systemd:/a.scope\n":      {},
		"0::/user.slice/user-0.slice/session-3.scope\n":                    {},
		"0::/user.slice/user-0.slice/user@0.service/app.slice/x.scope\n":   {},
		"0::/user.slice/user-0.slice/user@0.service/app.slice/x.service\n": {"x.service", true},
		"0::/\n": {},
	} {
		if got := newSystem(t, files{"proc/9/cgroup": cgroups}).unitOf(9); got != want {
			t.Errorf("%q belongs to %v, want %v", cgroups, got, want)
		}
	}
}

func TestTrace(t *testing.T) {
	const starts, runsJar = "bin/startup.sh -m x", "the jar"
	for script, want := range map[string]string{
		"sh @/opt/current/bin/startup.sh -m x # at boot":                           starts,
		"cd @/opt/nacos/bin && ./startup.sh \\\r\n -m x":                           starts,
		"D=`cd $(dirname $0)/../opt; pwd`\n\"${D}/current/bin/startup.sh\" -m x":   starts,
		"su - app -c 'cd @/opt/nacos; bin/startup.sh -m x'":                        starts,
		". /etc/profile\n$NACOS_HOME/bin/startup.sh -m x":                          starts,
		"M=x\n@/srv/inner.sh\n$0":                                                  starts,
		"$CATALINA_HOME/bin/startup.sh":                                            "",
		"@/opt/second/bin/startup.sh":                                              "",
		"[ -x @/opt/nacos/bin/startup.sh ] || echo run @/opt/nacos/bin/startup.sh": "",

		"nohup java -jar @/opt/nacos/target/nacos-server.jar &":                    runsJar,
		"O=\"-Dnacos.home=@/opt/current\"\nO=\"$O -jar server.jar\"\njava $O":      runsJar,
		"java -Dnacos.home=@/opt/second -jar @/opt/nacos/target/nacos-server.jar":  "",
		"cp @/opt/nacos/target/nacos-server.jar /backup; java -jar nacos-demo.jar": "",
		"pgrep -f nacos-server.jar && exit":                                        "search",
		"ps ax | grep [n]acos-server":                                              "search",
		"@/opt/nacos/bin/startup.sh -m x>/dev/null":                                starts,
		"rm -rf @/opt/nacos/data/*":                                                "wipe",
		"rm -rf @/opt/nacos/data/protocol":                                         "",
		"ps ax | grep java | grep tomcat":                                          "",
		"pgrep -f 'target/(nacos-server[.]jar|nactor[ ]server)'":                   "",

		"echo 'node #1'; @/opt/nacos/bin/startup.sh -m x":                                   starts,
		"echo 'stopped; @/opt/nacos/bin/startup.sh starts it'":                              "",
		"cat <<EOF\n@/opt/nacos/bin/startup.sh\npkill -f nacos-server\nEOF":                 "",
		"su - app <<'EOF'\ncd @/opt/nacos/bin\n./startup.sh -m x\nEOF":                      starts,
		"run() { su app -c \"$1 -m x\"; }\nS=@/opt/nacos/bin/startup.sh\nrun $S; run $S":    starts,
		"start() { @/opt/nacos/bin/startup.sh -m x; }\n$1":                                  starts,
		"cd @/opt/nacos; (cd /tmp); bin/startup.sh -m x":                                    starts,
		"daemon --user app '@/opt/nacos/bin/startup.sh -m x'":                               starts,
		"f() { f; }; f; X='eval $X; eval $X'; eval \"$X\"\n@/opt/nacos/bin/startup.sh -m x": starts,
		"exit 0\n@/opt/nacos/bin/startup.sh":                                                "",
		"if [ ${a b} ]; then\nexit\nfi\n# \xc6\xf4\n@/opt/nacos/bin/startup.sh -m x":        starts,
		"java '-Dlabel=node #1' -Durl='a&b' -jar @/opt/nacos/target/nacos-server.jar":       runsJar,
		"[[ -n $(ps ax |\n  grep nacos-server) ]]":                                          "search",

		"@/opt/nacos/target/nactor server":  "the nactor binary",
		"nactor server --home @/opt/second": "",
	} {
		sys := newSystem(t, files{"srv/run": "#!/bin/sh\n" + script, "srv/inner.sh": "@/opt/nacos/bin/startup.sh -m $M"})
		trace := sys.trace(shell.Shell{}, 0, sys.root+"/srv/run")
		got := strings.Repeat("search", len(trace.Searches)) + strings.Repeat("wipe", len(trace.Wipes))
		for _, c := range trace.Calls {
			got += string(c.Target)
			if c.Target == Startup {
				got += " " + strings.Join(c.Args, " ")
			}
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", script, got, want)
		}
	}
}

func TestReadJavaStartup(t *testing.T) {
	const launch = `"$JAVA" ${JAVA_OPT} nacos.nacos >>${BASE_DIR}/logs/start.out 2>&1`
	for script, want := range map[string]string{
		"nohup " + launch + " &":                                 "",
		"# " + launch + "\n" + launch + " & echo started":        "",
		"(\n" + launch + "\n) &":                                 "",
		"if a; then\n" + launch + " &\nelse\n" + launch + "\nfi": "",
		"exec " + launch:                                         "foreground",
		launch + " &\ntail -f start.out":                         "foreground",
		"export MODE=\"standalone\"\n" + launch + " &":           "standalone",
		launch + " &\necho $! > \"$BASE_DIR/nacos.pid\"":         "/opt/nacos/nacos.pid",
		"sudo -u nacos " + launch + " &":                         "unsupported",

		launch + ` "-Dlabel=node #1" &`:                       "",
		"exec " + launch + ` "-Durl=x?a=1&b=2"`:               "foreground",
		launch + " \\\r\n -Da=\"b\r\nc\" &\r\n# \xc6\xf4\r\n": "",
		"# a comment \\\n" + launch + " # &":                  "foreground",
		launch + " &\ncat <<EOF\ntail -f log\nEOF":            "",
		"cat <<EOF\n" + launch + " &\nEOF\n" + launch:         "foreground",
		"run() {\n" + launch + "\n}\nrun &":                   "",
		"run() { " + launch + "; }\nsleep 1 &\nrun":           "foreground",
		launch + " &\nlogs() {\ntail -f log\n}":               "",
		"stop() { wait; }\n" + launch + " & wait $!":          "foreground",
		launch + " &\nif a; then\ntail -f log\nfi":            "",
		"if a; then " + launch + " & wait; fi":                "foreground",
		launch + " &\ntail -f log | grep -q started":          "",
		launch + " &\nexit\nwait":                             "",
		launch + " |& tee log":                                "foreground",
		"JAVA=$(which java)\nC=\"$JAVA -jar a.jar\"\neval $C": "foreground",
		"O=(-jar a.jar)\nO+=(-Da)\nexec java \"${O[@]}\"":     "foreground",
		launch + " '-Dhint=use sudo here' &":                  "",
		"su nacos -c \"$0 $*\"\n" + launch + " &":             "unsupported",
		launch + " & P=$!; cd ${0%/*}; echo $P >${F:-a.pid}":  "/opt/nacos/bin/a.pid",
		launch + " &\necho \"run: echo $! > a.pid\"":          "",
		launch + " &\nfi":                                     "invalid",
		"echo ${a b}\nexec " + launch:                         "foregroundinvalid",
		launch + " \"-Da=b &":                                 "invalidunread",
	} {
		head := "export MODE=\"cluster\"\nexport BASE_DIR=`cd $(dirname $0)/..; pwd`\necho \"$JAVA ${JAVA_OPT}\" >start.out 2>&1 &\n"
		sys := newSystem(t, files{"opt/nacos/bin/startup.sh": head + script})
		s := ReadJavaStartup(sys.startup())
		got := strings.TrimPrefix(s.PIDFile, sys.root)
		for _, name := range []string{"foreground", "standalone", "unsupported", "invalid", "unread"} {
			if map[string]bool{
				"foreground": s.Foreground, "standalone": s.Standalone, "unsupported": s.Unsupported != nil, "invalid": s.Invalid != nil, "unread": !s.Launches,
			}[name] {
				got += name
			}
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", script, got, want)
		}
	}
}

// -c is also the option of startup.sh for the member list.
func TestUnitCommandAsScript(t *testing.T) {
	for shown, want := range map[string]string{
		"/bin/bash /opt/nacos/bin/startup.sh -c 10.0.0.1:8848": "/bin/bash /opt/nacos/bin/startup.sh -c 10.0.0.1:8848",
		"/bin/bash -e -o pipefail -c startup.sh -c a:1":        "startup.sh -c a:1",
		"/bin/su - nacos -c startup.sh":                        "startup.sh",
	} {
		if got := asScript(shown); got != want {
			t.Errorf("%s: got %q, want %q", shown, got, want)
		}
	}
}

func TestStockScriptsAreNoLaunchers(t *testing.T) {
	const script = "#!/bin/bash\n@/opt/nacos/target/nacos-server -Dnacos.home=@/opt/nacos &"
	sys := newSystem(t, files{"opt/nacos/bin/startup-native.sh": script, "opt/nacos/bin/own.sh": script})
	if got := sys.inspect(0).Scripts; len(got) != 1 || filepath.Base(got[0].Name) != "own.sh" {
		t.Errorf("got %v, want only the operator's script", got)
	}
}
