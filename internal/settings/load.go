package settings

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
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
	AsVersion string   // --as-version
	Set       []string // --set key=value
	Environ   []string // if nil, os.Environ() is used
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
	c.Mode = r.mode(o)
	platform := r.platform()
	if c.Mode == Cluster && o.Mode != string(Cluster) && o.Storage == string(Embedded) && platform == "" {
		if c.ClusterHint = r.clusterHint(o); c.ClusterHint == "" { // so that the first command of the Nacos 2.0 guide works
			c.Mode = Standalone
			c.Warnings = append(c.Warnings, "-p embedded is given and no cluster is configured: this server runs standalone, as with -m standalone")
		}
	}
	if c.Storage = r.storage(o.Storage, c.Mode, platform); c.Storage == External {
		var ignored []string
		c.Database, ignored = r.database(platform)
		c.Warnings = append(c.Warnings, ignored...)
		c.Warnings = append(c.Warnings, r.embeddedOverridden(o.Storage, platform)...)
	}
	c.IP = r.advertisedAddress()
	c.BindAddress = r.host(keyAddress)
	c.Port = r.port(c.Mode)
	c.ContextPath, c.Console, c.Metrics = r.contextPath(), r.console(), r.metrics(c.Port)
	c.ConsolePort = r.int(keyConsolePort, 0, 1, 65535)
	c.Access = r.access()
	if _, err := auth.ParseSecret(r.string(keyTokenSecret20, "")); err != nil && c.Access.JavaSecret != nil {
		c.Warnings = append(c.Warnings, keyTokenSecret20+" "+err.Error()+". Until double write is closed this server accepts tokens signed with it, as the Java nodes do")
	}
	c.HTTP, c.GRPC = r.httpTLS(), r.grpcTLS()
	c.AsVersion = r.version(o.AsVersion)
	c.Functions = r.functions()
	c.HistoryRetention = time.Duration(r.int(keyRetention, 30, 1, 36_500)) * 24 * time.Hour
	c.LimitConfigs = r.bool(keyLimits, c.Storage == Embedded)
	c.MinAcks = r.int(keyMinAcks, 1, 0, 100)
	c.ExpireInstance = r.bool(keyExpireInstance, true)
	c.EmptyServiceTTL = r.millis(keyEmptyService, 60*time.Second)
	c.PushDelay = r.millis(keyPushDelay, 500*time.Millisecond)
	c.StoreMinFree = r.bytes(keyStoreMinFree, 16<<20)
	c.DeadServerTimeout = r.millis(keyDeadServer, 10*time.Minute)
	c.GRPCMaxClients = r.int(keyGRPCMaxClients, 50_000, 0, 1<<30)
	c.GRPCMaxPerIP = r.int(keyGRPCMaxPerIP, 0, 0, 1<<30)
	c.CheckThisHost = r.bool(keyCheckThisHost, false)
	c.PushTrusted = r.networks(keyPushTrusted)
	r.limits(c)
	c.SnapshotThreshold = uint64(r.int(keyStoreSnapshot, 8192, 1, 1<<30))
	c.UpgradeFrom1X = r.bool(keyUpgradeFrom1X, true)
	if c.UpgradeCheckInterval = r.millis(keyUpgradeCheck, 5*time.Second); c.UpgradeCheckInterval < minUpgradeCheck {
		r.problem(keyUpgradeCheck, fmt.Sprintf("is too short: use at least %d", minUpgradeCheck.Milliseconds()))
	}
	if r.millis(keyDoubleWrite, time.Second) != time.Second {
		c.Warnings = append(c.Warnings, keyDoubleWrite+" has no effect: the v1 and v2 data models are always consistent. You can remove it")
	}
	c.Logging = r.logging()
	if c.Mode == Standalone {
		c.Warnings = append(c.Warnings, r.checkStandaloneFlags(o)...)
	} else {
		c.Peers, err = loadMembers(o.Members, home, p, c.Port)
		r.addError(err)
		c.Join, err = parseMembers(strings.Join(append(o.Join, r.string(keyJoin, "")), ","), "--join", noPort)
		r.addError(err)
		c.ClusterKey = r.string(keyClusterKey, "")
		c.GossipKey = r.gossipKey(keyEncryptKey)
		if c.AddressServer = r.addressServer(c.ContextPath, len(c.Peers)+len(c.Join) > 0); c.AddressServer != "" {
			if cached := c.cachedMembers(); cached != nil {
				c.Peers = cached
			}
		}
		c.Warnings = append(c.Warnings, c.SetPeers(c.Peers)...)
	}
	if err := errors.Join(r.errs...); err != nil {
		return nil, err
	}
	c.Warnings = slices.Concat(c.Warnings, r.warnings, p.unsupported())
	p.read = nil // Raw is read-only from here on
	return c, nil
}

