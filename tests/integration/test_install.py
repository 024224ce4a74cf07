"""oneid outside its checkout: `cmake --install`, FetchContent, and the Debian packages."""
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from abi import ROOT
from harness import Cluster
from marks import heavy, long_form, unsanitized
from outsider import BUILD, PYTHON, setting

COMPONENTS = {"servers": "oneid-servers", "tools": "oneid-tools", "library": "liboneid0.2", "headers": "liboneid-dev",
              "feed": "oneid-feed"}
SERVERS = ["oneid-node", "oneid-router", "oneid-gateway"]
FEED_LIBRARIES = ["RDKAFKA", "MARIADB", "PQ"]


def run(*command, **options):
    out = subprocess.run(command, capture_output=True, text=True, **options)
    if out.returncode != 0:
        raise AssertionError(f"{command} ended with {out.returncode}\n{out.stdout[-4000:]}{out.stderr[-4000:]}")
    return out.stdout


def files_of(folder):
    return {str(path.relative_to(folder)) for path in folder.rglob("*") if not path.is_dir()}


class FolderTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-install-")))

    def consumer(self, source):
        """Configures a project that has tests of its own, where pkg-config knows none of the servers' libraries."""
        (self.folder / "app.c").write_text(
            "#include <oneid/oneid.h>\n#include <stdio.h>\nint main(void) { puts(oneid_version()); }\n")
        (self.folder / "CMakeLists.txt").write_text(f"""
            cmake_minimum_required(VERSION 3.25)
            project(app C)
            include(CTest)
            include(FetchContent)
            FetchContent_Declare(oneid {source})
            FetchContent_MakeAvailable(oneid)
            add_executable(app app.c)
            target_link_libraries(app PRIVATE oneid::oneid)
            """)
        (self.folder / "pc").mkdir()
        for name in "libxxhash", "yaml-0.1", "libsodium", "libprotobuf-c":
            shutil.copy(f"{run('pkg-config', '--variable=pcfiledir', name).strip()}/{name}.pc", self.folder / "pc")
        run("cmake", "-G", "Ninja", "-S", self.folder, "-B", self.folder / "build",
            env=dict(os.environ, PKG_CONFIG_LIBDIR=self.folder / "pc", PKG_CONFIG_PATH=""))
        return self.folder / "build"


