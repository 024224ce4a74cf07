"""A member's identities follow the updates of her row in a Kafka feed (docs/reference/envelopes.md#members)."""
import itertools
import json
import pathlib
import unittest
import uuid
from datetime import timedelta

from binlog import TEXT, Debezium, Table
from feeding import Feed, now
from harness import PATIENT, Cluster
from kafka_broker import Broker
from test_sql_identities import SCHEMA

MEMBERS = Table("members", dict.fromkeys(("id", "card", "openid", "unionid", "phone", "sms", "note", "off"), TEXT))
LOGINS = Table("logins", dict.fromkeys(("id", "card", "openid"), TEXT))
ADDRESSES = Table("addresses", dict.fromkeys(("id", "card", "phone", "shut"), TEXT))
OTHERS = {"logins": "columns: {card: id member, openid: id openid}",
          "addresses": "columns: {card: id member, phone: id phone, shut: tag closed}"}
MAPPING = """columns: {card: id member, openid: id openid, unionid: id unionid, phone: id phone,
  sms: consent marketing.sms, off: closed}
current: [phone]
"""
WITHDRAWN = dict.fromkeys(("marketing", "marketing.sms", "marketing.email", "marketing.wechat"), False)
CASES = itertools.count(10)


class IdentitiesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Broker()
        cls.addClassCleanup(cls.broker.close)
        cls.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA).start()
        cls.addClassCleanup(cls.cluster.stop)
        cls.feed = Feed(cls.cluster, cls.broker, "members", "debezium", {"members": MAPPING, **OTHERS})
        cls.addClassCleanup(cls.feed.stop)
        cls.feed.start()

    def setUp(self):
        n = next(CASES)
        self.a, self.b, self.x, self.y = (f"{letter}{n}" for letter in "abxy")
        self.p, self.q = (f"+86139{n}00000{k}" for k in (1, 2))
        # A change gets the time of an earlier one that is up to a minute ahead, so each test starts further back.
        self.db, self.rows, self.time = Debezium(), {}, now() - timedelta(hours=1, minutes=2 * n)

    def put(self, key, **cells):
        """Returns the messages of an insert or an update, a second after the last one."""
        self.time += timedelta(seconds=1)
        old = self.rows.get(key)
        self.rows[key] = {**(old or {"id": key}), **cells}
        return self.db.update(MEMBERS, self.time, old, **cells) if old else self.db.insert(MEMBERS, self.time,
                                                                                           self.rows[key])

    def delete(self, key):
        self.time += timedelta(seconds=1)
        return self.db.delete(MEMBERS, self.time, self.rows.pop(key))

    def deliver(self, *changes):
        self.feed.send(sum(changes, []))
        self.feed.settle()

    def replay(self):
        before = self.feed.metric("messages_total")
        self.feed.rewind()
        total = before + sum(self.broker.ends(self.feed.topic))
        self.cluster.wait(lambda: self.feed.metric("messages_total") >= total, "the topic is read again")
        self.deliver(self.put("last", card=self.x))

    def people(self):
        return [self.cluster.json("get", f"member:{card}", *PATIENT) for card in (self.a, self.b)]

    def ids(self, namespace):
        return [person["identities"].get(namespace, []) for person in self.people()]

    def current(self):
        return [person.get("current", {}).get("phone") for person in self.people()]

    def test_identities_move_with_their_row(self):
        self.deliver(self.put("1", card=self.a, openid=self.x, unionid=self.y, phone=self.p),
                     self.put("1", card=self.b))
        self.assertEqual(self.ids("openid") + self.ids("unionid"), [[], [self.x], [], [self.y]])
        self.assertEqual(self.current(), [None, self.p])

    def test_a_dropped_openid_leaves_and_makes_room(self):
        self.deliver(self.put("1", card=self.a, openid=self.x, unionid=self.x), self.put("2", card=self.b),
                     self.put("1", openid=None, unionid=self.y))
        self.assertEqual(self.ids("openid") + self.ids("unionid"), [[], [], [self.y], []])

    def test_a_former_phone_stays_until_another_row_has_it(self):
        self.deliver(self.put("1", card=self.a, phone=self.p), self.put("2", card=self.b), self.put("1", phone=self.q))
        self.assertEqual(self.ids("phone"), [[self.p, self.q], []])
        self.deliver(self.put("2", phone=self.p))
        self.assertEqual((self.ids("phone"), self.current()), ([[self.q], [self.p]], [self.q, self.p]))

    def test_shared_identities_stay_until_the_first_row_drops_them(self):
        self.deliver(self.put("1", card=self.a, openid=self.x, phone=self.p))
        self.deliver(self.put("2", card=self.b, openid=self.x, phone=self.p))
        self.assertEqual((self.ids("openid"), self.current()), ([[self.x], []], [self.p, None]))
        self.deliver(self.put("1", openid=None, phone=None))
        self.assertEqual((self.ids("openid"), self.current()), ([[], [self.x]], [None, self.p]))

    def test_a_row_that_gets_its_first_number_takes_nothing_from_another_member(self):
        self.deliver(self.put("1", card=self.a, openid=self.x, phone=self.p))
        self.deliver(self.put("2", phone=self.p), self.put("2", card=self.b))
        self.assertEqual(self.current(), [self.p, None])
        self.deliver(self.put("3", openid=self.x, phone=self.p), self.put("3", card=self.y))
        self.assertEqual((self.ids("openid"), self.current()), ([[self.x], []], [self.p, None]))

    def texted(self):
        """The phones of this test that may get an SMS."""
        out = self.cluster.ctl("export", "true", "--ids", "phone", "--consent", "marketing.sms", *PATIENT).stdout
        return [phone for phone in (self.p, self.q) if phone in out]

    def share_a_phone_and_say_no(self):
        self.deliver(self.put("1", card=self.a, phone=self.p, sms="1"))
        self.deliver(self.put("2", card=self.b, phone=self.p[3:], sms="1"))
        self.assertEqual(self.texted(), [self.p])
        self.deliver(self.put("1", sms="0"))
        self.assertEqual(self.texted(), [])

    def test_a_no_follows_a_shared_phone(self):
        self.share_a_phone_and_say_no()
        self.deliver(self.put("1", phone=None))
        self.assertEqual((self.current(), self.texted()), ([None, self.p], []))

    def test_a_no_follows_a_shared_phone_after_a_restart(self):
        self.share_a_phone_and_say_no()
        self.feed.stop()
        self.feed.start()
        self.deliver(self.put("1", phone=None), self.put("2", note="moved"))
        self.assertEqual((self.current(), self.texted()), ([None, self.p], []))

    def test_a_phone_that_was_given_up_brings_no_opt_out(self):
        self.deliver(self.put("2", card=self.b, sms="1"), self.put("1", card=self.a, phone=self.p, sms="0"))
        self.deliver(self.put("1", phone=None), self.put("2", phone=self.p))
        self.assertEqual(self.texted(), [self.p])

    def closed(self):
        return ["closed" in person.get("tags", []) for person in self.people()]

    def hand_over_after(self, ending):
        self.deliver(self.put("1", card=self.a, openid=self.x, phone=self.p, sms="1"), self.put("2", card=self.b))
        self.assertEqual(self.texted(), [self.p])
        self.deliver(ending())
        self.assertEqual((self.closed(), self.texted()), ([True, False], []))
        self.assertEqual(self.ids("openid") + self.ids("phone"), [[self.x], [], [self.p], []])
        self.feed.stop()
        self.feed.start()
        self.deliver(self.put("2", openid=self.x, phone=self.p, sms="1"))
        self.assertEqual((self.ids("openid"), self.current()), ([[], [self.x]], [None, self.p]))
        self.assertEqual(self.texted(), [self.p])

    def test_a_deleted_account_keeps_its_identities_until_an_open_row_has_them(self):
        self.hand_over_after(lambda: self.delete("1"))

    def test_a_closed_account_keeps_its_identities_until_an_open_row_has_them(self):
        self.hand_over_after(lambda: self.put("1", off="1"))
        self.deliver(self.put("2", phone=self.q), self.put("1", note="a closed row claims nothing"))
        self.assertEqual(self.ids("phone"), [[], [self.p, self.q]])

    def test_a_deleted_accounts_no_follows_a_shared_phone(self):
        self.share_a_phone_and_say_no()
        self.deliver(self.delete("1"), self.put("2", note="moved"))
        self.assertEqual((self.current(), self.texted()), ([None, self.p], []))

    def say(self, **event):
        line = {"message_id": str(uuid.uuid4()), "source": "app", "ids": {"member": self.a}, **event}
        self.cluster.ctl("import", "-", *PATIENT, data=json.dumps(line) + "\n")

    def consents(self):
        return self.people()[0].get("consents", {})

    def join(self, shares_phone=True):
        """Returns two members. The first has said yes in her row and elsewhere."""
        self.deliver(self.put("1", card=self.a, openid=self.x, phone=self.p, sms="1"))
        self.deliver(self.put("2", card=self.b, phone=self.p if shares_phone else None))
        self.say(consent={"marketing.wechat": {"given": True}}, current={"email": f"{self.a}@example.com"})
        return self.state()

    def state(self):
        return [{key: person.get(key) for key in ("identities", "current", "tags", "consents")}
                for person in self.people()]

    def replace(self):
        """Returns the messages of a delete and of an insert under a new key."""
        row = self.rows["1"]
        deleted = self.delete("1")
        self.rows["1"] = {**row, "id": row["id"] + "0"}
        return deleted, self.db.insert(MEMBERS, self.time, self.rows["1"])

    def test_a_delete_withdraws_all_consents_until_the_row_returns(self):
        before, row = self.join(shares_phone=False), self.rows["1"]
        self.deliver(self.delete("1"))
        self.assertEqual(self.consents(), WITHDRAWN)
        self.replay()
        self.assertEqual((self.closed(), self.consents()), ([True, False], WITHDRAWN))
        self.deliver(self.put("1", **row))
        self.assertEqual(self.state(), before)
        self.replay()
        self.assertEqual(self.state(), before)

    def test_a_row_may_be_deleted_twice_in_one_second(self):
        self.join(shares_phone=False)
        deleted, inserted = self.replace()
        self.deliver(deleted, inserted, self.db.delete(MEMBERS, self.time, self.rows["1"]))
        self.assertEqual((self.closed(), self.consents()), ([True, False], WITHDRAWN))

    def test_an_account_closes_although_the_shop_has_spoilt_its_phone(self):
        self.deliver(self.put("1", card=self.a, phone=self.p, sms="1"), self.put("2", card=self.b, phone=self.q))
        self.deliver(self.put("1", phone="139****0028"), self.delete("1"),
                     self.put("2", phone=f"{self.q}_del", off="1"))
        self.assertEqual((self.closed(), self.consents()), ([True, True], WITHDRAWN))
        self.deliver(self.put("3", card=self.x, phone=self.p), self.put("4", card=self.y, phone=self.q))
        self.assertEqual(self.ids("phone"), [[], []])

    def test_a_replaced_row_leaves_the_member_as_she_was(self):
        before = self.join()
        self.deliver(*self.replace())
        self.assertEqual(self.state(), before)

    def test_the_insert_of_a_replaced_row_may_overtake_its_delete(self):
        self.feed = Feed(self.cluster, self.broker, "moving", "debezium", {"members": MAPPING}, partitions=2).start()
        self.addCleanup(self.feed.stop)
        before = self.join()
        deleted, inserted = self.replace()
        self.feed.send(inserted, 1)
        self.feed.settle()
        self.deliver(deleted)
        self.assertEqual(self.state(), before)

    def test_a_row_may_be_replaced_very_often(self):
        before = self.join()
        self.deliver(*(change for _ in range(600) for change in self.replace()))
        self.assertEqual(self.state(), before)

    def test_a_row_returns_although_the_databases_clock_is_ahead(self):
        before = self.join()
        self.time = now() + timedelta(seconds=30)
        self.deliver(*self.replace())
        self.assertEqual(self.consents(), before[0]["consents"])

    def test_a_new_insert_opens_a_closed_account_that_is_merged_with_it(self):
        self.deliver(self.put("1", card=self.a, phone=self.p, sms="1"), self.put("2", card=self.b, phone=self.q))
        self.deliver(self.delete("2"))
        self.cluster.ctl("link", f"member:{self.a}", f"member:{self.b}", "--force", "--yes", *PATIENT)
        self.deliver(*self.replace())
        self.assertEqual((self.closed(), self.current()), ([False, False], [self.p, self.p]))
        self.assertTrue(self.consents()["marketing.sms"])

    def test_a_returning_row_lifts_no_real_no(self):
        self.join()
        self.say(consent={"marketing.wechat": {"given": False}})
        deleted, inserted = self.replace()
        self.deliver(deleted)
        self.say(consent={"marketing.sms": {"given": False}})
        self.deliver(inserted)
        self.assertEqual(self.consents(), {name: False for name in WITHDRAWN if name != "marketing.email"})

    def test_a_reopened_account_gets_no_consent_back(self):
        self.join()
        self.deliver(self.put("1", off="1"), self.put("1", off="0"), *self.replace())
        self.assertEqual((self.closed(), self.consents()), ([False, False], WITHDRAWN))

    def test_a_delete_spares_who_has_joined_after_an_erase(self):
        self.join()
        self.cluster.ctl("erase", f"member:{self.a}", "--yes", *PATIENT)
        self.deliver(self.delete("1"))
        self.assertEqual(self.cluster.ctl("get", f"member:{self.a}", *PATIENT, check=False).stdout, "")
        self.say(consent={"marketing.wechat": {"given": True}})
        self.replay()
        self.assertEqual((self.closed(), self.consents()), ([False, False], {"marketing.wechat": True}))

    def test_addresses_neither_state_a_phone_nor_close(self):
        self.deliver(self.put("1", card=self.a, phone=self.p, sms="1"), self.put("2", card=self.b))
        later = self.time + timedelta(seconds=1)
        for key, phone in (("1", self.p), ("2", self.q)):
            address = {"id": key, "card": self.a, "phone": phone}
            self.deliver(self.db.insert(ADDRESSES, later, address))
            self.assertEqual(self.current(), [self.p, None])
            self.deliver(self.db.delete(ADDRESSES, later + timedelta(seconds=1), address))
            self.assertEqual((self.closed(), self.current()), ([False, False], [self.p, None]))
            self.assertTrue(self.consents()["marketing.sms"])
        self.deliver(self.db.snapshot(ADDRESSES, later + timedelta(seconds=2), address))
        self.assertEqual(self.current(), [self.p, None])

    def test_a_delete_that_names_only_the_member_gives_her_phone_up(self):
        self.deliver(self.put("1", card=self.a, phone=self.p, sms="1"))
        self.rows["1"] = {"id": "1", "card": self.a}
        self.deliver(self.delete("1"), self.put("2", card=self.b, phone=self.p))
        self.assertEqual((self.closed(), self.ids("phone")), ([True, False], [[], [self.p]]))

    def test_a_shops_own_tag_closes_nobody(self):
        self.deliver(self.put("1", card=self.a, phone=self.p, sms="1"))
        self.deliver(self.db.insert(ADDRESSES, self.time + timedelta(seconds=1),
                                    {"id": "1", "card": self.a, "phone": self.p, "shut": "1"}))
        self.time += timedelta(seconds=2)
        self.deliver(self.put("2", card=self.b, phone=self.p))
        self.assertEqual((self.closed(), self.current(), self.texted()), ([True, False], [self.p, None], [self.p]))

    def test_a_no_stays_with_the_current_phone_of_a_member_with_the_shops_own_tag(self):
        self.deliver(self.put("1", card=self.a, phone=self.p))
        self.say(consent={"marketing": False}, tags={"add": ["closed"]})
        self.deliver(self.put("2", card=self.b, phone=self.p, sms="1"))
        self.assertEqual(self.texted(), [])

    def test_a_replaced_login_keeps_its_openid(self):
        login = {"id": "1", "card": self.a, "openid": self.x}
        self.deliver(self.put("2", card=self.b), self.db.insert(LOGINS, self.time, login))
        self.time += timedelta(seconds=1)
        self.deliver(self.db.delete(LOGINS, self.time, login), self.db.insert(LOGINS, self.time, {**login, "id": "2"}))
        self.assertEqual(self.ids("openid"), [[self.x], []])
        self.replay()
        self.assertEqual(self.ids("openid"), [[self.x], []])

    def test_a_deleted_row_neither_waits_nor_takes_the_holders_phone(self):
        self.deliver(self.put("1", card=self.a, openid=self.x, phone=self.p))
        self.deliver(self.put("2", card=self.b, openid=self.x, phone=self.p), self.delete("2"))
        self.assertEqual((self.closed(), self.current()), ([False, True], [self.p, None]))
        self.deliver(self.delete("1"))
        self.assertEqual((self.ids("openid"), self.current()), ([[self.x], []], [None, None]))

    def test_an_account_that_returns_within_a_second_is_open(self):
        self.deliver(self.put("1", card=self.a, phone=self.p), self.put("2", card=self.b, phone=self.q))
        self.time += timedelta(seconds=1)
        one, two = self.rows["1"], self.rows["2"]
        self.deliver(self.db.update(MEMBERS, self.time, one, id="3"), self.db.update(MEMBERS, self.time, two, off="1"),
                     self.db.update(MEMBERS, self.time, {**two, "off": "1"}, off="0"))
        self.assertEqual((self.closed(), self.current()), ([False, False], [self.p, self.q]))
        self.replay()
        self.assertEqual((self.closed(), self.current()), ([False, False], [self.p, self.q]))

    def test_a_delete_closes_no_merged_person_and_creates_nobody(self):
        self.deliver(self.put("1", card=self.a, phone=self.p, sms="1"), self.put("2", card=self.b, phone=self.q))
        self.cluster.ctl("link", f"member:{self.a}", f"member:{self.b}", "--force", "--yes", *PATIENT)
        self.assertEqual(self.current(), [self.q, self.q])
        self.deliver(self.delete("2"), self.db.delete(MEMBERS, self.time, {"id": "3", "card": self.x}))
        self.assertEqual((self.closed(), self.texted()), ([False, False], []))
        self.assertEqual(self.cluster.ctl("get", f"member:{self.x}", *PATIENT, check=False).stdout, "")

    def test_a_deleted_login_frees_its_openid_and_closes_nobody(self):
        login = {"id": "1", "card": self.a, "openid": self.x}
        self.deliver(self.put("1", card=self.a, phone=self.p), self.put("2", card=self.b),
                     self.db.insert(LOGINS, self.time, login))
        self.assertEqual(self.ids("openid"), [[self.x], []])
        self.deliver(self.db.delete(LOGINS, self.time + timedelta(seconds=1), login))
        self.assertEqual((self.ids("openid"), self.closed()), ([[], []], [False, False]))
        self.assertEqual(self.current(), [self.p, None])

    def test_a_copy_forgets_its_waiting_rows_in_a_rebalance(self):
        feed = Feed(self.cluster, self.broker, "shared", "debezium", {"members": MAPPING}, partitions=2)
        self.addCleanup(feed.stop)

        def change_both(prefix, has_openid):
            for partition, (card, openid) in enumerate(((self.a, self.x), (self.b, self.y))):
                feed.send(self.put(prefix + card, card=prefix + card, openid=openid if has_openid else None), partition)
            feed.settle()

        feed.start(1)
        change_both("holds", True)
        change_both("", True)
        feed.start(2).wait_shared()
        change_both("", False)
        self.cluster.terminate(feed.key(2))
        change_both("holds", False)
        self.assertEqual(self.ids("openid"), [[], []])

    def test_swaps_hold_through_a_replay(self):
        self.deliver(self.put("1", card=self.a, openid=self.x, phone=self.p),
                     self.put("2", card=self.b, openid=self.y, phone=self.q))
        for x, y, p, q in ((self.y, self.x, self.q, self.p), (self.x, self.y, self.p, self.q)):
            self.deliver(self.put("1", openid=x, phone=p), self.put("2", openid=y, phone=q))
            self.assertEqual((self.ids("openid"), self.current()), ([[x], [y]], [p, q]))
        self.replay()
        self.assertEqual((self.ids("openid"), self.current()), ([[self.x], [self.y]], [self.p, self.q]))

    def test_a_list_names_the_remedy_for_an_identity_with_two_owners(self):
        mapping = pathlib.Path(self.cluster.folder, "list.yml")
        mapping.write_text("columns: {card: id member, openid: id openid}")
        for card in (self.a, self.b):
            out = self.cluster.ctl("import", "-", "--map", str(mapping), *PATIENT,
                                   data=f"card,openid\n{card},{self.x}\n")
        self.assertRegex(out.stdout, r"not linked: 1 .*another member has.*2\n.*oneidctl free IDENTITY --to OWNER")
        refused = self.cluster.ctl("refused", *PATIENT)
        self.assertIn(f"openid:{self.x} with member:{self.b}", refused.stdout)
        self.assertIn("oneidctl free IDENTITY --to OWNER", refused.stderr)
        self.cluster.ctl("free", f"openid:{self.x}", "--to", f"member:{self.b}", "--yes", *PATIENT)
        self.assertEqual(self.ids("openid"), [[], [self.x]])
