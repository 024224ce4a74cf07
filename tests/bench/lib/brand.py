"""A cluster with the small schema, and members and orders for it that cost almost nothing to generate."""
import json
import re
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from . import machine
from .oneid import Layout, Oneid
from .truth import Mismatch

ROOT = Path(__file__).resolve().parents[3]
DAY_MS = 86400000
SURNAMES, NAMES = "王李张刘陈杨黄赵吴周徐孙马朱胡郭何林罗高", "伟芳娜敏静丽强磊洋艳勇军杰娟涛明超秀霞平刚桂英华悦欣怡子涵"
THREE_TAGS = "tag(a0) and tag(b0) and tag(c0)"  # every 30th member


def scrambled(n: int) -> int:
    n = (n + 1) * 0x9E3779B97F4A7C15 & 0xFFFFFFFFFFFFFFFF
    return (n ^ n >> 29) * 0xBF58476D1CE4E5B9 >> 8 & 0xFFFFFFFFFFFFFF


def scattered(n: int) -> Iterator[int]:
    """Each number below n once. The factor is a prime."""
    return (i * 2147483647 % n for i in range(n))


def phone_of(n: int) -> str:
    return f"139{n * 48271013 % 10**8:08}"


def member(n: int, today: int) -> str:
    r = scrambled(n)
    return (f'{{"message_id":"m{n}","ts":{(today - 400) * DAY_MS - r % (700 * DAY_MS)},"source":"crm",'
            f'"ids":{{"member":"M{n:09}","phone":"{phone_of(n)}"}},"tags":["a{n % 2}","b{n % 3}","c{n % 5}"],'
            f'"traits":{{"name":"{SURNAMES[r % 20]}{NAMES[r % 29]}{NAMES[r % 23]}","city":"city{r % 199}",'
            f'"gender":"{"fm"[r >> 20 & 1]}","birth":"{1960 + r % 43}-{1 + r % 12:02}-{1 + r % 27:02}",'
            f'"store":"s{r % 499}"}}}}\n')


def order(n: int, buyer: int, today: int) -> str:
    """With two lines, within the last year."""
    r = scrambled(n)
    a, b, first, second = r % 4999, r % 4993, 500 + r % 39989, 500 + r % 19997
    return (f'{{"message_id":"o{n}","ts":{(today - 1) * DAY_MS - r % (360 * DAY_MS)},"source":"shop",'
            f'"ids":{{"member":"M{buyer:09}"}},"event":{{"name":"order","order_no":"SO{n:012}",'
            f'"amount":{(first + second) / 100},"shop":"s{r % 499}","lines":['
            f'{{"sku":"k{a}","category":"c{a % 50}","qty":1,"amount":{first / 100}}},'
            f'{{"sku":"k{b}","category":"c{b % 50}","qty":{1 + r % 3},"amount":{second / 100}}}]}}}}\n')


def view(n: int, visitor: int, today: int) -> str:
    return (f'{{"message_id":"v{n}","ts":{(today - 1) * DAY_MS + n},"source":"app","ids":{{"member":"M{visitor:09}"}},'
            f'"event":{{"name":"view","category":"c{n % 47}"}}}}\n')


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise Mismatch(f"{what}: {found}, not {wanted}")


class Brand(Oneid):
    cluster: Any
    cluster_text = ""  # a cluster file with another schema

    def schema(self) -> str:
        text = self.cluster_text or (ROOT / "tests/support/cluster.yml").read_text(encoding="utf-8")
        return re.split(r"(?m)^(?:timezone|limits):.*\n", text)[1]

    def timed(self, *words: str) -> machine.Run:
        run: machine.Run = machine.run([f"{self.programs}/oneidctl", *words, "-c", self.cluster.file, "--json"],
                                       self.pids())
        return run

    def write(self, lines: Iterable[str]) -> str:
        path = f"{self.folder}/input.jsonl"
        with open(path, "w", encoding="utf-8") as f:
            f.writelines(lines)
        return path

    def take(self, path: str, *options: str) -> machine.Run:
        run = self.timed("import", path, *options)
        summary = json.loads(run.text)
        expect("rejected lines, and whether the import ended", (summary["rejected"], summary["complete"]), (0, True))
        return run

    def metrics(self) -> Counter[str]:
        """Sums over the processes: by name, and by name with labels."""
        sums: Counter[str] = Counter()
        for port in self.cluster.metrics_ports.values():
            page = self.cluster.http("GET", "/metrics", key=None, port=port).body.decode()
            for key, value in re.findall(r"(?m)^(oneid_.*) (\d+)$", page):
                sums.update({key: int(value), key.partition("{")[0]: int(value)})
        return sums

    def have_leaders_settled(self) -> bool:
        shards = json.loads(self.cluster.ctl("status", "--json", check=False).stdout)["shards"]
        return all(s["leader"] and s["wanted"] in (0, s["leader"]) for s in shards)


@contextmanager
def serving(programs: str, folder: str, layout: Layout, cluster_text: str = "") -> Iterator[Brand]:
    system = Brand(programs, folder, layout)
    system.cluster_text = cluster_text
    try:
        system.configure(metrics=True)
        system.cluster.start()
        system.cluster.wait(system.have_leaders_settled, "the leaders settle")
        yield system
    finally:
        system.stop()
