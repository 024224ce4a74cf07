"""The data of the suite `sales`: the events of programme.py, with shops, guides and SKUs."""
import os

from .programme import CATEGORIES, EVENT_LINE, GUIDES, SCHEMA, Programme, Warehouse

SHOPS, CHANNELS, SKUS = 200, 4, 5000
WITH_OWN_GUIDE = 0.8  # of a member's orders

ORDER_LINE = """format('{{"ts":{},"ids":{{"member":"m{}"}},"event":{{"name":"order","order_no":"T{}",'
    || '"shop":"s{}","channel":"ch{}","guide":"g{}","lines":[{{"sku":"k{:04}","category":"c{:02}","amount":{}}},'
    || '{{"sku":"k{:04}","category":"c{:02}","amount":{}}}]}}}}',
    second * 1000, pid, n, shop, channel, guide, sku, category, yuan(cents), sku2, category2, yuan(cents2))"""


class Shops(Programme):
    def schema(self) -> str:
        return (SCHEMA.replace("order_no: text,", "order_no: text, shop: enum, channel: enum, guide: enum,")
                .replace("lines: {", "lines: {sku: enum, "))

    def configure_on(self, data: str) -> None:
        """The suite only reads, so it needs no copy."""
        self.configure(gateways=1, gateway_options="console: true", sections="accounts: ./accounts.yml")
        os.symlink(data, f"{self.folder}/data")


class ShopsWarehouse(Warehouse):
    """Like oneid's index, it has numbers for texts, and each member's first order ready."""

    event_line = f"case kind when 'order' then {ORDER_LINE} else {EVENT_LINE} end"

    def events(self, first: int, end: int) -> str:
        each = SKUS // CATEGORIES
        return f"""select *, floor(if(dice(n, 8) < {WITH_OWN_GUIDE}, dice(pid::bigint, 2), dice(n, 9))
                * {GUIDES})::smallint as guide, (guide % {SHOPS})::smallint as shop, shop % {CHANNELS} as channel,
                category * {each} + pick(n, 10, {each}) as sku, category2 * {each} + pick(n, 11, {each}) as sku2
            from ({super().events(first, end)})"""

    def make_event_tables(self) -> None:
        self._run("create macro date_of(day) as date '1970-01-01' + day")
        self._run("create table orders as select pid, date_of(day) as day, shop, guide, cents + cents2 as cents "
                  "from events where kind = 'order' order by 2, 1")
        self._run("create table lines as select pid, date_of(day) as day, unnest([sku, sku2])::smallint as sku, "
                  "unnest([cents, cents2]) as cents from events where kind = 'order' order by 2, 1")
        self._run("create table firsts as select pid, min(day) as first_day from orders group by pid order by pid")
