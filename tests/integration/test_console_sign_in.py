"""Signing in and out in a browser, and what a page at another port can do with the session."""
import browser
from browser import PASSWORD

FETCH = """
const [url, headers, done] = arguments;
fetch(url, {headers, credentials: 'include'}).then((answer) => done(answer.status), () => done('blocked'));
"""
SIGN_IN = """
const [name, password, done] = arguments;
fetch('/v1/session', {method: 'POST', headers: {'Oneid-Console': '1'}, body: JSON.stringify({name, password})})
    .then((answer) => done(answer.status));
"""


class SignInTest(browser.ConsoleTest):
    def test_from_a_wrong_password_to_the_end_of_the_session(self):
        c = self.cluster
        b = self.browser("agent")
        b.click("Sign out")
        b.fill("Account", "admin")
        b.fill("Password", "a wrong one\n")
        b.see("The account or the password is wrong.", "ask your admin")
        b.check_access()
        b.fill("Password", PASSWORD + "\n")
        b.see("Admin")
        b.driver.refresh()
        b.see("Admin")
        self.assertEqual(b.script("return document.cookie"), "")

        c.ctl("segment", "define", "vips", "tag(vip)")
        watch = f"{c.url()}/v1/segments/vips/watch"
        self.assertEqual(b.driver.execute_async_script(FETCH, watch, {"Oneid-Console": "1"}), 200)
        self.assertEqual(b.faults(), [])
        b.driver.get(f"http://127.0.0.1:{c.metrics_ports['gateway-1']}/metrics")
        self.assertEqual([b.driver.execute_async_script(FETCH, watch, headers)
                          for headers in ({}, {"Oneid-Console": "1"})], [401, "blocked"])
        b.faults()

        b.driver.get(f"{c.url()}/console/")
        b.see("Admin")
        c.ctl("account", "remove", "admin")
        c.wait(lambda: "accounts=2" in c.log("gateway-1"), "the file is read")
        b.open("cluster")
        b.see("Your session has ended.")
        b.sign_in("agent")
        b.see("Agent")

        # All tabs share the cookie, so none may go on under the name of the account that has left.
        first = b.driver.current_window_handle
        b.driver.switch_to.new_window("tab")
        b.driver.get(f"{c.url()}/console/")
        b.click("Sign out")
        b.find("[type=password]")
        b.driver.switch_to.window(first)
        b.see("Your session has ended.")
        b.sign_in("agent")
        self.assertEqual(b.driver.execute_async_script(SIGN_IN, "analyst", PASSWORD), 200)
        b.open("overview")
        b.see("Analyst")
