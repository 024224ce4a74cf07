"""The interface of liboneid only grows, and the check notices when it does not."""
import unittest

import abi
from marks import unsanitized


@unsanitized
class AbiTest(unittest.TestCase):
    def test_the_headers_keep_the_baseline(self):
        old, new = abi.BASELINE.read_text(), abi.declarations()
        report = abi.breaks(old, new)
        self.assertFalse(report, report)
        self.assertTrue(old == new, "the change is compatible; protect it with: tests/integration/abi.py renew")

    def test_additions_pass(self):
        old = abi.declarations()
        new = abi.grown(old).replace("ONEID_LIST }", "ONEID_LIST, ONEID_MAP }") + "void oneid_more(void);"
        self.assertEqual(abi.breaks(old, new), "")

    def test_breaks_are_caught_also_beside_additions(self):
        old = abi.declarations()
        for before, after, named in (
                ("*traits, *counters;", "*counters, *traits;", "traits.* offset changed"),
                ("bool stale_ok;", "bool stale_ok; void *inserted;", "key_file.* offset changed"),
                ("size_t n_list;", "size_t n_list, frozen;", "frozen"),
                ("void oneid_wake(struct oneid_client *c);", "", r"\[D\].*oneid_wake"),
                ("int timeout_ms)", "int64_t timeout_ms)", "oneid_poll"),
                ("double real;", "int64_t real;", "double real"),
                ("ONEID_ERR_NOMEM,", "ONEID_ERR_NEW, ONEID_ERR_NOMEM,", "ONEID_ERR_NOMEM")):
            with self.subTest(before):
                self.assertRegex(abi.breaks(old, abi.grown(old.replace(before, after))), named)

    def test_a_field_in_the_padding_of_a_sized_struct_is_caught(self):
        old = "struct oneid_x { size_t size; bool a; };"
        self.assertIn("hidden", abi.breaks(old, old.replace("bool a;", "bool a, hidden;")))
