package settings

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// JavaCommand is how a Nacos server was started.
type JavaCommand struct {
	Args, Env []string
	Dir       string // the working directory
	Version   string // of Nacos; "" if it is unknown
}

// javaLaunch is a command line as the JVM and Spring parse it.
type javaLaunch struct {
	system    map[string]string // -D
	arguments map[string]string // --
	jar       string
	unread    []string // files with more options that cannot be read
}

// SystemProperty returns the value of a -D flag.
func (c JavaCommand) SystemProperty(key string) string { return c.parse().system[key] }

// valueOptions are the JVM's options whose value is the next argument, apart from the class path.
var valueOptions = []string{"--add-opens", "--add-exports", "--add-reads", "--add-modules", "--module-path", "-p"}

func (c JavaCommand) parse() javaLaunch {
	l := javaLaunch{system: map[string]string{}, arguments: map[string]string{}}
	if len(c.Args) == 0 {
		return l
	}
	env := newEnvironment(c.Env)
	args := splitOptions(env["JAVA_TOOL_OPTIONS"])
	if options := env["JDK_JAVA_OPTIONS"]; options != "" && !c.isJava8() {
		args = append(args, splitOptions(options)...)
	}
	args = append(args, c.Args[1:]...)
	var included []string
	expectsMain := false
	for len(args) > 0 && l.jar == "" {
		arg := args[0]
		args = args[1:]
		file, isFile := strings.CutPrefix(strings.Replace(arg, "-XX:VMOptionsFile=", "@", 1), "@")
		switch {
		case isFile && !slices.Contains(included, file):
			included = append(included, file)
			text, err := os.ReadFile(c.path(file))
			if err != nil {
				l.unread = append(l.unread, file)
			}
			args = append(splitOptions(string(text)), args...)
		case arg == "-jar":
			expectsMain = true
		case arg == "-cp", arg == "-classpath", arg == "--class-path":
			expectsMain = true
			args = args[min(1, len(args)):]
		case slices.Contains(valueOptions, arg):
			args = args[min(1, len(args)):]
		case expectsMain && !strings.HasPrefix(arg, "-"):
			l.jar = c.path(arg) // or the main class. The JVM reads no option after it
		case dottedArgument.MatchString(arg): // the JVM has none, so the main class came from CLASSPATH
			l.addArgument(arg)
		default:
			l.define(arg)
		}
	}
	for _, arg := range args {
		l.addArgument(arg)
	}
	for _, option := range splitOptions(env["_JAVA_OPTIONS"]) {
		l.define(option)
	}
	return l
}

func (l *javaLaunch) define(option string) {
	if property, ok := strings.CutPrefix(option, "-D"); ok {
		key, value, _ := strings.Cut(property, "=")
		l.system[key] = value
	}
}

func (l *javaLaunch) addArgument(arg string) {
	property, ok := strings.CutPrefix(arg, "--")
	if !ok {
		return
	}
	key, value, _ := strings.Cut(property, "=")
	if earlier, repeated := l.arguments[key]; repeated {
		value = earlier + "," + value // Spring makes a list of them
	}
	l.arguments[key] = value
}

func (c JavaCommand) isJava8() bool {
	binary, _ := filepath.EvalSymlinks(c.path(c.Args[0])) // it may have been found in PATH
	release, _ := os.ReadFile(filepath.Join(binary, "..", "..", "release"))
	onlyIn8 := func(arg string) bool { return strings.HasPrefix(arg, "-Djava.ext.dirs=") }
	return strings.Contains(string(release), `JAVA_VERSION="1.`) || slices.ContainsFunc(c.Args, onlyIn8)
}

func (c JavaCommand) path(name string) string {
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	return filepath.Join(c.Dir, name)
}

var (
	dottedArgument  = regexp.MustCompile(`^--[^=]*\.`)
	optionOrComment = regexp.MustCompile(`#.*|(?:"[^"]*"|'[^']*'|\S)+`)
	quotedPart      = regexp.MustCompile(`"([^"]*)"|'([^']*)'`)
)

// splitOptions splits the options in a variable or a file.
func splitOptions(text string) (options []string) {
	for _, option := range optionOrComment.FindAllString(text, -1) {
		if option[0] != '#' {
			options = append(options, quotedPart.ReplaceAllString(option, "$1$2"))
		}
	}
	return options
}
