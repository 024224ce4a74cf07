"""The cluster's list of what was refused or ignored."""
import base64
import json
import re
import unittest
import urllib.parse

from harness import KEY, PATIENT, SCHEMA, SOURCES, Cluster

PHONE = "13912345678"


def lines(*events):
    return "".join(json.dumps({"message_id": f"m{i}", "source": "shop", "ids": {"member": "ann"}, **e}) + "\n"
                   for i, e in enumerate(events))


class IgnoredTest(unittest.TestCase):
    def start(self, **options):
        schema = SCHEMA.replace("points, type: counter", "points, type: counter, min: 0")
        self.c = Cluster(nodes=1, shards=2, schema=schema, **options).start()
        self.addCleanup(self.c.stop)
        return self.c

    def listed(self, *source):
        rows = self.c.json("ignored", "list", *source, *PATIENT)["ignored"]
        return {(row["source"], row["what"]): row["count"] for row in rows}

    def wait_for(self, total):
        self.c.wait(lambda: sum(self.listed().values()) >= total, f"{total} are listed")
        return self.listed()

    def test_all_refusals_of_all_processes_outlast_a_restart(self):
        c = self.start(routers=2, gateways=2, secure=True, gateway_role="writer",
                       gateway_options="limits: {body_kb: 8}", sources={**SOURCES, "reader": ("r", "read")})
        for gateway in (1, 2):
            body = lines({"traits": {"shoe": PHONE}}, {"ts": 1500000000 + gateway}, {"ids": {"phone": "x" + PHONE[:5]}},
                         {"message_id": "1.39E+17"}, {"spend": {"points": 5}}, {"ids": {}}) + "{" + PHONE
            self.assertEqual(c.http("POST", "/v1/events", body, gateway=gateway).json["refused"], 7)
            form = urllib.parse.urlencode({"data": base64.b64encode(b'{"type":"track","event":"PayOrder"}')})
            answers = [c.http("POST", f"/sa?token={KEY}", form, key=None, gateway=gateway),
                       c.http("POST", "/v1/events", "x" * 9000, gateway=gateway),
                       c.http("POST", "/v1/events", body, key="r", gateway=gateway),
                       c.http("POST", "/v1/events", body, key=PHONE, gateway=gateway),
                       c.http("POST", f"/{PHONE}", body, gateway=gateway),
                       c.http("GET", "/v1/profiles/member:nobody", gateway=gateway)]
            self.assertEqual([a.status for a in answers], [200, 413, 403, 401, 404, 404])
        expected = ["shop refused: traits: unknown trait 'shoe'", "shop refused: ts: the time is before 2000-01-01",
                    "shop refused: ids: none of the 1 can be used", "shop refused: message_id: it is a rounded",
                    "shop refused: the balance did not cover", "test refused: ids", "test refused: not JSON",
                    "test refused: ", "test refused request: the body is over",
                    "reader refused request: the source lacks", " refused request: the key is not on the list",
                    " refused request: there is no such path"]
        listed = self.wait_for(2 * len(expected))
        self.assertEqual(list(listed.values()), [2] * len(expected), listed)
        text = "\n".join(" ".join(key) for key in listed)
        for beginning in expected:
            self.assertRegex(text, "(?m)^" + re.escape(beginning))
        self.assertNotIn(PHONE[:5], text)

        before = c.json("ignored", *PATIENT)
        self.assertTrue(all(0 < row["first"] <= row["last"] for row in before["ignored"]))
        for name in list(c.processes):
            c.kill(name)
        c.start()
        self.assertEqual(c.json("ignored", *PATIENT), before)
        c.events([{"message_id": "again", "source": "shop", "ids": {"member": "bo"}, "traits": {"shoe": 1}}], router=2,
                 check=False)
        self.assertEqual(self.listed("shop")["shop", "refused: traits: unknown trait 'shoe'"], 3)
        self.assertEqual({source for source, _ in self.listed("-")}, {""})
        self.assertEqual(c.json("ignored", "clear", "shop", *PATIENT), {"cleared": True})
        self.assertEqual({source for source, _ in self.listed()}, {"test", "reader", ""})
        c.ctl("ignored", "clear", *PATIENT)
        self.assertEqual(c.ctl("ignored", *PATIENT).stdout, "nothing\n")
        self.assertEqual(c.ctl("ignored", "shop", check=False).returncode, 2)

    def test_counts_wait_while_the_node_is_down(self):
        c = self.start(gateways=1)
        c.terminate("node-1")
        for _ in range(3):
            self.assertEqual(c.http("POST", "/v1/events", lines({"event": "nope"}) + "{").json["refused"], 2)
        partial = c.ctl("ignored", "--json", "--deadline", "1500", check=False)
        self.assertEqual((partial.returncode, json.loads(partial.stdout)["partial"]), (1, True))
        self.assertEqual([row["count"] for row in json.loads(partial.stdout)["ignored"]], [3])
        c.start_node(1)
        c.wait_serving()
        self.assertEqual(list(self.wait_for(6).values()), [3, 3])

    def test_invented_names_push_out_no_other_source(self):
        c = self.start(gateways=1)
        nameless = [{"source": "", **e} for e in ({"traits": {"shoe": 1}}, {"event": "nope"}, {"spend": {"points": 1}})]
        c.http("POST", "/v1/events", lines({"traits": {"shoe": 1}}, *nameless))
        self.assertEqual(list(self.listed("test").values()), [1, 1, 1])
        flood = [{"source": "web", "traits": {f"t{i}": 1}} for i in range(400)]
        self.assertEqual(c.http("POST", "/v1/events", lines(*flood)).json["refused"], 400)
        web = c.json("ignored", "list", "web", *PATIENT)
        self.assertEqual((len(web["ignored"]), web["others"]), (256, 400 - 256))
        self.assertEqual(self.listed("shop"), {("shop", "refused: traits: unknown trait 'shoe'"): 1})
