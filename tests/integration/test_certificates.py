"""A gateway's certificate: its end, and renewing it while the gateway serves."""
import http.client
import os
import re
import socket
import subprocess
import tempfile
import time
import unittest

from authority import DAY, Authority
from harness import WAIT_S, Cluster
from pages import ROOT

END, STALE = "oneid_gateway_certificate_end_timestamp_seconds", "oneid_gateway_certificate_stale"


class CertificateTest(unittest.TestCase):
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.ca = Authority(folder)
        self.c = Cluster(nodes=1, shards=1, gateways=1, gateway_options=(
            f"tls: {{certificate: {folder}/chain.pem, key: {folder}/tls.key}}, "
            "limits: {request_seconds: 3600, idle_seconds: 3600}"))
        self.addCleanup(self.c.stop)

    def reload(self, expected):
        """Runs the service's own command. Returns the line of the log."""
        def lines():
            return re.findall(r" certificate_reload.*", self.c.log("gateway-1"))

        before = len(lines())
        unit = (ROOT / "tools/packaging/systemd/oneid-gateway@.service").read_text()
        subprocess.run(re.search(r"^ExecReload=(/bin/sh .*)", unit, re.M)[1], shell=True, check=True,
                       env={**os.environ, "MAINPID": str(self.c.processes["gateway-1"].pid)})
        self.c.wait(lambda: len(lines()) > before, "the reload is logged")
        self.assertRegex(lines()[-1], expected)

    def connect(self):
        tls = http.client.HTTPSConnection("127.0.0.1", self.c.gateway_ports[0], timeout=WAIT_S, context=self.ca.trust)
        self.addCleanup(tls.close)
        return tls

    def served(self, tls):
        tls.request("GET", "/healthz")
        self.assertEqual(tls.getresponse().read(), b'{"status":"ok"}\n')
        return tls.sock.getpeercert()["subject"][0][0][1]

    def wait_warning(self, name=None, verb=None, at=0):
        """`check` must exit with 0 meanwhile."""
        stamp = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(self.ca.now + at))

        def is_shown():
            found = [(w["warning"], w["text"].split(": ")[-1]) for w in self.c.json("check", "--quick")["warnings"]
                     if w["warning"].startswith("certificate")]
            return found == ([(name, f"1 ({verb} {stamp})")] if name else [])

        self.c.wait(is_shown, f"the warning {name}")

    def wait_metrics(self, ends, is_stale):
        self.c.wait(lambda: [self.c.gateway_metrics()[name] for name in (END, STALE)] == [self.ca.now + ends, is_stale],
                    "the metrics")

    def test_a_chain_ends_and_is_renewed_without_dropping_a_connection(self):
        c, ca = self.c, self.ca
        ca.issue("middle", ends=5, kind="authority")
        ca.issue("first", by="middle")
        ca.install("first", "middle")
        c.start()
        self.assertRegex(c.log("gateway-1"), r" certificate_(ends|invalid) ")
        c.wait(lambda: re.search(r" certificate_invalid .* has ended", c.log("gateway-1")), "the end is logged")
        ca.issue("short", ends=13 * DAY)
        ca.issue("long", ends=15 * DAY)
        ca.issue("early", begins=DAY)
        ca.install("early")  # the file alone changes nothing
        self.wait_warning("certificate_invalid", "ended", 5)
        self.wait_metrics(5, False)
        self.reload("certificate_reloaded")
        self.wait_warning("certificate_invalid", "begins", DAY)
        c.wait(lambda: "is not valid yet" in c.log("gateway-1"), "the early certificate is logged")

        ca.install("short")
        self.reload("certificate_reloaded")
        self.wait_warning("certificate_ends", "ends", 13 * DAY)
        silent = self.enterContext(socket.create_connection(("127.0.0.1", c.gateway_ports[0]), WAIT_S))
        old = self.connect()
        self.assertEqual(self.served(old), "short")

        for spoil, words in [(lambda: ca.install("long", key="short"), "do not match"),
                             (lambda: ca.install("first", "middle"), "not valid at this time"),
                             (lambda: (ca.folder / "chain.pem").write_text(""), "expected a PEM"),
                             (lambda: (ca.install("long"), (ca.folder / "tls.key").chmod(0o644)), "chmod"),
                             (lambda: (ca.folder / "tls.key").unlink(), "No such file")]:
            spoil()
            self.reload(f"certificate_reload_failed .*{words}")
            self.assertEqual(self.served(self.connect()), "short")
        self.wait_metrics(13 * DAY, True)

        ca.install("long")
        self.reload("certificate_reloaded")
        self.assertEqual([self.served(tls) for tls in (old, self.connect())], ["short", "long"])
        old.close()
        with ca.trust.wrap_socket(silent, server_hostname="crm.test") as late:
            self.assertEqual(late.getpeercert()["subject"][0][0][1], "short")
        self.wait_warning()
        self.wait_metrics(15 * DAY, False)


if __name__ == "__main__":
    unittest.main(verbosity=2)
