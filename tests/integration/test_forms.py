"""Every form of the console that changes something is sent twice, by the plays of forms.py."""
import pathlib
import re
import unittest

import test_forms_data
import test_forms_marketing
import test_forms_people
import test_forms_settings
from forms import FormsTest

SOURCE = pathlib.Path(__file__).resolve().parents[2] / "gateway/console/src"
MODULES = test_forms_data, test_forms_marketing, test_forms_people, test_forms_settings


class CompletenessTest(unittest.TestCase):
    def test_each_action_is_played_or_changes_nothing(self):
        found = []
        for file in sorted(SOURCE.rglob("*.ts*")):
            for line in re.findall(r"^.*(?<!function )\buseAction[(<].*", file.read_text(), re.M):
                variable = re.match(r"\s*const (\w+) = ", line)
                self.assertTrue(variable, f"{file}: give this action a name: {line}")
                found.append(f"{file.relative_to(SOURCE)}:{variable[1]}")
        played = {action for test in FormsTest.__subclasses__() for form in test.forms for action in form.actions}
        exempt = {action for module in MODULES for action in module.CHANGES_NOTHING}
        self.assertEqual(sorted(set(found)), sorted(played | exempt), "add the form to a file test_forms_*.py")
        self.assertEqual(played & exempt, set())
