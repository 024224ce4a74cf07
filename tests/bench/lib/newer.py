"""The peers that tools/packages installs from conda-forge, whose builds are newer than Debian's."""
import os
import shutil

FOLDER = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../../build/peers"))


def program(package, name):
    """The program's path, or None."""
    return shutil.which(name, path=f"{FOLDER}/{package}/bin")
