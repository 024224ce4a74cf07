"""Runs MySQL, PostgreSQL, Kafka, Kafka Connect and Canal on free ports of loopback, each in a temporary folder."""
import os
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

PROGRAMS = Path(__file__).resolve().parents[2] / "build/chain"
CANAL = os.environ.get("ONEID_TEST_CANAL")  # the folder of Canal's server, with conf, lib and plugin
USER, PASSWORD = "reader", "password-of-the-tests"


class Server:
    """A subclass prepares its folder, and sets `command`."""

    user = None
    kill_signal = signal.SIGKILL

    def __init__(self):
        self.tmp = tempfile.TemporaryDirectory(prefix="oneid-chain-")
        self.folder = Path(self.tmp.name)
        self.port = free_ports(1)[0]
        self.address = f"127.0.0.1:{self.port}"
        self.process = None

    def write(self, name, text):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")
        return path

    def properties(self, name, settings):
        return self.write(name, "".join(f"{key}={value}\n" for key, value in settings.items()).replace("\\", "\\\\"))

    def java(self, *class_path):
        """With a hosts file of its own, Java asks no name server."""
        hosts = self.write("hosts", f"127.0.0.1 localhost {socket.gethostname()}\n")
        return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xshare:auto", "-XX:-UsePerfData", "-Xmx512m",
                f"-Djdk.net.hosts.file={hosts}", "-Djava.net.preferIPv4Stack=true", f"-Djava.io.tmpdir={self.folder}",
                "-Dfile.encoding=UTF-8", "-Duser.timezone=UTC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                "-cp", ":".join(map(str, class_path))]

    def spawn(self, command):
        with open(self.folder / "log", "ab") as log:
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder,
                                    user=self.user)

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

    def connect(self):
        """Waits until the server takes a connection, and returns it."""
        end = time.monotonic() + WAIT_S
        while True:
            try:
                return self.open_connection()
            except (OSError, pymysql.OperationalError, psycopg2.OperationalError):
                assert self.process.poll() is None and time.monotonic() < end, self.log_tail()
                time.sleep(0.2)

    def open_connection(self):
        return socket.create_connection(("127.0.0.1", self.port))

    def listeners(self):
        lines = subprocess.check_output(["ss", "-Hltnp"], text=True).splitlines()
        return [line.split()[3] for line in lines if f"pid={self.process.pid}," in line]


class MySQL(Server):
    """The binlog's format and the way to sign in are the defaults. The SQL mode allows zero dates."""

    def __init__(self):
        super().__init__()
        program = [PROGRAMS / "mysql/bin/mysqld", "--no-defaults", f"--datadir={self.folder}/data",
                   *(["--user=root"] if os.geteuid() == 0 else [])]
        self.prepare(*program, "--initialize-insecure")
        first = self.write("first.sql", f"""CREATE DATABASE mall CHARACTER SET utf8mb4;
            CREATE USER {USER} IDENTIFIED BY '{PASSWORD}';
            GRANT SELECT, RELOAD, SHOW DATABASES, SHOW VIEW, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {USER};
            """)
        self.command = [*program, "--bind-address=127.0.0.1", f"--port={self.port}", f"--socket={self.folder}/socket",
                        "--mysqlx=OFF", "--skip-name-resolve", "--default-time-zone=+08:00", f"--init-file={first}",
                        "--sql-mode=STRICT_TRANS_TABLES"]

    def open_connection(self):
        return pymysql.connect(unix_socket=f"{self.folder}/socket", user="root", database="mall", autocommit=True)

    def connector(self, kafka):
        return {"connector.class": "io.debezium.connector.mysql.MySqlConnector", "database.port": self.port,
                "database.server.id": 2, "schema.history.internal.kafka.bootstrap.servers": kafka.address,
                "schema.history.internal.kafka.topic": "history"}


class PostgreSQL(Server):
    user = "postgres" if os.geteuid() == 0 else None  # it refuses to run as root
    kill_signal = signal.SIGQUIT  # ends its children too

    def __init__(self):
        super().__init__()
        programs = max(Path("/usr/lib/postgresql").glob("*/bin/initdb")).parent
        if self.user:
            subprocess.run(["chown", self.user, self.folder], check=True)
        self.prepare(programs / "initdb", "-D", "data", "-U", USER, "--pwfile", self.write("password", PASSWORD),
                     "--auth=scram-sha-256", "--encoding=UTF8", "--no-locale", "--no-sync")
        self.command = [programs / "postgres", "-D", "data", "-h", "127.0.0.1", "-p", str(self.port), "-k", "",
                        "--wal_level=logical"]

    def open_connection(self):
        connection = psycopg2.connect(host="127.0.0.1", port=self.port, user=USER, password=PASSWORD, dbname="postgres")
        connection.autocommit = True
        return connection

    def connector(self):
        return {"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "database.port": self.port,
                "database.dbname": "postgres", "plugin.name": "pgoutput"}


