"""Whatever happens on the way, a cluster ends with what model_shop.py computes from its shops' tables.

Each seed is a shop of sql_shop.py, with its own database and feed. Several shops share a cluster and a database
server, and so their kills and restores. ONEID_TEST_SEED chooses the first seed. It repeats the SQL and the faults,
but not their timing.
"""
import contextlib
import json
import os
import pprint
import random
import signal
import subprocess
import time
import unittest
from decimal import Decimal

from databases import MariaDB, PostgreSQL
from harness import BIN, PATIENT, WAIT_S, Cluster
from marks import heavy, long_form, unsanitized
from model_shop import FIELDS
from sql_feeding import SqlFeed, ago
from sql_shop import SCHEMA, Shop

SEED = int(os.environ.get("ONEID_TEST_SEED", "1"))
TIMES = {"every": "100ms", "full_every": "1d", "overlap": "1s", "missing_for": "500ms"}
SHOPS_AT_ONCE = 10


class Market:
    def __init__(self, test, server_class, seeds, stack):
        self.test, self.rng, self.seeds = test, random.Random(seeds[0]), seeds
        self.server = server_class().start()
        stack.callback(self.server.close)
        self.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA).start()
        stack.callback(self.cluster.stop)
        self.feeds = {}
        for seed in seeds:
            shop = Shop(self.server, seed)
            stack.callback(shop.db.close)
            self.feeds[shop] = SqlFeed(self.cluster, shop.db, shop.queries(), **TIMES)

    def trade(self, n=4):
        for shop in self.feeds:
            shop.trade(n)

    def at_any_moment(self):
        """Trades, and returns somewhere within the quick passes that follow."""
        self.trade()
        time.sleep(self.rng.random() * 0.3)

    def wait_working(self):
        for feed in self.feeds.values():
            feed.any_pass()

    # --- faults ---

    def kill_feeds(self):
        for shop, feed in self.feeds.items():
            shop.trade(4)
            time.sleep(shop.rng.random() * 0.3 / len(self.feeds))
            feed.kill().start()

    def kill_feeds_that_wait(self):
        """The node applies their last requests after their death."""
        node = self.cluster.processes["node-1"]
        self.at_any_moment()
        node.send_signal(signal.SIGSTOP)
        try:
            self.at_any_moment()
            for feed in self.feeds.values():
                feed.kill()
        finally:
            node.send_signal(signal.SIGCONT)
        self.trade()
        for feed in self.feeds.values():
            feed.start()

    def kill_database(self):
        self.at_any_moment()
        self.server.kill()
        self.server.start()
        for shop in self.feeds:
            shop.db.reconnect()

    def kill_node(self):
        self.at_any_moment()
        self.cluster.kill("node-1")
        self.trade()
        self.cluster.start_node(1)
        self.cluster.wait_serving()

    def pause_copies(self):
        """A second copy takes over. The first one wakes with rows that have changed since it read them."""
        paused = [self.cluster.processes[feed.key()] for feed in self.feeds.values()]
        self.at_any_moment()
        try:
            for process, feed in zip(paused, self.feeds.values(), strict=True):
                process.send_signal(signal.SIGSTOP)
                feed.start(2)
            self.trade(8)
            for feed in self.feeds.values():
                feed.any_pass(2)
        finally:
            for process in paused:
                process.send_signal(signal.SIGCONT)
        self.at_any_moment()
        self.cluster.terminate(*(feed.key(2) for feed in self.feeds.values()))

    def edit_queries(self):
        for shop, feed in self.feeds.items():
            feed.stop().declare(shop.edit_queries())
            feed.start()

    def erase(self):
        for shop in self.feeds:
            card = shop.rng.choice([card for card in shop.erasable if card not in shop.model.erased])
            shop.trade(4)
            self.cluster.ctl("erase", f"member:{card}", "--yes", *PATIENT)
            shop.model.erased.add(card)
            shop.told.append(f"erase {card}")

    def split(self):
        self.trade()
        self.cluster.ctl("shard", "split", str(self.rng.randrange(2)), "--yes", "--wait", *PATIENT)

    def archive(self, *words):
        out = subprocess.run([f"{BIN}/oneid-backup", words[0], f"{self.cluster.folder}/archive", "-c",
                              self.cluster.file, *words[1:]], stdin=subprocess.DEVNULL, capture_output=True,
                             text=True, timeout=WAIT_S, check=False)
        self.test.assertEqual(out.returncode, 0, out.stdout + out.stderr)

    def restore(self):
        """The backup is taken while the feeds work. The restore loses their later changes, and repeats an erase."""
        self.trade()
        self.archive("run", "--plain")
        self.erase()
        self.wait_working()
        self.at_any_moment()
        self.cluster.terminate(*self.cluster.processes)
        self.archive("restore", "--yes")
        self.cluster.start()
        for feed in self.feeds.values():
            feed.start()

    def link(self):
        """An admin repeats some of the shops' merges."""
        for shop in self.feeds:
            for stays, gone in shop.db.run("SELECT stays, gone FROM merges ORDER BY id"):
                if stays not in shop.model.links and shop.rng.random() < 0.7:
                    self.cluster.ctl("link", f"member:{stays}", f"member:{gone}", "--force", "--yes", *PATIENT)
                    shop.model.link(stays, gone)
                    shop.told.append(f"link {stays} and {gone}")

    # --- the checks ---

    def differences(self, shop):
        keys = shop.model.keys()
        out = self.cluster.ctl("get", "-", "--json", "--fields", FIELDS, *PATIENT, check=False, data="\n".join(keys))
        profiles = [json.loads(line, parse_float=Decimal) for line in out.stdout.splitlines()]
        found = {key: profile if "one_id" in profile else None for key, profile in zip(keys, profiles, strict=True)}
        return shop.model.differences(found) or self.different_sales(shop)

    def different_sales(self, shop):
        """They also show an order that has stayed with a walk-in."""
        out = self.cluster.ctl("report", "true", "--of", "order", "--where", f"channel = {shop.db.name}", "--measure",
                               "count, sum(order.amount)", "--json", *PATIENT)
        found, wanted = tuple(json.loads(out.stdout, parse_float=Decimal)["rows"][0]), shop.model.sales()
        return {} if found == wanted else {"sales": (found, wanted)}

    def wait_all(self, find_faults):
        """Confirms what the brakes hold, until no shop has a fault. A confirmation is refused if its number has
        changed meanwhile."""
        def are_right():
            states = {feed["name"]: feed for feed in self.cluster.json("status", *PATIENT, check=False)["sql_feeds"]}
            for shop in list(faults):
                feed = self.feeds[shop]
                for query in states[feed.name].get("queries", ()):
                    if query["braked"]:
                        feed.run("--confirm", f"{query['name']}={query['braked']}", check=False)
                if not (found := find_faults(shop, states[feed.name])):
                    del faults[shop]
                    continue
                faults[shop] = found
            return not faults

        faults = dict.fromkeys(self.feeds)
        try:
            self.cluster.wait(are_right, "all shops are right")
        except AssertionError:
            for shop in filter(faults.get, faults):
                with self.test.subTest(seed=shop.seed):
                    self.fail(shop, faults[shop])
            raise

    def fail(self, shop, what):
        self.test.fail("\n".join([*shop.told, f"check says {self.feeds[shop].complaints()}", pprint.pformat(what)]))

    def tell(self, step):
        for shop in self.feeds:
            shop.told.append(step.upper())

    def settle(self, by_full_passes=True):
        """A shop that differs is read again after the next full passes."""
        def find_faults(shop, state):
            if asked_ms[shop] > min((query.get("passed_ms", 0) for query in state.get("queries", ())), default=0):
                return found[shop]
            found[shop] = self.differences(shop)
            if found[shop] and by_full_passes:
                asked_ms[shop] = 1000 * time.time()
                self.feeds[shop].run("--compare")
            return found[shop]

        asked_ms, found = dict.fromkeys(self.feeds, 0), {}
        self.wait_all(find_faults)
        self.tell("settled")
        for shop in self.feeds:
            shop.model.settled()

    def wait_verdicts(self):
        """After a further full pass of each query, all is equal unless rows share an identity. Nothing has changed."""
        def find_faults(shop, state):
            is_new = state.get("compared_ms", 0) >= began_ms
            wanted = "unsettled" if shop.model.shared() else "equal"
            return None if is_new and state["verdict"] == wanted else {"wanted": wanted, "is_new": is_new, **state}

        began_ms = 1000 * time.time()
        for feed in self.feeds.values():
            feed.run("--compare")
        self.wait_all(find_faults)
        self.tell("compared")
        for shop in self.feeds:
            if differences := self.differences(shop):
                self.fail(shop, differences)

    # --- the play ---

    def load(self):
        for feed in self.feeds.values():
            feed.start()
        self.kill_feeds()
        self.wait_working()
        self.settle()

    def follow_by_quick_passes(self):
        """No full pass is due for a day."""
        self.wait_verdicts()
        for _ in range(6):
            for shop in self.feeds:
                shop.trade(4, is_seen=True)
            time.sleep(self.rng.random() * 0.2)
        self.settle(by_full_passes=False)

    def follow_through_faults(self):
        n = len(self.feeds)  # with more passes, many shops would keep the node busy all the time
        for shop, feed in self.feeds.items():
            feed.keys |= {"every": f"{100 * n}ms", "full_every": f"{n}s"}
            feed.stop().declare(shop.drop_some_changed())
            feed.start()
        faults = [self.kill_feeds, self.kill_feeds_that_wait, self.kill_database, self.kill_node, self.pause_copies,
                  self.edit_queries, self.edit_queries, self.erase, self.split, self.restore]
        self.rng.shuffle(faults)
        for half in faults[:5], faults[5:]:
            for fault in half:
                self.tell(fault.__name__)
                fault()
                self.trade()
                self.wait_working()
            self.link()
            self.settle()

    def play(self):
        self.load()
        self.follow_by_quick_passes()
        self.follow_through_faults()
        self.wait_verdicts()
        for shop in self.feeds:
            shop.transact("end_sharing", ago())
        self.settle()
        self.wait_verdicts()
        for shop, feed in self.feeds.items():
            self.test.assertEqual(feed.settled_complaints(), {}, f"seed {shop.seed}")
        people = sum(len(shop.model.people()) for shop in self.feeds)
        self.test.assertEqual(self.cluster.count("true"), people, "nobody else has come")


