"""Today's programs finish the work that a release has left open (tests/releases/story_*.py)."""
import base64
import hmac
import subprocess
import sys
import unittest

from browser import confirmed, session_headers
from harness import PATIENT, WAIT_S
from marks import long_form, unsanitized
from released import PREVIOUS, ROOT
from test_releases import SINCE_04, SINCE_05, SINCE_06, needs_clock

sys.path.append(str(ROOT / "tests/releases"))
from pinned import HERE, OPENED_AT, PinnedCluster  # noqa: E402
from story import PASSWORD, lines, phone  # noqa: E402
from story_campaign import IMPORT_CHANGES, INVITED, SHOP_KEY, STOCK, invitation, item_row, order_row  # noqa: E402
from story_programme import BULK, TILL_KEY, WAIT_DAYS  # noqa: E402
from story_retail import KIND_STOCK, shop_feed  # noqa: E402


class OpenWork:
    release = None

    def thaw(self, name):
        self.cluster = self.enterContext(PinnedCluster(OPENED_AT, gateways=1))
        self.cluster.thaw(HERE / self.release / f"{name}.tar.xz")
        return self.cluster

    def get(self, key):
        return self.cluster.json("get", key, *PATIENT)

    def figures(self, key, *measures):
        answer = self.cluster.json("get", key, "--fields", ", ".join(f"({m} + 0)" for m in measures), *PATIENT)
        return [value or 0 for value in answer["measures"].values()]

    def miles(self, n):
        return self.figures(f"member:flyer{n}", "miles", "pending(miles)")

    def till_status(self, n):
        return self.cluster.http("GET", "/v1/segments", key=f"{TILL_KEY}{n}").status

    def send_from_till(self, n, **event):
        """Returns whether the event has counted."""
        answer = self.cluster.http("POST", "/v1/events", lines([event]), f"{TILL_KEY}{n}")
        self.assertEqual(answer.status, 200, answer.body)
        return answer.json["accepted"] == 1

    def use_the_rest_of_the_allowance(self, n):
        desk = session_headers(self.cluster, f"desk{n}", PASSWORD)
        for points, status in ((21, 403), (20, 200)):
            answer = self.cluster.http("POST", "/v1/people/adjust", {
                "key": f"member:asked{n}", "request_id": str(points), "reason": "other",
                "counters": {"points": points}}, None, desk)
            self.assertEqual(answer.status, status, answer.body)
        self.assertEqual(self.figures(f"member:asked{n}", "points"), [50])

    def lift_the_withdrawal(self, n):
        """Only a yes that is later than the stored no lifts it."""
        for at, holds in (("2026-06-14T10:00:00", 0), ("2026-06-15T10:50:00", 1)):
            self.assertTrue(self.send_from_till(n, message_id=at, ids={"member": f"asked{n}"}, tags=[f"asked{n}"],
                                                consent={"marketing.sms": {"given": True, "at": at}}))
            self.assertEqual(self.cluster.count(f"tag(asked{n}) and consent(marketing)"), holds)

    def refund_pending_points(self, n):
        flyer = {"member": f"flyer{n}"}
        self.assertEqual(self.miles(n), [150, 727])
        self.assertFalse(self.send_from_till(n, message_id="early", ids=flyer, spend={"miles": 151}))
        self.assertTrue(self.send_from_till(n, ids=flyer, event={
            "name": "order", "order_no": f"pending{n}", "refund": "R", "lines": [{"sku": "D2", "qty": 1}]}))
        self.assertEqual(self.miles(n), [150, 667])

    def spend_ripe_points(self, n):
        self.assertEqual(self.miles(n), [817, 0])
        self.assertTrue(self.send_from_till(n, message_id="ripe", ids={"member": f"flyer{n}"}, spend={"miles": 800}))
        self.assertEqual(self.miles(n), [17, 0])

    def undo_the_wrong_import(self, n):
        c, kept, measures = self.cluster, f"member:kept{n}", ("points", "sum(order.amount)", "count(view)")
        wrong, = (entry for entry in c.json("imports", *PATIENT)["imports"] if entry["file"] == f"wrong{n}.jsonl")
        self.assertEqual((wrong["state"], self.figures(kept, *measures)), ("open", [1028, 0, 1]))
        self.assertTrue(c.json("import", "undo", wrong["id"], "--opt-outs", "remove", "--yes", *PATIENT)["done"])
        self.assertEqual(self.figures(kept, *measures), [25, 80, 0])
        self.assertEqual(c.count("city = 武汉 and consent(profiling)"), n)
        self.assertEqual(self.figures(f"openid:other{n}", "points"), [3])
        self.assertEqual(self.figures(f"member:copied{n}", "points"), [11])
        self.assertEqual(c.ctl("get", f"member:false{n}", *PATIENT, check=False).returncode, 1)
        self.assertEqual(self.get(f"phone:{phone(n, 131)}")["one_id"], self.get(f"member:true{n}")["one_id"])

    def post_to_the_stored_webhook(self):
        """It gets the URL of this cluster's receiver, and keeps its secret."""
        c = self.cluster
        version, = (entry["version"] for entry in c.json("directory", "list")["entries"] if entry["name"] == "mail")
        answer = c.http("PUT", "/v1/webhooks/mail", {"url": c.steps_url(), "version": version}, None,
                        confirmed(c, session_headers(c, "boss1", PASSWORD), PASSWORD))
        self.assertEqual(answer.status, 200, answer.body)
        c.receiver.steps.clear()
        c.ctl("automation", "define", "thanks", "-", *PATIENT,
              data="{when: tag(asked1), from: start, steps: [{name: thank, post: mail, service: true}]}")
        self.wait_step("thank", 1)
        (headers, body), = c.receiver.steps
        secret = base64.b64decode((c.path / "mail.secret").read_text().removeprefix("whsec_"))
        signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
        self.assertEqual(headers["webhook-signature"],
                         "v1," + base64.b64encode(hmac.digest(secret, signed, "sha256")).decode())

    def wait_step(self, step, people):
        c = self.cluster
        c.wait(lambda: c.count(f"count(step where step = {step}, 30d) = 1") == people, f"{people} are past {step}")

    def assert_posts(self, wanted):
        """`wanted` has a member and a step for each post."""
        self.assertCountEqual([headers["webhook-id"] for headers, _ in self.cluster.receiver.steps],
                              [f"{self.get(f'member:{name}')['one_id']}/welcome/{step}/ever" for name, step in wanted])

    def finish_the_automation(self, chapters, overdue):
        """A newcomer's steps show that a restarted gateway has looked at all who are due."""
        c = self.cluster
        self.wait_step("remind", 2 * len(chapters) + len(overdue))
        c.terminate("gateway-1")
        c.start_gateway(1)
        c.events([{"ids": {"member": "newcomer"}, "tags": ["joined"]}])
        self.wait_step("greet", 3 * len(chapters) + len(overdue) + 1)
        gifts = {"veteran": 0, "newcomer": 100} | dict.fromkeys(overdue, 110)
        for n in chapters:
            gifts |= {f"joiner{n}": 110, f"refuser{n}": 110, f"leaver{n}": 100}
        self.assertEqual({name: self.figures(f"member:{name}", "gifts")[0] for name in gifts}, gifts)
        self.assert_posts([(name, "greet") for name in ("newcomer", *overdue)]
                          + [(name, "remind") for name in (*(f"joiner{n}" for n in chapters), *overdue)])

    def first_day(self, chapters, overdue):
        """For the further work of later releases. The previous release still has its own rules."""

    def days_later(self, chapters, overdue):
        """For the rest of that work, after the upgrade and the wait."""

    def go_on(self, chapters, overdue=()):
        """`overdue`: members who have joined while no gateway ran."""
        c = self.cluster
        if self.release != PREVIOUS:
            c.upgrade()
        c.wait_gateway(1)
        c.wait(lambda: self.till_status(chapters[-1]) == 200, "the gateway has the directory")
        for n in chapters:
            self.use_the_rest_of_the_allowance(n)
            self.lift_the_withdrawal(n)
            self.refund_pending_points(n)
        c.wait(lambda: len(c.receiver.steps) >= len(overdue), "the overdue posts")
        self.wait_step("greet", 3 * len(chapters) + len(overdue))
        self.assertEqual((c.count("gifts > 100"), c.count("tag(bulk)")), (0, BULK))
        self.first_day(chapters, overdue)

        c.upgrade()
        c.halt()
        c.set_clock(OPENED_AT + WAIT_DAYS * 86400)
        c.serve()
        c.wait(lambda: self.till_status(chapters[-1]) == 200, "the gateway has the directory")
        c.wait(lambda: c.count("miles = 817") == len(chapters), "the index has the ripe points")
        for n in chapters:
            self.spend_ripe_points(n)
            self.undo_the_wrong_import(n)
        self.assertEqual(c.count("tag(bulk)"), 0)
        self.finish_the_automation(chapters, overdue)
        self.days_later(chapters, overdue)
        self.assertEqual(c.json("check", *PATIENT, check=False)["findings"], [])
        self.post_to_the_stored_webhook()

    @long_form
    def test_the_stopped_folder_goes_on(self):
        self.thaw("stopped").start_leaders()
        self.go_on([1])

    def test_the_killed_folder_goes_on(self):
        self.thaw("killed").start_leaders()  # it works on while merges end and the killed gateway's lease runs out
        self.go_on([1, 2], ["overdue"])

    @long_form
    def test_the_restored_archive_goes_on(self):
        c = self.thaw("archive")
        done = subprocess.run(c.backup_command("restore", "--yes"), capture_output=True, text=True, timeout=WAIT_S)
        self.assertEqual(done.returncode, 0, done.stderr)
        c.serve()
        self.assertEqual(self.till_status(1), 401)
        c.ctl("directory", "resume", "--yes", *PATIENT)
        c.ctl("webhook", "restart", "crm", "now", "--yes", *PATIENT)
        c.ctl("resume", "--release", *PATIENT)
        if self.release in SINCE_06:
            c.ctl("campaign", "resume", "summer1", *PATIENT)  # a restore pauses it
        self.go_on([1])


