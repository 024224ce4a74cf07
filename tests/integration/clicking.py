"""Follows the recipes for the console in a browser, checks their outcomes, and takes their pictures.

The page is the script. In the first sentence of a numbered step, `**A**` is a click, `**A**` with `**B**` a choice from
a menu, and `**A**` with code a text to type. Code alone goes into the search box. Any other bold label must be on the
screen at that point, and a picture is taken where the page shows it.
"""
import base64
import datetime
import json
import re
import urllib.request

from browser import PHONE
from pages import ROOT

LANGUAGES = {"en": ROOT / "docs", "zh": ROOT / "docs/zh-CN"}
DESK = (1240, 1250)
STEP = re.compile(r"(\d+)\. ((?:`.+?`|[^`])+?(?:\. |。|$))(.*)")
MARKED = re.compile(r"\*\*(.+?)\*\*|`(.+?)`")
PICTURE = re.compile(r" *!\[.+\]\(\.\./(pictures/(.+)\.png)\)")
LIN_YUE, SISTER, NEW_MEMBER = "phone:13912340001", "douyin:dy_20418837", "phone:13912345678"

# A picture is the smallest box around all that its selector matches.
DIALOG, JOURNEY = "dialog[open]", ".journey > *"
RESULTS = ".page-head, .automations-answer, .automations-answer ~ .columns"
CROPS = {
    "campaign-audience": ".page-head, .card:has(.editor)", "campaign-message": JOURNEY, "campaign-check": DIALOG,
    "campaign-results": RESULTS,
    "greeting-journey": ".journey > .card, .journey-panel > :first-child", "greeting-text": DIALOG,
    "greeting-check": DIALOG, "greeting-welcome": ".journey > .card",
    "desk-person": ".person-search, .person-figures", "desk-points": ".card:has(.person-lots):has(table)",
    "desk-opt-out": DIALOG, "desk-identities": ".card:has(.person-drawing)", "desk-unlink": DIALOG,
    "guide-today": "nav, .page-head", "guide-enrol": DIALOG, "guide-gift": DIALOG,
    "guide-coupon": ".card:has(.person-gift)",
}
# Scrolls the box into view, and returns it. Null while anything loads or moves.
BOX = """
const [selector] = arguments;
const isDialog = selector === 'dialog[open]';
const parts = [...document.querySelectorAll(selector)];
if (parts.length === 0 || document.querySelector('[aria-busy=true]') || document.getAnimations().length > 0 ||
    (!isDialog && document.querySelector('dialog[open]'))) return null;
document.querySelector('.toast').style.display = 'none';
const edge = (side, pick) => pick(...parts.map((part) => part.getBoundingClientRect()[side]));
if (!isDialog) scrollBy(0, edge('top', Math.min) - 100);
const margin = isDialog ? 0 : 10;
const [x, y] = ['left', 'top'].map((side) => Math.ceil(Math.max(0, edge(side, Math.min) - margin)));
return {x: x + scrollX, y: y + scrollY, scale: 1,
    width: Math.floor(Math.min(innerWidth, edge('right', Math.max) + margin) - x),
    height: Math.floor(Math.min(innerHeight, edge('bottom', Math.max) + margin) - y)};
"""


def now():
    """In the demo's time zone."""
    return datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=8)))


def hide_scrollbars(browser):
    browser.driver.execute_cdp_cmd("Emulation.setScrollbarsHidden", {"hidden": True})


def take_picture(browser, selector, path):
    def attempt():
        clip = browser.script(BOX, selector)
        taken = clip and browser.driver.execute_cdp_cmd("Page.captureScreenshot", {"clip": clip})
        return browser.script(BOX, selector) == clip and taken

    browser.script("document.activeElement.blur()")
    browser.driver.execute_cdp_cmd("Input.dispatchMouseEvent", {"type": "mouseMoved", "x": 0, "y": 0})
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(base64.b64decode(browser.wait(attempt, f"{selector} stands still")["data"]))


