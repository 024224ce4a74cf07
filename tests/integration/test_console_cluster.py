"""The console's Cluster page."""
import json
import pathlib
import re
import shutil
import subprocess
import unittest

import browser

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = ROOT / "gateway/console/src/pages/cluster"
ESBUILD = ROOT / "gateway/console/node_modules/.bin/esbuild"


class ClusterPageTest(browser.ConsoleTest):
    options = {"nodes": 3, "shards": 3, "replicas": 3}

    def test_an_admin_watches_a_node_die_and_return(self):
        c, b = self.cluster, self.browser("admin")
        b.click("Cluster")
        b.see("The cluster runs, with 1 warning", "3 of 3 up", "3 of 3 serving", "oneid-backup run URL --follow",
              "No requests")
        events = [{"ids": {"member": f"m{i}"}} for i in range(50)]
        b.wait(lambda: c.events(events) and "p99" in b.find("[role=group]", "Events").text, "events have a latency")
        b.wait(lambda: "\n50\n" in b.find("[role=group]", "Members").text, "the members are counted")

        c.kill("node-3")
        b.see("A node does not answer", "node 3 does not answer", "2 of 3 up", "Degraded")
        b.find("code", "oneid-node -c FILE -n 3")
        b.find("code", "oneidctl node remove 3")
        b.find("[role=img]", "Node 3: Away")
        self.assertNotRegex(b.text(), "All is well|The cluster runs")
        b.check_access()

        c.start_node(3)
        b.see("The cluster runs, with 1 warning", "3 of 3 up")
        b.wait(lambda: "Degraded" not in b.text(), "all shards are whole")
        c.wait(lambda: c.json("check", "--quick", check=False)["ok"], "oneidctl agrees")
        b.see("There is no backup")
        self.assertNotIn("All is well", b.text())
        self.assertIsNone(b.peek(".cluster-health > .good"))
        self.assertEqual(b.text().count("Warning"), 1)

        b.resize(browser.PHONE)
        b.wait(lambda: b.script("return document.documentElement.scrollWidth <= innerWidth"), "it fits a phone")


class TitlesTest(unittest.TestCase):
    def test_each_finding_and_warning_has_a_title(self):
        findings = re.findall(r'X\(\w+, "(\w+)"\)',
                              (ROOT / "client/internal/health/include/health/health.h").read_text())
        warnings = re.findall(r'\{\s*"(\w+)",', (ROOT / "client/internal/health/warnings.c").read_text())
        self.assertCountEqual(re.findall(r"^  (\w+): \[", (PAGE / "kinds.ts").read_text("utf-8"), re.M),
                              findings + warnings)


def router(name, started_s, now_s, buckets, errors=0):
    """`buckets`: up to 1 ms, up to 11 ms, and longer. None: an older router."""
    events = buckets and {"requests": sum(buckets), "errors": errors, "bounds_us": [1000, 11000], "buckets": buckets}
    return {"endpoint": name, "answers": True, "up_ms": 1000 * (now_s - started_s), "wall_ms": 1000 * now_s,
            **({"traffic": {"events": events}} if buckets else {})}


@unittest.skipUnless(ESBUILD.exists() and shutil.which("node"), "the console's packages are not installed")
class RatesTest(unittest.TestCase):
    def events(self, before, now):
        """The flow of events between two lists of routers, or else what the page has in its place."""
        statuses = json.dumps([{"routers": routers, "shards": []} for routers in (before, now)])
        source = f"""import {{ ratesOf }} from './rates';
            const rates = ratesOf(...{statuses});
            console.log(JSON.stringify(rates ? rates.flows?.events ?? 'unknown' : 'the same look'));"""
        script = subprocess.check_output([ESBUILD, "--bundle"], input=source, cwd=PAGE, text=True)
        return json.loads(subprocess.check_output(["node"], input=script, text=True))

    def test_rates_and_percentiles_of_two_looks(self):
        a, older = router("a", 0, 100, [900, 0, 0], errors=5), router("c", 0, 100, None)
        self.assertEqual(self.events([a, router("b", 50, 100, [0, 70, 0]), older],
                                     [router("a", 0, 102, [1000, 0, 0], errors=9), router("b", 50, 102, [0, 170, 0]),
                                      router("c", 0, 102, None)]),
                         {"perSecond": 100, "errorsPerSecond": 2, "p50": 1, "p99": 10.8})
        self.assertEqual(self.events([a], [router("a", 101, 102, [0, 0, 30])]),
                         {"perSecond": 30, "errorsPerSecond": 0, "p50": 11, "p99": 11}, "a restart")
        self.assertEqual(self.events([a], [router("a", 0, 102, [900, 0, 0], errors=5)]),
                         {"perSecond": 0, "errorsPerSecond": 0, "p50": None, "p99": None})
        self.assertEqual(self.events([a], [a]), "the same look")
        self.assertEqual(self.events([older], [router("c", 0, 102, None)]), "unknown")
