#!/usr/bin/env bash
# A one-node Kubernetes with a real kubelet, containerd, kube-proxy and CoreDNS. It has namespaces of its own with no
# route out, and changes no kernel setting of the machine. It needs cgroup v1, and the programs that .ci/run installs.
#   lab.sh DIR up | down                   start, or stop and delete DIR/state
#   lab.sh DIR run COMMAND...              run kubectl, helm or anything else inside, with the cluster's DNS
#   lab.sh DIR nactor TAG BINARY           make the image nactor:TAG, laid out as deploy/Containerfile does
#   lab.sh DIR image NAME:TAG ROOT CONFIG  make an image of a small base and ROOT; CONFIG is its configuration, in JSON
set -euo pipefail
self=$(realpath "$0") dir=$(realpath "$1") verb=$2
shift 2
tools=${self%/test/deploy/*}/target/.kubernetes state=$dir/state
export PATH=$tools/bin:$tools/usr/bin:$PATH:$tools/../.helm/bin:/usr/sbin KUBECONFIG=$state/kubeconfig KUBECACHEDIR=$state/cache
export CONTAINERD_ADDRESS=/run/containerd/containerd.sock CONTAINERD_NAMESPACE=k8s.io
export HELM_CACHE_HOME=$state/helm HELM_CONFIG_HOME=$state/helm HELM_DATA_HOME=$state/helm
NODE=10.88.0.1 DNS=10.88.0.10

await() {
    for _ in $(seq 600); do
        if "$@" >/dev/null 2>&1; then return; fi
        sleep 0.5
    done
    echo "timed out: $*" >&2
    return 1
}
inside() { nsenter -t "$(cat "$state/init.pid")" -n -m -p -u -i -C --wd="$PWD" env -u HTTP_PROXY -u HTTPS_PROXY -u http_proxy -u https_proxy "$@"; }

# load NAME:TAG CONFIG LAYER...
load() (
    cd "$(mktemp -d -p "$state")"
    cp -l "${@:3}" .
    layers=("${@:3}") && layers=("${layers[@]##*/}")
    sha256sum "${layers[@]}" |
        jq -Rn --argjson config "$2" '{architecture: "amd64", os: "linux", $config, rootfs: {type: "layers", diff_ids: [inputs | "sha256:" + .[:64]]}}' >config.json
    jq -n --arg name "$1" '[{Config: "config.json", RepoTags: [$name], Layers: $ARGS.positional}]' --args "${layers[@]}" >manifest.json
    tar c ./* | inside ctr images import - >/dev/null
    rm -r "$PWD"
)

image() {
    tar c --numeric-owner -C "$2" -f "$state/layer-$$.tar" .
    load "$1" "$3" "$state/base.tar" "$state/layer-$$.tar"
    rm "$state/layer-$$.tar"
}

nactor() {
    local root
    root=$(mktemp -d -p "$state")
    chmod 755 "$root"
    mkdir -p "$root"/home/nacos/{target,conf,data,logs}
    cp "$2" "$root/home/nacos/target/nactor"
    chmod g+w "$root"/home/nacos/{data,logs}
    chown -R 10001:0 "$root/home/nacos"
    image "nactor:$1" "$root" '{"User": "10001:10001", "WorkingDir": "/home/nacos", "Env": ["PATH=/usr/bin"],
        "Entrypoint": ["/home/nacos/target/nactor"], "Cmd": ["server"]}'
    rm -r "$root"
}

# base_images makes the layer with bash, curl and BusyBox, and the pods' pause image.
base_images() {
    local root=$state/base program
    mkdir -p "$root"/{usr/bin,etc,tmp,root} "$state/pause"
    chmod 1777 "$root/tmp"
    ln -s usr/bin "$root/bin"
    cp -L /bin/bash /usr/bin/curl "$tools/bin/busybox" "$root/usr/bin"
    ldd /bin/bash /usr/bin/curl | grep -oP '\s\K/\S+' | sort -u | xargs cp -L --parents -t "$root"
    cp -L --parents /lib/x86_64-linux-gnu/lib{m.so.6,dl.so.2,pthread.so.0,rt.so.1,stdc++.so.6,gcc_s.so.1} "$root" # for a JVM
    for program in $("$tools/bin/busybox" --list); do [ -e "$root/usr/bin/$program" ] || ln -s busybox "$root/usr/bin/$program"; done
    echo 'root:x:0:0::/root:/bin/bash' >"$root/etc/passwd"
    echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
    tar c -C "$root" -f "$state/base.tar" .
    printf '#include <signal.h>\n#include <unistd.h>\nint main(){signal(SIGTERM,_exit);for(;;)pause();}' | gcc -static -xc -o "$state/pause/pause" -
    tar c -C "$state/pause" -f "$state/pause.tar" .
    load pause:1 '{"User": "65535", "Entrypoint": ["/pause"]}' "$state/pause.tar"
}

# Each volume is used once.
volumes() {
    echo '---
apiVersion: storage.k8s.io/v1
kind: StorageClass
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}'
    for i in $(seq 30); do
        mkdir "$state/volumes/$i"
        echo "---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: v$i}, spec: {storageClassName: local, capacity: {storage: 20Gi},
  accessModes: [ReadWriteOnce], local: {path: $state/volumes/$i},
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}}}"
    done
}

up() {
    local controller path parent group
    [ ! -e "$state" ] || { echo "run down first" >&2 && exit 2; }
    mkdir -p "$state"/{log,var-lib,var-log,cni,volumes}
    # Below the caller's own cgroups, whose limits therefore still apply.
    while IFS=: read -r _ controller path; do
        [ -n "$controller" ] || continue
        parent=/sys/fs/cgroup/${controller#name=}$path
        group=$(mktemp -d "$parent/nactor-lab-XXXXXX")
        echo "$group" >>"$state/cgroups"
        [ "$controller" != cpuset ] || for file in cpuset.cpus cpuset.mems; do cat "$parent/$file" >"$group/$file"; done
    done </proc/self/cgroup
    (
        while read -r group; do echo $BASHPID >"$group/cgroup.procs"; done <"$state/cgroups"
        exec setsid unshare --net --mount --pid --uts --ipc --cgroup --fork --mount-proc "$self" "$dir" init
    ) >"$state/log/init" 2>&1 </dev/null &
    await test -e "$state/started"
    pgrep -P $! >"$state/init.pid"
    await inside ctr version
    base_images
    await inside kubectl get node lab
    volumes | inside kubectl create -f - >/dev/null
    inside kubectl wait --for=condition=Ready node/lab --timeout=300s >/dev/null
    await inside kubectl get serviceaccount default
}

down() {
    local pid group
    if pid=$(cat "$state/init.pid" 2>/dev/null) && grep -qaF "$dir" "/proc/$pid/cmdline" 2>/dev/null; then
        kill -KILL "$pid" # its PID namespace ends with it
        await test ! -e "/proc/$pid"
    fi
    [ ! -f "$state/cgroups" ] || while read -r group; do
        [ ! -d "$group" ] || await find "$group" -depth -type d -delete
    done <"$state/cgroups"
    rm -rf "$state"
}

# isolate hides what the cluster's programs would otherwise change on the machine.
isolate() {
    local controllers controller setting file
    hostname lab
    mount --make-rshared / # unshare has made all mounts private, so this shares nothing with the machine
    ip link set lo up
    ip link add own up type veth peer name own-peer
    ip link set own-peer up
    ip addr add $NODE/32 dev own
    ip addr add $DNS/32 dev own
    ip route add 10.96.0.0/16 dev own     # and no default route
    echo 1 >/proc/sys/net/ipv4/ip_forward # of this network namespace
    controllers=$(cut -d: -f2 /proc/self/cgroup)
    umount -R /sys
    mount -t sysfs -o ro sysfs /sys
    mount -t tmpfs tmpfs /sys/fs/cgroup
    for controller in $controllers; do
        mount -m -t cgroup -o "${controller/name=/none,name=}" cgroup "/sys/fs/cgroup/${controller#name=}"
    done
    printf 'search default.svc.cluster.local\nnameserver %s\noptions ndots:5\n' $DNS >resolv.conf
    mount --bind resolv.conf /etc/resolv.conf
    mount -t tmpfs tmpfs /run
    mount --bind var-lib /var/lib
    mount --bind var-log /var/log
    mount --bind /dev/null /dev/kmsg
    [ ! -d /usr/libexec ] || mount -t tmpfs tmpfs /usr/libexec
    # Machine-wide kernel settings are read-only here. The kubelet sees files with the values that it wants.
    for setting in vm kernel fs; do mount --bind -o ro /proc/sys/$setting /proc/sys/$setting; done
    for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
        kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
        file=$(mktemp -p /run)
        echo "${setting#*=}" >"$file"
        [ ! -e "/proc/sys/${setting%=*}" ] || mount --bind -o ro "$file" "/proc/sys/${setting%=*}"
    done
}

configure() {
    local token
    token=$(openssl rand -hex 16)
    echo "$token,admin,admin,system:masters" >tokens
    openssl genrsa -out sa.key 2048
    openssl req -x509 -newkey rsa:2048 -nodes -keyout api.key -out api.crt -subj /CN=lab -addext "subjectAltName=IP:$NODE,IP:10.96.0.1"
    cat >kubeconfig <<END
apiVersion: v1
kind: Config
clusters: [{name: lab, cluster: {server: "https://$NODE:6443", certificate-authority: $state/api.crt}}]
users: [{name: lab, user: {token: $token}}]
contexts: [{name: lab, context: {cluster: lab, user: lab}}]
current-context: lab
END
    chmod 600 kubeconfig
    cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.btrfs"]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "docker.io/library/pause:1"
  restrict_oom_score_adj = true # no process of the lab is spared before the machine's others
  disable_apparmor = true
  cni = {bin_dir = "$tools/lib/cni", conf_dir = "$state/cni"}
END
    # Addresses are handed out in turn, so a new pod gets a new one.
    echo '{"cniVersion":"0.4.0","name":"lab","plugins":[{"type":"ptp","ipam":{"type":"host-local","subnet":"10.244.0.0/16","routes":[{"dst":"0.0.0.0/0"}]}}]}' >cni/lab.conflist
    cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
protectKernelDefaults: true
oomScoreAdj: $(cat /proc/self/oom_score_adj)
maxOpenFiles: $(ulimit -Hn)
makeIPTablesUtilChains: false
failSwapOn: false
clusterDNS: [$DNS]
clusterDomain: cluster.local
resolvConf: ""
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi}
END
    # The caching is kubeadm's default: 30 s, also for names that do not exist.
    cat >Corefile <<END
cluster.local in-addr.arpa {
  bind $DNS
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $state/kubeconfig lab
    pods insecure
    ttl 30
  }
  cache 30
  loadbalance
}
. {
  bind $DNS
  template ANY ANY {
    rcode NXDOMAIN
  }
}
END
}

start() { "$@" >"log/$1" 2>&1 & }

# init is PID 1 of the namespaces.
init() {
    cd "$state"
    isolate
    configure
    start containerd --config containerd.toml
    start etcd --data-dir /run/etcd
    start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $NODE --bind-address $NODE --service-cluster-ip-range 10.96.0.0/16 \
        --tls-cert-file api.crt --tls-private-key-file api.key --token-auth-file tokens --authorization-mode RBAC --kubelet-preferred-address-types InternalIP \
        --service-account-key-file sa.key --service-account-signing-key-file sa.key --service-account-issuer https://kubernetes.default.svc
    touch started
    await kubectl get --raw /readyz
    start kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --service-account-private-key-file sa.key --root-ca-file api.crt
    start kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0
    start kubelet --kubeconfig kubeconfig --config kubelet.yaml --node-ip $NODE
    start kube-proxy --kubeconfig kubeconfig --proxy-mode nftables --cluster-cidr 10.244.0.0/16 --oom-score-adj "$(cat /proc/self/oom_score_adj)" \
        --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
    start coredns -conf Corefile
    while :; do wait; sleep 1; done
}

case $verb in
run) inside "$@" ;;
up | down | nactor | image | init) "$verb" "$@" ;;
*) echo "unknown command $verb" >&2 && exit 2 ;;
esac
