"""The shop of a brand's year that a feed reads with SQL. See brand_stories.py.

Its members live in the model's journal like all others. No other story chooses them, and this one draws no random
number.
"""
import dataclasses
from datetime import date, datetime, time, timedelta

from brand_stories import cells
from databases import MariaDB
from harness import PATIENT
from model_brand import Message, Refund, Version
from model_brand_programme import Sale
from sql_feeding import ON_DEMAND, ShopDatabase, SqlFeed, query

TABLES = """
CREATE TABLE members (id INT PRIMARY KEY, card VARCHAR(20), mobile VARCHAR(20), birthday DATE, sms BOOLEAN);
CREATE TABLE logins (id INT PRIMARY KEY, card VARCHAR(20), openid VARCHAR(20));
CREATE TABLE orders (id INT PRIMARY KEY, card VARCHAR(20), openid VARCHAR(20), paid_at DATETIME, fen INT);
CREATE TABLE items (order_id INT, fen INT);
CREATE TABLE refunds (id INT PRIMARY KEY, order_id INT, made_at DATETIME, fen INT)
"""
ORDERS = {"event": "order", "constants": {"field channel": "mall"}}
QUERIES = {
    "members": query("members", """SELECT id, card AS "id member", mobile AS "id phone", birthday AS "trait birth",
        NULLIF(sms, 0) AS "consent marketing.sms" FROM members"""),
    "logins": query("logins", 'SELECT id, card AS "id member", openid AS "id openid" FROM logins'),
    "orders": query("orders", """SELECT o.id, CONCAT('DB', o.id) AS "field order_no", o.card AS "id member",
        o.openid AS "id openid", o.paid_at AS "time", o.fen / 100 AS "field amount", i.fen / 100 AS "line amount"
        FROM orders o JOIN items i ON i.order_id = o.id""", **ORDERS),
    "refunds": query("refunds", """SELECT r.id, r.id AS "refund", CONCAT('DB', o.id) AS "field order_no",
        o.card AS "id member", r.made_at AS "time", r.fen / 100 AS "field amount"
        FROM refunds r JOIN orders o ON o.id = r.order_id""", **ORDERS),
}
NAMES = ("ou", "pan", "qin", "ren", "su", "tang", "wu")
CARDS = {name: f"member:mall{name}00" for name in NAMES}
PHONES = {name: f"phone:+861350000{i:04}" for i, name in enumerate(NAMES)}
TMALL, OPENID = "tmall:mallpan01", "openid:omall01"


