"""Runs a cluster of real processes on free ports, in a temporary folder.

Waits for conditions, never for time. A process that exits with an unexpected status,
or has a sanitizer report, fails the test that stops the cluster.
"""
import collections
import glob
import hashlib
import http.client
import json
import os
import re
import signal
import subprocess
import tempfile
import time
import unittest

from bases import searchable
from ports import free_ports

BIN = os.environ["ONEID_BIN"]
WAIT_S = 180
LONG = bool(os.environ.get("ONEID_TEST_LONG"))  # tools/test all
# For requests that must succeed, even if a busy machine causes new elections.
PATIENT = ("--deadline", "60000")
SENT = []  # generated message ids come from the address of a list, so no later list may get it
# ONEID_TEST_SECURITY=keys: all tests with encryption.
SECURE = os.environ.get("ONEID_TEST_SECURITY") == "keys"
# The transport of all clusters: libzmq, builtin, or mixed (builtin for the processes with even ids).
TRANSPORT = os.environ.get("ONEID_TEST_TRANSPORT", "libzmq")
# More keys for all routers with their own process, such as "client_transport: libzmq".
ROUTER_OPTIONS = os.environ.get("ONEID_TEST_ROUTER_OPTIONS", "")
# Founds a cluster with rules 25, under which the models of 0.5 can still be stored.
NODE_OF_RULES_25 = f"{BIN}/rules-25/oneid-node"
# In a cluster file: a coupon on a counter, or the levels' `given`, `paid` or `keep: true`.
OLD_MODELS = re.compile(r"(?m)^[^#\n]*(, +coupon: \{|^ {4,}coupon: \{|\b(given|paid): \{(?!fields)|\bkeep: true)")

IDENTITIES = """identities:
  - {name: member, limit: 1}
  - {name: customer, limit: 1}
  - {name: unionid, limit: 5}
  - {name: openid, limit: 20}
  - {name: tmall, limit: 5}
  - {name: douyin, limit: 5}
  - {name: order, limit: 1000}
  - {name: phone, limit: 3, normalize: phone}
  - {name: device, limit: 10, bridges: false}
"""

SCHEMA = IDENTITIES + """traits:
  - {name: city, type: enum, merge: latest}
  - {name: country, type: enum, merge: latest}
  - {name: birth, type: date, merge: source_priority, sources: [crm, tmall]}
  - {name: points, type: counter}
  - {name: growth, type: counter}
  - {name: qty, type: counter}
tags: {max_per_profile: 200}
events:
  order: {fields: {amount: number, category: enum}, metrics: [count, sum(amount)], keep_days: 400}
  purchase: {fields: {amount: number}, metrics: [count, sum(amount)], keep_days: 3660}
levels: {by: growth, steps: {silver: 1000, gold: 5000, black: 20000}}
"""

# The gateways' sources by default: name -> (key, permissions) or (key, permissions, rate), and
# then more keys of the line.
KEY = "key-of-the-tests"
ALL_RIGHTS = "write, read, export, watch, define, tag, import, reveal, why, graph, preview, unlink, link, " \
    "free, erase, statement, schema, refused, ignored, status, undo, automate, adjust, enrol, update"
SOURCES = {"test": (KEY, "write, read, export, watch")}


class Answer(collections.namedtuple("Answer", "status headers body")):
    @property
    def json(self):
        return json.loads(self.body)


def source_line(name, key, may, rate=None, more=""):
    return (f'- {{name: {name}, key_sha256: "{hashlib.sha256(key.encode()).hexdigest()}", may: [{may}]'
            f'{f", rate: {rate}" if rate else ""}{f", {more}" if more else ""}}}\n')


def read_files(folder, pattern="**/*"):
    """The relative path and the searchable bytes of each file. A process may delete files and folders meanwhile."""
    for path in glob.glob(pattern, root_dir=folder, recursive=True, include_hidden=True):
        try:
            with open(os.path.join(folder, path), "rb") as f:
                yield path, searchable(path, f.read())
        except (FileNotFoundError, IsADirectoryError):
            continue


