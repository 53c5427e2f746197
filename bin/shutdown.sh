#!/bin/sh
# Stops the server of this home directory and waits until it has exited.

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
    exec "$PROGRAM" upgrade stop --home "$BASE_DIR"
fi

echo "The nacosServer($pid) is running..."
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
echo "nacosServer($pid) has stopped"
