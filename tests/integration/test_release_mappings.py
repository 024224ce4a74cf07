"""A mapping that an earlier release has guessed still reads its table in the same way.

From release 0.5 on, today's guess must also be that release's. tests/releases/freeze_mappings describes the files,
and corrected_readings.py lists each deliberate difference.
"""
import json
import pathlib
import shutil
import sys
import tempfile
import unittest

from marks import unsanitized
from released import ROOT
from test_releases import SINCE_04, SINCE_05, needs_clock

sys.path.append(str(ROOT / "tests/releases"))
import answers  # noqa: E402
import corrected_readings  # noqa: E402
import mappings  # noqa: E402
from pinned import HERE  # noqa: E402


@unsanitized
@needs_clock
class SavedMappingsTest(unittest.TestCase):
    def expect(self, release, folder, group):
        self.assertTrue(group["readings"])
        with mappings.cluster(group["at"], group["schema"]) as c:
            c.start()
            for saved in group["readings"]:
                with self.subTest(release=release, mapping=saved["mapping"]):
                    reading = mappings.reading(c, folder / saved["table"], folder / saved["mapping"])
                    corrected_readings.correct(release, saved["mapping"], saved["reading"])
                    self.assertEqual(list(answers.differences(saved["reading"], reading)), [])

    def test_each_reads_its_table_as_its_release_did(self):
        for release in SINCE_04:
            folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-it-")))
            shutil.unpack_archive(HERE / release / "mappings.tar.xz", folder)
            for group in json.loads((folder / "readings.json").read_text("utf-8")):
                self.expect(release, folder, group)


@unsanitized
class GuessComparisonTest(unittest.TestCase):
    def test_only_comments_may_change(self):
        frozen = 'columns:\n  "Order #1 # a": field order_no  # the key\n  Zone: skip\n'
        self.assertEqual(mappings.guess_changes((0, frozen), (0, "# note\n" + frozen.replace("the key", "a key"))), [])
        self.assertEqual(mappings.guess_changes((0, frozen), (1, frozen.replace("skip", "trait city  # new"))),
                         ["- exit status 0", "+ exit status 1", "- Zone: skip", "+ Zone: trait city"])
        self.assertEqual(len(mappings.guess_changes((0, frozen), (0, frozen.replace("order_no", "shop")))), 2)


@unsanitized
@needs_clock
class GuessesTest(unittest.TestCase):
    maxDiff = None

    def changes(self, folder, group):
        self.assertTrue(group["guesses"])
        with mappings.cluster(group["at"], group["schema"]) as c:
            c.start()
            for saved in group["guesses"]:
                table = folder / saved["table"]
                text = (folder / saved["mapping"]).read_text("utf-8") if saved["mapping"] else ""
                if lines := mappings.guess_changes((saved["status"], text), mappings.guess(c, table)):
                    yield f"{group['name']}/{table.name}", lines

    def test_each_table_is_guessed_as_its_release_did(self):
        for release in SINCE_05:
            folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-it-")))
            shutil.unpack_archive(HERE / release / "mappings.tar.xz", folder)
            groups = json.loads((folder / "readings.json").read_text("utf-8"))
            self.assertEqual(dict(change for group in groups for change in self.changes(folder, group)),
                             corrected_readings.CORRECTED_GUESSES.get(release, {}),
                             f"A script that guesses would read these tables differently from release {release}. "
                             "Mend the guess. List only a plainly wrong reading in corrected_readings.py")
