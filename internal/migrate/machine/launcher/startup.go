package launcher

import (
	"regexp"
	"slices"
	"strings"
)

// JavaStartup is what the startup.sh of a Java node does, with the operator's edits.
type JavaStartup struct {
	Options    string // the letters that it gives getopts
	Standalone bool   // without -m
	Foreground bool   // it certainly does not return while Java runs
	MayBlock   bool   // one of its branches does not
	PIDLine    *Line  // writes Java's PID to a file
	PIDFile    string // that file, or "" if it is unknown
	// Unsupported are the lines that change the user or notify systemd. Nactor's script does neither.
	Unsupported []Line

	exports []string
}

var (
	javaLaunch     = regexp.MustCompile(`(\$\{?JAVA\b|\bjava"?\s).*(JAVA_OPT|-jar\s|-Dnacos\.home=)`)
	onlyPrints     = regexp.MustCompile(`^(echo|printf)\b|^(export\s+)?\w+=`)
	detaches       = regexp.MustCompile(`[^&>]&($|[^&>])|\b(setsid|daemon|daemonize|screen|tmux)\s`)
	blocks         = regexp.MustCompile(`^(exec\s+)?(wait\b|tail\s.*-\w*[fF]\b)[^&]*$`)
	changesUser    = regexp.MustCompile(`(^|[\s/])(su|sudo|runuser|gosu|setpriv)\s`)
	writesPID      = regexp.MustCompile(`\b(?:echo|printf)\s[^>]*\$\{?[!$][^>]*>+\s*([^\s;&]+)`)
	modeAssignment = regexp.MustCompile(`^(?:export\s+)?MODE=["']?(?:\$\{MODE:?-)?(standalone|cluster)`)
	getopts        = regexp.MustCompile(`getopts[^a-zA-Z]*([a-zA-Z:]*)`)
	markerExport   = regexp.MustCompile(`^export\s+(MODE|BASE_DIR)=`)
)

// ReadJavaStartup reads a script. A missing one does nothing.
func ReadJavaStartup(file string) (s JavaStartup) {
	sh := shell{file: file}
	launches, detached := false, false
	for line := range lines(file, readText(file)) {
		if m := modeAssignment.FindStringSubmatch(line.Text); m != nil {
			s.Standalone = m[1] == "standalone"
		}
		if m := markerExport.FindStringSubmatch(line.Text); m != nil {
			s.exports = append(s.exports, m[1])
		}
		if m := getopts.FindStringSubmatch(line.Text); m != nil {
			s.Options += m[1]
		}
		isLaunch := javaLaunch.MatchString(line.Text) && !onlyPrints.MatchString(line.Text)
		launches = launches || isLaunch
		if launches && !onlyPrints.MatchString(line.Text) { // the "&" may follow a block or a function
			detached = (detached || detaches.MatchString(line.Text)) && !blocks.MatchString(line.Text)
		}
		s.MayBlock = s.MayBlock || (isLaunch && !detaches.MatchString(line.Text)) || blocks.MatchString(line.Text)
		restartsItself := strings.Contains(line.Text, "$0") && !onlyPrints.MatchString(line.Text)
		if ((isLaunch || restartsItself) && changesUser.MatchString(line.Text)) || strings.Contains(line.Text, "systemd-notify") {
			s.Unsupported = append(s.Unsupported, line)
		}
		expanded := sh.expand(line.Text)
		if m := writesPID.FindStringSubmatch(expanded); m != nil && !strings.HasSuffix(m[1], ".out") && !strings.HasSuffix(m[1], ".log") {
			s.PIDLine = &line
			s.PIDFile = sh.path(unquote.Replace(m[1]))
		}
		sh.assign(expanded)
	}
	s.Foreground = launches && !detached
	return s
}

// Started reports whether the script, or a copy of it, has started a process with an environment.
// That is known only if the script exports Nacos's variables.
func (s JavaStartup) Started(env []string) (started, known bool) {
	lacks := func(name string) bool {
		return !slices.ContainsFunc(env, func(variable string) bool { return strings.HasPrefix(variable, name+"=") })
	}
	known = len(s.exports) > 0 && len(env) > 0
	return known && !slices.ContainsFunc(s.exports, lacks), known
}
