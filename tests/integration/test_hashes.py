"""Identities that are hashes of the phone, declared on a running cluster with the shipped schema."""
import concurrent.futures
import hashlib
import json
import os
import re
import unittest

import test_public
from harness import ClusterTest
from test_people import CASES, SHIPPED, People

KEY = "abc123"
CUSTOMER = "{name: customer, limit: 5}"


def md5(text):
    return hashlib.md5(text.encode()).hexdigest()


def mixed(phone):
    return md5(md5(f"tmall{phone}{KEY}"))


class Hashes(People, ClusterTest):
    options = {"nodes": 1, "shards": 3, "routers": 2, "schema": SHIPPED, "secure": True}

    def write_key(self, key):
        path = os.path.join(self.cluster.folder, "keys", "customer.secret")
        with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="ascii") as f:
            f.write(key + "\n")
        return path

    def edit(self, was, now):
        with open(self.cluster.file, encoding="utf-8") as f:
            text = f.read()
        self.assertIn(was, text)
        with open(self.cluster.file, "w", encoding="utf-8") as f:
            f.write(text.replace(was, now))

    def declare(self):
        """Returns the key's check."""
        check = self.cluster.ctl("hash", "key-check", self.write_key(KEY)).stdout.strip()
        recipe = "md5(md5('tmall' + national + key))"
        self.edit(CUSTOMER, f'{{name: customer, hash: {{of: phone, recipe: "{recipe}", key_check: {check}}}}}')
        return check

    def apply(self):
        return self.cluster.ctl("schema", "apply", "--yes").stdout

    @staticmethod
    def lines(phone):
        """A member of the brand, and an order at Tmall."""
        return [{"message_id": f"1-{phone}", "ids": {"phone": phone}, "add": {"points": 900}},
                {"message_id": f"2-{phone}", "source": "tmall", "event": {"name": "order", "amount": 120},
                 "ids": {"tmall": f"ouid-{phone}", "customer": mixed(phone)}}]

    def assert_met(self, phone):
        p = self.get(f"phone:{phone}")
        self.assertEqual(p["identities"],
                         {"phone": [f"+86{phone}"], "tmall": [f"ouid-{phone}"], "customer": [mixed(phone)]})
        self.assertEqual((p["counters"]["points"], p["metrics"]["order"]["count"]), (900 + 120, 1))

    def test_the_life_of_a_phone(self):
        c = self.cluster
        old = [f"139001{i:05}" for i in range(1100)]  # more than a page
        c.events([self.lines(phone)[0] for phone in old] + [self.lines(phone)[1] for phone in old[:50]])
        self.assertEqual(c.count("true"), 1150)
        self.declare()
        self.assertEqual(c.json("hash", "show", "phone:+86 139 0018 0001"), {"customer": mixed("13900180001")})
        self.assertIn("hashed 1100 values of 1100 people; refused links: 0", self.apply())
        self.assertEqual((c.count("true"), c.count("has(phone) and has(customer)")), (1100, 1100))
        self.assert_met(old[0])
        page = c.json("list", "has(phone)", "--limit", "1000")
        self.assertEqual(c.json("hash", "link", "--cursor", page["cursor"])["people"], 1100 - len(page["members"]))

        racing = [self.lines(f"139003{i:05}") for i in range(200)]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda k: c.events([pair[k] for pair in racing], router=k + 1), (0, 1)))
        self.assertEqual((c.count("true"), c.count("points = 1020 and has(tmall)")), (1300, 250))

        a, b, waiting = "13900280001", "13900280002", "13900280003"
        for line in self.lines(a) + self.lines(b)[::-1] + self.lines(waiting)[1:]:
            c.events([line])
        self.assert_met(a)
        self.assert_met(b)
        self.assertEqual(self.get(f"customer:{mixed(a).upper()}"), self.get(f"phone:{a}"))
        self.assertIn("a value and its hash", c.ctl("why", f"phone:{a}", f"tmall:ouid-{a}").stdout)
        self.assertEqual([e.get("hash") for e in c.json("why", f"phone:{a}", f"tmall:ouid-{a}")["path"]], [True, None])

        self.send("new", member="new")
        c.ctl("free", f"phone:{a}", "--to", "member:new", "--yes")
        c.events(self.lines(a))
        self.assertEqual((self.points(f"tmall:ouid-{a}"), self.points("member:new")), (900 + 120, 0))
        self.assertEqual(self.get("member:new")["identities"]["customer"], [mixed(a)])

        c.ctl("unlink", f"phone:{b}", f"tmall:ouid-{b}", "--yes")
        c.events(self.lines(b))
        self.assertEqual(self.get(f"tmall:ouid-{b}")["identities"], {"tmall": [f"ouid-{b}"]})

        c.ctl("erase", f"phone:{old[1]}", "--yes")
        self.assertIn("was erased", c.events(self.lines(old[1]), check=False).stderr)
        self.is_nobody(f"customer:{mixed(old[1])}")
        self.assertIn("erased before", c.ctl("erase", f"phone:{old[1]}", "--yes").stderr)

        self.fails(f"'oneidctl erase {self.get(f'phone:{waiting}')['one_id']}'", "erase", f"phone:{waiting}", "--yes")
        c.ctl("free", f"phone:{waiting}", "--yes")
        self.is_nobody(f"customer:{mixed(waiting)}")

    def test_a_wrong_key_is_refused(self):
        c = self.cluster
        check = self.declare()
        self.write_key("abc124")
        self.fails("another key than the schema's key_check", "schema", "apply", "--yes")
        self.write_key(KEY)
        self.apply()

        self.write_key("abc124")
        c.terminate("router-2")
        c.start_router(2)
        c.wait_serving()
        out = c.ctl("get", "phone:13900180001", "--deadline", "500", router=2, check=False)
        self.assertIn("lacks the right key for the hash 'customer'", out.stderr)
        out = c.events(self.lines("13900180001"), deadline=("--deadline", "500"), router=2, check=False)
        self.assertEqual((out.returncode, c.count("true")), (1, 0))
        c.events([{"ids": {"member": "m"}}], router=2)
        self.fails("router 2: the router lacks the right key", "hash", "link", "--router", c.router_ends[0])
        self.assertIn("hash_key_unusable", c.log("router-2"))

        self.write_key(KEY)
        c.events(self.lines("13900180001"), router=2)
        self.assert_met("13900180001")
        self.assertEqual(c.json("hash", "link"), {"people": 1, "values": 1, "refused": 0})
        self.assertNotRegex(c.ctl("schema", "show").stdout + "".join(map(c.log, c.logs)), r"\babc12[34]\b")

        other = c.ctl("hash", "key-check", self.write_key("abc124")).stdout.strip()
        self.edit(check, other)
        self.assertIn("its hash or key cannot change", c.ctl("schema", "apply", "--yes", check=False).stdout)
        self.edit(other, check)

    def test_tmall_mixed_phone(self):
        """The file's hash is of an unknown key, so it is replaced."""
        with open(os.path.join(CASES, "18-tmall-mixed-phone.jsonl"), encoding="utf-8") as f:
            text = re.sub("[0-9a-f]{32}", mixed("13900180001"), f.read())
        self.declare()
        self.apply()
        self.cluster.events([json.loads(line) for line in text.splitlines()])
        self.assertEqual((self.points("tmall:ouid-c18"), self.cluster.count("true")), (900 + 120, 1))


