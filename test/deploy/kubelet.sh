#!/usr/bin/env bash
# Runs the Helm chart and replace-nacos.sh under load, with the real kubelet of lab.sh. SCENES selects some of the
# scenes below. RELEASED names the binary of the last release; by default it is built from the git history.
# shellcheck source=test/deploy/lib.sh
. "$(dirname "$0")/lib.sh"
release=$(grep -v '^#' test/update/last-release.txt)

if [ -z "${work:-}" ]; then
    [ -d /sys/fs/cgroup/memory ] || skip "the lab needs cgroup v1; DEPLOY_SKIP=kubelet leaves it out"
    [ -x target/.kubernetes/usr/bin/containerd ] || skip "the kubelet is not installed; .ci/run installs it"
    need nft gcc git python3 openssl pgrep mariadbd mariadb-dump
    work=$(mktemp -d)
    export work
    chmod 755 "$work"
    lab() { test/deploy/lab.sh "$work" "$@"; }
    trap 'lab down; rm -rf "$work"' EXIT
    git archive --prefix=released/ "$release" | tar -x -C "$work"
    [ -n "${RELEASED:-}" ] || go build -C "$work/released" -o nactor ./cmd/nactor
    step "control plane"
    lab up
    lab nactor next "$(command -v nactor)"
    lab nactor released "${RELEASED:-$work/released/nactor}"
    lab run timeout --signal=KILL 60m bash "$script" && step ok && exit
    lab run kubectl get pods,services,pvc >&2
    lab run kubectl events | tail -n 30 >&2
    tail -v -n 30 "$work"/*.out >&2
    fail "$script"
fi

set -o errtrace
trap 'echo "line $LINENO: $BASH_COMMAND" >&2' ERR
root=$PWD
cd "$work"
small=resources.requests.cpu=50m
export TOKEN='' NACTOR_PASSWORD=made-up-password-1 DNS_WAIT=42
export SKIP_PORT_9849=true # the simulated Java has no Distro

api() { request -X "$1" "http://$server:8848/nacos/v1$2&accessToken=$TOKEN"; }
rolled_out() { kubectl rollout status "statefulset/$1" --timeout=5m >/dev/null; }
replace() { "$root/deploy/kubernetes/replace-nacos.sh" "$1" nacos "${@:2}"; }
# signal SIGNAL COMMAND PATTERN [CONDITION...] signals the script once it has printed that.
signal() {
    : >replace.out
    setsid "$root/deploy/kubernetes/replace-nacos.sh" "$2" nacos 2>replace.out &
    until grep -q "$3" replace.out && "${@:4}"; do kill -0 $! && sleep 0.2 || return; done
    kill "-$1" $!
}
interrupt() {
    signal KILL "$@"
    wait $! 2>/dev/null || true
}
# interrupt_all also kills the script's children.
interrupt_all() {
    signal STOP "$@"
    kill -KILL -- "-$!"
    wait $! 2>/dev/null || true
}
install() { replace install --set "image.tag=next,$small" "$@"; }

# start_load NAME...
start_load() {
    server=$1 names=("$@")
    python3 "$root/test/deploy/load.py" "$@" >load.out 2>&1 &
    load=$!
    eventually lists "1=1 2=1 3=1"
    seen=$(wc -l <load.out)
}
# override: the first application gets the weight 5, and the second goes offline.
override() {
    api PUT '/ns/instance?serviceName=orders&ip=127.0.0.1&port=1&weight=5' >/dev/null
    api PUT '/ns/instance?serviceName=orders&ip=127.0.0.1&port=2&enabled=false' >/dev/null
    expect "1=5 3=1"
}
# overrides prints the port and the inferred fields of each.
overrides() { kubectl exec nactor-0 -- target/nactor service show orders --json | jq -c '[.. | objects | select(.override) | [.port, .inferred]]'; }
lists() { [ "$(grep ^round load.out | tail -n 12 | grep -c " $1 at")" = 12 ]; }
expect() { eventually lists "$1" && echo "$1" >want.new && mv want.new want; }
goes_on() { for name in "${names[@]}"; do tail -n "+$1" load.out | grep -c "^persistent $name " || return; done; }

# saw_no PATTERN: the applications go on, have lost no change of a persistent instance, and have reported no such line since the last call.
saw_no() {
    eventually goes_on "$(($(wc -l <load.out) + 1))"
    if tail -n "+$((seen + 1))" load.out | grep -E "^($1)" >saw.out; then fail "the applications noticed"; fi
    seen=$(wc -l <load.out)
}

# all_respond: every name resolves, and none leads to a stopped pod.
all_respond() { for _ in $(seq 20); do for name in "${names[@]}"; do ready "$name:8848" || return; done; done; }

stop_load() { kill "$load" && rm want; }

# A database has a version for each acknowledged write. Embedded storage keeps only the last 100.
has_history() {
    for name in "${names[@]}"; do
        [ "$(api GET "/cs/history?search=accurate&dataId=$name&group=g" | jq .totalCount)" -ge "$(grep -c "^round $name " load.out)" ]
    done
}

dns_waits() { for i in 0 1 2; do kubectl exec "nactor-$i" -- awk '/waiting for this node/ { n++ } END { print n + 0 }' logs/nacos.log; done; }

scene_upgrade() {
    kubectl create secret generic nactor --from-literal=cluster-key="$NACTOR_CLUSTER_KEY" >/dev/null
    helm install nactor released/deploy/helm/nactor --set "image.tag=released,$small" >helm.out
    rolled_out nactor
    start_load nactor nactor.default.svc.cluster.local "$(kubectl get service nactor -o 'jsonpath={.spec.clusterIP}')"
    override
    publish nactor:8848 kept
    step "  from the last release"
    helm upgrade nactor "$root/deploy/helm/nactor" --reuse-values --set image.tag=next >helm.out
    rolled_out nactor
    saw_no 'failed|wrong'
    step "  all pods are deleted"
    before=$(dns_waits)
    kubectl delete pods -l app=nactor >/dev/null
    eventually kubectl wait --for=condition=Ready pod/nactor-{0,1,2} --timeout=0
    saw_no wrong
    [ "$(dns_waits)" = "$before" ] || fail "a pod waited for DNS to learn its address"
    step "  and back to the last release"
    helm rollback nactor >helm.out
    rolled_out nactor
    saw_no 'failed|wrong'
    serves nactor:8848 kept
    stop_load
}

# install_nacos VALUES
install_nacos() {
    mkdir -p nacos/templates
    printf 'apiVersion: v2\nname: nacos\nversion: 1.0.0\n' >nacos/Chart.yaml
    cp "$root/test/deploy/nacos.yaml" nacos/templates
    helm install nacos ./nacos --set "key=$(openssl rand -hex 32),password=$NACTOR_PASSWORD,$1" >helm.out
    rolled_out nacos
}
start_nacos() {
    install_nacos "$1"
    eventually ready nacos-cs:8848 # DNS may still have the address of the last scene's Service
    server=nacos-cs
    TOKEN=
    [ "$1" = database= ] || eventually log_in
    api POST '/ns/instance?serviceName=db&ip=127.0.0.1&port=1&ephemeral=false' >/dev/null
    if [[ $1 = *standalone* ]]; then
        start_load nacos-cs nacos-cs.default.svc.cluster.local "$(kubectl get service nacos-cs -o 'jsonpath={.spec.clusterIP}')"
    else
        start_load nacos-cs nacos-hs nacos-1.nacos-hs
    fi
}
log_in() { TOKEN=$(api POST "/auth/login?username=nacos&password=$NACTOR_PASSWORD" | jq -er .accessToken); }
persistent_are() {
    [ "$(api GET '/ns/instance/list?serviceName=db' | jq -c '[.hosts[] | select(.metadata == {} and (.ephemeral | not)) | .port] | sort')" = "$1" ]
}
# renumber OLD NEW replaces the persistent instance.
renumber() {
    api DELETE "/ns/instance?serviceName=db&ip=127.0.0.1&port=$1&ephemeral=false" >/dev/null
    api POST "/ns/instance?serviceName=db&ip=127.0.0.1&port=$2&ephemeral=false" >/dev/null
}
objects() { kubectl get services,statefulsets,configmaps -o 'jsonpath={range .items[*]}{.metadata.name} {.metadata.uid} {.spec}{end}'; }
original_services() { kubectl get service nacos-cs nacos-hs -o 'jsonpath={.items[*].spec}'; }
lead_to_nacos() { kubectl get services -o json | jq -e 'all(.items[] | select(.metadata.name | startswith("nacos")); .spec.selector != {app: "nactor"})' >/dev/null; }
at_nacos_0() { server=$(kubectl get pod nacos-0 -o 'jsonpath={.status.podIP}') api "$@"; }
nacos_has() { at_nacos_0 GET '/ns/operator/switches?' | jq -e "$1" >/dev/null; }
nactor_counts() { server=nactor api GET "/ns/instance/list?serviceName=$1" | jq -e ".hosts | length == $2"; }
logged_removal() { echo "INFO Client remove for service Service{namespace='public', group='DEFAULT_GROUP', name='$1', ephemeral=true, revision=3}, 1700000000000_127.0.0.1_50000"; }
# without_clients COMMAND... keeps follow-log from reading Nacos's clients, which do not include the logged one.
# shellcheck disable=SC2317
without_clients() (
    kubectl() { if [[ $* = *'follow-log "$@"'* ]]; then command kubectl "${@/%:8848/:1}"; else command kubectl "$@"; fi; }
    export -f kubectl
    "$@"
)
have_left_nactor() {
    kubectl exec nactor-0 -- curl -fsS "localhost:8848/nacos/v2/ns/client/list?accessToken=$TOKEN" | jq -e 'all(.data[]; endswith("#true") | not)'
}

start_database() {
    [ ! -e db.sock ] || return 0
    mariadb-install-db --no-defaults --datadir="$work/db" --skip-test-db >db.out 2>&1
    mariadbd --no-defaults --datadir="$work/db" --user=root --socket="$work/db.sock" --skip-name-resolve >>db.out 2>&1 &
    eventually mariadb --no-defaults --socket=db.sock -e "CREATE DATABASE nacos; CREATE DATABASE other; CREATE DATABASE alone; GRANT ALL ON *.* TO nacos IDENTIFIED BY 'nacos'"
}

scene_replace() {
    start_database
    start_nacos database=nacos
    override
    original=$(original_services)

    step "  refusals change nothing"
    kubectl create secret generic nactor-auth --from-literal=of=another-release >/dev/null
    before=$(objects)
    rejects 'choose another with RELEASE' install
    rejects 'run the command install' replace switch
    [ "$(objects)" = "$before" ]
    kubectl delete secret nactor-auth >/dev/null
    mariadb-dump --no-defaults --socket=db.sock nacos | mariadb --no-defaults --socket=db.sock other
    install --set database.url=jdbc:mysql://10.88.0.1/other 2>replace.out
    before=$(objects)
    NACTOR_PASSWORD=wrong rejects 'cannot log in' replace switch
    rejects 'the same database' replace switch
    rejects 'finish the command switch' replace remove
    rejects 'no switch' replace back
    [ "$(objects)" = "$before" ]
    helm uninstall nactor --wait >helm.out
    kubectl delete pvc -l app=nactor >/dev/null

    step "  there, after an interruption"
    install 2>replace.out
    interrupt switch 'waiting .* for DNS'
    renumber 1 2
    interrupt switch '= switching'
    rm want
    api PUT '/ns/instance?serviceName=orders&ip=127.0.0.1&port=3&weight=7' >/dev/null
    expect "1=5 3=7"
    api POST '/ns/instance?serviceName=leaving&ip=127.0.0.1&port=9&metadata=preserved.heart.beat.timeout=600000,preserved.ip.delete.timeout=600000' >/dev/null
    eventually nactor_counts leaving 1
    without_clients interrupt_all switch 'moving the clients' nacos_has '.limitedUrlMap != {}'
    eventually nacos_has '.pushEnabled | not' # the shell in the pod goes on alone
    # shellcheck disable=SC2016
    kubectl exec nacos-1 -- sh -c 'echo "$1" >>logs/naming-server.log' - "$(logged_removal leaving)"
    eventually nactor_counts leaving 0 # and so does the log
    replace switch 2>replace.out
    saw_no 'failed|wrong'
    persistent_are '[2]'
    kubectl exec -i nactor-0 -- target/nactor login <<<"$NACTOR_PASSWORD" >login.out 2>&1
    [ "$(overrides | jq -c 'map(.[0])')" = '[1,2,3]' ]

    step "  back, with what has changed since, after interruptions, and with a pod down"
    renumber 2 3
    for service in orders db; do api PUT "/ns/service?serviceName=$service&protectThreshold=0.5" >/dev/null; done
    rm want
    kubectl exec nactor-0 -- target/nactor instance online orders 127.0.0.1:2 >/dev/null
    kubectl exec nactor-0 -- target/nactor instance offline orders 127.0.0.1:3 >/dev/null
    expect "1=5 2=1"
    interrupt back 'copying the data'
    interrupt back '= switching'
    at_nacos_0 PUT '/ns/service?serviceName=db&protectThreshold=0' >/dev/null # as if lost
    at_nacos_0 PUT '/ns/instance?serviceName=orders&ip=127.0.0.1&port=2&weight=9' >/dev/null # as if copied before a reset
    kubectl exec nactor-0 -- target/nactor instance reset orders 127.0.0.1:2 >/dev/null
    interrupt_all back '= switching' lead_to_nacos
    eventually have_left_nactor # the command in the pod goes on alone
    server=nactor api PUT '/ns/service?serviceName=orders&protectThreshold=0.25' >/dev/null
    saw_no 'failed|wrong'
    kubectl set image pod/nactor-0 nactor=nactor:missing >/dev/null
    eventually kubectl wait --for=condition=Ready=false pod/nactor-0 --timeout=0
    eventually all_respond
    saw_no wrong # like a crash, that fails requests
    replace back 2>replace.out
    saw_no 'failed|wrong'
    persistent_are '[3]'
    [ "$(api GET '/ns/service?serviceName=orders' | jq .protectThreshold)" = 0.25 ]
    [ "$(api GET '/ns/service?serviceName=db' | jq .protectThreshold)" = 0.5 ]
    [ "$(original_services)" = "$original" ]

    step "  there again"
    rolled_out nactor
    renumber 3 4
    replace switch 2>replace.out
    saw_no 'failed|wrong'
    persistent_are '[4]'

    step "  an upgrade of the old release is undone"
    kubectl patch service nacos-hs -p '{"spec": {"selector": {"app": "nacos"}}}' >/dev/null
    replace switch 2>replace.out
    eventually ready nacos-2.nacos-hs:8848
    eventually all_respond
    [ -z "$(kubectl get service nacos-hs -o 'jsonpath={.spec.selector}')" ]
    saw_no wrong

    step "  the old release is removed, and the chart keeps its names"
    rejects 'replicas' replace remove --set replicas=many
    rejects 'partly removed' replace back
    replace remove 2>replace.out
    rejects 'not found' helm status nacos
    helm get manifest nactor | grep -c '^  name: "nacos-cs"' >/dev/null
    helm upgrade nactor "$root/deploy/helm/nactor" --reuse-values --set podAnnotations.restart=1 >helm.out
    rolled_out nactor
    ready 10.88.0.1:30848
    saw_no 'failed|wrong'
    stop_load
    has_history
}

# One Nacos, without a headless Service, as nacos-k8s installs it by default.
scene_standalone() {
    start_database
    start_nacos database=alone,standalone=true,version=2.0.3 # it takes switches as a batch, and reports its logic
    override
    step "  refusals"
    install --set-json 'extraEnv=[{"name": "NACOS_AUTH_SYSTEM_TYPE", "value": "ldap"}]' 2>replace.out
    rejects 'checks passwords with nacos, and Nactor with ldap' replace switch
    install 2>replace.out
    rejects 'such as nacos-0.nacos-cs' replace switch
    helm get values nactor | grep -c 'serverTimezone=%2B0800' >/dev/null
    kubectl label pod nacos-0 nactor-0 umbrella=all >/dev/null
    kubectl create service clusterip all --tcp=80 --dry-run=client -o json | jq '.spec.selector = {umbrella: "all"}' | kubectl create -f - >/dev/null
    rejects 'narrow their selectors: all' replace switch
    kubectl delete service all >/dev/null
    DROP_POD_NAMES=true SKIP_PORT_9849='' rejects 'port 9849' replace switch

    step "  there, and a rollback that is given up"
    DROP_POD_NAMES=true replace switch 2>replace.out
    interrupt back 'waiting for the applications'
    renumber 1 2
    replace switch 2>replace.out
    saw_no 'failed|wrong'
    persistent_are '[2]'

    step "  back, although Nactor is down"
    api POST '/cs/configs?dataId=last&group=g&content=kept' >/dev/null
    kill "$load"
    rm want
    kubectl scale statefulset nactor --replicas=0 >/dev/null
    kubectl wait --for=delete pods -l app=nactor --timeout=5m >/dev/null
    rejects ABANDON_NACTOR replace back
    ABANDON_NACTOR=true replace back 2>replace.out
    [ "$(api GET '/cs/configs?dataId=last&group=g')" = kept ]
    # Nactor may fail while Nacos holds registrations.
    kubectl patch configmap nacos-replaced -p '{"data": {"phase": "switching"}}' >/dev/null
    api PUT '/ns/operator/switches?entry=limitedUrlMap&debug=true&value=/nacos/v1/ns/instance:503' >/dev/null
    ABANDON_NACTOR=true replace back 2>replace.out
    eventually renumber 2 3
    helm uninstall nacos --wait >helm.out
}

scene_embedded() {
    start_nacos database=
    api POST '/cs/configs?dataId=old&group=g&content=kept' >/dev/null
    install 2>replace.out
    rejects ERASE_NACOS replace switch
    ERASE_NACOS=true signal STOP switch 'waiting .* for DNS'
    override # after the import, which gets overrides from a Nactor but not from Java
    api POST '/ns/instance?serviceName=orders&ip=127.0.0.1&port=9&enabled=false&metadata=preserved.ip.delete.timeout=600000' >/dev/null # it never comes back
    kill -CONT $!
    wait $!
    grep -q 'dropping the instances of .*orders' replace.out
    [ "$(overrides | jq -c '.[:2]')" = '[[1,["weight"]],[2,null]]' ]
    rejects 'embedded storage' replace back
    replace remove 2>replace.out
    saw_no 'failed|wrong'
    persistent_are '[1]'
    [ "$(api GET '/cs/configs?dataId=old&group=g')" = kept ]
    stop_load
}

scene_unsupported() {
    install_nacos database=,standalone=true
    kubectl set env statefulset/nacos NACTOR_AS_VERSION=1.4.2 >/dev/null
    rolled_out nacos
    rejects 'reports 1.4.2' install
    owner=$(kubectl create configmap operator -o 'jsonpath={.metadata.uid}')
    kubectl patch statefulset nacos -p '{"metadata": {"ownerReferences": [{"apiVersion": "v1", "kind": "ConfigMap", "name": "operator", "uid": "'"$owner"'"}]}}' >/dev/null
    rejects 'delete ConfigMap/operator --cascade=orphan' install
    kubectl delete ConfigMap/operator --cascade=orphan >/dev/null
    rejects 'reports 1.4.2' install
    # Nacos 3 has no version at that path.
    kubectl patch statefulset nacos -p '{"spec": {"template": {"spec": {"containers": [{"name": "nacos", "readinessProbe": null, "command": ["sleep", "600"]}],
        "terminationGracePeriodSeconds": 1}}}}' >/dev/null
    rolled_out nacos
    rejects 'reports no version' install
    kubectl set image pod/nacos-0 nacos=nactor:missing >/dev/null
    eventually kubectl wait --for=jsonpath='{.status.availableReplicas}'=0 statefulset/nacos --timeout=0
    rejects 'not all pods of nacos are ready' install
    helm uninstall nacos --wait >helm.out
    [ -z "$(kubectl get configmap/nacos-replaced secret/nactor statefulset/nactor --ignore-not-found -o name)" ]
}

# borrow NAME... defines the script's functions of these names, and its jq definitions.
borrow() {
    local name
    eval "$(sed -n "/^JQ=/,/'$/p" "$root/deploy/kubernetes/replace-nacos.sh")"
    for name; do eval "$(awk -v start="$name() {" 'index($0, start) == 1 { on = 1 } on { print } on && /^[^ ].*; }|^}/ { exit }' "$root/deploy/kubernetes/replace-nacos.sh")"; done
}

# compare RESPONSES runs the script's comparison, in virtual time, on a jq expression of the round $n.
# shellcheck disable=SC2317,SC2030,SC2031
compare() (
    borrow die agree
    responses=$1 n=0
    sleep() { SECONDS=$((SECONDS + 60)) n=$((n + 1)); }
    request() { jq -sc --argjson n "$n" "$responses | {status: (if . then 200 else 503 end), body: .}"; }
    reload() { [ "$n" != 0 ] || SECONDS=$((SECONDS + ${first_round:-0})); }
    agree 'they differ' '.body[]' reload <<<'[{}, {}]'
)
# settings BODY compares a service whose settings are BODY on one pod of Nacos.
# shellcheck disable=SC2317,SC2030,SC2031
settings() (
    borrow die agree compare_settings
    body=$1
    sleep() { SECONDS=$((SECONDS + 60)); }
    services() { echo "{\"namespace\": \"public\", \"group\": \"g\", \"name\": \"s\", \"listed\": ${listed:-[1]}}"; }
    nacos_ips() { printf 'a\nb\n'; }
    request() { jq -c --argjson body "$body" '{status: 200, body: (if .host == "b" then $body else {protectThreshold: 0.1} end)}'; }
    compare_settings
)
# The copy of a busy service lags behind Java's, but not reliably behind the simulated one's.
# shellcheck disable=SC2016
scene_compare() {
    compare '["a", $n], ["a", $n + 1]'
    first_round=600 compare '["a", $n], ["a", $n + 1]'
    rejects '"differing":\["b"\]' compare '["a", $n], ["a", "b", $n + 1]'
    rejects 'they differ' compare 'if $n == 0 then ["a"] else null end, []'
    settings '{"protectThreshold": 0.10000000149, "metadata": {}}'
    listed='[]' settings '{"protectThreshold": 0}'
    rejects 'different service settings' settings '{"protectThreshold": 0}'
    rejects 'different service settings' settings '{"protectThreshold": 0.1, "metadata": {"a": "b"}}'
}

# The log goes through the script if Nacos's pods cannot connect to Nactor's. Of the lines while follow-log starts, it has
# no deregistration. A rerun sends the same follow-log what it has missed.
# shellcheck disable=SC2317,SC2030,SC2034
scene_log() (
    borrow to_ips mark_log advance_mark send_log whole_lines running_follow_log prepare_move empty_nacos
    eval 'NAMING_LOG=naming.log via=nactor-0 namespace=default name=nactor nacos=nacos tmp=requests HOLD=hold FREEZE=freeze'
    disconnect='INFO Client connection 1600000000000_127.0.0.1_40000 disconnect, remove instances and subscribers'
    logged_removal earlier >naming.log
    for stub in ready_pods from_each_nacos switch_requests clients say nactor set_selectors await await_copied; do eval "$stub() { :; }"; done
    is_frozen() { [ -e frozen ]; }
    start_follow_log() { { echo "$disconnect" && logged_removal meanwhile; } >>naming.log && echo :18848/secret; }
    start_move() { is_frozen || { touch frozen && logged_removal a >>naming.log; }; }
    in_nacos_pods() { sh -c "$1" | "${@:2}"; }
    kube() { if [ "$1" = get ]; then echo '{"status": {"podIP": "127.0.0.2"}}'; else "${@:7}"; fi; }
    for _ in first rerun; do
        : >received.out
        python3 -uc 'import socket
server = socket.create_server(("127.0.0.1", 18848))
print("listening")
while (client := server.accept()[0]).recv(4) == b"POST": client.send(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"), client.makefile().read()
for line in client.makefile(): print(line, end="")' >received.out 2>&1 &
        receiver=$!
        eventually grep -q listening received.out
        empty_nacos ''
        eventually grep -qF "$(logged_removal a)" received.out
        kill "$receiver"
        wait "$receiver" || true
        [ "$(grep ^INFO received.out)" = "$disconnect"$'\n'"$(logged_removal a)" ]
    done
)

# refreshed VERSION prints the services whose frozen lists the switch updates.
# shellcheck disable=SC2317,SC2030,SC2031
refreshed() (
    borrow refresh_lists
    version=$1
    runs_2x_logic() { :; }
    saved() { echo "$version"; }
    dump() { echo '{"namespace": "public", "group": "g", "name": "db", "instances": [{}]}'; }
    from_each_nacos() { echo '{"host": "a", "body": {"services": {"public": ["g@@db", "g@@web", "g@@new"]}}}'; }
    request() { jq -r .query.serviceName | paste -sd' ' >refreshed; }
    refresh_lists '{"namespace": "public", "group": "g", "name": "web"}'
    cat refreshed
)

# Nacos 2.0 reads a token only from a header, and 2.1 reports default switches. The simulated Java does neither.
# shellcheck disable=SC2317,SC2030,SC2031,SC2034
scene_old_versions() (
    borrow curl_config on_each_nacos from_each_nacos switch_requests is_frozen prepare_move retry_move
    eval "nacos=a; $(grep -E '^(HOLD|FREEZE)=' "$root/deploy/kubernetes/replace-nacos.sh")"
    token=secret curl_config <<<'{"path": "/v1/ns/service"}' | grep -c '^header "Authorization: Bearer secret"$' >/dev/null
    tmp=requests status=0
    for stub in to_ips fetch; do eval "$stub() { cat; }"; done
    ready_pods() { echo 127.0.0.1; }
    clients() { :; }
    saved() { echo 2.1.2; }
    request() { jq -c --argjson status "$status" '{$status, body: {pushEnabled: true}}'; }
    start_move() { jq 'select(.step == "hold").query.value.pushEnabled' requests; }
    [ "$(status=200 retry_move)" = null ]
    [ "$(status=423 retry_move)" = false ] # a rerun keeps the lists frozen
    [ "$(refreshed 2.1.1)" = 'g@@db g@@new' ]
    [ "$(refreshed 2.0.3)" = g@@db ]
)

for scene in ${SCENES:-compare log old_versions upgrade replace standalone embedded unsupported}; do
    step "$scene"
    "scene_$scene"
    helm uninstall nactor --ignore-not-found >helm.out
    kubectl delete configmap nacos-replaced --ignore-not-found >/dev/null
    kubectl delete pods,pvc,secrets --all --grace-period=1 >/dev/null
    kubectl delete services -l app.kubernetes.io/name=nactor >/dev/null
done
