"""A mapping that an earlier release has guessed still reads its table in the same way.

tests/releases/freeze_mappings describes the files, and corrected_readings.py lists each deliberate difference.
"""
import json
import pathlib
import shutil
import sys
import tempfile
import unittest

from marks import unsanitized
from released import ROOT
from test_releases import SINCE_04, SINCE_06, needs_clock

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
                    recorded = saved["reading"]
                    corrected_readings.set_notes_apart(recorded, reading)
                    if release not in SINCE_06:  # its offers were recorded
                        recorded = answers.masked(recorded, ["choices"])
                    self.assertEqual(list(answers.differences(recorded, reading)), [])

    def test_each_reads_its_table_as_its_release_did(self):
        for release in SINCE_04:
            folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-it-")))
            shutil.unpack_archive(HERE / release / "mappings.tar.xz", folder)
            for group in json.loads((folder / "readings.json").read_text("utf-8")):
                self.expect(release, folder, group)
