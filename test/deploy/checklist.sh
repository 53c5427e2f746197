#!/usr/bin/env bash
# Follows docs/production.md, with the settings, commands and programs that it and its linked pages print.
# shellcheck source=test/deploy/lib.sh
. "$(dirname "$0")/lib.sh"
need nginx prometheus openssl go java mvn python3
source=$PWD sdks=$PWD/target/.checklist java_versions=(2.5.1 3.1.1)

# between PAGE FIRST LAST prints those lines of a page without their indent, and span PATTERN a piece of code of clients.md.
between() { sed -n "/$2/,/$3/p" "$source/docs/$1" | sed -E 's/^ {4}( {3}\b)?//'; }
program() { sed -n "/^\`\`\`$1/,/^\`\`\`\$/{/^\`/!p}" "$source/docs/clients.md"; }
span() { grep -oP "\`\K\Q$1\E[^\`]*" "$source/docs/clients.md"; }

if [ $$ != 1 ]; then
    step "build the clients"
    mkdir -p "$sdks/go"
    cp -r test/harness/clienttest/gorunner "$sdks"
    cp test/harness/clienttest/gosdk2/go.{mod,sum} "$sdks/go"
    program go | sed "s|NewClientConfig(|&$(span constant.WithUsername), $(span constant.WithTLS), |
        s|\"localhost\", 8848|\"nacos.example.com\", 8848, $(span constant.WithScheme)|" >"$sdks/go/main.go"
    go build -C "$sdks/go" -o client .
    program python | sed "s|\"localhost:8848\")|\"https://nacos.example.com:8848\")$(span .username)$(span .tls_config)|" >"$sdks/client.py"
    [ -d "$sdks/python" ] || python3 -m venv "$sdks/python"
    "$sdks/python/bin/pip" install -q --disable-pip-version-check "$(grep -o 'nacos-sdk-python==.*' docs/clients.md)" -c test/harness/clienttest/python/constraints.txt
    for version in "${java_versions[@]}"; do
        mvn -q -B -f test/harness/clienttest/java "-Dnacos.client.version=$version" "-DoutputDirectory=$sdks/java-$version" dependency:copy-dependencies
    done
fi
isolate
hosts
cd "$work"
export HOME=$work NO_PROXY='*' no_proxy='*'
unset NACTOR_CLUSTER_KEY
printf '127.0.0.1 localhost\n10.0.0.254 nacos.example.com %s\n' "$(hostname)" >hosts
mount --bind hosts /etc/hosts

step "3: a certificate from a private CA"
certificate() { openssl req -x509 -newkey rsa:2048 -nodes -keyout "$1.key" -out "$1.pem" -subj "/CN=$1" -days "${@:2}" 2>openssl.out; }
issue() { # issue DAYS DIRECTORY...
    certificate server "$1" -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE \
        -addext subjectAltName=DNS:nacos.example.com,IP:10.0.0.1,IP:10.0.0.2,IP:10.0.0.3
    for dir in "${@:2}"; do cp server.{pem,key} "$dir"; done
}
certificate ca 365 -addext keyUsage=critical,keyCertSign # Python requires it
certificate client 365
for i in 1 2 3; do
    mkdir -p $i/{conf,target}
    cp -r "$source/bin" $i
    cp "$source/target/nactor" $i/target
done
issue 90 {1,2,3}/conf
export SSL_CERT_FILE=$work/ca.pem CURL_CA_BUNDLE=$work/ca.pem

step "4 to 6: settings, start, users"
on() { (cd "$1" && nsenter --net="/run/netns/host$1" "${@:2}"); }
between production.md '(umask' '^ *EOF' | sed 's/^ *//' | on 1 sh
echo nactor.config.encryption=aes >>1/conf/application.properties # commands must not need gRPC for such configs
for i in 2 3; do cp -p 1/conf/application.properties $i/conf; done
for i in 1 2 3; do on $i sh bin/startup.sh -p embedded >$i.out 2>&1 & done
for i in 1 2 3; do wait -n; done
password=$(openssl rand -hex 12)
on 1 target/nactor user create nacos --admin <<<"$password" >commands.out
on 1 target/nactor login --user nacos <<<"$password" >commands.out
on 1 target/nactor user create orders --grant ':*:naming/*=rw' --grant ':*:config/*=r' <<<secret >commands.out

