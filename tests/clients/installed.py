"""The programs that `tools/packages clients` has installed, and a cluster for them."""
import os
import subprocess

from harness import WAIT_S, Cluster
from pages import ROOT
from test_sdks import small_schema

HERE = ROOT / "tests/clients"
INSTALLED = ROOT / "build/clients"
PYTHON = INSTALLED / "python/bin/python"
JVM = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
JAVA = ["java", *JVM]
JAVAC = ["javac", *(f"-J{option}" for option in JVM), "-encoding", "UTF-8", "-proc:none"]
LINT = ["-Xlint:all", "-Werror"]
ENV = {**os.environ, "no_proxy": "127.0.0.1", "TZ": "Asia/Shanghai"}


def run(*command, cwd):
    done = subprocess.run(command, cwd=cwd, env=ENV, capture_output=True, encoding="utf-8", timeout=WAIT_S * 10)
    if done.returncode != 0:
        raise AssertionError(f"{command[0]} exited with {done.returncode}\n{done.stdout}\n{done.stderr}")
    return done.stdout


def make_cluster(test, **options):
    """It is not started yet."""
    cluster = Cluster(nodes=1, shards=2, gateways=1, schema=small_schema(), **options)
    test.addCleanup(cluster.stop)
    return cluster