class OpenWorkSince05(OpenWork):
    def levels(self, n):
        people = (self.get(f"member:{who}{n}") for who in ("keeper", "payer", "honoured"))
        return [(person.get("level"), person.get("level_until")) for person in people]

    def redeem(self, n, request_id):
        answer = self.cluster.http("POST", "/v1/people/redeem", {
            "key": f"member:collector{n}", "coupon": "off20", "request_id": request_id}, f"{SHOP_KEY}{n}")
        return answer.status, answer.json.get("duplicate")

    def spend_coupon(self, n, amount):
        return self.send_from_till(n, ids={"member": f"collector{n}"}, spend={"off20": 1},
                                   event={"name": "order", "order_no": f"for {amount}", "amount": amount})

    def send_rows(self, *messages, check=True):
        c = self.cluster
        c.ctl(*IMPORT_CHANGES, str(c.path / "hold.yml"), *PATIENT, data="".join(messages), check=check)

    def assert_whole_order(self, member):
        """It has earned 27 stamps by its lines, and 100 as a first order."""
        order, = self.cluster.json("history", f"member:{member}", "--event", "order", *PATIENT)["items"]
        self.assertEqual(sorted(line["amount"] for line in order["lines"]), [80, 220])
        self.assertEqual(self.figures(f"member:{member}", "sum(order.line.paid, 30d)", "stamps"), [270, 127])

    def wait_done(self, step, people):
        self.wait_step(f"{step} and outcome = done", people)

    def fans(self, overdue):
        """The phones of those who get their first message from today's programs."""
        return [phone(1, 151), *[phone(2, 150)] * len(overdue)]

    def first_day(self, chapters, overdue):
        c = self.cluster
        for n in chapters:
            self.assertEqual(self.levels(n), [("gold", "2026-06-30"), ("plus", "2026-06-16"), ("black", "2026-06-16")])
            self.assertEqual(self.redeem(n, "first"), (200, True))
            self.assertEqual([self.spend_coupon(n, amount) for amount in (99, 100)], [False, True])
            self.assertEqual(self.figures(f"member:collector{n}", "off20", "stamps"), [1, 120])
            self.send_rows(item_row(f"half{n}", 80))
            self.assert_whole_order(f"half{n}")
        c.events([invitation("new_fan", phone(1, 151))])
        self.wait_done("invite", len(chapters) + len(self.fans(overdue)))

    def sell_out(self, chapters):
        left = STOCK - len(chapters)
        self.cluster.events([{"ids": {"member": "collector1"}, "counters": {"stamps": 100}}])
        self.assertEqual([self.redeem(1, f"later {i}")[0] for i in range(left + 1)], [200] * left + [409])
        self.assertEqual(self.cluster.count("off20 > 0"), 1)

    def finish_the_campaign(self, chapters, overdue):
        """Nobody enters after its last day. The latecomer's welcome shows that the gateway has looked."""
        c, fans = self.cluster, self.fans(overdue)
        late = invitation("latecomer", phone(1, 152))
        c.events([late | {"tags": ["invited", "joined"]}])
        self.wait_step("greet", 3 * len(chapters) + len(overdue) + 2)
        reached = fans + [phone(n, 140 + i) for n in chapters for i, who in enumerate(INVITED) if who != "objector"]
        self.wait_done("last_call", len(reached))
        self.assertCountEqual(c.receiver.messages, [(to, "SMS_1", INVITED["fan"]) for to in fans]
                              + [(to, "SMS_2", "普通会员") for to in reached])
        given = c.json("points-report", "tag(invited)", "--counter", "off20", *PATIENT)
        totals = dict(zip(given["columns"], given["rows"][0]))
        people = len(fans) + len(INVITED) * len(chapters)
        self.assertEqual((totals["given"], totals["expired"], totals["owed"]), (people, people, 0))

    def days_later(self, chapters, overdue):
        c = self.cluster
        for n in chapters:
            self.assertEqual(self.levels(n), [("gold", "2026-06-30"), (None, None), (None, None)])
            self.assertTrue(self.send_from_till(n, message_id="renewal", ids={"member": f"keeper{n}"},
                                                counters={"growth": 5000}))
            self.assertEqual(self.levels(n)[0], ("gold", "2027-06-30"))
            self.assertFalse(self.spend_coupon(n, 200))
            self.send_rows(item_row(f"bare{n}", 220), item_row(f"bare{n}", 80), order_row(f"orphan{n}"))
            self.assert_whole_order(f"bare{n}")
            self.assert_whole_order(f"orphan{n}")
            self.send_rows(item_row(f"erased{n}-0", 80), check=False)
            self.assertEqual(c.ctl("get", f"member:erased{n}-0", *PATIENT, check=False).returncode, 1)
        self.assertEqual((c.count("level = plus"), c.count("off20 > 0")), (0, 0))
        self.sell_out(chapters)
        self.finish_the_campaign(chapters, overdue)


