"""An old list says yes with a number that its member has given up (docs/reference/consent.md#statements)."""
import itertools
import json
import pathlib

from harness import PATIENT, SharedClusterTest

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: customer, limit: 5}
  - {name: phone, limit: 1, over_limit: newest, normalize: phone}
  - {name: email, limit: 5}
consents: {marketing: [sms]}
"""
LIST = "source: crm\ncolumns: {m: id member, c: id customer, p: id phone, e: id email, sms: consent marketing.sms}"
PHONES = (str(n) for n in itertools.count(13900160001))
PEOPLE = 8  # on both shards


class FormerNumbersTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 2, "schema": SCHEMA}

    def leavers(self):
        """Members say no, and then change their phones. Returns the old ones, which also name the members."""
        old = list(itertools.islice(PHONES, PEOPLE))
        self.cluster.events([{"message_id": f"no{p}", "ids": {"member": p, "phone": p},
                              "consent": {"marketing.sms": False}} for p in old])
        self.cluster.events([{"message_id": f"new{p}", "ids": {"member": p, "phone": next(PHONES)}} for p in old])
        return old

    def load(self, form, phones):
        """Imports one row for each phone. Returns the number of doubted rows, and the summary."""
        file, mapping = (pathlib.Path(self.cluster.folder, name) for name in ("list.csv", "list.yml"))
        file.write_text("m,c,p,e,sms\n" + "".join(form.format(p=p) + "\n" for p in phones), "utf-8")
        mapping.write_text(LIST, "utf-8")
        summary = self.cluster.json("import", str(file), "--map", str(mapping), *PATIENT)
        self.assertEqual(summary["rejected"], 0)
        return len(summary.get("doubts", {}).get("former_number", {}).get("first", ())), summary

    def test_the_yes_of_an_old_list_is_named_and_can_be_undone(self):
        c = self.cluster
        for form in (",,{p},,yes", ",,{p},{p}@example.com,yes", ",c{p},{p},,yes"):
            with self.subTest(form):
                old, before = self.leavers(), c.count("consent(marketing.sms)")
                doubted, summary = self.load(form, [*old, next(PHONES)])
                self.assertEqual(doubted, PEOPLE)
                c.ctl("import", "undo", summary["import"]["id"], "--yes", *PATIENT)
                self.assertEqual(c.count("consent(marketing.sms)"), before)
                self.assertEqual(self.load(form, old)[0], PEOPLE)
        self.assertIn("another person had before", json.dumps(c.json("ignored", *PATIENT)))

    def test_a_person_whom_an_earlier_row_has_made_is_named_too(self):
        old = self.leavers()
        self.assertEqual([self.load(form, old)[0] for form in (",,{p},,", ",,{p},,yes")], [0, PEOPLE])

    def test_a_no_and_the_members_own_row_are_not_named(self):
        self.assertEqual([self.load(form, self.leavers())[0] for form in (",,{p},,no", "{p},,{p},,yes")], [0, 0])

    def test_a_first_number_is_not_named(self):
        known = list(itertools.islice(PHONES, PEOPLE))
        self.load(",,{p},,", known)
        undone = list(itertools.islice(PHONES, PEOPLE))
        self.cluster.ctl("import", "undo", self.load(",,{p},,yes", undone)[1]["import"]["id"], "--yes", *PATIENT)
        self.assertEqual(self.load("{p},c{p},{p},,yes", [*known, *undone, *itertools.islice(PHONES, PEOPLE)])[0], 0)
