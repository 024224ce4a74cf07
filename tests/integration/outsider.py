"""Runs programs that load the built liboneid.so, with the sanitizers of this build."""
import ctypes
import importlib
import os
import pathlib
import re
import subprocess
import sys
import unittest

from abi import ROOT
from harness import BIN

BUILD = pathlib.Path(BIN).parent
PYTHON = "/usr/bin/python3"  # Debian's, which has python3-cffi; the first one on PATH may not


def setting(name):
    return re.search(rf"^{name}:\w+=(.*)", (BUILD / "CMakeCache.txt").read_text("utf-8"), re.M)[1]


def is_sanitized():
    """False also for programs without their build folder, and while the cases are only listed."""
    return (BUILD / "CMakeCache.txt").exists() and bool(setting("ONEID_SANITIZE"))


def python_environment():
    env = dict(os.environ, PYTHONPATH=f"{ROOT}/client/python/src", LD_LIBRARY_PATH=f"{BUILD}/client",
               PYTHONMALLOC="malloc", PYTHONDONTWRITEBYTECODE="1")
    if "thread" in setting("ONEID_SANITIZE"):
        raise unittest.SkipTest("Python is not built for the thread sanitizer")
    if "address" in setting("ONEID_SANITIZE"):
        runtime = subprocess.check_output([setting("CMAKE_C_COMPILER"), "-print-file-name=libasan.so"], text=True)
        env.update(LD_PRELOAD=runtime.strip(), ASAN_OPTIONS="detect_leaks=0")  # Python does not free all at its exit
    return env


def python_client(cluster):
    """A client in this process, for builds without a sanitizer."""
    ctypes.CDLL(f"{BUILD}/client/liboneid.so.0.2")
    sys.path.insert(0, f"{ROOT}/client/python/src")
    return importlib.import_module("oneid").Client(cluster.router_ends, deadline_ms=60000)
