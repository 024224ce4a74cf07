"""A change of the levels names the automations that it would start, and can leave those people out."""
import datetime
import pathlib
import unittest

from automating import GIFT, AutomatedCluster, message
from browser import add_account, session_headers
from described import Described
from harness import PATIENT

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: tmall, limit: 5}
  - {name: openid, limit: 5}
traits:
  - {name: points, type: counter}
  - {name: spend, type: counter, ledger: true, expires: {months: 12, at: month_end}}
  - {name: given_level, type: enum}
  - {name: given_until, type: date}
consents: {marketing: [email, sms]}
events:
  order: {fields: {amount: number}, metrics: [count], keep_days: 1100}
accounts: ./accounts.yml
levels: {by: spend, steps: {silver: 1000, gold: 5000}, given: {level: given_level, until: given_until}}
"""


def members(prefix, n):
    return [f"member:{prefix}{i}" for i in range(n)]


class ThresholdsTest(unittest.TestCase):
    def test_plain_and_kept_levels(self):
        c = self.cluster = AutomatedCluster(schema=SCHEMA, gateway_role="admin", gateway_options="console: true",
                                            rules=25)
        self.addCleanup(c.stop)
        add_account(c, "admin", "admin")
        c.start()
        c.send(members("near", 50), counters={"spend": 4500})
        c.send(members("further", 7), counters={"spend": 3500})
        for days, amount in ((420, 2000), (200, 1500)):  # only their expired lots make them gold
            day = datetime.date.today() - datetime.timedelta(days=days)
            c.send(members("past", 3), counters={"spend": amount}, ts=f"{day}T10:00:00")
        c.send(members("low", 4), counters={"spend": 1500})
        c.send(["member:given"], counters={"spend": 4500}, traits={"given_level": "gold"})
        c.ctl("segment", "define", "best", "level >= gold", *PATIENT)
        c.define("gold_gift", "segment(best)", [GIFT], since="now")
        c.define("fallen", '(case true: level) = "none" and spend > 0', [GIFT], since="now")
        c.define("other", "tag(other)", [GIFT])
        self.plain_by_command()
        self.kept_by_route()
        self.without_leaving_out()

    def edit(self, old, new):
        file = pathlib.Path(self.cluster.file)
        file.write_text(file.read_text(encoding="utf-8").replace(old, new), encoding="utf-8")

    def gifts(self):
        """After the gift of a newcomer, which follows any that the change has caused."""
        c, late = self.cluster, message("member:x")["message_id"]
        c.send([f"member:{late}"], counters={"spend": 9000})
        c.outcome(f"member:{late}", "gold_gift/gift/ever")
        c.wait(lambda: c.automation("show", "gold_gift")["steps"][0]["due"] == 0, "nobody is due")
        return c.count("points > 0 and spend < 9000")

    def plain_by_command(self):
        c = self.cluster
        self.edit("silver: 1000, gold: 5000", "silver: 2000, gold: 4000")
        self.assertIn("automation gold_gift: 50 would enter", c.ctl("schema", "diff").stdout)
        self.assertEqual([(a["name"], a["people"], a["left_out"]) for a in c.json("schema", "diff")["automations"]],
                         [("fallen", 7, False), ("gold_gift", 50, False)])
        self.assertEqual(c.ctl("schema", "diff", "--leave-out", check=False).returncode, 2)
        self.assertIn("automation gold_gift: 50 left out", c.ctl("schema", "apply", "--yes", "--leave-out").stdout)
        self.assertEqual((self.gifts(), c.count("level = gold")), (0, 52))

    def kept_by_route(self):
        c = self.cluster
        api, session = Described(c.gateway_ports[0], ""), session_headers(c, "admin")
        levels = {"by": "spend", "steps": {"silver": 2000, "gold": 3000}, "keep": True,
                  "given": {"level": "given_level", "until": "given_until"}}
        preview = api.call("POST", "/v1/schema/preview", {"set": {"levels": levels}}, 200, headers=session).body
        entrants = {"name": "gold_gift", "people": 10, "approximate": False, "left_out": False}
        self.assertEqual(preview["automations"], [entrants])
        body = {"set": {"levels": levels}, "replaces": preview["from"]}
        api.call("PUT", "/v1/schema", body, 409, headers=session)
        applied = api.call("PUT", "/v1/schema", body | {"leave_out": True}, 200, headers=session).body
        self.assertEqual(applied["automations"], [{**entrants, "left_out": True}])
        self.assertEqual((self.gifts(), c.count("level = gold")), (0, 63))
        self.version = applied["version"]

    def without_leaving_out(self):
        c = self.cluster
        self.edit("silver: 2000, gold: 4000}", "silver: 500, gold: 1500}, keep: true")
        words = ("schema", "apply", "--yes", "--replaces", str(self.version))
        self.assertIn("add --leave-out", c.ctl(*words, check=False).stderr)
        out = c.ctl(*words, "--let-in")
        self.assertIn("automation gold_gift: 4 would enter", out.stdout)
        self.assertEqual(self.gifts(), 4)


if __name__ == "__main__":
    unittest.main()
