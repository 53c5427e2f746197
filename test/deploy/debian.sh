# shellcheck shell=bash
# debian is a minimal system of this machine's release, from the mirror that its apt uses. It is
# built once, and only read afterwards.
debian=$PWD/target/.debian

bootstrap() {
    [ ! -e "$debian/usr/bin/supervisord" ] || return 0
    local release mirror
    # shellcheck disable=SC1091
    release=$(. /etc/os-release && echo "$VERSION_CODENAME")
    # shellcheck disable=SC2016 # apt expands it
    mirror=$(apt-get indextargets --format '$(REPO_URI)' "Release: $release" 'Origin: Debian' | sed -n 1p)
    [ -n "$mirror" ] || skip "apt knows no Debian mirror; run apt-get update"
    step "debootstrap $release"
    rm -rf "$debian" "$debian.new"
    mkdir -p "${debian%/*}"
    unshare --mount --pid --fork --mount-proc debootstrap --variant=minbase --include=systemd,dbus,make,ca-certificates,curl,cron,supervisor,sudo,procps \
        "$release" "$debian.new" "$mirror" >"$debian.log" || fail "see $debian.log"
    mv "$debian.new" "$debian"
}

# delegate creates $cgroup below this process's own, until the script exits. systemd manages only that.
delegate() {
    cgroup=$(findmnt -n -t cgroup2 -o TARGET | sed -n 1p)
    [ -n "$cgroup" ] || skip "cgroup v2 is not mounted"
    cgroup=$(mktemp -d "$cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)/nactor-test-XXXXXX")
    export cgroup
    trap 'find "$cgroup" -depth -type d -delete' EXIT
}

# overlay ROOT mounts a copy of the system, whose changes are kept in memory.
overlay() {
    mkdir "$1" "$1.layers"
    mount -t tmpfs tmpfs "$1.layers"
    mkdir -m 755 "$1.layers/upper" "$1.layers/work"
    mount -t overlay overlay -o "lowerdir=$debian,upperdir=$1.layers/upper,workdir=$1.layers/work" "$1"
    umount --lazy "$1.layers" # the memory is freed with ROOT
}

# boot ROOT CGROUP TARGET replaces this shell by the parent of systemd. The caller isolates the network.
boot() {
    echo 0 >"$2/cgroup.procs" || exit
    export -f become_init
    exec setsid unshare --mount --pid --cgroup --ipc --uts --kill-child bash -ec 'become_init "$@"' - "$1" "$3"
}

# become_init gives systemd its own /dev, read-only kernel settings, and no capability that reaches the host.
become_init() {
    cd "$1" || exit
    mount -t proc proc proc
    mount -o bind,ro proc/sys proc/sys
    mount -t sysfs -o ro sysfs sys
    mount -t cgroup2 cgroup2 sys/fs/cgroup
    mount -t tmpfs -o mode=755 tmpfs dev
    cp -a /dev/{null,zero,full,random,urandom} dev
    pivot_root . mnt
    umount --lazy /mnt
    exec env -i container=other setpriv --bounding-set=-sys_module,-sys_time,-sys_rawio,-sys_boot,-syslog,-mknod,-audit_control,-audit_read \
        /lib/systemd/systemd --unit="$2"
}
