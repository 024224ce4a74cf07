"""A member's identities follow the updates of her row in a Kafka feed (docs/reference/envelopes.md#members)."""
import itertools
import pathlib
import unittest
from datetime import timedelta

from binlog import TEXT, Debezium, Table
from feeding import Feed, now
from harness import PATIENT, Cluster
from kafka_broker import Broker
from test_sql_identities import SCHEMA

MEMBERS = Table("members", dict.fromkeys(("id", "card", "openid", "unionid", "phone", "sms", "note", "off"), TEXT))
LOGINS = Table("logins", dict.fromkeys(("id", "card", "openid"), TEXT))
MAPPING = """columns: {card: id member, openid: id openid, unionid: id unionid, phone: id phone,
  sms: consent marketing.sms, off: tag closed}
current: [phone]
"""
CASES = itertools.count(10)


class IdentitiesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Broker()
        cls.addClassCleanup(cls.broker.close)
        cls.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA).start()
        cls.addClassCleanup(cls.cluster.stop)
        cls.feed = Feed(cls.cluster, cls.broker, "members", "debezium",
                        {"members": MAPPING, "logins": "columns: {card: id member, openid: id openid}"})
        cls.addClassCleanup(cls.feed.stop)
        cls.feed.start()

    def setUp(self):
        n = next(CASES)
        self.a, self.b, self.x, self.y = (f"{letter}{n}" for letter in "abxy")
        self.p, self.q = (f"+86139{n}00000{k}" for k in (1, 2))
        self.db, self.rows, self.time = Debezium(), {}, now() - timedelta(hours=1)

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
        self.deliver(self.delete("1"))
        self.assertEqual((self.current(), self.texted()), ([None, self.p], []))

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
