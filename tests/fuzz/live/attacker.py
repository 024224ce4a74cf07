"""Attacks on a cluster's resources, by a client with a reader's key (docs/reference/limits.md).

tests/integration/test_hostile.py runs them one by one. AttackerProcess runs them all at once, for tests/fuzz/run_live and
tests/fault/run.
"""
import collections
import concurrent.futures
import contextlib
import ctypes
import itertools
import json
import os
import socket
import struct
import subprocess
import sys
import threading
import time

import dealer
from strangers import frame, greeting

MIB = 1 << 20
EVERYBODY = b"not tag(nobody)"
HOUR_MS = 3600000


def list_request(limit=10000, cursor=b""):
    return dealer.request(type=dealer.LIST, expr=EVERYBODY, limit=limit, cursor=cursor, deadline_ms=HOUR_MS)


def second_page(d):
    """Returns a request for a large page that can be repeated. First pages would evict each other's listings and fail."""
    first = d.ask(list_request(limit=1))
    return list_request(cursor=first[0].cursor if first else b"")


def libzmq_first_numbers(n):
    """A libzmq ROUTER numbers its connections from one of these: it joins two values of rand(), which nobody seeds."""
    libc = ctypes.CDLL(None)
    libc.srand(1)
    return [(libc.rand() | libc.rand() << 31) & 0xffffffff for _ in range(n)]


FIRST_NUMBERS = libzmq_first_numbers(8)


def add_reader(cluster, name, limits=""):
    """Makes a key and allows it. Call this before the cluster starts."""
    line = cluster.ctl("keygen", "--name", name, "--roles", "reader").stdout.splitlines()[-1]
    with open(f"{cluster.folder}/keys/allowed", "a", encoding="ascii") as f:
        f.write(f"{line} {limits}\n")


def targets_of(cluster):
    """Ports and public keys of the running processes, by name."""
    targets = {}
    for name in cluster.processes:
        kind, number = name.split("-")
        ports = cluster.node_ports if kind == "node" else cluster.router_ports
        with open(f"{cluster.folder}/keys/{name}.pub", encoding="ascii") as f:
            targets[name] = {"port": ports[int(number) - 1], "http": cluster.metrics_ports[name], "key": f.read().split()[0]}
    return targets


