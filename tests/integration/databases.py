"""Runs MariaDB, PostgreSQL and MySQL on free ports of loopback, each in a temporary folder.

    server = MariaDB().start()
    self.addCleanup(server.close)
    shop = server.create("mall")    # the owner's connection, with autocommit
    server.url("mall")              # for the cluster file: USER may only SELECT, and has PASSWORD

The servers run as they are shipped, except for ports, folders and speed. `zone` is that of the server's machine.

Committed data survives `kill()` and `start()`. With `tls=True` a server also speaks TLS. Its certificate is for
127.0.0.1 but not for localhost, and `ca_file` has its authority.
"""
import copy
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from pathlib import Path

import psycopg2
import pymysql
from authority import Authority
from harness import WAIT_S, free_ports

CHAIN = Path(__file__).resolve().parents[2] / "build/chain"
CHINA = "Asia/Shanghai"
USER, PASSWORD = "reader", "password-of-the-tests"
IS_ROOT = os.geteuid() == 0


class Server:
    """A subclass prepares its folder, and sets `command`."""

    user = None
    zone = CHINA
    kill_signal = signal.SIGKILL

    def __init__(self):
        self.tmp = tempfile.TemporaryDirectory(prefix="oneid-server-")
        self.folder = Path(self.tmp.name)
        self.port = free_ports(1)[0]
        self.address = f"127.0.0.1:{self.port}"
        self.process = None

    def write(self, name, text):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")
        return path

    def spawn(self, command):
        with open(self.folder / "log", "ab") as log:
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder,
                                    user=self.user, env={**os.environ, "TZ": self.zone})

    def prepare(self, *command):
        assert self.spawn(command).wait() == 0, self.log_tail()

    def start(self):
        self.process = self.spawn(self.command)
        return self

    def kill(self):
        self.process.send_signal(self.kill_signal)
        self.process.wait()

    def close(self):
        if self.process:
            self.kill()
        self.tmp.cleanup()

    def log_tail(self):
        lines = (self.folder / "log").read_text("utf-8", "replace").splitlines()
        return "\n".join([f"--- {type(self).__name__}", *[line[:400] for line in lines if line[:1] != "\t"][-15:]])

    def connect(self, *args):
        """Waits until the server takes a connection, and returns it."""
        end = time.monotonic() + WAIT_S
        while True:
            try:
                return self.open_connection(*args)
            except (OSError, pymysql.OperationalError, psycopg2.OperationalError):
                assert self.process.poll() is None and time.monotonic() < end, self.log_tail()
                time.sleep(0.05)

    def open_connection(self):
        return socket.create_connection(("127.0.0.1", self.port))

    def listeners(self):
        lines = subprocess.check_output(["ss", "-Hltnp"], text=True).splitlines()
        return [line.split()[3] for line in lines if f"pid={self.process.pid}," in line]


class Database(Server):
    PASSWORD = PASSWORD

    def __init__(self, tls, zone):
        super().__init__()
        self.zone = zone
        self.ca_file = str(self.folder / "root.pem") if tls else None
        if tls:
            self.authority = Authority(self.folder)
            self.authority.issue("server")
            self.authority.install("server")

    def url(self, name, host="127.0.0.1"):
        return f"{self.scheme}://{USER}@{host}:{self.port}/{name}"

    def execute(self, name, *statements):
        """Runs the statements as the owner of that database, and returns the rows of the last."""
        connection = self.connect(name)
        try:
            with connection.cursor() as cursor:
                for statement in statements:
                    cursor.execute(statement)
                return list(cursor.fetchall()) if cursor.description else []
        finally:
            connection.close()


class MySQLFamily(Database):
    """The owner is root, without a password, through `socket`. The server has no tables of named zones."""

    scheme = "mysql"

    def __init__(self, tls, zone):
        super().__init__(tls, zone)
        self.socket = str(self.folder / "socket")
        self.storage = ["--no-defaults", f"--datadir={self.folder}/data", "--innodb-buffer-pool-size=64M",
                        "--innodb-use-native-aio=0", "--innodb-flush-log-at-trx-commit=2"]
        first = self.write("first.sql", f"CREATE USER IF NOT EXISTS {USER} IDENTIFIED BY '{PASSWORD}';\n")
        self.serving = [*IS_ROOT * ["--user=root"], "--bind-address=127.0.0.1", f"--port={self.port}",
                        f"--socket={self.socket}", f"--tmpdir={self.folder}", "--skip-name-resolve",
                        f"--init-file={first}",
                        *tls * [f"--ssl-cert={self.folder}/chain.pem", f"--ssl-key={self.folder}/tls.key"]]

    def open_connection(self, name=None):
        return pymysql.connect(unix_socket=self.socket, user="root", database=name, autocommit=True, charset="utf8mb4")

    def create(self, name):
        self.execute(None, f"CREATE DATABASE {name} CHARACTER SET utf8mb4", f"GRANT SELECT ON {name}.* TO {USER}")
        return self.connect(name)


