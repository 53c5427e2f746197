//go:build linux

package machine

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"nactor/bin"
	"nactor/internal/finding"
	"nactor/internal/migrate/machine/launcher"
)

const stockStartup = "export MODE=cluster\n$JAVA $JAVA_OPT &\n"

func calling(manager string, target launcher.Target, args string) *launcher.Launcher {
	l := &launcher.Launcher{Name: "it", Manager: manager, AtBoot: manager != "", Type: "forking"}
	l.Commands = []launcher.Line{{}}
	if target != "" {
		l.Calls = []launcher.Call{{Target: target, Args: strings.Fields(args)}}
	}
	return l
}

func owned(l *launcher.Launcher) launcher.Survey {
	return launcher.Survey{Owner: l, Launchers: []*launcher.Launcher{l}}
}

func checkFindings(t *testing.T, name string, findings []finding.Finding, want string) {
	t.Helper()
	var got string
	for _, f := range findings {
		got += fmt.Sprintln(f.Level, f.Found, f.Advice)
	}
	if (got == "") != (want == "") || !regexp.MustCompile(`^`+want+`.*\n?$`).MatchString(got) {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func TestLauncherFindings(t *testing.T) {
	jarScript := launcher.Survey{Scripts: []*launcher.Launcher{calling("", launcher.Jar, "")}}
	watchdog := func(stops bool) launcher.Survey {
		l := calling("", launcher.Startup, "")
		l.Searches = []launcher.Line{{}}
		l.Stops = stops
		return launcher.Survey{Launchers: []*launcher.Launcher{l}}
	}
	const byStartup, otherwise = "MODE=cluster", "A=b"
	for name, tt := range map[string]struct {
		survey    launcher.Survey
		env, want string
	}{
		"the usual unit":             {owned(calling(launcher.Systemd, launcher.Startup, "-m standalone -p $P . -x")), byStartup, ""},
		"an option of its own":       {owned(calling(launcher.Systemd, launcher.Startup, "-r 3333")), byStartup, "stop .*-r 3333"},
		"options of Nactor's script": {owned(calling(launcher.Systemd, launcher.Startup, "-F -P a -- --set a=b")), byStartup, ""},
		"a unit runs the jar":        {owned(calling(launcher.Systemd, launcher.Jar, "")), otherwise, "stop .*Type=forking and ExecStart=/.*startup.sh -m cluster"},
		"a program runs the jar":     {owned(calling(launcher.Supervisord, launcher.Jar, "")), otherwise, "stop .*exec.*command="},
		"an unreadable wrapper":      {owned(calling(launcher.Systemd, "", "")), byStartup, ""},
		"one that runs the jar":      {owned(calling(launcher.Systemd, "", "")), otherwise, "stop .*does not run bin/startup.sh"},
		"a script has run the jar":   {jarScript, otherwise, "stop .*runs the jar"},
		"a script could run the jar": {jarScript, byStartup, "note .*runs the jar"},
		"the jar was run by hand":    {launcher.Survey{}, otherwise, "note .*has not started"},
		"a guard looks for Java":     {watchdog(false), byStartup, "note .*would not find Nactor"},
		"a watchdog restarts":        {watchdog(true), byStartup, "stop .*would not find Nactor"},
	} {
		home := t.TempDir()
		writeFiles(t, home, map[string]string{"bin/startup.sh": stockStartup})
		in := installation{Survey: tt.survey, home: home, startup: javaStartup(home), java: &Process{Command: Command{Env: []string{tt.env}}}}
		checkFindings(t, name, in.findings(Nactor), tt.want)
	}

	in := installation{Survey: owned(calling(launcher.Systemd, launcher.Startup, "-F")), home: t.TempDir()}
	checkFindings(t, "a return with an option of Nactor", in.findings(Java), "stop Java's startup.sh would reject the option -F")

	in = installation{Survey: owned(calling(launcher.Systemd, launcher.Binary, "")), home: t.TempDir()}
	checkFindings(t, "a return under a unit of Nactor", in.findings(Java), "stop .*would start Nactor beside Java")
	if line, err := in.nextBoot(Java); err == nil {
		t.Errorf("got %q, want an error, because the unit starts Nactor", line)
	}
}

func TestCheckReplacedHome(t *testing.T) {
	unit := func(kind, args string) []*launcher.Launcher {
		l := calling(launcher.Systemd, launcher.Startup, args)
		l.Type = kind
		return []*launcher.Launcher{l}
	}
	const java, edited = "bin-java/startup.sh", "MODE=standalone"
	for name, tt := range map[string]struct {
		launchers []*launcher.Launcher
		files     map[string]string
		want      string
	}{
		"the unit has the mode": {unit("forking", "-m standalone"), map[string]string{java: edited}, ""},
		"the script had it":     {nil, map[string]string{java: edited}, "stop .*echo '-m standalone'"},
		"it was carried over":   {nil, map[string]string{java: edited, optionsFile: "# a\n-m standalone"}, ""},
		"an old script":         {nil, map[string]string{java: edited, optionsFile: "-m standalone", "bin/startup.sh": "server=nactor"}, "stop .*archive"},
		"foreground":            {unit("simple", "-m standalone"), map[string]string{java: "exec $JAVA $JAVA_OPT"}, "stop .*echo '-F'"},
		"a wrapper":             {nil, map[string]string{"bin-java/single.sh": "./startup.sh"}, "stop bin/single.sh is missing"},
		"one JDK in front":      {unit("simple", "-m standalone"), map[string]string{java: "$JAVA $JAVA_OPT &\n$JAVA $JAVA_OPT"}, "stop .*echo '-F'"},
		"no scripts":            {nil, map[string]string{"bin/startup.sh": stockStartup}, "stop .*would start Java"},
	} {
		home := t.TempDir()
		if _, err := Activate(home, bin.Scripts); err != nil {
			t.Fatal(err)
		}
		writeFiles(t, home, tt.files)
		in := installation{Survey: launcher.Survey{Launchers: tt.launchers}, home: home, startup: javaStartup(home)}
		checkFindings(t, name, in.checkReplaced(Command{Args: []string{"java", "-Dnacos.standalone=true"}}), tt.want)
	}
}

func TestJavaFlagsAreTemporary(t *testing.T) {
	home, script := t.TempDir(), map[string]string{"bin/startup.sh": "#!/bin/sh\n" + stockStartup}
	writeFiles(t, home, script)
	if err := SetJavaFlags(home, "-Da=b"); err != nil {
		t.Fatal(err)
	}
	if text, _ := os.ReadFile(home + "/bin/startup.sh"); !regexp.MustCompile(`^#!/bin/sh\nexport .*-Da=b`).Match(text) {
		t.Errorf("got %q, want the flag in the second line", text)
	}
	if err := Uninstall(home); err != nil { // a rerun after kill -9
		t.Fatal(err)
	}
	checkFiles(t, home, script)
}

func TestServerOutsideItsUnit(t *testing.T) {
	unit := func(atBoot, active bool) launcher.Survey {
		l := calling(launcher.Systemd, launcher.Startup, "")
		l.AtBoot, l.Active = atBoot, active
		return launcher.Survey{Launchers: []*launcher.Launcher{l}}
	}
	for name, tt := range map[string]struct {
		survey          launcher.Survey
		javaOwner, want string
	}{
		"in its unit":           {owned(calling(launcher.Systemd, launcher.Startup, "")), "it", ""},
		"beside a failed unit":  {unit(true, false), "", "stop the server runs outside it.*shutdown.sh"},
		"beside Java's unit":    {unit(false, false), "it", "stop the server runs outside it"},
		"beside an unused unit": {unit(false, false), "", ""},
		"in a shared unit":      {unit(true, true), "", ""},
		"Java's unit is gone":   {launcher.Survey{}, "it", "note the server runs outside it"},
		"started by a script":   {launcher.Survey{Launchers: []*launcher.Launcher{{Name: "rc.local", AtBoot: true}}}, "it", ""},
	} {
		checkFindings(t, name, installation{Survey: tt.survey}.checkManaged(tt.javaOwner), tt.want)
	}
}