class Reader:
    """One reader of one language, on a demo of her own. The pictures go into `folder`/pictures."""

    def __init__(self, tour, language, folder):
        self.tour, self.language, self.folder = tour, language, folder

    def follow_all(self):
        for name, (account, size, recipe) in RECIPES.items():
            page = (LANGUAGES[self.language] / "recipes" / name).read_text(encoding="utf-8")
            self.sections = page.split("\n## ")[1:]
            with self.tour.browser(account, language=self.language, size=size) as self.browser:
                hide_scrollbars(self.browser)
                recipe(self)
            assert not self.sections, f"{name} has a section that nothing follows"

    def follow_section(self, within=None):
        """Returns the texts that it has typed. `within` has a selector for each step whose label is not unique."""
        self.typed = []
        for line in self.sections.pop(0).splitlines():
            if picture := PICTURE.fullmatch(line):
                take_picture(self.browser, CROPS[picture[2]], self.folder / picture[1])
                continue
            if step := STEP.fullmatch(line):
                self.act(MARKED.findall(step[2]), (within or {}).get(int(step[1])))
                line = step[3]
            self.browser.see(*(label for label, _ in MARKED.findall(line) if label))
        return self.typed

    def act(self, marked, within):
        b = self.browser
        self.typed += [text for _, text in marked if text]
        match marked:
            case [("", text)]:
                b.fill(None, text, b.find("[role=search]"))
            case [(label, "")]:
                b.click(label, within and b.find(within))
            case [(label, ""), ("", text)]:
                b.fill(label, text)
            case [(label, ""), (option, "")]:
                b.choose(label, option)
            case _:
                raise AssertionError(f"a step has one action, and not {marked}")

    def json(self, *args):
        return json.loads(self.tour.ctl(*args, "--json"))

    def count(self, condition):
        return self.json("count", condition)["count"]

    def history(self, key, event, field):
        return [item["fields"][field] for item in self.json("history", key, "--event", event)["items"]]

    def expect(self, read, wanted):
        self.browser.wait(lambda: read() == wanted, f"the cluster has {wanted}")

    def set_sending_hours(self, hours):
        """The demo's texts wait for the daytime, and a test runs at any hour."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())

        def call(method, path, **body):
            request = urllib.request.Request(f"{self.tour.url}/v1/{path}", json.dumps(body).encode() if body else None,
                                             {"Oneid-Console": "1"}, method=method)
            with opener.open(request) as answer:
                return answer.read()

        call("POST", "session", name="admin", password=self.tour.password("admin"))
        call("POST", "confirm", password=self.tour.password("admin"))
        trial, = json.loads(call("GET", "channels"))["channels"]
        call("PUT", "channels/trial", hours=hours,
             **{key: trial[key] for key in ("version", "provider", "sign_name", "ids", "consent", "price")})

    def add_member(self, phone, **parts):
        event = {"message_id": phone, "source": "crm", "ids": {"phone": phone}, **parts}
        self.tour.ctl("import", "-", data=json.dumps(event).encode())


def send_a_campaign(r):
    audience, = r.follow_section()
    rule = "last(order) <= 90d ago"
    assert rule in r.tour.ctl("segment", "show", audience).decode()
    sleepers = r.count(rule)
    title, = r.follow_section()
    r.browser.see("09:00–20:00")
    later = f"{(now().hour + 2) % 24:02}"
    r.set_sending_hours(f"{later}:00..{later}:30")
    r.follow_section()
    r.browser.driver.refresh()
    r.browser.see(f"{later}:00–{later}:30")
    r.set_sending_hours("00:00..24:00")
    name, = (row["name"] for row in r.json("campaign", "list")["campaigns"] if row["title"] == title)

    def served_steps():
        gift, text = r.json("campaign", "show", name)["steps"]
        return text["done"] + text["skipped"] + text["control"] >= sleepers and (gift, text)

    definition = r.json("campaign", "show", name)["definition"]
    assert (definition["audience"], definition["control"]) == (f"segment({audience})", 10), definition
    gift, text = r.browser.wait(served_steps, "all are served")
    assert gift["done"] > text["done"] > 0 and gift["control"] > 0 and text["reasons"]["no_consent"] > 0, (gift, text)
    r.follow_section()
    started = datetime.datetime.fromisoformat(r.json("campaign", "show", "comeback")["campaign"]["at"])
    r.browser.see(f"{started.astimezone(now().tzinfo):%F %R}")
    assert not re.search(r"。 \S+。|¥[\d,]+\.\d\b", r.browser.text()), r.browser.text()


def greet_members(r):
    """A small demo may have no birthday today. 1992 has a 29 February."""
    r.add_member("13912340003", traits={"name": "周敏", "birth": f"1992-{now():%m-%d}"}, consent={"marketing.sms": True})
    r.follow_section()
    assert "300" in r.browser.find(".journey-card.open").text
    text, template = r.follow_section()
    r.follow_section()
    assert r.json("template", "show", template)["text"] == text
    r.expect(lambda: r.json("get", "phone:13912340003").get("counters", {}).get("points"), 200)
    r.expect(lambda: r.history("phone:13912340003", "message", "channel"), ["trial"])
    r.follow_section()


def serve_a_caller(r):
    before = r.json("get", LIN_YUE)
    assert r.json("get", SISTER)["one_id"] == before["one_id"] and before["consents"]["marketing.sms"]
    r.follow_section()
    r.follow_section()
    r.expect(lambda: [entry["amount"] for entry in r.json("points", LIN_YUE)["counters"]["points"]["entries"]
                      if entry.get("reason") == "missing_order"], [300])
    r.follow_section()
    r.expect(lambda: r.json("get", LIN_YUE)["consents"]["marketing.sms"], False)
    r.follow_section()
    r.expect(lambda: r.json("get", SISTER)["one_id"] == before["one_id"], False)
    stays, leaves = (r.json("get", key) for key in (LIN_YUE, SISTER))
    assert stays["consents"]["marketing.sms"] is False and leaves["counters"]["points"] > 0, (stays, leaves)


def a_guides_day(r):
    """A small demo may have no open task."""
    r.add_member("13912340004", traits={"name": "何芳", "guide": "g008"}, tags=["task:birthday"])
    r.browser.driver.refresh()
    r.follow_section(within={2: "section[aria-label^='Task: '], section[aria-label^='待办：']"})
    r.expect(lambda: r.count("guide = g008 and count(task, 2d) = 1"), 1)
    _, name = r.follow_section()
    r.follow_section()
    member = r.json("get", NEW_MEMBER)
    assert (member["traits"]["name"], member["traits"]["guide"]) == (name, "g008"), member
    assert {name for name, is_given in member["consents"].items() if is_given} == {"marketing.sms"}, member
    r.expect(lambda: r.history(NEW_MEMBER, "coupon", "kind"), ["baby_coupon"])


# The desk comes first, because its unlink is refused if a campaign changes Lin Yue meanwhile.
# The greetings follow the campaign, which opens the channel.
RECIPES = {"serve-a-caller.md": ("desk", DESK, serve_a_caller), "a-guides-day.md": ("guide", PHONE, a_guides_day),
           "send-a-campaign.md": ("marketer", DESK, send_a_campaign),
           "greet-members.md": ("marketer", DESK, greet_members)}
