"""The console in Chromium: from a keystroke to the painted count, and the bytes of the first load."""
import argparse
import statistics
from typing import Any

from .context import Context
from .oneid import Oneid, harness
from .rows import Sample
from .single import CLUSTER_FILE
from .truth import Mismatch

# Each further digit makes another valid condition.
BEGINNINGS = [
    "tag(vip) and points >= ",
    'city in ("上海", "杭州") and count(order, 30d) >= 1 and sum(order.amount, 90d) >= ',
    "anniversary(birth) <= 6 and growth >= ",
    'count(order where category = "奶粉", 60d) >= 1 and not channel(douyin) and avg(order.amount, 365d) >= ',
]
DIGITS = "1234"

# Notes the time from the next key to the frame after the count for this text.
ARM = """
const [text] = arguments;
window.measured = new Promise((done) => addEventListener('keydown', (key) => {
  const look = () => {
    const count = document.querySelector('[data-count]');
    if (count?.dataset.for !== text) requestAnimationFrame(look);
    else setTimeout(() => done([performance.now() - key.timeStamp, Number(count.dataset.count)]));
  };
  look();
}, {once: true, capture: true}));
"""
FILES = "return performance.getEntries().filter((e) => e.name.includes('/console/')).map((e) => e.transferSize)"


class WithConsole(Oneid):
    """The small schema, and a gateway with the console."""

    def schema(self) -> str:
        with open(CLUSTER_FILE, encoding="utf-8") as f:
            text = f.read()
        return text[text.index("\nidentities:"):text.index("\nlimits:")]

    def configure(self, **options: Any) -> None:
        super().configure(gateways=1, gateway_options="console: true", sections="accounts: ./accounts.yml", **options)


def keystrokes(system: Oneid, page: Any) -> list[float]:
    times = []
    for text in BEGINNINGS:
        editor = page.fill("Condition", text)
        for digit in DIGITS:
            text += digit
            page.script(ARM, text)
            editor.send_keys(digit)
            ms, count = page.driver.execute_async_script("window.measured.then(arguments[0])")
            if count != system.cluster.count(text):
                raise Mismatch(f"the console counts {count} for {text}")
            times.append(ms)
    return times


def console(ctx: Context, args: argparse.Namespace) -> None:
    harness(ctx.programs)
    import browser
    if not browser.IS_INSTALLED:
        ctx.rows.skip("console", "Chromium and Selenium are not installed (tools/packages test)")
        return
    members = args.members or (ctx.size.persons if ctx.size.is_trial else 1_000_000)
    system, page = WithConsole(ctx.programs, ctx.scratch("console"), ctx.layout), None
    try:
        system.start()
        browser.add_account(system.cluster, "admin", "admin")
        ctx.say(f"loading {members:,} members")
        system.load("ingest", "--persons", members, "--events", 3 * members, "--in-flight", 2048, "--deadline", 60000)
        system.settle()
        page = browser.Browser(system.cluster.url())
        page.driver.execute_cdp_cmd("Network.clearBrowserCache", {})
        page.driver.refresh()
        page.sign_in("admin")
        page.settle()
        ctx.rows.add("first load", "KB", sum(page.script(FILES)) / 1000)
        page.open("audiences", "new")
        page.find(".editor textarea")
        ctx.rows.add("first load, with the editor", "KB", sum(page.script(FILES)) / 1000)
        ctx.quiet()
        rounds = [sorted(keystrokes(system, page)) for _ in range(ctx.size.rounds + 1)][1:]
        ctx.rows.add("keystroke to count, p50", "ms", Sample(map(statistics.median, rounds)))
        ctx.rows.add("keystroke to count, p95", "ms", Sample(r[len(r) * 95 // 100] for r in rounds))
    finally:
        if page:
            page.close()
        system.stop()
