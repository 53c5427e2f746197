#!/usr/bin/env bash
# Smoke test of the deb from make packages: installs it, starts the server, then upgrades and removes the package.
# It leaves the host unchanged, because it runs in Linux namespaces on an overlay of the root file system.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck disable=SC2012 # the names are ours
deb=$(ls -t target/dist/nactor_*.deb | sed -n 1p) # the newest, if there are several

skip() { # fails when CI is set, as the Go tests do
    [ -z "${CI:-}" ] || { echo "missing prerequisite (CI is set): $1" >&2; exit 1; }
    echo "SKIPPED: $1"
    exit 0
}

if [ "${1:-}" != inside ]; then
    if [ "$(id -u)" -ne 0 ] || ! command -v dpkg >/dev/null || ! unshare --mount --pid --fork --net true 2>/dev/null; then
        skip "installing the deb in a namespace needs root, dpkg and a kernel that allows it"
    fi
    exec unshare --mount --pid --fork --net "$0" inside
fi

root=/mnt/root
mount -t tmpfs tmpfs /mnt
mkdir /mnt/upper /mnt/work "$root"
if ! mount -t overlay overlay -o lowerdir=/,upperdir=/mnt/upper,workdir=/mnt/work "$root" 2>/dev/null; then
    skip "cannot mount an overlay of the root file system"
fi
mount -t proc proc "$root/proc"
mount --bind /dev "$root/dev"
ip link set lo up
# The same package as a later release.
dpkg-deb -R "$deb" /mnt/later
sed -i 's/^Version: .*/Version: 99.0/' /mnt/later/DEBIAN/control
dpkg-deb -Znone -b /mnt/later "$root/later.deb" >/dev/null
rm -r /mnt/later
cp "$deb" "$root/first.deb"

cat >"$root/steps.sh" <<'STEPS'
set -euo pipefail
step() { echo "  $*"; }
start() { # as the unit does
    # shellcheck disable=SC1091
    . /etc/default/nactor
    # shellcheck disable=SC2086 # several arguments
    setpriv --reuid nactor --regid nactor --clear-groups nactor server --home /var/lib/nactor $NACTOR_ARGS >/dev/null 2>&1 &
    nactor ready --home /var/lib/nactor --timeout 30s
}
stop() { kill "$(nactor pid --home /var/lib/nactor)"; wait; }
request() { curl -sSf "$@"; }
instances=localhost:8848/nacos/v1/ns/instance

step install
dpkg --path-include='/usr/share/doc/*' -i /first.deb >/dev/null # minimal images exclude docs
[ -s /usr/share/doc/nactor/docs/backup.md ]
[ "$(stat -c '%U %a' /var/lib/nactor)" = 'nactor 750' ]
[ "$(stat -c '%U:%G %a' /etc/nactor/application.properties)" = 'root:nactor 640' ]
if command -v systemd-analyze >/dev/null; then
    step 'verify the unit'
    warnings=$(systemd-analyze verify nactor.service 2>&1 | grep nactor) || true
    [ -z "$warnings" ] || { echo "$warnings"; exit 1; }
fi
step start, register
start
request -X POST "$instances?serviceName=orders&ip=127.0.0.1&port=8080&ephemeral=false" >/dev/null
stop

step upgrade
echo '# mine' >>/etc/nactor/application.properties
dpkg -i /later.deb >/dev/null
grep -q '# mine' /etc/nactor/application.properties
start
request "$instances/list?serviceName=orders" | grep -q '"ip":"127.0.0.1"'
stop

step remove
dpkg -r nactor >/dev/null
[ ! -e /usr/bin/nactor ]
[ -e /etc/nactor/application.properties ]
[ -e /var/lib/nactor/data ]
STEPS
chroot "$root" bash /steps.sh
echo "  the deb can be installed, started, upgraded and removed"
