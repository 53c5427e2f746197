"""Stands in for the kubelet and the cluster's DNS: runs each pod as a process, with a new address at each start.

In the current directory, images/TAG is the binary of an image; a pod without one never starts. A pod
is kept down while the file POD.down exists. While the file quorum exists, a pod starts only once the
running ones have accepted a write, so a rollout that loses the quorum hangs. POD.pid has the process.
"""
import base64
import itertools
import json
import os
import re
import ssl
import subprocess
import threading
import time
import traceback
import urllib.error
import urllib.request

TLS = ssl.create_default_context(cafile="tls.crt")
numbers, addresses, hosts_lock = itertools.count(1), {}, threading.Lock()


def api(path, method="GET", body=None):
    """Returns None if there is no such object."""
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    headers = {"Authorization": "Bearer admin-token", "Content-Type": kind}
    request = urllib.request.Request("https://127.0.0.1:6443/api/v1" + path, body and json.dumps(body).encode(), headers, method=method)
    try:
        return json.load(urllib.request.urlopen(request, context=TLS))
    except urllib.error.HTTPError as error:
        if error.code != 404:
            raise


def responds(url, data=None):
    try:
        return urllib.request.urlopen(url, data, timeout=3, context=TLS).status == 200
    except OSError:
        return False


def writable():
    return any(responds(f"http://{ip}:8848/nacos/v1/cs/configs", b"dataId=probe&group=g&content=a") for ip in list(addresses.values()))


def resolve(name, ip):
    """Points a pod's name and the headless Service at an address, or at none."""
    with hosts_lock, open("hosts", "r+") as hosts:
        addresses[name] = ip
        if not ip:
            del addresses[name]
        lines = [f"{a} {n}.nactor-nodes {n} nactor-nodes\n" for n, a in addresses.items()]
        hosts.write("".join(["127.0.0.1 localhost\n", *lines]).ljust(1000))  # never shorter, so never read half written


def shell(script, *args):
    subprocess.run(["sh", "-ec", script, "-", *map(str, args)], check=True)


class Pod:
    def __init__(self, pod):
        self.name, self.namespace = pod["metadata"]["name"], "/namespaces/" + pod["metadata"]["namespace"]
        self.path, self.spec = f"{self.namespace}/pods/{self.name}", pod["spec"]
        (self.container,) = self.spec["containers"]
        self.binary = os.path.abspath("images/" + self.container["image"].split(":")[1])
        self.number, self.process, self.ready = next(numbers), None, None

    def secret(self, name):
        return {key: base64.b64decode(value).decode() for key, value in api(f"{self.namespace}/secrets/{name}")["data"].items()}

    def environment(self):
        env = {}
        for variable in self.container["env"]:
            name, source = variable["name"], variable.get("valueFrom", {})
            if ref := source.get("secretKeyRef"):
                env[name] = self.secret(ref["name"])[ref["key"]]
            elif ref := source.get("configMapKeyRef"):
                if (found := api(f"{self.namespace}/configmaps/{ref['name']}")) or not ref.get("optional"):
                    env[name] = found["data"][ref["key"]]
            elif source:
                env[name] = {"metadata.name": self.name}[source["fieldRef"]["fieldPath"]]
            else:
                env[name] = re.sub(r"\$\((\w+)\)", lambda m: env[m[1]], variable["value"])
        return [f"{name}={value}" for name, value in env.items()]

    def volume(self, mount):
        (volume,) = (v for v in self.spec["volumes"] if v["name"] == mount["name"])
        owner = self.number
        if claim := volume.get("persistentVolumeClaim"):
            owner = api(f"{self.namespace}/persistentvolumeclaims/{claim['claimName']}")["metadata"]["uid"]
        root = os.path.abspath(f"volumes/{owner}-{mount['name']}")
        path = os.path.join(root, mount.get("subPath", ""))
        shell('install -d -g 10001 -m 2775 "$@"', root, path)
        if "secret" in volume:
            for key, value in self.secret(volume["secret"]["secretName"]).items():
                shell('printf %s "$2" | install -g 10001 -m 440 /dev/stdin "$1"', f"{path}/{key}", value)
        return path

    def start(self):
        if not os.path.exists(f"/run/netns/pod{self.number}"):
            shell("""ip netns add "pod$1"; ip link add "veth$1" master lan up type veth peer name eth0 netns "pod$1"
                ip -n "pod$1" addr add "10.0.0.$1/24" dev eth0; ip -n "pod$1" link set eth0 up; ip -n "pod$1" link set lo up""", self.number)
            resolve(self.name, f"10.0.0.{self.number}")
        mounts = [f"mount -m --bind {self.volume(m)} {m['mountPath']}" for m in self.container["volumeMounts"]]
        script = "; ".join([f"hostname {self.name}", "mount -t tmpfs tmpfs /home", *mounts, "cd /home/nacos", 'exec "$@"'])
        with open(f"{self.namespace.split('/')[2]}-{self.name}.out", "a") as out:
            self.process = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/pod{self.number}", "unshare", "--mount", "--uts", "sh", "-ec", script, "-",
                 "setpriv", "--reuid=10001", "--regid=10001", "--clear-groups", "env", "-i", *self.environment(), self.binary, "server"],
                stdout=out, stderr=out)
        with open(self.name + ".pid", "w") as pid:
            print(self.process.pid, file=pid)

    def sync(self):
        down, running = os.path.exists(self.name + ".down"), self.process and self.process.poll() is None
        if running and down:
            self.process.kill()
        elif not running and not down and os.path.exists(self.binary) and (not os.path.exists("quorum") or writable()):
            self.start()
        probe = self.container["readinessProbe"]["httpGet"]
        ready = bool(running) and responds(f"{probe['scheme'].lower()}://{self.name}.nactor-nodes:8848{probe['path']}")
        if ready != self.ready:
            api(self.path + "/status", "PATCH", {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": str(ready)}]}})
            self.ready = ready

    def run(self):
        api(self.path + "/binding", "POST", {"metadata": {"name": self.name}, "target": {"name": "node"}})
        while "deletionTimestamp" not in api(self.path)["metadata"]:
            self.sync()
            time.sleep(0.3)
        if self.process:
            self.process.terminate()
            self.process.wait()
            resolve(self.name, None)
            shell('ip link del "veth$1"; ip netns del "pod$1"', self.number)
        api(self.path, "DELETE", {"gracePeriodSeconds": 0})


def crash(args):
    traceback.print_exception(args.exc_value)
    os._exit(1)


threading.excepthook, seen = crash, set()
while True:
    for item in api("/pods")["items"]:
        if item["metadata"]["uid"] not in seen:
            seen.add(item["metadata"]["uid"])
            threading.Thread(target=Pod(item).run).start()
    time.sleep(0.3)
