# shellcheck shell=bash
# Shared by the tests in this directory, which run what deploy/ and bin/ ship with the real programs.
# A test calls isolate first, so that its mounts, addresses and processes end with it.
set -euo pipefail
script=$(realpath "$0")
cd "$(dirname "$script")/../.."
PATH=$PWD/target:$PATH:/usr/sbin
export NACTOR_CLUSTER_KEY=5f1c0a9e7b3d48e2a6c4f8091d2b7e35

step() { echo "  $*"; }
fail() { echo "FAILED: $*" >&2; exit 1; }
skip() { # fails when CI is set, as the Go tests do
    [ -z "${CI:-}" ] || fail "missing prerequisite (CI is set): $1"
    echo "SKIPPED: $1"
    exit 0
}

# need COMMAND...: skips the test unless it runs as root and the commands are installed.
need() {
    unshare --mount --pid --fork --net true 2>/dev/null || skip "namespaces need root"
    for command in ip curl "$@"; do
        command -v "$command" >/dev/null || skip "$command is not installed; .ci/run lists the packages"
    done
}

# isolate: runs the script again in new namespaces, without a network and with an empty $work and
# /run. The output in $work/*.out is printed if it fails.
isolate() {
    if [ $$ != 1 ]; then
        work=$(mktemp -d)
        export work
        trap 'rm -rf "$work"' EXIT
        chmod 755 "$work"
        timeout --foreground --signal=KILL 20m unshare --mount --pid --net --ipc --uts --kill-child --mount-proc bash "$script" && step ok && exit
        tail -v -n 30 "$work"/*.out >&2
        fail "$script"
    fi
    set -o errtrace
    trap 'echo "line $LINENO: $BASH_COMMAND" >&2' ERR
    mount -t tmpfs -o mode=755 tmpfs /run
    ip link set lo up
}

# eventually COMMAND...: retries until it succeeds. The limit only detects a hang.
eventually() {
    local deadline=$((SECONDS + 180))
    until "$@" >"$work/eventually.out" 2>&1; do
        [ $SECONDS -lt $deadline ] || fail "timed out: $*"
        sleep 0.2
    done
}

# lan: creates the bridge lan, on which this network namespace is 10.0.0.254.
lan() {
    ip link add lan address 02:00:00:00:00:01 type bridge
    ip addr add 10.0.0.254/24 dev lan
    ip link set lan up
}

# hosts: creates the network namespaces host1 to host3 on it, at 10.0.0.1 to 10.0.0.3.
hosts() {
    lan
    for i in 1 2 3; do
        ip netns add "host$i"
        ip link add "veth$i" master lan up type veth peer name eth0 netns "host$i"
        ip -n "host$i" addr add "10.0.0.$i/24" dev eth0
        ip -n "host$i" link set eth0 up
        ip -n "host$i" link set lo up
    done
}

# rejects TEXT COMMAND...: the command fails, and prints the text.
rejects() {
    if "${@:2}" >"$work/rejected.out" 2>&1; then fail "succeeded: ${*:2}"; fi
    grep -q -e "$1" "$work/rejected.out"
}

request() { curl -sSf --noproxy '*' --max-time 60 "$@"; }
ready() { request -o /dev/null "$1/nacos/v1/console/health/readiness"; }
# publish ADDRESS CONTENT and serves ADDRESS CONTENT write and check one config.
publish() { request -o /dev/null "$1/nacos/v1/cs/configs" -d "dataId=a&group=g&content=$2"; }
serves() { [ "$(request "$1/nacos/v1/cs/configs?dataId=a&group=g")" = "$2" ]; }
