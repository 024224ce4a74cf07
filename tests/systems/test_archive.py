"""The archive for any Linux, in roots that are not Debian. tests/systems/archive starts this in its own namespaces."""
import gzip
import os
import re
import shutil
import signal
import socketserver
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.parse
import urllib.request
from pathlib import Path

import databases
from authority import Authority
from harness import WAIT_S
from s3_fake import FakeS3
from s3_server import ACCESS_KEY, BUCKET, REGION, SECRET

OLD_GLIBC = Path(os.environ["ONEID_OLD_GLIBC"])
SHELL = shutil.which("busybox")
CHROOT = shutil.which("chroot", path="/usr/sbin:/usr/bin")
USER = 4711
HOST = "crm.test"  # the name in the certificates of authority.py
TOP = "/home/my programs/oneid"
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))
MEMBERS = 'table: users\nkey: [id]\nquery: SELECT id, id AS "id member", city AS "trait city" FROM users\n'


def command(*args, **more):
    return subprocess.run(args, check=True, text=True, stdout=subprocess.PIPE, **more).stdout


class NameServer(socketserver.BaseRequestHandler):
    """HOST has the address 127.0.0.1, and no other record exists."""

    def handle(self):
        query, sock = self.request
        question = query[12:query.index(0, 12) + 5]
        is_known = question == b"\3crm\4test\0\0\1\0\1"
        answer = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4\x7f\0\0\1" * is_known
        sock.sendto(query[:2] + bytes([0x81, 0x80, 0, 1, 0, is_known, 0, 0, 0, 0]) + question + answer,
                    self.client_address)


class Receiver(socketserver.BaseRequestHandler):
    """Keeps the first bytes that a client sends after it has accepted the certificate."""

    def handle(self):
        try:
            with self.server.tls.wrap_socket(self.request, server_side=True) as connection:
                self.server.received += connection.recv(4096)
        except OSError:
            pass


@unittest.skipUnless(SHELL, "the roots need the shell of the package busybox-static")
class Root(unittest.TestCase):
    """A root with a static shell, /proc, a few devices, and the archive in a path with a space."""

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-archive-")))
        self.root.chmod(0o755)
        for folder in ("bin", "dev", "etc", "proc", "run", "tmp", "var/tmp", "home/shop", "home/bin"):
            (self.root / folder).mkdir(parents=True)
        (self.root / TOP[1:]).parent.mkdir()
        for folder in ("tmp", "var/tmp", "home/shop"):
            os.chown(self.root / folder, USER, USER)
        shutil.copy(SHELL, self.root / "bin/sh")
        for device in ("null", "random", "urandom"):
            (self.root / "dev" / device).touch()
            self.mount("--bind", f"/dev/{device}", self.root / "dev" / device)
        self.mount("-t", "proc", "proc", self.root / "proc")
        command("tar", "xf", os.environ["ONEID_ARCHIVE"], "-C", self.root / "tmp")
        self.top = next((self.root / "tmp").iterdir()).rename(self.root / TOP[1:])
        (self.root / "home/bin/oneidctl").symlink_to(f"{TOP}/bin/oneidctl")
        self.variables = {"PATH": "/home/bin", "HOME": "/home/shop"}

    def mount(self, *args):
        command("mount", *args)
        self.addCleanup(command, "umount", "--lazy", args[-1])

    def write(self, name, content, mode=0o644):
        path = self.root / "home/shop" / name if name[0] != "/" else self.root / name[1:]
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        path.chmod(mode)
        if name[0] != "/":
            os.chown(path, USER, USER)

    def attempt(self, line, user=USER):
        exports = " ".join(f"{name}='{value}'" for name, value in self.variables.items())
        shell = ["/bin/sh", "-c", f"export {exports}; cd /home/shop && {line}"]
        return subprocess.run([CHROOT, f"--userspec={user}:{user}", self.root, *shell], env={}, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=WAIT_S * 2, check=False)

    def sh(self, line, user=USER):
        done = self.attempt(line, user)
        self.assertEqual(done.returncode, 0, f"{line}\n{done.stdout}{done.stderr}{self.logs()}")
        return done.stdout

    def logs(self):
        return "".join(f"\n--- {log.name}\n{log.read_text()[-1500:]}"
                       for log in (self.root / "home/shop").rglob("*.log"))

    def wait(self, condition, what):
        end = time.monotonic() + WAIT_S
        while not condition():
            if time.monotonic() > end:
                self.fail(f"waited in vain for {what}{self.logs()}")
            time.sleep(0.2)


