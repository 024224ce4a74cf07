"""Lists without times that come again, current phones, an erased person's return, and the opt-outs of an undo."""
import datetime
import itertools
import json
import pathlib

from harness import ALL_RIGHTS, KEY, PATIENT, SharedClusterTest

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 2, over_limit: newest, normalize: phone}
  - {name: tmall, limit: 5}
traits: [{name: guide, type: enum}, {name: city, type: enum}]
consents: {marketing: [sms]}
events:
  order: {key: order_no, fields: {order_no: text, amount: number}, metrics: [count], keep_days: 400}
"""
ROLES = {"m": "id member", "p": "id phone", "t": "id tmall", "g": "trait guide", "c": "trait city",
         "sms": "consent marketing.sms", "at": "consent_at marketing.sms"}
PHONES = (str(n) for n in itertools.count(13900170001))
NIGHTS = itertools.count()
PEOPLE = 6  # on both shards


def ago(days):
    return (datetime.datetime.now(datetime.UTC) - datetime.timedelta(days)).isoformat(timespec="milliseconds")


class ListsCase(SharedClusterTest):
    """Each test has people of its own."""

    options = {"nodes": 1, "shards": 2, "schema": SCHEMA, "gateways": 1,
               "sources": {"test": (KEY, f"{ALL_RIGHTS}, undo")}}

    def night(self, source="crm", more="", **cells):
        """Imports a file with this row, which no earlier file has had. Returns the import's id."""
        file, mapping = (pathlib.Path(self.cluster.folder, name) for name in ("list.csv", "list.yml"))
        file.write_text(f"{','.join(cells)},n\n{','.join(cells.values())},{next(NIGHTS)}\n", "utf-8")
        columns = ", ".join(f"{name}: {ROLES[name]}" for name in cells)
        mapping.write_text(f"source: {source}\ncolumns: {{{columns}, n: skip}}\n{more}", "utf-8")
        return self.cluster.json("import", str(file), "--map", str(mapping), *PATIENT)["import"]["id"]

    def send(self, member, **event):
        self.cluster.events([{"ids": {"member": member}, **event}])

    def link(self, member, phone, **event):
        self.send(member, ids={"member": member, "phone": phone}, **event)

    def say_yes(self, member, days_ago=0):
        self.send(member, source="web", consent={"marketing.sms": {"given": True, "at": ago(days_ago)}})

    def get(self, member):
        return self.cluster.json("get", f"member:{member}")

    def phone(self, member):
        return self.get(member).get("current", {}).get("phone", "")[3:]

    def is_reached(self, member):
        return self.get(member).get("consents", {}).get("marketing.sms")

    def erase_and_rejoin(self):
        c, phones = self.cluster, list(itertools.islice(PHONES, PEOPLE))
        c.events([{"ids": {"phone": p}} for p in phones])
        for p in phones:
            c.ctl("erase", f"phone:{p}", "--yes", *PATIENT)
        c.events([{"ids": {"phone": p}, "ts": ago(-0.001)} for p in phones])
        return phones

    def assert_replays_stay_away(self, phones):
        c = self.cluster
        c.events([{"ids": {"phone": p, "tmall": p}, "ts": ago(9), "traits": {"city": "old"}} for p in phones],
                 check=False)
        people = [c.json("get", f"phone:{p}") for p in phones]
        self.assertEqual([(list(p["identities"]), p["traits"]) for p in people], [(["phone"], {})] * PEOPLE)

    def undo(self, number, *options, **more):
        return self.cluster.ctl("import", "undo", number, "--yes", *options, *PATIENT, **more)