step "7: nginx"
for dir in /var/log/nginx /var/lib/nginx; do mount -t tmpfs tmpfs $dir; done
cp -a /etc/nginx nginx
mount --bind nginx /etc/nginx
cp "$source/deploy/nginx.conf" server.{pem,key} ca.pem /etc/nginx
grep '^    sed ' "$source/docs/load-balancer.md" | sh
nginx -g 'daemon off;' >nginx.out 2>&1 &
proxy=nacos.example.com:8848
eventually ready https://$proxy

step "the commands, through nginx and at a node"
# run COMMAND...: it works with https, and says so without.
run() {
    rejects "requires TLS: use https://$server" nactor "$@" --server "$server" <<<"$password"
    nactor "$@" --server "https://$server" >commands.out 2>&1 <<<"$password"
}
rollout() { grep -oPm1 '\b[0-9a-f]{8}\b' commands.out | head -1; }
echo 'greeting: hello' >orders.yaml
echo 'greeting: bye' >other.yaml
for server in $proxy 10.0.0.2:8848; do
    run login
    for command in ready members doctor events actors 'bridge status' 'upgrade status' 'service list' 'config list' 'config rollout list'; do
        read -ra words <<<"$command"
        run "${words[@]}"
    done
    run config put cipher-aes-secret orders.yaml --force
    run config put orders.yaml orders.yaml
    run config get orders.yaml
    run config history orders.yaml
    run config gray list orders.yaml
    run config propose orders.yaml other.yaml --reason test
    run config rollout reject "$(rollout)" --reason test
    run config pull "pulled-$server"
    run config diff orders.yaml
    run config apply "pulled-$server"
    run backup "$server.gz"
    run config delete cipher-aes-secret
    run restore "$server.gz"
    run import --from https://10.0.0.2:8848 --dry-run
    run user create guest
    run user password guest
    run user revoke-tokens guest
    run user delete guest
    request -o /dev/null "https://$server/nacos/v1/ns/instance?serviceName=s&ip=127.0.0.1&port=1&username=orders&password=secret" -X POST
    run service show s
    run instance offline s 127.0.0.1:1 --force
    run instance online s 127.0.0.1:1
done

step "7: clients"
cat >Client.java <<'JAVA'
import com.alibaba.nacos.api.NacosFactory;

public class Client {
    public static void main(String[] args) throws Exception {
        var server = new java.util.Properties();
        server.putAll(java.util.Map.of("serverAddr", args[0], "username", "orders", "password", "secret"));
        NacosFactory.createNamingService(server).registerInstance("orders", "127.0.0.1", 8080);
        System.out.println(NacosFactory.createConfigService(server).getConfig("orders.yaml", "DEFAULT_GROUP", 30000));
        System.exit(0);
    }
}
JAVA
greets() { env -u SSL_CERT_FILE timeout 120 "$@" >client.out 2>&1 && grep -q 'greeting: hello' client.out; }
greets "$sdks/go/client"
greets "$sdks/python/bin/python" "$sdks/client.py"
read -ra flags <<<"$(grep '^    -D' "$source/docs/clients.md" | tr '\n' ' ')"
addresses=("https://$proxy" "https://10.0.0.1:8848,https://10.0.0.2:8848,https://10.0.0.3:8848")
for i in 0 1; do
    greets java -XX:TieredStopAtLevel=1 "-Duser.home=$work/java-$i" "${flags[@]}" -cp "$sdks/java-${java_versions[i]}/*" Client.java "${addresses[i]}"
done

step "8: Prometheus and a backup"
cp "$source/deploy/monitoring/alerts.yaml" .
{
    echo 'global: {scrape_interval: 1s, evaluation_interval: 1s}'
    between monitoring.md rule_files targets
} >prometheus.yml
prometheus --config.file=prometheus.yml --storage.tsdb.path=tsdb --web.listen-address=127.0.0.1:9090 >prometheus.out 2>&1 &
holds() { request 127.0.0.1:9090/api/v1/query --data-urlencode "query=$1" | grep '"value"'; }
alerts='ALERTS{alertname="NactorCertificateExpires", alertstate="firing"}'
eventually holds "sum(up) == 3 and on() absent($alerts)"
on 1 target/nactor backup local.gz >commands.out 2>&1
on 1 target/nactor restore local.gz >commands.out 2>&1