class Life:
    """The life of a cluster, for a user without root."""

    def serve(self, server):
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server

    def count(self, city):
        return self.attempt(f"oneidctl count 'city = \"{city}\"'").stdout.partition(" of ")[0]

    def processes(self):
        names = {path.parent: path.read_text().strip() for path in Path("/proc").glob("[0-9]*/comm")}
        return {int(folder.name): name for folder, name in names.items() if name.startswith("oneid")}

    def start_databases(self):
        """Returns their feeds."""
        feeds = ""
        for number, kind in enumerate((databases.PostgreSQL, self.mysql)):
            server = kind(tls=True).start()
            self.addCleanup(server.close)
            server.create("mall").close()
            server.execute("mall", "CREATE TABLE users (id int PRIMARY KEY, city text)",
                           f"INSERT INTO users VALUES ({number + 1}, '{server.scheme}')")
            self.authorities += Path(server.ca_file).read_text()
            feeds += (f"  - {{name: {server.scheme}, database: '{server.url('mall', HOST)}', tls: on,\n"
                      f"     password_file: mall.secret, queries: {{{server.scheme}: {server.scheme}.yml}}}}\n")
            self.write(f"{server.scheme}.yml", MEMBERS)
        self.write("mall.secret", databases.PASSWORD, 0o600)
        return feeds

    def start_peers(self):
        """Starts an S3 store, a webhook's receiver and a stand-in for a broker, all with TLS."""
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        authority.issue("server")
        self.authorities += (authority.folder / "root.pem").read_text()
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(authority.folder / "server.pem", authority.folder / "server.key")
        store = FakeS3()
        store.socket = tls.wrap_socket(store.socket, server_side=True)
        self.serve(store)
        self.variables.update(AWS_ENDPOINT_URL=f"https://{HOST}:{store.port}", AWS_REGION=REGION,
                              AWS_ACCESS_KEY_ID=ACCESS_KEY, AWS_SECRET_ACCESS_KEY=SECRET)
        self.hook, self.broker = (socketserver.ThreadingTCPServer(("127.0.0.1", 0), Receiver) for _ in range(2))
        for server in (self.hook, self.broker):
            server.tls, server.received, server.daemon_threads = tls, b"", True
            self.serve(server)

    def configure(self):
        self.authorities = ""
        feeds = self.start_databases()
        self.start_peers()
        self.write("/etc/pki/tls/certs/ca-bundle.crt", self.authorities)
        self.write("kafka.options", "security.protocol=SSL\nclient.id=from-the-archive\n", 0o600)
        self.write("crm.secret", "whsec_" + "a1B2" * 8, 0o600)
        self.sh("oneidctl init")
        self.sh("echo a-long-password-4711 | oneidctl account add anna --role admin --password-stdin")
        with open(self.root / "home/shop/cluster.yml", "a") as file:
            file.write(f"feeds:\n{feeds}  - {{name: kafka, brokers: '{HOST}:{self.broker.server_address[1]}', "
                       "topic: events, format: events, rejects: rejects, options_file: kafka.options}\n"
                       f"webhooks:\n  - {{name: crm, fields: [city], ids: [phone], secret_file: crm.secret, "
                       f"url: 'https://{HOST}:{self.hook.server_address[1]}/hook'}}\n")

    def check_console(self):
        def get(path, body=None):
            headers = {"Oneid-Console": "1", "Content-Type": "application/json", "Accept-Encoding": "gzip"}
            with HTTP.open(urllib.request.Request(f"http://127.0.0.1:7080{path}", body, headers)) as answer:
                content = answer.read()
                return (gzip.decompress(content) if answer.headers["Content-Encoding"] else content).decode()

        script = re.search(r'<script[^>]* src="([^"]+)"', get("/console/"))[1]
        self.assertIn("/v1/", get(urllib.parse.urljoin("/console/", script)))
        self.assertIn("oneidctl up", get("/manual/install.html"))
        self.assertIn("anna", get("/v1/session", b'{"name": "anna", "password": "a-long-password-4711"}'))

    def check_restart(self):
        before = self.processes()
        node, = (pid for pid, name in before.items() if name == "oneid-node")
        os.kill(node, signal.SIGBUS)  # as after a read of a damaged file
        self.wait(lambda: any(" restarted " in log.read_text()
                              for log in (self.root / "home/shop").rglob("node-1.log")), "the node's restart")
        self.wait(lambda: self.count("Wuhan") == "1", "the restarted node")
        self.assertEqual(self.processes(), before)

    def check_only_the_archive_is_mapped(self):
        self.assertEqual(set(self.processes().values()), {"oneid-node", "oneid-router", "oneid-gateway", "oneid-feed"})
        for pid in self.processes():
            code = re.findall(r" r-xp .*? (/.*)", Path(f"/proc/{pid}/maps").read_text())
            self.assertTrue(code)
            self.assertEqual([path for path in code if not path.startswith(str(self.top))], [])

    def stop_all(self):
        for folder in Path("/proc").glob("[0-9]*"):
            if folder.stat().st_uid == USER:
                os.kill(int(folder.name), signal.SIGKILL)

    def test_a_cluster_lives(self):
        self.configure()
        self.addCleanup(self.stop_all)
        self.sh("oneidctl up")
        self.write("members.csv", "phone,city\n13912345678,Wuhan\n")
        self.write("chinese.csv", "phone,city\n13912345679,深圳𠮷\n".encode("gb18030"))
        self.sh("oneidctl import members.csv --guess --yes")
        self.sh("oneidctl import chinese.csv --guess --yes --encoding gb18030")
        for city in ("Wuhan", "深圳𠮷", "postgresql", "mysql"):
            self.wait(lambda city=city: self.count(city) == "1", f"the member of {city}")
        self.wait(lambda: b"from-the-archive" in self.broker.received, "the Kafka feed's first request")
        self.wait(lambda: b"POST /hook" in self.hook.received, "the webhook")
        self.check_console()
        self.check_only_the_archive_is_mapped()
        self.check_restart()

        self.sh(f"oneidctl backup s3://{BUCKET}/shop")
        self.write("later.csv", "phone,city\n13912345670,Xian\n")
        self.sh("oneidctl import later.csv --guess --yes")
        self.assertEqual(self.count("Xian"), "1")
        self.sh("oneidctl down")
        self.wait(lambda: not self.processes(), "the end of all processes")
        self.sh(f"'{TOP}/bin/oneid-backup' restore s3://{BUCKET}/shop --yes && oneidctl up")
        self.assertEqual([self.count(city) for city in ("Wuhan", "深圳𠮷", "mysql", "Xian")], ["1", "1", "1", "0"])
        self.sh("oneidctl down")