@unsanitized
class InstallTest(FolderTest):
    def install(self, name, *options):
        run("cmake", "--install", BUILD, "--prefix", self.folder / name, *options)
        return self.folder / name

    def test_each_file_is_in_exactly_one_component(self):
        parts = {name: files_of(self.install(name, "--component", name)) for name in COMPONENTS}
        self.assertCountEqual([file for part in parts.values() for file in part], files_of(self.install("all")))
        lib = setting("CMAKE_INSTALL_LIBDIR")
        expected = {
            "servers": [*(f"bin/{name}" for name in SERVERS), "bin/oneid-convert", "share/man/man1/oneid-node.1",
                        "bin/oneid-backup", "share/man/man1/oneid-backup.1",
                        "share/oneid/monitoring/alerts.yml", "share/oneid/monitoring/grafana.json"],
            "tools": ["bin/oneidctl", "bin/oneid-load", "share/doc/oneid/docs/upgrades.md",
                      "share/doc/oneid/docs/zh-CN/pictures/guide-today.png",
                      "share/bash-completion/completions/oneidctl"],
            "library": [f"{lib}/liboneid.so.0.2"],
            "headers": [f"{lib}/liboneid.so", f"{lib}/pkgconfig/oneid.pc", f"{lib}/cmake/oneid/oneidConfig.cmake",
                        "include/oneid/oneid.h", "include/oneid/v1/client.proto"]}
        if all(setting(f"{name}_FOUND") for name in FEED_LIBRARIES):
            expected["feed"] = ["bin/oneid-feed", "share/man/man1/oneid-feed.1"]
        for name, files in expected.items():
            self.assertLessEqual(set(files), parts[name])

    def test_the_installed_programs_name_their_release_and_serve(self):
        programs = self.install("all") / "bin"
        for name in SERVERS:
            self.assertEqual(run(programs / name, "--version"), f"{name} {setting('CMAKE_PROJECT_VERSION')}\n")
        for program in programs.iterdir():
            self.assertNotRegex(run("readelf", "--dynamic", program), "RPATH|RUNPATH")
        cluster = Cluster(nodes=1, shards=1, gateways=1)
        cluster.command = lambda key, args: [programs / os.path.basename(args[0]), *args[1:]]
        self.addCleanup(cluster.stop)
        cluster.start()
        event = {"message_id": "m", "ids": {"member": "ann"}, "traits": {"city": "Wuhan"}}
        self.assertEqual(cluster.http("POST", "/v1/events", event).json["accepted"], 1)
        self.assertIn("Wuhan", cluster.ctl("get", "member:ann").stdout)

    def test_only_the_feed_loads_the_libraries_of_kafka_and_databases(self):
        top = self.install("all")
        files = [*top.glob("bin/*"), *top.rglob("liboneid.so*")]
        self.assertGreater(len(files), 6)
        has_feed = all(setting(f"{name}_FOUND") for name in FEED_LIBRARIES)
        for library in "librdkafka", "libmariadb", "libpq":
            self.assertEqual([file.name for file in files if library in run("ldd", file)], has_feed * ["oneid-feed"])

    def test_all_else_is_configured_without_the_libraries_of_the_feed(self):
        known, build = self.folder / "pc", self.folder / "build"
        known.mkdir()
        for folder in reversed(run("pkg-config", "--variable=pc_path", "pkg-config").strip().split(":")):
            for file in pathlib.Path(folder).glob("*.pc"):
                if file.exists() and not re.search("rdkafka|mariadb|libpq", file.name):
                    shutil.copyfile(file, known / file.name)
        env = dict(os.environ, PKG_CONFIG_LIBDIR=known, PKG_CONFIG_PATH="")
        said = run("cmake", "-G", "Ninja", "-S", ROOT, "-B", build, f"-DPython3_EXECUTABLE={PYTHON}", env=env)
        self.assertIn("oneid-feed is not built: it needs librdkafka-dev", said)
        commands = run("ninja", "-C", build, "-t", "commands", "all", "programs")
        self.assertIn("-o bin/oneidctl", commands)
        self.assertEqual(re.findall(r"rdkafka|-lmariadb|-lpq|-loneid_\w+|bin/oneid-feed", commands), [])

        # With librdkafka alone, the user expects the feed, and is told so on standard error.
        (known / "rdkafka.pc").write_text("Name: rdkafka\nDescription: a stand-in\nVersion: 2.0.2\n")
        warned = subprocess.run(["cmake", build], env=env, capture_output=True, text=True, check=True).stderr
        self.assertRegex(" ".join(warned.split()), "oneid-feed is not built: .* Run tools/packages feed")

    def test_a_consumer_gets_only_the_library(self):
        build = self.consumer(f'SOURCE_DIR "{ROOT}"')
        self.assertEqual(re.findall(r"^(\S+): C_EXECUTABLE_LINKER", run("ninja", "-C", build, "-t", "targets", "all"),
                                    re.M), ["app"])
        self.assertIn("Total Tests: 0", run("ctest", "--test-dir", build, "-N"))

    def test_python_says_how_to_get_a_missing_library(self):
        if "liboneid.so.0.2" in run("/sbin/ldconfig", "-p"):
            self.skipTest("liboneid is installed on this machine")
        out = subprocess.run([PYTHON, "-B", "-c", "import oneid"], capture_output=True, text=True,
                             env={"PYTHONPATH": ROOT / "client/python/src", "PATH": os.defpath})
        self.assertRegex(out.stderr.splitlines()[-1], r"^OSError: .* needs the C library liboneid\.so\.0\.2.* Install")

    def test_python_refuses_a_library_that_is_too_old(self):
        source = self.folder / "old.c"
        source.write_text('const char *oneid_version(void) { return "0.5.0"; }\n')
        run(setting("CMAKE_C_COMPILER"), "-shared", "-fPIC", "-o", self.folder / "liboneid.so.0.2", source)
        out = subprocess.run([PYTHON, "-B", "-c", "import oneid"], capture_output=True, text=True,
                             env={"PYTHONPATH": ROOT / "client/python/src", "PATH": os.defpath,
                                  "LD_LIBRARY_PATH": self.folder})
        self.assertRegex(out.stderr.splitlines()[-1], r"needs liboneid 0\.6 or later, but has loaded 0\.5\.0")

    def test_a_user_without_sudo_is_stopped_only_by_a_missing_package(self):
        self.folder.chmod(0o755)
        script = self.folder / "tools/packages"
        for name in "tools", "build/libraft":  # this system may have no libraft
            (self.folder / name).mkdir(parents=True)
        shutil.copy(ROOT / "tools/packages", script)
        for name in "bash", "dirname", "dpkg", "dpkg-query", "id", "npm":
            (self.folder / name).symlink_to(shutil.which(name))
        as_user = {"env": {"PATH": self.folder}, "cwd": self.folder, "user": 65534 if os.getuid() == 0 else None}
        run(script, "build", **as_user)
        script.write_text(script.read_text().replace("build=(", "build=(oneid-absent "))
        out = subprocess.run([script, "build"], capture_output=True, text=True, **as_user)
        self.assertEqual(out.returncode, 1)
        self.assertIn("missing: oneid-absent\n", out.stderr)


