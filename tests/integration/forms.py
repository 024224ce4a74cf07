"""Plays a form of the console as people do: with a lost answer, with Back, and from two editors at once."""
import unittest

from browser import PASSWORD, Browser, ConsoleTest, add_account, confirmed, needs_browser, session_headers
from harness import Cluster

# What the second of two editors must meet.
CONFLICT = "both sides are shown, and nothing changes until she replaces the other version"
REFUSED = "she is told, and nothing changes"
DONE = "the change is already made, which is no error"
BOTH = "her change is another one, and both count"

# Otherwise the answer that is lost may be the question for the password.
CONFIRM = """
const [password, done] = arguments;
fetch('../v1/confirm', {method: 'POST', headers: {'Oneid-Console': '1'}, body: JSON.stringify({password})})
    .then(() => done());
"""
IS_DISABLED = "return [...document.querySelectorAll('dialog[open] :disabled')].some((e) => e.innerText == arguments[0])"


class Form:
    """An instance is one play. It makes its own things, with names from `self.name`, so plays share a cluster."""

    actions = ()  # "FILE:VARIABLE" of each useAction that it runs, beneath gateway/console/src
    request = None  # the method, and a pattern for the path
    button = "Save"
    second = CONFLICT
    told = None  # with REFUSED: words of the page

    def __init__(self, cluster, name):
        self.cluster, self.name = cluster, name

    def api(self, method, path, body=None):
        """As a third admin, beneath /v1. Gives None for a 404."""
        c = self.cluster
        answer = c.http(method, f"/v1/{path}", body, None, c.third_admin)
        if answer.status == 403:
            c.third_admin = confirmed(c, c.third_admin)
            answer = c.http(method, f"/v1/{path}", body, None, c.third_admin)
        assert answer.status < 300 or (method, answer.status) == ("GET", 404), (method, path, answer.body)
        return answer.json if answer.body and answer.status < 300 else None

    def prepare(self):
        """Stores what the form edits."""

    def fill(self, b, editor):
        """Opens the form, and fills it in. The editors 0 and 1 choose different values, if the form has any."""
        raise NotImplementedError

    def state(self):
        """Read from the cluster. It differs after a second effect too, so it has versions or counts."""
        raise NotImplementedError

    def sides(self):
        """With CONFLICT: texts that the conflict shows, of both editors if both have typed one."""
        raise NotImplementedError

    def submit(self, b):
        b.click(self.button)

    def is_open(self, b):
        return bool(b.peek("button", self.button) or b.script(IS_DISABLED, self.button))

    def finish(self, b):
        """Waits until the page has shown the success."""
        b.wait(lambda: not self.is_open(b), "the form closes")

    def resend(self, b):
        """After Back: sends whatever the page has kept of the form. A form that is a page overrides this."""
        if b.script("return document.querySelector('dialog[open]') !== null") and b.peek("button", self.button):
            self.submit(b)

    def repeated(self, before, after):
        """After a retry. A form whose answer held a secret makes a new one, and compares the rest."""
        return before == after


@needs_browser
class FormsTest(unittest.TestCase):
    """`plays` gives a subclass one test for each of its forms. Each browser has an admin's account of its own."""

    options = {}
    forms = ()

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(**{**ConsoleTest.USUAL, **cls.options})
        cls.addClassCleanup(cls.cluster.stop)
        for account in "admin", "colleague", "third":
            add_account(cls.cluster, account, "admin")
        cls.start()
        cls.cluster.third_admin = session_headers(cls.cluster, "third")
        cls.browsers = [Browser(cls.cluster.url()) for _ in range(2)]
        for b, account in zip(cls.browsers, ("admin", "colleague")):
            cls.addClassCleanup(b.close)
            b.sign_in(account)

    @classmethod
    def start(cls):
        cls.cluster.start()

    def begin(self, kind, play, editors=1):
        form = kind(self.cluster, f"{kind.__name__.lower()}_{play}")
        form.prepare()
        for editor, b in enumerate(self.browsers[:editors]):
            b.script("sessionStorage.clear(); location.hash = '#/person'")
            b.driver.refresh()
            b.find("nav")
            b.driver.execute_async_script(CONFIRM, PASSWORD)
            form.fill(b, editor)
            b.settle()
        return form, form.state()

    def changed(self, form, b, before):
        b.wait(lambda: form.state() != before, "the form has its effect")
        return form.state()

    def succeeds(self, form, b):
        form.submit(b)
        form.finish(b)
        b.settle()
        self.assertIsNone(b.peek("[role=alert]"), b.text())

    def lose_the_answer_and_go_back(self, kind):
        b = self.browsers[0]
        form, before = self.begin(kind, "lost")
        with b.losing(*form.request):
            form.submit(b)
        once = self.changed(form, b, before)
        if form.is_open(b):
            self.succeeds(form, b)
        self.assertTrue(form.repeated(once, form.state()), f"the retry has changed {once} to {form.state()}")

        once = form.state()
        for move in b.driver.back, b.driver.forward, b.driver.back:
            move()
            b.settle()
            form.resend(b)
            b.settle()
            self.assertEqual(form.state(), once, "Back has repeated the change")

    def edit_at_once(self, kind):
        first, second = self.browsers
        form, before = self.begin(kind, "two", editors=2)
        self.succeeds(form, first)
        theirs = self.changed(form, first, before)
        if form.second in (DONE, BOTH):
            self.succeeds(form, second)
        else:
            form.submit(second)
            second.see(*(("Somebody else has", *form.sides()) if form.second == CONFLICT else (form.told,)))
            second.settle()
        if form.second != BOTH:
            self.assertEqual(form.state(), theirs, form.second)
        if form.second == CONFLICT:
            second.click(second.find(".notice.bad button").text)
            form.finish(second)
        if form.second in (CONFLICT, BOTH):
            self.changed(form, second, theirs)

    def delete_all_the_same(self, form):
        """Somebody has edited the thing since its dialog opened."""
        b, edited = self.browsers[0], form.state()
        form.submit(b)
        b.see("Somebody else has changed")
        b.check_access()
        self.assertEqual(form.state(), edited)
        with b.losing(*form.request):
            b.click("Delete it all the same")
        self.succeeds(form, b)
        self.assertFalse(form.state())

    def play(self, kind):
        self.lose_the_answer_and_go_back(kind)
        self.edit_at_once(kind)
        for b in self.browsers:
            self.assertEqual(b.faults(), [])


def plays(*forms):
    def decorate(cls):
        cls.forms = forms
        for kind in forms:
            setattr(cls, f"test_{kind.__name__}", lambda self, kind=kind: self.play(kind))
        return cls

    return decorate