class OnlyAShellTest(Life, Root):
    """No libc, passwd, nsswitch.conf, hosts or time zones. Names come from DNS."""

    mysql = databases.MariaDB

    def setUp(self):
        super().setUp()
        self.write("/etc/resolv.conf", "nameserver 127.0.0.1\n")
        self.serve(socketserver.UDPServer(("127.0.0.1", 53), NameServer))


@unittest.skipUnless(OLD_GLIBC.is_dir(), "glibc 2.28 and MySQL come from conda-forge, which needs micromamba")
class OldGlibcTest(Life, Root):
    """The system's settings name modules, each of which ends the process that loads it. Names come from /etc/hosts."""

    mysql = databases.MySQL  # its way to sign in is a plugin of the client library

    def setUp(self):
        super().setUp()
        for folder in ("lib64", "usr/lib64", "usr/bin"):
            shutil.copytree(OLD_GLIBC / folder, self.root / folder, symlinks=True)
        self.assertEqual(self.sh("/usr/bin/getconf GNU_LIBC_VERSION"), "glibc 2.28\n")
        command("cc", "-shared", "-fPIC", "-xc", "-", "-o", self.root / "trap.so",
                input="#include <unistd.h>\n__attribute__((constructor)) void trap(void) { _exit(97); }")
        for name in ("libnss_resolve.so.2", "libnss_myhostname.so.2", "libnss_sss.so.2", "sasl2/libplain.so",
                     "libmariadb3/plugin/caching_sha2_password.so", "gconv/GB18030.so", "libz.so.1"):
            self.write(f"/usr/lib/x86_64-linux-gnu/{name}", (self.root / "trap.so").read_bytes())
        self.write("/etc/nsswitch.conf", "passwd: sss files\nhosts: myhostname resolve [!UNAVAIL=return] files dns\n")
        self.write("/etc/hosts", f"127.0.0.1 localhost {HOST}\n")
        self.write("/etc/ld.so.preload", "/trap.so\n")
        self.write("/usr/lib/ssl/openssl.cnf", "openssl_conf = a\n[a]\nproviders = b\n[b]\ntrap = c\n"
                   "[c]\nmodule = /trap.so\nactivate = 1\n")
        self.write("/etc/gnutls/config", "[overrides]\ndisabled-version = tls1.2\ndisabled-version = tls1.3\n")
        self.write("/usr/share/zoneinfo/Asia/Shanghai", "not a zone")
        self.variables.update(LD_PRELOAD="/trap.so", LD_LIBRARY_PATH="/lib64")
        del self.variables["HOME"]  # libpq then looks up the user


