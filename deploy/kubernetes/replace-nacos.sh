#!/usr/bin/env bash
# Replaces a Nacos in Kubernetes by Nactor, under the names that applications use: docs/kubernetes-migration.md.
#
# DNS is cached, so it cannot switch at once. The name of each Nacos pod therefore first moves to the cluster IP of
# a Service of its own, an alias, which still leads to that pod. After that, only selectors change.
#
# The ConfigMap STATEFULSET-replaced has the original Services, and the phase from which a rerun goes on:
#   installed -> nacos -> switching -> nactor -> removing
#                                      nactor -> filling -> returning -> nacos -> returned
# The command switch also leads out of filling and returning.
# shellcheck disable=SC2016 # jq and the pods' shells expand these
set -euo pipefail
shopt -s inherit_errexit 2>/dev/null || true

usage() {
    cat >&2 <<END
Usage: $0 [-n NAMESPACE] COMMAND STATEFULSET [HELM FLAGS]

  install  install Nactor beside Nacos, with its database and token key
  switch   point Nacos's names at Nactor, and stop Nacos
  back     start Nacos, and point the names at it again
  remove   give the names to Nactor's chart, and delete Nacos

Variables: NACTOR_USER (nacos) and NACTOR_PASSWORD of an administrator; RELEASE (nactor), the name of
Nactor's Helm release; DNS_WAIT (70), the seconds for which applications may use an old DNS answer;
ERASE_NACOS=true, to switch although Nacos's embedded storage ends with its pods;
DROP_POD_NAMES=true, to switch although the names of Nacos's pods end, because its Service is not headless;
SKIP_PORT_9849=true, to go on although Nactor cannot read that port of Nacos;
ABANDON_NACTOR=true, to go back without Nactor's services, because Nactor is down.
END
    exit 2
}
say() { echo "== $*" >&2; }
die() { echo "Error: $*" >&2 && exit 1; }
quiet() { grep -v 'v1 Endpoints is deprecated' >&2; }
kube() { kubectl -n "$namespace" "$@" 2> >(quiet); }
saved() { jq -r "$1" <<<"$state"; }

# await SECONDS WHAT COMMAND...
await() {
    local end=$((SECONDS + $1)) out
    until out=$("${@:3}" 2>&1); do
        [ $SECONDS -lt $end ] || die "waited $1 s for $2. Repair that, and run this command again. $out"
        sleep 1
    done
}

# Commands and requests run in a pod of Nactor. Secrets go by standard input.

find_ready_pod() {
    via=$(ready_pods "$name" | jq -rs '.[0].metadata.name // ""')
    [ -n "$via" ] || die "no pod of $name is ready: repair that, and run this command again${1:-}"
}

nactor() {
    printf '%s\n' "$token" "${NACTOR_PASSWORD:-}" | kube exec -i "$via" -c nactor -- sh -c 'read -r t; IFS= read -r p
        NACTOR_TOKEN=$t NACTOR_FROM_TOKEN=$t NACTOR_BRIDGE_PASSWORD=$p exec target/nactor "$@"' - "$@"
}

