"""Real S3 servers on loopback, and a proxy that disturbs them.

    server = SeaweedFS.start_for(self)          # skips the test if there is no `weed`
    proxy = Proxy(server.port).start_for(self)
    proxy.disturb(FULL, "PUT", times=3)
    subprocess.run(["oneid-backup", "run", f"s3://{BUCKET}/shop"], env=environment(proxy.port))
"""
import dataclasses
import http.client
import http.server
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile
import threading
import time
import unittest

from harness import WAIT_S, free_ports

BUCKET = "backups"
ACCESS_KEY = "key-of-the-s3-tests"
SECRET = "secret/of+the:s3-tests"
REGION = "cn-test-1"
REQUEST_ID = "NjM3-b5504b_01=="


def environment(port, **more):
    """The variables for the store on this port of loopback. The caller's own store and proxies are left out."""
    kept = {k: v for k, v in os.environ.items() if not re.match(r"(?i)AWS_|ONEID_S3_|.*_proxy$", k)}
    return {**kept, "AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}", "AWS_REGION": REGION,
            "AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET, **more}


class RealServer:
    """A process with the empty bucket BUCKET. `tools/packages` installs its `program` in build/`package`."""
    package = program = None
    is_any_release = True

    @classmethod
    def start_for(cls, test):
        """`test` is a test case, or its class in setUpClass."""
        installed = pathlib.Path(__file__).resolve().parents[2] / "build" / cls.package / "bin" / cls.program
        path = str(installed) if installed.exists() else cls.is_any_release and shutil.which(cls.program)
        if not path:
            raise unittest.SkipTest(f"{cls.__name__} is not installed: ONEID_TEST_LONG=1 tools/packages test")
        server = cls(path)
        (test.addClassCleanup if isinstance(test, type) else test.addCleanup)(server.stop)
        server.wait_until_writable()
        return server

    def __init__(self):
        self.tmp = tempfile.TemporaryDirectory(prefix="oneid-s3-")
        self.folder = pathlib.Path(self.tmp.name)
        self.env = {k: v for k, v in environment(0).items() if not k.startswith(("AWS_", "MINIO_"))}
        self.env.update(HOME=self.tmp.name, TMPDIR=self.tmp.name)

    def launch(self, *args):
        with open(self.folder / "log", "wb") as log:
            self.process = subprocess.Popen(args, cwd=self.folder, env=self.env, stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log)

    def request(self, method, path, body=""):
        """The status of a signed request; 0 without an answer."""
        out = subprocess.run(
            ["curl", "-qsm20", "-o/dev/null", "-w%{http_code}", "-X", method, "--aws-sigv4", f"aws:amz:{REGION}:s3",
             "-u", f"{ACCESS_KEY}:{SECRET}", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD",
             *(["-d", body, "-H", "Content-Type: text/plain"] if body else []), f"http://127.0.0.1:{self.port}/{path}"],
            env=self.env, capture_output=True, text=True)
        return int(out.stdout or 0)

    def wait_until_writable(self):
        end = time.monotonic() + WAIT_S
        for call in (("PUT", BUCKET), ("PUT", f"{BUCKET}/ready", "x" * 5000)):
            while self.request(*call) not in (200, 409):
                if self.process.poll() is not None or time.monotonic() > end:
                    raise AssertionError(f"the server does not start:\n{(self.folder / 'log').read_text()[-3000:]}")
                time.sleep(0.3)

    def stop(self):
        self.process.kill()
        self.process.wait()
        self.tmp.cleanup()


class MinIO(RealServer):
    """Without its console, its search for updates and its reports home."""
    package = program = "minio"

    def __init__(self, minio):
        super().__init__()
        self.port, console = free_ports(2)
        self.env.update(MINIO_ROOT_USER=ACCESS_KEY, MINIO_ROOT_PASSWORD=SECRET, MINIO_SITE_REGION=REGION,
                        MINIO_UPDATE="off", MINIO_BROWSER="off", MINIO_CALLHOME_ENABLE="off")
        self.launch(minio, "server", "--quiet", "--address", f"127.0.0.1:{self.port}",
                    "--console-address", f"127.0.0.1:{console}", self.folder / "data")


class OldMinIO(MinIO):
    """A release from before May 2024, which ignores `If-None-Match: *`."""
    package = "minio-old"
    is_any_release = False


class SeaweedFS(RealServer):
    """Master, volume server, filer and S3 gateway in one process."""
    package, program = "seaweedfs", "weed"

    def __init__(self, weed):
        super().__init__()
        folder = self.folder
        names = [f"{part}.port{kind}" for part in ("s3", "master", "volume", "filer") for kind in ("", ".grpc")]
        ports = dict(zip(names, free_ports(len(names))))
        self.port = ports["s3.port"]
        (folder / "s3.json").write_text(json.dumps({"identities": [{
            "name": "tests", "credentials": [{"accessKey": ACCESS_KEY, "secretKey": SECRET}],
            "actions": ["Admin", "Read", "Write", "List"]}]}))
        options = {**ports, "dir": folder, "ip": "127.0.0.1", "ip.bind": "127.0.0.1", "s3.ip.bind": "127.0.0.1",
                   "master.telemetry": "false", "s3": "true", "s3.config": folder / "s3.json", "s3.port.iceberg": 0,
                   "s3.iam": "false", "filer.localSocket": folder / "filer.sock", "s3.localSocket": folder / "s3.sock",
                   "master.volumeSizeLimitMB": 256, "volume.max": 32, "volume.minFreeSpace": "64MiB",
                   "master.electionTimeout": "1s"}
        self.sockets = [f"/tmp/seaweedfs-{part}-grpc-{ports[f'{part}.port.grpc']}.sock"
                        for part in ("s3", "master", "volume", "filer")]
        self.launch(weed, "server", *(f"-{k}={v}" for k, v in options.items()))

    def stop(self):
        super().stop()
        for path in self.sockets:  # no option moves them
            pathlib.Path(path).unlink(missing_ok=True)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def serve(self):
        try:
            self.server.serve(self)
        except OSError:  # the client has given up
            self.close_connection = True

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def body(self):
        return self.rfile.read(int(self.headers.get("Content-Length", 0)))

    def answer(self, status, body=b"", length=None):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body) if length is None else length))
        self.send_header("x-amz-request-id", f"header-{REQUEST_ID}")
        self.end_headers()
        self.wfile.write(body)

    def refuse(self, status, code):
        """Like Amazon's, the message quotes the request's credentials."""
        quoted = f"{self.headers['Authorization']} {self.headers['x-amz-security-token']}"
        self.answer(status, f"<Error><Code>{code}</Code><Message>{quoted}</Message>"
                            f"<RequestId>{REQUEST_ID}</RequestId></Error>".encode())

    def log_message(self, *args):
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 64

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.port = self.server_address[1]
        self.lock = threading.Lock()

    def start_for(self, test):
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()
        test.addCleanup(self.server_close)
        test.addCleanup(self.shutdown)
        return self


