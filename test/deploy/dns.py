"""The application and its callers for dns.sh."""
import collections, http.server, signal, sys, threading, time, urllib.request

http_open = urllib.request.build_opener(urllib.request.ProxyHandler({})).open


def serve(ip):
    """Answers with its address, and sends heartbeats as a 1.x client does. SIGTERM deregisters it, and ends it 15 s later."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()
            self.wfile.write(ip.encode())

        def log_message(self, *_):
            pass

    def send(method, path):
        for node in 1, 2, 3:
            url = f'http://10.0.0.{node}:8848/nacos/v1/ns/{path}?serviceName=SHOP@@orders&ip={ip}&port=8080'
            try:
                return http_open(urllib.request.Request(url, method=method), timeout=3).close()
            except OSError:
                pass

    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    threading.Thread(target=http.server.ThreadingHTTPServer((ip, 8080), Handler).serve_forever, daemon=True).start()
    send('POST', 'instance')
    while not stopping.wait(5):
        send('PUT', 'instance/beat')
    send('DELETE', 'instance')
    time.sleep(15)


def call(*proxies):
    """Calls each NAME=PORT about 20 times a second, until SIGTERM. Fails if a call has failed."""
    stopping, results = threading.Event(), collections.defaultdict(list)
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())

    def loop(name, port):
        while not stopping.wait(0.05):
            start = time.monotonic()
            try:
                answer = http_open(f'http://127.0.0.1:{port}/', timeout=3).read().decode()
            except OSError as e:
                print(name, e, file=sys.stderr)
                answer = None
            results[name].append((answer, time.monotonic() - start))

    threads = [threading.Thread(target=loop, args=proxy.split('=')) for proxy in proxies]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    for name, calls in sorted(results.items()):
        answers = [answer for answer, _ in calls]
        print(f'    {name}: {answers.count(None)} of {len(calls)} calls failed; the slowest took {max(t for _, t in calls):.2f} s')
    sys.exit(len(results) < len(proxies) or any(answer is None for calls in results.values() for answer, _ in calls))


{'serve': serve, 'call': call}[sys.argv[1]](*sys.argv[2:])
