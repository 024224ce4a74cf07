"""An old list says yes with a number that its member has given up (docs/reference/consent.md#statements)."""
import datetime
import itertools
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
        """Imports one row for each phone. Returns the number of refused rows, and the summary."""
        file, mapping = (pathlib.Path(self.cluster.folder, name) for name in ("list.csv", "list.yml"))
        file.write_text("m,c,p,e,sms\n" + "".join(form.format(p=p) + "\n" for p in phones), "utf-8")
        mapping.write_text(LIST, "utf-8")
        rejects = pathlib.Path(self.cluster.folder, "rejects")
        rejects.unlink(missing_ok=True)
        summary = self.cluster.json("import", str(file), "--map", str(mapping), "--rejects", str(rejects), *PATIENT,
                                    check=False)
        if summary["rejected"]:
            self.assertIn("a yes for it needs its date", rejects.read_text("utf-8"))
        return summary["rejected"], summary

    def test_the_yes_of_an_old_list_is_refused(self):
        c = self.cluster
        for form in (",,{p},,yes", ",,{p},{p}@example.com,yes", ",c{p},{p},,yes"):
            with self.subTest(form):
                old, before = self.leavers(), c.count("consent(marketing.sms)")
                self.assertEqual(self.load(form, [*old, next(PHONES)])[0], PEOPLE)
                self.assertEqual(self.load(form, old)[0], PEOPLE)
                self.assertEqual(c.count("consent(marketing.sms)"), before + 1)

    def test_a_dated_yes_of_the_next_owner_holds(self):
        old, before = self.leavers(), self.cluster.count("consent(marketing.sms)")
        yes = {"marketing.sms": {"given": True, "at": str(datetime.date.today() - datetime.timedelta(2))}}
        self.cluster.events([{"message_id": f"yes{p}", "ids": {"phone": p}, "consent": yes} for p in old])
        self.assertEqual(self.load(",,{p},,yes", old)[0], 0)
        self.assertEqual(self.cluster.count("consent(marketing.sms)"), before + PEOPLE)

    def test_a_person_whom_an_earlier_row_has_made_is_refused_too(self):
        old = self.leavers()
        self.assertEqual([self.load(form, old)[0] for form in (",,{p},,", ",,{p},,yes")], [0, PEOPLE])

    def test_a_no_and_the_members_own_row_are_not_refused(self):
        self.assertEqual([self.load(form, self.leavers())[0] for form in (",,{p},,no", "{p},,{p},,yes")], [0, 0])

    def test_a_first_number_is_not_refused(self):
        known = list(itertools.islice(PHONES, PEOPLE))
        self.load(",,{p},,", known)
        undone = list(itertools.islice(PHONES, PEOPLE))
        self.cluster.ctl("import", "undo", self.load(",,{p},,yes", undone)[1]["import"]["id"], "--yes", *PATIENT)
        self.assertEqual(self.load("{p},c{p},{p},,yes", [*known, *undone, *itertools.islice(PHONES, PEOPLE)])[0], 0)