class DatabaseShop:
    def __init__(self, stories, end_round):
        self.stories, self.end_year_round = stories, end_round
        self.test, self.cluster, self.model = stories.test, stories.cluster, stories.model
        self.server = self.db = self.feed = None
        self.chapters = [self.newcomer, self.merge_and_undo, self.handover, self.erasure, self.corrections]
        stories.guests.update([*CARDS.values(), TMALL])
        stories.reserved.update([*CARDS.values(), TMALL])

    def close(self):
        for part in filter(None, (self.db, self.server)):
            part.close()

    def end_round(self, name):
        self.feed.full_pass()
        self.end_year_round(f"the database's {name}")

    # --- acts ---

    def join(self, name, agrees=True):
        """Each member has her birthday on the day on which the row is made."""
        birth = self.model.today.replace(year=1992)
        self.db.insert("members", {"id": NAMES.index(name), "card": cells(CARDS[name])["member"],
                                   "mobile": PHONES[name][-11:], "birthday": birth, "sms": agrees})
        self.model.journal.append(Message((CARDS[name], PHONES[name]), birth=birth,
                                          consent=(date.min, "agrees") if agrees else None))

    def afternoon(self, days_ago=0):
        """The feed first starts at noon."""
        return datetime.combine(self.model.today - timedelta(days_ago), time(13))

    def note(self, name, **part):
        self.model.journal.append(Message((CARDS[name],), **part))

    def buy(self, name, order, *lines, days_ago=0, openid=None):
        buyer = cells(openid) if openid else {"card": cells(CARDS[name])["member"]}
        self.model.sales[f"DB{order}"] = Sale(CARDS[name], self.afternoon(days_ago), None)
        self.db.insert("items", *({"order_id": order, "fen": 100 * amount} for amount in lines))
        self.db.insert("orders", {"id": order, **buyer, "fen": 100 * sum(lines),
                                  "paid_at": self.afternoon(days_ago)})
        self.note(name, version=Version(f"DB{order}", sum(lines), None, lines))

    def reprice(self, name, order, amount):
        self.db.update("orders", order, fen=100 * amount)
        self.note(name, version=Version(f"DB{order}", amount, None))

    def refund(self, name, order, amount):
        self.db.insert("refunds", {"id": order, "order_id": order, "made_at": self.afternoon(), "fen": 100 * amount})
        self.note(name, refund=Refund(f"DB{order}", amount))

    def change_rows_of_erased(self):
        """The model hears nothing of it."""
        for name in "ren", "su":
            if not self.model.person(CARDS[name]):
                card = cells(CARDS[name])["member"]
                self.db.run("UPDATE members SET birthday = birthday + INTERVAL 1 DAY WHERE card = %s", card)
                self.db.run("UPDATE orders SET fen = fen + 100 WHERE card = %s", card)

    # --- the year ---

    def begin(self):
        """As news, these rows would start all four automations."""
        self.server = MariaDB().start()
        self.db = ShopDatabase(self.server, "mall")
        self.db.script(TABLES)
        for order, name in enumerate(("ou", "pan", "qin", "ren", "su"), 1):
            self.join(name, agrees=name != "qin")
            self.buy(name, order, 500, 300 * order, days_ago=40)
        self.db.insert("logins", {"id": 1, "card": cells(CARDS["qin"])["member"], **cells(OPENID)})
        self.model.journal.append(Message((CARDS["qin"], OPENID)))
        self.model.leave_out()
        self.feed = SqlFeed(self.cluster, self.db, QUERIES, every="1s", **ON_DEMAND).start()
        self.end_round("first load")

    def go_on(self):
        if self.chapters:
            self.chapters.pop(0)()

    def newcomer(self):
        self.join("tang")
        self.end_round("new member")
        self.buy("tang", 6, 900, 800)
        self.end_round("new order")

    def merge_and_undo(self):
        """A list merges a member with a stranger, and is undone. Her rows change before and after the undo."""
        s, ids = self.stories, (CARDS["pan"], TMALL)
        s.send([(s.event(TMALL), Message((TMALL,)))])
        batch = s.keep_open(s.table([(cells(*ids), Message(ids))]))
        self.reprice("pan", 2, 1050)
        self.end_round("order of a merged member")
        s.undo(batch)
        self.refund("pan", 2, 70)
        self.end_round("refund after an undo")

    def handover(self):
        """A WeChat login goes to another account, and its next order names only the openid."""
        self.db.update("logins", 1, card=cells(CARDS["tang"])["member"])
        self.model.unlink(CARDS["qin"], OPENID)
        self.model.journal.append(Message((CARDS["tang"], OPENID)))
        self.end_round("moved openid")
        self.buy("tang", 8, 120, openid=OPENID)
        self.end_round("order of a moved openid")
        self.feed.wait_verdict()
        self.test.assertIn(f"feed {self.feed.name}, logins: equal",
                           self.cluster.ctl("check", "--quick", *PATIENT, check=False).stdout)

    def erasure(self):
        self.stories.erase([CARDS["ren"], PHONES["ren"]])
        self.change_rows_of_erased()
        self.end_round("rows of an erased member")

    def corrections(self):
        """The feed is killed, and an old order goes to its real buyer meanwhile. It is history for her too."""
        self.feed.kill()
        self.db.update("orders", 3, card=cells(CARDS["ou"])["member"])
        journal, sales = self.model.journal, self.model.sales
        journal[:] = [dataclasses.replace(m, ids=(CARDS["ou"],)) if m.version and m.version.key == "DB3" else m
                      for m in journal]
        sales["DB3"] = sales["DB3"]._replace(who=CARDS["ou"])
        self.model.leave_out()
        self.feed.start()
        self.end_round("moved order")

    def after_split(self):
        self.reprice("ou", 1, 700)
        self.change_rows_of_erased()
        self.feed.full_pass()

    def after_backup(self):
        """The restore loses these changes, and nobody but the feed sends them again."""
        self.join("wu", agrees=False)
        self.end_round("member after the backup")
        self.buy("wu", 7, 260)
        self.refund("ou", 1, 30)
        self.stories.erase([CARDS["su"], PHONES["su"]])
        self.end_round("changes after the backup")

    def after_restore(self):
        self.change_rows_of_erased()
        self.feed.start().full_pass()

    def end(self):
        while self.chapters:
            self.go_on()
        self.change_rows_of_erased()
        self.end_round("last pass")
        self.feed.wait_equal()
        self.test.assertEqual(self.feed.complaints(), {})
