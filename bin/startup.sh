#!/bin/sh
# Starts a server in the background and waits until it is ready.
# Works with any POSIX shell, from any directory, and through a symbolic link.

usage() {
    cat <<'EOF'
Usage: startup.sh [-m standalone|cluster] [-p embedded] [-c ip:port,...] [-f all|naming|config] [-d merged|server] [-s name]
                  [-F] [-P file] [-- ARGUMENT...]
  -m  mode; the default is cluster, or standalone with -p embedded if no cluster is configured:
      no member list, no cluster setting, and no cluster data in the home directory
  -p  embedded: store configs and users in the home directory; otherwise a cluster stores them
      in the database configured in conf/application.properties
  -c  cluster member list; overrides conf/cluster.conf
  -f  function mode: service discovery (naming), configuration management (config), or all;
      microservice and ai are the same as all
  -d  deployment type: with the web console (merged), or without (server)
  -s  binary in target/ to run (default nactor)
  -F  run the server in the foreground, for a unit of Type=simple or a supervisor
  -P  write the server's process ID to a file
  --  pass the remaining arguments to "nactor server", such as --set server.port=8858
Default options are read from bin/startup.options, if it exists.
Environment: STARTUP_TIMEOUT  seconds to wait until the server is ready (default 60)
EOF
}

error_exit() {
    echo "ERROR: $1 !!" >&2
    exit 1
}

# The home directory is the parent of this script's directory, after resolving symbolic links.
script=$0
while [ -L "$script" ]; do
    target=$(readlink "$script") || error_exit "cannot follow the link $script"
    case $target in
        /*) script=$target ;;
        *) script=$(dirname "$script")/$target ;;
    esac
done
unset CDPATH
BASE_DIR=$(cd "$(dirname "$script")/.." && pwd -P) || error_exit "cannot find the home directory of $0"

# Lowercase names, so that the variables of Nacos's images, such as MODE, reach the server unchanged.
case ${MODE:-} in
    standalone | cluster) mode=$MODE ;;
    *) mode=default ;;
esac
functions=
deployment=
server=nactor
storage=
listed=
foreground=
pid_file=
# The operator may have added options to the script of a replaced Nacos. What they have set is in the settings now.
java_options=$(sed -n 's/^[^#]*getopts[^a-zA-Z]*\([a-zA-Z:]*\).*/\1/p' "$BASE_DIR/bin-java/startup.sh" 2>/dev/null | tr -d '\n')
# Sets parsed to the number of words that are options.
parse_options() {
    OPTIND=1
    parsed=0
    while getopts ":m:f:d:s:c:p:FP:h$java_options" opt; do
        case $opt in
            m) mode=$OPTARG ;;
            f) functions=$OPTARG ;;
            d) deployment=$OPTARG ;;
            s) server=$OPTARG ;;
            c) listed=yes; members=$OPTARG ;;
            p) storage=$OPTARG ;;
            F) foreground=yes ;;
            P) pid_file=$OPTARG ;;
            h) usage; exit 0 ;;
            [?:]) return 1 ;;
            *) echo "WARNING: ignoring -$opt, an option of Java's script" >&2 ;;
        esac
        parsed=$((OPTIND - 1))
    done
}
parse_defaults() { parse_options "$@" && [ "$parsed" = $# ]; }

defaults=$BASE_DIR/bin/startup.options
if [ -e "$defaults" ]; then
    [ -r "$defaults" ] || error_exit "cannot read $defaults"
    set -f
    # shellcheck disable=SC2046 # its words, without a byte order mark, comments, quotes and carriage returns
    parse_defaults $(LC_ALL=C sed "s/^$(printf '\357\273\277')//; s/#.*//" "$defaults" | tr -d "\r\"'") ||
        error_exit "$defaults may only have options of this script, such as -m standalone, in UTF-8"
    set +f
fi
parse_options "$@" || { echo "Unknown parameter" >&2; usage >&2; exit 1; }
shift "$parsed"
if [ "${1:-}" = -- ]; then
    shift
elif [ $# -gt 0 ] && [ -d "$BASE_DIR/bin-java" ]; then # units have such words, like "&", because Nacos ignores them
    echo "WARNING: ignoring the arguments from \"$1\" on, which is not an option" >&2
    set --
fi

case $storage in
    "" | embedded | external) ;;
    *) if [ -d "$BASE_DIR/bin-java" ]; then # Java's script ignored it, or took it for a port, which is in the settings now
        echo "WARNING: ignoring -p $storage, which is not a storage type" >&2
        storage=
    fi ;;
esac
if [ "$server" = nacos-server ] || [ -e "$BASE_DIR/target/$server.jar" ]; then server=nactor; fi # the name of Nacos's jar
PROGRAM=$BASE_DIR/target/$server
LOG=$BASE_DIR/logs/start.out
[ -x "$PROGRAM" ] || error_exit "$PROGRAM not found: in a checkout, run make build"

pid=$("$PROGRAM" pid --home "$BASE_DIR")
if [ -n "$pid" ]; then
    echo "The nacosServer($pid) is already running in $BASE_DIR: stop it with shutdown.sh first." >&2
    exit 1
fi

# Build the arguments as a list, so that paths may contain spaces.
set -- server --home "$BASE_DIR" -m "$mode" "$@"
[ -n "$functions" ] && set -- "$@" --set "nacos.functionMode=$functions"
[ -n "$deployment" ] && set -- "$@" --set "nacos.deployment.type=$deployment"
[ -n "$storage" ] && set -- "$@" -p "$storage"
[ -n "$listed" ] && set -- "$@" -c "$members" # even if empty: it still means cluster mode

mkdir -p "$BASE_DIR/logs" || error_exit "cannot create $BASE_DIR/logs"
touch "$LOG" || error_exit "cannot write $LOG"
begin=$(($(wc -l <"$LOG") + 1))

# The value of a setting may be a secret, and others can read the log.
command_line=$PROGRAM
for argument; do
    case $argument in
        *=*) argument="${argument%%=*}=******" ;;
    esac
    command_line="$command_line $argument"
