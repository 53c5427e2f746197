#!/usr/bin/env bash
# Runs the test binary in namespaces that end with it, with Debian built and a cgroup for its machines.
# shellcheck source=test/deploy/lib.sh
. ../deploy/lib.sh
# shellcheck source=test/deploy/debian.sh
. test/deploy/debian.sh
need debootstrap
bootstrap
delegate
cd test/boot
MACHINES_CGROUP=$cgroup TMPDIR=/run setpriv --pdeathsig KILL unshare --mount --pid --net --kill-child --mount-proc bash -ec '
    mount -t tmpfs -o mode=755 tmpfs /run
    ip link set lo up
    "$@" & wait $!' - "$@"
