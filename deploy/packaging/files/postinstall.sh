#!/bin/sh
# Creates the service account and its home directory. Used by deb and rpm, for installs and upgrades.
set -e
home=/var/lib/nactor
if ! getent group nactor >/dev/null; then
    groupadd --system nactor
fi
if ! getent passwd nactor >/dev/null; then
    useradd --system --gid nactor --home-dir "$home" --no-create-home --shell /usr/sbin/nologin nactor
fi
for dir in "$home" "$home/data" "$home/logs"; do
    [ -e "$dir" ] || install -d -o nactor -g nactor -m 750 "$dir"
done
[ -e "$home/conf" ] || ln -s /etc/nactor "$home/conf"
# After the first install, owners and modes are the administrator's. For an upgrade, dpkg passes the
# previous version and rpm the number of installed versions.
case "${1:-}:${2:-}" in
    configure:?* | abort-* | [2-9]:) ;;
    *)
        chown nactor:nactor "$home" "$home/data" "$home/logs"
        chmod 750 "$home"
        # The settings may hold passwords. Neither command follows links to other programs' files.
        chown -R root:nactor /etc/nactor/
        chmod -R u=rwX,g=rX,o= /etc/nactor/
        ;;
esac
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload
    # An upgrade restarts a running service; after a first install, the administrator starts it.
    systemctl try-restart nactor.service
fi