class Attacker:
    """Each attack takes the name of a process, and ends early when `goes_on()` is false."""

    def __init__(self, key_file, targets, goes_on, address="127.0.0.1"):
        with open(key_file, "rb") as f:
            pair = dict(line.split(b" ", 1) for line in f.read().splitlines())
        self.keys = {dealer.CURVE_PUBLICKEY: pair[b"public"], dealer.CURVE_SECRETKEY: pair[b"secret"]}
        self.targets, self.goes_on, self.address = targets, goes_on, address
        self.stolen = self.harvested = 0  # answers meant for others; profiles

    def connect(self, name, options=None):
        target = self.targets[name]
        options = self.keys | {dealer.CURVE_SERVERKEY: target["key"].encode()} | (options or {})
        return dealer.Dealer(f"tcp://{self.address}:0;127.0.0.1:{target['port']}", options, self.goes_on)

    def connect_deaf(self, name):
        """libzmq stops reading this connection after one message."""
        return self.connect(name, {dealer.RCVHWM: 1, dealer.RCVBUF: 4096})

    @contextlib.contextmanager
    def claim(self, name, positions):
        """Connects with the routing ids that libzmq gives to a server's connections at these positions."""
        ids = [struct.pack(">BI", 0, first + position) for first in FIRST_NUMBERS for position in positions]
        with contextlib.ExitStack() as stack:
            yield [stack.enter_context(self.connect(name, {dealer.ROUTING_ID: i})) for i in ids]

    @contextlib.contextmanager
    def crowd(self, port, n):
        """Opens up to n TCP connections. Yields a function that sends to all of them and returns how many are left."""
        held = []

        def send(data):
            for s in list(held):
                try:
                    s.sendall(data)
                except OSError:
                    held.remove(s)
            return len(held)

        with contextlib.ExitStack() as stack:
            with contextlib.suppress(OSError):
                while len(held) < n:
                    held.append(stack.enter_context(socket.create_connection(("127.0.0.1", port), 2, (self.address, 0))))
            yield send

    # --- the attacks ---

    def future_routing_id(self, name, position=200):
        """Claims the number of a future connection, then connects until the server reaches that number."""
        with self.claim(name, [position]):
            for _ in range(position + 1):
                with self.connect(name) as d:
                    d.ping()

    def past_routing_id(self, name, positions=(0,), meanwhile=lambda: None):
        """Claims the numbers of earlier connections and listens for their answers."""
        with self.claim(name, positions) as thieves:
            for d in thieves:
                d.ping()
            meanwhile()
            for d in thieves:
                d.ping()
                self.stolen += d.foreign

    def many_parts(self, name, parts=120):
        part = bytes(MIB)
        with self.connect(name) as d:
            for _ in range(parts):
                d.send(part, dealer.SNDMORE)
            d.send(b"")
            d.ping()

    def without_key(self, name):
        """20 connections send most of a handshake command of 15 MiB."""
        with self.crowd(self.targets[name]["port"], 20) as send:
            send(greeting(b"CURVE") + frame(6, b"", 15 * MIB))
            for _ in range(14):
                send(bytes(MIB))

    def large_cancel(self, name):
        with self.connect(name) as d:
            d.send(dealer.message(dealer.CANCEL, 1, 0, bytes(4 * MIB)))
            d.ping()

    def large_batch(self, name):
        with self.connect(name) as d:
            d.collect(d.submit([dealer.request(type=dealer.COUNT, expr=EVERYBODY, deadline_ms=HOUR_MS)] * 60000))

    def never_read(self, name, seconds=10):
        """Asks for lists as fast as the router takes them, reads nothing, and leaves."""
        end = time.monotonic() + seconds
        with self.connect_deaf(name) as d:
            lists = dealer.message(dealer.CLIENT_REQUEST, 1, 10, second_page(d) * 9 + list_request())
            while d.is_open() and time.monotonic() < end:
                d.socket.send(lists)

    def slow_http(self, name, on_connected=lambda: None, seconds=5):
        """100 connections send a byte now and then."""
        end = time.monotonic() + seconds
        with self.crowd(self.targets[name]["http"], 100) as send:
            send(b"GET /healthz HTTP/1.1\r\nX: ")
            on_connected()
            while send(b"x") and self.goes_on() and time.monotonic() < end:
                time.sleep(0.1)

    def harvest(self, name):
        """Lists everybody and gets each profile."""
        cursor = b""
        with self.connect(name) as d:
            while pages := d.ask(list_request(100, cursor)):
                if pages[0].code:
                    cursor = b""
                    continue
                members, cursor = pages[0].members, pages[0].cursor
                gets = [dealer.profile_request(members[i:i + 8]) for i in range(0, len(members), 8)]
                self.harvested += sum(r.code == 0 for r in d.ask(*gets))
                if not cursor:
                    return


ON_ALL = ("future_routing_id", "many_parts", "without_key", "slow_http")
ON_ROUTERS = ("past_routing_id", "large_cancel", "large_batch", "never_read", "harvest")


class AttackerProcess:
    """Repeats every attack on a thread of its own, with `pause_s` between repetitions. `launcher` precedes the command."""

    def __init__(self, cluster, key_name, address, pause_s=0, launcher=()):
        plan = {"key_file": f"{cluster.folder}/keys/{key_name}.key", "targets": targets_of(cluster), "address": address,
                "pause_s": pause_s}
        self.process = subprocess.Popen([*launcher, sys.executable, "-B", os.path.abspath(__file__), json.dumps(plan)],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def end(self):
        """Returns how often each attack ran, and the loot."""
        out, _ = self.process.communicate()
        if self.process.returncode != 0:
            raise RuntimeError(f"an attacker exited with {self.process.returncode}")
        return json.loads(out)


def attack_until_input_ends(key_file, targets, address, pause_s):
    stop, runs = threading.Event(), collections.Counter()
    attacker = Attacker(key_file, targets, lambda: not stop.is_set(), address)

    def repeat(attack):
        names = itertools.cycle(name for name in sorted(targets, reverse=True) if attack in ON_ALL or name.startswith("router"))
        while not stop.is_set():
            getattr(attacker, attack)(next(names))
            runs[attack] += 1
            stop.wait(pause_s)

    attacks = ON_ALL + ON_ROUTERS
    dealer.libzmq()  # one context for all threads
    with concurrent.futures.ThreadPoolExecutor(len(attacks)) as pool:
        results = pool.map(repeat, attacks)
        try:
            sys.stdin.read()
        finally:
            stop.set()
        list(results)  # raises the threads' exceptions
    return {"runs": {a: runs[a] for a in attacks}, "stolen": attacker.stolen, "harvested": attacker.harvested}


if __name__ == "__main__":
    print(json.dumps(attack_until_input_ends(**json.loads(sys.argv[1]))))
