package settings

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"nactor/internal/auth"
	"nactor/internal/logging"
)

// Options holds the flags of the server command. The zero value means no flags.
type Options struct {
	Home      string   // --home
	Mode      string   // -m
	Clustered bool     // a cluster flag was given, even if empty
	Storage   string   // -p
	Members   string   // -c
	Join      []string // --join
	Expect    string   // --bootstrap-expect
	AsVersion string   // --as-version
	Set       []string // --set key=value
	Environ   []string // if nil, os.Environ() is used
	Changes   []Change // read conf/application.properties as if it had them
}

// Load reads all sources. Its error joins all problems, so that an operator can fix them at once.
func Load(o Options) (*Config, error) {
	home, err := FindHome(o.Home)
	if err != nil {
		return nil, err
	}
	p, err := loadProperties(home, o)
	if err != nil {
		return nil, err
	}
	r := &reader{p: p, home: home}
	c := &Config{Home: home, Raw: p, Warnings: append(p.warnings(), warnUnreadFiles(home)...)}
	r.applyNewNames()
	r.deployment(c, o)
	c.IP = r.advertisedAddress()
	c.BindAddress = r.host(keyAddress)
	c.Port = r.port(c.Mode)
	c.ContextPath, c.Console, c.Metrics = r.contextPath(), r.console(), r.metrics(c.Port)
	c.Access = r.access()
	acceptsOldName := c.Access.JavaSecret != nil && r.string(keyTokenSecret20) != ""
	if _, err := auth.ParseSecret(r.string(keyTokenSecret20)); err != nil && acceptsOldName {
		c.warn("%s %v. This server accepts tokens signed with it until double write is turned off or, "+
			"in place of Nacos 2.x, for one token lifetime", keyTokenSecret20, err)
	}
	c.HTTP = r.httpTLS()
	c.GRPC = r.grpcTLS(c.HTTP)
	r.checkDemands(c)
	c.AsVersion = r.version(o.AsVersion)
	c.LimitConfigs = r.boolOr(keyLimits, c.Storage == Embedded)
	r.limits(c)
	c.Logging = r.logLevels()
	c.Webhooks, c.WebhookConsoleURL = r.webhooks(), r.webhookConsoleURL()
	r.fields(c) // after the rules above, which replace whole structs
	if r.p.Value(keyFunctions) == "ai" {
		r.warn(keyFunctions, "is ai, but there is no AI registry: this server has services and configs only")
	}
	r.dns(c)
	c.ProbePort = r.probePort(c)
	if c.Mode == Standalone {
		c.Warnings = append(c.Warnings, r.checkStandaloneFlags(o)...)
	} else {
		r.cluster(c, o)
	}
	if err := errors.Join(r.errs...); err != nil {
		return nil, err
	}
	r.warnIfNoCandidate(c.IP)
	c.Warnings = slices.Concat(c.Warnings, r.warnings, p.unsupported())
	p.read = nil // Raw is read-only from here on
	c.SelfContained = selfContained(c, o)
	c.Conflicts = conflicts(c, o)
	c.Warnings = append(c.Warnings, c.Conflicts...)
	return c, nil
}

// selfContained reports whether the files would give the same settings without flags and variables.
func selfContained(c *Config, o Options) bool {
	p := c.Raw
	members, _ := p.env.imageMembers(c.Port)
	if members != "" || o.Members != "" || len(o.Join) > 0 || o.AsVersion != "" {
		return false
	}
	files := Properties{file: p.file}
	return !slices.ContainsFunc(slices.Concat(settingNames()...), func(name string) bool {
		return p.renamed[name] == "" && p.Value(name) != files.Value(name)
	})
}

func (c *Config) warn(format string, args ...any) {
	c.Warnings = append(c.Warnings, fmt.Sprintf(format, args...))
}

// storageCaution follows advice that changes the storage.
const storageCaution = ". Configs and users do not move along: run nactor backup before, and nactor restore after"

