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

// Options are the flags of the server command; the zero value stands for none of them.
type Options struct {
	Home      string   // --home
	Mode      string   // -m
	Clustered bool     // a flag of clusters is given, maybe with nothing in it
	Storage   string   // -p
	Members   string   // -c
	Join      []string // --join
	AsVersion string   // --as-version
	Set       []string // --set key=value
	Environ   []string // nil: os.Environ()
}

// Load reads all sources. Its error joins everything that is wrong, so that an operator
// can mend it in one go.
func Load(o Options) (*Config, error) {
	home, err := FindHome(o.Home)
	if err != nil {
		return nil, err
	}
	p, err := open(home, o)
	if err != nil {
		return nil, err
	}
	r := &reader{p: p, home: home}
	c := &Config{Home: home, ContextPath: ContextPath, Raw: p, Warnings: append(p.warnings(), unread(home)...)}
	c.Mode = r.mode(o)
	platform := r.platform()
	if c.Mode == Cluster && o.Mode != string(Cluster) && o.Storage == string(Embedded) && platform == "" {
		if c.ClusterSign = r.clusterSign(o); c.ClusterSign == "" { // the first command of the guide to Nacos 2.0
			c.Mode = Standalone
			c.Warnings = append(c.Warnings, "-p embedded is given, and nothing speaks of a cluster: this server is alone, as with -m standalone")
		}
	}
	if c.Storage = r.storage(o.Storage, c.Mode, platform); c.Storage == External {
		var ignored []string
		c.Database, ignored = r.database(platform)
		c.Warnings = append(c.Warnings, ignored...)
		c.Warnings = append(c.Warnings, r.overruled(o.Storage, platform)...)
	}
	r.contextPath()
	c.IP = r.ownAddress()
	c.BindAddress = r.host(keyAddress)
	c.Port = r.port(c.Mode)
	c.Access = r.access()
	if _, err := auth.ParseSecret(r.string(keyTokenSecret20, "")); err != nil && c.Access.JavaSecret != nil {
		c.Warnings = append(c.Warnings, keyTokenSecret20+" "+err.Error()+". Until double write is closed this server takes tokens that are made with it, as the Java nodes do")
	}
	c.HTTP, c.GRPC = r.httpTLS(), r.grpcTLS()
	c.AsVersion = r.version(o.AsVersion)
	c.Functions = r.functions()
	c.KeepHistory = time.Duration(r.int(keyRetention, 30, 1, 36_500)) * 24 * time.Hour
	c.LimitConfigs = r.bool(keyLimits, c.Storage == Embedded)
	c.MinAcks = r.int(keyMinAcks, 1, 0, 100)
	c.ExpireInstance = r.bool(keyExpireInstance, true)
	c.EmptyService = r.millis(keyEmptyService, 60*time.Second)
	c.MaxInstances = r.int(keyMaxInstances, 10_000, 0, 1<<30)
	c.PushDelay = r.millis(keyPushDelay, 500*time.Millisecond)
	c.StoreMinFree = r.bytes(keyStoreMinFree, 16<<20)
	c.DeadServer = r.millis(keyDeadServer, 10*time.Minute)
	c.GRPCMaxMessage = r.int(keyGRPCMaxMessage, 10<<20, 1<<10, 1<<30)
	c.GRPCMaxClients = r.int(keyGRPCMaxClients, 50_000, 0, 1<<30)
	c.GRPCMaxPerIP = r.int(keyGRPCMaxPerIP, 0, 0, 1<<30)
	c.CheckThisHost = r.bool(keyCheckThisHost, false)
	c.PushTrusted = r.networks(keyPushTrusted)
	c.HTTPMaxConns = r.int(keyHTTPMaxConns, 20_000, 1, 1<<30)
	c.HTTPMaxPerIP = r.int(keyHTTPMaxPerIP, 5000, 1, 1<<30)
	c.StoreSnapshot = uint64(r.int(keyStoreSnapshot, 8192, 1, 1<<30))
	c.UpgradeFrom1X = r.bool(keyUpgradeFrom1X, true)
	if c.UpgradeCheck = r.millis(keyUpgradeCheck, 5*time.Second); c.UpgradeCheck < leastUpgradeCheck {
		r.problem(keyUpgradeCheck, fmt.Sprintf("is too often: give it at least %d", leastUpgradeCheck.Milliseconds()))
	}
	if r.millis(keyDoubleWrite, time.Second) != time.Second {
		c.Warnings = append(c.Warnings, keyDoubleWrite+" has no effect: both structures of a service always agree. You can remove it")
	}
	c.Logging = r.logging()
	if c.Mode == Standalone {
		c.Warnings = append(c.Warnings, r.alone(o)...)
	} else {
		c.Peers, err = members(o.Members, home, p, c.Port)
		r.note(err)
		c.Join, err = parseMembers(strings.Join(append(o.Join, r.string(keyJoin, "")), ","), "--join", noPort)
		r.note(err)
		c.ClusterKey = r.string(keyClusterKey, "")
		c.GossipKey = r.key(keyEncryptKey)
		if len(c.Peers) == 0 && onLoopback(c.Join) && r.namedAddress() == "" {
			c.IP = c.Join[0].Host // only this machine reaches them
		} else if !slices.Contains(c.Peers, Peer{c.IP, c.Port}) {
			c.IP = cmp.Or(r.finder().own(c.Peers, c.Port), c.IP)
		}
		c.Warnings = append(c.Warnings, unlisted(c)...)
	}
	if err := errors.Join(r.errs...); err != nil {
		return nil, err
	}
	return c, nil
}