// minUpgradeCheck is the shortest interval between checks of whether a node is ready for 2.0. Each
// check compares all services that the node owns.
const minUpgradeCheck = 100 * time.Millisecond

// checkStandaloneFlags checks the cluster flags of a standalone server. A member list is ignored
// with a warning, as in Nacos, whose scripts may always be given one. --join is rejected.
func (r *reader) checkStandaloneFlags(o Options) (warnings []string) {
	if len(o.Join) > 0 {
		r.addError(&Error{Key: "--join", Value: strings.Join(o.Join, ","), Problem: "names nodes of a cluster, but this server is standalone: start it with -m cluster, or remove the flag"})
	}
	if o.Members != "" {
		warnings = append(warnings, fmt.Sprintf("-c: %q is ignored because this server is standalone; start it with -m cluster to join these nodes", o.Members))
	}
	return warnings
}

// loadProperties reads the file, environment and --set layers.
func loadProperties(home string, o Options) (*Properties, error) {
	const name = "conf/application.properties"
	file, err := readProperties(filepath.Join(home, "conf", "application.properties"), name)
	if err != nil {
		return nil, err
	}
	set, err := parseSet(o.Set)
	if err != nil {
		return nil, err
	}
	env := newEnvironment(environ(o))
	return &Properties{file: normalizeDBKeys(file), fileName: name, env: env, javaOptions: env.javaOptions(), set: normalizeDBKeys(set), read: map[string]bool{}}, nil
}

func environ(o Options) []string {
	if o.Environ == nil {
		return os.Environ()
	}
	return o.Environ
}

// reader reads properties and collects their errors and warnings.
type reader struct {
	p        *Properties
	home     string
	errs     []error
	warnings []string
}

func (r *reader) addError(err error) {
	if err != nil {
		r.errs = append(r.errs, err)
	}
}

func collect[T any](r *reader, v T, err error) T {
	r.addError(err)
	return v
}

func (r *reader) string(key, def string) string {
	v, err := r.p.String(key, def)
	return collect(r, v, err)
}

func (r *reader) bool(key string, def bool) bool {
	v, err := r.p.Bool(key, def)
	return collect(r, v, err)
}

func (r *reader) int(key string, def, lo, hi int) int {
	v, err := r.p.Int(key, def, lo, hi)
	return collect(r, v, err)
}

func (r *reader) millis(key string, def time.Duration) time.Duration {
	v, err := r.p.Millis(key, def)
	return collect(r, v, err)
}

func (r *reader) bytes(key string, def int64) int64 {
	v, err := r.p.Bytes(key, def)
	return collect(r, v, err)
}

func (r *reader) level(key string, def slog.Level) slog.Level {
	v, err := r.p.Level(key, def)
	return collect(r, v, err)
}

// problem records that the value of key is invalid.
func (r *reader) problem(key, text string) {
	value, source, _ := r.p.Lookup(key)
	r.addError(&Error{Key: key, Value: value, Problem: text, Source: source})
}

// warn records a warning about key. It does not show the value, which may be secret.
func (r *reader) warn(key, text string) {
	_, source, _ := r.p.Lookup(key)
	r.warnings = append(r.warnings, fmt.Sprintf("%s %s (%s)", key, text, cmp.Or(source, r.p.fileName)))
}