# request reads objects {host, method, path, query, body}, and prints an object {status, md5, url, body} for each.
request() {
    curl_config | kube exec -i "$via" -c nactor -- sh -c 'c=$(cat); [ -z "$c" ] || printf "%s\n" "$c" | curl -K - || [ $? != 127 ]' |
        jq -Rsc 'split("@nactor-end@\n")[:-1][] | split("\n@nactor-status@") as [$body, $tail] |
            ($tail | split(" ")) as [$status, $md5, $url] | {status: ($status[:3] | tonumber), $md5, $url, body: ($body | fromjson? // $body)}'
}
curl_config() {
    TOKEN=$token jq -r 'def form: to_entries | map("\(.key)=\(.value | if type == "string" then . else tojson end | @uri)") | join("&");
        "next", "silent", "globoff", "noproxy *", "max-time \(.timeout // 60)", "request \(.method // "GET")",
        (env.TOKEN | select(. != "") | "header \"Authorization: Bearer \(.)\""),
        "url \"http://\(.host // "localhost"):8848/nacos\(.path)?\(.query // {} | form)\"",
        (.parallel // empty | "parallel"), (.form // empty | "data \(form | tojson)"),
        (.body // empty | "header \"Content-Type: application/json\"", "data \(tojson | tojson)"),
        "write-out \"\\n@nactor-status@%{http_code} %header{content-md5} %{url_effective}@nactor-end@\\n\""' | sed 1d
}

# fetch is like request, but prints the bodies, and fails if a request does.
fetch() {
    request | jq -sc '(.[] | select(.status != 200) | (if .status == 0 then "no response" else "status \(.status)" end) as $got |
        "Error: a request to \(.url | sub("[?].*"; "")) got \($got). \(.body)\n" | halt_error(1)), .[].body'
}

# dump KIND prints Nactor's objects of a kind.
dump() {
    nactor backup data/replace-nacos.gz --only "$1" >/dev/null
    kube exec "$via" -c nactor -- sh -c 'gzip -dc data/replace-nacos.gz && rm data/replace-nacos.gz' |
        jq -c '.service // .configuration // .switch // empty'
}

JQ='def key: {namespaceId: .namespace, serviceName: "\(.group)@@\(.name)", groupName: .group};
    def address: {ip, port, clusterName};
    def catalog($cluster): {path: "/v1/ns/catalog/instances", query: (key + {clusterName: $cluster, pageNo: 1, pageSize: 1000000, withOverrides: true})};'

# all_services prints Nactor's services. A backup leaves out those that have only ephemeral instances.
all_services() {
    { dump services && echo '{"path": "/v1/ns/service/names"}' | fetch | jq -c '.services | to_entries[] | .key as $namespace |
        .value[] | split("@@") | {$namespace, group: .[0], name: (.[1:] | join("@@"))}'; } | jq -sc 'group_by([.namespace, .group, .name])[] | add'
}

# services prints them with all their instances in .listed.
services() {
    local all
    all=$(all_services)
    jq -c "$JQ"'catalog("")' <<<"$all" | request | jq -c --slurpfile all <(echo "$all") -n '[inputs] as $got | $all | to_entries[] |
        $got[.key] as $r | if $r.status == 0 or $r.status == 403 then error("cannot read the service \(.value.name)") else . end |
        .value + {listed: [$r.body.list?[]?]}'
}

# protection HOST prints what needs a login there.
protection() {
    jq -n --arg host "$1" '{$host, path: ("/v1/ns/instance/list", "/v3/admin/ns/service/list"), query: {serviceName: "a", pageNo: 1, pageSize: 1}}' |
        token='' request | jq -rs 'map(.status) | if .[0] == 403 then "everything" elif .[0] != 200 then "unknown" elif .[1] == 403 then "management" else "nothing" end'
}

# login_type HOST POD CONTAINER prints who checks passwords. Nacos reports that only since 2.2.1.
login_type() {
    local type
    type=$(jq -n --arg host "$1" '{$host, path: "/v1/console/server/state"}' | request | jq -r '.body.auth_system_type? // ""')
    [ -n "$type" ] || type=$(kube exec "$2" -c "$3" -- sh -c 'echo "$NACOS_AUTH_SYSTEM_TYPE"')
    tr '[:upper:]' '[:lower:]' <<<"${type:-nacos}"
}

ask_password() {
    [ -n "${NACTOR_PASSWORD:-}" ] || IFS= read -rsp "Password of $user: " NACTOR_PASSWORD || die "set NACTOR_PASSWORD to the password of $user"
    export NACTOR_PASSWORD
}

log_in() {
    [ "$(protection "$1")" != nothing ] || return 0
    ask_password
    token=$(jq -n --arg host "$1" --arg username "$user" '{$host, method: "POST", path: "/v1/auth/users/login", form: {$username, password: env.NACTOR_PASSWORD}}' |
        request | jq -r '.body.accessToken? // ""')
    [ -n "$token" ] || die "cannot log in at $1 as $user: set NACTOR_USER and NACTOR_PASSWORD to those of an administrator"
}

# The two servers.

pods() { kube get pods -l "$(kube get statefulset "$1" -o json | jq -r '.spec.selector.matchLabels | to_entries | map("\(.key)=\(.value)") | join(",")')" -o json; }
nacos_pods() { pods "$nacos" | jq -c --arg name "$nacos" '[.items[] | select(.metadata.ownerReferences[]?.name == $name)]'; }
to_ips() { jq -r '.status.podIP // empty | if contains(":") then "[\(.)]" else . end'; }
nacos_ips() { nacos_pods | jq '.[]' | to_ips; }
replicas() { kube get statefulset "$1" -o 'jsonpath={.spec.replicas}'; }
is_ready() { kube get statefulset "$1" -o json | jq -e '.spec.replicas > 0 and .status.readyReplicas == .spec.replicas and .status.observedGeneration == .metadata.generation' >/dev/null; }
shares_database() { kube get statefulset "$name" -o json | jq -e 'any(.spec.template.spec.containers[0].env[]; .name == "DB_URL")' >/dev/null; }
responds() { printf '{"host": "%s", "path": "/v1/ns/instance/list", "query": {"serviceName": "a"}}' "$@" | fetch >/dev/null; }
ready_pods() { pods "$1" | jq -c '.items[] | select(.metadata.deletionTimestamp == null and any(.status.conditions[]?; .type == "Ready" and .status == "True"))'; }
is_gone() { [ "$(nacos_pods)" = '[]' ]; }
container() { kube get statefulset "$nacos" -o json | jq -r '.spec.template.spec.containers | (map(select(.name == "nacos")) + .)[0].name'; }

# keeps_data: Nacos's data directory outlasts its pods.
keeps_data() {
    kube get statefulset "$nacos" -o json | jq -e --arg container "$(container)" '.spec |
        [(select(.persistentVolumeClaimRetentionPolicy | .whenScaled != "Delete" and .whenDeleted != "Delete") | .volumeClaimTemplates[]?.metadata.name),
            (.template.spec.volumes[]? | select(.emptyDir or .ephemeral | not) | .name)] as $lasting |
        any(.template.spec.containers[] | select(.name == $container) | .volumeMounts[]?;
            (.mountPath | rtrimstr("/") | IN("/home/nacos", "/home/nacos/data")) and (.name | IN($lasting[])))' >/dev/null
}

# A copy of the database has the same data, so only a write tells them apart.
check_database() {
    local probe status=0
    probe=$(jq -nc --arg content "$(openssl rand -hex 8)" '{path: "/v1/cs/configs", query: {dataId: "replace-nacos-probe", group: "NACTOR", $content}}')
    jq '.method = "POST"' <<<"$probe" | fetch >/dev/null
    (await 15 "Nacos to read what Nactor has written: both need the same database, so check database.url" reads_probe "$probe") || status=1
    jq '.method = "DELETE"' <<<"$probe" | fetch >/dev/null
    return $status
}
reads_probe() {
    jq --arg host "$(nacos_ips | sed -n 1p)" '.host = $host | .query.show = "all"' <<<"$1" | request | jq -e --argjson probe "$1" '.body.content? == $probe.query.content' >/dev/null
}

set_phase() {
    phase=$1
    kube create configmap "$nacos-replaced" --from-literal=phase="$phase" --from-literal=release="$release" \
        --from-literal=original="$state" --dry-run=client -o yaml | kube apply -f - >/dev/null
}

bridge_is() { nactor bridge status --json | jq -e "(.data // .) | if $1 then true else \"\(${2:-.problem} // \"\")\" | halt_error(1) end" >/dev/null; }
set_bridge() { nactor bridge start --force --merge-persistent --to "$(nacos_ips | sed 's|.*|http://&:8848|' | paste -sd, -)" ${token:+--user "$user"} "$@" >/dev/null; }
await_bridge() { await 300 "the bridge to connect" bridge_is '.on and .problem == null'; }
stop_bridge() { nactor bridge stop --force >/dev/null; }

# await_copied SECONDS local|remote ADVICE waits until the bridge has copied the changes that one side has by now.
await_copied() {
    : >"$tmp"
    await "$1" "the bridge to copy everything${3:-}" has_copied "$2"
}
verify() { jq -n --argjson syncFirst "${sync_first:-false}" '{method: "POST", path: "/v1/core/ops/bridge/verify", body: {selectedOnly: true, $syncFirst}, timeout: 900}' | fetch; }
has_copied() {
    local left
    left=$(verify |
        jq -c --arg side "$1" --slurpfile before "$tmp" '[.data.differences[] | select(.synced and (.kind == "persistent instance" or .state == "remote-only")) |
            select((.changed // $side) == $side and ($before == [] or (.name | IN($before[0][].name))))]') || return
    echo "$left" >"$tmp"
    jq -c '.[:5]' <<<"$left"
    [ "$left" = '[]' ]
}

# No push shows offline instances, so the bridge polls for them.
has_synced() {
    sync_first=true verify >/dev/null && bridge_is 'all(.differences[]?; .state != "unreadable" or .kind != "ephemeral instance")' .differences
}

# import_data KINDS FLAGS... leaves its report in $tmp. Exit code 6 also stands for what Nacos does not reveal.
import_data() {
    local out attempts=10 # a large service can take several, and a rerun of the switch would start afresh
    until out=$(nactor import --from "http://$(nacos_ips | sed -n 1p):8848" --overwrite --json --only "$@" 2>&1 >"$tmp") || [ $? = 6 ]; do
        [[ $out = *'to resume'* && $((--attempts)) -gt 0 ]] || die "cannot import from Nacos: $out"
    done
    jq -e '.rejected == []' "$tmp" >/dev/null || die "Nactor rejects some of Nacos's data. Change or delete it there: $(jq -r '.rejected | join("; ")' "$tmp")"
}

# check_health true|false. While both servers have connections, a 1.x client's heartbeats go now to one and now to the other.
check_health() { jq -n --arg value "$1" '{method: "PUT", path: "/v1/ns/operator/switches", query: {entry: "check", $value}}' | fetch >/dev/null; }

# agree WHAT ITEMS [RELOAD] reads arrays of requests, and repeats each until its responses have agreed on every item.
# An item needs to agree only once, because a busy service or config always differs. The command RELOAD precedes each round.
agree() {
    local left end=''
    left=$(cat)
    while [ -n "$left" ]; do
        [ -z "$end" ] || [ $SECONDS -lt "$end" ] || die "$1, such as $(jq -sc '.[:5] | map(.[0] | .query + {differing: .differing[:3]})' <<<"$left"). Repair that, and run this command again"
        ${3:-}
        left=$(jq -c '.[]' <<<"$left" | request | jq -nc --slurpfile left <(echo "$left") "def items: $2;"'
            [inputs] as $got | ($left[0] | length) as $n | $left | to_entries[] | $got[.key * $n:][:$n] as $responses | .value |
            if any($responses[]; .status | IN(0, 403, 503)) then . else
                ($responses | map([items] | unique[]) | group_by(.) | map(select(length < $n)[0])) as $now |
                .[0].differing |= (if . then . - (. - $now) else $now end) | select(.[0].differing != []) end')
        end=${end:-$((SECONDS + 180))} # the first round reads everything, which can take longer
        [ -z "$left" ] || sleep 1
    done
}

# compare_lists IPS [FIELDS] compares the ephemeral instances.
compare_lists() {
    all_services | jq -c --arg ips "$1" "$JQ"'select(.instances == null) | [{host: ("localhost", ($ips | split("\n")[])), path: "/v1/ns/instance/list", query: key}]' |
        agree "Nacos and Nactor list different instances" ".body.hosts?[]? | [.ip, .port] + ([], [${2:-}])"
}

# The bridge does not copy these. One may have changed since the import, or the imported pod may lag behind.
# Nacos deletes an empty service with its settings, and Nactor keeps it.
compare_settings() {
    services | jq -c --arg ips "$(nacos_ips)" "$JQ"'select(.listed != []) | [{host: ("localhost", ($ips | split("\n")[])), path: "/v1/ns/service", query: key}]' |
        agree "Nactor and a pod of Nacos have different service settings" \
            '.body | objects | {protectThreshold: (.protectThreshold // 0 | . * 1000 | round / 1000 | select(. > 0))}, (.metadata // {} | to_entries[])'
}

# The names.

# point nacos|nactor STATEFULSET waits for kube-proxy too, which reports no progress.
point() {
    set_selectors "$@"
    sleep 2
}

# set_selectors changes all Services that have a cluster IP.
set_selectors() {
    local service spec names pid pids=()
    names=$(jq -r --arg to "$1" --arg name "$name" '(.services[] | select(.spec.clusterIP != "None")), .aliases[] |
        if $to == "nactor" then .spec = {selector: {app: $name}} else . end |
        "\(.metadata.name) \([{op: "add", path: "/spec/selector", value: .spec.selector},
            {op: "add", path: "/spec/publishNotReadyAddresses", value: (.spec.publishNotReadyAddresses // false)}] | tojson)"' <<<"$state")
    while read -r service spec; do # at once, so that an interruption hardly ever splits them
        kube patch service "$service" --type=json -p "$spec" >/dev/null &
        pids+=($!)
    done <<<"$names"
    for pid in "${pids[@]}"; do wait "$pid"; done
    await 120 "the Services to lead to $2" leads_to "$2"
}

leads_to() {
    local names
    names=$(saved '[(.services[] | select(.spec.clusterIP != "None")), .aliases[] | .metadata.name] | join(",")')
    kube get endpointslices -l "kubernetes.io/service-name in ($names)" -o json | jq -e --arg pods "^$1-[0-9]+\$" '.items | group_by(.metadata.labels."kubernetes.io/service-name") |
        all([.[].endpoints[]? | .targetRef.name | test($pods)] | any and all)' >/dev/null
}

restore_headless() {
    local service
    for service in $(headless); do
        kube patch service "$service" -p "$(saved ".services[] | select(.metadata.name == \"$service\") | {spec: {selector: .spec.selector}}")" >/dev/null
    done
}
headless() { saved '.services[] | select(.spec.clusterIP == "None") | .metadata.name'; }
alias_ips() { saved '.aliases[].metadata.name' | while read -r alias; do kube get service "$alias" -o json; done | jq -s 'map({(.metadata.name | rtrimstr("-alias")): .spec.clusterIP}) | add // {}'; }

create_aliases() {
    local ip
    [ -n "$(headless)" ] || return 0
    saved '.aliases[]' | kube apply -f - >/dev/null
    for ip in $(alias_ips | jq -r '.[] | if contains(":") then "[\(.)]" else . end'); do await 120 "the alias at $ip to lead to Nacos" responds "$ip"; done
}

# Endpoints, not an EndpointSlice: kube-dns reads only those, and Kubernetes mirrors them for CoreDNS.
use_aliases() {
    local service ips
    ips=$(alias_ips)
    for service in $(headless); do
        kube patch service "$service" -p '{"spec": {"selector": null}}' >/dev/null
        jq --arg name "$service" --argjson ips "$ips" '.services[] | select(.metadata.name == $name) | {apiVersion: "v1", kind: "Endpoints", metadata: {$name},
            subsets: [{addresses: ($ips | to_entries | map({hostname: .key, ip: .value})), ports: (.spec.ports | map({name, port: .targetPort}))}]}' <<<"$state" >"$tmp"
        await 120 "the aliases in the Service $service" is_mirrored "$service"
        kube delete endpointslices -l "kubernetes.io/service-name=$service,endpointslice.kubernetes.io/managed-by=endpointslice-controller.k8s.io" >/dev/null
    done
}
is_mirrored() {
    kube replace -f "$tmp" &&
        kube get endpointslices -l "kubernetes.io/service-name=$1,endpointslice.kubernetes.io/managed-by=endpointslicemirroring-controller.k8s.io" -o json |
        jq -e --slurpfile want "$tmp" '([.items[].endpoints[]?.addresses[]] | sort) == ([$want[0].subsets[].addresses[].ip] | sort)'
}

# install

PUBLIC_KEY="Nactor rejects a publicly known token key, such as Nacos's default. Give Nacos a new one (NACOS_AUTH_TOKEN, from
openssl rand -base64 48), restart it and then the applications, and run the command install"

secret() { # NAME; reads an object of its values
    jq --arg name "$1" '{apiVersion: "v1", kind: "Secret", metadata: {$name}, stringData: .}' | kube apply --server-side -f - >/dev/null
}

# check_nacos refuses what the switch could not handle, or would lose. It sets version.
check_nacos() {
    local owner
    owner=$(kube get statefulset "$nacos" -o json | jq -r '.metadata.ownerReferences[0] // empty | "\(.kind)/\(.name)"')
    [ -z "$owner" ] || die "$owner manages $nacos, and would undo the switch. First run: kubectl -n $namespace delete $owner --cascade=orphan. Nothing was changed"
    is_ready "$nacos" || die "not all pods of $nacos are ready. Nothing was changed"
    version=$(kube exec "$nacos-0" -c "$(container)" -- sh -c 'curl -s -m 20 --noproxy "*" "$1" || wget -qO- -T 20 "$1" || true' - \
        http://127.0.0.1:8848/nacos/v1/console/server/state 2>/dev/null | jq -Rrs 'fromjson? | .version? // ""')
    [[ $version = 2.* && $version != 2.0.[01] && $version != 2.0.0-* ]] || die "this script needs a Nacos 2.x from 2.0.2 on, at port 8848 and the path /nacos, and $nacos-0 reports ${version:-no version there, like Nacos 3}.
Install Nactor's chart with storage of its own, and migrate with a bridge: docs/kubernetes-migration.md#other-versions. Nothing was changed"
}
check_storage() {
    keeps_data || [ "${ERASE_NACOS:-}" = true ] || die "Nacos's embedded storage has no persistent volume, so the switch would erase what an import cannot copy,
such as the config history. Export the configs in Nacos's console, and then set ERASE_NACOS=true. Nothing was changed"
}

check_unused() {
    local found
    found=$(kube get "statefulset/$name" "secret/$name-auth" "secret/$name-database" "pvc/data-$name-0" --ignore-not-found -o name
        kube get secrets,configmaps -l "owner=helm,name=$release" -o name)
    [ -z "$found" ] || die "the name $release is in use ($(paste -sd' ' - <<<"$found")): choose another with RELEASE. Nothing was changed"
}

install() {
    local env flags=(--set auth.allowPublic=true) secured key zone external=''
    [[ $phase =~ ^(installed|returned)?$ ]] || die "the switch has begun, so change Nactor with helm upgrade"
    [ -n "$phase" ] || check_unused
    check_nacos
    env=$(kube exec "$nacos-0" -c "$(container)" -- env | jq -Rn '[inputs | capture("^(?<key>[A-Z_]+)=(?<value>.*)")] | from_entries')
    secured=$(jq -r '.NACOS_AUTH_ENABLE // "" | ascii_downcase | select(. == "true")' <<<"$env")
    key=$(jq -r '.NACOS_AUTH_TOKEN // ""' <<<"$env")
    case $secured:$key in
    :*) ;;
    *: | *SecretKey0123456789* | *VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkw* | *ThisIsMyCustomSecretKey*) die "$PUBLIC_KEY. Nothing was changed" ;;
    esac
    if jq -e '.MYSQL_SERVICE_HOST and .EMBEDDED_STORAGE != "embedded"' <<<"$env" >/dev/null; then
        external=true
    else
        say "Nacos's variables name no database, so Nactor uses embedded storage unless you set database.url"
        [ -z "$secured" ] || user=nacos ask_password
        [ "${NACTOR_PASSWORD:-}" != nacos ] || die "Nactor rejects the password nacos: change it in Nacos and the applications first. Nothing was changed"
    fi
    set_phase "${phase:-installed}"
    echo '{}' >"$tmp"
    if [ -n "$external" ]; then
        jq '{username: .MYSQL_SERVICE_USER, password: .MYSQL_SERVICE_PASSWORD}' <<<"$env" | secret "$name-database"
        # Unless the URL names a zone, the database's times are in that of Nacos's pod, such as its image's Asia/Shanghai.
        zone=$(kube exec "$nacos-0" -c "$(container)" -- sh -c 'zone=${TZ:-$(readlink /etc/localtime)}; zone=${zone##*zoneinfo/}
            case $zone in [A-Z]*/*) [ ! -e "/usr/share/zoneinfo/$zone" ] || exec echo "$zone" ;; esac; date +%z')
        jq --arg existingSecret "$name-database" --arg zone "$zone" '{database: {$existingSecret, url: ("jdbc:mysql://\(.MYSQL_SERVICE_HOST):\(.MYSQL_SERVICE_PORT // 3306)/" +
            "\(.MYSQL_SERVICE_DB_NAME)?\(.MYSQL_SERVICE_DB_PARAM // "characterEncoding=utf8&useSSL=false")" |
            if test("serverTimezone=|connectionTimeZone=") then . else "\(.)&serverTimezone=\($zone | @uri)" end)}}' <<<"$env" >"$tmp"
        NACTOR_PASSWORD=$(openssl rand -hex 16) # unused, because the database has an administrator
    fi
    if [ -n "$secured" ]; then
        NACTOR_PASSWORD=$NACTOR_PASSWORD jq '{"token-key": .NACOS_AUTH_TOKEN, "admin-password": env.NACTOR_PASSWORD}' <<<"$env" | secret "$name-auth"
        flags=(--set "auth.existingSecret=$name-auth")
    fi
    kube get secret "$name" >/dev/null 2>&1 || openssl rand -hex 32 | jq -R '{"cluster-key": .}' | secret "$name"
    # Pods read Secrets only when they start.
    flags+=(--set-string "podAnnotations.nactor/secrets=$(kube get secret "$name" "$name-auth" "$name-database" --ignore-not-found -o json |
        jq -r '[(.items // [.])[].metadata.resourceVersion] | join("-")')")
    helm -n "$namespace" upgrade --install "$release" "$chart" -f "$tmp" "${flags[@]}" "$@" >/dev/null
    kube rollout status "statefulset/$name" --timeout=10m >/dev/null || die "the pods of $name are not ready. Repair that, and run this command again"
    say "Nactor is ready, and no application uses it yet. Next: $0 -n $namespace switch $nacos"
}

# switch

check() {
    local ip ours theirs
    is_ready "$name" || die "not all pods of $name are ready"
    check_nacos
    shares_database || check_storage
    ip=$(nacos_ips | sed -n 1p) && ours=$(protection localhost) && theirs=$(protection "$ip")
    [ "$theirs" != unknown ] || die "Nactor's pods cannot reach Nacos at http://$ip:8848/nacos"
    [ "$ours" = "$theirs" ] || die "Nacos requires a login for $theirs, and Nactor for $ours: make Nactor's the same, with auth or extraEnv in its chart (docs/authentication.md)"
    [ "${SKIP_PORT_9849:-}" = true ] || check_port_9849
    if [ "$theirs" != nothing ]; then
        ours=$(login_type localhost "$via" nactor) && theirs=$(login_type "$ip" "$nacos-0" "$(container)")
        [ "$ours" = "$theirs" ] || die "Nacos checks passwords with $theirs, and Nactor with $ours: make Nactor's the same, with extraEnv in its chart (docs/authentication.md)"
    fi
    check_image
    log_in "$ip"
    nactor bridge status >/dev/null 2>&1 ||
        die "Nactor rejects Nacos's token of $user. It needs Nacos's token key, and $user must be an administrator of both. $PUBLIC_KEY"
    if shares_database; then check_database; fi
    import_data "$(kinds)$(shares_database || echo ,configurations)" --dry-run
    jq -r '.omitted[], .notes[] | select(contains("changed switches") | not) | "   note: \(.)"' "$tmp" >&2
    [ "$phase" != nacos ] || return 0
    bridge_is '.on | not' 2>/dev/null || die "Nactor already runs a bridge: stop it first"
    [ "$phase" != installed ] || [ -z "$(services | jq '.listed[]')" ] || die "applications have registered with $name: until the switch, all must use Nacos"
    kube get services -o json >"$tmp"
    state=$(nacos_pods | jq -c --slurpfile all "$tmp" '. as $pods | [$all[0].items[] | select(.metadata.labels."nactor/alias" == null and .spec.selector != null) |
        select(.spec.selector as $s | any($pods[].metadata.labels; . + $s == .)) | {metadata: (.metadata | {name}), spec}] as $services |
        [$services[] | select(.spec.clusterIP == "None") | .spec.ports[].targetPort | numbers] as $ports |
        {replicas: length, $services, aliases: [.[].metadata.name | select($ports != []) | {apiVersion: "v1", kind: "Service",
            metadata: {name: "\(.)-alias", labels: {"nactor/alias": "true"}},
            spec: {selector: {"statefulset.kubernetes.io/pod-name": .}, publishNotReadyAddresses: true,
                ports: ($ports + [7848, 8848, 9848, 9849] | unique | map({name: "port-\(.)", port: .}))}}]}')
    [ "$(saved '.services | length')" != 0 ] || die "no Service selects the pods of $nacos"
    ip=$(kube get pods -o json | jq -r --arg name "$nacos" --argjson state "$state" '[.items[] | select(any(.metadata.ownerReferences[]?; .name == $name) | not) |
        .metadata.labels // {}] as $others | $state.services[] | select(.spec.selector as $s | any($others[]; . + $s == .)) | .metadata.name')
    [ -z "$ip" ] || die "these Services also select other pods than Nacos's, which would lose their traffic; narrow their selectors: $ip"
    ip=$(saved '.services[] | select(any(.spec.ports[].targetPort; type == "string")) | .metadata.name')
    [ -z "$ip" ] || die "give each targetPort as a number in these Services: $ip"
    ip=$(nacos_pods | jq -r --argjson state "$state" '.[0].spec | select(.subdomain | IN($state.services[] | select(.spec.clusterIP != "None").metadata.name)) | "\(.hostname).\(.subdomain)"')
    [ -z "$ip" ] || [ "${DROP_POD_NAMES:-}" = true ] ||
        die "${ip#*.} is not headless, so the switch would end names such as $ip. Once all applications use ${ip#*.}, set DROP_POD_NAMES=true. Nothing was changed"
}
check_image() { [[ $(nactor bridge --help) = *' fence '* ]] || die "Nactor's image is older than this script: install one of the same version"; }
check_port_9849() {
    # shellcheck disable=SC2046
    kube exec "$via" -c nactor -- sh -c 'for ip; do
        [ "$(curl -gs -m 5 --noproxy "*" -o /dev/null -w "%{num_connects}" "http://$ip:9849")" != 0 ] || exit; done' - $(nacos_ips) 2>/dev/null ||
        die "Nactor's pods cannot connect to Nacos's port 9849, without which changes during the move can be undone.
Allow those connections, or set SKIP_PORT_9849=true. No application has moved"
}
kinds() { if shares_database; then echo switches,services; else echo namespaces,users,permissions,switches,services; fi; }

# forget deletes Nactor's persistent instances and overrides. A bridge would copy that to Nacos, so none may run.
forget() {
    dump services | jq -c "$JQ"'key as $key | (.ephemeralOverrides[]? | {path: "/v1/ns/instance/override", query: ($key + address)}),
        (.instances[]? | {path: ("/v1/ns/instance/override", "/v1/ns/instance"), query: ($key + address + {ephemeral: false})}) | .method = "DELETE"' | fetch >/dev/null
}

# hidden_switches prints those that Nacos 2.1 has stored: its API reports the defaults.
hidden_switches() {
    [[ $version = 2.1.* ]] || { echo '{}' && return; }
    kube exec "$nacos-0" -c "$(container)" -- sh -c 'set -- /home/nacos/data/naming/data/*SWITCH_DOMAIN*; if [ -e "$1" ]; then cat "$1"; else echo {}; fi' |
        jq -c '.value // {} | del(.doubleWriteEnabled, .masters, .overriddenServerStatus)'
}
copy_hidden_switches() {
    local hidden
    hidden=$(hidden_switches)
    [ "$hidden" = '{}' ] || echo '{"path": "/v1/ns/operator/switches"}' | fetch |
        jq -c --argjson hidden "$hidden" '{method: "PUT", path: "/v1/ns/operator/switches", form: {entry: "batch", value: (. + $hidden)}}' | fetch >/dev/null
}

# No application uses Nactor yet, so each attempt starts afresh.
copy_data() {
    stop_bridge
    forget
    # An import does not reset settings, and a backup does not show the overrides of absent instances.
    all_services | jq -c "$JQ"'{method: "DELETE", path: "/v1/ns/service", query: key}' | request >/dev/null
    import_data "$(kinds)"
    copy_hidden_switches
    forget # the bridge could not tell which imported instances Nacos has deleted since
    if shares_database; then set_bridge --take-over --services '*'; else set_bridge --take-over; fi
    await_bridge
}

# These functions act on the Nacos pods at $hosts.
on_each_nacos() { jq -c --arg hosts "$hosts" '{host: ($hosts | split("\n")[])} + .'; }
# from_each_nacos PATH prints an object {host, body} for each.
from_each_nacos() {
    jq -n --arg path "$1" '{$path, timeout: 20}' | on_each_nacos | fetch |
        jq -sc --arg hosts "$hosts" 'to_entries[] | {host: ($hosts | split("\n"))[.key], body: .value}'
}

# Open connections go on sending registrations and heartbeats to Nacos. A 503 moves a connection to Nactor, but an SDK
# may have more of them than attempts. So a registration gets "100 Continue", waits until Nacos ends, and is retried.
HOLD='{healthCheckEnabled: false, limitedUrlMap: {"/nacos/v1/ns/instance?": 100, "/nacos/v1/ns/instance/beat": 503}}'
# Without pushes, Nacos's lists keep the instances of the clients that leave. The 423 reveals that state where switches are hidden.
FREEZE="$HOLD"' * {pushEnabled: false, limitedUrlMap: {"/nacos/v1/ns/operator/switches?frozen": 423}}'

# switch_requests SWITCHES reads each pod's current ones, and prints the requests that set these until a restart. Before 2.4.2,
# Nacos forgets such a switch when it gets the next, unless that comes in a batch. Later versions ignore a batch.
switch_requests() {
    jq -c --arg version "$(saved .version)" "($1)"' as $set | {host, method: "PUT", path: "/v1/ns/operator/switches", timeout: 5, query: ({debug: true} +
        if $version | test("^2\\.([0-3]\\.|4\\.[01])") then {entry: "batch", value: (.body + $set)} else $set | to_entries[] |
            {entry: (.key | sub("healthCheckEnabled"; "check")), value: (.value | objects |= (to_entries | map("\(.key):\(.value)") | join(",")))} end)}'
}

# clients prints the requests that send them away. A 2.x client fails requests while it replaces a broken
# connection, but not if it is sent away.
clients() {
    from_each_nacos /v2/core/loader/current | jq -sc '("naming", "config") as $module_name | .[] | .host as $host | .body[]?.metaInfo? |
        select(.labels.module == $module_name and (.version // "" | startswith("Nactor") | not)) |
        {$host, path: "/v2/core/loader/reloadClient", query: {connectionId}, parallel: true}'
}
send_away() {
    local left attempts=5
    while left=$(clients) || return; [ -n "$left" ]; do
        if [ $((attempts--)) = 0 ]; then
            echo "   note: $(wc -l <<<"$left") clients stay with Nacos until it ends" >&3
            break
        fi
        request <<<"$left" >/dev/null 2>&1 || true # the responses are interleaved
        sleep 1
    done
}

# From the change of the selectors until they have moved, consumers miss changes at Nactor. So prepare_move
# writes all requests to $tmp beforehand, and start_move sends them from a pod, which also outlasts this script.
prepare_move() {
    local switches hold=$HOLD
    hosts=$(ready_pods "$nacos" | to_ips) && switches=$(from_each_nacos /v1/ns/operator/switches) || return
    if is_frozen; then hold=$FREEZE; fi # by an earlier run, which a batch of hidden switches would undo
    { switch_requests "$hold" <<<"$switches" | jq -c '.step = "hold"' &&
        switch_requests "$FREEZE" <<<"$switches" | jq -c '.step = "freeze"' &&
        clients | jq -c '.step = "move"'; } >"$tmp"
}
is_frozen() {
    echo '{"path": "/v1/ns/operator/switches", "query": {"frozen": ""}, "timeout": 5}' | on_each_nacos | request |
        jq -se 'any(.status == 423 or .body.pushEnabled? == false)' >/dev/null
}
start_move() {
    local step
    { echo "$token" && for step in hold freeze move; do jq -c --arg step $step 'select(.step == $step)' "$tmp" | curl_config | sed "s/^/$step /"; done; } |
        kube exec -i "$via" -c nactor -- sh -c 'read -r t; c=$(cat)
            send() { printf "%s\n" "$c" | sed -n "s/^$1 //p" | curl -K - 2>/dev/null; }
            must() { out=$(send "$1"); if echo "$out" | grep ^@nactor-status@ | grep -qv "@200 "; then echo "$out" && exit 1; fi; }
            sleep 1 # for kube-proxy
            must hold
            NACTOR_TOKEN=$t target/nactor bridge fence overrides >/dev/null 2>&1 # /v2 passes the hold
            sleep 2 # for the last writes to reach the lists of all nodes
            must freeze
            send move >/dev/null || true'
}
fence() { nactor bridge fence all 2>&3; }
# Old requests could name a failed pod, or undo the freeze.
retry_move() { prepare_move && start_move; }

# in_nacos_pods SCRIPT FILTER... runs that in all at once, each with a filter of its output.
in_nacos_pods() {
    local pod container
    container=$(container)
    for pod in $(ready_pods "$nacos" | jq -r .metadata.name); do kube exec "$pod" -c "$container" -- sh -c "$1" 2>/dev/null | "${@:2}" & done | cat
}

# A frozen list keeps an instance that deregisters, and only Nacos's log shows that.
NAMING_LOG=/home/nacos/logs/naming-server.log
mark_log() { in_nacos_pods "wc -c <$NAMING_LOG >$NAMING_LOG.mark; : >$NAMING_LOG.kept" cat; }

# advance_mark [:PORT/PATH] skips the lines so far but for disconnects, and saves who gets the rest. A command must get
# no deregistration from before it has read the instances: it would end another one at that IP address.
advance_mark() {
    sleep 2 # for the other nodes to log it too
    in_nacos_pods "from=\$(cat $NAMING_LOG.mark); wc -c <$NAMING_LOG >$NAMING_LOG.mark; echo ${1:-} >$NAMING_LOG.target
        tail -c +\$from $NAMING_LOG | grep 'Client connection .* disconnect' >$NAMING_LOG.kept" cat
}

# send_log :PORT/PATH sends it from the mark on to a command in Nactor's pod. Nacos's pods do that alone, if they may connect.
send_log() {
    local follow="{ cat $NAMING_LOG.kept; timeout 300 tail -c +\$(cat $NAMING_LOG.mark) -F $NAMING_LOG; }" curl='curl -gs --noproxy "*" -H Expect:' url
    url=http://$(kube get pod "$via" -o json | to_ips)$1
    if [ -z "$(in_nacos_pods "$curl -m 2 -fd '' '$url' || echo blocked" cat)" ]; then
        in_nacos_pods "($follow | $curl -T - '$url') </dev/null >/dev/null 2>&1 &" cat
    else
        (exec >/dev/null 2>&1 && in_nacos_pods "$follow" whole_lines | kube exec -i "$via" -c nactor -- sh -c "$curl -T - 'http://localhost$1'") &
    fi
}
whole_lines() { jq -Rr --unbuffered 'select(test("Client (change|remove|connection)|non-exist client"))'; } # BusyBox's grep always buffers

# start_follow_log prints where that command accepts the log.
start_follow_log() {
    local line
    # shellcheck disable=SC2046
    line=$(kube exec -i "$via" -c nactor -- sh -c 'read -r t; { NACTOR_TOKEN=$t target/nactor bridge follow-log "$@" 2>&1 & } |
        while read -r line; do case $line in Warning*) echo "$line" >&2 ;; *) exec echo "$line" ;; esac; done' - $(ready_pods "$nacos" | to_ips | sed 's/$/:8848/') <<<"$token")
    echo "$line" && [[ $line = :* ]]
}

# running_follow_log does the same for the one of an interrupted run, which may have missed deregistrations since the freeze.
running_follow_log() {
    local log
    is_frozen && log=$(in_nacos_pods "cat $NAMING_LOG.target" cat | tail -n 1) && [ -n "$log" ] &&
        kube exec -i "$via" -c nactor -- curl -fs -m 5 --noproxy '*' -d '' "http://localhost$log" </dev/null 2>/dev/null && echo "$log"
}

# refresh_lists EPHEMERAL updates the frozen lists of all other services: Raft may be slow, and persistent writes over
# gRPC and /v2 pass the hold. Only a deletion does that, which a node refuses unless its list is empty.
# Before 2.1.1, it then lists the instances as ephemeral, which the bridge can correct only in a service that it knows.
refresh_lists() {
    local kinds deletions unknown=persistent
    runs_2x_logic || return 0
    [[ ! $(saved .version) =~ ^2\.(0\.|1\.0) ]] || unknown=skipped
    kinds=$(dump services | jq -sc --slurpfile ephemeral <(echo "$1") "$JQ"'def all_are($kind): map({(key | del(.groupName) | tojson): $kind}) | add;
            ($ephemeral | all_are("ephemeral")) + (map(select(.instances)) | all_are("persistent"))') &&
        deletions=$(from_each_nacos /v1/ns/service/names | jq -c --slurpfile kinds <(echo "$kinds") --arg unknown $unknown '.host as $host | .body | .services // ."META-INF/services" |
            to_entries[] | {namespaceId: .key, serviceName: .value[]} | select(($kinds[0][tojson] // $unknown) == "persistent") | {$host, method: "DELETE", path: "/v1/ns/service", query: .}') &&
        request <<<"$deletions" | jq -se 'all(.status | IN(0, 403, 503) | not)' >/dev/null
}

# Before 2.2, Nacos may run the 1.x logic, also after a restart of a pod, and that deletes a service with its instances.
# upgraded_containers TIMEOUT prints the IDs of its containers if none does. The request updates all lists, so it must
# precede the freeze.
upgraded_containers() {
    local ids
    [[ $version =~ ^2\.[01]\. ]] || { echo all && return; }
    ids=$(container_ids)
    nacos_ips | jq -Rc --argjson timeout "$1" '{host: ., path: "/v1/ns/upgrade/ops/metrics", $timeout}' | request |
        jq -rs --arg ids "$ids" 'if any and all(.body | tostring | test("upgraded += true")) then $ids else "none" end'
}
container_ids() { nacos_pods | jq -r '[.[].status.containerStatuses[]?.containerID] | join(" ")'; }
runs_2x_logic() { [ "$(saved .upgraded)" = all ] || [ "$(saved .upgraded)" = "$(container_ids)" ]; }

# empty_nacos EPHEMERAL moves the names and the clients, and copies their last changes. EPHEMERAL
# has the services with ephemeral instances.
empty_nacos() {
    local hosts log give_up="; if Nacos has failed, go on without its last changes: kubectl -n $namespace scale statefulset $nacos --replicas=0"
    nactor bridge fence prepare || true # Nacos may have failed; otherwise the fence warns
    if ! prepare_move 2>/dev/null; then
        point nactor "$name" # applications are better off there
        await 60 "Nacos to respond$give_up" prepare_move
        hosts=$(ready_pods "$nacos" | to_ips)
    fi
    if ! log=$(running_follow_log); then
        mark_log # it needs every disconnect of the clients that it reads
        log=$(start_follow_log) || die "cannot follow Nacos's log. Repair that, and run this command again. $log"
        advance_mark "$log"
    fi
    send_log "$log"
    say "moving the clients"
    set_selectors nactor "$name"
    if ! start_move >/dev/null 2>&1; then
        await 60 "Nacos to stop its pushes$give_up" retry_move
        hosts=$(ready_pods "$nacos" | to_ips)
    fi
    await 60 "Nacos to send its clients away$give_up" send_away 3>&2
    await 60 "Nacos to stop its writes$give_up" fence 3>&2
    await 60 "Nacos to update its lists$give_up" refresh_lists "$1"
    sync_first=true await_copied 60 remote "$give_up"
}

# A slow stop would push lists without the clients of the nodes that have stopped.
stop_nacos() {
    local pods
    pods=$(nacos_pods | jq -r '.[].metadata.name')
    kube scale statefulset "$nacos" --replicas=0 >/dev/null
    # shellcheck disable=SC2086
    [ -z "$pods" ] || kube delete pods $pods --grace-period=1 --ignore-not-found --wait=false >/dev/null
    await 120 "the pods of $nacos to end" is_gone
}

# An instance that has not come back in time has stopped, if another one of its service has come back.
await_applications() {
    local end
    say "waiting for the applications"
    end=$((SECONDS + 35 + $(services | jq -s '[0, (.[].listed[].metadata."preserved.heart.beat.interval" | tonumber? / 1000)] | [max, 90] | min | floor')))
    until bridge_is '.there == 0' 2>/dev/null || [ $SECONDS -ge $end ]; do sleep 1; done
    check_health "$(saved .healthCheckEnabled)"
    await 90 "these services to register; if they have stopped, run kubectl -n $namespace exec $via -- target/nactor bridge stop --force" bridge_is '.onlyThere == null' .onlyThere
    nactor bridge status --json | jq -r '(.data // .).remain[]? | "   note: dropping the instances of \(.) that have not registered"' >&2
    # A persistent instance must stay offline if it registers again.
    services | jq -c "$JQ"'key as $key | .listed[] | select(.ephemeral or .enabled or .override | not) |
        {method: "PATCH", path: "/v1/ns/instance", query: ($key + address + {ephemeral, enabled})}' | request >/dev/null # it may be gone
}

switch() {
    local began returning ephemeral hidden upgraded
    if [[ $phase =~ ^(installed|nacos|returned)$ ]]; then
        say "checking; nothing changes until that is done"
        check
        set_phase nacos
        repair_replicas || true # so that no client goes missing during the copy
        say "moving the names of the pods to aliases"
        create_aliases
        use_aliases
        began=$SECONDS
        say "copying the data"
        copy_data
        if [ -n "$(headless)" ]; then
            say "waiting $dns_wait s for DNS caches"
            sleep $((began + dns_wait > SECONDS ? began + dns_wait - SECONDS : 0))
        fi
        repair_replicas || true # nor in the next minutes
        await 900 "the bridge to sync" has_synced
        await_copied 900 remote
        compare_lists "$(nacos_ips | sed -n 1p)" # Nacos's own nodes and pushes can disagree on the rest
        compare_settings
        [ "${SKIP_PORT_9849:-}" = true ] || await 30 "Nactor to read Nacos's port 9849, without which it would undo what applications change during the switch.
Nacos still serves. Allow those connections, set SKIP_PORT_9849=true, or give up with the command back" bridge_is '.registrationsProblem == null' .registrationsProblem
        hidden=$(hidden_switches)
        upgraded=$(upgraded_containers 300)
        state=$(nacos_ips | sed -n 1p | jq -R '{host: ., path: "/v1/ns/operator/switches"}' | fetch |
            jq -c --argjson state "$state" --arg version "$version" --argjson hidden "$hidden" --arg upgraded "$upgraded" \
                '$state + (. + $hidden | {healthCheckEnabled, $version, $upgraded})')
        set_phase switching
    else
        log_in localhost
        if [ "$phase" = returning ]; then
            await_hand_over
            upgraded=$(version=$(saved .version) upgraded_containers 10) # Nacos may have failed
            state=$(jq -c --arg upgraded "$upgraded" '. + {$upgraded}' <<<"$state")
            set_phase switching
        fi
        returning=$(nactor bridge status --json | jq '(.data // .) | .on and (.takeOver | not)')
        if [ "$phase" = switching ] && [ "$returning" = true ]; then # the bridge is a rollback's
            set_bridge --take-over --services '*' || say "going on without the edits that were made in Nacos"
        fi
        use_aliases # an upgrade of Nacos's release restores its selectors
    fi
    say "switching"
    if [ "$phase" = switching ]; then
        if shares_database; then keep_reloading; fi
        check_health false
        ephemeral=$(services | jq -c 'select(any(.listed[]; .ephemeral)) | {namespace, group, name}')
    fi
    if [ "$phase" = switching ] && [ "$(replicas "$nacos")" != 0 ]; then empty_nacos "$ephemeral"; else point nactor "$name"; fi
    stop_nacos
    if [ "$phase" = switching ]; then await_applications; fi
    stop_bridge
    set_phase nactor
    say "Nactor serves. Do not upgrade, apply or uninstall Nacos's release or manifest. Next: $0 -n $namespace remove $nacos (or back)"
}

# back

# The services in Nacos's volumes are outdated, and would win against Nactor's.
clear_volumes() {
    keeps_data || return 0
    kube get statefulset "$nacos" -o json | jq --argjson n "$(saved .replicas)" --arg container "$(container)" '
        range($n) as $i | "\(.metadata.name)-\($i)" as $pod | (.spec.volumeClaimTemplates // []) as $claims |
        {apiVersion: "v1", kind: "Pod", metadata: {name: "\($pod)-clear", labels: {"nactor/clear": .metadata.name}}, spec: (.spec.template.spec |
            del(.initContainers, .affinity) | .restartPolicy = "Never" |
            .volumes += ($claims | map(.metadata.name | {name: ., persistentVolumeClaim: {claimName: "\(.)-\($pod)"}})) |
            .containers |= map(select(.name == $container) | {name, image, imagePullPolicy, volumeMounts, securityContext, resources,
                command: ["sh", "-ec", "cd /home/nacos/data; d=$(mktemp -d .replaced-XXXXXX); for f in *; do [ ! -e \"$f\" ] || mv \"$f\" $d; done"]}))}' >"$tmp"
    kube delete -f "$tmp" --ignore-not-found >/dev/null
    kube create -f "$tmp" >/dev/null
    await 600 "the pods that set aside the data in Nacos's volumes" succeeded
    kube delete -f "$tmp" >/dev/null
}
succeeded() { kube get pods -l "nactor/clear=$nacos" -o json | jq -e 'all(.items[]; .status.phase == "Succeeded")' >/dev/null; }

# write_hosts PEERS: while their names lead to Nactor, Nacos's pods find each other in their hosts files.
write_hosts() {
    local pod container status=0
    container=$(container)
    for pod in $(nacos_pods | jq -r '.[].metadata.name'); do
        kube exec "$pod" -c "$container" -- sh -ec 'domain=$(sed -n "s/^search \([^ ]*\).*/\1/p" /etc/resolv.conf)
            hosts=$(grep -v "# peer$" /etc/hosts; echo "$1" | while read -r ip name; do
                [ -z "$ip" ] || echo "$ip $name.$domain $name.$2.svc $name.$2 $name # peer"; done)
            [ "$hosts" = "$(cat /etc/hosts)" ] || echo "$hosts" >/etc/hosts' - "$1" "$namespace" || status=1
    done
    return $status
}
has_started() {
    local peers
    peers=$(nacos_pods | jq -r --arg names "$(headless)" '.[] | select(.status.podIP) | "\(.status.podIP) \(.metadata.name).\($names | split("\n")[])"')
    { [ -z "$peers" ] || write_hosts "$peers"; } && is_ready "$nacos" &&
        nacos_ips | jq -Rc '{host: ., path: "/v1/core/cluster/nodes"}' | fetch |
        jq -es --argjson n "$(saved .replicas)" 'length == $n and ($n == 1 or all(.data | map(select(.state == "UP")) | length == $n))' >/dev/null
}

has_loaded() {
    [ -z "$(in_nacos_pods "grep 'DISTRO-INIT. load snapshot' ${NAMING_LOG%/*}/protocol-distro.log | tail -n 1" grep -v 'snapshot data')" ]
}

# bridge_knows all|any: of Nacos's pods.
bridge_knows() { bridge_is ".handOver and ((.to | split(\",\")) as \$to | $(nacos_ips | jq -Rnc '[inputs | "http://\(.):8848"]') | $1(IN(\$to[])))" 2>/dev/null; }

# Pods of an earlier run that its bridge does not know have missed config changes.
delete_unknown_pods() {
    local known unknown
    known=$(nactor bridge status --json | jq -r '(.data // .) | select(.handOver).to')
    unknown=$(nacos_pods | jq -c --arg known "$known" '.[] | select(.status.podIP as $ip | $known | contains("//\($ip):") or contains("[\($ip)]") | not)')
    [ -z "$unknown" ] || kube delete -f - --ignore-not-found <<<"$unknown" >/dev/null
}

# To change the bridge registers every instance anew, so a rerun avoids that once applications use Nacos.
fill_nacos() {
    local needed=all
    if leads_to "$nacos"; then needed=any; fi
    { bridge_knows $needed && (await 30 "the bridge" bridge_is '.problem == null'); } 2>/dev/null || set_bridge --hand-over --services '*'
    await_bridge
}

# to_nacos reads requests, and sends them to one pod until all succeed.
to_nacos() {
    jq -c --arg host "$(nacos_ips | sed -n 1p)" '{$host} + .' >"$tmp"
    await 120 "Nacos to accept $1" fetch_file
}
fetch_file() { fetch <"$tmp" >/dev/null; }

# The bridge copies only instances. configured prints the services in use, with their settings as a query.
configured() {
    services | jq -c "$JQ"'select(.listed != []) | .configured = (.protectThreshold or .metadata or .selector or .clusters) |
        .query = key + {protectThreshold: (.protectThreshold // 0), metadata: (.metadata // {}),
            selector: (if .selector then {type: "label", expression: .selector} else {type: "none"} end)}'
}
CLUSTERS='(key as $key | .clusters[]? |
    {method: "PUT", path: "/v1/ns/cluster", query: ($key + {clusterName: .name, checkPort, useInstancePort4Check, healthChecker, metadata: (.metadata // {})})})'

# Before the instances, which the default check could mark unhealthy for good.
copy_health_checks() {
    local all
    all=$(configured | jq -c 'select(.instances and .clusters)')
    jq -c --arg host "$(nacos_ips | sed -n 1p)" '{$host, method: "POST", path: "/v1/ns/service", query}' <<<"$all" | request >/dev/null # may exist
    jq -c "$JQ$CLUSTERS" <<<"$all" | to_nacos "the health checks"
}

# copy_settings all|changed. The ConfigMap has the last copy's requests, because Nacos may have later edits of the others.
copy_settings() {
    local copied now
    copied=$(kube get configmap "$nacos-replaced" -o 'jsonpath={.data.settings}')
    [ -z "$copied" ] || copied=$(openssl base64 -d -A <<<"$copied" | gzip -d)
    now=$(configured | jq -c "$JQ"'{method: "PUT", path: "/v1/ns/service", query, default: (.configured | not)}, '"$CLUSTERS")
    jq -cn --arg which "$1" --slurpfile copied <(echo "$copied") 'def service: .query | .namespaceId + .serviceName;
        INDEX($copied[]; tojson) as $same | INDEX($copied[]; service) as $had | inputs |
        select(if .default then $had[service] else $which == "all" or ($same[tojson] | not) end)' <<<"$now" | to_nacos "the service settings"
    jq -c 'select(.default | not)' <<<"$now" | gzip | openssl base64 -A | jq -Rs '{data: {settings: .}}' >"$tmp"
    kube patch configmap "$nacos-replaced" --patch-file "$tmp" >/dev/null
}

copy_switches() {
    dump switches | jq -c '{entry, value: (if .entry == "pushVersion" then .value | split(",")[] else .value end), debug: false} |
        {method: "PUT", path: "/v1/ns/operator/switches", query: .}' | to_nacos "the switches"
}

# Some versions drop a client three minutes after it has connected.
repair_replicas() {
    # shellcheck disable=SC2046
    nactor upgrade repair-replicas $(nacos_ips | sed 's/$/:8848/') >/dev/null
}

# Mirrored instances do not count as here.
all_have_left() {
    local count='[.[].instances[]?] | length' before status after
    before=$(dump services | jq -s "$count") && status=$(nactor bridge status --json) && after=$(dump services | jq -s "$count") &&
        jq -e "(.data // .) | .problem == null and (.here // 0) <= ([$before, $after] | min)" <<<"$status" >/dev/null
}

# Nacos does not watch the database. Nactor notifies it of recent changes while the bridge runs, and this loads all others.
reload_configs() { jq -Rc '{host: ., method: "POST", path: "/v1/cs/ops/localCache"}' <<<"$ips" | fetch >/dev/null; }

# config_keys prints Nactor's configs as queries, except those that Nacos cannot serve over HTTP: it has stored
# what 3.x clients have created in the default namespace under the tenant "public".
config_keys() {
    local all
    all=$(dump configurations | jq -c 'select(.release == null) | {dataId, group, tenant: (.namespace // "")}')
    jq -c --arg host "$(head -n 1 <<<"$ips")" '{$host, path: "/v1/cs/configs", query: (. + {show: "all"})}' <<<"$all" | request |
        jq -c --slurpfile all <(echo "$all") -n '[inputs] as $got | $all | to_entries[] | $got[.key] as $r | .value |
            select(.tenant != "" or $r.status != 200 or $r.body != "")'
}
compare_configs() {
    config_keys | jq -c --arg ips "$ips" '. as $query | ($ips | split("\n")[]) as $host |
        [{$host, path: "/v1/cs/configs", query: ($query + {show: "all"}, $query)}, {path: "/v1/cs/configs", $query}]' |
        agree "Nacos serves other configs than its database or Nactor has" '(.body | objects | select(.dataId and .md5) | .md5) // .md5' reload_configs
}

# keep_reloading stands in for the notifications where they cannot arrive. It reloads every second from a pod of Nacos,
# for as long as $tmp.reload exists and this script runs, and then until the clients have moved without it.
keep_reloading() {
    : >"$tmp.reload"
    # shellcheck disable=SC2046
    { echo "$token" && while [ -e "$tmp.reload" ] && kill -0 $$; do sleep 1; done; } 2>/dev/null |
        kube exec -i "$nacos-0" -c "$(container)" -- sh -c 'read -r t; while kill -0 $$ && sleep 1; do for ip; do
            echo "header \"Authorization: Bearer $t\"" | curl -K - -gs -m 5 --noproxy "*" -X POST "http://$ip:8848/nacos/v1/cs/ops/localCache"; done; done >/dev/null 2>&1 &
            read -r _; sleep 20; kill $!' - $(nacos_ips) >/dev/null 2>&1 &
}

# Connections outlast a change of selector, so a command in the pod ends them. It gets a line once the names
# lead to Nacos. If this script is killed, the pod finishes what cannot wait for a rerun.
move_clients() {
    local status=0 balancers
    balancers=$(saved '[(.services[] | select(.spec.clusterIP != "None")), .aliases[] | .metadata.name as $name |
        .spec.ports[] | select((.targetPort // .port) == 8848) | "\($name):\(.port)"] | join(",")')
    : >"$tmp.ready"
    mark_log
    # shellcheck disable=SC2046,SC2094
    kube exec -i "$via" -c nactor -- sh -c 'read -r t; export NACTOR_TOKEN=$t; flag=$1; shift
        target/nactor bridge hand-over --log "$flag" "$@"; status=$?
        echo "header \"Authorization: Bearer $t\"" | curl -K - -s -o /dev/null -m 5 --noproxy "*" -X PUT "http://localhost:8848/nacos/v1/ns/operator/switches?entry=check&value=true"
        target/nactor upgrade repair-replicas "$@" >/dev/null 2>&1; exit $status' - --load-balancer="$balancers" $(nacos_ips | sed 's/$/:8848/') \
        < <(hand_over_input) >"$tmp.ready" || status=$?
    rm "$tmp.ready"
    [ $status = 0 ] || die "cannot move all clients to Nacos. Repair that, and run this command again"
}
hand_over_input() {
    local unready log
    echo "$token"
    until grep -qs ^Ready "$tmp.ready"; do [ -e "$tmp.ready" ] && kill -0 $$ 2>/dev/null || return 0; sleep 0.2; done
    log=$(head -n 1 "$tmp.ready") # a terminated script removes the file
    advance_mark
    send_log "$log"
    point nacos "$nacos"
    (echo) || true # in a rerun, the command may have finished without it
    say "moving the clients" || true # the terminal may be closed
    exec 2>/dev/null
    unready=$(pods "$name" | jq -r '.items[] | select(all(.status.conditions[]?; .type != "Ready" or .status != "True")) | .metadata.name') || true
    # shellcheck disable=SC2086
    [ -z "$unready" ] || kube delete pods $unready --wait=false >/dev/null || true # they may have connections, and not respond
}

# The command in the pod outlasts an interruption of this script.
await_hand_over() { await 120 "an earlier run to finish moving the clients" hand_over_has_ended; }
hand_over_has_ended() {
    local pod ready
    ready=$(ready_pods "$name") || return
    for pod in $(jq -r .metadata.name <<<"$ready"); do
        kube exec "$pod" -c nactor -- sh -c '! grep -qs "hand-ove[r]" /proc/[0-9]*/cmdline' 2>/dev/null ||
            { echo "To end it: kubectl -n $namespace delete pod $pod" && return 1; }
    done
}

# abandon goes back without a request to Nactor, like a restart of Nacos.
abandon() {
    kube scale statefulset "$name" --replicas=0 >/dev/null # its clients and its bridge must leave
    restore_headless
    # Only a restart ends the freeze and the fence.
    [ "$phase" != switching ] || is_gone || nacos_pods | jq '.[]' | kube delete -f - --ignore-not-found >/dev/null
    write_hosts '' 2>/dev/null || true # a pod that starts later has no such lines
    kube scale statefulset "$nacos" --replicas="$(saved .replicas)" >/dev/null
    await 900 "the pods of $nacos" is_ready "$nacos"
    point nacos "$nacos"
    set_phase returned
    say "Nacos serves, with the current configs. Check its persistent instances, overrides and service settings, which are old or missing. Nactor's stay in its volumes"
}

start_and_fill() {
    say "starting Nacos, which applications do not see yet"
    delete_unknown_pods
    kube scale statefulset "$nacos" --replicas="$(saved .replicas)" >/dev/null
    await 900 "the pods of $nacos to form a cluster" has_started
    # 30 or 60 s after its start, a node may load another's snapshot over its own instances. Its log may be elsewhere.
    sleep $((dns_wait / 2))
    (await 60 "the snapshots" has_loaded) 2>/dev/null || true
    say "copying the data"
    ips=$(nacos_ips)
    [ "${SKIP_PORT_9849:-}" = true ] || check_port_9849
    check_database
    copy_health_checks
    fill_nacos
    await_copied 900 local
    copy_settings all
    copy_switches
    compare_lists "$ips" '.weight + 0, (.metadata // {} | del(."nactor.bridge"))'
    compare_configs
    has_started || die "a pod of $nacos has restarted: run this command again"
}

back() {
    [[ ! $phase =~ ^(installed|returned)$ ]] || die "there is no switch of $nacos to undo"
    [ "$phase" = nacos ] || shares_database || die "Nacos cannot read Nactor's embedded storage: install it under other names, and use a bridge (docs/migration.md)"
    [ "${ABANDON_NACTOR:-}" != true ] || { abandon; return; }
    find_ready_pod ". To go back without its persistent instances and overrides, set ABANDON_NACTOR=true"
    check_image
    log_in localhost
    if [ "$phase" = returning ]; then await_hand_over; fi
    if [ "$phase" = returning ] && leads_to "$name"; then # no application uses Nacos yet, and its overrides may be outdated
        say "stopping Nacos, to fill it again"
        check_health "$(saved .healthCheckEnabled)"
        point nactor "$name" # the endpoints may lag behind the selectors
        stop_nacos
        set_phase nactor
    fi
    if [ "$phase" = switching ] || [ "$phase" = nactor ]; then
        if [ "$(replicas "$nacos")" != 0 ] || ! is_gone; then die "Nacos has pods: stop them first, with the command switch"; fi
        if [ "$phase" = switching ]; then await_applications; fi
        stop_bridge
        clear_volumes
        set_phase filling
    fi
    if [ "$phase" = filling ]; then
        start_and_fill
        set_phase returning
    elif [ "$phase" = returning ]; then # a pod of Nacos may have restarted since
        await 900 "the pods of $nacos to form a cluster" has_started
        fill_nacos
        await_copied 180 local
    fi
    if [ "$phase" = returning ]; then
        copy_settings changed
        say "switching; Ctrl-C is ignored until the clients have moved"
        ips=$(nacos_ips)
        trap '' INT HUP
        if [ "${SKIP_PORT_9849:-}" = true ] || ! bridge_knows all; then keep_reloading; fi
        check_health false
        move_clients
        rm -f "$tmp.reload"
        check_health true
        copy_settings changed
        trap - INT HUP
        [ -z "$(headless)" ] || write_hosts ''
        say "waiting for the applications"
        await 180 "applications to leave Nactor; none may use its own name" all_have_left
        [ "${SKIP_PORT_9849:-}" = true ] || await 60 "the repair of Nacos's replicas, without which it drops instances and overrides. Let Nactor
connect to its port 9849, or set SKIP_PORT_9849=true" repair_replicas
        await_copied 180 local
        compare_configs
        set_phase nacos
    fi
    stop_bridge
    restore_headless
    set_phase returned
    say "Nacos serves. You can switch again, or uninstall $release. Applications may be connected through the Services $nacos-N-alias, so keep those"
}

# remove

remove() {
    local old object force=()
    [[ $phase =~ ^(nactor|removing)$ ]] || die "Nactor has not replaced $nacos: finish the command switch first"
    if [ "$phase" = nactor ]; then
        [ "$(replicas "$nacos")" = 0 ] || die "$nacos has pods again: run the command switch"
        use_aliases
        point nactor "$name"
        set_phase removing
    fi
    if [ "$(saved '.owned')" != true ]; then
        old=$(kube get statefulset "$nacos" -o 'jsonpath={.metadata.annotations.meta\.helm\.sh/release-name}')
        for object in $(saved '(.services[], .aliases[]) | "service/\(.metadata.name)"') $(headless | sed 's|^|endpoints/|'); do
            kube label --overwrite "$object" app.kubernetes.io/managed-by=Helm >/dev/null
            kube annotate --overwrite "$object" "meta.helm.sh/release-name=$release" "meta.helm.sh/release-namespace=$namespace" helm.sh/resource-policy=keep >/dev/null
        done
        for object in $(saved '(.services[], .aliases[]).metadata.name'); do # Nactor's other ports are for its nodes only
            kube get service "$object" -o json | jq '.spec.ports |= (map(select(.targetPort | IN(8848, 9848))) as $kept | if $kept == [] then . else $kept end)' | kube replace -f - -o json
        done | jq -s --argjson pods "$(alias_ips)" '{aliases: {$pods, services: (map({(.metadata.name): {spec: (.spec | del(.selector)),
            annotations: (.metadata.annotations | with_entries(select(.key | test("helm.sh/|kubectl.kubernetes.io/|argoproj.io/") | not)))}}) | add)}}' >"$tmp"
        [[ $(helm upgrade --help) != *--force-conflicts* ]] || force=(--force-conflicts --server-side=true) # also for a release of Helm 3
        helm -n "$namespace" upgrade "$release" "$chart" --reuse-values -f "$tmp" ${force[@]+"${force[@]}"} "$@" >/dev/null 2> >(quiet)
        state=$(jq -c --arg old "$old" '{owned: true, $old}' <<<"$state")
        set_phase removing
    fi
    kube delete statefulset "$nacos" --ignore-not-found >/dev/null
    old=$(saved .old)
    if [ -n "$old" ] && helm -n "$namespace" get manifest "$old" >"$tmp" 2>/dev/null; then
        if [ "$(grep -cE '^kind: "?(StatefulSet|Deployment|DaemonSet|ReplicaSet|ReplicationController|CronJob)' "$tmp")" -gt 1 ]; then
            say "the release $old has other workloads, so it stays: take Nacos out of its chart before you upgrade it, and do not uninstall it"
        else
            kube delete secrets,configmaps -l "owner=helm,name=$old" >/dev/null
        fi
    fi
    kube delete configmap "$nacos-replaced" >/dev/null
    say "Nacos is removed; its volumes, ConfigMaps and Ingress stay. Add aliases to your values file, from: helm -n $namespace get values $release"
}

namespace=
if [ "${1:-}" = -n ] && [ $# -gt 1 ]; then namespace=$2 && shift 2; fi
[[ $# -ge 2 && $1 =~ ^(install|switch|back|remove)$ ]] || usage
[[ $# = 2 || $1 =~ ^(install|remove)$ ]] || usage
for program in kubectl helm jq openssl gzip; do command -v $program >/dev/null || die "$program is not installed"; done
[ -n "$namespace" ] || namespace=$(kubectl config view --minify -o 'jsonpath={..namespace}')
namespace=${namespace:-default} nacos=$2 user=${NACTOR_USER:-nacos} dns_wait=${DNS_WAIT:-70}
[[ $dns_wait =~ ^(0|[1-9][0-9]*)$ ]] || die "DNS_WAIT is not a number of seconds"
chart=$(dirname "$0")/../helm/nactor token='' tmp=$(mktemp)
trap 'rm -f "$tmp" "$tmp.reload" "$tmp.ready"' EXIT
state=$(kube get configmap "$nacos-replaced" --ignore-not-found -o 'jsonpath={.data}')
phase=$(saved '.phase // ""') release=$(saved '.release // ""') state=$(saved '.original // ""')
[ "${RELEASE:-$release}" = "${release:-${RELEASE:-}}" ] || die "$nacos is being replaced by the release $release: unset RELEASE"
release=${release:-${RELEASE:-nactor}}
[[ $release = *nactor* ]] && name=$release || name=$release-nactor
[ "$phase" = removing ] || kube get statefulset "$nacos" >/dev/null || die "name the StatefulSet of Nacos, and its namespace with -n"
[ "$phase" != removing ] || [ "$1" = remove ] || die "$nacos is partly removed: finish that with the command remove"
[ "$1" = install ] || [ -n "$phase" ] || die "Nactor is not installed beside $nacos: run the command install first"
[[ $1 =~ ^(install|back)$ ]] || find_ready_pod
"$1" "${@:3}"
