"""export --out with --cursor continues a file."""
import pathlib
import resource
import signal
import subprocess
import unittest

from harness import BIN, SharedClusterTest


class ExportCursorTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 2}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.events([{"ids": {"member": f"m{i}"}, "traits": {"city": "上海"}} for i in range(30)])

    def test_export_with_a_cursor_appends_whole_pages_to_its_file(self):
        c, path = self.cluster, pathlib.Path(self.cluster.folder, "out.csv")
        export = ["export", "city = 上海", "--fields", "city", "--format", "csv"]
        c.ctl(*export, "--out", str(path))
        whole = path.read_bytes()
        path.unlink()
        export += ["--out", str(path), "--cursor"]

        def with_too_little_room():
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (len(whole) - 3,) * 2)

        full = subprocess.run([f"{BIN}/oneidctl", "-c", c.file, *export, ""], preexec_fn=with_too_little_room,
                              capture_output=True, text=True)
        self.assertEqual(full.returncode, 1)
        self.assertIn("cannot be written", full.stderr)
        self.assertTrue(path.read_bytes().endswith(b"\n"))
        path.chmod(0o644)
        c.ctl(*export, full.stderr.split("go on with --cursor ")[1].strip())
        self.assertEqual(path.read_bytes(), whole)
        self.assertEqual(path.stat().st_mode & 0o777, 0o600)


if __name__ == "__main__":
    unittest.main(verbosity=2)