def faketime_library():
    """The library of Debian's package `libfaketime`; None if it is not installed. Its build without `MT` now and
    then gives the real time to a program with threads."""
    return next(iter(glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")), None)


def with_clock(args, path):
    """Wraps a command so that its wall clock has the offset that write_clock puts in `path`. Not
    for sanitized programs. With libfaketime's "monotonic fix", a timed wait would end at once."""
    return ["env", f"LD_PRELOAD={faketime_library()}", f"FAKETIME_TIMESTAMP_FILE={path}", "FAKETIME_CACHE_DURATION=1",
            "FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_FORCE_MONOTONIC_FIX=0"] + args


def write_clock(path, seconds):
    with open(path + ".new", "w", encoding="ascii") as f:
        f.write(f"{seconds:+d}\n")
    os.replace(path + ".new", path)


def patient(text):
    """ThreadSanitizer slows processes until leaders seem dead, so ONEID_ELECTION_MS overrides the
    election timeout."""
    ms = os.environ.get("ONEID_ELECTION_MS")
    if not ms:
        return text
    if "election_ms: " in text:
        return re.sub(r"election_ms: \d+", f"election_ms: {ms}", text)
    return text.replace("limits: {", f"limits: {{election_ms: {ms}, ", 1) if "limits: {" in text else text + f"\nlimits: {{election_ms: {ms}}}\n"


class Cluster:
    first_pause_s = 0.02  # between two polls

    def __init__(self, nodes=3, shards=6, routers=1, schema=SCHEMA, limits="", folder=None, name="test", replicas=1,
                 metrics=False, host_of=lambda key: "127.0.0.1", secure=SECURE, timezone="Asia/Shanghai",
                 gateways=0, gateway_options="", gateway_role="admin", sources=None, sections="", transport=TRANSPORT,
                 inside=False, router_options=ROUTER_OPTIONS, rules=None):
        """`gateway_options`: more keys for each gateway, such as "limits: {body_kb: 1}". `sections`: more
        of the cluster file. `inside`: router N runs inside node N, if there is one.

        `rules=25`: it is founded with those, and keeps them until `upgrade`. By default it has the newest once
        `start` returns; if its schema has a model of 0.5, it gets there by way of 25. `rules=26`: it never does."""
        self.rules = rules
        self.inside = range(1, min(nodes, routers) + 1) if inside else ()
        self.tmp = None if folder else tempfile.TemporaryDirectory(prefix="oneid-it-")
        self.folder = folder or self.tmp.name
        ports = free_ports(2 * (nodes + routers))
        self.node_ports, self.router_ports = ports[:nodes], ports[nodes:nodes + routers]
        keys = [f"node-{i + 1}" for i in range(nodes)] + [f"router-{i + 1}" for i in range(routers)]
        self.metrics_ports = dict(zip(keys, ports[nodes + routers:])) if metrics else {}
        self.file = os.path.join(self.folder, "cluster.yml")
        lines = [f"cluster: {name}", "data: ./data", f"shards: {shards}", f"replicas: {replicas}",
                 "security: {keys: ./keys}" if secure else "security: none", "nodes:"]
        node_ends = [f"tcp://{host_of(f'node-{i + 1}')}:{p}" for i, p in enumerate(self.node_ports)]
        self.router_ends = [f"tcp://{host_of(f'router-{i + 1}')}:{p}" for i, p in enumerate(self.router_ports)]
        lines += [self._member("node", i + 1, e) for i, e in enumerate(node_ends)]
        lines += ["routers:"]
        lines += [self._member("router", i + 1, e) for i, e in enumerate(self.router_ends)]
        self.gateway_ports = free_ports(gateways)
        self.sources_file = os.path.join(self.folder, "sources.yml")
        if gateways:
            self.metrics_ports.update((f"gateway-{i + 1}", p) for i, p in enumerate(free_ports(gateways)))
            self.set_sources(SOURCES if sources is None else sources)
            scheme = "https" if "tls:" in gateway_options else "http"
            lines += ["sources: ./sources.yml", "gateways:"]
            lines += [self._member("gateway", i + 1, f"{scheme}://127.0.0.1:{p}")[:-1] + f", {gateway_options}}}"
                      for i, p in enumerate(self.gateway_ports)]
        lines += [sections] if sections else []
        lines += [f"timezone: {timezone}", patient(f"{schema}\n{limits}")]
        with open(self.file, "w", encoding="utf-8") as f:
            f.write("\n".join(lines))
        self.transports = {k: "builtin" for k in keys if transport == "builtin" or transport == "mixed" and k[-1] in "02468"}
        self.router_options = router_options
        self.processes = {}
        self.logs = {}
        self.is_damaged = False  # set by the test: nodes may restart on their own
        if secure:
            self.ctl("keygen", "--all")
            if gateways:
                with open(os.path.join(self.folder, "keys", "allowed"), "r+", encoding="ascii") as f:
                    text = re.sub(r" \w+ gateway-", f" {gateway_role} gateway-", f.read())
                    f.seek(0)
                    f.truncate()
                    f.write(text)

    def _member(self, kind, number, endpoint):
        metrics = self.metrics_ports.get(f"{kind}-{number}")
        node = f", node: {number}" if kind == "router" and number in self.inside else ""
        return f'  - {{id: {number}, listen: "{endpoint}"{f", metrics: {metrics}" if metrics else ""}{node}}}'

    # --- processes ---

    def command(self, key, args):
        """The command for the process `key`, or "client". Tests override it to run processes
        elsewhere."""
        return args

    def _start(self, key, args):
        log = os.path.join(self.folder, f"{key}.log")
        # The child inherits the mask: a SIGTERM that comes before its main() waits there instead of killing it.
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        try:
            with open(log, "ab") as f:
                self.processes[key] = subprocess.Popen(self.command(key, args), stdout=f, stderr=f, stdin=subprocess.DEVNULL)
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
        self.logs[key] = log

    def file_of(self, key):
        """The cluster file, or a copy of it if the process has a transport or options of its own."""
        has_options = self.router_options and key.startswith("router-")
        if key not in self.transports and not has_options:
            return self.file
        path = os.path.join(self.folder, f"{key}.yml")
        with open(self.file, encoding="utf-8") as shared, open(path, "w", encoding="utf-8") as own:
            text = shared.read()
            if has_options:
                listen = f'listen: "{self.router_ends[int(key.partition("-")[2]) - 1]}"'
                assert listen in text, f"the cluster file lacks {listen}"
                text = text.replace(listen, f"{listen}, {self.router_options}")
            own.write(f"{text}\ntransport: {self.transports[key]}\n" if key in self.transports else text)
        return path

    def _node_program(self, i):
        if self.rules is None and not os.path.exists(os.path.join(self.folder, "data", f"node-{i}")):
            with open(self.file, encoding="utf-8", errors="replace") as f:
                if OLD_MODELS.search(f.read()):
                    return NODE_OF_RULES_25
        return NODE_OF_RULES_25 if self.rules == 25 else f"{BIN}/oneid-node"

    def start_node(self, i):
        self._start(f"node-{i}", [self._node_program(i), "-c", self.file_of(f"node-{i}"), "-n", str(i)])

    def start_router(self, i):
        self._start(f"router-{i}", [f"{BIN}/oneid-router", "-c", self.file_of(f"router-{i}"), "-r", str(i)])

    def start_gateway(self, i):
        self._start(f"gateway-{i}", [f"{BIN}/oneid-gateway", "-c", self.file, "-g", str(i)])

    def start(self):
        for i in range(len(self.node_ports)):
            self.start_node(i + 1)
        for i in range(len(self.router_ports)):
            if i + 1 not in self.inside:
                self.start_router(i + 1)
        self.wait_serving()
        if self.rules is None and any(NODE_OF_RULES_25 in p.args for p in self.processes.values()):
            self.upgrade()
        for i in range(len(self.gateway_ports)):
            self.start_gateway(i + 1)
        for i in range(len(self.gateway_ports)):
            self.wait_gateway(i + 1)
        return self

    def upgrade(self):
        """Switches to the newest rules."""
        self.ctl("upgrade", "--yes", *PATIENT)

    def wait_serving(self):
        """Waits until all shards answer through each router."""
        for r in range(len(self.router_ports)):
            if f"{'node' if r + 1 in self.inside else 'router'}-{r + 1}" in self.processes:
                self.wait(lambda r=r: self._all_reachable(r), "all shards reachable")

    def _all_reachable(self, r):
        out = self.ctl("stats", "--json", "--deadline", "2000", router=r + 1, check=False)
        if out.returncode != 0:
            return False
        return all(s["reachable"] for s in json.loads(out.stdout)["shards"])

    def wait(self, condition, what):
        began = time.monotonic()
        end = began + WAIT_S
        while not condition():
            if time.monotonic() > end:
                raise AssertionError(f"timed out waiting for: {what}\n{self.log_tails()}")
            for key, p in list(self.processes.items()):  # another thread may kill one
                if p.poll() is not None and key in self.processes:
                    raise AssertionError(f"{key} exited with {p.returncode} while waiting: {what}\n{self.log_tails()}")
            time.sleep(min(0.25, self.first_pause_s + (time.monotonic() - began) / 20))  # most polls start a process

    def kill(self, key):
        """kill -9; the process is expected to be gone."""
        p = self.processes.pop(key)
        p.send_signal(signal.SIGKILL)
        if p.wait() < 0 and p.returncode != -signal.SIGKILL:
            raise AssertionError(f"{key} had already ended with {p.returncode}\n{self.log_tails()}")

    def snapshot(self, node, to):
        """Copies the folder of a running node as it is at one moment, like a snapshot of its disk."""
        p = self.processes[f"node-{node}"]
        p.send_signal(signal.SIGSTOP)
        try:
            os.waitid(os.P_PID, p.pid, os.WSTOPPED)
            subprocess.run(["cp", "-a", os.path.join(self.folder, "data", f"node-{node}"), to], check=True)
        finally:
            p.send_signal(signal.SIGCONT)

    def terminate(self, *keys):
        """Signals all at once; each shuts down cleanly."""
        for key in keys:
            self.processes[key].send_signal(signal.SIGTERM)
        for key in keys:
            code = self.processes.pop(key).wait(timeout=WAIT_S)
            if code != 0:
                raise AssertionError(f"{key} exited with {code}\n{self.log_tails()}")

    def stop(self):
        try:
            self.terminate(*self.processes)
            for key, path in self.logs.items():
                with open(path, encoding="utf-8", errors="replace") as f:
                    text = f.read()
                if re.search(r"ERROR: \w+Sanitizer|WARNING: ThreadSanitizer|runtime error:", text):
                    raise AssertionError(f"{key}: sanitizer report\n{text[-6000:]}")
                if re.search(r"Assertion `.*' failed", text):  # glibc's words: a node takes it for a damaged file
                    raise AssertionError(f"{key}: an assertion failed\n{text[-6000:]}")
                if " restarted times=" in text and not self.is_damaged:
                    raise AssertionError(f"{key}: crashed and restarted\n{text[-6000:]}")
        finally:
            for p in self.processes.values():
                p.kill()
                p.wait()
            self.processes = {}
            if self.tmp:
                self.tmp.cleanup()

    def peak_memory_kb(self, key):
        """The greatest resident size since reset_peak_memory, as the kernel tracks it."""
        with open(f"/proc/{self.processes[key].pid}/status", encoding="ascii") as f:
            return int(re.search(r"VmHWM:\s+(\d+)", f.read())[1])

    def reset_peak_memory(self, key):
        with open(f"/proc/{self.processes[key].pid}/clear_refs", "w", encoding="ascii") as f:
            f.write("5")

    def log(self, key):
        with open(self.logs[key], encoding="utf-8", errors="replace") as f:
            return f.read()

    def log_tails(self):
        def tail(text):
            report = re.search(r"ERROR: \w+Sanitizer|WARNING: ThreadSanitizer", text)
            return text[report.start():][:8000] if report else text[-1500:]

        return "\n".join(f"--- {k}\n{tail(self.log(k))}" for k in self.logs)

    # --- gateways ---

    def set_sources(self, sources):
        """Replaces the file; running gateways notice within a second."""
        with open(self.sources_file + ".new", "w", encoding="utf-8") as f:
            f.write("# sources\n" + "".join(source_line(name, *rest) for name, rest in sources.items()))
        os.replace(self.sources_file + ".new", self.sources_file)

    def url(self, gateway=1):
        return f"http://127.0.0.1:{self.gateway_ports[gateway - 1]}"

    def http(self, method, path, body=None, key=KEY, headers=None, gateway=1, port=None):
        """One request on a new connection. A dict or list is sent as JSON. Returns an Answer."""
        if isinstance(body, (dict, list)):
            body = json.dumps(body, ensure_ascii=False)
        connection = http.client.HTTPConnection("127.0.0.1", port or self.gateway_ports[gateway - 1], timeout=WAIT_S)
        try:
            connection.request(method, path, body.encode() if isinstance(body, str) else body,
                               {**({"Authorization": f"Bearer {key}"} if key else {}), **(headers or {})})
            answer = connection.getresponse()
            return Answer(answer.status, answer.headers, answer.read())
        finally:
            connection.close()

    def gateway_metrics(self, gateway=1):
        """{'name{labels}': value}, up to a second old."""
        page = self.http("GET", "/metrics", key=None, port=self.metrics_ports[f"gateway-{gateway}"]).body.decode()
        return {k: float(v) for k, v in (line.rsplit(" ", 1) for line in page.splitlines() if line[0] != "#")}

    def wait_gateway(self, i):
        def is_healthy():
            try:
                return self.http("GET", "/healthz", key=None, port=self.metrics_ports[f"gateway-{i}"]).status == 200
            except (OSError, http.client.HTTPException):
                return False

        self.wait(is_healthy, f"gateway {i} is healthy")

    # --- queries ---

    def ctl(self, *args, router=None, data=None, check=True, timeout=WAIT_S * 4, dates_balances=True):
        """If a list is asked for the time of its balances, it was exported just now."""
        cmd = [f"{BIN}/oneidctl", args[0], "-c", self.file]
        if router:
            cmd += ["--router", self.router_ends[router - 1]]
        cmd = self.command("client", cmd + list(args[1:]))
        out = subprocess.run(cmd, input=data, capture_output=True, text=True, timeout=timeout)
        if dates_balances and out.returncode == 2 and "give that time, as in --as-of" in out.stderr:
            moment = subprocess.check_output(self.command("client", ["date", "+%FT%T.%3N%:z"]), text=True).strip()
            if "--out" in args:  # the refused run has saved its guess
                os.remove(args[args.index("--out") + 1])
            return self.ctl(*args, "--as-of", moment, router=router, data=data, check=check, timeout=timeout)
        if check and out.returncode != 0:
            raise AssertionError(f"{cmd} exited with {out.returncode}\n{out.stdout}\n{out.stderr}\n{self.log_tails()}")
        return out

    def json(self, *args, **kw):
        return json.loads(self.ctl(args[0], *args[1:], "--json", **kw).stdout)

    def events(self, events, deadline=PATIENT, **kw):
        """Imports dicts as JSON lines, generating a message_id where one is missing."""
        SENT.append(events)
        lines = []
        for i, e in enumerate(events):
            e = dict(e)
            e.setdefault("message_id", f"m{id(events)}-{i}")
            lines.append(json.dumps(e, ensure_ascii=False))
        return self.ctl("import", "-", *deadline, data="\n".join(lines) + "\n", **kw)

    def count(self, expr):
        """Waits for a count that covers all shards."""
        answers = []

        def is_whole():
            answers.append(self.json("count", expr))
            return not answers[-1]["partial"]

        self.wait(is_whole, f"all shards count {expr}")
        return answers[-1]["count"]

    def stats(self):
        """Waits for an answer that covers all shards."""
        answers = []

        def is_whole():
            answers.append(self.ctl("stats", "--json", check=False))
            return answers[-1].returncode == 0

        self.wait(is_whole, "all shards report their stats")
        return json.loads(answers[-1].stdout)

    def importer(self, path, *options, router=None):
        cmd = [f"{BIN}/oneidctl", "import", "-c", self.file, *PATIENT, *options, path]
        if router:
            cmd[2:2] = ["--router", self.router_ends[router - 1]]
        return subprocess.Popen(cmd, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def finish(self, importers):
        for p in importers:
            out, err = p.communicate(timeout=WAIT_S * 5)
            if p.returncode != 0:
                raise AssertionError(f"an importer exited with {p.returncode}\n{out}\n{err}\n{self.log_tails()}")


class ClusterTest(unittest.TestCase):
    """A cluster per test, stopped and checked at its end."""

    options = {}

    def setUp(self):
        self.cluster = Cluster(**self.options).start()
        self.addCleanup(self.cluster.stop)


class SharedClusterTest(unittest.TestCase):
    """One cluster for all tests of the class; they must leave its data unchanged."""

    options = {}

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(**cls.options).start()
        cls.addClassCleanup(cls.cluster.stop)