# Faults: each gets the proxy and the request.

def refusal(status, code):
    def fault(proxy, request):
        request.body()
        request.refuse(status, code)
    return fault


def reply(body):
    def fault(proxy, request):
        request.body()
        request.answer(200, body)
    return fault


FULL = refusal(507, "XMinioStorageFull")


def slow(proxy, request):
    """A late answer in ten parts."""
    status, body = proxy.forward(request, request.body())
    time.sleep(0.1)
    request.answer(status, length=len(body))
    for i in range(10):
        request.wfile.write(body[len(body) * i // 10:len(body) * (i + 1) // 10])
        time.sleep(0.01)


def cut_request(proxy, request):
    """The server gets half of the body."""
    body = request.body()
    with socket.create_connection(("127.0.0.1", proxy.target)) as upstream:
        head = "".join(f"{k}: {v}\r\n" for k, v in request.headers.items() if k != "Expect")
        upstream.sendall(f"{request.requestline}\r\n{head}\r\n".encode() + body[:len(body) // 2])
    request.close_connection = True


def cut_answer(proxy, request):
    status, body = proxy.forward(request, request.body())
    request.answer(status, body[:len(body) // 2], length=len(body))
    request.close_connection = True


def lose_answer(proxy, request):
    proxy.forward(request, request.body())
    request.close_connection = True


def stall(proxy, request):
    """Half of the answer, and then silence until the client leaves."""
    cut_answer(proxy, request)
    request.connection.settimeout(WAIT_S)
    request.rfile.read(1)


class Hold:
    """Keeps a request until `release`, also if its client is gone by then."""

    def __init__(self):
        self.is_held, self.is_released, self.is_passed = (threading.Event() for _ in range(3))
        self.status = None

    def __call__(self, proxy, request):
        body = request.body()
        self.is_held.set()
        if self.is_released.wait(4 * WAIT_S):
            self.status, answer = proxy.forward(request, body)
            self.is_passed.set()
            request.answer(self.status, answer)

    def release(self):
        """Returns the status of the store's answer."""
        self.is_released.set()
        self.is_passed.wait(WAIT_S)
        return self.status


@dataclasses.dataclass
class Rule:
    fault: object
    method: str
    pattern: str
    times: float


class Proxy(Server):
    """Passes requests to a port of loopback. `requests` has the method and path of each."""

    def __init__(self, target):
        super().__init__()
        self.target, self.rules, self.requests = target, [], []

    def disturb(self, fault, method="", pattern="", times=1):
        """The first rule that fits a request applies. Clear `rules` to end them."""
        self.rules.append(Rule(fault, method, pattern, times))

    def forward(self, request, body):
        upstream = http.client.HTTPConnection("127.0.0.1", self.target, timeout=WAIT_S)
        try:
            headers = {k: v for k, v in request.headers.items() if k != "Expect"}
            upstream.request(request.command, request.path, body or None, headers)
            answer = upstream.getresponse()
            return answer.status, answer.read()
        finally:
            upstream.close()

    def serve(self, request):
        with self.lock:
            self.requests.append((request.command, request.path))
            rule = next((r for r in self.rules
                         if r.times > 0 and r.method in ("", request.command) and re.search(r.pattern, request.path)),
                        None)
            if rule:
                rule.times -= 1
        if rule:
            rule.fault(self, request)
        else:
            request.answer(*self.forward(request, request.body()))
