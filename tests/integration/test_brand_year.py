"""One brand, one year: the stories of brand_stories.py meet each other, a split, kills and a restore.

After each round, every person has the identities, points, level, coupons, revenue, consent, guide and steps of
model_brand.py. The receiver has got exactly the model's posts, and the providers each of its messages once.
The campaigns of brand_campaigns.py run among them, and a feed reads the shop of brand_database.py.
A second brand lives the stories of brand_account_stories.py, and must have the accounts of model_brand_account.py.
ONEID_MODEL_SEED chooses another year.
"""
import collections
import contextlib
import copy
import os
import pathlib
import random
import re
import unittest
from datetime import date, datetime, time, timedelta

import model_brand_account
from bases import PACKED_STAMP
from brand import PENDING_DAYS, BrandCluster, is_text, vips
from brand_account import AccountCluster
from brand_account_stories import AccountStories
from brand_campaigns import Campaigns
from brand_database import DatabaseShop
from brand_reach import NUMBERS, ReachStories
from harness import PATIENT, faketime_library, read_files
from marks import long_form, unsanitized
from model_brand import AUTOMATIONS, Brand, Message, key_of

SEED = int(os.environ.get("ONEID_MODEL_SEED", "1"))
JUMPS = (1, 1, 2, 7, 8, 20, 25, 28, 29, 35, 40, 45, 46, 46)  # in days. The restore completes the year
RESTORE_DAYS = 32
ACCOUNT_JUMPS = (1, 1, 2, 6, 7, 14, 20, 25, 28, 29, 30, 31, 35, 45, 45, 45)  # new thresholds take the last day
AT_ONCE = 4
CHAPTER_ROUNDS = 25  # between two chapters of the database's story
FILE_ROUNDS = ("wrong_merge", "split", "restore")  # after these, members ask for their data