class MariaDB(MySQLFamily):
    def __init__(self, tls=False, zone=CHINA):
        super().__init__(tls, zone)
        storage = [*self.storage, "--innodb-log-file-size=16M"]
        self.prepare("mariadb-install-db", *storage, "--auth-root-authentication-method=normal", "--skip-test-db",
                     "--skip-name-resolve", f"--tmpdir={self.folder}")
        self.command = [shutil.which("mariadbd") or "/usr/sbin/mariadbd", *storage, *self.serving,
                        *(not tls) * ["--skip-ssl"]]

    def client(self):
        """The command of the owner's client. Debian 13's asks for TLS even on a socket."""
        return ["mariadb", "--no-defaults", "--skip-ssl", f"--socket={self.socket}", "--user=root",
                "--default-character-set=utf8mb4"]


class MySQL(MySQLFamily):
    """Release 8.4. `tools/packages chain` installs it. Its default SQL mode refuses to store zero dates."""

    program = Path(os.environ.get("ONEID_TEST_MYSQL") or CHAIN / "mysql", "bin/mysqld")
    options, without_tls = ["--mysqlx=OFF"], "--tls-version="

    def __init__(self, tls=False, zone=CHINA):
        super().__init__(tls, zone)
        self.prepare(self.program, *self.storage, *IS_ROOT * ["--user=root"], "--initialize-insecure")
        self.command = [self.program, *self.storage, *self.serving, *self.options, *(not tls) * [self.without_tls]]


class MySQL57(MySQL):
    program = Path(os.environ.get("ONEID_TEST_MYSQL57") or CHAIN / "mysql57", "bin/mysqld")
    options, without_tls = [f"--lc-messages-dir={program.parents[1]}/share/mysql"], "--skip-ssl"


class PostgreSQL(Database):
    """The owner is `owner`, also with PASSWORD."""

    scheme = "postgresql"
    user = "postgres" if IS_ROOT else None  # it refuses to run as root
    kill_signal = signal.SIGQUIT  # ends its children too

    def __init__(self, tls=False, owner="shop", zone=CHINA):
        super().__init__(tls, zone)
        self.owner = owner
        programs = max(Path("/usr/lib/postgresql").glob("*/bin/initdb")).parent
        password = self.write("password", PASSWORD)
        if self.user:
            subprocess.run(["chown", "-R", self.user, self.folder], check=True)
        self.prepare(programs / "initdb", "-D", "data", "-U", owner, "--pwfile", password, "--auth=scram-sha-256",
                     "--encoding=UTF8", "--no-locale", "--no-sync")
        self.command = [programs / "postgres", "-D", "data", "-h", "127.0.0.1", "-p", str(self.port), "-k", "",
                        "--fsync=off", "--jit=off",
                        *tls * ["--ssl=on", f"--ssl_cert_file={self.folder}/chain.pem",
                                f"--ssl_key_file={self.folder}/tls.key"]]

    def start_replica(self):
        """Returns a standby that streams from this server."""
        replica = copy.copy(self)
        Server.__init__(replica)
        if self.user:
            shutil.chown(replica.folder, self.user)
        replica.prepare(self.command[0].with_name("pg_basebackup"), "-D", "data", "-R", "--no-sync", "-c", "fast", "-d",
                        f"host=127.0.0.1 port={self.port} user={self.owner} password={PASSWORD}")
        replica.command = [str(replica.port) if word == str(self.port) else word for word in self.command]
        return replica.start()

    def open_connection(self, name=None):
        connection = psycopg2.connect(host="127.0.0.1", port=self.port, user=self.owner, password=PASSWORD,
                                      dbname=name or "postgres", sslmode="disable", gssencmode="disable")
        connection.autocommit = True
        return connection

    def create(self, name):
        if not self.execute(None, f"CREATE DATABASE {name}", f"SELECT 1 FROM pg_roles WHERE rolname = '{USER}'"):
            self.execute(None, f"CREATE USER {USER} PASSWORD '{PASSWORD}'")
        self.execute(name, f"ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO {USER}")
        return self.connect(name)