@unsanitized
@heavy
@long_form
class FetchContentLongTest(FolderTest):
    def test_a_program_builds_from_the_git_url_and_runs(self):
        if not (ROOT / ".git").exists():
            self.skipTest("this is no git clone")
        commit = run("git", "-C", ROOT, "rev-parse", "HEAD").strip()
        build = self.consumer(f"GIT_REPOSITORY {ROOT.as_uri()} GIT_TAG {commit}")
        run("cmake", "--build", build)
        self.assertEqual(run(build / "app"), f"{setting('CMAKE_PROJECT_VERSION')}\n")


@unsanitized
@heavy
@long_form
class PackagesLongTest(FolderTest):
    def test_the_packages_are_complete_and_pass_debians_checks(self):
        run(ROOT / "tools/package", self.folder, env=dict(os.environ, DEB_BUILD_OPTIONS="noopt noautodbgsym"))
        packages = {path.name.split("_")[0]: path for path in self.folder.glob("*.deb")}
        self.assertCountEqual(packages, COMPONENTS.values())
        errors = re.findall(r"^E: \S+ (\S+)", run("lintian", "--fail-on", "none", *packages.values()), re.M)
        self.assertEqual(errors, ["no-copyright-file"] * len(packages))

        depends = {name: run("dpkg-deb", "--field", path, "Depends") for name, path in packages.items()}
        for need in "libzmq5 (>= 4.3.4", "tzdata", "oneid-tools (= ":
            self.assertIn(need, depends["oneid-servers"])
        self.assertNotRegex(depends["oneid-servers"], "libraft|libuv")
        self.assertEqual("raft (= 0.22.1" in run("dpkg-deb", "--field", packages["oneid-servers"], "Built-Using"),
                         not (ROOT / "build/libraft").exists())
        self.assertNotRegex(depends["liboneid0.2"] + depends["oneid-tools"], "zmq|raft|lmdb")
        self.assertEqual([name for name in depends if "librdkafka" in depends[name]], ["oneid-feed"])

        root = self.folder / "root"
        for path in packages.values():
            run("dpkg-deb", "--extract", path, root)
        self.assertCountEqual(os.listdir(root / "usr/share/oneid/licences/libraft"),
                              ["NOTICE", "copyright", "LGPL-3", "GPL-3"])
        # dpkg never deletes a folder that no package has.
        self.assertFalse((root / "var").exists() or (root / "etc/oneid").exists())
        for name in *SERVERS, "oneid-feed":
            self.assertEqual(run(root / "usr/bin" / name, "--version").split()[0], name)
            (unit,) = root.rglob(f"{name}@.service")
            (self.folder / unit.name).write_text(re.sub(r"=(\+?)/usr/", rf"=\1{root}/usr/", unit.read_text()))
        for name in *SERVERS, "oneid-feed":
            out = subprocess.run(["systemd-analyze", "verify", "--man=no", self.folder / f"{name}@1.service"],
                                 capture_output=True, text=True)
            self.assertEqual(out.returncode, 0, out.stderr)
            self.assertNotRegex(out.stderr, r"oneid-\w+@")
