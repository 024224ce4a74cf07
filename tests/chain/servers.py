"""Runs Kafka, Kafka Connect, Canal, and the databases that they follow, as tests/integration/databases.py does."""
import os
import socket
from pathlib import Path

import databases
from authority import Authority
from databases import PASSWORD, USER, Server
from harness import free_ports

PROGRAMS = Path(__file__).resolve().parents[2] / "build/chain"
CANAL = os.environ.get("ONEID_TEST_CANAL")  # the folder of Canal's server, with conf, lib and plugin


class MySQL(databases.MySQL):
    """The reader may follow the binlog of the database `mall`."""

    def __init__(self):
        super().__init__()
        self.write("first.sql", f"""CREATE DATABASE mall CHARACTER SET utf8mb4;
            CREATE USER {USER} IDENTIFIED BY '{PASSWORD}';
            GRANT SELECT, RELOAD, SHOW DATABASES, SHOW VIEW, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {USER};
            """)
        self.command.remove(self.without_tls)
        self.command.append("--default-time-zone=+08:00")  # Java takes the system's name CST for Chicago

    def open_connection(self, name="mall"):
        """The shop stores zero dates."""
        connection = super().open_connection(name)
        connection.query("SET sql_mode = 'STRICT_TRANS_TABLES'")
        return connection

    def connector(self, kafka):
        return {"connector.class": "io.debezium.connector.mysql.MySqlConnector", "database.port": self.port,
                "database.server.id": 2, "schema.history.internal.kafka.bootstrap.servers": kafka.address,
                "schema.history.internal.kafka.topic": "history"}


class PostgreSQL(databases.PostgreSQL):
    def __init__(self):
        super().__init__(owner=USER, zone="UTC")
        self.command.append("--wal_level=logical")

    def connector(self):
        return {"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "database.port": self.port,
                "database.dbname": "postgres", "plugin.name": "pgoutput"}


class JavaServer(Server):
    def properties(self, name, settings):
        return self.write(name, "".join(f"{key}={value}\n" for key, value in settings.items()).replace("\\", "\\\\"))

    def java(self, *class_path):
        """With a hosts file of its own, Java asks no name server."""
        hosts = self.write("hosts", f"127.0.0.1 localhost {socket.gethostname()}\n")
        return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xshare:auto", "-XX:-UsePerfData", "-Xmx512m",
                f"-Djdk.net.hosts.file={hosts}", "-Djava.net.preferIPv4Stack=true", f"-Djava.io.tmpdir={self.folder}",
                "-Dfile.encoding=UTF-8", "-Duser.timezone=UTC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                "-cp", ":".join(map(str, class_path))]


class Kafka(JavaServer):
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


class Connect(JavaServer):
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


class Canal(JavaServer):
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
