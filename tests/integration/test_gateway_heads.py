"""Large heads of requests, and TLS handshakes that wait."""
import socket
import ssl
import subprocess
import tempfile
import unittest

from harness import KEY, PATIENT, WAIT_S, Cluster

HEAD_MAX = 32 * 1024


def head(size, header, line="GET /healthz"):
    start = f"{line} HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {KEY}\r\n{header}".encode()
    return start.ljust(size - 4, b"a") + b"\r\n\r\n"


class HeadTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=x -keyout k "
                       "-out c -addext subjectAltName=IP:127.0.0.1".split(), cwd=folder, check=True,
                       capture_output=True)
        cls.tls = ssl.create_default_context(cafile=f"{folder}/c")
        options = f"tls: {{certificate: {folder}/c, key: {folder}/k}}, limits: {{request_seconds: 3600}}"
        cls.c = Cluster(nodes=1, shards=1, gateways=1, gateway_options=options).start()
        cls.addClassCleanup(cls.c.stop)

    def connect(self):
        s = socket.create_connection(("127.0.0.1", self.c.gateway_ports[0]), WAIT_S)
        s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return s

    def status(self, request):
        with self.tls.wrap_socket(self.connect(), server_hostname="127.0.0.1") as s:
            s.sendall(request[:20])
            s.sendall(request[20:])
            return int(s.recv(99).split()[1])

    def test_a_large_first_request_is_answered(self):
        for size in range(20000, 60000, 400):
            self.assertEqual(self.status(head(size, "X: ")), 200 if size <= HEAD_MAX else 431, size)
        for _ in range(30):  # libmicrohttpd answers these itself
            self.assertEqual(self.status(head(200, "Content-Length: x")), 400)

    def test_cookies_count_once(self):
        cookies = "Cookie: " + "".join(f"c{i}=1; " for i in range(180)) + "last="
        self.assertEqual(self.status(head(HEAD_MAX, cookies)), 200)
        self.assertEqual(self.status(head(HEAD_MAX + 1, cookies, "POST /v1/events")), 431)
        self.c.wait(lambda: "test  refused request: the URL and headers" in self.c.ctl("ignored", *PATIENT).stdout,
                    "the refusal is listed")

    def test_a_handshake_without_its_last_message_lets_the_loop_sleep(self):
        def sleeps():
            with open(f"/proc/{self.c.processes['gateway-1'].pid}/status", encoding="ascii") as f:
                return int(next(line for line in f if line.startswith("voluntary_ctxt")).split()[1])

        hello = ssl.MemoryBIO()
        with self.assertRaises(ssl.SSLWantReadError):
            self.tls.wrap_bio(ssl.MemoryBIO(), hello, server_hostname="127.0.0.1").do_handshake()
        with self.connect() as s:
            s.sendall(hello.read())
            self.assertTrue(s.recv(65536))
            before = sleeps()
            self.c.wait(lambda: sleeps() > before + 15, "the loop sleeps")
