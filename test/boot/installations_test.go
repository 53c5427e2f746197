//go:build full && linux

package boot

import (
	"testing"

	"nactor/persistence/database/databasetest"
)

// installation is a way to run the Nacos in /opt/nacos. Its commands may use testdata/operator.sh.
type installation struct {
	name     string
	launcher launcher
	setup    string   // commands that make the next boot start Nacos
	release  *release // standalone2x by default
	user     string   // root by default

	refusal string // a pattern for the message, if the replacement must be refused
	remedy  string // commands that follow that message
}

// launcher is what starts the server at boot.
type launcher struct {
	unit    string // that the server then runs in
	stop    string // the operator's command
	restart string // the command that must be advised; none if the unit is not Nacos's own
	settled string // succeeds once it considers the server started
	owned   string // prints the PID that it watches, if any: the server's, or an ancestor's
}

var (
	systemd = launcher{
		unit: "nacos.service", stop: "systemctl stop nacos", restart: "systemctl restart nacos",
		settled: "systemctl is-active nacos", owned: "systemctl show --value -p MainPID nacos",
	}
	supervisord = launcher{
		unit: "supervisor.service", stop: "supervisorctl stop nacos", restart: "supervisorctl restart nacos",
		settled: "supervisorctl status nacos | grep RUNNING", owned: "supervisorctl pid nacos",
	}
	// supervisordSu is a program whose process is su.
	supervisordSu = launcher{unit: supervisord.unit, stop: supervisord.stop, restart: supervisord.restart, settled: supervisord.settled}
	// systemdGroup is a unit that knows the server only as a process in its cgroup.
	systemdGroup = launcher{unit: systemd.unit, stop: systemd.stop, restart: systemd.restart, settled: systemd.settled}

	rcLocal = launcher{unit: "rc-local.service", stop: shutdown, settled: "systemctl is-active rc-local"}
	cron    = launcher{unit: "cron.service", stop: shutdown, settled: "systemctl is-active cron"}
)

const (
	startup    = home + "/bin/startup.sh"
	shutdown   = home + "/bin/shutdown.sh"
	standalone = startup + " -m standalone"
	embedded   = startup + " -p embedded"
	runJar     = "/usr/bin/java -Dnacos.standalone=true -Dnacos.home=/opt/nacos -jar /opt/nacos/target/nacos-server.jar"

	forkingUnit = "unit Type=forking 'ExecStart=" + standalone + "'"
	simpleUnit  = "unit Type=simple 'ExecStart=" + standalone + "'"
	execStop    = " ExecStop=" + shutdown
)

