"""oneidctl init, up, ps and down, as a new user runs them."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest

from harness import BIN, WAIT_S, free_ports, patient
from marks import promise

ROOT = pathlib.Path(__file__).resolve().parents[2]
ENV = {**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}:/usr/sbin"}


def first_of_free_ports(n):
    """Reserves n ports in a row, as free_ports does single ones."""
    while True:
        first = free_ports(1)[0]
        with contextlib.suppress(OSError):
            for port in range(first + 1, first + n):
                with socket.socket(type=socket.SOCK_DGRAM) as lock, socket.socket() as probe:
                    lock.bind(("127.0.0.1", port))
                    probe.bind(("127.0.0.1", port))
                    lock.detach()
            return first


def with_small_schema(text):
    """Gives a cluster file a schema without earning rules, consents and tables."""
    schema = re.compile(r"^timezone:.*^limits:", re.M | re.S)
    small = schema.search((ROOT / "tests/support/cluster.yml").read_text(encoding="utf-8"))[0]
    return schema.sub(lambda _: small, text)


def wait(condition):
    end = time.monotonic() + WAIT_S
    while not condition():
        assert time.monotonic() < end, "timed out"
        time.sleep(0.02)


class FolderTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-it-"))).resolve()
        self.addCleanup(self.end_servers)

    def end_servers(self):
        for pid in self.servers().values():
            os.kill(pid, signal.SIGKILL)
        for log in self.folder.rglob("*.log"):
            self.assertNotRegex(log.read_text(errors="replace"), r"ERROR: \w+Sanitizer|runtime error:")

    def add_machine(self, *unshare):
        holder = self.enterContext(subprocess.Popen([*unshare, "sh", "-c", "ip link set lo up && echo && exec cat"],
                                                    env=ENV, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        if not holder.stdout.readline():
            self.skipTest("this system gives no network namespace, or lacks the program ip")
        return holder.pid, ("nsenter", "-t", str(holder.pid), "--user", "--net", "--preserve-credentials")

    def servers(self):
        """{name: pid} of the processes that log into our folder, whatever the pid files say."""
        found = {}
        for path in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                args = (path / "cmdline").read_text(errors="replace").split("\0")[:-1]
                if args[-2:-1] == ["-l"] and args[-1].startswith(f"{self.folder}/"):
                    found[pathlib.Path(args[-1]).stem] = int(path.name)
        return found

    def run_command(self, *command, status=0, cwd=None, env=ENV):
        done = subprocess.run(command, cwd=cwd or self.folder, env=env, stdin=subprocess.DEVNULL,
                              capture_output=True, encoding="utf-8", timeout=WAIT_S)
        self.assertEqual(done.returncode, status, done)
        return done

    def ctl(self, *args, **options):
        return self.run_command("oneidctl", *args, **options)

    def start(self, *command):
        return self.enterContext(subprocess.Popen(command, cwd=self.folder, env=ENV, encoding="utf-8",
                                                  stdout=subprocess.PIPE, stderr=subprocess.PIPE))

    def init(self, nodes=1, shards=1):
        self.port = first_of_free_ports(2 + nodes)
        self.ctl("init", "--port", str(self.port), "--nodes", str(nodes))
        self.edit(lambda text: patient(text).replace("\nshards: 1 ", f"\nshards: {shards} "))

    def edit(self, change):
        file = self.folder / "cluster.yml"
        file.write_text(change(file.read_text(encoding="utf-8")), encoding="utf-8")

    def assert_nothing_runs(self):
        self.assertEqual(self.servers(), {})
        self.assertEqual(list(self.folder.rglob("*.pid")), [])


class InitTest(FolderTest):
    def test_the_default_is_one_node_with_the_shipped_schema(self):
        self.assertIn("gateways.secret: each gateway needs it", self.ctl("init").stdout)
        config = json.loads(self.ctl("config", "--json").stdout)
        self.assertEqual([p["listen"] for kind in ("nodes", "routers", "gateways") for p in config[kind]],
                         ["tcp://127.0.0.1:7101", "tcp://127.0.0.1:7001", "http://127.0.0.1:7080"])
        ours, shipped = ((top / "cluster.yml").read_text(encoding="utf-8") for top in (self.folder, ROOT))
        schema = re.compile(r"^timezone:.*^limits:", re.M | re.S)
        self.assertEqual(schema.search(ours)[0], schema.search(shipped)[0])
        self.assertEqual(re.findall(r"^  - .*memory_mb: (\d+)", ours, re.M), [])
        self.assertEqual([p for p in (self.folder / "keys").iterdir() if p.stat().st_mode & 0o077], [])

    def test_retail_changes_nothing_and_the_help_leaves_it_out(self):
        (self.folder / "other").mkdir()
        self.assertEqual(self.ctl("init", "--retail", cwd=self.folder / "other").stdout.partition("\n\n")[2],
                         self.ctl("init").stdout.partition("\n\n")[2])
        self.assertEqual((self.folder / "other/cluster.yml").read_bytes(), (self.folder / "cluster.yml").read_bytes())
        self.assertNotIn("--retail", self.ctl("init", "--help").stdout)

    def test_its_gateway_trains_and_has_the_key_for_it(self):
        self.ctl("init")
        file = self.folder / "cluster.yml"
        self.assertIn("console: true, train: true}\n", file.read_text("utf-8"))
        second = '  - {id: 2, listen: "http://127.0.0.1:7081", train: true}\n'
        file.write_text(file.read_text("utf-8").replace("\ngateways:\n", f"\ngateways:\n{second}"), "utf-8")
        self.ctl("keygen", "--all")
        self.assertEqual(len(re.findall(r"admin +gateway-[12]$", (self.folder / "keys/allowed").read_text(), re.M)), 2)

    def test_it_never_overwrites(self):
        for name in ("cluster.yml", "keys", "data"):
            (self.folder / name).write_text("mine")
            self.assertIn(f"{name} exists", self.ctl("init", status=1).stderr)
            self.assertEqual([(p.name, p.read_text()) for p in self.folder.iterdir()], [(name, "mine")])
            (self.folder / name).unlink()

    def test_bad_arguments_write_nothing(self):
        for args, status, says in ((["--port", "0"], 2, "--port"), (["--port", "65534"], 2, "at most 65533"),
                                   (["--nodes", "1025"], 2, "1 to 1024"), (["--router", "x"], 2, "takes no --router"),
                                   (["--programme"], 2, "--programme"),
                                   (["-c", "nowhere/c.yml"], 1, "nowhere/c.yml")):
            self.assertIn(says, self.ctl("init", *args, status=status).stderr)
        self.assertEqual(list(self.folder.iterdir()), [])

    def test_the_printed_commands_work(self):
        (self.folder / "it's here").mkdir()
        out = self.ctl("init", "-c", "it's here/shop.yml", "--port", str(first_of_free_ports(3))).stdout
        printed = self.run_command("bash", "-e", "-c", out.split("Then:")[1]).stdout
        self.assertRegex(printed, r'(?s)\nserving\n.*accepted 1.*1 of 1 members.*"\+8613900010001".*down\n$')
        self.assert_nothing_runs()

    def test_the_tools_name_the_release_of_the_project(self):
        release = re.search(r"project\(oneid VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
        for program in ("oneidctl", "oneid-load"):
            self.assertEqual(self.run_command(program, "--version").stdout, f"{program} {release}\n")


class UpTest(FolderTest):
    @promise("connected")
    def test_import_a_csv_count_and_look_a_person_up(self):
        self.init()
        self.ctl("up")
        (self.folder / "members.csv").write_text("会员号,手机号,城市\nm1,13900170001,上海\nm2,13900170002,杭州\n", "utf-8")
        self.ctl("import", "members.csv", "--guess", "--yes")
        self.assertEqual(self.ctl("count", "city = 上海").stdout, "1 of 2 members\n")
        key = (self.folder / "keys/source-local.key").read_text()
        answer = self.run_command("curl", "-sSf", "--noproxy", "*", "-H", f"Authorization: Bearer {key}",
                                  f"http://127.0.0.1:{self.port}/v1/profiles/phone:13900170002")
        self.assertEqual(json.loads(answer.stdout)["identities"]["member"], ["m2"])
        self.assertEqual(self.ctl("down").stdout, "down\n")
        self.assert_nothing_runs()
        self.ctl("up")
        self.assertEqual(self.ctl("count", "true").stdout, "2 of 2 members\n")

    def test_an_opt_out_is_stored_and_an_order_earns_points(self):
        self.init()
        self.ctl("up")
        ids = {"member": "M1", "phone": "13900010001"}
        events = ({"message_id": "m1", "ids": ids, "consent": {"marketing.sms": False}},
                  {"ids": ids, "event": {"name": "order", "order_no": "A", "amount": 120}})
        (self.folder / "events.jsonl").write_text("\n".join(map(json.dumps, events)))
        self.assertIn("accepted 2, duplicates 0, rejected 0, refused links 0, ignored fields 0",
                      self.ctl("import", "events.jsonl").stdout)
        profile = json.loads(self.ctl("get", "member:M1", "--json").stdout)
        self.assertEqual((profile["consents"]["marketing.sms"], profile["counters"]["points"]), (False, 120))

    def test_three_nodes_and_two_starts_at_once(self):
        self.init(nodes=3)
        both = [self.start("oneidctl", "up"), self.start("oneidctl", "up")]
        printed = "".join(p.communicate(timeout=WAIT_S)[0] for p in both)
        self.assertEqual([p.returncode for p in both], [0, 0])
        before = self.servers()
        self.assertEqual(sorted(before), ["gateway-1", "node-1", "node-2", "node-3", "router-1"])
        self.assertEqual(printed.count("started "), 5)
        self.assertEqual(json.loads(self.ctl("node", "list", "--json").stdout)["replicas"], 3)

        os.kill(before.pop("node-2"), signal.SIGKILL)
        wait(lambda: "node-2" not in self.servers())
        self.assertRegex(self.ctl("ps", status=1).stdout, rf"node-1 +pid {before['node-1']} .*\nnode-2 +does not run")
        self.assertEqual(re.findall(r"started (\S+),", self.ctl("up").stdout), ["node-2"])
        self.assertLess(before.items(), self.servers().items())
        self.ctl("ps")

        self.edit(lambda text: re.sub(r"gateways:\n.*\n", "", text))
        self.ctl("down")
        self.assert_nothing_runs()

    def test_a_revoked_or_absent_admin_key_does_not_prevent_a_start(self):
        self.init()
        allowed = self.folder / "keys/allowed"
        listed = allowed.read_text()
        allowed.write_text(re.sub(r".* admin\n", "", listed))
        self.assertIn("the shards were not asked", self.ctl("up").stderr)
        self.ctl("down")
        allowed.write_text(listed)
        (self.folder / "keys/admin.key").unlink()
        done = self.ctl("up")
        self.assertEqual(done.stderr, "")
        self.assertEqual(done.stdout.splitlines()[-1], "running; oneidctl status --key FILE tells whether it serves")
        self.assertEqual(len(self.servers()), 3)

    def test_stale_pid_files_and_a_copied_folder_harm_no_other_process(self):
        self.init()
        other = self.enterContext(subprocess.Popen(["cat"], stdin=subprocess.PIPE))
        (self.folder / "data").mkdir()
        for command in ("down", "up"):
            for name, text in (("node-1", f"{other.pid}\n"), ("router-1", "-1\n"), ("gateway-1", "")):
                (self.folder / f"data/{name}.pid").write_text(text)
            self.ctl(command)
        self.assertIsNone(other.poll())
        running = self.servers()
        self.assertEqual(len(running), 3)

        copy = self.folder / "copy"
        shutil.copytree(self.folder / "data", copy / "data", ignore=shutil.ignore_patterns("node-1"))
        shutil.copy(self.folder / "cluster.yml", copy)
        self.assertIn("no process", self.ctl("down", cwd=copy).stderr)
        self.assertEqual(self.servers(), running)
        (self.folder / "link").symlink_to(".")
        self.ctl("down", "-c", "link/cluster.yml")
        self.assertEqual(self.servers(), {})


class FailedStartTest(FolderTest):
    def test_a_busy_port(self):
        self.init()
        for offset, name in enumerate(("gateway-1", "router-1", "node-1")):
            with socket.create_server(("127.0.0.1", self.port + offset)):
                said = self.ctl("up", status=1).stderr
            self.assertRegex(said, rf"(?s){name} has exited.*{self.port + offset}.*in use")
            self.assert_nothing_runs()

    def test_a_damaged_shard_does_not_stop_the_others(self):
        self.init(shards=4)
        self.ctl("up")
        self.ctl("segment", "define", "all", "true")  # so that each shard has something to write
        self.ctl("down")
        (runs,) = self.folder.glob("data/node-1/shard-1/runs-*.mdb")
        runs.unlink()
        self.assertIn("shard 1 does not serve: its state is damaged on node 1", self.ctl("up", status=1).stderr)
        self.assertEqual(len(self.servers()), 3)
        found = self.ctl("check", "--quick", "--deadline", "1000", status=1).stdout
        self.assertIn(f"shard-1/{runs.name} is missing", found)

    def test_up_leaves_the_survivor_of_a_lost_majority_running(self):
        self.init(nodes=3)
        self.ctl("up")
        self.ctl("down")
        for node in (2, 3):
            shutil.rmtree(self.folder / f"data/node-{node}")
        self.assertIn("shard 0 does not serve: its state is lost on", self.ctl("up", status=1).stderr)
        self.assertIn("node-1", self.servers())

    def test_a_damaged_log_does_not_stop_the_other_nodes(self):
        self.init(nodes=2, shards=4)
        self.ctl("up")
        self.ctl("down")
        for file in (self.folder / "data/node-2/log").iterdir():
            with file.open("r+b") as f:
                f.write(b"damage" * 1000)
        self.assertRegex(self.ctl("up", status=1).stderr, "(?s)node-2 has exited.*CORRUPT.*go on")
        self.assertEqual(sorted(self.servers()), ["gateway-1", "node-1", "router-1"])

    def test_processes_that_ran_before_go_on(self):
        self.init()
        self.ctl("up")
        running = self.servers()
        os.kill(running.pop("gateway-1"), signal.SIGKILL)
        wait(lambda: "gateway-1" not in self.servers())
        (self.folder / "keys/sources.yml").write_text("- nonsense\n")
        self.assertIn("sources.yml:1:3", self.ctl("up", status=1).stderr)
        self.assertEqual(self.servers(), running)

    def test_programs_come_from_beside_oneidctl_or_from_the_path(self):
        self.init()
        (self.folder / "bin").mkdir()
        alone = shutil.copy(f"{BIN}/oneidctl", self.folder / "bin")
        (self.folder / "bin/oneid-node").symlink_to(f"{BIN}/oneid-node")
        said = self.run_command(alone, "up", status=1, env={**ENV, "PATH": str(self.folder)}).stderr
        self.assertIn("oneid-router is neither beside oneidctl nor on PATH", said)
        self.assert_nothing_runs()
        self.run_command(alone, "up")

    def test_the_deadline_and_ctrl_c(self):
        self.init()
        (self.folder / "oneidctl").symlink_to(f"{BIN}/oneidctl")
        never_serves = self.folder / "oneid-gateway"
        never_serves.write_text(f"#!{sys.executable}\nimport signal\nsignal.pause()\n")
        never_serves.chmod(0o700)
        self.assertIn("--deadline", self.run_command("./oneidctl", "up", "--deadline", "300", status=1).stderr)
        self.assert_nothing_runs()

        up = self.start("./oneidctl", "up")
        wait(lambda: len(self.servers()) == 3)
        up.send_signal(signal.SIGINT)
        self.assertIn("interrupted", up.communicate(timeout=WAIT_S)[1])
        self.assertEqual(up.returncode, 1)
        self.assert_nothing_runs()


class TwoMachinesTest(FolderTest):
    """Each machine is a network namespace, with a cable only to the other."""

    def test_each_machine_starts_its_own_processes_without_the_other(self):
        _, first = self.add_machine("unshare", "--map-root-user", "--net")
        pid, second = self.add_machine(*first, "unshare", "--net")
        self.run_command(*first, "ip", "link", "add", "m1", "type", "veth", "peer", "name", "m2", "netns", str(pid))
        for n, machine in ((1, first), (2, second)):
            self.run_command(*machine, "sh", "-c", f"ip address add 10.9.0.{n}/24 dev m{n} && ip link set m{n} up")
        (self.folder / "cluster.yml").write_text("""
            cluster: two
            data: ./data
            shards: 2
            security: {keys: ./keys}
            sources: ./keys/sources.yml
            nodes: [{id: 1, listen: "tcp://10.9.0.1:7101"}, {id: 2, listen: "tcp://10.9.0.2:7101"}]
            routers: [{id: 1, listen: "tcp://10.9.0.1:7001"}, {id: 2, listen: "tcp://10.9.0.2:7001"}]
            gateways:
              - {id: 1, listen: "http://0.0.0.0:7080", allow_plain_http: true}
              - {id: 2, listen: "http://0.0.0.0:7080", allow_plain_http: true}
            timezone: UTC
            identities: [{name: member, limit: 1}]
            """)
        # The process that exits first is the one reported.
        self.assertRegex(self.run_command(*first, "oneidctl", "up", status=1).stderr, r"(node|router|gateway)-1\.key")
        self.assertFalse((self.folder / "keys").exists())
        self.ctl("keygen", "--all")
        # The first machine has all keys, and the second only its own.
        two = self.folder / "two"
        shutil.copytree(self.folder / "keys", two / "keys", ignore=shutil.ignore_patterns("*-1.key", "admin.key"))
        shutil.copy(self.folder / "cluster.yml", two)

        self.assertIn("other machines", self.run_command(*first, "oneidctl", "up").stdout)
        self.assertEqual(sorted(self.servers()), ["gateway-1", "node-1", "router-1"])
        self.run_command(*second, "oneidctl", "up", cwd=two)
        self.assertEqual(len(self.servers()), 6)
        self.run_command(*first, "oneidctl", "ping", "--deadline", "60000")
        self.run_command(*first, "oneidctl", "down")
        self.assertEqual(sorted(self.servers()), ["gateway-2", "node-2", "router-2"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
