"""A cluster whose wall clock begins at a chosen time, on a frozen folder or a new one."""
import datetime
import http.server
import itertools
import json
import pathlib
import re
import shutil
import tarfile
import threading
import time
import urllib.parse

from harness import BIN, KEY, PATIENT, Cluster, with_clock, write_clock

HERE = pathlib.Path(__file__).resolve().parent
FROZEN_AT = int(datetime.datetime.fromisoformat("2026-06-15T10:00:00+08:00").timestamp())
OPENED_AT = FROZEN_AT + 3600
# Before the log's last entry. At a later time, the entry with which a scrub pads the log would move the clock in row S.
REPLAYED_AT = FROZEN_AT - 3600
YEARS_LATER = FROZEN_AT + 5 * 365 * 86400
NODES, SHARDS = (1, 2, 3), 4
STEPS_PATH = "/steps"  # automations post here
REFUSED_NAME, UNANSWERED_NAME = "空号", "无回音"  # the provider fails a message that carries one of these


def pack(archive, members):
    def anonymous(info):
        info.uid = info.gid = 0
        info.uname = info.gname = ""
        info.mtime = FROZEN_AT
        return None if "__pycache__" in info.name else info

    with tarfile.open(archive, "w:xz", preset=9) as tar:
        for name, path in members.items():
            if path.exists():
                tar.add(path, name, filter=anonymous)


class Receiver(http.server.BaseHTTPRequestHandler):
    def play_aliyun(self) -> None:
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
        params = json.loads(query["TemplateParam"])
        self.server.messages.append((query["PhoneNumbers"], query["TemplateCode"], *params.values()))
        codes = {REFUSED_NAME: "isv.MOBILE_NUMBER_ILLEGAL", UNANSWERED_NAME: "isp.SYSTEM_ERROR"}
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"Code": codes.get(params.get("name"), "OK")}).encode())

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.headers["x-acs-action"] == "SendSms":
            self.play_aliyun()
            return
        if self.path == STEPS_PATH:
            self.server.steps.append((self.headers, body))
        else:
            self.server.posts[self.headers["webhook-id"]] = {
                "headers": {name.lower(): True for name in self.headers if name.lower().startswith("webhook-")},
                "body": json.loads(body)}
        self.send_response(204)
        self.end_headers()

    def log_message(self, *args):
        pass


