"""A mapping that an earlier release has guessed still reads its table in the same way.

Today's guess may differ. tests/releases/freeze_mappings describes the files.
"""
import json
import pathlib
import shutil
import sys
import tempfile
import unittest

from marks import unsanitized
from released import ROOT
from test_releases import SINCE_04, needs_clock

sys.path.append(str(ROOT / "tests/releases"))
import answers  # noqa: E402
import mappings  # noqa: E402
from pinned import HERE  # noqa: E402

# Release 0.4 also stopped this file at its footer, and at a cancelled order. These are the values of its other stops.
FEWER_STOPS = {("0.4", "shipped/case-exports-wangdiantong.csv.yml"): ["待审核", "退款成功"]}


def stops_of(reading):
    return ((reading["out"] or {}).get("reconciliation") or {}).get("stops", [])


def with_named_choices(reading):
    """Each choice of a stop must stay. Their order may change, and others may join them."""
    for stop in stops_of(reading):
        stop["choices"] = {choice["yaml"]: choice for choice in stop["choices"]}
    return reading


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
                    if left := FEWER_STOPS.get((release, saved["mapping"])):
                        self.assertEqual((reading["status"], [stop["value"] for stop in stops_of(reading)]), (1, left))
                        continue
                    pair = map(with_named_choices, (saved["reading"], reading))
                    self.assertEqual(list(answers.differences(*pair)), [])

    def test_each_reads_its_table_as_its_release_did(self):
        for release in SINCE_04:
            folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-it-")))
            shutil.unpack_archive(HERE / release / "mappings.tar.xz", folder)
            for group in json.loads((folder / "readings.json").read_text("utf-8")):
                self.expect(release, folder, group)