class CellsTest(ListsCase):
    def test_only_a_changed_cell_acts(self):
        self.night(m="ann", g="g1", c="a", sms="no")
        self.send("ann", traits={"guide": "g2", "city": "b"})
        self.say_yes("ann")
        self.night(m="ann", g="g1", c="c", sms="no")
        self.assertEqual((self.get("ann")["traits"], self.is_reached("ann")), ({"guide": "g2", "city": "c"}, True))
        self.night(m="ann", g="g3", c="c", sms="yes")
        self.night(m="ann", g="g1", c="c", sms="no")
        self.assertEqual((self.get("ann")["traits"]["guide"], self.is_reached("ann")), ("g1", False))

    def test_each_source_and_each_row_has_its_own_last_word(self):
        self.send("bo", ids={"member": "bo", "tmall": "bo"})
        for city in "abc":
            self.night(m="bo", g="g1")
            self.night(t="bo", g="g2")
            self.night("till", m="bo", g="g3")
            self.assertEqual(self.get("bo")["traits"]["guide"], "g3" if city == "a" else "g4")
            self.send("bo", traits={"guide": "g4", "city": city})

    def test_an_unchanged_cell_outlasts_the_undo_of_the_first_list(self):
        first = self.night(m="cy", g="g1", sms="no")
        self.night(m="cy", g="g1", sms="no")
        self.undo(first)
        self.assertEqual((self.get("cy")["traits"], self.is_reached("cy")), ({"guide": "g1"}, False))

    def test_a_first_list_spares_a_handover_and_a_yes_after_its_sources_no(self):
        self.send("di", source="crm", traits={"guide": "d1"}, consent={"marketing.sms": False})
        self.cluster.ctl("update", "guide = d1", "--set", "guide=d2", "--job", "di", *PATIENT)
        self.say_yes("di")
        for _ in range(2):
            self.night(m="di", g="d1", sms="no")
            self.assertEqual((self.get("di")["traits"], self.is_reached("di")), ({"guide": "d2"}, True))
        self.night("till", m="di", sms="no")
        self.assertIs(self.is_reached("di"), False)

    def test_a_row_is_no_activity(self):
        self.night("mall", m="ed", c="a")
        self.assertEqual([self.cluster.count(f"channel(mall{days})") for days in ("", ", 7d")], [1, 0])
        self.assertEqual(self.get("ed")["channels"], {"mall": {"first": 0, "last": 0}})
        self.send("ed", source="mall", ts=1000 * (seconds := int(datetime.datetime.now().timestamp()) - 86400))
        self.night("mall", m="ed", c="b")
        self.assertEqual(self.cluster.count("channel(mall, 7d)"), 1)
        self.assertEqual(self.get("ed")["channels"], {"mall": {"first": 1000 * seconds, "last": 1000 * seconds}})

    def test_a_stated_phone_beats_later_links(self):
        own, *typos, changed = itertools.islice(PHONES, 5)
        self.link("fay", own, current={"phone": own}, ts=ago(30))
        for typo in typos:  # beyond the limit
            self.link("fay", typo)
            self.assertEqual(self.phone("fay"), own)
        self.night(m="fay", p=typos[0])
        self.assertEqual(self.phone("fay"), own)
        self.night(m="fay", p=changed)
        self.assertEqual(self.phone("fay"), changed)
        self.link("fay", own, current={"phone": own})
        self.night(m="fay", p=changed)
        self.assertEqual(self.phone("fay"), own)

    def test_a_list_confirms_a_phone_and_repeats_no_current_one(self):
        own, typo, app = itertools.islice(PHONES, 3)
        self.night(m="gil", p=own)
        self.link("gil", typo)
        self.assertEqual(self.phone("gil"), own)
        self.night(m="gil", p=typo, more="current: [phone]")
        self.assertEqual(self.phone("gil"), typo)
        self.link("gil", app, current={"phone": app})
        self.night(m="gil", p=typo, more="current: [phone]")
        self.assertEqual(self.phone("gil"), app)

    def test_a_lists_phone_beats_those_on_orders_in_any_order(self):
        for n, steps in enumerate(itertools.permutations(range(3))):
            member, (own, *former) = f"olga{n}", itertools.islice(PHONES, 3)  # beyond the limit
            for step in steps * 2:
                if step == 2:
                    self.night(m=member, p=own)
                else:
                    self.link(member, former[step], ts=f"2026-0{step + 1}-01T10:00:00",
                              event={"name": "order", "order_no": f"{member}-{step}"})
            self.night("till", m=member, p=former[1])
            self.assertEqual(self.phone(member), own, steps)

    def test_a_first_list_replaces_no_phone_that_is_also_beyond_orders(self):
        for member, turn in ("pia", 1), ("quin", -1):
            own, old = itertools.islice(PHONES, 2)
            order = {"event": {"name": "order", "order_no": member}, "ts": ago(9)}
            for event in (order, {"ts": ago(8)})[::turn] + (order,):
                self.link(member, own, **event)
            self.night(m=member, p=old)
            self.assertEqual(self.phone(member), own)

    def test_a_yes_from_the_future_counts_as_undated_and_refuses_nothing(self):
        ahead = ago(-0.3)
        self.night(m="rex", c="a", sms="yes", at=ahead)
        self.assertEqual((self.get("rex")["traits"], self.is_reached("rex")), ({"city": "a"}, True))
        self.send("rex", consent={"marketing.sms": False})
        self.night(m="rex", c="b", sms="yes", at=ahead)
        self.assertEqual((self.get("rex")["traits"], self.is_reached("rex")), ({"city": "b"}, False))

    def test_no_refusal_and_no_clock_loses_a_no(self):
        faults = [{"traits": {"shoe": "38"}}, {"ts": ago(-9)},
                  {"event": {"name": "order", "order_no": "X", "amount": "?"}},
                  *({"consent": {"marketing.sms": {"given": False, "at": at}}}
                    for at in (ago(-9), "1970-01-02", "soon")),
                  {"consent": {"marketing.sms": False, "marketing": {"given": True, "at": "soon"}}}]
        for n, fault in enumerate(faults):
            self.say_yes(f"sam{n}", -0.002)  # from a clock that is 3 minutes ahead
            event = {"ids": {"member": f"sam{n}"}, "consent": {"marketing.sms": False}, **fault}
            self.assertEqual(self.cluster.events([event], check=False).returncode, 1, fault)
            self.assertIs(self.is_reached(f"sam{n}"), False, fault)

    def test_no_phone_is_current_after_the_free_of_the_current_one(self):
        for member, left in ("hal", ""), ("ian", None):
            old, new, latest = itertools.islice(PHONES, 3)
            self.link(member, old, ts=ago(9))
            self.link(member, new, current={"phone": new}, ts=ago(5))
            freed = f"phone:{new if left == '' else old}"
            shown = self.cluster.json("free", freed, "--preview")["stays"].get("current", {}).get("phone", "")[3:]
            self.cluster.ctl("free", freed, "--yes")
            self.assertEqual([shown, self.phone(member)], [new if left is None else left] * 2)
            self.link(member, latest, current={"phone": latest})
            self.assertEqual(self.phone(member), latest)

    def test_an_erased_persons_orders_stay_away_after_she_joins_again(self):
        def order(phone, number, **more):
            return {"ids": {"phone": phone}, "event": {"name": "order", "order_no": number, "amount": 1}, **more}

        c, phones = self.cluster, list(itertools.islice(PHONES, PEOPLE))
        c.events([order(p, "known", ts=ago(200)) for p in phones])
        for p in phones:
            c.ctl("erase", f"phone:{p}", "--yes", *PATIENT)
        later = ago(-0.001)
        c.events([{"ids": {"member": p, "phone": p}, "ts": later} for p in phones])
        old = [order(p, "unknown", ts=ago(100)) for p in phones]
        old += [{**order(p, "named", ts=ago(100)), "ids": {"member": p, "phone": p}} for p in phones]
        old += [{**order(p, "known", ts=later), "source": "export"} for p in phones]
        c.ctl("import", "-", *PATIENT, data="".join(json.dumps(e) + "\n" for e in old), check=False)
        c.events([order(p, "new", ts=later) for p in phones])
        self.assertEqual([self.get(p)["metrics"]["order"]["count"] for p in phones], [1] * PEOPLE)

    def test_a_replay_links_nothing_to_the_phones_new_person(self):
        self.assert_replays_stay_away(self.erase_and_rejoin())

    def test_an_undo_with_opt_outs_needs_a_choice(self):
        for member, choice, is_reached in ("jo", "keep", False), ("kim", "remove", True):
            self.say_yes(member, 100)
            number = self.night(m=member, c="wrong", sms="no")
            self.assertIn("--opt-outs keep", self.undo(number, check=False).stderr)
            self.assertEqual(self.get(member)["traits"], {"city": "wrong"})
            self.undo(number, "--opt-outs", choice)
            self.assertEqual((self.get(member)["traits"], self.is_reached(member)), ({}, is_reached))

    def test_a_kept_opt_out_keeps_its_person_also_over_http(self):
        number = self.night(m="lee", p=next(PHONES), c="wrong", sms="no")
        path = f"/v1/imports/{number}/undo"
        self.assertEqual([self.cluster.http("POST", path + query).status
                          for query in ("", "?opt_outs=all", "?opt_outs=keep", "")], [409, 400, 200, 200])
        self.undo(number)
        lee = self.get("lee")
        self.assertEqual((lee["identities"], lee["traits"], self.is_reached("lee")), ({"member": ["lee"]}, {}, False))
        self.cluster.ctl("check", *PATIENT)