class Year:
    def __init__(self, test, seed, nodes):
        self.test, self.rng = test, random.Random(seed)
        self.model = Brand(date(2027, 1, 1) + timedelta(self.rng.randrange(730)))
        self.cluster = BrandCluster(self.noon(), nodes)
        self.stories, self.told = ReachStories(test, self.rng, self.cluster, self.model), []
        self.campaigns = Campaigns(self.stories, self.end_round)
        self.database = DatabaseShop(self.stories, self.end_round)

    def noon(self):
        return datetime.combine(self.model.today, time(12))

    def compare(self, posts):
        c, found = self.cluster, {}
        wanted = {person.who: person.view(self.model) for person in self.model.people()}
        moment = f"on {self.model.today}, after {', '.join(self.told)}"

        def has_all_steps(keys):
            found.update(c.views(keys))
            keys[:] = [who for who in keys if set(found[who].get("steps", "?")) < set(wanted[who]["steps"])]
            return not keys

        try:
            waiting = list(wanted)
            c.wait(lambda: has_all_steps(waiting), "all due steps")
        finally:
            for who, view in found.items():
                self.test.assertEqual(view, wanted[who], f"{who} {moment}")
        self.test.assertEqual(c.take_posts(), posts, moment)
        texts = c.texts()
        self.test.assertEqual((texts - self.model.texts, self.model.texts - texts), ({}, {}),
                              f"surplus and missing messages {moment}")
        totals = [len(wanted), *(sum(view[part] for view in wanted.values()) for part in ("revenue", "points"))]
        self.test.assertEqual(c.totals(), totals, f"people, revenue and points {moment}")
        self.test.assertEqual(c.levels(), collections.Counter(view["level"] for view in wanted.values()), moment)
        self.test.assertEqual(c.owed(), totals[-1], f"the report of points {moment}")
        if "gateway-1" in c.processes:
            self.test.assertEqual(c.own_sales(), sum(view["commission"] for view in wanted.values()), moment)
            tasks = [name for p in self.model.people() if p.guide() == "g1" for name in p.open_tasks()]
            self.test.assertEqual(c.own_tasks(), collections.Counter(tasks), moment)

    def compare_files(self):
        """Those with the most orders ask, and each with a Tmall account, which merges and undos move."""
        people, moment = self.model.people(), f"after {', '.join(self.told)}"
        buyers = sorted(people, key=lambda p: len(p.all("version")))[-5:]
        for p in {*buyers, *(p for p in people if any(who.startswith("tmall:") for who in p.identities))}:
            self.test.assertEqual(self.cluster.own_file(p.who),
                                  {"identities": p.identities, "points": p.points(), "consents": p.consents(),
                                   "orders": {order.key: order.amount for order in p.orders()}}, f"{p.who} {moment}")
        for one_id, identities in list(self.stories.erased.items())[-2:]:
            self.test.assertEqual([self.cluster.own_file(who) for who in (one_id, identities[0])], [None] * 2, moment)

    def end_round(self, name, crash=None):
        self.model.return_gifts(lambda who, key: self.cluster.steps(who).get(key) == "done")
        known, posts = len(self.model.journal), self.model.take_steps()
        if crash == "gateway":
            self.wait_texts(self.model.journal[known:])
        if crash:
            self.crash(crash)
        self.told.append(name)
        self.compare(posts)
        if name in FILE_ROUNDS:
            self.compare_files()

    def wait_texts(self, steps):
        """A message that is under way when its gateway dies has no single right result."""
        def are_recorded():
            views = self.cluster.views(sorted({who for who, _ in texts}))
            return all(key in dict(views[who].get("steps", ())) for who, key in texts)

        if texts := [(m.ids[0], key_of(m.step)) for m in steps if is_text(key_of(m.step))]:
            self.cluster.wait(are_recorded, "the messages have their answers")

    def begin(self):
        c, s = self.cluster.start(), self.stories
        c.ctl("segment", "define", "vips", vips(self.model.vip_from))
        for name, definition in AUTOMATIONS.items():
            c.define(name, since="now", **definition)
        c.upgrade()  # the models of 0.5 are stored
        s.join([s.newcomer(self.rng.choice(("member", "tmall"))) for _ in range(10)])
        s.table([s.member_row(s.newcomer()) for _ in range(10)])
        self.end_round("the first members")
        next(s.shopping())
        self.end_round("the first orders")
        self.survey()
        self.end_round("a survey")
        for _ in s.moved_number():
            self.end_round("a moved number")
        self.campaigns.begin()
        self.database.begin()

    def may_pass(self, days):
        return all(self.model.today + timedelta(days) <= last for last in self.stories.open_imports.values())

    def days(self, n):
        self.model.today += timedelta(n)
        # A listing would delay the split.
        self.cluster.travel(self.noon(), [person.who for person in self.model.people()])
        # A shard's points begin and expire with its next entry, and a definition is one in each shard.
        self.cluster.ctl("segment", "define", "born", f"birth <= {self.model.today}", *PATIENT)
        yield

    def split(self):
        self.cluster.ctl("shard", "split", str(self.rng.randrange(2)), "--yes", "--wait", *PATIENT)
        self.database.after_split()
        yield

    def survey(self):
        """Its long answers make a shard pack its rows, so that the later stories meet packed ones."""
        c, people = self.cluster, self.model.people()
        c.stream([{"ids": dict([person.who.split(":")]), "source": "app", "message_id": f"survey-{i}",
                   "event": {"name": "survey", "sheet": f"S{i}", "lines": [{"answer": (person.who * 30)[:250]}] * 100}}
                  for i, person in enumerate(people * 7)], "--no-undo")
        c.wait(lambda: any(PACKED_STAMP in data for _, data in read_files(c.folder, "data/*/*/data.mdb")),
               "a base is packed")

    def restore(self):
        """The cluster is down until the next month's letter is due, and comes back without its last changes."""
        c, s, model = self.cluster, self.stories, self.model
        self.campaigns.before_backup()
        cut, restored = c.back_up(), list(model.journal)
        s.sent.clear()
        self.campaigns.after_backup()
        self.database.after_backup()
        s.change_at_desk(NUMBERS[2])  # lost with the restore, and listed
        caller, late_caller, leaver = s.some(3, lambda person: person.consents() and s.is_free(person))
        (card, _), = s.join([s.newcomer()])
        self.end_round("a member after the backup")
        next(self.days(PENDING_DAYS))
        self.end_round("her gift can be spent")
        self.campaigns.a_week_later()
        s.send([s.order_event(s.sale(card, spend=100))])
        c.adjust(card, counters={"points": 1})  # lost with the restore, and listed
        model.journal.append(lost := Message((card,), points=1))
        s.opt_out_at_desk(caller.identities[-1])
        next(s.shopping())
        self.end_round("changes after the backup")
        s.erase(leaver.identities)
        c.back_up()
        s.opt_out_at_desk(late_caller.who)  # only the audit log has it
        self.campaigns.after_archive()
        c.terminate(*c.processes)

        model.today += timedelta(RESTORE_DAYS - PENDING_DAYS - 1)
        c.set_clock(self.noon())
        c.archive("restore", "--at", cut, "--yes")
        c.start()
        self.test.assertIn("restore_held", c.ctl("check", "--quick", "--json", *PATIENT, check=False).stdout)
        resumed = c.json("resume", "--hold", "--yes", "--skip", "check,backup", "--delete-old", *PATIENT)
        self.test.assertEqual(resumed["automations"], "held")
        self.test.assertIn("adjust", [line["action"] for line in resumed["audited"]])
        self.test.assertEqual(c.stream(s.sent, "--no-undo", "--paid")["short"], 0)
        model.posted_before |= {(m.ids[0], key_of(m.step)) for m in model.journal
                                if m.step and m.step.outcome == "done" and not m.step.adds and m not in restored}
        model.journal = [m for m in model.journal if m is not lost and (not m.step or m in restored)]
        self.database.after_restore()
        unconfirmed = c.ctl("resume", "--release", *PATIENT, check=False)
        self.test.assertEqual(unconfirmed.returncode, 1, "texts would go to the old number")
        self.test.assertRegex(unconfirmed.stderr, "link .* account:li .*reason new_number")
        s.change_at_desk(NUMBERS[2])
        self.told.append("the hold")
        self.compare(set())
        c.ctl("resume", "--release", "--leave-out", "--yes", *PATIENT)
        for path in pathlib.Path(c.folder, "data").glob("restore-*"):  # as its list says
            path.unlink()
        self.end_round("the release")
        self.campaigns.resume()
        next(self.days(1))  # her welcome is due again
        self.campaigns.a_day_after_restore()
        yield

    def crash(self, kind):
        key = self.rng.choice(sorted(key for key in self.cluster.processes if key.startswith(kind)))
        self.cluster.kill(key)
        self.cluster.restart(key)
        self.cluster.wait_serving()
        self.cluster.wait_gateway(1)
        self.told.append(f"a kill of {key}")

    def play(self):
        """Most stories come twice. Time does not pass an import that a story has yet to undo."""
        self.begin()
        coming = [(story(), 0) for story in (*self.stories.all() * 2, *self.stories.rare(), self.split)]
        coming += [*((self.days(n), n) for n in JUMPS), (self.restore(), RESTORE_DAYS)]
        self.rng.shuffle(coming)
        crashes = dict(zip(self.rng.sample(range(len(coming)), 3), ("gateway", "node", "router"), strict=True))
        rounds = 0
        while coming:
            chosen = self.rng.choice([both for both in coming if self.may_pass(both[1])][:AT_ONCE])
            try:
                next(chosen[0])
            except StopIteration:
                coming.remove(chosen)
                continue
            self.end_round(chosen[0].__name__, crashes.get(rounds))
            rounds += 1
            if rounds % CHAPTER_ROUNDS == 0:
                self.database.go_on()
        self.campaigns.end()
        self.database.end()
        next(self.stories.full_of_tags())
        self.end_round("a member with too many tags")
        self.end()

    def end(self):
        c, erased = self.cluster, self.stories.erased
        c.terminate("gateway-1")
        next(self.stories.erasure())  # its import is still open when the files are read
        self.compare(set())
        export = c.ctl("export", "true", "--ids", "phone", "--consent", "marketing.sms", *PATIENT).stdout
        reached = [p for p in self.model.people() if p.consents() and not any(p.all("gives_up_phone"))]
        self.test.assertEqual({f"phone:{number}" for number in re.findall(r"\+\d+", export)},
                              {phone for p in reached for phone in p.phones()}, "the export for text messages")
        days = c.json("activity", "--days", "366", *PATIENT)["rows"]
        self.test.assertLess(sum(events or 0 for _, channel, events, *_ in days if not channel),
                             sum(m.step is not None for m in self.model.journal) / 2, "steps count as activity")
        c.wait(lambda: all(c.json("erased", one_id, *PATIENT)["files_clean"] for one_id in erased), "files are clean")
        self.test.assertEqual(c.files_with([who.split(":")[1] for ids in erased.values() for who in ids]), [])
        next(self.stories.list_with_erased())  # last, because its rows may put her identity into a log again
        self.compare(set())


