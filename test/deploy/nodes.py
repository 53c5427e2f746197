"""Prints each node of a compose file or Kubernetes manifest as a line of shell arguments.

A line has the node's name, its DNS names, the owner and mode of a new volume ("-" if they are the
image's), the mount points, the HTTP probes, and the options of podman run.
"""
import os
import re
import shlex
import sys

import yaml


def compose(path):
    for name, service in yaml.safe_load(open(path))["services"].items():
        options = ["--hostname=" + service["hostname"]]
        for key, value in service["environment"].items():
            value = re.sub(r"\$\{(\w+)[^}]*\}", lambda m: os.environ[m[1]], value)
            options.append(f"--env={key}={value}")
        mounts = " ".join(v.split(":")[1] for v in service["volumes"])
        yield name, name, "-", mounts, "", *options, service["image"]


def kubernetes(path):
    (stateful,) = (d for d in yaml.safe_load_all(open(path)) if d["kind"] == "StatefulSet")
    pod = stateful["spec"]["template"]["spec"]
    (container,) = pod["containers"]
    security = pod["securityContext"] | container["securityContext"]
    options = ["--user={runAsUser}:{runAsGroup}".format(**security), f"--group-add={security['fsGroup']}"]
    options += ["--cap-drop=" + c for c in security["capabilities"]["drop"]]
    if security["readOnlyRootFilesystem"]:
        options += ["--read-only", "--read-only-tmpfs=false"]
    if not security["allowPrivilegeEscalation"]:
        options.append("--security-opt=no-new-privileges")
    # The kubelet describes each service in variables, which look like settings if it is named nactor.
    options += ["--env=NACTOR_SERVICE_HOST=10.0.0.100", "--env=NACTOR_PORT=tcp://10.0.0.100:8848"] * pod.get("enableServiceLinks", True)
    ports = {p["name"]: p["containerPort"] for p in container["ports"]}
    gets = (container[p + "Probe"]["httpGet"] for p in ("startup", "liveness", "readiness"))
    probes = " ".join(f"{ports[g['port']]}{g['path']}" for g in gets)
    mounts = " ".join(m["mountPath"] for m in container["volumeMounts"])
    for i in range(stateful["spec"]["replicas"]):
        name = f"{stateful['metadata']['name']}-{i}"
        dns = "{0}.{1} {1}".format(name, stateful["spec"]["serviceName"])
        # A secret comes from this process's environment.
        given = os.environ | {"STATEFULSET_POD": name, "NACTOR_CLUSTER_BOOTSTRAP_EXPECT": str(stateful["spec"]["replicas"])}
        env = [f"--env={e['name']}={e.get('value') or given[e['name']]}".replace("$(STATEFULSET_POD)", name) for e in container["env"]]
        yield name, dns, f"0:{security['fsGroup']} 2775", mounts, probes, "--hostname=" + name, *options, *env, container["image"]


for node in (compose if sys.argv[1].endswith("compose.yaml") else kubernetes)(sys.argv[1]):
    print(shlex.join(node))
