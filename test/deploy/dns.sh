#!/usr/bin/env bash
# Runs the examples of docs/dns.md and docs/testing.md, and counts the calls that fail through each proxy.
# NEW_NGINX may name an nginx from 1.27.3, which Debian 12 lacks.
# shellcheck source=test/deploy/lib.sh
. "$(dirname "$0")/lib.sh"
PATH=$PATH:$PWD/target/.kubernetes/bin
need dig haproxy nginx coredns prometheus python3
isolate
hosts
source=$PWD
cd "$work"
export HOME=$work

# example PAGE TEXT prints the blocks of a page that contain a text.
example() { awk -v RS= -v text="$2" '/^    / && index($0, text) { print; print "" }' "$source/docs/$1" | sed 's/^    //'; }

step a server for tests
eval "$(example testing.md NACOS_ADDR)"
request "$NACOS_ADDR/nacos/v1/cs/configs?dataId=orders.yaml&group=DEFAULT_GROUP" | grep -q hello
request "$NACOS_ADDR/nacos/v1/ns/instance/list?serviceName=payments&healthyOnly=true" | grep -q 9090
eval "$(example testing.md kill)"

step start three nodes, and register a database
declare -A pid
start_node() {
    ip netns exec "host$1" nactor server -m cluster -p embedded --home "$work/$1" -c 10.0.0.1:8848,10.0.0.2:8848,10.0.0.3:8848 >>"$1.out" 2>&1 &
    pid[node$1]=$!
}
for i in 1 2 3; do
    mkdir -p $i/conf
    example dns.md dns.enabled=true | grep '^nacos' >$i/conf/application.properties
    start_node $i
done
for i in 1 2 3; do eventually ready 10.0.0.$i:8848; done
for i in 7 11 12 13 21 22 23; do ip addr add 10.0.0.$i/24 dev lan; done
python3 -m http.server -b 10.0.0.7 3306 >database.out 2>&1 &
example dns.md 'instance register' | ip netns exec host1 bash -e >register.out
grep -qx 10.0.0.7 register.out
grep -q ' 3306 _nacos-ip-10-0-0-7.nacos.$' register.out

step start the application, CoreDNS and the proxies
start_app() {
    python3 "$source/test/deploy/dns.py" serve "10.0.0.$1" >>app.out 2>&1 &
    pid[app$1]=$!
}
for i in 11 12 13; do start_app $i; done
example dns.md nacos:53 >Corefile
coredns >coredns.out 2>&1 &
example dns.md nactor | sed -n '/^resolvers/,/server-template/p' >haproxy.cfg
haproxy -f haproxy.cfg >haproxy.out 2>&1 &
mount -t tmpfs tmpfs /var/log/nginx
mount -t tmpfs tmpfs /var/lib/nginx
start_nginx() { # start_nginx PROGRAM PORT
    echo "user root; daemon off; pid $work/$2.pid; events {} http { access_log off; $(example dns.md "listen $2") }" >"$2.conf"
    "$1" -e stderr -c "$work/$2.conf" >"nginx-$2.out" 2>&1 &
}
start_nginx nginx 8083
proxies=(HAProxy=8081 nginx-variable=8083)
if [ -n "${NEW_NGINX:-}" ]; then
    start_nginx "$NEW_NGINX" 8082
    proxies+=(nginx-resolve=8082)
fi
reaches() { # reaches HOST...: every proxy calls exactly these instances.
    for proxy in "${proxies[@]}"; do
        [ "$(for _ in {1..40}; do request "127.0.0.1:${proxy#*=}" && echo; done | sort -u | cut -d. -f4 | paste -sd' ')" = "$*" ] || return
    done
}
eventually reaches 11 12 13

step Prometheus names the service of each target
example dns.md scrape_configs >prometheus.yml
prometheus --config.file=prometheus.yml --storage.tsdb.path=tsdb --web.listen-address=127.0.0.1:9090 >prometheus.out 2>&1 &
pid[prometheus]=$!
has_targets() {
    [ "$(request 127.0.0.1:9090/api/v1/targets | grep -o '"labels":{"group":"SHOP",[^}]*"namespace":"public","service":"orders"}' | wc -l)" = 3 ]
}
eventually has_targets
kill "${pid[prometheus]}"

scene() {
    step "$1"
    python3 "$source/test/deploy/dns.py" call "${proxies[@]}" &
    local callers=$!
    "$2"
    kill $callers
    wait $callers
}
instance() { ip netns exec host1 nactor instance "$@" >>instance.out; }
crash() { kill -KILL "${pid[$1]}" && { wait "${pid[$1]}" 2>/dev/null || true; }; }

drain() {
    instance drain 10.0.0.11 --yes
    sleep 15 # as the guide says
    crash app11
    sleep 5
    start_app 11
    instance undrain 10.0.0.11 --yes
    eventually reaches 11 12 13
}
scene "a drain" drain

deploy() {
    for i in 1 2 3; do
        start_app 2$i
        kill "${pid[app1$i]}"
        wait "${pid[app1$i]}"
    done
    eventually reaches 21 22 23
}
scene "a rolling deployment" deploy

kill_nodes() {
    for i in 1 2 3; do
        crash node$i
        sleep 20 # longer than the heartbeat timeout, and than several TTLs
        start_node $i
        eventually ready 10.0.0.$i:8848
    done
    eventually reaches 21 22 23
}
scene "kill -9 of each node in turn" kill_nodes
