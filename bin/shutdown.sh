#!/bin/sh
# Stops the server of this home directory and waits until it has exited.
# While a Java node is a member, it refuses if that could lose data. --force stops the server anyway.

script=$0
while [ -L "$script" ]; do
    target=$(readlink "$script") || exit 1
    case $target in
        /*) script=$target ;;
        *) script=$(dirname "$script")/$target ;;
    esac
done
unset CDPATH
BASE_DIR=$(cd "$(dirname "$script")/.." && pwd -P) || exit 1
PROGRAM=$BASE_DIR/target/nactor
if [ ! -x "$PROGRAM" ]; then
    echo "ERROR: $PROGRAM not found: it is needed to find the server process of $BASE_DIR !!" >&2
    exit 1
fi

pid=$("$PROGRAM" pid --home "$BASE_DIR")
if [ -z "$pid" ]; then
    # Nactor may have been unpacked over a running Java node.
    exec "$PROGRAM" upgrade stop --home "$BASE_DIR" "$@"
fi

echo "The nacosServer($pid) is running..."
# As systemd's ExecStop, which has SERVICE_RESULT, a refusal would not keep the server running.
if [ -z "${SERVICE_RESULT:-}" ]; then
    "$PROGRAM" upgrade check-stop --home "$BASE_DIR" "$@" || exit
fi
notice=$BASE_DIR/data/downgrade-notice
rm -f "$notice" 2>/dev/null
if ! kill "$pid"; then
    echo "ERROR: cannot signal nacosServer($pid): run this as the user who started it !!" >&2
    exit 1
fi
echo "Send shutdown request to nacosServer($pid) OK"

deadline=$(($(date +%s) + ${SHUTDOWN_TIMEOUT:-60}))
while [ "$("$PROGRAM" pid --home "$BASE_DIR")" = "$pid" ]; do
    if [ "$(date +%s)" -ge "$deadline" ]; then
        echo "nacosServer($pid) is still running after ${SHUTDOWN_TIMEOUT:-60} s; kill -9 $pid is safe, acknowledged writes are on disk" >&2
        exit 1
    fi
    sleep 0.1 2>/dev/null || sleep 1
done
if [ -r "$notice" ]; then cat "$notice" >&2; fi
echo "nacosServer($pid) has stopped"
