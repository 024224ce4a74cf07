"""oneidctl top, in a terminal and without one, and the progress of a task."""
import fcntl
import json
import os
import pty
import re
import select
import signal
import struct
import subprocess
import termios
import unittest

from harness import BIN, KEY, WAIT_S, ClusterTest

ENTER, LEAVE, HOME = "\033[?1049h\033[?25l", "\033[?25h\033[?1049l", "\033[H"


def people(first, n):
    return [{"message_id": f"e{i}", "ids": {"openid": f"o{i}"}} for i in range(first, first + n)]


class Terminal:
    """Runs `top` with a terminal of its own."""

    def __init__(self, cluster):
        self.cluster, self.text = cluster, ""
        self.master, self.slave = pty.openpty()
        self.mode = termios.tcgetattr(self.slave)
        self.resize(24, 80)
        self.process = subprocess.Popen([f"{BIN}/oneidctl", "top", "-c", cluster.file, "--interval", "1"],
                                        stdin=self.slave, stdout=self.slave, stderr=self.slave,
                                        env={**os.environ, "TERM": "xterm"}, start_new_session=True,
                                        preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0))

    def close(self):
        self.process.kill()
        self.process.wait()
        os.close(self.master)
        os.close(self.slave)

    def resize(self, lines, columns):
        fcntl.ioctl(self.master, termios.TIOCSWINSZ, struct.pack("HHHH", lines, columns, 0, 0))

    def read(self):
        while select.select([self.master], [], [], 0)[0]:
            self.text += os.read(self.master, 65536).decode()
        return self.text

    def lines(self):
        return re.sub(r"\033\[2?[JK]", "", self.read().rpartition(HOME)[2]).split("\r\n")

    def see(self, pattern):
        self.cluster.wait(lambda: re.search(pattern, "\n".join(self.lines()), re.M), f"top shows {pattern}")

    def is_restored(self):
        return self.read().endswith(LEAVE) and termios.tcgetattr(self.slave) == self.mode


class TopTest(ClusterTest):
    options = {"nodes": 2, "shards": 12}

    def terminal(self):
        t = Terminal(self.cluster)
        self.addCleanup(t.close)
        t.see(r"routers 1/1   nodes 2/2   shards 12/12")
        self.assertTrue(t.text.startswith(ENTER))
        return t

    def test_the_screen_follows_the_terminal_and_the_cluster(self):
        c, t = self.cluster, self.terminal()
        t.resize(14, 40)
        c.wait(lambda: len(t.lines()) == 14 and max(map(len, t.lines())) <= 40, "it fits")
        t.see(r"^and 1\d more$")
        t.resize(40, 100)
        t.process.send_signal(signal.SIGTSTP)
        c.wait(t.is_restored, "the shell has its terminal")
        c.wait(lambda: t.process.send_signal(signal.SIGCONT) or not t.is_restored(), "it goes on")
        c.kill("node-2")
        t.see(r"^2 +AWAY$")
        t.see(r"LAG\n1 +NO LEADER")
        c.kill("router-1")
        t.see("^no router answers: ")
        c.start_node(2)
        c.start_router(1)
        t.see("nodes 2/2   shards 12/12")
        for terminal, key in ((t, b"q"), (self.terminal(), b"\003")):
            os.write(terminal.master, key)
            self.assertEqual(terminal.process.wait(WAIT_S), 0)
            self.assertTrue(terminal.is_restored())

    def test_frames_without_a_terminal(self):
        c = self.cluster
        with subprocess.Popen([f"{BIN}/oneidctl", "top", "-c", c.file, "--json", "--interval", "1"],
                              stdout=subprocess.PIPE) as top:
            try:
                for n, frame in enumerate(map(json.loads, top.stdout)):
                    if frame["traffic"]["events"]["p99_ms"] and frame["shards"][0]["events_per_s"]:
                        break
                    self.assertLess(n, WAIT_S)
                    c.events(people(100 * n, 100))
            finally:
                top.terminate()
        self.assertEqual((top.returncode, len(frame["nodes"]), len(frame["shards"])), (0, 2, 12))
        text = c.ctl("top", "--once", "--interval", "1", "--limit", "3").stdout
        self.assertTrue(text.endswith("\nand 9 more\n") and "\033" not in text, text)
        self.assertEqual(c.ctl("top", "--interval", "0", check=False).returncode, 2)
        c.kill("router-1")
        out = c.ctl("top", "--once", "--interval", "1", "--deadline", "200", check=False)
        self.assertEqual(out.returncode, 1)
        self.assertIn("no router answers", out.stderr)


class ProgressTest(ClusterTest):
    options = {"nodes": 3, "shards": 1, "gateways": 1, "metrics": True,
               "sources": {"test": (KEY, "status")}}

    def test_a_growing_cluster_tells_how_far_it_is(self):
        c = self.cluster
        c.events(people(0, 500))
        c.wait(lambda: all(n["up"] for n in c.json("status")["nodes"]), "all nodes answer")
        c.ctl("rebalance", "--replicas", "3", "--shards", "2", "--yes")
        seen = []

        def has_ended():
            status = c.http("GET", "/v1/status").json
            seen.extend(t["progress"] for t in status["tasks"] + c.json("node", "tasks")["tasks"] if "progress" in t)
            return len(status["shards"]) == 2 and not status["tasks"]
        c.wait(has_ended, "the task ends")
        self.assertTrue(any(p.get("child") == 1 and p["shard"] == 0 and p["percent"] > 0 for p in seen), seen)
        self.assertTrue(all(p["bytes_done"] <= p["bytes_total"] and p["percent"] <= 100 for p in seen), seen)
        self.assertIn("1 to 2 shards, 1 to 3 replicas", c.ctl("node", "tasks").stdout)
        c.wait(lambda: c.json("check", "--quick", check=False)["ok"], "the old cluster file is no finding")
        self.assertEqual([s["slots"] for s in c.json("status")["shards"]], [8192, 8192])
        metrics = c.http("GET", "/metrics", key=None, port=c.metrics_ports["node-2"]).body.decode()
        self.assertIn("oneid_node_shards 2\n", metrics)
        self.assertIn('oneid_shard_slots{shard="1"} 8192\n', metrics)


if __name__ == "__main__":
    unittest.main()
