#!/bin/sh
# Starts a server in the background and waits until it is ready.
# Works with any POSIX shell, from any directory, and through a symbolic link.

usage() {
    cat <<'EOF'
Usage: startup.sh [-m standalone|cluster] [-p embedded] [-c ip:port,...] [-f all|naming|config] [-d merged|server] [-s name] [-- ARGUMENT...]
  -m  mode; the default is cluster, or standalone with -p embedded if no cluster is configured:
      no member list, no cluster setting, and no cluster data in the home directory
  -p  embedded: store configs and users in the home directory; otherwise a cluster stores them
      in the database configured in conf/application.properties
  -c  cluster member list; overrides conf/cluster.conf
  -f  function mode: service discovery (naming), configuration management (config), or all;
      microservice and ai are the same as all
  -d  deployment type: with the web console (merged), or without (server)
  -s  binary in target/ to run (default nactor)
  --  pass the remaining arguments to "nactor server", such as --set server.port=8858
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
while getopts ":m:f:d:s:c:p:h" opt; do
    case $opt in
        m) mode=$OPTARG ;;
        f) functions=$OPTARG ;;
        d) deployment=$OPTARG ;;
        s) server=$OPTARG ;;
        c) listed=yes; members=$OPTARG ;;
        p) storage=$OPTARG ;;
        h) usage; exit 0 ;;
        *) echo "Unknown parameter" >&2; usage >&2; exit 1 ;;
    esac
done
shift $((OPTIND - 1))

[ "$server" = nacos-server ] && server=nactor # the name of Nacos's jar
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

echo "$PROGRAM $*"
case $mode$storage in
    standalone*) echo "nacos is starting with standalone" ;;
    defaultembedded) echo "nacos is starting" ;; # the server logs which mode it chose
    *) echo "nacos is starting with cluster" ;;
esac
echo "$PROGRAM $*" >>"$LOG"
nohup "$PROGRAM" "$@" >>"$LOG" 2>&1 </dev/null &
pid=$!
echo "nacos is starting，you can check the $LOG"

# Succeeds if the home directory's server is ready and is the process started here,
# not another one that won a race for the directory. Sets reason if no server is ready.
is_ready() {
    reason=$("$PROGRAM" ready --home "$BASE_DIR" --timeout 1s 2>&1) || return
    reason=
    [ "$("$PROGRAM" pid --home "$BASE_DIR")" = "$pid" ]
}

# Wait until the server is ready, has exited, or the timeout expires.
deadline=$(($(date +%s) + ${STARTUP_TIMEOUT:-60}))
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
    if [ "$(date +%s)" -ge "$deadline" ]; then
        echo "nacos($pid) is not ready after ${STARTUP_TIMEOUT:-60} s and is still starting:" >&2
        "$PROGRAM" ready --home "$BASE_DIR" >&2
        echo "The last lines of $LOG:" >&2
        tail -n "+$begin" "$LOG" | tail -n 20 >&2
        exit 1
    fi
done
echo "nacos is ready, pid $pid"
