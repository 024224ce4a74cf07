"""Certificates with chosen dates, made by openssl."""
import os
import pathlib
import ssl
import subprocess
import time

DAY = 86400
CONFIG = """[ca]
default_ca = own
[own]
database = index
serial = serial
new_certs_dir = .
default_md = sha256
policy = any
unique_subject = no
[any]
commonName = supplied
[authority]
basicConstraints = critical, CA:true
keyUsage = keyCertSign
[server]
subjectAltName = IP:127.0.0.1, DNS:crm.test
"""


class Authority:
    def __init__(self, folder):
        self.folder = pathlib.Path(folder)
        self.now = int(time.time())
        for name, text in (("config", CONFIG), ("index", ""), ("serial", "01\n")):
            (self.folder / name).write_text(text)
        self.issue("root", kind="authority")
        self.trust = ssl.create_default_context(cafile=self.folder / "root.pem")

    def openssl(self, line):
        subprocess.run(["openssl", *line.split()], cwd=self.folder, check=True, capture_output=True)

    def issue(self, name, begins=-9 * DAY, ends=90 * DAY, by="root", kind="server"):
        """Writes NAME.pem and NAME.key. The times are in seconds from `self.now`."""
        start, end = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(self.now + s)) for s in (begins, ends))
        self.openssl(f"req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} -keyout {name}.key "
                     "-out request")
        self.openssl(f"ca -batch -notext -config config -in request -out {name}.pem -extensions {kind} "
                     f"-startdate {start} -enddate {end} -keyfile {by}.key "
                     + ("-selfsign" if name == by else f"-cert {by}.pem"))

    def install(self, *chain, key=None):
        """Writes chain.pem and tls.key."""
        (self.folder / "chain.pem").write_text("".join((self.folder / f"{name}.pem").read_text() for name in chain))
        (self.folder / "tls.key").write_text((self.folder / f"{key or chain[0]}.key").read_text())
        os.chmod(self.folder / "tls.key", 0o600)
