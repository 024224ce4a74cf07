"""Speaks mutated HTTP to a gateway, on all its routes. It fails on a crash, a sanitizer report, a status 500,
buffers or connections that stay, or memory that grows. Usage: ONEID_BIN=DIR http_fuzz.py --minutes N [--seed N]"""
import argparse
import base64
import collections
import gzip
import json
import os
import random
import re
import socket
import subprocess
import sys
import time
import urllib.parse

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../integration"))
from harness import BIN, KEY, Cluster  # noqa: E402

BOMB = gzip.compress(bytes(20 << 20))
TOKENS = [b"\0", b"\r\n", b"%00", b"%", b"%2F", b"\xff", b'"', b"\\ud800", b"[" * 3000, b"-1", b"9" * 30, b"1e999", b"null",
          b"a" * 40000, b"&a" * 3000, b"Content-Length: 5\r\n", b"Expect: 100-continue\r\n"]
GROWTH_KB = 64 << 10


def mutate(r, data):
    for _ in range(r.choice([0, 0, 1, 1, 4])):
        at = r.randrange(len(data) + 1)
        data = data[:at] + r.choice([r.choice(TOKENS), r.randbytes(1), b"", data[at:at + 40]]) + data[at + r.choice([0, 1, 8]):]
    return data


def body_for(r, path):
    who, number = f"p{r.randrange(50)}", r.randrange(10**9)
    call = {"type": r.choice(["track", "identify", "alias"]), "userId": who, "messageId": f"m{number}", "event": "order",
            "traits": {"city": "a"}, "properties": {"amount": 1.5}, "writeKey": KEY}
    if path.startswith("/sa"):
        data = mutate(r, json.dumps([{**call, "distinct_id": who, "time": int(time.time() * 1000)}]).encode())
        return urllib.parse.urlencode({"data_list": base64.b64encode(gzip.compress(data)), "gzip": 1})
    if path == "/v1/events":
        return (json.dumps({"message_id": f"m{number}", "ids": {"member": who}, "traits": {"city": "a"}}) + "\n") * r.randint(1, 9)
    if re.search("segments|export|profiles", path):
        return json.dumps(r.choice([{"expr": 'city = "a"'}, {"expr": "true", "by": "city"}, {"id": f"member:{who}"}]))
    return json.dumps(r.choice([call, {"batch": [call] * 3, "writeKey": KEY}]))


def request_for(r, method, pattern):
    path = re.sub(r"{\w+}", lambda _: r.choice(["member:p1", "all", KEY]), pattern)
    path += r.choice(["", "", f"?token={KEY}", f"?project={KEY}", "?expr=true&fields=city", "?limit=3"])
    body = mutate(r, body_for(r, pattern).encode()) if method != "GET" else b""
    body = r.choices([body, mutate(r, gzip.compress(body)), BOMB], [30, 8, 1])[0]
    head = f"{r.choice([method] * 18 + ['HEAD', 'OPTIONS'])} {path} HTTP/1.1\r\nHost: x\r\nOrigin: http://a\r\nConnection: close\r\n"
    head += f"Authorization: Bearer {KEY}\r\n" if r.random() < 0.85 else ""
    if r.random() < 0.2:
        head, body = head + "Transfer-Encoding: chunked\r\n\r\n", mutate(r, b"%x\r\n%s\r\n0\r\n\r\n" % (len(body), body))
    else:
        head += f"Content-Length: {len(body)}\r\n\r\n"
    return (mutate(r, head.encode()) if r.random() < 0.3 else head.encode()) + body


def attack(r, c, routes, seconds, statuses):
    """Keeps 64 connections open; the oldest leaves, whether it has its answer or not."""
    waiting, end = collections.deque(), time.monotonic() + seconds
    while waiting or time.monotonic() < end:
        if time.monotonic() < end and len(waiting) < 64:
            data = request_for(r, *r.choice(routes))
            data = r.choices([data, data[:r.randrange(len(data))], data.replace(b"close", b"keep-alive") * 3], [8, 1, 1])[0]
            waiting.append(socket.create_connection(("127.0.0.1", c.gateway_ports[0]), 10, (f"127.0.0.{r.randint(1, 200)}", 0)))
            try:
                for part in (data[:(at := r.randrange(len(data) + 1))], data[at:]):
                    waiting[-1].sendall(part)
            except OSError:
                statuses["closed"] += 1
            continue
        with waiting.popleft() as s:
            s.settimeout(0.005)
            try:
                statuses[s.recv(12)[9:].decode("latin-1") or "closed"] += 1
            except OSError:
                statuses["none"] += 1
    c.wait(lambda: not any(map(c.gateway_metrics().get, ["oneid_gateway_connections", "oneid_gateway_buffered_bytes"])), "all is released")
    return c.peak_memory_kb("gateway-1")


def run(seconds, seed):
    print(f"seed {seed}", flush=True)
    os.environ["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=16"
    r, statuses = random.Random(seed), collections.Counter()
    routes = [line.split()[:2] for line in subprocess.check_output([f"{BIN}/oneid-gateway", "-R"], text=True).splitlines()]
    c = Cluster(nodes=1, shards=2, gateways=1, gateway_options="access_log: false, limits: {request_seconds: 2, idle_seconds: 2}").start()
    try:
        c.ctl("segment", "define", "all", "true")
        peaks = [attack(r, c, routes, seconds / 2, statuses) for _ in range(2)]
        print(f"answers {dict(statuses)}, peak KiB after each half {peaks}")
        assert statuses["200"] and not statuses["500"] and peaks[1] - peaks[0] < GROWTH_KB
    finally:
        c.stop()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=float, default=5)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    args = parser.parse_args()
    run(args.minutes * 60, args.seed)