// list reads comma-separated values.
func (r *reader) list(key, def string) []string {
	return strings.Fields(strings.ReplaceAll(r.string(key, def), ",", " "))
}

// firstSet returns the first of the keys that is set, or else the first.
func (r *reader) firstSet(keys ...string) string {
	return keys[max(0, slices.IndexFunc(keys, r.isSet))]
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
	if flag == string(External) || platform != "" || mode == Cluster && !r.embedded(flag) {
		return External
	}
	return Embedded
}

// embedded reports whether embedded storage was requested.
func (r *reader) embedded(flag string) bool {
	// Nacos's scripts set EMBEDDED_STORAGE=embedded.
	return flag == string(Embedded) || r.string(keyEmbedded, "") == string(Embedded) || r.bool(keyEmbedded, false)
}

// embeddedOverridden warns if embedded storage was requested but a database platform takes
// precedence.
func (r *reader) embeddedOverridden(flag, platform string) []string {
	if platform == "" || !r.embedded(flag) {
		return nil
	}
	key := r.either(keyPlatform, keyPlatform22)
	_, source, _ := r.p.Lookup(key)
	return []string{fmt.Sprintf("embedded storage was requested, but as in Nacos %s=%s takes precedence (%s): configs, users and namespaces are stored in the database; remove that setting to use embedded storage", key, platform, source)}
}

// gossipKey reads a base64 gossip encryption key.
func (r *reader) gossipKey(name string) []byte {
	v := r.string(name, "")
	if v == "" {
		return nil
	}
	b, err := base64.StdEncoding.DecodeString(v)
	if err != nil || len(b) != 16 && len(b) != 24 && len(b) != 32 {
		r.addError(&Error{Key: name, Value: "(not shown)", Problem: "is not the base64 of 16, 24 or 32 bytes: generate one with head -c 32 /dev/urandom | base64"})
	}
	return b
}

// networks reads a list such as 10.0.0.0/8,fd00::/8.
func (r *reader) networks(key string) (list []netip.Prefix) {
	for text := range strings.SplitSeq(r.string(key, ""), ",") {
		if text = strings.TrimSpace(text); text == "" {
			continue
		}
		network, err := netip.ParsePrefix(text)
		if err != nil {
			r.problem(key, "is not a list of networks such as 10.0.0.0/8,fd00::/8")
			return nil
		}
		list = append(list, network)
	}
	return list
}

// isSet reports whether a property has a non-empty value.
func (r *reader) isSet(key string) bool {
	v, _, ok := r.p.Lookup(key)
	return ok && v != ""
}

func (r *reader) host(key string) string {
	v := r.string(key, "")
	v = strings.TrimSuffix(strings.TrimPrefix(v, "["), "]")
	if v != "" && !validHost(v) {
		r.problem(key, "is neither an IP address nor a host name")
		return ""
	}
	return v
}

// port reads the HTTP port and checks that the ports derived from it are in range.
func (r *reader) port(mode Mode) int {
	const def = 8848
	key := r.either(keyPort, keyMainPort)
	port, err := r.p.Port(key, def)
	if err != nil {
		return collect(r, def, err)
	}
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
	v := r.string(keyAsVersion, NacosVersion)
	if !versionPattern.MatchString(v) {
		r.problem(keyAsVersion, problem)
	}
	return v
}

func (r *reader) logging() logging.Options {
	main := r.level(keyLogLevel, slog.LevelInfo)
	return logging.Options{
		Level:     main,
		Naming:    r.level(keyLogLevelNaming, main),
		Raft:      r.level(keyLogLevelRaft, main),
		Push:      r.level(keyLogLevelPush, main),
		MaxSizeMB: r.int(keyLogMaxSize, 50, 1, 10_000),
		MaxFiles:  r.int(keyLogMaxFiles, 10, 1, 1000),
	}
}

// functions reads the function mode: "naming", "config", or "" for both.
func (r *reader) functions() string {
	switch v := r.string(keyFunctions, "all"); v {
	case "all", "":
	case "naming", "config":
		return v
	default:
		r.problem(keyFunctions, "is not one of all, naming and config")
	}
	return ""
}
