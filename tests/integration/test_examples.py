"""The programs of client/example, with keys, while routers are killed and restarted beneath them."""
import http.client
import os
import pathlib
import signal
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from abi import ROOT
from harness import BIN, LONG, PATIENT, WAIT_S, ClusterTest, free_ports
from marks import unsanitized
from outsider import PYTHON, python_environment


def phones(n):
    return [f"+861391{2000003 + 7 * i}" for i in range(n)]


class ExamplesTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "routers": 2, "secure": True}
    wrapper = python_wrapper = ()
    members = 20000 if LONG else 1000

    def spawn(self, *command, env=os.environ):
        folder = pathlib.Path(self.cluster.folder)
        self.out, self.err = folder / "example.out", folder / "example.err"
        with self.out.open("a") as out, self.err.open("a") as err:
            self.program = self.enterContext(subprocess.Popen(
                [*command, *self.cluster.router_ends, "router-1", "router-2"], stdin=subprocess.PIPE, stdout=out,
                stderr=err, text=True, env=dict(env, ONEID_KEY=folder / "keys/admin.key", ONEID_TRUST=folder / "keys/allowed")))
        self.addCleanup(self.program.kill)

    def start(self, name, *args):
        self.spawn(*self.wrapper, f"{BIN}/oneid-example-{name}", *args)

    def send(self, lines):
        print(*lines, sep="\n", file=self.program.stdin, flush=True)

    def lines(self):
        return self.out.read_text().split("\n")[:-1]

    def wait(self, condition, what):
        self.cluster.wait(lambda: self.program.poll() is not None or condition(), what)
        self.assertIsNone(self.program.poll(), self.err.read_text()[-6000:])

    def finish(self, status=0):
        self.program.communicate(timeout=WAIT_S)
        self.assertEqual(self.program.returncode, status, self.err.read_text()[-6000:])
        self.assertNotRegex(self.err.read_text(), r"==\d+==|Sanitizer|runtime error:")

    def restart_routers(self, meanwhile=lambda: None):
        for i in (1, 2):
            self.cluster.kill(f"router-{i}")
        meanwhile()
        for i in (1, 2):
            self.cluster.start_router(i)

    def test_lookup_gives_each_thread_its_own_answer(self):
        people = phones(8)
        self.cluster.events([{"ids": {"phone": p}, "traits": {"city": f"城{i}"}, "counters": {"points": i + 1}}
                             for i, p in enumerate(people)])
        one_ids = [self.cluster.json("get", f"phone:{p}", *PATIENT)["one_id"] for p in people]
        port, = free_ports(1)
        self.start("lookup", str(port))
        self.wait(lambda: "listening" in self.err.read_text(), "the service listens")
        seen, stop = [[] for _ in people], threading.Event()

        def get(path):
            connection = http.client.HTTPConnection("127.0.0.1", port, timeout=WAIT_S)
            connection.request("GET", path, headers={"Connection": "close"})
            with connection.getresponse() as response:
                return response.status, response.read().decode()

        def ask(i):
            while not stop.is_set():
                seen[i].append(get(f"/phone/{people[i][3:]}"))

        def all_get(status, times):
            marks = [len(s) for s in seen]
            self.wait(lambda: all(sum(a[0] == status for a in s[m:]) >= times for s, m in zip(seen, marks)), status)

        with ThreadPoolExecutor(len(people)) as pool:
            threads = pool.map(ask, range(len(people)))
            try:
                all_get(200, 5)
                self.cluster.kill("router-1")
                all_get(200, 5)
                self.cluster.kill("router-2")
                all_get(503, 1)
                self.cluster.start_router(1)
                all_get(200, 5)
            finally:
                stop.set()
            list(threads)
        for i, answers in enumerate(seen):
            self.assertEqual({a for a in answers if a[0] != 503}, {(200, f"{one_ids[i]} points={i + 1} city=城{i}\n")})
        self.assertEqual([get(path)[0] for path in ("/member/stranger", "/member")], [404, 400])
        paths = (people[0], "%2B" + people[0][1:], people[0] + "%00x")
        self.assertEqual([get(f"/phone/{path}")[0] for path in paths], [200, 200, 400])
        self.program.terminate()
        self.finish()

    def test_ingest_keeps_the_last_of_three_cities(self):
        # The greater value wins a tie, so the last city is the least.
        lines = [f"{p}-{city} {p} {city}" for p in phones(self.members) for city in ("Xian", "Wuhan", "Anshan")]
        self.start("ingest")
        for at in range(0, len(lines), 500):  # not a multiple of 3: outages fall between one member's events
            self.send(lines[at:at + 250])
            self.wait(lambda: len(self.lines()) > at, "events count")
            self.restart_routers(lambda: self.send(lines[at + 250:at + 500]))
        self.wait(lambda: len(self.lines()) == len(lines), "all events count")

        def outlast_the_deadline():
            retries = self.err.read_text().count("retrying")
            self.send(["late 13800138000 Xian"])
            self.wait(lambda: self.err.read_text().count("retrying") > retries, "the program retries")

        self.restart_routers(outlast_the_deadline)
        self.finish()
        self.assertCountEqual(self.lines(), [line.split()[0] for line in lines] + ["late"])
        self.assertEqual(self.cluster.count("city = Anshan and points = 3"), self.members)
        self.assertEqual(self.cluster.count("city = Xian and points = 1"), 1)

    def test_bad_lines_and_torn_cursors_are_reported(self):
        phone, = phones(1)
        self.start("ingest")
        self.send([f"long {phone} {'x' * 9000}", f"nul {phone} Xi\0an", "", f"good {phone} Wuhan\r"])
        self.finish(1)
        self.assertEqual((self.lines(), self.err.read_text().count("event dropped")), (["good"], 3))
        self.assertEqual(self.cluster.count("city = Wuhan and points = 1"), 1)

        cursor = pathlib.Path(self.cluster.folder) / "cursor"
        for torn in (b"", bytes(40)):
            cursor.write_bytes(torn)
            self.start("watch", "local", cursor)
            self.finish(1)
        self.assertEqual(self.err.read_text().count("holds no cursor"), 2)

    def test_watch_loses_nothing_when_it_is_killed(self):
        people = phones(300)
        args = ("watch", "local", f"{self.cluster.folder}/cursor")

        def move(movers, city):
            self.cluster.events([{"message_id": city + p, "ids": {"phone": p}, "traits": {"city": city}} for p in movers])

        def has_printed(n):
            self.wait(lambda: len(set(self.lines())) >= n, f"{n} transitions")

        self.cluster.ctl("segment", "define", "local", "city = Wuhan", *PATIENT)
        move(people[:100], "Wuhan")
        self.start(*args)
        has_printed(100)
        self.restart_routers()
        move(people[100:], "Wuhan")
        has_printed(101)
        self.program.kill()
        self.finish(-signal.SIGKILL)
        move(people[50:150], "Xian")
        self.start(*args)
        has_printed(301)
        self.restart_routers()
        move(people[150:200], "Xian")
        has_printed(450)
        self.cluster.ctl("segment", "drop", "local", *PATIENT)
        self.finish(1)
        lines = self.lines()
        self.assertEqual(set(lines), {f"enter {p}" for p in people} | {f"leave {p}" for p in people[50:200]})
        self.assertEqual([lines.count(f"enter {p}") for p in people[:100]], [1] * 100)
        last = {phone: way for way, phone in map(str.split, lines)}
        self.assertEqual([p for p in people if last[p] == "leave"], people[50:200])

    def test_python_books_each_order_once(self):
        people, expected = phones(10), []
        self.spawn(*self.python_wrapper, PYTHON, ROOT / "client/example/orders.py", env=python_environment())
        self.send(["short", "a null 1", *(f"a {people[0]} {amount}" for amount in ("nan", "inf", "1e30"))])
        for order in (1, 2, 2, 3):
            self.send(f"{order}-{p} {p} 10.5" for p in people)
            self.wait(lambda: len(self.lines()) > len(expected), "an order counts")
            self.restart_routers()
            expected += [f"{p} orders: {order} points: {10 * order}" for p in people]
        self.cluster.wait_serving()
        self.finish(1)
        self.assertEqual(self.err.read_text().count(" failed: "), 5)
        self.assertEqual(self.lines(), expected + ["repeat buyers: 10"])


@unsanitized
class ValgrindTest(ExamplesTest):
    wrapper = ("valgrind", "-q", "--error-exitcode=99", "--fair-sched=yes", "--leak-check=full")
    # Python itself computes with undefined bytes, and keeps pointers into the middle of its objects.
    python_wrapper = (*wrapper, "--undef-value-errors=no", "--show-leak-kinds=definite", "--errors-for-leak-kinds=definite",
                      f"--suppressions={ROOT}/tests/python.supp")
    members = 500