class ExportsTest(ListsCase):
    options = {"nodes": 1, "shards": 2,
               "schema": SCHEMA.replace("traits: [", "traits: [{name: points, type: counter}, ")
               + "levels: {by: points, steps: {silver: 1000, gold: 5000}}\n"}

    def load(self, days_ago, *rows, member="twice", level="grant level"):
        mapping = pathlib.Path(self.cluster.folder, "export.yml")
        mapping.write_text(f"source: crm\ncolumns: {{m: id member, p: id phone, c: trait city, l: {level}, "
                           "t: tag vip, b: balance points}\n", "utf-8")
        day = "now" if days_ago is None else str(datetime.date.today() - datetime.timedelta(days_ago))
        self.last = self.cluster.json("import", "-", "--map", str(mapping), "--as-of", day, *PATIENT,
                                      data="m,p,c,l,t,b\n" + "".join(f"{member},{row},5\n" for row in rows))
        return self.state(member)

    def state(self, member):
        person = self.get(member)
        return person["current"]["phone"][-1], person["traits"]["city"], person.get("level"), person["tags"]

    def test_an_older_row_that_is_a_duplicate_changes_nothing(self):
        for days_ago, row in (9, "13900180011,a,,no"), (5, "13900180012,b,,yes"), (9, "13900180011,a,,no"):
            phone, city, _, tags = self.load(days_ago, row, member="again", level="skip")
        self.assertEqual((phone, city, tags), ("2", "b", ["vip"]))

    def test_the_right_list_holds_once_a_wrong_one_with_a_later_time_is_undone(self):
        self.load(1, "13900180021,a,silver,no", member="undone")
        wrong = self.last["import"]["id"]
        self.assertEqual(self.load(5, "13900180022,b,gold,yes", member="undone")[1:], ("a", "silver", []))
        self.cluster.ctl("import", "undo", str(wrong), "--yes", *PATIENT)
        self.assertEqual(self.state("undone"), ("2", "b", "gold", ["vip"]))

    def test_a_fresh_export_follows_one_that_names_today(self):
        self.load(0, "13900180031,a,silver,no", member="fresh")
        self.assertEqual(self.load(None, "13900180032,b,gold,yes", member="fresh"), ("2", "b", "gold", ["vip"]))

    def test_the_later_export_wins_in_either_order(self):
        newer = ("2", "b", "gold", ["vip"])
        self.load(9, "13900180001,a,silver,no")
        self.assertEqual(self.load(5, "13900180002,b,gold,yes"), newer)
        for days_ago in 9, 7:
            self.assertEqual(self.load(days_ago, f"13900180001,a{days_ago},silver,no"), newer)
        self.assertEqual(self.load(5, "13900180002,c,silver,no", "13900180002,d,silver,no"), ("2", "d", "silver", []))


class SwitchTest(ListsCase):
    options = {**ListsCase.options, "rules": 25}

    def test_an_upgrade_counts_the_members_whose_current_phone_changes(self):
        phones = {f"m{n}": (next(PHONES), next(PHONES)) for n in range(PEOPLE)}
        for member, (own, typo) in phones.items():
            self.link(member, own, ts=ago(9), **({} if member == "m0" else {"current": {"phone": own}}))
            self.link(member, typo)
        self.assertEqual([self.phone(m) for m in phones], [typo for _, typo in phones.values()])
        rejoined = self.erase_and_rejoin()
        self.assertIn(f"current phone changes: {PEOPLE - 1};", self.cluster.ctl("upgrade", "--yes", *PATIENT).stdout)
        self.cluster.wait(lambda: [self.phone(m) for m in phones] == [pair[m == "m0"] for m, pair in phones.items()],
                          "each stated number is current")
        self.assert_replays_stay_away(rejoined)
