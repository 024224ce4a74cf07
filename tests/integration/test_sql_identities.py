"""Each identity that a member's row names follows that row (docs/reference/sql-feeds.md#identities)."""
import itertools
import json
import pathlib
import signal
import unittest
import uuid

import released
from databases import MariaDB, PostgreSQL
from harness import PATIENT, Cluster
from marks import unsanitized
from sql_feeding import ON_DEMAND, ShopDatabase, SqlFeed, ago, query

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: unionid, limit: 1}
  - {name: openid, limit: 20}
  - {name: phone, limit: 3, over_limit: newest, normalize: phone}
  - {name: email, limit: 5, over_limit: newest, normalize: email}
  - {name: device, limit: 10, bridges: false}
traits:
  - {name: points, type: counter}
consents: {marketing: [sms, email, wechat]}
currency: CNY
events:
  order: {key: order_no, keep_days: 400, fields: {order_no: text, amount: number}, metrics: [sum(amount)]}
"""
QUERIES = {
    "users": query("users", """SELECT id, card AS "id member", mobile AS "id phone", mail AS "id email",
        sms AS "consent marketing.sms", news AS "consent marketing.email", deleted AS "closed" FROM users""",
                   current=["phone"]),
    "logins": query("logins", """SELECT id, card AS "id member", openid AS "id openid", unionid AS "id unionid",
        device AS "id device" FROM logins"""),
    "orders": query("orders", """SELECT id, id AS "field order_no", openid AS "id openid", mobile AS "id phone",
        made AS "time", yuan AS "field amount", yuan AS "add points" FROM orders""", event="order")}
SHOPS = itertools.count(10)


class Shop(unittest.TestCase):
    """The members a, b and c have the rows 1, 2 and 3 of `users`."""
    server_class = MariaDB

    @classmethod
    def setUpClass(cls):
        cls.server = cls.server_class().start()
        cls.addClassCleanup(cls.server.close)
        cls.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA).start()
        cls.addClassCleanup(cls.cluster.stop)

    def setUp(self):
        n = next(SHOPS)
        self.db = ShopDatabase(self.server, f"shop{n}")
        self.addCleanup(self.db.close)
        self.a, self.b, self.c, self.x, self.y, self.u, self.v = (f"{letter}{n}" for letter in "abcxyuv")
        self.p, self.q, self.mail = f"+86139{n}000001", f"+86139{n}000002", f"ada{n}@example.com"
        self.db.script("""
            CREATE TABLE users (id INT PRIMARY KEY, card VARCHAR(20), mobile VARCHAR(20), mail VARCHAR(40),
                                sms INT DEFAULT 1, news INT DEFAULT 1, deleted INT DEFAULT 0);
            CREATE TABLE logins (id INT PRIMARY KEY, card VARCHAR(20), openid VARCHAR(20), unionid VARCHAR(20),
                                 device VARCHAR(20));
            CREATE TABLE orders (id INT PRIMARY KEY, openid VARCHAR(20), mobile VARCHAR(20), made DATETIME,
                                 yuan DEC)""")
        self.db.insert("users", *({"id": i + 1, "card": card} for i, card in enumerate((self.a, self.b, self.c))))

    def declare(self, **keys):
        self.feed = SqlFeed(self.cluster, self.db, QUERIES, **keys)
        self.addCleanup(self.feed.close)
        return self.feed

    def begin(self, **keys):
        self.declare(**keys).start().full_pass()

    def login(self, row_id, card, openid, **more):
        self.db.insert("logins", {"id": row_id, "card": card, "openid": openid, **more})

    def order(self, row_id, yuan, **buyer):
        self.db.insert("orders", {"id": row_id, "made": ago(days=1), "yuan": yuan, **buyer})

    def get(self, card, *options):
        return self.cluster.json("get", f"member:{card}", *options, *PATIENT)

    def ids(self, namespace, *cards):
        return [self.get(card)["identities"].get(namespace, []) for card in cards]

    def current(self, namespace, *cards):
        return [self.get(card).get("current", {}).get(namespace) for card in cards]

    def measure(self, expression, *cards):
        return [self.get(card, "--fields", expression)["measures"][expression] or 0 for card in cards]

    def spent(self, *cards):
        return self.measure("sum(order.amount)", *cards)

    def points(self, *cards):
        return [self.get(card)["counters"].get("points", 0) for card in cards]

    def listed(self):
        return [r["reason"].partition(";")[0] for q in self.feed.state()["queries"] for r in q.get("refusals", ())]

    def becomes(self, read, expected):
        try:
            self.cluster.wait(lambda: read() == expected, "the feed follows")
        except AssertionError:
            self.assertEqual(read(), expected)

    def buy(self, number, yuan, **ids):
        self.cluster.events([{"message_id": number, "ids": ids,
                              "event": {"name": "order", "order_no": number, "amount": yuan}}])

    def audience(self, namespace, channel):
        return self.cluster.ctl("export", "true", "--ids", namespace, "--consent", f"marketing.{channel}",
                                "--format", "csv", *PATIENT).stdout


TAKEN = "an identity is not linked, because another member has it"


class Stories:
    """They run against both databases."""

    def test_an_openid_moves_with_its_row(self):
        self.login(1, self.a, self.x, unionid=self.u, device=self.x)
        self.begin()
        self.buy(f"{self.x}-1", 100, openid=self.x)
        self.db.update("logins", 1, card=self.b)
        self.feed.full_pass("logins")
        self.buy(f"{self.x}-2", 20, openid=self.x)
        for namespace, value in (("openid", self.x), ("unionid", self.u), ("device", self.x)):
            self.assertEqual(self.ids(namespace, self.a, self.b), [[], [value]])
        self.assertEqual((self.spent(self.a, self.b), self.listed()), ([100, 20], []))

    def test_a_closed_members_openid_goes_to_her_new_account_and_back(self):
        self.login(1, self.a, self.x)
        self.begin()
        self.db.update("users", 1, deleted=1)
        self.login(2, self.b, self.x)
        self.becomes(lambda: (self.ids("openid", self.a, self.b), self.listed()), ([[], [self.x]], []))
        self.feed.full_pass()
        self.assertEqual((self.ids("openid", self.a, self.b), self.listed()), ([[], [self.x]], []))
        self.db.update("users", 1, deleted=0)
        self.becomes(self.listed, [TAKEN])
        self.db.run("DELETE FROM logins WHERE id = 2")
        self.becomes(lambda: (self.ids("openid", self.a, self.b), self.listed()), ([[self.x], []], []))

    def test_an_openid_leaves_when_its_row_drops_it(self):
        self.login(1, self.a, self.x, unionid=self.u)
        self.login(2, self.a, self.y, unionid=self.u)
        self.begin()
        self.buy(f"{self.x}-1", 100, openid=self.x)
        self.db.run("DELETE FROM logins WHERE id = 1")
        self.becomes(lambda: self.ids("openid", self.a), [[self.y]])
        self.assertEqual((self.ids("unionid", self.a), self.spent(self.a)), ([[self.u]], [100]))
        self.db.update("logins", 2, openid=None, unionid=self.v)
        self.feed.full_pass("logins")
        self.assertEqual(self.get(self.a)["identities"], {"member": [self.a], "unionid": [self.v]})

    def test_a_merged_persons_texts_go_to_the_open_rows_phone(self):
        self.db.update("users", 1, mobile=self.p)
        self.begin()
        self.db.update("users", 2, mobile=self.q)
        self.feed.full_pass("users")
        self.db.run("DELETE FROM users WHERE id = 2")
        self.becomes(lambda: self.get(self.b)["tags"], ["closed"])
        self.cluster.ctl("link", f"member:{self.a}", f"member:{self.b}", "--force", "--yes", *PATIENT)
        self.feed.full_pass("users")
        self.assertEqual(self.current("phone", self.a), [self.p])
        self.assertIn(self.p, self.audience("phone", "sms"))

    def test_a_no_holds_for_a_shared_address(self):
        self.db.update("users", 1, mail=self.mail)
        self.begin()
        self.assertIn(self.mail, self.audience("email", "email"))
        self.db.insert("users", {"id": 4, "card": self.x, "mail": self.mail, "news": 0})
        self.feed.full_pass("users")
        self.assertNotIn(self.mail, self.audience("email", "email"))
        self.assertEqual(self.measure("consent(marketing.sms)", self.a), [True])
        self.becomes(self.listed, [TAKEN])
        self.assertIn("feed_rows_refused", self.feed.complaints())


class PostgreSQLTest(Stories, Shop):
    server_class = PostgreSQL


class MariaDBTest(Stories, Shop):
    pass


class MovesTest(Shop):
    def test_two_rows_swap_their_identities(self):
        self.login(1, self.a, self.x, unionid=self.u)
        self.login(2, self.b, self.y, unionid=self.v)
        self.begin()
        for x, y, u, v in ((self.y, self.x, self.v, self.u), (self.x, self.y, self.u, self.v)):
            self.db.run("""UPDATE logins SET openid = CASE WHEN id = 1 THEN %s ELSE %s END,
                           unionid = CASE WHEN id = 1 THEN %s ELSE %s END""", x, y, u, v)
            self.feed.full_pass("logins")
            self.assertEqual(self.ids("openid", self.a, self.b) + self.ids("unionid", self.a, self.b),
                             [[x], [y], [u], [v]])

    def test_a_waiting_row_is_linked_and_unlisted_without_a_pass_of_its_own(self):
        self.db.run("CREATE TABLE changes (id INT)")
        self.login(1, self.a, self.x)
        self.login(2, self.b, self.x)
        users = {**QUERIES["users"], "changed": "SELECT id FROM changes"}
        self.declare(**ON_DEMAND).declare({**QUERIES, "users": users})
        self.feed.start().full_pass()
        self.becomes(self.listed, [TAKEN])
        winner = 1 if self.ids("openid", self.a) == [[self.x]] else 2
        self.db.update("users", winner, deleted=1)
        self.db.insert("changes", {"id": winner})
        self.becomes(lambda: (self.ids("openid", self.b if winner == 1 else self.a), self.listed()), ([[self.x]], []))

    def test_a_login_that_loses_its_member_takes_its_identities_away(self):
        self.login(1, self.a, self.x, unionid=self.u)
        self.begin()
        self.db.update("logins", 1, card=None)
        self.becomes(lambda: self.get(self.a)["identities"], {"member": [self.a]})
        self.db.update("logins", 1, card=self.b)
        self.feed.full_pass("logins")
        self.assertEqual(self.ids("openid", self.b) + self.ids("unionid", self.b), [[self.x], [self.u]])

    def test_a_login_may_move_to_a_closed_member(self):
        self.db.update("users", 2, deleted=1)
        self.login(1, self.a, self.x)
        self.begin()
        self.db.update("logins", 1, card=self.b)
        self.feed.full_pass("logins")
        self.assertEqual(self.ids("openid", self.a, self.b), [[], [self.x]])

    def test_another_source_may_link_a_dropped_openid_again(self):
        self.login(1, self.a, self.x)
        self.buy(f"{self.x}-1", 100, member=self.a, openid=self.x)
        self.begin()
        self.db.update("logins", 1, openid=None)
        self.becomes(lambda: self.ids("openid", self.a), [[]])
        self.feed.full_pass("logins")
        self.buy(f"{self.x}-2", 20, member=self.a, openid=self.x)
        self.feed.full_pass("logins")
        self.assertEqual((self.ids("openid", self.a), self.spent(self.a)), ([[self.x]], [120]))

    def test_orders_that_name_only_an_openid_keep_it_and_then_move_with_it(self):
        self.login(1, self.a, self.x)
        self.order(1, 300, openid=self.x)
        self.begin()
        self.db.update("logins", 1, openid=None)
        self.feed.full_pass()
        self.assertEqual((self.ids("openid", self.a), self.spent(self.a)), ([[self.x]], [300]))
        self.login(2, self.b, self.x)
        self.feed.full_pass("logins")
        self.order(2, 20, openid=self.x)
        self.feed.full_pass()
        self.assertEqual((self.spent(self.a, self.b), self.points(self.a, self.b)), ([0, 320], [0, 320]))
        self.db.update("logins", 2, card=self.a)
        self.db.update("orders", 1, yuan=200)
        self.feed.full_pass().full_pass()
        self.assertEqual((self.spent(self.a, self.b), self.points(self.a, self.b)), ([220, 0], [220, 0]))

    def test_a_dropped_address_finds_its_person_and_gets_no_mail(self):
        """`current` does not list the column."""
        self.db.update("users", 1, mail=self.mail)
        self.begin()
        for mail in (f"new.{self.mail}", self.mail, None):
            self.db.update("users", 1, mail=mail)
            self.feed.full_pass("users")
            self.assertEqual(self.current("email", self.a), [mail])
        self.assertEqual(len(self.ids("email", self.a)[0]), 2)

    def test_a_paused_copy_brings_no_dropped_openid_back(self):
        """The first copy is paused while it moves openids, so it is most likely in the middle of one."""
        def openids():
            return self.ids("openid", self.b)[0]

        self.db.update("users", 1, deleted=1)
        for n in range(1, 20):
            self.login(n, self.a, f"{self.x}-{n}")
        self.begin()
        first = self.cluster.processes[self.feed.key()]
        self.db.insert("logins", *({"id": 20 + n, "card": self.b, "openid": f"{self.x}-{n}"} for n in range(1, 20)))
        self.cluster.wait(openids, "the first one moves")
        first.send_signal(signal.SIGSTOP)
        try:
            self.db.run("UPDATE logins SET openid = NULL, unionid = %s WHERE id > 20", self.u)
            self.feed.start(2).full_pass(copy=2)
        finally:
            first.send_signal(signal.SIGCONT)
        self.cluster.wait(lambda: "works=0" in self.feed.log().partition("works=1")[2], "it has lost its lease")
        self.becomes(openids, [])

    def test_identities_follow_through_kills(self):
        self.login(1, self.a, self.x, unionid=self.u)
        self.login(2, self.b, self.y, unionid=self.v)
        self.begin()
        for card, other in ((self.b, self.a), (self.c, self.b), (self.a, self.c)):
            self.db.run("UPDATE logins SET card = CASE WHEN id = 1 THEN %s ELSE %s END", card, other)
            self.cluster.wait(lambda: self.ids("openid", card) == [[self.x]], "the first identity moves")
            self.feed.kill().start()
        self.feed.full_pass()
        self.assertEqual(self.ids("unionid", self.a, self.b, self.c), [[self.u], [], [self.v]])
        self.assertEqual(self.ids("openid", self.a, self.b, self.c), [[self.x], [], [self.y]])


class ClosingTest(Shop):
    def test_a_row_that_arrives_closed_is_one_person_with_its_orders(self):
        self.db.update("users", 1, mobile=self.p, mail=self.mail, deleted=1)
        self.order(1, 300, mobile=self.p)
        self.begin()
        self.assertEqual((self.spent(self.a), self.get(self.a)["tags"]), ([300], ["closed"]))
        self.db.update("users", 2, mail=self.mail)
        self.feed.full_pass("users")
        self.assertEqual(self.ids("email", self.a, self.b), [[], [self.mail]])
        self.assertIn(self.mail, self.audience("email", "email"))

    def test_a_row_that_arrives_closed_leaves_the_phones_holder_alone(self):
        self.db.update("users", 1, mobile=self.p)
        self.begin()
        self.db.insert("users", {"id": 4, "card": self.x, "mobile": self.p, "deleted": 1})
        self.feed.full_pass("users")
        self.assertEqual((self.ids("phone", self.a, self.x), self.listed()), ([[self.p], []], []))
        self.assertIn(self.p, self.audience("phone", "sms"))

    def test_a_row_that_arrives_closed_leaves_a_holder_without_a_number_alone(self):
        self.cluster.events([{"message_id": self.p, "ids": {"phone": self.p}, "consent": {"marketing.sms": True}}])
        self.buy(f"{self.x}-1", 100, phone=self.q, openid=self.x)
        self.db.update("users", 1, mobile=self.p, mail=self.mail, deleted=1)
        self.db.update("users", 2, mobile=self.q, deleted=1)
        self.begin()
        self.assertEqual(self.ids("phone", self.a, self.b) + self.ids("email", self.a), [[], [], [self.mail]])
        self.assertIn(self.p, self.audience("phone", "sms"))

    def test_a_blanked_row_keeps_its_identities_until_it_reopens(self):
        self.db.update("users", 1, mail=self.mail)
        self.begin()
        self.db.update("users", 1, mail=None, deleted=1)
        self.becomes(lambda: self.get(self.a)["tags"], ["closed"])
        self.assertEqual(self.current("email", self.a), [self.mail])
        self.db.update("users", 1, deleted=0)
        self.feed.full_pass("users")
        self.assertEqual(self.current("email", self.a), [None])

    def test_an_account_that_closes_after_a_merge_gets_no_texts(self):
        self.db.update("users", 1, mobile=self.p)
        self.begin()
        self.cluster.ctl("link", f"member:{self.a}", f"member:{self.b}", "--force", "--yes", *PATIENT)
        self.db.update("users", 2, mobile=self.q, mail=self.mail)
        self.feed.full_pass("users")
        self.assertEqual(self.current("phone", self.a), [self.q])
        self.db.update("users", 2, mobile=None, deleted=1)
        self.becomes(lambda: self.current("phone", self.a) + self.current("email", self.a), [self.p, None])

    def test_a_closed_account_without_a_current_address_leaves_the_open_one_its_own(self):
        self.db.update("users", 1, mail=self.mail)
        self.db.update("users", 2, mail=f"old.{self.mail}")
        self.begin()
        self.db.update("users", 2, mail=None)
        self.feed.full_pass("users")
        self.db.update("users", 2, deleted=1)
        self.becomes(lambda: self.get(self.b)["tags"], ["closed"])
        self.cluster.ctl("link", f"member:{self.a}", f"member:{self.b}", "--force", "--yes", *PATIENT)
        self.feed.full_pass("users")
        self.assertEqual(self.current("email", self.a), [self.mail])


class WrongQueryTest(Shop):
    def begin_with_logins(self):
        self.openids = sorted(f"{self.x}-{i}" for i in range(12))
        for i, openid in enumerate(self.openids):
            self.login(i, self.a, openid)
        self.begin()

    def held(self):
        return sorted(self.ids("openid", self.a)[0])

    def wait_braked(self):
        self.cluster.wait(lambda: "holds 12 of the rows" in self.feed.complaints().get("feed_braked", ""),
                          "the brake holds")

    def test_the_brake_holds_rows_that_lose_their_openids(self):
        self.begin_with_logins()
        self.db.run("UPDATE logins SET openid = NULL")
        self.feed.full_pass("logins")
        self.assertEqual(self.held(), self.openids)
        self.wait_braked()
        self.feed.run("--confirm", "logins=12")
        self.becomes(self.held, [])

    def test_the_brake_holds_rows_that_lose_their_member(self):
        self.begin_with_logins()
        self.db.run("UPDATE logins SET card = NULL")
        self.feed.full_pass("logins")
        self.assertEqual(self.held(), self.openids)
        self.wait_braked()

    def test_a_held_row_still_says_no(self):
        self.db.insert("users", *({"id": i, "card": f"{self.u}-{i}", "mail": f"{self.x}-{i}"} for i in range(4, 16)))
        users = query("users", 'SELECT id, card AS "id member", mail AS "id openid", sms AS "consent marketing.sms" '
                               "FROM users")
        self.declare().declare({"users": users})
        self.feed.start().full_pass()
        self.db.run("UPDATE users SET mail = NULL")
        self.db.update("users", 4, sms=0)
        self.feed.full_pass()
        self.assertEqual(self.ids("openid", f"{self.u}-4"), [[f"{self.x}-4"]])
        self.assertEqual(self.measure("consent(marketing.sms)", f"{self.u}-4", f"{self.u}-5"), [False, True])

    def test_a_column_that_leaves_the_file_frees_nothing(self):
        self.db.update("users", 1, mail=self.mail)
        self.begin_with_logins()
        for gone in ('openid AS "id openid",', 'card AS "id member",'):
            logins = {**QUERIES["logins"], "query": QUERIES["logins"]["query"].replace(gone, "")}
            users = {**QUERIES["users"], "query": QUERIES["users"]["query"].replace('mail AS "id email",', "")}
            for queries in ({**QUERIES, "logins": logins, "users": users}, QUERIES):
                self.feed.stop().declare(queries)
                self.feed.start().full_pass()
                self.assertEqual((self.held(), self.current("email", self.a)), (self.openids, [self.mail]))
                self.assertNotIn("feed_braked", self.feed.complaints())


class NoesTest(Shop):
    def tell(self, event):
        """As a program does, outside any import that could be undone."""
        line = json.dumps({"message_id": str(uuid.uuid4()), **event})
        self.cluster.ctl("import", "-", "--no-undo", *PATIENT, data=f"{line}\n")

    def test_a_no_reaches_each_holder_of_the_address_that_its_row_waits_for(self):
        self.db.update("users", 3, mail=self.mail)
        self.begin()
        self.db.update("users", 2, mail=self.mail, news=0)
        self.feed.full_pass("users").stop()
        self.db.run("UPDATE users SET mail = CASE WHEN id = 3 THEN NULL ELSE %s END", self.mail)
        self.feed.start().full_pass("users")
        self.assertEqual(self.ids("email", self.a), [[self.mail]])
        self.assertNotIn(self.mail, self.audience("email", "email"))

    def test_an_old_no_holds_for_the_address_that_its_row_gets(self):
        self.db.update("users", 1, mail=self.mail)
        self.db.update("users", 2, news=0)
        self.begin()
        self.db.update("users", 2, mail=self.mail)
        self.feed.full_pass("users")
        self.assertNotIn(self.mail, self.audience("email", "email"))
        said = self.cluster.json("consent", f"member:{self.a}", *PATIENT)
        self.feed.full_pass("users")
        self.assertEqual(self.cluster.json("consent", f"member:{self.a}", *PATIENT), said)

    def test_a_no_spares_who_has_given_the_phone_up(self):
        self.db.update("users", 1, mobile=self.p)
        self.begin()
        self.db.update("users", 1, mobile=self.q)
        self.feed.full_pass("users")
        self.db.update("users", 2, mobile=self.p, sms=0)
        self.becomes(lambda: self.current("phone", self.b), [self.p])
        self.assertEqual(self.measure("consent(marketing.sms)", self.a, self.b), [True, False])

    def test_a_no_spares_a_former_holder_from_another_source(self):
        for phone in self.p, self.q:
            self.tell({"ids": {"member": self.x}, "current": {"phone": phone}, "consent": {"marketing": True}})
        self.db.update("users", 2, mobile=self.p, sms=0)
        self.begin()
        self.assertEqual(self.measure("consent(marketing.sms)", self.x, self.b), [True, False])

    def test_an_events_no_spares_who_has_stated_another_phone(self):
        for is_stated, a, b in (False, self.a, self.b), (True, self.x, self.y):
            p, q = (f"{self.p[:-2]}{is_stated:d}{n}" for n in (1, 2))
            for event in ({"ids": {"member": a, "phone": p}, "consent": {"marketing": True}},
                          {"ids": {"member": a, "phone": q}, **({"current": {"phone": q}} if is_stated else {})},
                          {"ids": {"member": b, "phone": p}, "consent": {"marketing": False}}):
                self.tell(event)
            self.assertEqual(self.measure("consent(marketing.sms)", a, b), [is_stated, False])

    def test_a_no_holds_for_a_phone_that_an_undo_gives_back(self):
        self.cluster.events([{"ids": {"member": self.a, "phone": self.p}, "consent": {"marketing": True}}])
        mapping = pathlib.Path(self.cluster.folder, "phones.yml")
        mapping.write_text("columns: {m: id member, p: id phone}\ncurrent: [phone]")
        done = self.cluster.json("import", "-", "--map", str(mapping), *PATIENT, data=f"m,p\n{self.a},{self.q}\n")
        self.assertEqual(self.current("phone", self.a), [self.q])
        self.cluster.events([{"ids": {"member": self.b, "phone": self.p}, "consent": {"marketing": False}}])
        self.cluster.ctl("import", "undo", done["import"]["id"], "--yes", *PATIENT)
        self.assertEqual(self.current("phone", self.a), [self.p])
        self.assertEqual(self.measure("consent(marketing.sms)", self.a), [False])

    def test_the_holders_no_stays_with_the_address(self):
        self.db.update("users", 1, mail=self.mail, news=0)
        self.begin()
        self.db.update("users", 2, mail=self.mail)
        self.feed.full_pass("users")
        self.db.run("DELETE FROM users WHERE id = 1")
        self.becomes(lambda: self.current("email", self.b), [self.mail])
        self.assertNotIn(self.mail, self.audience("email", "email"))
        self.assertEqual(self.measure("consent(marketing.sms)", self.b), [True])

    def test_a_files_no_holds_for_each_address_of_its_row(self):
        ids = {"member": self.a, "phone": self.p, "email": self.mail, "openid": self.x}
        self.cluster.events([{"message_id": "yes", "ids": ids, "consent": {"marketing": True}}])
        mapping = pathlib.Path(self.cluster.folder, "no.yml")
        for namespace, left in (("email", [0, 1, 1]), ("openid", [0, 0, 1]), ("phone", [0, 0, 0])):
            mapping.write_text(f"columns: {{m: id member, i: id {namespace}, c: consent marketing}}")
            self.cluster.ctl("import", "-", "--map", str(mapping), "--news", *PATIENT,
                             data=f"m,i,c\n{self.b}{namespace},{ids[namespace]},no\n")
            self.assertEqual([self.measure(f"consent(marketing.{channel})", self.a)[0]
                              for channel in ("email", "wechat", "sms")], left)


@unsanitized
class UpgradeTest(Shop):
    def test_what_release_0_6_left_behind_reaches_its_member(self):
        self.db.update("users", 3, mobile=self.p, deleted=1)
        self.db.update("users", 1, mail=self.mail)
        self.login(1, self.a, self.x)
        self.order(1, 300, mobile=self.p)
        feed, old = self.declare(), released.built("0.6") / "build/bin/oneid-feed"
        feed.command = lambda *options: [str(old), *SqlFeed.command(feed, *options)[1:]]
        feed.start().full_pass()
        self.db.update("logins", 1, card=self.b)
        feed.full_pass().stop()
        self.assertEqual((self.ids("openid", self.a, self.b), self.spent(self.c)), ([[self.x], []], [0]))
        del feed.command
        feed.start().full_pass()
        self.assertEqual((self.ids("openid", self.a, self.b), self.spent(self.c)), ([[], [self.x]], [300]))
