"""The peers that tools/packages installs from conda-forge and PyPI, whose builds are newer than Debian's."""
import os
import shutil

FOLDER = os.path.realpath(os.path.join(os.path.dirname(__file__), "../../../build/peers"))


def program(package, name):
    """The program's path, or None."""
    return shutil.which(name, path=f"{FOLDER}/{package}/bin")
