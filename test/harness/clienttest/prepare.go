package clienttest

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// SDK is one official client in one version.
type SDK struct {
	Name              string // language-version
	Language, Version string
	// GRPC marks a 2.x client: it uses gRPC, sends no heartbeats, and registers one instance per
	// service.
	GRPC bool
	// Prepare builds the runner and returns the command that starts it. An error means that this
	// machine cannot run it.
	Prepare func() ([]string, error)
	// User and Password are the credentials with which Start logs in, if any.
	User, Password string

	long bool
}

// official returns a 1.x client. Its runner is built once per test process.
func official(language, version string, prepare func(builder) ([]string, error)) SDK {
	return SDK{Name: language + "-" + version, Language: language, Version: version, Prepare: sync.OnceValues(func() ([]string, error) {
		b, err := newBuilder(version)
		if err != nil {
			return nil, err
		}
		return prepare(b)
	})}
}

// withGRPC marks a client as 2.x.
func withGRPC(s SDK) SDK {
	s.GRPC = true
	return s
}

// long marks a client that runs only in make ci-full, because it is slow to build or another
// version of it uses the same protocol.
func long(s SDK) SDK {
	s.long = true
	return s
}

var all = []SDK{
	official("go", "1.1.6", builder.goClient),
	official("node", "2.6.3", builder.node),
	long(official("java", "1.4.2", builder.java)),
	official("java", "1.4.8", builder.java),
	withGRPC(official("go", "2.3.2", builder.goClient2)),
	withGRPC(official("python", "3.2.0", builder.python)),
	long(withGRPC(official("rust", "0.8.3", builder.rust))),
	long(withGRPC(official("java", "2.0.4", builder.java))),
	long(withGRPC(official("java", "2.5.1", builder.java))),
	withGRPC(official("java", "3.1.1", builder.java)),
}

// Old are clients that repeat a rejected request only after a reconnect. Only the tests of that run them.
var Old = []SDK{
	withGRPC(official("go", "2.2.6", func(b builder) ([]string, error) { return b.compile("gosdk2", "-modfile=2.2.6.mod") })),
	withGRPC(official("python", "2.0.9", builder.python)),
}

// SDKs returns the clients to test: all in the full suite, otherwise one for each language and protocol.
func SDKs() []SDK {
	return slices.DeleteFunc(slices.Clone(all), func(s SDK) bool { return s.long && !tier.IsFull })
}

// Named returns the client with a name, such as java-1.4.2.
func Named(name string) SDK {
	return all[slices.IndexFunc(all, func(s SDK) bool { return s.Name == name })]
}

// Under returns the client with a wrapper command, such as ip netns exec. The wrapper must exec the
// runner, so that signals reach it.
func (s SDK) Under(prefix []string) SDK {
	prepare := s.Prepare
	s.Prepare = func() ([]string, error) {
		command, err := prepare()
		return slices.Concat(prefix, command), err
	}
	return s
}

// builder builds the runner of a client.
type builder struct {
	version string
	source  string // this directory
	out     string // build output, removed when the tests end
}

func newBuilder(version string) (builder, error) {
	out, err := proctest.BuildDir()
	if err != nil {
		return builder{}, err
	}
	source, err := exec.Command("go", "list", "-f", "{{.Dir}}", "nactor/test/harness/clienttest").Output()
	if err != nil {
		return builder{}, fmt.Errorf("find the runners: %w", err)
	}
	return builder{version, strings.TrimSpace(string(source)), out}, nil
}

func run(dir, name string, args ...string) error {
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %v: %w\n%s", name, args, err, out)
	}
	return nil
}

// sourcePath returns a path under the runners' source directory.
func (b builder) sourcePath(name ...string) string {
	return filepath.Join(append([]string{b.source}, name...)...)
}

// The SDK version is pinned in each runner's go.mod.
func (b builder) goClient() ([]string, error)  { return b.compile("gosdk") }
func (b builder) goClient2() ([]string, error) { return b.compile("gosdk2") }

func (b builder) compile(name string, flags ...string) ([]string, error) {
	bin := filepath.Join(b.out, name+"-"+b.version)
	return []string{bin}, run(b.sourcePath(name), "go", slices.Concat([]string{"build", "-o", bin}, flags)...)
}

