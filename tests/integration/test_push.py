"""Server-sent events and webhooks: a consumer's transitions add up to the listing, whichever process dies."""
import base64
import hashlib
import hmac
import http.client
import http.server
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
import unittest

from harness import LONG, SCHEMA, WAIT_S, Cluster
from test_watch import listed, tagged

SECRET = "whsec_" + base64.b64encode(b"the secret of the tests' webhook").decode()
os.environ["no_proxy"] = "127.0.0.1"


def signature(secret, head, body):
    signed = f"{head['webhook-id']}.{head['webhook-timestamp']}.".encode() + body
    return "v1," + base64.b64encode(hmac.digest(base64.b64decode(secret[6:]), signed, hashlib.sha256)).decode()


class Members:
    """Skips repeats, and notes a member who enters twice or exits without having entered."""

    def __init__(self):
        self.members, self.seen, self.mistakes, self.repeats = set(), set(), [], 0

    def take(self, key, one_id, enters):
        if key in self.seen:
            self.repeats += 1
            return
        self.seen.add(key)
        if (one_id in self.members) == enters:
            self.mistakes.append(key)
        (self.members.add if enters else self.members.discard)(one_id)


class Receiver(http.server.ThreadingHTTPServer):
    """`mode` is a status, "hang" (no answer), or "lose" (it stores the post, and gives no answer)."""

    request_queue_size = 64

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}/hook?token=hidden"
        self.mode, self.posts, self.told, self.lock = 200, [], Members(), threading.Lock()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_):
        """Killed gateways reset their connections."""

    def close(self):
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        r, size = self.server, int(self.headers["Content-Length"])
        body = self.rfile.read(size)
        track = json.loads(body)
        with r.lock:
            mode = r.mode
            r.posts.append((self.path, {k.lower(): v for k, v in self.headers.items()}, body))
            if mode in (200, "lose"):
                r.told.take(self.headers["webhook-id"], track["userId"], track["event"] == "Audience Entered")
        if isinstance(mode, str):
            self.rfile.read()  # until the gateway gives up
            self.close_connection = True
            return
        self.send_response(mode)
        self.send_header("Location", "/elsewhere")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


class Stream:
    def __init__(self, port, path, key, headers=None, body=None):
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=WAIT_S)
        self.connection.request("POST" if body else "GET", "/v1/segments/" + path, body,
                                {"Authorization": f"Bearer {key}", **(headers or {})})
        self.answer = self.connection.getresponse()
        self.status, self.id, self.events = self.answer.status, None, []

    def read_until(self, condition, told=None):
        """Reads whole batches."""
        while not (self.id and condition()):
            fields = {}
            while (line := self.answer.readline().decode()) != "\n":
                assert line, "the stream has ended"
                name, _, value = line[:-1].partition(": ")
                fields[name] = value
            if "id" in fields:
                self.id = fields["id"]
            elif "data" in fields:
                e = json.loads(fields["data"])
                self.events.append(e)
                if told:
                    told.take((e["shard"], e["log_index"], e["one_id"]), e["one_id"], e["event"] == "enter")
        return self

    def close(self):
        self.answer.close()
        self.connection.close()


def flips(people):
    """Everybody enters and exits; the even ones enter again."""
    return [[tagged(p, "vip", on) for p in people if on != "even" or p % 2 == 0] for on in (True, False, "even")]