// deployment reads the mode and the storage.
func (r *reader) deployment(c *Config, o Options) {
	c.Mode = r.mode(o)
	platform := r.platform()
	clusterByDefault := c.Mode == Cluster && o.Mode != string(Cluster)
	if clusterByDefault && o.Storage == string(Embedded) && platform == "" {
		c.ClusterHint = r.clusterHint(o)
		if c.ClusterHint == "" { // so that the first command of the Nacos 2.0 guide works
			c.Mode = Standalone
			c.warn("-p embedded is given and no cluster is configured: this server runs standalone, as with -m standalone")
		}
	}
	c.Storage = r.storage(o.Storage, c.Mode, platform)
	if c.Storage == External {
		var ignored []string
		c.Database, ignored = r.database(platform)
		c.Warnings = slices.Concat(c.Warnings, ignored, r.embeddedOverridden(o.Storage, platform))
		if o.Storage != string(External) && platform != "" {
			c.DatabaseByNewName = r.p.renamed[r.either(keyPlatform, keyPlatform22)]
		}
	} else if probe := (&reader{p: r.p}); !probe.embedded(o.Storage) {
		if name, url := probe.oldValue(keyDBURL); url != "" {
			r.warn(name, "has no effect with embedded storage: to use that database, set "+keyPlatform22+storageCaution)
		}
	}
}

// podShutdownDelay is how long Kubernetes may go on routing requests to a pod that it is stopping.
const podShutdownDelay = 5 * time.Second

// cluster reads the settings of a cluster node.
func (r *reader) cluster(c *Config, o Options) {
	var err error
	c.Peers, err = loadMembers(o.Members, r.home, r.p, c.Port)
	r.addError(err)
	c.Join, err = parseMembers(strings.Join(append(o.Join, r.string(keyJoin)), ","), "--join", noPort)
	r.addError(err)
	c.BootstrapExpect = r.bootstrapExpect(o.Expect)
	if r.p.env.inKubernetes() && r.p.Value(keyShutdownDelay) == "" {
		c.ShutdownDelay = podShutdownDelay
	}
	c.ClusterKey = r.string(keyClusterKey)
	c.GossipKey = r.gossipKey(keyEncryptKey)
	c.AddressServer = r.addressServer(c.ContextPath, len(c.Peers)+len(c.Join) > 0)
	if c.AddressServer != "" {
		if cached := c.cachedMembers(); cached != nil {
			c.Peers = cached
		}
	}
	c.Warnings = append(c.Warnings, c.SetPeers(c.Peers)...)
}

// maxExpect is far above the size of any useful raft cluster.
const maxExpect = 99

func (r *reader) bootstrapExpect(flag string) int {
	parse := integer(0, maxExpect)
	if flag == "" {
		return read(r, keyExpect, parse)
	}
	n, err := parse(flag)
	if err != nil {
		r.addError(&Error{Key: "--bootstrap-expect", Value: flag, Problem: err.Error()})
	}
	return n
}

// checkStandaloneFlags checks the cluster flags of a standalone server. A member list is ignored
// with a warning, as in Nacos, whose scripts may always be given one. The others are rejected.
func (r *reader) checkStandaloneFlags(o Options) (warnings []string) {
	if o.Expect != "" {
		r.addError(&Error{
			Key: "--bootstrap-expect", Value: o.Expect,
			Problem: "starts a cluster, but this server is standalone: start it with -m cluster, or remove the flag",
		})
	}
	if len(o.Join) > 0 {
		r.addError(&Error{
			Key: "--join", Value: strings.Join(o.Join, ","),
			Problem: "names nodes of a cluster, but this server is standalone: start it with -m cluster, or remove the flag",
		})
	}
	if o.Members != "" {
		warnings = append(warnings,
			fmt.Sprintf("-c: %q is ignored because this server is standalone; start it with -m cluster to join these nodes", o.Members))
	}
	return warnings
}

// loadProperties reads the file, environment and --set layers.
func loadProperties(home string, o Options) (*Properties, error) {
	file, err := readProperties(filepath.Join(home, "conf", "application.properties"), mainFile)
	if err != nil {
		return nil, err
	}
	set, err := parseSet(o.Set)
	if err != nil {
		return nil, err
	}
	env := newEnvironment(environ(o))
	p := &Properties{
		home: home, file: normalizeDBKeys(withChanges(file, o.Changes)), fileName: mainFile, env: env, javaOptions: env.javaOptions(),
		set: normalizeDBKeys(set), read: map[string]bool{}, emptyEnv: emptyVariables(environ(o)), pending: o.Changes,
	}
	p.keepLoginsOn()
	return p, nil
}

func environ(o Options) []string {
	if o.Environ == nil {
		return os.Environ()
	}
	return o.Environ
}