class AccountYear:
    def __init__(self, test, seed, nodes):
        self.test, self.rng, self.told = test, random.Random(seed), []
        self.model = model_brand_account.Accounts(date(2027, 1, 1) + timedelta(self.rng.randrange(730)))
        self.cluster = AccountCluster(self.model.noon(), nodes)
        self.stories = AccountStories(test, self.rng, self.cluster, self.model, self.end_round)

    def compare(self):
        c, model, found = self.cluster, self.model, {}
        wanted = {person.who: person.view() for person in model.people()}
        moment = f"on {model.today}, after {', '.join(self.told)}"

        def causes(view):
            """A step never comes without its cause, so a difference here ends the wait."""
            return view["level"] == "gold", view["card"]

        def has_all_steps(keys):
            found.update(c.views(keys))
            keys[:] = [who for who in keys if len(found[who]["steps"]) < len(wanted[who]["steps"])
                       and causes(found[who]) == causes(wanted[who])]
            return not keys

        try:
            waiting = list(wanted)
            c.wait(lambda: has_all_steps(waiting), "all due steps")
        finally:
            for who, view in found.items():
                self.test.assertEqual(view, wanted[who], f"{who} {moment}")
        groups = collections.defaultdict(list)
        for view in wanted.values():
            groups[view["level"], bool(view["card"])].append(view["points"])
        self.test.assertEqual(c.by_level(), {key: [len(all_), sum(all_)] for key, all_ in groups.items()}, moment)
        self.test.assertEqual(c.booked(), model.booked(), f"the booked report {moment}")
        self.test.assertEqual(c.coupon_report(), model.coupon_report(), f"the report of coupons {moment}")
        self.test.assertEqual(c.taken("mug"), model.taken["mug"], f"the stock {moment}")

    def end_round(self, name):
        self.model.take_steps()
        self.model.settle()
        self.told.append(name)
        self.compare()

    def begin(self):
        c = self.cluster.start()
        for kind in model_brand_account.KINDS:
            c.define_kind(kind)
        for name, (when, step) in model_brand_account.AUTOMATIONS.items():
            c.define(name, when, [{"name": "gift", **step}], take_back=f"{model_brand_account.TAKE_BACK_DAYS}d")
        self.stories.history(self.stories.join(20))
        self.end_round("the members and their history")

    def may_pass(self, days):
        return all(self.model.today + timedelta(days) <= last for last in self.stories.open_imports.values())

    def days(self, n):
        self.model.today += timedelta(n)
        self.cluster.travel(self.model.noon(), [person.who for person in self.model.people()])
        self.cluster.ctl("segment", "define", "day", f"last(order) = {self.model.today}", *PATIENT)  # wakes each shard
        yield

    def new_thresholds(self):
        next(self.days(1))
        self.stories.new_thresholds()
        yield

    def split(self):
        self.cluster.ctl("shard", "split", str(self.rng.randrange(2)), "--yes", "--wait", *PATIENT)
        yield

    def crash(self):
        self.cluster.kill("node-1")
        self.cluster.restart("node-1")
        self.cluster.wait_serving()
        self.cluster.wait_gateway(1)
        yield

    def restore(self):
        """Stocks, coupons and gifts go back together. The lost order and claim are then sent again."""
        def changes(**repeated):
            s.send([copy.copy(order)])
            s.hand_out(s.claim(claimer.who, "tea", **repeated))

        c, s, model = self.cluster, self.stories, self.model
        claimer, = s.some(1, lambda person: not person.refusals("tea"))
        buyer, = s.some(1, lambda person: person.who != claimer.who and not person.gift("golden"))
        order, cut = s.order(buyer.who, 3500), c.back_up()
        saved = {name: copy.copy(getattr(model, name)) for name in ("records", "books", "stock", "taken")}
        changes()
        s.restock(1)
        s.claim(s.some(1, lambda person: not person.refusals("mug"))[0].who, "mug")
        self.end_round("changes after the backup")
        c.terminate(*c.processes)
        c.archive("restore", "--at", cut, "--yes")
        c.start()
        resumed = c.json("resume", "--hold", "--yes", "--skip", "check,backup", "--delete-old", *PATIENT)
        vars(model).update(saved)
        self.told.append("the hold")
        self.compare()
        changes(ts=next(line["time"] for line in resumed["audited"] if "coupon tea" in line.get("changes", ())
                        and line["time"] > cut))
        c.ctl("resume", "--release", *PATIENT)
        yield

    def play(self):
        self.begin()
        coming = [(story(), 0) for story in (*self.stories.all() * 2, self.split, self.crash, self.restore)]
        coming += [*((self.days(n), n) for n in ACCOUNT_JUMPS), (self.new_thresholds(), 1)]
        self.rng.shuffle(coming)
        while coming:
            chosen = self.rng.choice([both for both in coming if self.may_pass(both[1])][:AT_ONCE])
            try:
                next(chosen[0])
            except StopIteration:
                coming.remove(chosen)
                continue
            self.end_round(chosen[0].__name__)


@unsanitized
@unittest.skipUnless(faketime_library(), "skipped: needs Debian's libfaketime")
class BrandYearTest(unittest.TestCase):
    maxDiff = None

    def play(self, seed, nodes):
        with self.subTest(seed=seed):
            year = Year(self, seed, nodes)
            with contextlib.closing(year.database):
                try:
                    year.play()
                finally:
                    year.cluster.stop()

    def test_one_year(self):
        self.play(SEED, nodes=1)

    @long_form
    def test_more_years_on_three_nodes(self):
        for seed in range(SEED + 1, SEED + 5):
            self.play(seed, nodes=3)


@unsanitized
@unittest.skipUnless(faketime_library(), "skipped: needs Debian's libfaketime")
class AccountYearTest(unittest.TestCase):
    maxDiff = None

    def play(self, seed, nodes):
        with self.subTest(seed=seed):
            year = AccountYear(self, seed, nodes)
            try:
                year.play()
            finally:
                year.cluster.stop()

    def test_one_year(self):
        self.play(SEED, nodes=1)

    @long_form
    def test_more_years_on_three_nodes(self):
        for seed in range(SEED + 1, SEED + 5):
            self.play(seed, nodes=3)


if __name__ == "__main__":
    unittest.main()
