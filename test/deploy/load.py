"""Runs an application for each server name in the arguments, and prints its failed requests and wrong lists.

Like the Java client 1.x, each sends heartbeats, caches DNS, and makes three attempts. It keeps the token in $TOKEN.
The application N registers 127.0.0.1:N in the service orders. The file want has what that must list, as port=weight;
while it is missing, lists are not checked. Each round publishes a config, and prints a line once it has read a list.
Meanwhile it changes its persistent instances, and prints whether the server has exactly those. Like an SDK that
knows three servers, it does that over three connections in turn, which it keeps open.
"""
import http.client
import itertools
import json
import os
import socket
import sys
import threading
import time
import urllib.parse

DNS_CACHE = 10  # seconds, on top of the cluster's 30
# Java lists an instance beside the bridge's copy. The Nactor that simulates it lists only the copy, so that must not turn unhealthy.
TIMEOUTS = {"preserved.heart.beat.timeout": "30000", "preserved.ip.delete.timeout": "30000"}


def report(*words):
    os.write(1, f"{' '.join(map(str, words))} at {time.strftime('%T')}\n".encode())


class Application:
    def __init__(self, port, server):
        self.server, self.address, self.resolved = server, None, 0
        self.instance = {"serviceName": "DEFAULT_GROUP@@orders", "ip": "127.0.0.1", "port": port}
        self.fixed, self.step = {"serviceName": f"fixed-{port}", "ip": "127.0.0.1", "ephemeral": "false"}, 0
        self.pool = itertools.cycle([http.client.HTTPConnection(server, 8848, timeout=50) for _ in range(3)])

    def send(self, connection, method, url):
        """Like the JDK, it repeats a request whose connection the server has closed, and closes one after an error."""
        reused = connection.sock is not None
        if time.time() > self.resolved + DNS_CACHE:
            self.address, self.resolved = socket.gethostbyname(self.server), time.time()
        connection.host = self.address
        try:
            connection.request(method, url)
            response = connection.getresponse()
            body = response.read()
            if response.status != 200:
                raise OSError(f"{method} {url.split('?')[0]}: status {response.status}")
            return body
        except OSError as error:
            connection.close()
            if reused and isinstance(error, ConnectionError):
                return self.send(connection, method, url)
            raise

    def request(self, method, path, pool=None, **query):
        query = urllib.parse.urlencode(query | {"accessToken": os.environ.get("TOKEN", "")})
        for attempts in 2, 1, 0:
            try:
                return self.send(next(pool) if pool else http.client.HTTPConnection(self.server, 8848, timeout=10), method, f"/nacos/v1{path}?{query}")
            except OSError as error:
                if not attempts:
                    if isinstance(error, socket.gaierror) and self.address:  # the next heartbeats use it, as on an open connection
                        self.resolved = time.time()
                    raise

    def change_persistent(self, _):
        """Step N registers a port, and every other one deregisters that of step N-10. A step that fails is repeated."""
        step = self.step + 1
        self.request("POST", "/ns/instance", self.pool, **self.fixed, port=20000 + step)
        if step > 10 and step % 2 == 0:
            self.request("DELETE", "/ns/instance", self.pool, **self.fixed, port=20000 + step - 10)
        self.step = step
        listed = {host["port"] - 20000 for host in json.loads(self.request("GET", "/ns/instance/list", **self.fixed))["hosts"]}
        differing = listed ^ {n for n in range(1, step + 1) if n % 2 or n > step - 10}
        report("differing" if differing else "persistent", self.server, *sorted(differing))

    def round(self, number):
        if number == 1:
            self.request("POST", "/ns/instance", **self.instance, metadata=json.dumps(TIMEOUTS))
        self.request("PUT", "/ns/instance/beat", **self.instance, beat=json.dumps(self.instance | {"weight": 1, "cluster": "DEFAULT", "metadata": TIMEOUTS}))
        hosts = json.loads(self.request("GET", "/ns/instance/list", serviceName="orders"))["hosts"]
        listed = " ".join(sorted({f"{host['port']}={host['weight']:g}" for host in hosts if host["healthy"]}))
        if os.path.exists("want") and listed != open("want").read().strip():
            report("wrong", self.server, listed)
        self.request("POST", "/cs/configs", dataId=self.server, group="g", content=number)
        report("round", self.server, number, listed)

    def repeat(self, action, pause):
        for number in range(1, sys.maxsize):
            try:
                action(number)
            except Exception as error:
                report("failed", self.server, repr(error))
            time.sleep(pause)


for arguments in enumerate(sys.argv[1:], 1):
    application = Application(*arguments)
    for task in (application.round, 0.5), (application.change_persistent, 2):
        threading.Thread(target=application.repeat, args=task).start()