step "the operations of the guides"
# examples PATTERN PAGE... prints the commands of those pages that match.
examples() { (cd "$source/docs" && grep -hE "^    .*$1" "${@:2}"); }
# operate runs the commands on its input on the first node's machine. Nacos's APIs report some errors only in the body.
operate() {
    local line found=
    while read -r line; do
        found=1
        on 1 bash -ec "${line/#curl /curl -sS --fail-with-body }" >commands.out 2>&1 </dev/null || fail "$line"
        if grep -E '^\{"code":([13-9]|2[0-9]{3})' commands.out; then fail "$line"; fi
    done
    [ "$found" ] || fail "the guides have no such commands"
}
examples 'curl .*nactor token' authentication.md clustering.md database.md event-reference.md operations.md zones.md | operate
examples 'nactor (events|members) ' troubleshooting.md events.md zones.md | operate
register() { request -o /dev/null "https://$proxy/nacos/v1/ns/instance?serviceName=orders&groupName=SHOP&ip=$1&port=8080&username=orders&password=secret" -X "${2:-POST}" \
    -d metadata=preserved.heart.beat.timeout=3600000,preserved.ip.delete.timeout=3600000; }
register 10.0.0.5
register 10.0.0.6
examples 'nactor (service|instance) ' service-discovery.md | operate

step "a kept drain outlasts its instances and a restart of all nodes"
on 1 target/nactor instance drain 10.0.0.5 >commands.out
register 10.0.0.5 DELETE
for i in 1 2 3; do on $i sh bin/shutdown.sh >$i.out 2>&1; done
for i in 1 2 3; do
    on $i sh bin/startup.sh -p embedded >$i.out 2>&1 &
    starts[i]=$!
done
for i in 1 2 3; do wait "${starts[i]}"; done
nactor service show orders -g SHOP --server https://10.0.0.2:8848 | grep '^10.0.0.5:8080 is not running, and its drain is kept until' >commands.out
on 1 target/nactor instance undrain 10.0.0.5 --wait 0 >commands.out

step "the crontab of the backup guide, without a saved login"
mount -t tmpfs tmpfs /srv
ln -s "$work/1" /srv/nacos
echo "$password" >/srv/nacos/conf/password
mapfile -t variables < <(examples 'NACTOR_[A-Z_]+=' backup.md | tr -d ' ')
job=$(examples '\* \* \*' backup.md | sed -E 's/^ *(\S+ +){5}//; s/\\%/%/g')
on 1 env -i PATH=/usr/bin:/bin SSL_CERT_FILE="$SSL_CERT_FILE" "${variables[@]}" sh -c "$job" >commands.out 2>&1
zgrep -q 'greeting: hello' 1/backup-*.gz
env HOME=/nonexistent "${variables[@]}" nactor restore 1/backup-*.gz --dry-run --server https://$proxy >commands.out 2>&1

step "9: doctor, and a debug archive with all nodes"
for i in 1 2 3; do
    on $i target/nactor login --user nacos <<<"$password" >commands.out
    on $i target/nactor doctor >doctor.out
    grep -q '^ok *certificate' doctor.out
    if grep -vE '^(ok| )|^note +open files' doctor.out; then fail "a finding is not ok"; fi
done
on 1 target/nactor debug --output ../debug.zip >commands.out 2>&1
[ "$(python3 -m zipfile -l debug.zip | grep -c metrics.txt)" = 3 ]

step "a certificate that expires is reported, until it is renewed"
issue 13 2/conf /etc/nginx
nginx -s reload 2>>nginx.out
warns() { nactor doctor --server https://$proxy | grep "^note *certificate *the certificate of $1 expires on"; }
overview() { request "https://10.0.0.1:8848/nacos/v1/console/troubles?username=nacos&password=$password" | grep -o '"nodeConditions":[^]]*'; }
shows() { overview | grep '"node":"10.0.0.2:8848","kind":"certificate"'; }
renewed() { overview && ! shows; }
eventually holds "count($alerts) == 1"
eventually warns 10.0.0.2:8848
eventually warns $proxy
eventually shows
issue 90 2/conf
eventually holds "absent($alerts)"
eventually renewed