var installations = []installation{
	{name: "forking", launcher: systemd, setup: forkingUnit + execStop + " PrivateTmp=true"},
	{name: "forking-restart", launcher: systemd, setup: forkingUnit + execStop + " Restart=always"},
	{name: "forking-user", launcher: systemd, user: "nacos", setup: forkingUnit + execStop + " User=nacos"},
	{name: "simple", launcher: systemd, setup: "edit_foreground; " + simpleUnit},
	{name: "simple-restart", launcher: systemd, setup: "edit_foreground exec; " + simpleUnit + execStop + " Restart=always"},
	{name: "supervisord", launcher: supervisord, setup: "edit_foreground; program 'command=" + standalone + "' autorestart=true stopasgroup=true"},
	{name: "supervisord-user", launcher: supervisord, user: "nacos", setup: "edit_foreground exec; program 'command=" + standalone + "' user=nacos"},
	{name: "supervisord-su", launcher: supervisordSu, user: "nacos",
		setup: `edit_foreground exec; usermod -s /bin/bash nacos; program 'command=su - nacos -c "` + standalone + `"'`},
	{name: "wrapper", launcher: systemd, setup: `script /opt/nacos/bin/single.sh 'cd "$(dirname "$0")"' './startup.sh -m standalone'
		unit Type=forking ExecStart=/opt/nacos/bin/single.sh`},
	{name: "symlink", launcher: systemd, setup: "mv /opt/nacos /opt/nacos-2.5.1; ln -s nacos-2.5.1 /opt/nacos; " + forkingUnit + execStop},
	{name: "rc-local", launcher: rcLocal, setup: "edit_mode; edit_option db.user.0; script /etc/rc.local " + startup},
	{name: "cron", launcher: cron, user: "nacos", setup: "edit_mode; echo @reboot " + startup + " | crontab -u nacos -"},
	{name: "cron-guard", launcher: cron, setup: `script /root/up.sh 'pgrep -f nacos-server.jar && exit' 'cd /opt/nacos/bin' 'bash startup.sh -m standalone'
		echo @reboot /root/up.sh | crontab -`},
	{name: "init-script", launcher: systemdGroup, setup: `ln -s ../init.d/nacos /etc/rc3.d/S50nacos
		script /etc/init.d/nacos bin=/opt/nacos/bin 'case $1 in' 'start) $bin/startup.sh -m standalone ;;' 'stop) $bin/shutdown.sh ;;' esac`},
	{name: "ignored-option", launcher: rcLocal, setup: "script /etc/rc.local 'for port in 8848; do " + standalone + " -p $port; done'"},
	{name: "pid-file", launcher: systemd, setup: "edit '/^nohup/a echo $! >/run/nacos.pid'; " + forkingUnit + " PIDFile=/run/nacos.pid"},
	{name: "tail", launcher: systemdGroup, setup: "script /root/up.sh '" + standalone + " && tail -f /opt/nacos/logs/start.out'; unit ExecStart=/root/up.sh"},

	{name: "jar-unit", launcher: systemd, setup: "unit 'ExecStart=" + runJar + "'",
		refusal: `ExecStart=.*/bin/startup\.sh`, remedy: forkingUnit + "; systemctl restart nacos"},
	{name: "jar-program", launcher: supervisord, setup: "program 'command=" + runJar + "'",
		refusal: `command=.*/bin/startup\.sh`, remedy: "edit_foreground exec; program 'command=" + standalone + "'; supervisorctl update"},
	{name: "jar-script", launcher: rcLocal, setup: "script /opt/nacos/bin/run.sh 'nohup " + runJar + " >/dev/null 2>&1 &'; script /etc/rc.local /opt/nacos/bin/run.sh",
		refusal: `bin/startup\.sh`, remedy: "script /opt/nacos/bin/run.sh '" + standalone + "'; systemctl restart rc-local"},

	{name: "1.4-forking", release: cluster14, launcher: systemd, setup: "unit Type=forking 'ExecStart=" + embedded + "'" + execStop},
	{name: "1.4-forking-restart", release: cluster14, launcher: systemd, setup: "unit Type=forking 'ExecStart=" + embedded + "'" + execStop + " Restart=always"},
	{name: "1.4-simple", release: cluster14, launcher: systemd, setup: "edit_foreground; unit 'ExecStart=" + embedded + "' Restart=always"},
	{name: "1.4-supervisord", release: cluster14, launcher: supervisord, setup: "edit_foreground exec; program 'command=" + embedded + "' autorestart=true"},
	{name: "1.4-supervisord-once", release: cluster14, launcher: supervisord, setup: "edit_foreground; program 'command=" + embedded + "' autorestart=false stopasgroup=true"},
}

func TestInstallations(t *testing.T) {
	t.Parallel()
	mysql := databasetest.Start(t, databasetest.MySQL)
	for _, in := range installations {
		t.Run(in.name, func(t *testing.T) {
			t.Parallel()
			install(t, in, mysql).replaceAndReturn()
		})
		if in.refusal != "" {
			t.Run(in.name+"-forced", func(t *testing.T) {
				t.Parallel()
				install(t, in, mysql).force()
			})
		}
	}
}
