"""The quickstart's demo on free ports, and the console's pages for each of its accounts."""
import contextlib
import json
import os
import subprocess
import tempfile
from pathlib import Path

from browser import Browser
from harness import BIN
from pages import ROOT, read, with_free_ports

MAIN = ("overview", "audiences", "campaigns", "automations", "messages", "programme", "coupons", "predictions",
        "recommendations", "data", "cluster")
TABS = {"reports": ("dashboard", "sales", "cohorts", "funnel", "rfm", "report", "trend", "flows", "points",
                    "traits"),
        "settings": ("accounts", "sources", "webhooks", "fields", "schema", "labels", "audit"),
        "coupons": ("report",), "campaigns": ("calendar", "new"),
        "programme": ("rules", "levels"), "data": ("history", "sources", "links", "feeds", "tables")}


def demo(*args):
    return subprocess.run([ROOT / "tools/demo", *args], capture_output=True, encoding="utf-8", check=True).stdout


class Tour(contextlib.ExitStack):
    def start(self, persons):
        self.top, ports = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="oneid-it-"))), {}
        (self.top / "cluster.yml").write_text(with_free_ports(read("../cluster.yml"), ports), encoding="utf-8")
        self.url = f"http://127.0.0.1:{ports['7080']}"
        (self.top / "tools").mkdir()
        (self.top / "tools/demo").symlink_to(ROOT / "tools/demo")
        script = self.top / "tools/quickstart"
        script.write_text(read("../tools/quickstart").replace("7080", ports["7080"]), encoding="utf-8")
        self.callback(self.ctl, "down")
        subprocess.run(["bash", script], check=True, stdout=subprocess.DEVNULL,
                       env={**os.environ, "ONEID_QUICKSTART_BIN": os.path.abspath(BIN),
                            "ONEID_QUICKSTART_PERSONS": str(persons), "ONEID_QUICKSTART_EVENTS": str(5 * persons)})
        person = "person/" + json.loads(self.ctl("get", "phone:13912340001", "--json"))["one_id"]
        self.pages = {
            "admin": {**{name: name for name in MAIN},
                      "audience": "audiences/saved/loyal", "new-audience": "audiences/new",
                      "automation": "automations/saved/newborn_gift", "new-automation": "automations/new/welcome",
                      "campaign": "campaigns/saved/comeback", "prediction": "predictions/lapse",
                      **{f"{page}-{tab}": f"{page}/{tab}" for page, tabs in TABS.items() for tab in tabs},
                      "search": "person", "person": person},
            "desk": {"person": person},
            "guide": {"today": "today", "customers": "person", "person": person, "sales": "sales"}}

    def ctl(self, *args, data=None):
        return subprocess.check_output([f"{BIN}/oneidctl", *args, "-c", self.top / "data/quickstart/cluster.yml"],
                                       input=data)

    def password(self, account):
        return (self.top / f"keys/console-{'admin' if account == 'admin' else 'staff'}.password").read_text().strip()

    @contextlib.contextmanager
    def browser(self, account, **look):
        """Signed in. A fault on any page fails."""
        with contextlib.closing(Browser(self.url, **look)) as browser:
            browser.sign_in(account, self.password(account))
            yield browser
            faults = browser.faults()
            assert not faults, faults

    def visit(self, looks):
        """Shows each page in each (language, theme, size). Yields the browser, a name and the size."""
        for account, pages in self.pages.items():
            with self.browser(account) as browser:
                for language, theme, size in looks:
                    browser.resize(size)
                    browser.set_look(language, theme)
                    for name, place in pages.items():
                        browser.open(place)
                        browser.driver.execute_async_script("requestAnimationFrame(() => setTimeout(arguments[0]))")
                        browser.settle()
                        yield browser, f"{account}-{name}-{language}-{size[0]}", size
