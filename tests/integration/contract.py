"""Compiles the .proto files for Debian's Python, which has pyzmq and protobuf."""
import os
import subprocess

from abi import ROOT

FILES = sorted(str(p.relative_to(ROOT / "proto")) for p in (ROOT / "proto/oneid/v1").glob("*.proto"))


def compile_contract(folder):
    """Returns the environment in which Python finds the modules."""
    subprocess.run(["protoc", f"-I{ROOT}/proto", f"--python_out={folder}", *FILES], check=True)
    return dict(os.environ, PYTHONPATH=f"{folder}:{ROOT}/client/example", PYTHONDONTWRITEBYTECODE="1", PYTHONUTF8="1")