def play(test, server_class, first, n):
    for at in range(first, first + n, SHOPS_AT_ONCE):
        seeds = range(at, min(at + SHOPS_AT_ONCE, first + n))
        with test.subTest(seeds=seeds), contextlib.ExitStack() as stack:
            Market(test, server_class, seeds, stack).play()


@heavy
class PropertyTest(unittest.TestCase):
    maxDiff = None

    def test_mariadb(self):
        play(self, MariaDB, SEED, 2)

    def test_postgresql(self):
        play(self, PostgreSQL, SEED + 102, 2)


class HundredSeeds:
    """Ten seeds take several minutes, and a case may take twenty."""
    maxDiff = None

    def test_seeds_from_0(self):
        play(self, self.server_class, self.first, 20)

    def test_seeds_from_20(self):
        play(self, self.server_class, self.first + 20, 20)

    def test_seeds_from_40(self):
        play(self, self.server_class, self.first + 40, 20)

    def test_seeds_from_60(self):
        play(self, self.server_class, self.first + 60, 20)

    def test_seeds_from_80(self):
        play(self, self.server_class, self.first + 80, 20)


@heavy
@long_form
@unsanitized
class MariaDBSeedsTest(HundredSeeds, unittest.TestCase):
    server_class, first = MariaDB, SEED


@heavy
@long_form
@unsanitized
class PostgreSQLSeedsTest(HundredSeeds, unittest.TestCase):
    server_class, first = PostgreSQL, SEED + 100
