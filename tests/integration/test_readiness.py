"""What the servers tell a service manager, and how they follow a rotation of their logs."""
import os
import signal
import socket
import unittest

from harness import Cluster


class Managed(Cluster):
    """Each process reports to a socket of its own, and logs to a file."""

    def __init__(self, **options):
        self.sockets, self.reports = {}, {}
        super().__init__(**options)

    def address(self, key):
        return f"{self.folder}/{key}.notify" if key.startswith("node") else f"@{self.folder}/{key}"

    def command(self, key, args):
        if key == "client":
            return args
        if key not in self.sockets:
            self.sockets[key] = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
            self.sockets[key].bind(self.address(key).replace("@", "\0", 1))
        self.heard(key).clear()
        return ["env", f"NOTIFY_SOCKET={self.address(key)}", *args, "-l", f"{self.folder}/{key}.log"]

    def heard(self, key):
        reports = self.reports.setdefault(key, [])
        try:
            while True:
                reports.append(self.sockets[key].recv(4096).decode())
        except BlockingIOError:
            return reports

    def wait_ready(self, key):
        """Returns the status that came with the readiness."""
        self.wait(lambda: any("READY=1" in report for report in self.heard(key)), f"{key} is ready")
        (report,) = [report for report in self.heard(key) if "READY=1" in report]
        return report.removeprefix("READY=1\nSTATUS=")

    def wait_status(self, key, status):
        self.wait(lambda: any(last.endswith(f"STATUS={status}") for last in self.heard(key)[-1:]), f"{key}: {status}")

    def stop(self):
        super().stop()
        for each in self.sockets.values():
            each.close()


class ReadinessTest(unittest.TestCase):
    def cluster(self, **options):
        cluster = Managed(**options)
        self.addCleanup(cluster.stop)
        return cluster

    def test_each_server_is_ready_and_reopens_its_log(self):
        c = self.cluster(nodes=1, shards=2, gateways=1).start()
        for key, status in ("node-1", "serving"), ("router-1", "listening"), ("gateway-1", "listening"):
            self.assertEqual(c.wait_ready(key), status)
            os.rename(c.logs[key], f"{c.logs[key]}.1")
            c.processes[key].send_signal(signal.SIGHUP)
            c.wait(lambda key=key: os.path.exists(c.logs[key]) and " log_reopened " in c.log(key), f"{key} reopens")
        c.terminate("node-1")
        self.assertEqual(c.heard("node-1")[-1], "STATUS=stopping")

    def test_a_node_without_the_others_is_ready_and_says_what_it_lacks(self):
        c = self.cluster(nodes=3, shards=1, replicas=3)
        c.start_node(1)
        self.assertEqual(c.wait_ready("node-1"), "waiting for the other nodes")
        c.start_node(2)
        c.start_node(3)
        for key in "node-1", "node-2", "node-3":
            c.wait_status(key, "serving")
        c.terminate("node-1", "node-2", "node-3")
        c.start_node(1)
        self.assertEqual(c.wait_ready("node-1"), "not serving: shard 0 has no leader")

    def test_a_server_that_cannot_start_is_never_ready(self):
        c = self.cluster(nodes=1, shards=1, gateways=1)
        for key, port, start in (("node-1", c.node_ports[0], c.start_node),
                                 ("router-1", c.router_ports[0], c.start_router),
                                 ("gateway-1", c.gateway_ports[0], c.start_gateway)):
            with socket.create_server(("127.0.0.1", port)):
                start(1)
                self.assertEqual(c.processes.pop(key).wait(), 1)
            self.assertEqual(c.heard(key), [])

    def test_a_missing_socket_is_logged_and_the_server_goes_on(self):
        c = self.cluster(nodes=1, shards=1)
        c.command("node-1", [])
        os.remove(c.address("node-1"))
        c.start()
        c.wait(lambda: " notify_failed " in c.log("node-1"), "the warning")
