"""Core dumps, permissions of keys, and addresses that only look like loopback."""
import os
import resource
import subprocess
import unittest
from unittest import mock

from harness import BIN, Cluster


def dump_filter(pid):
    with open(f"/proc/{pid}/coredump_filter", encoding="ascii") as f:
        return int(f.read(), 16)


class HardeningTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(nodes=1, shards=1, secure=True)
        self.addCleanup(self.cluster.stop)
        self.keys = f"{self.cluster.folder}/keys"
        self.allowed = f"{self.keys}/allowed"

    def assert_start_fails(self, text):
        c = self.cluster
        for name, start in (("node-1", c.start_node), ("router-1", c.start_router)):
            start(1)
            process = c.processes.pop(name)
            self.addCleanup(process.kill)
            c.wait(lambda p=process, n=name: p.poll() is not None or " serving " in c.log(n), f"{name} ends or serves")
            self.assertEqual(process.poll(), 1)
            self.assertIn(text, c.log(name))
        self.assertIn(text, c.ctl("stats", check=False).stderr)

    def test_no_program_dumps_its_memory(self):
        fifo = f"{self.cluster.folder}/fifo"
        os.mkfifo(fifo)
        for program, *args in (("oneid-node", "-n", "1"), ("oneid-router", "-r", "1"), ("oneid-gateway", "-g", "1"),
                               ("oneidctl", "stats"), ("oneid-load", "ingest")):
            # The program waits for its cluster file while we look at it.
            with self.subTest(program), subprocess.Popen([f"{BIN}/{program}", *args, "-c", fifo], stderr=subprocess.DEVNULL) as p:
                with open(fifo, "wb"):
                    self.assertEqual((resource.prlimit(p.pid, resource.RLIMIT_CORE), dump_filter(p.pid)), ((0, 0), 0))

    def test_core_dumps_can_be_asked_for(self):
        with mock.patch.dict(os.environ, ONEID_CORE_DUMPS="1"):
            self.cluster.start()
        for p in self.cluster.processes.values():
            self.assertEqual(dump_filter(p.pid), dump_filter("self"))
            self.assertEqual(resource.prlimit(p.pid, resource.RLIMIT_CORE)[1], resource.getrlimit(resource.RLIMIT_CORE)[1])

    def test_a_writable_list_or_folder_is_refused_at_start(self):
        os.chmod(self.allowed, 0o666)
        self.assert_start_fails("allowed: others may change these keys: chmod go-w it")
        os.chmod(self.allowed, 0o644)
        os.chmod(self.keys, 0o777)
        self.assert_start_fails("keys: others may replace the keys in this folder: chmod go-w it")
        os.chmod(self.keys, 0o1777)
        self.cluster.start()

    def test_a_link_does_not_hide_a_writable_folder(self):
        public = f"{self.cluster.folder}/public"
        os.mkdir(public)
        os.chmod(public, 0o777)
        for name in ("node-1.key", "router-1.key", "admin.key"):
            os.rename(f"{self.keys}/{name}", f"{public}/{name}")
            os.symlink(f"{public}/{name}", f"{self.keys}/{name}")
        self.assert_start_fails("public: others may replace")

    @unittest.skipUnless(os.geteuid() == 0, "needs chown")
    def test_other_groups_and_planted_files_are_refused(self):
        os.chown(self.allowed, 12345, 12345)
        os.chmod(self.allowed, 0o664)
        self.assert_start_fails("allowed: others may change")
        os.chmod(self.allowed, 0o644)
        os.chmod(self.keys, 0o1777)
        self.assert_start_fails("keys: others may replace")

    def test_a_writable_list_is_not_reloaded_until_it_is_protected(self):
        c = self.cluster.start()
        line = c.ctl("keygen", "--name", "new", "--roles", "admin").stdout.splitlines()[-1]
        os.chmod(self.allowed, 0o666)
        with open(self.allowed, "a", encoding="ascii") as f:
            f.write(line + "\n")
        for name in c.processes:
            c.wait(lambda n=name: "allowed_keys_" in c.log(n), f"{name} sees the change")
            self.assertRegex(c.log(name), "allowed_keys_damaged .*chmod go-w")
            self.assertNotIn("allowed_keys_loaded", c.log(name))
        os.chmod(self.allowed, 0o644)
        c.wait(lambda: "allowed_keys_loaded" in c.log("router-1"), "the router reads the list")
        c.ctl("stats", "--key", f"{self.keys}/new.key")


class LoopbackTest(unittest.TestCase):
    def test_plain_text_needs_a_real_loopback_address(self):
        for host, is_loopback in (("127.evil.example.com", False), ("127.0.0.1.example.com", False), ("127.0.0.256", False),
                                  ("127.a.io", False), ("128.0.0.1", False), ("127.255.255.254", True), ("localhost", True)):
            c = Cluster(nodes=1, secure=False, host_of=lambda _, h=host: h)
            self.addCleanup(c.stop)
            out = c.ctl("config", check=False)
            self.assertEqual((out.returncode == 0, "for this machine only" not in out.stderr), (is_loopback, is_loopback), host)


if __name__ == "__main__":
    unittest.main(verbosity=2)
