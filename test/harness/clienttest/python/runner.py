"""The runner for the Nacos Python SDK: it executes JSON requests from stdin and
responds on stdout. See package clienttest for the protocol."""
import asyncio
import json
import logging
import sys
import time
import traceback
from importlib.metadata import version

from v2.nacos.common.client_config import TLSConfig
from v2.nacos import (BatchRegisterInstanceParam, ClientConfigBuilder, ConfigParam, DeregisterInstanceParam, GRPCConfig, ListInstanceParam,
                      ListServiceParam, NacosConfigService, NacosNamingService, RegisterInstanceParam, SubscribeServiceParam)

OUT = sys.stdout
sys.stdout = sys.stderr  # keep SDK output out of the protocol stream


def say(o):
    OUT.write(json.dumps(o) + "\n")
    OUT.flush()


def host(h):
    return {"ip": h.ip, "port": h.port, "cluster": h.clusterName, "weight": h.weight, "healthy": h.healthy, "enabled": h.enabled,
            "ephemeral": h.ephemeral, "instanceId": h.instanceId, "serviceName": h.serviceName, "metadata": h.metadata}


clients = {}
settings = {}  # of each client
configs = {}  # the clients for configurations, created on first use
making = asyncio.Lock()
listeners = {}  # client and service: listener callback


def instance(a, ip):
    return RegisterInstanceParam(ip=ip, port=a["port"], weight=a["weight"], enabled=a["enabled"], healthy=True, metadata=a.get("metadata") or {},
                                 cluster_name=a["cluster"], service_name=a["service"], group_name=a["group"], ephemeral=a["ephemeral"])


def done(ok):
    if not ok:
        raise RuntimeError("the server refused it")
    return {}


async def act(op, name, a):
    if op == "create":
        config = (ClientConfigBuilder().server_address(a["servers"]).namespace_id(a.get("namespace") or "public")
                  .log_dir(a["dir"]).cache_dir(a["dir"]).log_level(logging.WARNING).grpc_config(GRPCConfig(grpc_timeout=5000))
                  .username(a.get("user", "")).password(a.get("password", ""))
                  .tls_config(TLSConfig(enabled="ca" in a, appointed=True, ca_file=a.get("ca", ""),
                                        cert_file=a.get("cert", ""), key_file=a.get("key", ""))).build())
        config.update_cache_when_empty = True
        clients[name], settings[name] = await NacosNamingService.create_naming_service(config), config
        return {}
    c = clients[name]
    of = {"service_name": a["service"], "group_name": a["group"]}
    key = (name, a["group"], a["service"], tuple(a.get("clusters") or []))
    if op == "register":
        return done(await c.register_instance(instance(a, a["ip"])))
    if op == "batch":
        return done(await c.batch_register_instances(BatchRegisterInstanceParam(instances=[instance(a, ip) for ip in a["ips"]], **of)))
    if op == "deregister":
        return done(await c.deregister_instance(DeregisterInstanceParam(ip=a["ip"], port=a["port"], cluster_name=a["cluster"], ephemeral=a["ephemeral"], **of)))
    if op in ("list", "select"):
        found = await c.list_instances(ListInstanceParam(clusters=a.get("clusters") or [], subscribe=False, healthy_only=True if op == "select" else None, **of))
        return {"hosts": [host(h) for h in found]}
    if op == "subscribe":
        async def listener(hosts):
            say({"event": "push", "client": name, "service": a["service"], "group": a["group"], "hosts": [host(h) for h in hosts], "at": int(time.time() * 1000)})
        listeners[key] = SubscribeServiceParam(clusters=a.get("clusters") or [], subscribe_callback=listener, **of)
        await c.subscribe(listeners[key])
        return {}
    if op == "unsubscribe":
        await c.unsubscribe(listeners.pop(key))
        return {}
    if op == "services":
        return {"services": (await c.list_services(ListServiceParam(namespace_id=c.namespace_id, group_name=a["group"], page_no=1, page_size=1000))).services}
    if op == "close":
        await c.shutdown()
        return {}
    return await act_on_config(op, name, a)


async def act_on_config(op, name, a):
    async with making:
        if name not in configs:
            configs[name] = await NacosConfigService.create_config_service(settings[name])
    c = configs[name]
    param = ConfigParam(data_id=a["service"], group=a["group"], content=a.get("text", ""))
    if op == "publishConfig":
        return done(await c.publish_config(param))
    if op == "removeConfig":
        return done(await c.remove_config(param))
    if op == "getConfig":
        return {"text": await c.get_config(param) or ""}
    if op == "listenConfig":
        async def listener(_tenant, _group, _id, text):
            say({"event": "config", "client": name, "service": a["service"], "group": a["group"], "text": text or "", "at": int(time.time() * 1000)})
        await c.add_listener(a["service"], a["group"], listener)
        return {}
    raise ValueError("no operation " + op)


async def answer(line):
    r = json.loads(line)
    try:
        ok = await act(r["op"], r["client"], r["args"])
        say({"id": r["id"], "ok": {"sdk": version("nacos-sdk-python"), **ok}})
    except Exception as e:
        traceback.print_exc()
        say({"id": r["id"], "error": str(e) or repr(e)})


async def main():
    reader = asyncio.StreamReader(limit=1 << 20)
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    tasks = set()  # a slow call must not block others
    while line := await reader.readline():
        task = asyncio.create_task(answer(line))
        tasks.add(task)
        task.add_done_callback(tasks.discard)


asyncio.run(main())
