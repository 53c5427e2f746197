#!/bin/sh
# Stops the service when the package is removed, but not when it is upgraded.
set -e
case "$1" in
    remove | 0)
        if [ -d /run/systemd/system ]; then
            systemctl disable --now nactor.service
        fi
        ;;
esac