// package-lock.json pins the version, including that of nacos-naming, for which the nacos package
// only gives a range.
func (b builder) node() ([]string, error) {
	runner := []string{"node", b.sourcePath("node", "runner.js")}
	lock, err := os.ReadFile(b.sourcePath("node", "package-lock.json"))
	if err != nil {
		return nil, err
	}
	// A copy of the lock file in node_modules records what was installed.
	stamp := b.sourcePath("node", "node_modules", ".installed-from")
	if have, err := os.ReadFile(stamp); err == nil && string(have) == string(lock) {
		return runner, nil
	}
	if err := run(b.sourcePath("node"), "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"); err != nil {
		return nil, err
	}
	return runner, os.WriteFile(stamp, lock, 0o644)
}

// cacheDir returns a named directory in the user's cache, shared across runs and checkouts.
func cacheDir(name string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "nactor-conformance", name)
	return dir, os.MkdirAll(dir, 0o755)
}

func (b builder) python() ([]string, error) {
	return b.virtualenv("python-", "runner.py", "nacos-sdk-python", "-c", "constraints.txt")
}

// virtualenv installs a package for a script. The last of pip's options is the file that pins its dependencies.
func (b builder) virtualenv(prefix, script, name string, options ...string) ([]string, error) {
	pins, pinsErr := os.ReadFile(b.sourcePath("python", options[len(options)-1]))
	python, pythonErr := exec.Command("python3", "--version").Output()
	dir, err := cacheDir(fmt.Sprintf("%s%s-%x", prefix, b.version, crc32.ChecksumIEEE(slices.Concat(pins, python))))
	if err := errors.Join(pinsErr, pythonErr, err); err != nil {
		return nil, err
	}
	runner := []string{filepath.Join(dir, "bin", "python"), b.sourcePath("python", script)}
	// The marker file is written only after a complete installation.
	installed := filepath.Join(dir, "installed.txt")
	want := name + "==" + b.version
	if have, err := os.ReadFile(installed); err == nil && string(have) == want {
		return runner, nil
	}
	for _, args := range [][]string{
		{"python3", "-m", "venv", "--clear", dir},
		append([]string{runner[0], "-m", "pip", "install", "--quiet", "--disable-pip-version-check", want}, options...),
	} {
		if err := run(b.sourcePath("python"), args[0], args[1:]...); err != nil {
			return nil, err
		}
	}
	return runner, os.WriteFile(installed, []byte(want), 0o644)
}

// maven serializes builds: concurrent downloads corrupt Maven's local repository.
var maven sync.Mutex

// java builds each version of the SDK and of the runner once, in a directory of its own, so that jars of
// two versions never share a class path.
func (b builder) java() ([]string, error) {
	pom, pomErr := os.ReadFile(b.sourcePath("java", "pom.xml"))
	code, codeErr := os.ReadFile(b.sourcePath("java", "src", "main", "java", "Runner.java"))
	cache, err := cacheDir(fmt.Sprintf("java-%s-%x", b.version, crc32.ChecksumIEEE(slices.Concat(pom, code))))
	if err := errors.Join(pomErr, codeErr, err); err != nil {
		return nil, err
	}
	target := filepath.Join(cache, "target")
	if _, err := os.Stat(target); err != nil {
		if err := b.buildJava(target); err != nil {
			return nil, err
		}
	}
	classes := filepath.Join(target, "runner.jar") + ":" + filepath.Join(target, "dependency", "*")
	home := filepath.Join(b.out, "java-"+b.version)
	return []string{"java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Duser.home=" + home, "-DJM.LOG.PATH=" + home, "-DJM.SNAPSHOT.PATH=" + home,
		"-Dcom.alibaba.nacos.naming.cache.dir=" + home, "-cp", classes, "Runner"}, nil
}

// buildJava creates target by a rename, so that it is complete if it exists.
func (b builder) buildJava(target string) error {
	dir, err := os.MkdirTemp(filepath.Dir(target), "build")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, os.DirFS(b.sourcePath("java"))); err != nil {
		return err
	}
	maven.Lock()
	defer maven.Unlock()
	if err := run(dir, "mvn", "-q", "-B", "-Dnacos.client.version="+b.version, "package", "dependency:copy-dependencies"); err != nil {
		return err
	}
	if err := os.Rename(filepath.Join(dir, "target"), target); !errors.Is(err, fs.ErrExist) { // another suite was faster
		return err
	}
	return nil
}

// rust/Cargo.lock pins the version. The first build takes minutes.
func (b builder) rust() ([]string, error) {
	dir, err := cacheDir("rust-" + b.version)
	if err != nil {
		return nil, err
	}
	if err := run(b.sourcePath("rust"), "cargo", "build", "--quiet", "--locked", "--target-dir", dir); err != nil {
		return nil, err
	}
	return []string{filepath.Join(dir, "debug", "runner")}, nil
}