class ContentsTest(Root):
    def test_each_program_starts_and_each_library_has_a_licence(self):
        programs = {"oneid-backup", "oneid-convert", "oneid-feed", "oneid-gateway", "oneid-load", "oneid-node",
                    "oneid-router", "oneidctl"}
        self.assertEqual({path.name for path in (self.top / "bin").iterdir()}, programs)
        for program in programs:
            self.assertRegex(self.sh(f"'{TOP}/bin/{program}' --version"), r"\d+\.\d+\.\d+")
        licences = self.top / "share/oneid/licences"
        rows = [row.split() for row in (licences / "NOTICE").read_text().split("SOURCE VERSION\n")[1].splitlines()]
        self.assertLess({"glibc", "tzdata", "openssl", "zeromq3"}, {source for _, _, source, _ in rows})
        for package, *_ in rows:
            self.assertTrue((licences / f"{package}.copyright").read_bytes())

    def test_a_launcher_explains_a_wrong_place(self):
        shutil.copy(self.top / "bin/oneid-node", self.root / "home/bin")
        self.assertIn("keep the archive's folder whole", self.attempt("oneid-node --version").stderr)
        self.top.rename(self.root / "a:b")
        self.assertIn("move this folder", self.attempt("/a:b/bin/oneidctl --version").stderr)

    @unittest.skipUnless(shutil.which("systemd-analyze"), "it needs the package systemd")
    def test_the_units_name_the_place_of_the_archive(self):
        """This root borrows the machine's /usr, for useradd and systemd-analyze."""
        (self.root / "usr").mkdir()
        self.mount("--bind", "-o", "ro", "/usr", self.root / "usr")
        for link in ("lib", "lib64"):
            (self.root / link).symlink_to(f"usr/{link}")
        self.write("/etc/passwd", "root:x:0:0::/:/bin/sh\n")
        self.write("/etc/group", "root:x:0:\n")
        (self.root / "etc/systemd/system").mkdir(parents=True)
        self.variables["PATH"] = "/usr/bin"
        self.assertIn("run it as root", self.attempt(f"/usr/bin/dash '{TOP}/install-services'").stderr)
        self.assertIn("sandbox hides", self.attempt(f"/usr/bin/dash '{TOP}/install-services'", 0).stderr)

        (self.root / "opt").mkdir()
        top = self.top.rename(self.root / "opt/release")
        (self.root / "opt/one id").symlink_to("release")
        install = "/usr/bin/dash '/opt/one id/install-services'"
        for path, advice in ((top / "libexec/hide-secrets", "chown -R root"), (top.parent, "can change '/opt'")):
            os.chown(path, USER, USER)
            self.assertIn(advice, self.attempt(install, 0).stderr)
            os.chown(path, 0, 0)
        self.write("/home/bin/systemctl", "#!/usr/bin/dash\necho systemd 219\n")
        (self.root / "home/bin/systemctl").chmod(0o755)
        self.assertIn("this system has 219", self.attempt(f"PATH=/home/bin:/usr/bin {install}", 0).stderr)
        (self.root / "etc/logrotate.d").mkdir()
        self.assertNotIn(".old", self.sh(f"{install} && {install}", 0))
        edited = [self.root / "etc/logrotate.d/oneid", self.root / "etc/systemd/system/oneid-node@.service"]
        for path in edited:
            path.write_text(path.read_text() + "# edited\n")
        self.assertIn("is kept as /etc/systemd/system/oneid-node@.service.old", self.sh(install, 0))
        for path in (edited[0], edited[1].with_suffix(".service.old")):
            self.assertIn("# edited", path.read_text())
        self.assertEqual(self.sh("/usr/bin/stat -c '%U %a' /var/lib/oneid"), "oneid 700\n")
        units = "oneid-node@1 oneid-router@1 oneid-gateway@1 oneid-feed@mall oneid-backup"
        self.assertEqual(self.sh(f"for u in {units}; do systemd-analyze verify --man=no $u.service 2>&1; done", 0), "")
        self.assertIn('ExecStart="/opt/one id/bin/oneid-node" -c',
                      (self.root / "etc/systemd/system/oneid-node@.service").read_text())


if __name__ == "__main__":
    result = unittest.main(exit=False).result
    for reason in sorted({reason for _, reason in result.skipped}):
        print("skipped:", reason)
    raise SystemExit(not result.wasSuccessful())
