#!/usr/bin/env bash
# Boots systemd in a minimal Debian, and installs, crashes, upgrades and removes the deb there.
# shellcheck source=test/deploy/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=test/deploy/debian.sh
. test/deploy/debian.sh
need debootstrap dpkg-deb
if [ $$ != 1 ]; then
    bootstrap
    delegate
    (isolate)
    exit
fi
isolate

root=$work/root
overlay "$root"
# shellcheck disable=SC2012 # the names are ours
cp "$(ls -t target/dist/nactor_*.deb | sed -n 1p)" "$root/nactor.deb"

step boot
boot "$root" "$cgroup" basic.target >"$work/systemd.out" 2>&1 &
eventually pgrep --parent $! --exact systemd
init=$(pgrep --parent $!)
guest() { nsenter --target "$init" --all env -i PATH=/usr/sbin:/usr/bin "$@"; }
trap 'guest journalctl --no-pager -n 30 >"$work/journal.out"' EXIT
eventually guest systemctl is-active basic.target
unit() { guest systemctl show --value -p "$1" nactor; }
is() { [ "$(unit "$1")" = "$2" ]; }
server=127.0.0.1:8848

step install, and find the server without --home
guest dpkg -i /nactor.deb >/dev/null
if guest nactor doctor >"$work/doctor.out"; then fail "doctor passes without a server"; fi
guest systemctl enable --quiet --now nactor
guest nactor ready --timeout 3m
guest nactor doctor >"$work/doctor.out"
grep -q 'all settings are valid' "$work/doctor.out"
guest setpriv --reuid nobody --regid nogroup --clear-groups sh -c 'nactor ready && nactor doctor && ! nactor user create ann --password battery-staple' >"$work/doctor.out" 2>&1
grep -q 'use sudo' "$work/doctor.out"
guest nactor user create ann --password battery-staple >/dev/null
publish $server kept

step a crash is restarted
guest systemctl kill --signal=ABRT nactor
eventually is NRestarts 1
eventually serves $server kept

step tmpfiles removes the logs
echo 'R /var/lib/nactor/logs' >"$root/etc/tmpfiles.d/logs.conf"
eventually guest systemd-tmpfiles --remove logs.conf
eventually test -e "$root/var/lib/nactor/logs/audit.log"

step an upgrade restarts the server, and leaves certificates alone
guest sh -ec 'mkdir /etc/nactor/tls; touch /etc/nactor/tls/cert.pem /etc/other.pem; ln -s /etc/other.pem /etc/nactor/link.pem
    install -o nactor -m 600 /dev/null /etc/nactor/tls/key.pem
    dpkg-deb -R /nactor.deb /later; sed -i "s/^Version: .*/Version: 99.0/" /later/DEBIAN/control
    echo "# new" >>/later/etc/nactor/application.properties; dpkg-deb -Znone -b /later /later.deb' >/dev/null
modes() { guest find -L /etc/nactor ! -name "*.example" -printf '%p %u:%g %m\n' | sort; }
before=$(modes) pid=$(unit MainPID)
guest dpkg -i /later.deb >/dev/null
diff <(echo "$before") <(modes)
eventually serves $server kept
[ "$(unit MainPID)" != "$pid" ]

step an invalid setting is not restarted
echo server.port=x >>"$root/etc/nactor/application.properties"
guest systemctl restart nactor || true
eventually is ActiveState failed
is ExecMainStatus 2
is NRestarts 0

step an administrator that root creates is applied
sed -i '$d' "$root/etc/nactor/application.properties"
guest nactor user create nacos --admin --password correct-horse-battery >/dev/null
guest systemctl start nactor
eventually request $server/nacos/v1/auth/login -d 'username=nacos&password=correct-horse-battery'

step removal stops the server
guest dpkg -r nactor >/dev/null 2>&1
is ActiveState inactive
