"""What rules 26 refuse in events and conditions, the keys that a schema gets, and what `upgrade` shows of both."""
import datetime
import pathlib
import re

from harness import ALL_RIGHTS, KEY, PATIENT, ClusterTest

SCHEMA = """strict: false
identities:
  - {name: member, limit: 1}
  - {name: user, limit: 1}
  - {name: phone, limit: 3, normalize: phone}
traits:
  - {name: birth, type: date}
  - {name: guide, type: enum}
  - {name: points, type: counter}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shop: enum, guide: enum}
    lines: {sku: enum, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
tables:
  guides: {for: [order.guide, guide]}
consents: {marketing: [sms]}
"""
GAINS = ["identity phone: over_limit: newest",
         "identity phone: shared_opt_out: true", "trait birth: birthday: true", "event order: search: true",
         "event order: entries: true", "event order: spread: paid", "event order: carry: [shop, guide]",
         "trait points: ledger: true"]
OPTIONS = {"nodes": 1, "shards": 2, "gateways": 1, "schema": SCHEMA, "sources": {"test": (KEY, ALL_RIGHTS)}}
ORDER = {"ids": {"member": "ann"}, "counters": {"points": 80},
         "event": {"name": "order", "order_no": "A", "amount": 80, "shop": "s1", "lines": [{"sku": "N", "amount": 99}]}}
MISSPELT = {"source": "till", "ids": {"member": "bo"},
            "event": {"name": "order", "order_no": "B", "amount": 5, "total": 300}}


class DefaultsTest(ClusterTest):
    def expect_the_keys(self):
        c = self.cluster
        c.events([{"ids": {"member": "ann"}, "traits": {"birth": "lunar:--08-15"}}])
        self.assertEqual(c.count("sum(order.line.paid where shop = s1, 9d) = 80 and count(order.entry, 9d) = 1 and "
                                 "exists(birth) and points = 80"), 1)
        self.assertIn("matches the schema in force", c.ctl("schema", "diff").stdout)
        self.assertNotIn("schema_differs", c.ctl("check", "--quick", "--json", check=False).stdout)
        self.assertNotIn("schema_mismatch", c.log("node-1") + c.log("router-1"))


class NewClusterTest(DefaultsTest):
    options = OPTIONS

    def test_a_schema_gets_the_keys_and_cannot_turn_them_off(self):
        c = self.cluster
        c.events([ORDER])
        self.expect_the_keys()
        pathlib.Path(c.file).write_text(pathlib.Path(c.file).read_text().replace("key: order_no", "key: order_no\n"
                                                                                 "    entries: false"))
        self.assertIn("refused: 'entries' cannot be turned off for 'order'",
                      c.ctl("schema", "apply", "--yes", check=False).stdout)

    def test_a_phone_has_a_current_value_and_cannot_refuse_new_ones(self):
        c, file = self.cluster, pathlib.Path(self.cluster.file)
        for n in range(4):
            c.events([{"ids": {"member": "ann", "phone": f"1390001000{n}"}}])
        self.assertEqual(c.json("get", "member:ann")["current"], {"phone": "+8613900010003"})
        file.write_text(file.read_text().replace("limit: 3,", "limit: 3, over_limit: refuse,"))
        self.assertIn("refused: 'over_limit' cannot be turned off for 'phone'",
                      c.ctl("schema", "apply", "--yes", check=False).stdout)

    def test_a_refused_event_still_opts_out_and_an_sdk_is_not_refused(self):
        c = self.cluster
        c.events([{"ids": {"member": "bo"}, "consent": {"marketing": True}}])
        answer = c.http("POST", "/v1/events", MISSPELT | {"consent": {"marketing": False}}).json
        self.assertEqual([r["reason"] for r in answer["refusals"]], ["event: 'order' has no field 'total'"])
        self.assertEqual((c.count("consent(marketing)"), c.count("count(order, 9d) > 0")), (0, 0))
        for number, headers in (("C", {}), ("D", {"X-Strict-Mode": "1"})):
            call = {"userId": "u", "messageId": number, "event": "Order Completed",
                    "properties": {"order_id": number, "total": 5, "colour": "red"}}
            self.assertEqual(c.http("POST", "/v1/track", call, KEY, headers).status, 200)
        c.wait(lambda: c.count("sum(order.amount, 9d) = 10") == 1, "both calls count")

    def test_a_condition_takes_the_key_of_a_row_and_not_its_name(self):
        c = self.cluster
        for key, name in (("g1", "王芳"), ("g2", "g1")):
            c.ctl("table", "set", "guides", key, f"name={name}")
        c.events([{"ids": {"member": "ann"}, "traits": {"guide": "g1"}}])
        for args in (("count", "guide = 王芳"), ("count", "guide not in (x, 王芳)"), ("list", "last(order.guide) = 王芳"),
                     ("count", "count(order where guide = 王芳, 9d) > 0"),
                     ("report", "true", "--of", "order", "--where", "guide = 王芳"),
                     ("segment", "define", "hers", "guide = 王芳")):
            def is_refused(args=args):
                c.ctl("segment", "drop", "hers", check=False)
                return "write its key 'g1'" in c.ctl(*args, check=False).stderr

            c.wait(is_refused, f"{args} is refused")
        self.assertEqual([c.count(f"guide {test}") for test in ("= g1", "= nobody", 'like "王芳*"')], [1, 0, 0])
        c.events([{"ids": {"member": f"m{i}"}, "traits": {"guide": "王芳"}} for i in range(40)])
        self.assertEqual(c.count("guide = 王芳"), 40)