class OpenWorkSince06(OpenWorkSince05):
    def beans(self, member):
        return self.figures(f"member:{member}", "beans")[0]

    def unused_coupons(self, member):
        answer = self.cluster.json("get", f"member:{member}", "--fields", "coupons", *PATIENT)
        return sorted(coupon["name"] for coupon in answer["coupons"])

    def change_order(self, n, member, number, **change):
        self.assertTrue(self.send_from_till(n, ids={"member": member},
                                            event={"name": "order", "order_no": number, **change}))

    def claim(self, n, request_id):
        answer = self.cluster.http("POST", "/v1/people/redeem", {
            "key": f"member:shopper{n}", "coupon": f"save{n}", "request_id": request_id}, f"{SHOP_KEY}{n}")
        return answer.status, answer.json.get("duplicate")

    def first_day(self, chapters, overdue):
        super().first_day(chapters, overdue)
        for n in chapters:
            self.assertEqual(self.get(f"member:granted{n}")["level"], "gold")
            self.assertEqual(self.claim(n, "claim"), (200, True))

    def return_the_card(self, n):
        """Her later order is rated again, and loses the card's bonus."""
        self.assertEqual(self.beans(f"cardholder{n}"), 299)
        self.change_order(n, f"cardholder{n}", f"before{n}", refund="R")
        self.assertEqual(self.beans(f"cardholder{n}"), 100)

    def get_the_coupon_back(self, n):
        """The ended kind's coupon has expired. The stock has one claim of the earlier release."""
        self.assertEqual(self.unused_coupons(f"shopper{n}"), sorted(["save1", f"save{n}"]))
        self.change_order(n, f"shopper{n}", f"cheaper{n}", void=True)
        self.assertEqual([self.claim(n, f"later {i}")[0] for i in range(KIND_STOCK)], [200] * (KIND_STOCK - 1) + [409])
        self.assertEqual(self.unused_coupons(f"shopper{n}"), sorted(["save1", *[f"save{n}"] * (KIND_STOCK + 1)]))

    def lose_the_reward(self, n):
        member = f"rewarded{n}"
        self.assertEqual((self.beans(member), self.unused_coupons(member)), (200, ["save1"]))
        self.change_order(n, member, f"salon{n}", refund="R")
        self.cluster.wait(lambda: (self.beans(member), self.unused_coupons(member)) == (0, []), "the gifts are gone")

    def claim_the_receipt(self, n):
        self.assertTrue(self.send_from_till(n, message_id="own", ids={"member": f"claimant{n}", "receipt": f"R{n}-1"}))
        self.assertEqual(self.figures(f"member:claimant{n}", "sum(order.amount)", "beans"), [120, 120])

    def take_the_branch(self, n):
        c = self.cluster
        c.wait(lambda: c.json("campaign", "show", f"summer{n}", *PATIENT)["state"] == "ended", "the campaign has ended")
        self.assertEqual([(self.get(f"member:{who}{n}").get("level"), self.beans(f"{who}{n}"),
                           self.unused_coupons(f"{who}{n}")) for who in ("keen", "idle")],
                         [("silver", 0, [f"save{n}"]), (None, 5, [f"save{n}"])])
        self.assertEqual(c.count(f"tag(courted{n}) and count(message, 30d) = 1"), 2)

    def go_on_feeding(self, n):
        """Only the stored entries tell the feed which order a deleted row had, and which points it has booked."""
        with shop_feed(self.cluster, n) as feed:
            feed.db.run("DELETE FROM sales WHERE id = 0")
            feed.db.update("sales", 3, yuan="5")
            feed.db.update("ledger", 1, delta=9)
            feed.start().full_pass()
            self.cluster.wait(lambda: self.figures(f"member:online{n}", "sum(order.amount)", "beans") == [85, 9],
                              "the cluster equals the database")
        self.assertEqual(self.cluster.ctl("get", f"member:erased{n}-1", *PATIENT, check=False).returncode, 1)

    def days_later(self, chapters, overdue):
        super().days_later(chapters, overdue)
        c = self.cluster
        for n in chapters:
            self.assertEqual(self.get(f"member:granted{n}")["level"], "silver")
            self.return_the_card(n)
            self.get_the_coupon_back(n)
            self.lose_the_reward(n)
            self.claim_the_receipt(n)
            self.take_the_branch(n)
        self.assertEqual(c.count("segment(brand1)"), len(chapters))
        c.ctl("table", "set", "products", "T1", "brand=C", *PATIENT)
        c.wait(lambda: c.count("segment(brand1)") == len(chapters) - 1, "the shards have the changed row")
        self.go_on_feeding(chapters[-1])


for name in SINCE_04:
    work = OpenWorkSince06 if name in SINCE_06 else OpenWorkSince05 if name in SINCE_05 else OpenWork
    case = f"Work{name.replace('.', '')}Test"
    globals()[case] = unsanitized(needs_clock(type(case, (work, unittest.TestCase), {"release": name})))
