"""An export with a trap comes in right, or stops and names its cause. Once that is settled,
it comes in right.

ONEID_LAYOUTS=1 prints each layout's verdict, and ONEID_LAYOUTS=NAME,NAME also the output of these imports.
"""
import datetime
import json
import os
import re
import unittest

from harness import PATIENT, Cluster
from import_layouts import PLAIN_LAYOUTS
from import_layouts_cells import CELL_LAYOUTS
from import_layouts_rows import ROW_LAYOUTS
from test_sdks import shipped_schema

ACCOUNTS = ("member", "user", "customer", "openid")
SHANGHAI = datetime.timezone(datetime.timedelta(hours=8))
GOOD = ("right", "stopped", "rows refused")


def facts_of(profile, truth):
    """The facts of a profile that `truth` speaks of."""
    order = profile.get("metrics", {}).get("order", {})
    last = order.get("last")
    facts = {"orders": order.get("count", 0), "money": round(order.get("sums", {}).get("amount", 0), 2),
             "points": profile.get("counters", {}).get("points", 0), "tags": sorted(profile.get("tags", [])),
             "traits": {name: profile.get("traits", {}).get(name) for name in truth.get("traits", ())},
             "last": last and f"{datetime.datetime.fromtimestamp(last / 1000, SHANGHAI):%Y-%m-%d %H:%M:%S}"}
    return {name: facts[name] for name in truth}


def stop_text(out):
    """The mapping and the report list every column, so only standard error and a stop's own lines can name a cause."""
    stop = re.search(r"^\W*stop.*", out.stdout, re.IGNORECASE | re.MULTILINE | re.DOTALL)
    return out.stderr + (stop[0] if stop else "")


def names_cause(layout, text):
    return any(cause in text for cause in layout.causes)


class LayoutsTest(unittest.TestCase):
    """The layouts share a cluster, and each has its own people."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=2, schema=shipped_schema()).start()
        cls.addClassCleanup(cls.cluster.stop)

    def counts(self):
        stats = self.cluster.stats()
        return {name: stats[name] for name in ("profiles", "identities", "events", "duplicates")}

    def profiles(self, keys):
        """The profile of each key, or an empty one."""
        asked = [(key, name) for key in keys
                 for name in ([ns + key[1:] for ns in ACCOUNTS] if key.startswith("*") else [key])]
        names = "".join(f"{name}\n" for _, name in asked)
        out = self.cluster.ctl("get", "-", "--json", *PATIENT, data=names, check=False)
        answers = zip(asked, map(json.loads, out.stdout.splitlines()), strict=True)
        return {key: {} for key in keys} | {key: answer for (key, _), answer in answers if "error" not in answer}

    def differences(self, layout, new_profiles):
        """What differs from the truth, by identity. The key None stands for false and merged people."""
        profiles, wrong = self.profiles(layout.people), {}
        for key, truth in layout.people.items():
            if (facts := facts_of(profiles[key], truth)) != truth or not profiles[key]:
                wrong[key] = f"{key} has {facts if profiles[key] else 'no profile'}, not {truth}"
        found = [profile["one_id"] for profile in profiles.values() if profile]
        if len(set(found)) != len(found) or new_profiles != len(found):
            wrong[None] = f"{len(found)} people are {len(set(found))} profiles; the cluster gained {new_profiles}"
        return wrong

    def run_import(self, layout, *how):
        """Returns the command's result, and the reason for each refused line."""
        path = os.path.join(self.cluster.folder, f"export{layout.serial}.{'xlsx' if layout.form == 'xlsx' else 'csv'}")
        with open(path, "wb") as f:
            f.write(layout.data())
        out = self.cluster.ctl("import", path, *how, *PATIENT, check=False)
        refusals = re.findall(r"^line (\d+)(?::\d+)?: (.*)", out.stderr, re.MULTILINE)
        return out, {int(line): why for line, why in refusals}

    def judge(self, layout, profiles, *how):
        """Imports a layout. `profiles`: how many the cluster had without its people.

        Returns the verdict, its evidence, and the command's result.
        """
        before = self.counts()
        out, refused = self.run_import(layout, *how)
        after = self.counts()
        self.assertIn(out.returncode, (0, 1), out.stderr)
        if out.returncode == 1 and after == before:
            why = " ".join(stop_text(out).split())[:200]
            if not layout.causes:
                return "needless question", why, out
            return "stopped" if names_cause(layout, stop_text(out)) else "stopped without its cause", why, out

        wrong = self.differences(layout, after["profiles"] - profiles)
        if not wrong and (out.returncode == 0 or refused and not refused.keys() & layout.owners.keys()):
            return "right", f"{len(refused)} rows of nobody were refused" if refused else "", out
        evidence = f"exit {out.returncode}; " + "; ".join(list(wrong.values())[-2:] or refused.values())
        # A refusal excuses only the person of its row.
        reasons = [(layout.owners[line], why) for line, why in refused.items() if line in layout.owners]
        told = {key for key, why in reasons if names_cause(layout, why)}
        if told and wrong.keys() <= told:
            return "rows refused", evidence, out
        if reasons and wrong.keys() <= {key for key, _ in reasons}:
            return "refused without its cause", evidence, out
        return "SILENTLY WRONG", evidence, out

    def settle(self, layout, profiles, guessed):
        """Adds the right lines to the guessed mapping, as a user would. The file must then come in right."""
        with open(guessed, "r+", encoding="utf-8") as f:
            has_event = "\nevent: order\n" in f.read()
            f.write((layout.settle.removeprefix("event: order\n") if has_event else layout.settle) + "\n")
        verdict, evidence, out = self.judge(layout, profiles, "--map", guessed)
        self.assertEqual(verdict, "right", f"{evidence}\n{out.stdout}{out.stderr}")

    def test_each_comes_in_right_or_names_its_cause(self):
        shown = os.environ.get("ONEID_LAYOUTS", "")
        for layout in PLAIN_LAYOUTS + ROW_LAYOUTS + CELL_LAYOUTS:
            with self.subTest(layout.name):
                guessed = os.path.join(self.cluster.folder, f"{layout.name}.yml")
                profiles = self.counts()["profiles"]
                if layout.before:
                    self.cluster.events({"message_id": f"{layout.name}-{i}", **event}
                                        for i, event in enumerate(layout.before))
                verdict, evidence, out = self.judge(layout, profiles, "--guess", "--yes", "--out", guessed)
                if shown:
                    print(f"{layout.name:36} {verdict:26} {evidence}")
                if layout.name in shown.split(","):
                    print(out.stdout + out.stderr)
                self.assertIn(verdict, GOOD, f"{evidence}\n{out.stdout}{out.stderr}")
                if verdict == "stopped" and layout.settle:
                    self.settle(layout, profiles, guessed)