class Sources(test_public.SourceTest):
    sources = {**test_public.SOURCES, "desk": ("key-of-the-desk", "write, read", None, "mask: [phone]"),
               "till": ("key-of-the-till", "write, read", None, "mask: [phone], write: [phone]"),
               "shop": ("key-of-the-shop", "write", None, "mask: [phone], write: [customer]")}
    write_key, edit, declare, apply = Hashes.write_key, Hashes.edit, Hashes.declare, Hashes.apply

    def post(self, key, **ids):
        return self.cluster.http("POST", "/v1/events", json.dumps({"message_id": "m", "ids": ids}), key=key)

    def test_sources_and_hashes(self):
        c, phone, hashed = self.cluster, test_public.PHONE, mixed(test_public.PHONE)
        self.declare()
        self.edit("  - {name: customer,", "  - {name: anon_md5, hash: {of: anon, recipe: md5(value)}}\n"
                                          "  - {name: customer,")
        self.apply()
        self.send({"ids": {"phone": phone}, "counters": {"points": 500}}, key=test_public.KEY)
        before = self.get(f"phone:{phone}")

        known, unknown = (self.send({"ids": {"anon": "a", "customer": h}, "event": "view"}) for h in (hashed, md5("x")))
        self.assertEqual((known, self.get(f"phone:{phone}")), (unknown, before))
        self.send({"ids": {"anon": "a"}, "traits": {"city": "上海"}})  # its hash does not make it a known person's
        self.send({"ids": {"anon": "a", "customer": hashed, "user": "u"},
                   "oneid_token": test_public.sign({"sub": "u", "ids": {"customer": hashed.upper()}})})
        self.assertEqual(c.count("city = 上海 and points = 500 and has(anon) and has(user)"), 1)

        seen = self.read(f"/v1/profiles/customer:{hashed}", key="key-of-the-desk")
        self.assertEqual(sorted(seen.json["identities"]), ["anon", "anon_md5", "user"])
        self.assertEqual(self.post("key-of-the-desk", member="M", customer=hashed).json["accepted"], 0)
        self.assertIsNone(self.get("member:M"))
        self.assertEqual(self.post("key-of-the-till", phone="13900010002").json["accepted"], 1)
        self.assertEqual(self.post("key-of-the-shop", customer=mixed("13900010003")).json["accepted"], 1)
        self.assertEqual(c.count("has(customer)"), 3)

        os.remove(self.write_key(KEY))
        c.terminate("router-1")
        c.start_router(1)
        c.wait_serving()
        answer = self.post(test_public.KEY, phone="13900010004")
        self.assertEqual(answer.status, 503)
        self.assertIn("give it customer.secret", answer.json["error"]["message"])
        self.write_key(KEY)
        self.assertEqual(self.post(test_public.KEY, phone="13900010004").json["accepted"], 1)


if __name__ == "__main__":
    unittest.main()