// storage follows Nacos: storage is external if a platform is set. Otherwise it is embedded in
// standalone mode, and in a cluster only on request.
func (r *reader) storage(flag string, mode Mode, platform string) Storage {
	switch Storage(flag) {
	case Embedded, External, "":
	default:
		r.addError(&Error{Key: "-p", Value: flag, Problem: "is not a storage type: embedded or external"})
		return Embedded
	}
	if flag == string(External) || platform != "" {
		return External
	}
	if mode == Cluster && !r.embedded(flag) {
		return External
	}
	return Embedded
}

// embedded reports whether embedded storage was requested.
func (r *reader) embedded(flag string) bool {
	// Nacos's scripts set EMBEDDED_STORAGE=embedded.
	return flag == string(Embedded) || r.string(keyEmbedded) == string(Embedded) || r.bool(keyEmbedded)
}

// embeddedOverridden warns if embedded storage was requested but a database platform takes
// precedence. Under the name of Nacos 3.3 that is an error, because such a node may have run on embedded storage.
func (r *reader) embeddedOverridden(flag, platform string) []string {
	if platform == "" || !r.embedded(flag) {
		return nil
	}
	key := r.either(keyPlatform, keyPlatform22)
	if r.p.renamed[key] != "" {
		r.problem(key, "selects a database, but embedded storage was requested: remove this setting, or else -p embedded and "+keyEmbedded+storageCaution)
	}
	_, source, _ := r.p.Lookup(key)
	return []string{
		fmt.Sprintf("embedded storage was requested, but as in Nacos %s=%s takes precedence (%s): configs, "+
			"users and namespaces are stored in the database; remove that setting to use embedded storage"+storageCaution, key, platform, source),
	}
}

// gossipKey reads a base64 gossip encryption key.
func (r *reader) gossipKey(name string) []byte {
	v := r.string(name)
	if v == "" {
		return nil
	}
	b, err := base64.StdEncoding.DecodeString(v)
	if err != nil || !slices.Contains([]int{16, 24, 32}, len(b)) {
		r.addError(&Error{
			Key: name, Value: "(not shown)",
			Problem: "is not the base64 of 16, 24 or 32 bytes: generate one with head -c 32 /dev/urandom | base64",
		})
	}
	return b
}

func (r *reader) host(key string) string {
	v := r.string(key)
	v = strings.TrimSuffix(strings.TrimPrefix(v, "["), "]")
	if v != "" && !validHost(v) {
		r.problem(key, "is neither an IP address nor a host name")
		return ""
	}
	return v
}

// port reads the HTTP port and checks that the ports derived from it are in range.
func (r *reader) port(mode Mode) int {
	key := r.either(keyPort, keyMainPort)
	port := read(r, key, portNumber)
	lo, hi, what := 1, 65535-grpcOffset, fmt.Sprintf("gRPC (%+d)", grpcOffset)
	if mode == Cluster {
		lo, hi = 1-raftOffset, 65535-serfOffset
		what = fmt.Sprintf("raft (%+d) and serf (%+d)", raftOffset, serfOffset)
	}
	if port != 0 && (port < lo || port > hi) {
		r.problem(key, fmt.Sprintf("leaves no room for the ports of %s: choose one from %d to %d", what, lo, hi))
	}
	return port
}

var versionPattern = regexp.MustCompile(`^[12]\.\d{1,3}(\.\d{1,3}){0,2}(-[0-9A-Za-z.]{1,20})?$`)

func (r *reader) version(flag string) string {
	const problem = "is not a Nacos version such as 1.4.2 or 2.0.3"
	if flag != "" {
		if !versionPattern.MatchString(flag) {
			r.addError(&Error{Key: "--as-version", Value: flag, Problem: problem})
		}
		return flag
	}
	v := r.string(keyAsVersion)
	if !versionPattern.MatchString(v) {
		r.problem(keyAsVersion, problem)
	}
	return v
}

func (r *reader) logLevels() logging.Options {
	main := read(r, keyLogLevel, logLevel)
	return logging.Options{
		Level:  main,
		Naming: readOr(r, keyLogLevelNaming, logLevel, main),
		Raft:   readOr(r, keyLogLevelRaft, logLevel, main),
		Push:   readOr(r, keyLogLevelPush, logLevel, main),
	}
}
