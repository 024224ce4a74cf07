"""`check` and `fix` end whatever hangs, and `check` finds a replica that does not advance."""
import contextlib
import glob
import json
import os
import select
import signal
import socket
import subprocess
import threading
import unittest

from harness import BIN, WAIT_S, Cluster, free_ports


def is_of_process(port, pid):
    """Does that process have the connection that comes from this port?"""
    with open("/proc/net/tcp", encoding="ascii") as f:
        sockets = {f"socket:[{row[9]}]" for row in map(str.split, f) if row[1].endswith(f":{port:04X}")}
    for fd in glob.glob(f"/proc/{pid}/fd/*"):
        with contextlib.suppress(FileNotFoundError):
            if os.readlink(fd) in sockets:
                return True
    return False


class Relay(threading.Thread):
    """Stands before a node. While `only` is a pid, no other process gets through."""

    def __init__(self, port, to):
        super().__init__(daemon=True)
        self.listener = socket.create_server(("127.0.0.1", port))
        self.to, self.only, self.is_stopped = to, None, False
        self.others, self.ports = {}, {}  # of a socket: its other side; the port of an accepted one
        self.judged, self.held = set(), set()  # accepted sockets; of these, those that carry nothing

    def drop(self, end):
        for s in end, self.others[end]:
            s.close()
            del self.others[s]
            self.ports.pop(s, None)

    def accept(self):
        with contextlib.suppress(OSError), contextlib.ExitStack() as undo:
            near, (_, port) = self.listener.accept()
            undo.enter_context(near)
            far = socket.create_connection(("127.0.0.1", self.to))
            undo.pop_all()
            self.others.update({near: far, far: near})
            self.ports[near] = port

    def carry(self, end):
        with contextlib.suppress(OSError):
            if data := end.recv(1 << 16):
                self.others[end].sendall(data)
                return
        self.drop(end)

    def judge(self, pid):
        for end in self.ports.keys() - self.judged if pid else ():
            if not is_of_process(self.ports[end], pid):
                self.held |= {end, self.others[end]}
            self.judged.add(end)
        for end in self.held & self.ports.keys() if not pid else ():
            self.drop(end)

    def run(self):
        while not self.is_stopped:
            self.judge(self.only)
            for end in select.select([self.listener, *self.others.keys() - self.held], [], [], 0.1)[0]:
                if end is self.listener:
                    self.accept()
                elif end in self.others:
                    self.carry(end)

    def stop(self):
        self.is_stopped = True
        self.join()
        for s in self.listener, *self.others:
            s.close()


class CheckEndsTest(unittest.TestCase):
    def test_a_replica_that_its_leader_does_not_reach(self):
        c = Cluster(nodes=3, shards=1, replicas=3, gateways=1, sources={"operator": ("operator-key", "status")})
        (bound,) = free_ports(1)
        with open(c.file, "r+", encoding="utf-8") as f:
            text = f.read().replace(f':{c.node_ports[2]}"', f':{c.node_ports[2]}", bind: "127.0.0.1:{bound}"')
            f.seek(0)
            f.write(text)
        relay = Relay(c.node_ports[2], bound)
        relay.start()
        self.addCleanup(relay.stop)
        self.addCleanup(c.stop)
        c.start()
        c.wait(lambda: c.ctl("check", "--quick", check=False).returncode == 0, "all is well")

        def found():
            answer = c.http("GET", "/v1/check", key="operator-key").json
            return [(f["finding"], f.get("shard"), f.get("node")) for f in answer["cluster"]]

        relay.only = c.processes["router-1"].pid
        c.wait(lambda: relay.held and set(relay.ports) <= relay.judged, "only the router reaches node 3")
        c.events([{"ids": {"member": "a"}}])
        c.wait(lambda: found() == [("replica_stuck", 0, 3)], "the gateway's check finds it")
        out = c.ctl("check", check=False)
        self.assertEqual(out.returncode, 1)
        self.assertRegex(out.stdout, r"replica_stuck: shard 0 on node 3 is \d+ entr.* has not advanced")
        self.assertRegex(out.stderr, r"check: \d+ s: .* waiting for shard 0 on node .*3")
        relay.only = None
        c.wait(lambda: c.ctl("check", check=False).returncode == 0, "it has caught up")

    def test_silent_processes_do_not_outlast_the_deadline(self):
        c = Cluster(nodes=2, shards=2, routers=2)
        self.addCleanup(c.stop)
        c.start()
        answer = c.json("check")
        (warning,) = [w for w in answer["warnings"] if w["warning"] == "single_replica"]
        self.assertIn("node add", warning["remedy"])
        self.assertNotIn("unchecked", answer)

        for key in "node-2", "router-2":
            c.processes[key].send_signal(signal.SIGSTOP)
            self.addCleanup(c.processes[key].send_signal, signal.SIGCONT)
        runs = [subprocess.Popen([f"{BIN}/oneidctl", command, "-c", c.file, "--json", *limits],
                                 stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
                for command, *limits in (("check",), ("fix", "--deadline", "3600000", "--within", "30000"),
                                         ("check", "--deadline", "3600000", "--within", "1"))]
        for run in runs:
            self.addCleanup(run.kill)
        (check, progress), (fix, _), (short, _) = [run.communicate(timeout=WAIT_S) for run in runs]
        self.assertEqual([run.returncode for run in runs], [1, 1, 1])
        self.assertRegex(progress, r"check: \d+ s: ")
        for answer, key in (json.loads(check), "cluster"), (json.loads(fix), "left"):
            self.assertLessEqual({"node_away", "router_away", "no_leader"}, {f["finding"] for f in answer[key]})
            self.assertIn("do not answer", answer["unchecked"]["text"])
        self.assertIn("--within has passed", json.loads(short)["unchecked"]["text"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