// leastUpgradeCheck is how often a node may look whether it is ready for 2.0: each time it compares
// what it owns.
const leastUpgradeCheck = 100 * time.Millisecond

// alone looks at flags that name other nodes: the list is passed over, as in Nacos, whose
// scripts may be given it always; to join is refused.
func (r *reader) alone(o Options) (warnings []string) {
	if len(o.Join) > 0 {
		r.note(&Error{Key: "--join", Value: strings.Join(o.Join, ","), Problem: "names nodes of a cluster, but this server is to be alone: start it with -m cluster, or leave it out"})
	}
	if o.Members != "" {
		warnings = append(warnings, fmt.Sprintf("-c: %q is not used: this server is alone; start it with -m cluster if it is to be one of them", o.Members))
	}
	return warnings
}

// open gathers the layers.
func open(home string, o Options) (*Properties, error) {
	const name = "conf/application.properties"
	file, err := readProperties(filepath.Join(home, "conf", "application.properties"), name)
	if err != nil {
		return nil, err
	}
	set, err := parseSet(o.Set)
	if err != nil {
		return nil, err
	}
	return &Properties{file: springNames(file), fileName: name, env: newEnvironment(environ(o)), set: springNames(set)}, nil
}

func environ(o Options) []string {
	if o.Environ == nil {
		return os.Environ()
	}
	return o.Environ
}

// reader reads properties one after the other and keeps what went wrong.
type reader struct {
	p    *Properties
	home string
	errs []error
}

func (r *reader) note(err error) {
	if err != nil {
		r.errs = append(r.errs, err)
	}
}

func keep[T any](r *reader, v T, err error) T {
	r.note(err)
	return v
}

func (r *reader) string(key, def string) string {
	v, err := r.p.String(key, def)
	return keep(r, v, err)
}

func (r *reader) bool(key string, def bool) bool {
	v, err := r.p.Bool(key, def)
	return keep(r, v, err)
}

func (r *reader) int(key string, def, least, most int) int {
	v, err := r.p.Int(key, def, least, most)
	return keep(r, v, err)
}

func (r *reader) millis(key string, def time.Duration) time.Duration {
	v, err := r.p.Millis(key, def)
	return keep(r, v, err)
}

func (r *reader) bytes(key string, def int64) int64 {
	v, err := r.p.Bytes(key, def)
	return keep(r, v, err)
}

func (r *reader) level(key string, def slog.Level) slog.Level {
	v, err := r.p.Level(key, def)
	return keep(r, v, err)
}

