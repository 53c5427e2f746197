#!/usr/bin/env bash
# Operates the Helm chart and the manifest on a real API server with its StatefulSet controller.
# kubelet.py runs the pods. SCENES selects some of the scenes below. RELEASED names the binary that
# runs the last release's manifest; by default it is the current one.
# shellcheck source=test/deploy/lib.sh
. "$(dirname "$0")/lib.sh"
PATH=$PATH:$PWD/target/.helm/bin:$PWD/target/.kubernetes/bin
command -v kube-apiserver >/dev/null || skip "kube-apiserver is not installed; .ci/run installs it with micromamba"
need helm kubectl kube-controller-manager etcd python3 openssl setpriv
isolate
lan
cp -r deploy/helm/nactor "$work/chart"
cp deploy/kubernetes/nactor.yaml test/chart/testdata/released.yaml test/deploy/kubelet.py "$work"
install -D "$(command -v nactor)" "$work/images/next"
ln "$work/images/next" "$work/images/$(cat VERSION)"
install "${RELEASED:-$work/images/next}" "$work/images/$(grep -oP 'image: "?nactor:\K[^"]+' "$work/released.yaml")"
cd "$work"
export HOME=$work KUBECONFIG=$work/kubeconfig SSL_CERT_FILE=$work/tls.crt CURL_CA_BUNDLE=$work/tls.crt NO_PROXY='*' no_proxy='*'
echo 127.0.0.1 localhost >hosts
mount --bind hosts /etc/hosts

step "control plane"
openssl req -x509 -newkey rsa:2048 -nodes -days 365 -keyout tls.key -out tls.crt -subj /CN=nactor \
    -addext "subjectAltName=DNS:nactor.secure.svc,$(printf 'DNS:nactor-%d.nactor-nodes,' 0 1 2)IP:127.0.0.1" 2>openssl.out
echo "admin-token,admin,admin,system:masters" >tokens.csv
etcd --data-dir /run/etcd >etcd.out 2>&1 &
kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address=127.0.0.1 --advertise-address=10.0.0.254 \
    --tls-cert-file=tls.crt --tls-private-key-file=tls.key --token-auth-file=tokens.csv --service-cluster-ip-range=10.1.0.0/24 \
    --service-account-issuer=test --service-account-key-file=tls.key --service-account-signing-key-file=tls.key \
    --disable-admission-plugins=StorageObjectInUseProtection >apiserver.out 2>&1 &
{
    kubectl config set-cluster test --server=https://127.0.0.1:6443 --certificate-authority=tls.crt
    kubectl config set-credentials admin --token=admin-token
    kubectl config set-context test --cluster=test --user=admin
    kubectl config use-context test
} >/dev/null
eventually request -H 'Authorization: Bearer admin-token' https://127.0.0.1:6443/readyz
kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 \
    --controllers=statefulset-controller,serviceaccount-controller >controller.out 2>&1 &
python3 kubelet.py >kubelet.out 2>&1 &

at() { echo "nactor-$1.nactor-nodes:8848"; }
upgrade() { helm upgrade --install nactor ./chart --reuse-values "$@" >helm.out; }
rollback() { helm rollback nactor >helm.out; }
scale() { kubectl scale statefulset/nactor --replicas="$1" >/dev/null; }
pods() { kubectl get pod "${@/#/nactor-}" -o 'jsonpath={..uid}'; }
identities() { kubectl get statefulset,service,pvc -o 'jsonpath={.items[*].metadata.uid} {.items[*].spec.clusterIP}'; }
exec_in() { nsenter --target "$(cat "nactor-$1.pid")" --net --mount --wdns=/home/nacos "${@:2}"; }

# has PODS READY UPDATED: the StatefulSet's status is current, and has these counts.
has() {
    local generation observed all ready updated
    IFS=, read -r generation observed all ready updated < <(kubectl get statefulset/nactor -o \
        'jsonpath={.metadata.generation},{.status.observedGeneration},{.status.replicas},{.status.readyReplicas},{.status.updatedReplicas}{"\n"}')
    [ "$generation $all ${ready:-0} ${updated:-0}" = "$observed $*" ] || { sleep 0.5 && false; }
}

# members N: the cluster has N members, which are all up.
members() {
    local list
    list=$(exec_in 0 curl -sf localhost:8848/nacos/v1/core/cluster/nodes | grep -o '"state":"[A-Z]*"')
    echo "$list"
    [ "$(grep -c . <<<"$list") $(grep -c UP <<<"$list")" = "$1 $1" ]
}

# settled N: N pods are up to date and ready, and serve the config of keep. From here on, they must keep their quorum.
settled() {
    local i
    eventually has "$1" "$1" "$1"
    for ((i = 0; i < $1; i++)); do eventually serves "$(at $i)" kept; done
    eventually members "$1"
    touch quorum
}
keep() {
    eventually has "$1" "$1" "$1"
    eventually publish "$(at 0)" kept
    settled "$1"
}

# wipe N: replaces a pod and its volume.
wipe() {
    kubectl delete "pvc/data-nactor-$1" "pod/nactor-$1"
    eventually serves "$(at "$1")" kept
} >/dev/null

scene_manifest() {
    kubectl apply -f released.yaml >/dev/null
    keep 3
    before=$(identities)
    kubectl apply -f nactor.yaml >/dev/null
    settled 3
    step "  the chart takes over"
    helm install nactor ./chart --take-ownership --force-conflicts >helm.out
    settled 3
    [ "$(identities)" = "$before" ]
}

scene_scaling() {
    upgrade --set replicas=1
    keep 1
    step "  one pod is upgraded"
    rm quorum
    upgrade --set image.tag=next
    settled 1
    before=$(pods 0)
    step "  out to three, by kubectl"
    scale 3
    settled 3
    [ "$(pods 0)" = "$before" ]
    step "  pod 0 is wiped, while the chart still has one replica"
    wipe 0
    settled 3
    before=$(pods 0 1 2)
    step "  out to five, in to three"
    upgrade --set replicas=5 --force-conflicts
    settled 5
    rejects 'without a quorum' upgrade --set replicas=2
    rejects 'upgrade of its own' upgrade --set replicas=3,image.tag=
    upgrade --set replicas=3
    settled 3
    step "  out to four on an old volume, and a rollback"
    upgrade --set replicas=4
    settled 4
    rollback
    settled 3
    [ "$(pods 0 1 2)" = "$before" ]
    step "  an upgrade right after scaling in"
    upgrade --set replicas=5
    settled 5
    upgrade --set image.tag=
    settled 5
    upgrade --set replicas=3
    upgrade --set image.tag=next
    settled 3
    step "  a rollback of both the size and the image"
    upgrade --set replicas=4,image.tag=
    settled 4
    rollback
    settled 3
    step "  to zero and back"
    rm quorum
    scale 0
    eventually has 0 0 0
    rejects 'scaled to zero' upgrade --set replicas=2 --force-conflicts
    upgrade --set image.tag= --force-conflicts
    settled 3
}

scene_faults() {
    upgrade
    keep 3
    step "  an upgrade while a pod is down"
    touch nactor-0.down
    eventually has 3 2 3
    before=$(pods 0 1 2)
    upgrade # restarts nothing
    rejects 'not ready: nactor-0' upgrade --set image.tag=next
    rejects 'not ready: nactor-0' upgrade --set replicas=2
    [ "$(pods 0 1 2)" = "$before" ]
    step "  the override"
    upgrade --set "image.tag=next,$(grep -o 'skipQuorumCheck=[0-9]*' rejected.out)"
    eventually has 3 1 1
    rm quorum
    eventually has 3 2 3
    rejects 'not ready: nactor-0' upgrade --set image.tag= # it has not stuck
    rm nactor-0.down
    settled 3
    step "  a broken image is rolled back, or replaced"
    for repair in rollback 'upgrade --set image.tag='; do
        upgrade --set image.tag=broken
        eventually has 3 2 1
        $repair
        settled 3
    done
    step "  wiped pods"
    for i in 0 2; do
        wipe $i
        settled 3
    done
    step "  a wiped pod waits while the others are down"
    rm quorum
    touch nactor-{1,2}.down
    kubectl delete pvc/data-nactor-0 pod/nactor-{0,1,2} >/dev/null
    eventually sh -c "curl -s $(at 0)/nacos/v1/console/health/readiness | grep 'found 1 of 3'"
    rm nactor-{1,2}.down
    settled 3
}

# The procedures of docs/kubernetes.md.
scene_recovery() {
    upgrade --set replicas=1
    keep 1
    upgrade --set replicas=3
    settled 3
    step "  a rollback from three pods to one is undone"
    rm quorum
    rollback
    kubectl wait --for=delete pod/nactor-{1,2} --timeout=3m >/dev/null
    rejects 503 publish "$(at 0)" kept
    rollback
    settled 3
    step "  down to one pod"
    upgrade --set replicas=2
    eventually has 2 2 2
    eventually exec_in 1 nactor members remove "$(at 2)" --yes
    exec_in 1 nactor members remove "$(at 1)" --yes >remove.out
    rejects 'without a quorum' upgrade --set replicas=1
    upgrade --set "replicas=1,$(grep -o 'skipQuorumCheck=[0-9]*' rejected.out)"
    kubectl delete pvc/data-nactor-{1,2} >/dev/null
    keep 1
    upgrade --set replicas=3
    settled 3
}

scene_secure() {
    password=$(openssl rand -hex 12)
    kubectl create secret generic nactor-auth --from-literal=token-key="$(openssl rand -base64 32)" --from-literal=admin-password="$password" >/dev/null
    kubectl create secret tls nactor-tls --cert=tls.crt --key=tls.key >/dev/null
    upgrade --set auth.existingSecret=nactor-auth,tls.existingSecret=nactor-tls
    eventually has 3 3 3
    helm get all nactor >release.txt
    if grep -F -e "$password" -e "$NACTOR_CLUSTER_KEY" release.txt; then fail "the release has a secret"; fi
    config='nacos/v1/cs/configs?dataId=a&group=g'
    eventually login
    eventually request "https://$(at 1)/$config&accessToken=$token" -d content=secured
    for i in 0 1 2; do
        eventually has_config $i
        rejects 403 request "https://$(at $i)/$config"
        rejects 400 ready "http://$(at $i)"
        openssl s_client -connect "nactor-$i.nactor-nodes:9848" -alpn h2 -verify_return_error -CAfile tls.crt </dev/null >grpc.out 2>&1
        request --connect-to "::nactor-$i.nactor-nodes:" https://nactor.secure.svc:8848/nacos/actuator/prometheus >metrics.txt
        grep -q nactor_store_writable metrics.txt
    done
    step "  an upgrade keeps the audit log"
    rejects 'keep that mode' upgrade --set mode=standalone
    upgrade --set image.tag=next,tls.allowPlaintext=true
    eventually has 3 3 3
    for i in 0 1 2; do
        eventually has_config $i
        ready "http://$(at $i)"
    done
    exec_in 1 grep -q dataId=a logs/audit.log
    NACTOR_TOKEN=$token eventually nactor doctor --server "https://$(at 0)"
    NACTOR_TOKEN=$token nactor events --server "https://$(at 0)" >events.out 2>&1
    if grep '[^.]nactor-nodes' events.out; then fail "the Service is taken for a node"; fi
}
login() { token=$(request "https://$(at 0)/nacos/v1/auth/login" -d "username=nacos&password=$password" | grep -oP '"accessToken":"\K[^"]+'); }
has_config() { [ "$(request "https://$(at "$1")/$config&accessToken=$token")" = secured ]; }

scene_standalone() {
    upgrade --set mode=standalone
    keep 1
}

for scene in ${SCENES:-manifest scaling faults recovery secure standalone}; do
    step "$scene"
    {
        kubectl create namespace "$scene"
        kubectl label namespace "$scene" pod-security.kubernetes.io/enforce=restricted
        kubectl config set-context --current --namespace="$scene"
        kubectl create secret generic nactor --from-literal=cluster-key="$NACTOR_CLUSTER_KEY"
    } >/dev/null
    eventually kubectl get serviceaccount default
    "scene_$scene"
    if [ -z "${RELEASED:-}" ] && grep '^Warning' "$scene"-*.out; then fail "a server warns about its environment"; fi
    rm -f quorum "$scene"-*.out
    scale 0
    eventually has 0 0 0
done