done
echo "$command_line"
case $mode$storage in
    standalone*) echo "nacos is starting with standalone" ;;
    defaultembedded) echo "nacos is starting" ;; # the server logs which mode it chose
    *) echo "nacos is starting with cluster" ;;
esac
echo "$command_line" >>"$LOG"
write_pid() { [ -z "$pid_file" ] || echo "$1" >"$pid_file"; }
if [ -n "$foreground" ]; then
    write_pid $$
    exec "$PROGRAM" "$@" >>"$LOG" </dev/null # errors go to the supervisor's log
fi
nohup "$PROGRAM" "$@" >>"$LOG" 2>&1 </dev/null &
pid=$!
write_pid $pid
echo "nacos is starting，you can check the $LOG"

# Succeeds if the home directory's server is ready and is the process started here,
# not another one that won a race for the directory. Sets reason if no server is ready.
is_ready() {
    reason=$("$PROGRAM" ready --home "$BASE_DIR" --timeout 1s 2>&1) || return
    reason=
    [ "$("$PROGRAM" pid --home "$BASE_DIR")" = "$pid" ]
}

unit=$(sed -n 's|.*/\([^/]*\.service\)$|\1|p' /proc/$$/cgroup 2>/dev/null | tail -n 1)
unit_property() {
    manager=--system
    if grep -q /user@ /proc/$$/cgroup 2>/dev/null; then manager=--user; fi
    [ -z "$unit" ] || systemctl show "$manager" --property="$1" "$unit" 2>/dev/null | sed -n "s/^$1=//p"
}

# Succeeds if a process is this script, or a wrapper that names it in its command or its own script.
is_main() {
    [ "$1" = $$ ] && return
    [ "$1" = "$PPID" ] && grep -qs 'startup\.sh' "/proc/$1/cmdline" "$(tr '\0' '\n' <"/proc/$1/cmdline" | sed -n '2{/^\//p;}')"
}

# Succeeds if this script is part of the start of a systemd unit, which would end the server if it failed.
# A CI agent is a unit too, but one that has started already, and gets its jobs from elsewhere.
starts_unit() {
    [ -z "${CI:-}${JENKINS_URL:-}${TEAMCITY_VERSION:-}${TF_BUILD:-}" ] || return
    case $unit:$(unit_property ActiveState) in
        nacos* | nactor* | *:activating) ;;
        *:) [ -n "${INVOCATION_ID:-}" ] && is_main "${SYSTEMD_EXEC_PID:-$$}" ;; # systemd does not respond
        *) is_main "$(unit_property MainPID)" ;;
    esac
}

# Succeeds if the server needs nothing but other nodes to become ready.
lacks_only_peers() {
    case $reported in
        *"waiting for a majority"* | *"waiting for other nodes"* | *"waiting for the initial sync"* | *"catching up with its leader"*) ;;
        *"the first start of a cluster requires"* | *"waiting for more nodes"* | *"already has a store: waiting"*) ;;
        *"waiting to be added"* | *"to add this node"* | *"to announce the same initial voters") ;;
        *"no Nacos in 1.x mode runs"* | *" the Java nodes"* | *"looking for Java nodes"*) ;;
        *) false ;;
    esac
}

timeout=${STARTUP_TIMEOUT:-60}
# A unit has a timeout of its own, at which systemd ends the server.
unit_timeout=$timeout
in_unit=
if starts_unit; then
    in_unit=yes
    limit=$(unit_property TimeoutStartUSec | sed 's/min/*60/; s/s$//; s/ /+/') # such as "1min 30s"
    # shellcheck disable=SC2004 # it is an expression
    case $limit in
        "" | 0 | *[!0-9*+]*) ;;
        *) unit_timeout=$((($limit) * 2 / 3)) ;;
    esac
fi

# Wait until the server is ready, has exited, or the timeout expires.
began=$(date +%s)
reported=
until is_ready; do
    if ! kill -0 "$pid" 2>/dev/null; then
        wait "$pid"
        code=$?
        echo "nacos did not start: the server stopped with exit code $code. The last lines of $LOG:" >&2
        tail -n "+$begin" "$LOG" | tail -n 20 >&2
        [ "$code" -ne 0 ] || code=1
        exit "$code"
    fi
    if [ -n "$reason" ] && [ "$reason" != "$reported" ]; then
        reported=$reason
        reason=${reason#nactor: not ready: }
        echo "nacos is not ready yet: ${reason#*is not in readiness: }"
    fi
    waited=$(($(date +%s) - began))
    if [ -n "$in_unit" ] && [ $((waited >= timeout || waited >= unit_timeout)) = 1 ] && lacks_only_peers; then
        echo "nacos($pid) is still waiting for other nodes after $waited s, and keeps running"
        exit 0
    fi
    if [ "$waited" -ge "$timeout" ]; then
        echo "nacos($pid) is not ready after $timeout s and is still starting:" >&2
        "$PROGRAM" ready --home "$BASE_DIR" >&2
        echo "The last lines of $LOG:" >&2
        tail -n "+$begin" "$LOG" | tail -n 20 >&2
        exit 1
    fi
done
echo "nacos is ready, pid $pid"