// problem notes that the value of key cannot be used.
func (r *reader) problem(key, text string) {
	value, source, _ := r.p.Lookup(key)
	r.note(&Error{Key: key, Value: value, Problem: text, Source: source})
}

// storage follows Nacos: it is external where a platform is named. Without one it is embedded alone, and in a
// cluster only where that is asked for.
func (r *reader) storage(flag string, mode Mode, platform string) Storage {
	switch Storage(flag) {
	case Embedded, External, "":
	default:
		r.note(&Error{Key: "-p", Value: flag, Problem: "is not a storage: embedded or external"})
		return Embedded
	}
	if flag == string(External) || platform != "" || mode == Cluster && !r.embedded(flag) {
		return External
	}
	return Embedded
}

// embedded reports whether embedded storage is asked for.
func (r *reader) embedded(flag string) bool {
	// The environment of Nacos's scripts says EMBEDDED_STORAGE=embedded.
	return flag == string(Embedded) || r.string(keyEmbedded, "") == string(Embedded) || r.bool(keyEmbedded, false)
}

// overruled tells who asks for embedded storage that he does not get it.
func (r *reader) overruled(flag, platform string) []string {
	if platform == "" || !r.embedded(flag) {
		return nil
	}
	key := r.either(keyPlatform, keyPlatform22)
	_, source, _ := r.p.Lookup(key)
	return []string{fmt.Sprintf("embedded storage is asked for, but as in Nacos %s=%s counts (%s): configurations, users and namespaces are in the database; remove that setting to keep them in the home", key, platform, source)}
}

// key reads a key of gossip.
func (r *reader) key(name string) []byte {
	v := r.string(name, "")
	if v == "" {
		return nil
	}
	b, err := base64.StdEncoding.DecodeString(v)
	if err != nil || len(b) != 16 && len(b) != 24 && len(b) != 32 {
		r.note(&Error{Key: name, Value: "(not shown)", Problem: "is not the base64 of 16, 24 or 32 bytes: head -c 32 /dev/urandom | base64 makes one"})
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

// given reports whether a property is set to something.
func (r *reader) given(key string) bool {
	v, _, ok := r.p.Lookup(key)
	return ok && v != ""
}

func (r *reader) contextPath() {
	for _, key := range []string{keyContextPath, keyContextPath2} {
		if v := r.string(key, ContextPath); strings.TrimSuffix(v, "/") != ContextPath {
			r.problem(key, "is not supported: this server answers under /nacos only, which is what Nacos clients ask for by default")
		}
	}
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

// port reads the HTTP port and sees to it that the ports which follow from it exist.
func (r *reader) port(mode Mode) int {
	const def = 8848
	key := r.either(keyPort, keyMainPort)
	port, err := r.p.Port(key, def)
	if err != nil {
		return keep(r, def, err)
	}
	least, most, what := 1, 65535-grpcOffset, fmt.Sprintf("gRPC (%+d)", grpcOffset)
	if mode == Cluster {
		least, most = 1-raftOffset, 65535-serfOffset
		what = fmt.Sprintf("raft (%+d) and serf (%+d)", raftOffset, serfOffset)
	}
	if port != 0 && (port < least || port > most) {
		r.problem(key, fmt.Sprintf("leaves no room for the ports of %s: choose one from %d to %d", what, least, most))
	}
	return port
}

var versionText = regexp.MustCompile(`^[12]\.\d{1,3}(\.\d{1,3}){0,2}(-[0-9A-Za-z.]{1,20})?$`)

func (r *reader) version(flag string) string {
	const problem = "is not a Nacos version such as 1.4.2 or 2.0.3"
	if flag != "" {
		if !versionText.MatchString(flag) {
			r.note(&Error{Key: "--as-version", Value: flag, Problem: problem})
		}
		return flag
	}
	v := r.string(keyAsVersion, NacosVersion)
	if !versionText.MatchString(v) {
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

// functions reads what the server is for.
func (r *reader) functions() string {
	switch v := r.string(keyFunctions, "all"); v {
	case "all", "":
	case "naming", "config":
		return v
	default:
		r.problem(keyFunctions, "is none of all, naming and config")
	}
	return ""
}