class PinnedCluster(Cluster):
    """Use it in a `with`. Its webhooks post to `receiver`."""

    switched_to: int | None = None  # the rules, if they are not those of the frozen folder
    has_gained_keys = False  # by the switch, in a new version of the schema
    gained_ledgers = ()  # the counters that have gained `ledger` then

    def __init__(self, at, gateways=0, shards=SHARDS, **options):
        super().__init__(nodes=len(NODES), shards=shards, replicas=3, metrics=True, secure=False, gateways=gateways,
                         sources={"test": (KEY, "write, read, export, watch, define")}, transport="libzmq", **options)
        self.path = pathlib.Path(self.folder)
        self.set_clock(at)
        (self.path / "hook.secret").write_text("whsec_" + "test" * 11 + "\n")
        self.receiver = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
        self.receiver.posts, self.receiver.steps, self.receiver.messages = {}, [], []
        threading.Thread(target=self.receiver.serve_forever, args=(0.05,), daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *error):
        try:
            gone = [key for key, process in self.processes.items() if process.poll() is not None]
            assert not gone, f"{gone} exited\n{self.log_tails()}"
        finally:
            for key in list(self.processes):  # the folder is thrown away, so a clean stop would only cost time
                self.kill(key)
            self.receiver.shutdown()
            self.receiver.server_close()
            self.stop()

    def set_clock(self, at):
        write_clock(f"{self.folder}/clock", at - int(time.time()))

    def command(self, key, args):
        return ["env", "no_proxy=127.0.0.1", *with_clock(args, f"{self.folder}/clock")]

    def backup_command(self, verb, *options):
        return self.command("client", [f"{BIN}/oneid-backup", verb, f"{self.folder}/archive", "-c", self.file,
                                       "--archive-key", f"{self.folder}/archive.secret", *options])

    def use(self, text):
        """Writes a cluster file: `text` with this cluster's ports."""
        if not self.gateway_ports:
            text = re.sub(r"^(gateways|sources|webhooks|webhook_targets|channels):.*\n(  .*\n)*", "", text, flags=re.M)
        for before, ports in ((r'listen: "tcp://127\.0\.0\.1:', self.node_ports + self.router_ports),
                              (r'listen: "http://127\.0\.0\.1:', self.gateway_ports),
                              (r'url: "http://127\.0\.0\.1:', itertools.repeat(self.receiver.server_port)),
                              (r'", metrics: ', self.metrics_ports.values())):
            left = iter(ports)
            text = re.sub(rf"({before})\d+", lambda found: f"{found[1]}{next(left)}", text)
        pathlib.Path(self.file).write_text(text)

    def thaw(self, archive):
        shutil.unpack_archive(archive, self.folder)
        self.use(pathlib.Path(self.file).read_text())

    def use_shipped(self, file):
        self.use(file.read_text())
        self.ctl("keygen", "--all")
        self.metrics_ports = {"gateway-1": port for port in self.gateway_ports}  # /healthz is there too

    def receiver_url(self) -> str:
        return f"http://127.0.0.1:{self.receiver.server_port}"

    def steps_url(self) -> str:
        return self.receiver_url() + STEPS_PATH

    def node_folder(self, i):
        return self.path / f"data/node-{i}"

    def metrics_page(self, key):
        return self.http("GET", "/metrics", key=None, port=self.metrics_ports[key]).body.decode()

    def has_applied_all(self):
        """Each shard has a leader, and all its replicas have applied the same log to its end."""
        try:
            pages = "".join(self.metrics_page(f"node-{i}") for i in NODES)
        except OSError:
            return False
        for shard in range(SHARDS):
            def gauges(name):
                return re.findall(rf'^oneid_shard_{name}{{shard="{shard}"}} (\d+)', pages, re.M)

            ends = gauges("applied_index") + gauges("last_index")
            if len(ends) != 2 * len(NODES) or len(set(ends)) != 1 or gauges("has_leader") != ["1"] * len(NODES):
                return False
        return True

    def replay(self):
        """Lets the nodes apply their logs and write checkpoints. Without a router, nothing else changes."""
        for i in NODES:
            self.start_node(i)
        self.wait(self.has_applied_all, "the logs are applied")
        self.terminate(*self.processes)

    def has_wanted_leaders(self):
        status = json.loads(self.ctl("status", "--json", check=False).stdout)
        away = [shard for shard in status["shards"] if shard["leader"] != shard["wanted"]]
        for shard in away:
            self.ctl("leader", str(shard["shard"]), str(shard["wanted"]), check=False)
        return status["ok"] and not away

    def serve(self):
        """Starts all processes. Returns when the leaders stay where they are, and no merge is open."""
        self.start_leaders()
        self.settle()

    def upgrade_and_serve(self) -> None:
        """Likewise, for a folder whose rules today's programs do not serve."""
        self.start_leaders()
        self.upgrade()
        self.settle()

    def start_leaders(self) -> None:
        """Starts all processes. Under rules that are not served, a gateway stays unhealthy until the switch."""
        for i in NODES:
            self.start_node(i)
        self.start_router(1)
        self.wait_serving()
        if self.gateway_ports:
            self.start_gateway(1)
        self.wait(self.has_wanted_leaders, "the wanted leaders lead")

    def upgrade(self) -> None:
        """The switch would wait for the story's steps: `greet` has no consent, and `texts` no `receipts`. The command
        gets a file with both, and the gateway goes on with what is stored."""
        file, text = self.path / "upgrade.yml", (self.path / "cluster.yml").read_text("utf-8")
        for name, key in (("sms", "consent: marketing.sms"), ("texts", "receipts: off")):
            text = text.replace(f"- {{name: {name}, ", f"- {{name: {name}, {key}, ")
        file.write_text(text, "utf-8")
        said = self.ctl("upgrade", "--yes", "-c", str(file), *PATIENT).stdout
        told = said.partition("switched to rules ")[2] or said.partition("nothing to do: the cluster has rules ")[2]
        rules = self.switched_to = int(told.split()[0].rstrip(";,"))
        self.has_gained_keys |= "has the new keys" in said
        if self.has_gained_keys:
            self.gained_ledgers = re.findall(r"name: (\w+), +type: counter(?!.*ledger: true)", text)
        self.wait(lambda: {replica.get("rules") for shard in self.json("status", check=False)["shards"]
                           for replica in shard["replicas"]} == {rules}, "all replicas have switched")

    def settle(self) -> None:
        if self.gateway_ports:
            self.wait_gateway(1)
        self.wait(lambda: self.stats()["merging"] == 0, "no merge is open")
        if STEPS_PATH in pathlib.Path(self.file).read_text() and self.gateway_ports:
            self.wait(lambda: not self.finds("automation_unattended"), "the gateway runs the automations")

    def finds(self, finding: str) -> bool:
        return any(found["finding"] == finding for found in self.json("check", "--quick", check=False)["cluster"])

    def wait_expired(self):
        """Years later, sweeps drop all tombstones."""
        self.wait(lambda: self.stats()["tombstones"] == 0, "the tombstones are dropped")

    def wait_imports_closed(self) -> None:
        """Closing an import changes the catalogue, which then spreads to all shards."""
        self.wait(lambda: all(entry["state"] != "open" for entry in self.json("imports")["imports"])
                  and not self.finds("catalogue_behind"), "all shards have closed the imports")

    def halt(self):
        for kind in ("gateway", "router", "node"):
            self.terminate(*(key for key in self.processes if key.startswith(kind)))
