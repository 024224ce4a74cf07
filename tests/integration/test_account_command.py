"""`oneidctl account` and the console's keys of the cluster file, without a running cluster."""
import os
import pty
import select
import subprocess
import termios
import unittest

from harness import BIN, WAIT_S, Cluster


class CommandTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(nodes=1, shards=1, gateways=1, gateway_options="console: true", secure=True,
                               sections="accounts: ./new/accounts.yml", gateway_role="writer")
        self.addCleanup(self.cluster.stop)
        self.file = os.path.join(self.cluster.folder, "new", "accounts.yml")

    def accounts(self):
        return self.cluster.json("account", "list")["accounts"]

    def test_accounts_are_added_changed_and_removed(self):
        c = self.cluster
        self.assertEqual(self.accounts(), [])
        made = c.json("account", "add", "anna", "--role", "agent", "--generate", "--fields", "city, tag:618 大促")
        self.assertRegex(made["password"], r"^(\w{5}-){3}\w{5}$")
        self.assertEqual(os.stat(self.file).st_mode & 0o777, 0o600)
        with open(self.file, encoding="utf-8") as f:
            self.assertNotIn(made["password"], f.read())
        c.ctl("account", "set", "anna", "--role", "analyst", "--write", "")
        anna = {"name": "anna", "role": "analyst", "has_password": True}
        self.assertEqual(self.accounts(), [{**anna, "fields": ["city", "tag:618 大促"], "write": []}])
        c.ctl("account", "set", "anna", "--unrestricted", "--mask", "phone")
        for hint, status, data, *args in [
                ("there already", 1, "", "add", "Anna", "--role", "admin", "--no-password"),
                ("10 characters", 1, "short\n", "password", "anna", "--password-stdin"),
                ("256 bytes", 1, "x" * 300, "password", "anna", "--password-stdin"),
                ("no terminal", 1, "", "password", "anna"),
                ("usage", 2, "", "password", "anna", "in an argument"),
                ("usage", 2, "", "password", "anna", "--generate", "--mask", "city"),
                ("agent|analyst|admin", 2, "", "add", "bo", "--role", "boss"),
                ("a name has", 2, "", "add", "张伟", "--role", "agent"),
                ("phoen", 2, "", "set", "anna", "--mask", "phoen"),
                ("no account bo", 1, "", "remove", "bo")]:
            out = c.ctl("account", *args, data=data, check=False)
            self.assertIn(hint, out.stderr)
            self.assertEqual(out.returncode, status, args)
        self.assertEqual(self.accounts(), [{**anna, "mask": ["phone"]}])
        adds = [subprocess.Popen([f"{BIN}/oneidctl", "-c", c.file, "account", "add", f"u{i}", "--role", "agent",
                                  "--no-password"], stdout=subprocess.DEVNULL) for i in range(5)]
        self.assertEqual([add.wait(WAIT_S) for add in adds], [0] * 5)
        c.ctl("account", "remove", "anna")
        self.assertEqual([a["name"] for a in self.accounts()], [f"u{i}" for i in range(5)])

    def type_in(self, *answers):
        """The exit status, and all that the terminal has shown."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        with subprocess.Popen([f"{BIN}/oneidctl", "-c", self.cluster.file, "account", "add", "bo", "--role", "agent"],
                              stdin=theirs, stdout=theirs, stderr=theirs) as process:
            shown = b""
            try:
                for prompt, answer in zip((b"Password: ", b"Once more: "), answers):
                    while prompt not in shown:
                        self.assertTrue(select.select([ours], [], [], WAIT_S)[0], shown)
                        shown += os.read(ours, 1000)
                    os.write(ours, answer.encode())
                process.wait(WAIT_S)
            finally:
                process.kill()
        self.assertTrue(termios.tcgetattr(theirs)[3] & termios.ECHO)
        return process.returncode, (shown + os.read(ours, 1000)).decode()

    def test_a_terminal_asks_twice_without_echo(self):
        self.assertEqual(self.type_in("half\x03")[0], 1)
        self.assertEqual(self.type_in("long enough 1\n", "long enough 2\n")[0], 1)
        status, shown = self.type_in("long enough\n", "long enough\n")
        self.assertEqual((status, "enough" in shown, len(self.accounts())), (0, False, 1))

    def test_the_cluster_file_and_the_key_of_a_console(self):
        c = self.cluster
        self.assertIn("gateway-1 has a console", c.ctl("key", "check").stderr)
        os.remove(os.path.join(c.folder, "keys", "allowed"))
        c.ctl("keygen", "--all")
        self.assertRegex(c.ctl("key", "list").stdout, r"gateway-1 +admin")
        with open(c.file, encoding="utf-8") as f:
            text = f.read()
        for old, new, hint in [
                ("console: true", "console: {user_header: X-User}", "'proxies'"),
                ("console: true", "console: {user_header: X-User, proxies: [0.0.0.0/0]}", "any account"),
                ("console: true", "console: {user_header: 'X User', proxies: [127.0.0.1]}", "name of a header"),
                ("./sources.yml", f"[{{name: account--a, key_sha256: '{'0' * 64}', may: [read]}}]", "another name"),
                ("accounts: ./new/accounts.yml", "", "add the line")]:
            with open(c.file, "w", encoding="utf-8") as f:
                f.write(text.replace(old, new))
            self.assertIn(hint, c.ctl("account", "list", check=False).stderr)