class Kafka(Server):
    """One broker. `secure_address` needs TLS, and SASL with PLAIN or SCRAM-SHA-512."""

    def __init__(self):
        super().__init__()
        self.secure_address, controller = (f"127.0.0.1:{port}" for port in free_ports(2))
        Authority(self.folder).issue("broker")
        keys = self.write("keys.pem", "".join((self.folder / f"broker.{end}").read_text() for end in ("key", "pem")))
        listeners = f"PLAINTEXT://{self.address},SASL_SSL://{self.secure_address},CONTROLLER://{controller}"
        modules = "org.apache.kafka.common.security"
        settings = self.properties("server.properties", {
            "process.roles": "broker,controller", "node.id": 1, "log.dirs": self.folder / "data",
            "listeners": listeners, "advertised.listeners": listeners, "controller.listener.names": "CONTROLLER",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
            "controller.quorum.bootstrap.servers": controller,
            "ssl.keystore.type": "PEM", "ssl.keystore.location": keys, "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
            "listener.name.sasl_ssl.plain.sasl.jaas.config":
                f'{modules}.plain.PlainLoginModule required user_{USER}="{PASSWORD}";',
            "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config": f"{modules}.scram.ScramLoginModule required;",
            "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1,
            "group.initial.rebalance.delay.ms": 0, "group.min.session.timeout.ms": 3000,
            "log.cleaner.dedupe.buffer.size": 4 << 20})
        java = self.java(PROGRAMS / "kafka/*")
        self.prepare(*java, "kafka.tools.StorageTool", "format", "--standalone", "--config", settings,
                     "--cluster-id", "oneid-chain-of-a-shopA", "--add-scram",
                     f"SCRAM-SHA-512=[name={USER},password={PASSWORD}]")
        self.command = [*java, "kafka.Kafka", settings]

    def access(self, mechanism="PLAIN", password=PASSWORD, is_trusted=True):
        """The keywords of a Feed that signs in."""
        return {"brokers": self.secure_address,
                "options": f"security.protocol=SASL_SSL\nsasl.mechanism={mechanism}\nsasl.username={USER}\n"
                           f"sasl.password={password}\n" + is_trusted * f"ssl.ca.location={self.folder}/root.pem\n"}


class Connect(Server):
    """Kafka Connect with Debezium. `connectors` has the settings for each prefix of topics."""

    def __init__(self, kafka, connectors):
        super().__init__()
        converters = dict.fromkeys(("key.converter", "value.converter"), "org.apache.kafka.connect.json.JsonConverter")
        worker = self.properties("worker.properties", {
            "bootstrap.servers": kafka.address, "listeners": f"http://{self.address}", **converters,
            "plugin.discovery": "service_load", "offset.storage.file.filename": self.folder / "offsets",
            "offset.flush.interval.ms": 5000})
        files = [self.properties(f"{prefix}.properties", {
            "name": prefix, "topic.prefix": prefix, "database.hostname": "127.0.0.1", "database.user": USER,
            "database.password": PASSWORD, "decimal.handling.mode": "string", **converters, **settings})
            for prefix, settings in connectors.items()]
        self.command = [*self.java(PROGRAMS / "kafka/*", PROGRAMS / "debezium/*"),
                        "org.apache.kafka.connect.cli.ConnectStandalone", worker, *files]


class Canal(Server):
    """Canal's server, from the binlog's present end on. It opens no port."""

    def __init__(self, kafka, mysql, topic, partitions):
        super().__init__()
        home = Path(CANAL).resolve()
        with mysql.connect() as connection, connection.cursor() as cursor:
            cursor.execute("SHOW BINARY LOG STATUS")
            file, position, *_ = cursor.fetchone()
        self.properties("conf/canal.properties", {
            "canal.ip": "127.0.0.1", "canal.register.ip": "127.0.0.1", "canal.metrics.pull.port": 0,
            "canal.serverMode": "kafka", "canal.mq.flatMessage": "true", "canal.destinations": "mall",
            "canal.auto.scan": "false", "canal.file.data.dir": self.folder / "conf",
            "canal.instance.global.mode": "spring", "canal.instance.global.lazy": "false",
            "canal.instance.global.spring.xml": "classpath:spring/file-instance.xml",
            "canal.instance.tsdb.enable": "true", "canal.instance.tsdb.spring.xml": "classpath:spring/tsdb/h2-tsdb.xml",
            "canal.instance.tsdb.url": f"jdbc:h2:{self.folder}/tables;MODE=MYSQL",
            "canal.instance.tsdb.dbUsername": USER, "canal.instance.tsdb.dbPassword": PASSWORD,
            "kafka.bootstrap.servers": kafka.address, "kafka.acks": "all", "kafka.retries": 0,
            "kafka.max.in.flight.requests.per.connection": 1})
        self.properties("conf/mall/instance.properties", {
            "canal.instance.master.address": mysql.address, "canal.instance.mysql.slaveId": 3,
            "canal.instance.master.journal.name": file, "canal.instance.master.position": position,
            "canal.instance.dbUsername": USER, "canal.instance.dbPassword": PASSWORD,
            "canal.instance.filter.regex": r"mall\..*", "canal.instance.parser.parallelThreadSize": 1,
            "canal.mq.topic": topic, "canal.mq.partitionsNum": partitions, "canal.mq.partitionHash": r".*\..*:$pk$"})
        self.write("conf/logback.xml", """<configuration>
            <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
              <encoder><pattern>%level %msg%n</pattern></encoder>
            </appender>
            <root level="WARN"><appender-ref ref="out"/></root></configuration>""")
        for name in ("plugin", "conf/spring"):
            (self.folder / name).symlink_to(home / name)
        self.command = [*self.java(self.folder / "conf", home / "lib/*"),
                        "com.alibaba.otter.canal.deployer.CanalLauncher"]
