"""The sources and programs of earlier releases, from git's history.

They are kept in build/released, or in the folder that ONEID_RELEASED names.
"""
import fcntl
import os
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
COMMITS = {"0.1": "4aba13f", "0.2": "965eb69d", "0.3": "90c54376", "0.4": "4515f890", "0.5": "36bcb8f8",
           "0.6": "5afb4bd4a"}
PREVIOUS = list(COMMITS)[-1]  # its clients must run, and its rules are served before the switch
PROGRAMS = {"0.1": ["oneid-node", "oneid-router", "oneidctl", "oneid-load", "oneid"],
            "0.2": ["oneid-node", "oneid-router", "oneidctl", "oneid-load", "oneid", "oneid-gateway"],
            "0.3": ["oneid-node", "oneid-router", "oneidctl", "oneid-load", "oneid", "oneid-gateway", "oneid-backup"],
            "0.4": ["oneid-node", "oneid-router", "oneidctl", "oneid-load", "oneid", "oneid-gateway", "oneid-backup"],
            "0.5": ["oneid-node", "oneid-router", "oneidctl", "oneid-load", "oneid", "oneid-gateway", "oneid-backup"],
            "0.6": ["oneid-node", "oneid-router", "oneidctl", "oneid-load", "oneid", "oneid-gateway", "oneid-backup",
                    "oneid-feed"]}
CONSOLE_LIBRARIES = ROOT / "gateway/console/node_modules"  # tools/packages installs them


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, **options)
    if done.returncode:
        raise AssertionError(f"{command} ended with {done.returncode}:\n{(done.stdout + done.stderr)[-4000:].decode()}")
    return done.stdout


def with_our_libraft():
    """The environment, in which pkg-config first finds a libraft that one of our builds has made from source."""
    builds = [pathlib.Path(os.environ.get("ONEID_BIN", ROOT)).resolve().parent, *sorted(ROOT.glob("build/*"))]
    made = [str(build / "libraft") for build in builds if (build / "libraft/libraft.a").exists()]
    return os.environ | {"PKG_CONFIG_PATH": ":".join([*made[:1], os.environ.get("PKG_CONFIG_PATH", "")]).strip(":")}


def built(release):
    """The release's tree, with its programs in build/bin and its library in build/client. Fails without the history."""
    folder = pathlib.Path(os.environ.get("ONEID_RELEASED", ROOT / "build/released")) / release
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "done").exists():
            run("tar", "x", "-C", folder, input=run("git", "-C", ROOT, "archive", COMMITS[release]))
            for package in folder.glob("**/console/package.json"):
                (link := package.with_name("node_modules")).unlink(missing_ok=True)
                link.symlink_to(CONSOLE_LIBRARIES)
            run("cmake", "-G", "Ninja", "-S", folder, "-B", folder / "build", "-DBUILD_TESTING=OFF",
                "-DCMAKE_C_FLAGS=-O1", env=with_our_libraft())
            # With these, clones in different folders share ccache's objects, as they do with the presets.
            shared = {"CCACHE_DEPEND": "1", "CCACHE_BASEDIR": str(folder.resolve()), "CCACHE_NOHASHDIR": "1"}
            run("cmake", "--build", folder / "build", "--target", *PROGRAMS[release], env=os.environ | shared)
            (folder / "done").touch()
    return folder