class PhoneAsKeyTest(ClusterTest):
    options = OPTIONS | {"schema": "identities: [{name: phone, limit: 1, normalize: phone}, {name: openid, limit: 5}]"}

    def test_two_members_with_one_login_stay_two(self):
        for phone in ("13900010001", "13900010002"):
            self.cluster.events([{"ids": {"phone": phone, "openid": "family"}}])
        self.assertEqual(self.cluster.count("has(phone)"), 2)


class SwitchTest(DefaultsTest):
    options = OPTIONS | {"rules": 25}

    def test_upgrade_first_shows_the_senders_and_the_keys(self):
        c = self.cluster
        c.events([ORDER, MISSPELT])
        asked = c.ctl("upgrade", *PATIENT, check=False)
        self.assertRegex(asked.stdout, r"will be refused.*\n +1 .* till  event: 'order' has no field 'total'\n")
        self.assertEqual((asked.stdout.splitlines()[-len(GAINS):], c.json("status")["rules"]), (GAINS, 25))
        self.assertIn("version 2 of the schema has the new keys", c.ctl("upgrade", "--yes", *PATIENT).stdout)
        self.expect_the_keys()
        self.assertEqual(c.events([MISSPELT], check=False).returncode, 1)
        self.assertEqual(c.ctl("upgrade").stdout, "nothing to do: the cluster has rules 26, the newest\n")


class NeededKeysTest(ClusterTest):
    """A file leaves out keys without which its other keys mean nothing."""

    ON_PAID = "    earn: [{counter: points, of: line.paid, rate: 1, from: 2020-01-01}]\n"
    RATED = "    rated: {from: 2020-01-01}\nlevels: {by: points, steps: {gold: 50}}\n"
    options = OPTIONS | {"schema": SCHEMA.replace("tables:", ON_PAID + RATED + "tables:")}

    def expect_the_keys(self):
        c = self.cluster
        c.events([{"ids": ORDER["ids"], "event": ORDER["event"]}])
        self.assertEqual(c.count("points = 80 and level = gold"), 1)
        self.assertRegex(c.ctl("schema", "show").stdout, "(?s)ledger: true.*spread: paid")
        self.assertIn("matches the schema in force", c.ctl("schema", "diff").stdout)

    def test_the_schema_gets_them(self):
        self.expect_the_keys()


class NeededKeysSwitchTest(NeededKeysTest):
    options = OPTIONS | {"rules": 25}

    def test_the_schema_gets_them(self):
        c, file = self.cluster, pathlib.Path(self.cluster.file)
        text = file.read_text()
        for more in self.ON_PAID, self.RATED:
            file.write_text(text.replace("tables:", more + "tables:"))
            refused = c.ctl("schema", "apply", "--yes", check=False)
            self.assertEqual(refused.returncode, 1)
            self.assertIn("rules 26", refused.stdout + refused.stderr)
        file.write_text(text.replace("tables:", self.ON_PAID + self.RATED + "tables:"))
        c.ctl("upgrade", "--yes", *PATIENT)
        c.ctl("schema", "apply", "--yes")
        self.expect_the_keys()


class PointsSwitchTest(ClusterTest):
    options = OPTIONS | {"rules": 25, "schema": SCHEMA.replace("tables:", """    earn:
      - {counter: points, of: amount, rate: 1, from: 2020-01-01}
      - {counter: points, gives: 500, first: true, from: 2020-01-01}
tables:""")}

    def buy(self, member, number, amount, **more):
        self.cluster.events([{"ids": {"member": member}, **more,
                              "event": {"name": "order", "order_no": number, "amount": amount}}])
        return self.cluster.json("get", f"member:{member}")["counters"]["points"]

    def test_orders_are_rated_from_the_day_of_the_upgrade(self):
        c = self.cluster
        self.assertEqual([self.buy("ann", "A", 1), self.buy("ann", "B", 10, ts="2021-01-01T10:00:00")], [501, 511])
        day = re.search(r"event order: rated: \{from: ([-\d]+)\}", c.ctl("upgrade", "--yes", *PATIENT).stdout)[1]
        self.assertLessEqual(abs(datetime.date.fromisoformat(day) - datetime.date.today()).days, 1)
        self.assertEqual([self.buy("ann", "A", 2), self.buy("bo", "C", 1), self.buy("bo", "D", 10)], [512, 501, 511])
        c.events([{"ids": {"member": "bo"}, "event": {"name": "order", "order_no": "C", "void": True}}])
        self.assertEqual(c.count("points = 510"), 1)
        self.assertIn("matches the schema in force", c.ctl("schema", "diff").stdout)
        self.assertNotIn("schema_differs", c.ctl("check", "--quick", "--json", check=False).stdout)
        pathlib.Path(c.file).write_text(pathlib.Path(c.file).read_text().replace("rate: 1,", "rate: 2,"))
        c.ctl("schema", "apply", "--yes")
        self.assertIn(day, c.ctl("schema", "show").stdout)
