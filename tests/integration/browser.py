"""Real Chromium on the console of a real cluster. It finds things as a person does: by their visible words."""
import contextlib
import os
import pathlib
import shutil
import tempfile
import time
import unittest

from harness import Cluster

try:
    from selenium import webdriver
    from selenium.common import exceptions
    from selenium.webdriver.chrome.service import Service
    from selenium.webdriver.support.select import Select
except ImportError:
    webdriver = None

PASSWORD = "correct horse battery"
WIDE, PHONE = (1360, 860), (390, 800)
WAIT_S = 60
# Chromium without its own windows and menus, which are costly. Debian's script for it passes no signal on.
HEADLESS_SHELL = "/usr/lib/chromium/chromium-headless-shell"
IS_INSTALLED = bool(webdriver and shutil.which("chromedriver"))
needs_browser = unittest.skipUnless(IS_INSTALLED, "Chromium and Selenium are not installed: tools/packages test")

# Looks in the open dialog if there is one, and in shadow roots too. Returns the last match.
FIND = """
const [selector, name, within] = arguments;
const all = (root) => [...root.querySelectorAll('*')].flatMap((e) => [e, ...(e.shadowRoot ? all(e.shadowRoot) : [])]);
const namesOf = (e) => [e.getAttribute('aria-label'), e.placeholder, e.matches('select') ? null : e.innerText,
    ...[...e.labels ?? []].map((label) => (label.querySelector('.field-label') ?? label).innerText)];
return all(within ?? document.querySelector('dialog[open]') ?? document).findLast((e) => e.matches(selector) &&
    e.checkVisibility() && !e.disabled && (name === null || namesOf(e).some((n) => n?.trim() === name))) ?? null;
"""
# Clicks each figure, and is back before the page can change.
SELECTIONS = """
const here = location.hash;
return [...document.querySelectorAll(`${arguments[0]} button.drill`)].map((button) => {
    button.click();
    const {expr} = JSON.parse(sessionStorage['oneid.questions']).values[`cell.${location.hash.split('/').pop()}`];
    history.replaceState(null, '', here);
    return [parseInt(button.innerText), expr];
});
"""
# The driver measures, presses and releases in three steps, and an answer may move the element between them.
# Until the element has its click, the mouse reaches nothing else.
AIM = """
const [element] = arguments;
const aim = window.oneidAim = new AbortController();
for (const type of ['mousedown', 'mouseup', 'click']) addEventListener(type, (event) => {
    if (!event.isTrusted) return;
    if (!event.composedPath().includes(element)) {
        event.preventDefault();
        event.stopImmediatePropagation();
    } else if (type === 'click') aim.abort();
}, {capture: true, signal: aim.signal});
"""
# True if the click has missed. A click that has loaded a new document leaves no aim.
END_AIM = "const missed = window.oneidAim?.signal.aborted === false; window.oneidAim?.abort(); return missed"
AXE = pathlib.Path(__file__).resolve().parents[2] / "build/sdks/node_modules/axe-core/axe.min.js"
# WCAG 2.2 at the levels A and AA, with axe-core's best practices and experimental rules. Colours must have settled.
VIOLATIONS = """
const [done] = arguments;
const runOnly = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice', 'experimental'];
const still = new CSSStyleSheet();
still.replaceSync('* { transition: none !important; animation: none !important }');
document.adoptedStyleSheets = [...document.adoptedStyleSheets, still];
axe.run(document, {runOnly, preload: false, resultTypes: ['violations']}).then(
    ({violations}) => violations.flatMap(({id, nodes}) => nodes.map((n) => `${id}: ${n.html} ${n.failureSummary}`)),
    (error) => [String(error)]).then(done);
"""
# The gateway gets the next such request and carries it out, but the page sees a cut network. Dry runs pass.
LOSE_ANSWER = """
const [method, path] = arguments;
const real = window.fetch;
window.oneidLost = false;
window.fetch = async (url, init) => {
    if (init?.method !== method || !new RegExp(path).test(url) || url.includes('dry_run')) return real(url, init);
    window.fetch = real;
    await (await real(url, init)).arrayBuffer();
    window.oneidLost = true;
    throw new TypeError('Failed to fetch');
};
"""
COMPLETION = ".editor [role=option]"
CLICKABLE = "button, a, summary, [role=option], [role=button], [type=checkbox], [type=radio]"
FILLABLE = "input, textarea"


