#!/usr/bin/env bash
# Builds deploy/Containerfile with Podman, and runs the image standalone and as compose.yaml and the
# Kubernetes manifest describe it. No engine reads those two: nodes.py translates them.
# shellcheck source=test/deploy/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=test/deploy/debian.sh
. test/deploy/debian.sh
need debootstrap podman crun
if [ $$ != 1 ]; then
    bootstrap
    go mod download
fi
isolate
hosts
# Hide the host's containers and cgroups.
for dir in /var/lib /var/tmp /dev/shm /sys/fs/cgroup; do mount -t tmpfs tmpfs $dir; done
export DISABLE_HC_SYSTEMD=true CONTAINERS_CONF=$work/containers.conf
cat >"$CONTAINERS_CONF" <<CONF
[containers]
cgroups = "disabled"
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
http_proxy = false
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "none"
runtime = "crun"
CONF

step build
# The base images are local, with this machine's Go and its caches mounted.
base=$(awk '$1 == "FROM" { print $2; exit }' deploy/Containerfile)
tar -C "$debian" -c . | podman import --quiet --change ENV=PATH=/usr/local/go/bin:/usr/bin --change ENV=GOPROXY=off --change ENV=HOME=/root - "$base" >/dev/null
tar -C "$debian" -c . | podman import --quiet --change ENV=PATH=/usr/bin - "$(sed -n 's/^ARG BASE=//p' deploy/Containerfile)" >/dev/null
podman build --pull=never --isolation=chroot --network=host --format=docker --layers=false -f deploy/Containerfile -t nactor -t "nactor:$(cat VERSION)" \
    -v "$(go env GOROOT):/usr/local/go:ro" -v "$(go env GOMODCACHE):/root/go/pkg/mod" -v "$(go env GOCACHE):/root/.cache/go-build" . >"$work/build.out" 2>&1

# start NAME N OPTION...: runs a container on host N.
start() { podman run --rm --pull=never --name "$1" --network "ns:/run/netns/host$2" "${@:3}" >"$work/$1.out" 2>&1 & }
healthy() { podman healthcheck run "$1"; }
stop() { podman stop --time 60 "$@" >/dev/null && wait; }

for user in '' 54321:0; do
    step "standalone, as ${user:-the user of the image}"
    start standalone 1 --user="$user" --passwd=false -e MODE=standalone nactor
    eventually healthy standalone
    publish 10.0.0.1:8848 one
    stop standalone
    grep -q 'Nacos stopped' "$work/standalone.out"
done

step "in place of Nacos 3, with its variables and a health check"
start swapped 1 -e MODE=standalone -e NACOS_AUTH_TOKEN=nil -e NACOS_AUTH_IDENTITY_KEY=nil -e NACOS_AUTH_IDENTITY_VALUE=nil \
    -e NACOS_AUTH_ENABLE=false --health-cmd 'curl -f http://localhost:8080/v3/console/health/readiness || exit 1' nactor
eventually healthy swapped
stop swapped

# cluster FILE: starts the nodes of a file, on the volumes of the previous start if there was one.
cluster() {
    local lines names=() dns=() i name mount volumes
    mapfile -t lines < <(/usr/bin/python3 test/deploy/nodes.py "$1")
    for i in 1 2 3; do
        eval "set -- ${lines[i - 1]}"
        names+=("$1")
        for name in $2; do dns+=("--add-host=$name:10.0.0.$i"); done
    done
    for i in 1 2 3; do
        eval "set -- ${lines[i - 1]}"
        volumes=()
        for mount in $4; do
            local source=$1-${mount##*/}
            if [ "$3" != - ]; then
                source=$work/$source
                mkdir -p "$source/lost+found"
                chown "${3% *}" "$source"
                chmod "${3#* }" "$source"
            fi
            volumes+=("--volume=$source:$mount")
        done
        start "$1" "$i" "${dns[@]}" "${volumes[@]}" "${@:6}"
    done
    for i in 1 2 3; do
        eventually healthy "${names[i - 1]}"
        for probe in $5; do eventually request "10.0.0.$i:$probe"; done
    done
    eventually podman exec "$1" target/nactor doctor
    if grep '^Warning' "$work/$1.out"; then fail "the server warns about its environment"; fi
}

for file in deploy/compose.yaml deploy/kubernetes/nactor.yaml; do
    step "$file"
    cluster $file
    eventually publish 10.0.0.1:8848 $file
    stop --all
    cluster $file
    eventually serves 10.0.0.3:8848 $file
    stop --all
done
