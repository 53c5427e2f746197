#!/bin/sh
# Makes the account of the service and its home. Works for deb and rpm, first installs and updates.
set -e
home=/var/lib/nactor
if ! getent group nactor >/dev/null; then
    groupadd --system nactor
fi
if ! getent passwd nactor >/dev/null; then
    useradd --system --gid nactor --home-dir "$home" --no-create-home --shell /usr/sbin/nologin nactor
fi
mkdir -p "$home/data" "$home/logs"
[ -e "$home/conf" ] || ln -s /etc/nactor "$home/conf"
chown nactor:nactor "$home" "$home/data" "$home/logs"
chmod 750 "$home"
# The settings may hold passwords.
chown -R root:nactor /etc/nactor
chmod 750 /etc/nactor
chmod 640 /etc/nactor/*
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload
    # An update goes on with the new program; a first install is started by the administrator.
    systemctl try-restart nactor.service
fi