class Browser:
    def __init__(self, url, language="en", theme="light", size=WIDE):
        self.url, self.folder = url, tempfile.TemporaryDirectory(prefix="oneid-browser-")
        self.downloads = os.path.join(self.folder.name, "downloads")
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium")
        if os.path.exists(HEADLESS_SHELL):
            options.binary_location = HEADLESS_SHELL
            options.set_capability("browserName", "chrome-headless-shell")
        for flag in ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--no-proxy-server",
                     "--disable-background-networking", "--disable-component-update", "--disable-sync",
                     "--disable-dev-shm-usage",
                     "--disable-ipc-flooding-protection",  # SELECTIONS may navigate over 200 times in 10 s
                     "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
                     f"--user-data-dir={self.folder.name}/profile", *["--no-sandbox"] * (os.geteuid() == 0)]:
            options.add_argument(flag)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        options.ignore_local_proxy_environment_variables()
        self.driver = webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options)
        self.driver.execute_cdp_cmd("Browser.setDownloadBehavior",
                                    {"behavior": "allow", "downloadPath": self.downloads})
        self.resize(size)
        self.driver.get(f"{url}/console/")
        self.set_look(language, theme)

    def close(self):
        self.driver.quit()
        self.folder.cleanup()

    def resize(self, size):
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                    {"width": size[0], "height": size[1], "deviceScaleFactor": 1, "mobile": False})

    def set_look(self, language, theme):
        self.script("localStorage['oneid.language'] = arguments[0]; localStorage['oneid.theme'] = arguments[1]",
                    language, theme)
        self.driver.refresh()

    def script(self, text, *args):
        return self.driver.execute_script(text, *args)

    def text(self):
        return self.script("return document.body.innerText")

    def wait(self, condition, what):
        """Returns the first true result. The page may change under a condition."""
        end = time.monotonic() + WAIT_S
        while time.monotonic() < end:
            try:
                if result := condition():
                    return result
            except (exceptions.StaleElementReferenceException, exceptions.ElementClickInterceptedException,
                    exceptions.NoSuchElementException, exceptions.ElementNotInteractableException):
                pass
            time.sleep(0.05)
        raise AssertionError(f"timed out: {what}\n{self.text()}\n{self.faults()}")

    def peek(self, selector, name=None, within=None):
        """The visible, enabled element with this text or label; None if there is none at present."""
        return self.script(FIND, selector, name, within)

    def find(self, selector, name=None, within=None):
        return self.wait(lambda: self.peek(selector, name, within), f"{selector} {name} appears")

    def act(self, selector, name, within, action):
        def attempt():
            element = self.peek(selector, name, within)
            if element:
                self.script("arguments[0].scrollIntoView({block: 'center'})", element)
                action(element)
            return element

        return self.wait(attempt, f"{name} can be used")

    def click(self, name, within=None):
        """The element gets exactly one click, even on a page that still moves."""
        def press(element):
            self.script(AIM, element)
            try:
                element.click()
            finally:
                has_missed = self.script(END_AIM)
            if has_missed:
                raise exceptions.ElementClickInterceptedException(f"{name} has moved")

        self.act(CLICKABLE, name, within, press)

    def fill(self, name, text, within=None):
        """Types over what is there. A line feed presses Enter."""
        keys = webdriver.Keys
        return self.act(FILLABLE, name, within,
                        lambda e: e.send_keys(keys.CONTROL, "a", keys.NULL, text or keys.BACKSPACE))

    def choose(self, name, option, within=None):
        self.act("select", name, within, lambda e: Select(e).select_by_visible_text(option))

    @contextlib.contextmanager
    def losing(self, method, path):
        """The body of the block sends this request, whose answer is lost. `path` is a pattern."""
        self.script(LOSE_ANSWER, method, path)
        yield
        self.wait(lambda: self.script("return window.oneidLost"), f"{method} {path} is sent")
        self.settle()

    def date_balances(self):
        """Says in an import's form that the file was exported just now, in China."""
        field = self.find(".data-setup [type=datetime-local]")
        self.script("arguments[0].value = arguments[1]; arguments[0].dispatchEvent(new Event('input'))",
                    field, time.strftime("%FT%T", time.gmtime(time.time() + 8 * 3600)))

    def set_date(self, name, day):
        """As its calendar does. The keys to type would depend on the machine's locale."""
        self.script("arguments[0].value = arguments[1]; arguments[0].dispatchEvent(new Event('input'))",
                    self.find("[type=date]", name), str(day))

    def selections(self, cells):
        """For each figure within this selector: its number, and the condition that it leads to."""
        return self.script(SELECTIONS, cells)

    def see(self, *texts):
        self.wait(lambda: all(text in self.text() for text in texts), f"the page shows {texts}")

    def open(self, *parts):
        self.script("location.hash = arguments[0]", "#/" + "/".join(parts))

    def sign_in(self, name, password=PASSWORD):
        # After a sign-out, a read that is refused may show the form once before the console loads anew.
        self.act("[autocomplete=username]", None, None, lambda e: e.send_keys(name))
        self.find("[type=password]").send_keys(password + "\n")
        self.find("nav")

    def downloaded(self):
        """Takes the one downloaded file: its name and its bytes."""
        def names():
            found = os.listdir(self.downloads) if os.path.isdir(self.downloads) else []
            # Chromium creates the final name as an empty file, and then moves the partial file over it.
            return [] if any(name.startswith(".") or name.endswith(".crdownload") for name in found) else found

        name, = self.wait(names, "a file is downloaded")
        with open(os.path.join(self.downloads, name), "rb") as f:
            data = f.read()
        os.remove(f.name)
        return name, data

    def settle(self):
        self.wait(lambda: self.peek("h1, h2") and not self.peek("[aria-busy=true]"), "the page has loaded")

    def screenshot(self, path, size=WIDE, is_whole=True):
        self.resize(size)
        self.settle()
        if is_whole:
            self.resize((size[0], max(size[1], self.script("return document.documentElement.scrollHeight"))))
        self.driver.execute_async_script("setTimeout(arguments[0], 300)")  # bars grow for 200 ms
        self.driver.save_screenshot(path)
        self.resize(size)

    def check_access(self):
        """Fails if axe-core finds a fault of accessibility in what the page shows now."""
        self.settle()
        if not self.script("return 'axe' in window"):
            self.script(AXE.read_text())
        self.driver.set_script_timeout(WAIT_S)
        found = self.driver.execute_async_script(VIOLATIONS)
        assert not found, "\n".join([self.driver.current_url, *found])

    def faults(self):
        """Errors of scripts and breaches of the content security policy, since the last call."""
        return [line["message"] for line in self.driver.get_log("browser")
                if line["level"] == "SEVERE" and line["source"] != "network"]


