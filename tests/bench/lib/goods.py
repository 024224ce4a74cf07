"""A brand's products, shops and orders as files, with the right answers about them."""
from __future__ import annotations

import datetime
import math
import random
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

BRANDS, CATEGORIES, LINES, RELATED = 500, 200, 4, 30
SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: receipt, limit: 1000, over_limit: newest, walk_in: true}
traits:
  - {name: lat, type: number}
  - {name: lon, type: number}
  - {name: visits, type: counter}
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number, shop: enum}
    lines: {sku: enum, label: enum, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
tables:
  products:
    for: [order.line.sku]
    columns: {category: enum, brand: enum, supplier: enum, price: number, cost: number, listed: date}
  shops:
    for: [order.shop]
    columns: {lat: number, lon: number}
    place: [lat, lon]
  related:
    columns: {items: list}
"""


@dataclass(frozen=True)
class Sizes:
    products: int
    members: int  # each has one order
    shops: int
    walk_ins: int
    reads: int  # of one round


def key_of(product: int) -> str:
    return f"69{product:011}"


def brand_of(product: int) -> str:
    return f"b{product * 7919 % BRANDS}"


def product_rows(n: int) -> Iterator[str]:
    yield "key,name,category,brand,supplier,price,cost,listed"
    for i in range(n):
        yield (f"{key_of(i)},婴幼儿配方奶粉 {i}号,c{i % CATEGORIES},{brand_of(i)},v{i % 3001},"
               f"{i % 997}.9,{i % 499}.5,2026-{i % 12 + 1:02}-01")


def related_rows(n: int, night: int) -> Iterator[str]:
    yield "key,items"
    for i in range(n):
        items = ",".join(f'[""{key_of((i + night + 31 * k) % n)}"",0.{99 - k}]' for k in range(RELATED))
        yield f'{key_of(i)},"[{items}]"'


def place_of(rng: random.Random) -> tuple[float, float]:
    return round(rng.uniform(22, 42), 5), round(rng.uniform(102, 122), 5)


def order_line(number: int, ids: str, lines: Iterable[tuple[int, int]], traits: str = "") -> str:
    """`label` repeats the product's brand, as a field of the line."""
    day = datetime.date.today() - datetime.timedelta(days=1 + number % 360)
    items = ",".join(f'{{"sku":"{key_of(p)}","label":"{brand_of(p)}","amount":{yuan}}}' for p, yuan in lines)
    return (f'{{"ids":{{{ids}}},"ts":"{day}","traits":{{{traits}}},'
            f'"event":{{"name":"order","order_no":"SO{number}","shop":"s{number % 300}","lines":[{items}]}}}}')


class Goods:
    """Half of the lines have any product. The others favour a few, as sales do."""

    def __init__(self, sizes: Sizes) -> None:
        rng, n = random.Random(1), sizes.products
        self.shops = [place_of(rng) for _ in range(sizes.shops)]
        self.homes = [place_of(rng) for _ in range(sizes.members)]
        self.orders = [[(rng.randrange(n) if k % 2 else int(n ** rng.random()) - 1, rng.randint(1, 500))
                        for k in range(LINES)] for _ in range(sizes.members)]

    def order_lines(self) -> Iterator[str]:
        for i, (lines, (lat, lon)) in enumerate(zip(self.orders, self.homes)):
            yield order_line(i, f'"member":"m{i}"', lines, f'"lat":{lat},"lon":{lon}')

    def shop_rows(self) -> Iterator[str]:
        yield "key,lat,lon"
        yield from (f"s{i},{lat},{lon}" for i, (lat, lon) in enumerate(self.shops))

    def by_brand(self) -> list[tuple[str, int, int]]:
        """The amount and the buyers of each."""
        amounts: Counter[str] = Counter()
        buyers: Counter[str] = Counter()
        for lines in self.orders:
            own: defaultdict[str, int] = defaultdict(int)
            for product, yuan in lines:
                own[brand_of(product)] += yuan
            amounts.update(own)
            buyers.update(own.keys())
        return sorted((brand, amounts[brand], buyers[brand]) for brand in amounts)

    def best_amounts(self, n: int) -> list[int]:
        amounts: Counter[int] = Counter()
        for lines in self.orders:
            for product, yuan in lines:
                amounts[product] += yuan
        return [amount for _, amount in amounts.most_common(n)]

    def nearest_shop(self, member: int) -> str:
        def haversine(shop: tuple[float, float]) -> float:
            lat, lon, shop_lat, shop_lon = map(math.radians, (*self.homes[member], *shop))
            return (math.sin((shop_lat - lat) / 2) ** 2
                    + math.cos(lat) * math.cos(shop_lat) * math.sin((shop_lon - lon) / 2) ** 2)

        return f"s{self.shops.index(min(self.shops, key=haversine))}"
