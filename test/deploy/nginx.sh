#!/usr/bin/env bash
# Runs deploy/nginx.conf, unchanged, in front of three nodes that lose their database, then a node.
# shellcheck source=test/deploy/lib.sh
. "$(dirname "$0")/lib.sh"
need nginx mariadbd
isolate
hosts

step start MariaDB, three nodes and nginx
mariadb-install-db --no-defaults --tmpdir="$work" --datadir="$work/db" >"$work/db.out" 2>&1
printf '%s\n' 'CREATE DATABASE nacos;' "GRANT ALL ON nacos.* TO nacos@'10.0.0.%' IDENTIFIED BY 'secret';" >"$work/init.sql"
mariadbd --no-defaults --user=root --tmpdir="$work" --datadir="$work/db" --socket=/run/db.sock --skip-name-resolve --init-file="$work/init.sql" >"$work/db.out" 2>&1 &
database=$!
eventually mariadb --no-defaults --socket=/run/db.sock nacos -e 'SELECT 1'
for i in 1 2 3; do
    mkdir "$work/$i"
    ip netns exec "host$i" nactor server -m cluster --home "$work/$i" -c 10.0.0.1:8848,10.0.0.2:8848,10.0.0.3:8848 \
        --set db.url=jdbc:mysql://10.0.0.254:3306/nacos --set db.user=nacos --set db.password=secret >"$work/$i.out" 2>&1 &
done
mount -t tmpfs tmpfs /var/log/nginx
mount -t tmpfs tmpfs /var/lib/nginx
nginx -c "$PWD/deploy/nginx.conf" -g 'daemon off;' >"$work/nginx.out" 2>&1 &
proxy=127.0.0.1:8848
for address in 10.0.0.{1,2,3}:8848 $proxy; do eventually ready "$address"; done
eventually publish $proxy one

step doctor passes through it, and leaves no warnings
truncate -s 0 "$work"/*/logs/*.log
eventually nactor doctor --home "$work/1"
eventually nactor doctor --server $proxy
if grep -E 'rejected a raft connection|refused user' "$work"/*/logs/{naming-raft,audit}.log; then fail "doctor raised an alarm"; fi

step a public client reaches neither port
ip address add 203.0.113.77/32 dev lo
# The gRPC port responds to the preface of HTTP/2 with its settings.
reaches_grpc() { [ -n "$(printf 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n' | curl -s -m 2 --interface "$1" telnet://127.0.0.1:9848 | od -An)" ]; }
reaches_grpc 127.0.0.1 || fail "a private client does not reach the gRPC port"
if reaches_grpc 203.0.113.77; then fail "a public client reaches the gRPC port"; fi
# The nodes would serve this probe to any address.
rejects 403 request --interface 203.0.113.77 "$proxy/nacos/v1/console/health/liveness"

beats() { for _ in 1 2 3 4 5 6; do request -o /dev/null -X PUT "$proxy/nacos/v1/ns/instance/beat?serviceName=s&ip=127.0.0.1&port=1"; done; }
step heartbeats succeed while publications fail
kill -KILL $database
wait $database 2>/dev/null || true
for _ in 1 2 3; do
    if publish $proxy two 2>/dev/null; then fail "published without a database"; fi
    beats
done

step heartbeats succeed without one of the nodes
kill "$(nactor pid --home "$work/3")"
beats
stopped() { ! nactor pid --home "$work/3"; }
eventually stopped
beats