def add_account(cluster, name, role, *options):
    cluster.ctl("account", "add", name, "--role", role, "--password-stdin", *options, data=PASSWORD + "\n")


def session_headers(cluster, name, password=PASSWORD, gateway=1):
    """Signs in without a browser. Send the result with each request, and no key."""
    console = {"Oneid-Console": "1"}
    answer = cluster.http("POST", "/v1/session", {"name": name, "password": password}, None, console, gateway)
    assert answer.status == 200, answer.body
    return {**console, "Cookie": "; ".join(line.split(";")[0] for line in answer.headers.get_all("Set-Cookie"))}


def confirmed(cluster, headers, password=PASSWORD, gateway=1):
    """The same session, after it has given its password again."""
    answer = cluster.http("POST", "/v1/confirm", {"password": password}, None, headers, gateway)
    assert answer.status == 204, answer.body
    return {**headers, "Cookie": answer.headers["Set-Cookie"].split(";")[0] + "; " + headers["Cookie"]}


@needs_browser
class ConsoleTest(unittest.TestCase):
    """A cluster with the console, and an account named after each role."""

    USUAL = {"nodes": 1, "shards": 2, "gateways": 1, "gateway_options": "console: true",
             "sections": "accounts: ./accounts.yml"}
    options = {}
    accounts = [(role, role) for role in ("agent", "analyst", "admin")]

    def setUp(self):
        self.cluster = Cluster(**{**self.USUAL, **self.options})
        self.addCleanup(self.cluster.stop)
        for account in self.accounts:
            add_account(self.cluster, *account)
        self.cluster.start()

    def browser(self, account, **look):
        """Signed in. A fault on any page fails the test."""
        browser = Browser(self.cluster.url(), **look)
        self.addCleanup(browser.close)
        self.addCleanup(lambda: self.assertEqual(browser.faults(), []))
        browser.sign_in(account)
        return browser
