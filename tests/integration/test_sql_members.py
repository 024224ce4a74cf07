"""A member's life under a SQL feed: erased people, phones that move, opt-outs and closed accounts."""
import test_sql_rows
from harness import PATIENT
from sql_feeding import ON_DEMAND, SqlFeed, ago, query

USERS = query("users", """SELECT id, card AS "id member", mobile AS "id phone", wallet AS "total wallet",
    sms AS "consent marketing.sms", deleted AS "closed" FROM users""", current=["phone"])
ORDERS = query("orders", """SELECT id, id AS "field order_no", card AS "id member", mobile AS "id phone",
    made AS "time", yuan AS "field amount" FROM orders""", event="order")
LEDGER = query("ledger", 'SELECT id, card AS "id member", made AS "time", delta AS "add points" FROM ledger')


class MembersTest(test_sql_rows.Rows):
    def setUp(self):
        super().setUp()
        self.p, self.q, self.r = (f"+86139{self.number}00000{n}" for n in (1, 2, 3))
        self.db.script("""
            CREATE TABLE users (id INT PRIMARY KEY, card VARCHAR(40), mobile VARCHAR(20), wallet INT DEFAULT 10,
                                sms INT DEFAULT 1, deleted INT DEFAULT 0);
            CREATE TABLE orders (id INT PRIMARY KEY, card VARCHAR(40), mobile VARCHAR(20), made DATETIME(3), yuan DEC);
            CREATE TABLE ledger (id INT PRIMARY KEY, card VARCHAR(40), made DATETIME(3), delta INT)""")

    def begin(self, *mobiles):
        """The rows 1, 2 and 3 are the members a, b and c."""
        for i, mobile in enumerate(mobiles):
            self.db.insert("users", {"id": i + 1, "card": (self.a, self.b, self.c)[i], "mobile": mobile})
        self.feed = SqlFeed(self.cluster, self.db, {"users": USERS, "orders": ORDERS, "ledger": LEDGER})
        self.addCleanup(self.feed.close)
        self.feed.start().full_pass()

    def add(self, table, **row):
        self.db.insert(table, row)
        self.feed.full_pass()

    def change(self, row_id, **cells):
        self.db.update("users", row_id, **cells)
        self.feed.full_pass("users")

    def do(self, *words):
        self.cluster.ctl(*words, "--yes", *PATIENT)

    def current(self, *cards):
        return [self.get(card).get("current", {}).get("phone") for card in cards]

    def may_text(self, *cards):
        return [bool(self.measure(card, "consent(marketing.sms)")) for card in cards]

    def state(self, card):
        return self.get(card)["tags"], *self.may_text(card)

    def wait_listed(self, words):
        def refusals():
            return self.feed.state()["queries"][0].get("refusals", ())

        self.cluster.wait(lambda: any(words in r["reason"] for r in refusals()), "the row is listed")

    def reply_no(self, phone):
        self.cluster.events([{"message_id": "td", "ids": {"phone": phone}, "consent": {"marketing.sms": False}}])

    def test_a_kept_member_stays_without_her_time(self):
        self.db.run("ALTER TABLE users ADD made DATETIME")
        self.db.insert("users", {"id": 1, "card": self.a, "made": ago(days=1)})
        users = query("users", """SELECT id, card AS "id member", made AS "time", sms AS "consent marketing.sms"
                                  FROM users WHERE deleted = 0""", keep_deleted=True)
        self.feed = SqlFeed(self.cluster, self.db, {"users": users})
        self.addCleanup(self.feed.close)
        self.feed.start().full_pass()
        self.db.update("users", 1, deleted=1, made=None)
        self.feed.full_pass().full_pass()
        self.assertEqual(self.state(self.a), ([], True))

    # --- erased people ---

    def test_a_new_member_arrives_with_an_erased_phone(self):
        self.begin(self.p)
        self.do("erase", f"member:{self.a}")
        self.add("users", id=2, card=self.b, mobile=self.p, wallet=60)
        self.add("orders", id=2, card=self.b, made=ago(), yuan=60)
        self.assertEqual((self.current(self.b), self.may_text(self.b)), ([self.p], [True]))
        self.assertEqual((self.get(self.b)["counters"]["wallet"], self.spent(self.b)), (60, 60))
        self.assertFalse(self.is_known(self.a))

    def test_an_erased_member_stays_out_under_another_number(self):
        self.begin(self.p)
        self.do("erase", f"member:{self.a}")
        self.change(1, card=self.b)
        self.assertEqual((self.is_known(self.a), self.is_known(self.b)), (False, False))

    def test_a_member_changes_to_an_erased_phone(self):
        self.begin(self.p, self.q, self.r)
        self.do("erase", f"member:{self.a}")
        self.do("erase", f"member:{self.c}", "--forever")
        self.change(2, mobile=self.p)
        self.assertEqual(self.current(self.b), [self.p])
        self.change(2, mobile=self.r)
        self.assertEqual(self.current(self.b), [None])
        self.wait_listed("an erase")

    def test_only_a_new_row_starts_an_erased_member_anew(self):
        """The new rows have the keys of their members' erased ones."""
        self.db.insert("orders", {"id": 9, "card": self.a, "made": ago(days=1), "yuan": 300})
        self.begin(self.p, self.q)
        self.do("erase", f"member:{self.a}")
        self.do("erase", f"member:{self.b}")
        self.add("ledger", id=1, card=self.a, made=ago(seconds=-5), delta=7)
        self.add("orders", id=2, card=self.b, made=ago(seconds=-5), yuan=5)
        self.db.update("orders", 9, yuan=200)
        self.change(1, wallet=20)
        self.feed.full_pass()
        self.assertEqual((self.get(self.a)["counters"], self.spent(self.a), self.spent(self.b)), ({"points": 7}, 0, 5))
        self.assertEqual(self.current(self.a, self.b), [None, None])

    def test_an_erased_row_says_no_for_a_member_who_has_returned(self):
        self.begin(self.p, self.q)
        self.do("erase", f"member:{self.a}")
        self.do("erase", f"member:{self.b}")
        self.add("orders", id=7, card=self.a, made=ago(seconds=-5), yuan=5)
        for n, (cells, tags) in enumerate((({"sms": 0}, []), ({"sms": 0}, []), ({"deleted": 1}, ["closed"]))):
            yes = {"marketing.sms": {"given": True, "at": ago().isoformat(timespec="milliseconds")}}
            self.cluster.events([{"message_id": f"{self.a}-{n}", "ids": {"member": self.a}, "consent": yes}])
            self.change(1, sms=1, wallet=7)
            self.assertEqual(self.state(self.a), ([], True))
            self.db.update("users", 2, **cells)
            self.change(1, **cells)
            self.assertEqual(self.state(self.a), (tags, False))
        self.change(1, deleted=0)
        self.assertEqual(self.state(self.a), ([], False))
        self.assertEqual((self.current(self.a), self.get(self.a)["counters"].get("wallet", 0)), ([None], 0))
        self.assertFalse(self.is_known(self.b))

    # --- phones ---

    def test_two_phones_are_swapped_and_swapped_back(self):
        self.begin(self.p, self.q)
        for first, second in ((self.q, self.p), (self.p, self.q), (self.q, self.p)):
            self.db.run("UPDATE users SET mobile = CASE WHEN id = 1 THEN %s ELSE %s END", first, second)
            self.feed.full_pass("users")
            self.assertEqual(self.current(self.a, self.b), [first, second])
        self.assertEqual(self.cluster.json("check", *PATIENT, check=False)["findings"], [])

    def test_a_reopened_account_gets_its_phone_back(self):
        self.begin(self.p)
        self.change(1, deleted=1)
        self.add("users", id=2, card=self.b, mobile=self.p)
        self.change(1, deleted=0)
        self.assertEqual(self.current(self.a, self.b), [None, self.p])
        self.change(2, deleted=1)
        self.assertEqual((self.current(self.a), self.phones(self.b)), ([self.p], []))

    def test_a_taken_phone_leaves_none_current_until_it_moves(self):
        self.begin(self.p, self.q)
        self.change(2, mobile=self.p)
        self.assertEqual(self.current(self.a, self.b), [self.p, None])
        self.change(1, mobile=self.r)
        self.assertEqual(self.current(self.a, self.b), [self.r, self.p])

    def test_a_phone_follows_a_corrected_member_number(self):
        self.begin(self.p)
        self.change(1, card=self.b)
        self.assertEqual((self.phones(self.a), self.current(self.b)), ([], [self.p]))

    def test_an_operators_unlink_and_free_hold(self):
        self.begin(self.p, self.q, None)
        self.do("unlink", f"member:{self.a}", f"phone:{self.p}")
        self.do("free", f"phone:{self.q}")
        self.change(2, mobile=None)
        self.change(3, mobile=self.q)
        self.change(3, mobile=None)
        self.change(2, mobile=self.q)
        self.change(1, wallet=20)
        self.assertEqual((self.phones(self.a), self.phones(self.b)), ([], []))
        self.wait_listed("a free")

    def test_a_phone_stays_while_an_order_names_nothing_else(self):
        self.db.insert("orders", {"id": 1, "mobile": self.p, "made": ago(days=1), "yuan": 300})
        self.begin(self.p, None)
        self.change(1, mobile=None)
        self.change(2, mobile=self.p)
        self.wait_listed("other rows name only that identity")
        self.db.update("orders", 1, card=self.a, mobile=None)
        self.feed.full_pass().full_pass()
        self.assertEqual((self.current(self.b), self.spent(self.a), self.spent(self.b)), ([self.p], 300, 0))

    def test_a_corrected_order_does_not_go_to_the_phones_next_holder(self):
        self.db.run("ALTER TABLE orders MODIFY made VARCHAR(40)")
        self.db.insert("orders", {"id": 1, "mobile": self.p, "made": "soon", "yuan": 300})
        self.begin(self.p, None)
        self.change(1, mobile=None)
        self.change(2, mobile=self.p)
        self.wait_listed("other rows name only that identity")
        self.db.update("orders", 1, made=str(ago(days=1)))
        self.feed.full_pass()
        self.assertEqual((self.spent(self.a), self.spent(self.b)), (300, 0))

    # --- consent ---

    def test_a_no_follows_the_phone_to_the_rows_that_had_it_too(self):
        self.begin(self.p)
        self.add("users", id=2, card=self.b, mobile=self.p)
        self.reply_no(self.p)
        self.change(1, mobile=self.q)
        self.add("users", id=3, card=self.c, mobile=self.p)
        self.assertEqual((self.current(self.b), self.may_text(self.b)), ([self.p], [False]))
        self.change(2, mobile=self.r)
        self.assertEqual((self.current(self.c), self.may_text(self.c)), ([self.p], [False]))

    def test_a_no_does_not_follow_a_recycled_phone(self):
        self.begin(self.p)
        self.reply_no(self.p)
        self.change(1, mobile=self.q)
        self.add("users", id=2, card=self.b, mobile=self.p)
        self.assertEqual((self.current(self.b), self.may_text(self.a, self.b)), ([self.p], [False, True]))

    def test_a_statement_has_the_feed_as_its_source(self):
        self.begin(self.p)
        statements = self.cluster.json("consent", f"member:{self.a}", *PATIENT)["statements"]
        self.assertEqual([s["source"] for s in statements], [self.feed.name])

    # --- closing ---

    def merge(self):
        self.begin(self.p, self.q)
        self.do("link", f"member:{self.a}", f"member:{self.b}", "--force")

    def test_a_merged_person_closes_with_the_last_row(self):
        self.merge()
        self.change(1, deleted=1, wallet=0)
        self.cluster.wait(lambda: self.get(self.b)["counters"]["wallet"] == 10, "the row is sent")
        self.feed.full_pass("users")
        self.assertEqual(self.state(self.b), ([], True))
        self.change(2, deleted=1)
        self.cluster.wait(lambda: self.state(self.b) == (["closed"], False), "the person closes")

    def test_a_deleted_row_closes_its_member_after_an_unlink(self):
        self.merge()
        self.db.run("DELETE FROM users WHERE id = 1")
        self.cluster.wait(lambda: self.get(self.b)["counters"]["wallet"] == 10, "the row is taken back")
        self.feed.full_pass("users")
        self.assertEqual(self.state(self.b), ([], True))
        self.do("unlink", f"member:{self.b}", f"member:{self.a}")
        self.feed.full_pass("users")
        self.assertEqual((self.state(self.a), self.state(self.b)), ((["closed"], False), ([], True)))

    def close_and_merge(self, statement):
        self.begin(self.p, self.q, self.r)
        self.db.run(statement)
        self.cluster.wait(lambda: self.state(self.a) == (["closed"], False), "the account closes")
        self.do("link", f"member:{self.a}", f"member:{self.b}", "--force")
        self.feed.full_pass("users")

    def test_an_account_that_closed_before_a_merge_closes_only_itself(self):
        self.close_and_merge("UPDATE users SET deleted = 1 WHERE id = 1")
        self.assertEqual(self.state(self.b), ([], True))
        self.do("unlink", f"member:{self.b}", f"member:{self.a}")
        self.feed.full_pass("users")
        self.assertEqual((self.state(self.a), self.state(self.b)), ((["closed"], False), ([], True)))
        self.do("link", f"member:{self.a}", f"member:{self.b}", "--force")
        self.feed.full_pass("users")
        self.assertEqual(self.state(self.b), ([], True))

    def test_merges_and_unlinks_are_followed_without_a_full_pass(self):
        """The account a is closed, and c is deleted. The feed is stopped during the second merge."""
        self.db.insert("users", *({"id": i + 1, "card": card} for i, card in enumerate((self.a, self.b, self.c))))
        self.feed = SqlFeed(self.cluster, self.db, {"users": USERS}, **ON_DEMAND)
        self.addCleanup(self.feed.close)
        self.feed.start().full_pass()
        self.db.run("DELETE FROM users WHERE id = 3")
        self.change(1, deleted=1)
        self.cluster.wait(lambda: self.state(self.a) == self.state(self.c) == (["closed"], False), "both close")
        self.do("link", f"member:{self.a}", f"member:{self.b}", "--force")
        self.cluster.wait(lambda: self.state(self.b) == ([], True), "the merged person is open")
        self.do("unlink", f"member:{self.b}", f"member:{self.a}")
        self.cluster.wait(lambda: self.state(self.a) == (["closed"], False), "the account closes again")
        self.assertEqual(self.state(self.b), ([], True))
        self.feed.stop()
        self.do("link", f"member:{self.c}", f"member:{self.b}", "--force")
        self.assertEqual(self.may_text(self.b), [False])
        self.feed.start()
        self.cluster.wait(lambda: self.state(self.b) == ([], True), "the feed catches up with the merge")

    def test_a_lost_watch_is_made_up_for_by_a_full_pass(self):
        self.db.insert("users", {"id": 1, "card": self.a, "deleted": 1}, {"id": 2, "card": self.b, "deleted": 0})
        self.feed = SqlFeed(self.cluster, self.db, {"users": USERS}, **ON_DEMAND)
        self.addCleanup(self.feed.close)
        self.feed.start().full_pass().stop()
        self.cluster.ctl("watch", "--fields", "id(member)", "--stop", *PATIENT)
        self.do("link", f"member:{self.a}", f"member:{self.b}", "--force")
        self.feed.start()
        self.cluster.wait(lambda: self.state(self.b) == ([], True), "the merged person is open")

    def test_a_feed_has_its_watch_beside_all_others(self):
        c = self.cluster
        c.ctl("watch", "--fields", "id(member)", "--stop", *PATIENT)
        for name in (f"watched{i}" for i in range(16)):
            c.ctl("trait", "define", name, "points + 1", *PATIENT)
            self.addCleanup(c.ctl, "trait", "drop", name, *PATIENT)
            c.ctl("watch", "--fields", name, "--once", *PATIENT)
        self.db.insert("users", {"id": 1, "card": self.a, "deleted": 1}, {"id": 2, "card": self.b, "deleted": 0})
        self.feed = SqlFeed(c, self.db, {"users": USERS}, **ON_DEMAND)
        self.addCleanup(self.feed.close)
        self.feed.start().full_pass()
        self.assertEqual(self.state(self.a), (["closed"], False))
        self.do("link", f"member:{self.a}", f"member:{self.b}", "--force")
        c.wait(lambda: self.state(self.b) == ([], True), "the merged person is open")

    def test_rows_that_were_deleted_before_a_merge_leave_the_closing_to_the_last(self):
        self.close_and_merge("DELETE FROM users WHERE id <> 2")
        self.do("link", f"member:{self.c}", f"member:{self.b}", "--force")
        self.feed.full_pass("users")
        self.assertEqual(self.state(self.b), ([], True))
        self.assertNotIn("vanished", self.feed.run("--preview").stdout)
        self.change(2, deleted=1)
        self.cluster.wait(lambda: self.state(self.b) == (["closed"], False), "the person closes")
        self.feed.full_pass("users")
        self.assertEqual(self.state(self.b), (["closed"], False))

    def test_a_merge_with_a_closed_account_lifts_no_other_no(self):
        self.begin(self.p, self.q)
        self.reply_no(self.p)
        self.change(1, deleted=1)
        self.cluster.wait(lambda: self.get(self.a)["tags"] == ["closed"], "the account closes")
        self.do("link", f"member:{self.a}", f"member:{self.b}", "--force")
        self.feed.full_pass("users")
        self.assertEqual(self.state(self.b), ([], False))

    def test_a_merge_gives_a_reopened_account_no_consent(self):
        self.begin(self.p, self.q)
        self.db.run("UPDATE users SET deleted = 1")
        self.cluster.wait(lambda: self.get(self.a)["tags"] == self.get(self.b)["tags"] == ["closed"], "both close")
        self.change(2, deleted=0)
        self.do("link", f"member:{self.a}", f"member:{self.b}", "--force")
        self.feed.full_pass("users")
        self.assertEqual(self.state(self.b), ([], False))

    def test_a_closed_accounts_yes_does_not_outweigh_the_open_ones_no(self):
        self.load({"card": "id member", "sms": "consent marketing.sms", "said": "consent_at marketing.sms",
                   "deleted": "closed"}, (self.a, 1, ago(days=10), 0), (self.b, 1, ago(days=30), 0))
        self.db.update("t", 2, sms=0, said=ago(days=20))
        self.db.update("t", 1, deleted=1)
        self.feed.full_pass()
        self.cluster.wait(lambda: self.state(self.a) == (["closed"], False), "the account closes")
        self.do("link", f"member:{self.a}", f"member:{self.b}", "--force")
        self.feed.full_pass()
        self.assertEqual(self.state(self.b), ([], False))

    def test_a_no_that_comes_with_the_closing_outlasts_a_merge(self):
        self.close_and_merge("UPDATE users SET sms = 0, deleted = 1 WHERE id = 1")
        self.assertEqual(self.state(self.b), ([], False))

    def test_the_no_of_a_blanked_row_outlasts_a_merge(self):
        self.close_and_merge("UPDATE users SET card = NULL, mobile = NULL, sms = 0, deleted = 1 WHERE id = 1")
        self.assertEqual(self.state(self.b), ([], False))

    def test_the_no_of_a_row_that_arrives_closed_outlasts_a_merge(self):
        self.db.insert("users", {"id": 9, "card": self.c, "sms": 0, "deleted": 1})
        self.begin(self.p)
        self.do("link", f"member:{self.c}", f"member:{self.a}", "--force")
        self.feed.full_pass("users")
        self.assertEqual(self.state(self.a), ([], False))

    def test_the_no_of_a_spared_row_counts(self):
        self.merge()
        self.change(1, sms=0, deleted=1, wallet=0)
        self.cluster.wait(lambda: self.get(self.b)["counters"]["wallet"] == 10, "the row is sent")
        self.assertEqual(self.state(self.b), ([], False))

    def test_a_reopened_person_closes_when_the_last_row_is_deleted(self):
        self.close_and_merge("DELETE FROM users WHERE id = 1")
        self.assertEqual(self.state(self.b), ([], True))
        self.db.run("DELETE FROM users WHERE id = 2")
        self.cluster.wait(lambda: self.may_text(self.b) == [False], "the last row is taken back")
        self.feed.full_pass("users")
        self.assertEqual(self.state(self.b), (["closed"], False))

    def test_a_later_no_of_a_blanked_row_outlasts_a_merge(self):
        self.begin(self.p, self.q)
        self.change(1, card=None, mobile=None, deleted=1)
        self.cluster.wait(lambda: self.state(self.a) == (["closed"], False), "the account closes")
        self.change(1, sms=0)
        self.do("link", f"member:{self.a}", f"member:{self.b}", "--force")
        self.feed.full_pass("users")
        self.assertEqual(self.state(self.b), ([], False))

    def test_a_row_that_changed_after_its_closing_closes_again(self):
        self.begin(self.p, self.q)
        self.change(1, deleted=1)
        self.cluster.wait(lambda: self.state(self.a) == (["closed"], False), "the account closes")
        self.change(1, wallet=0)
        self.do("link", f"member:{self.a}", f"member:{self.b}", "--force")
        self.feed.full_pass("users")
        self.assertEqual(self.state(self.b), ([], True))
        self.db.run("DELETE FROM users WHERE id = 2")
        self.cluster.wait(lambda: self.may_text(self.b) == [False], "the last row is taken back")
        self.feed.full_pass("users")
        self.assertEqual(self.state(self.b), (["closed"], False))

    def test_a_spared_row_says_its_no_once(self):
        self.merge()
        self.change(1, sms=0, deleted=1, wallet=0)
        self.cluster.wait(lambda: self.state(self.b) == ([], False), "the no arrives")
        self.feed.full_pass("users")
        yes = {"given": True, "at": ago().isoformat(timespec="milliseconds")}
        self.cluster.events([{"message_id": "yes", "ids": {"member": self.b}, "consent": {"marketing.sms": yes}}])
        self.assertEqual(self.may_text(self.b), [True])
        self.change(1, wallet=5)
        self.assertEqual((self.get(self.b)["counters"]["wallet"], self.state(self.b)), (15, ([], True)))
