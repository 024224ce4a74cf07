"""The drivers of the feed that reads SQL, against real servers. No cluster runs."""
import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import time
import unittest

from authority import DAY, Authority
from databases import PASSWORD, USER, MariaDB, MySQL, MySQL57, PostgreSQL
from harness import BIN, WAIT_S, free_ports
from marks import long_form

TYPES = "text enum integer decimal float double date datetime binary set".split()
PRIVATE = "13800138000x"  # a value of a row
CLUSTER = """cluster: t
data: d
shards: 1
security: none
timezone: UTC
nodes: [{id: 1, listen: 'tcp://127.0.0.1:1'}]
routers: [{id: 1, listen: 'tcp://127.0.0.1:2'}]
identities: [{name: phone, limit: 1}]
feeds: [%s]
"""


def unhex(digits):
    return None if digits is None else bytes.fromhex(digits).decode()


class Probe:
    """One connection, in the process of sql_probe.c."""

    def __init__(self, url, password=PASSWORD + "\n", **keys):
        self.tmp = tempfile.TemporaryDirectory()
        self.secret, file = (pathlib.Path(self.tmp.name, name) for name in ("secret", "cluster.yml"))
        self.secret.write_text(password, "utf-8")
        feed = {"name": "f", "database": url, "queries": {"q": "q.yml"}, "password_file": "secret", **keys}
        file.write_text(CLUSTER % json.dumps(feed))
        self.process = subprocess.Popen([f"{BIN}/oneid-test-sql", file], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.PIPE, encoding="utf-8")

    def close(self):
        _, said = self.process.communicate(timeout=WAIT_S)
        self.tmp.cleanup()
        assert (self.process.returncode, said) == (0, ""), said

    def send(self, sql, zone="Asia/Shanghai"):
        print(zone, " ".join(sql.split("\n")), sep="\t", file=self.process.stdin, flush=True)
        return self

    def receive(self):
        answer = json.loads(self.process.stdout.readline())
        self.code, self.text = answer["code"], unhex(answer["text"])
        self.names = [unhex(name) for name, _ in answer["columns"]]
        self.types = [TYPES[number] for _, number in answer["columns"]]
        self.cells, self.literals = ([unhex(pair[i]) for pair in answer["cells"]] for i in (0, 1))
        return self

    def read(self, sql, **more):
        """The cells of all rows, in one list."""
        assert self.send(sql, **more).receive().code == "OK", self.text
        return self.cells


class DriverCases:
    """One case runs all `check_` methods, so that they share a server."""

    def test_the_driver(self):
        self.server = self.kind(tls=True).start()
        self.addCleanup(self.server.close)
        self.server.create("mall").close()
        self.sql("CREATE TABLE people (id INT PRIMARY KEY, phone VARCHAR(20))",
                 f"INSERT INTO people VALUES (1, '1'), (2, '{PRIVATE}')")
        for name in filter(lambda name: name.startswith("check_"), dir(self)):
            with self.subTest(name):
                getattr(self, name)()

    def sql(self, *statements):
        return self.server.execute("mall", *statements)

    def probe(self, url=None, **keys):
        probe = Probe(url or self.server.url("mall"), **keys)
        self.addCleanup(probe.close)
        return probe

    def assert_fails(self, probe, code, words, sql="SELECT 1", **more):
        if sql:
            probe.send(sql, **more)
        probe.receive()
        self.assertEqual((probe.code, probe.cells), (code, []), probe.text)
        self.assertRegex(probe.text, words)
        self.assertNotRegex(probe.text, f"{PASSWORD}|{PRIVATE[:6]}")

    def wait_until(self, condition):
        end = time.monotonic() + WAIT_S
        while not condition():
            self.assertLess(time.monotonic(), end)
            time.sleep(0.02)

    def check_each_value_is_exact_and_its_literal_finds_it(self):
        kinds = [("DECIMAL(30, 2)", "1234567890123456789012.50", "1234567890123456789012.50", "decimal"),
                 ("BIGINT", "-9007199254740993", "-9007199254740993", "integer"),
                 ("BOOLEAN", "TRUE", "1", "integer"), ("BIT(1)", "B'1'", "1", "integer"),
                 ("DOUBLE PRECISION", "12345.67", "12345.67", "double"),
                 ("DATE", "'2026-03-01'", "2026-03-01", "date"), ("CHAR(5)", "'ab'", "ab", "text"),
                 ("TEXT", "''", "", "text"), ("TEXT", "'张''三😀'", "张'三😀", "text"),
                 ("TEXT", "CONCAT('a', CHAR(92), ''') OR 1=1 --')".replace("CHAR", self.character),
                  "a\\') OR 1=1 --", "text"), *self.kinds]
        self.sql(*self.lenient, f"CREATE TABLE kinds ({', '.join(f'c{i} {kind[0]}' for i, kind in enumerate(kinds))})",
                 f"INSERT INTO kinds VALUES ({', '.join(kind[1] for kind in kinds)})")
        probe = self.probe()
        self.assertEqual(probe.read("SELECT * FROM kinds"), [kind[2] for kind in kinds])
        self.assertEqual(probe.types, [kind[3] for kind in kinds])
        self.assertRegex(probe.text, rf"^{self.kind.__name__.rstrip('57')} \d+\.\d+")
        for name, literal, cell in list(zip(probe.names, probe.literals, probe.cells)):
            if cell is not None:
                self.assertEqual(probe.read(f"SELECT {name} FROM kinds WHERE {name} IN ({literal})"), [cell])
        self.assertEqual(probe.read("SELECT NULL, id FROM people WHERE id = 1"), [None, "1"])
        self.assertEqual(probe.read('SELECT id AS "a`""b", phone FROM people WHERE id = 0'), [])
        self.assertEqual(probe.read(f'SELECT {probe.names[0]} FROM (SELECT 7 AS "a`""b") q'), ["7"])

    def check_a_wrong_address_or_account_says_what_to_do(self):
        url = self.server.url("mall")
        probe = self.probe(password="not-" + PASSWORD)
        self.assert_fails(probe, "DENIED", "refuses the user or the password; check password_file")
        probe.secret.write_text("")
        self.assert_fails(probe, "CONFIG", "must have one line")
        probe.secret.write_text(f"user={USER}\npassword={PASSWORD}\n")
        self.assert_fails(probe, "CONFIG", "must have one line")
        probe.secret.unlink()
        self.assert_fails(probe, "CONFIG", "cannot read password_file '.*secret': No such file")
        probe.secret.write_text(f"\ufeff{PASSWORD}\r\n", "utf-8")
        self.assertEqual(probe.read("SELECT 1"), ["1"])
        self.assert_fails(self.probe(self.server.url("other")), "CONFIG", "no database of this name.*other")
        self.assert_fails(self.probe(url.replace(str(self.server.port), str(free_ports(1)[0]))), "UNAVAILABLE",
                          "does not answer; check that it runs.*127.0.0.1")

    def check_a_wrong_query_is_named_without_its_keys(self):
        probe = self.probe()
        self.assert_fails(probe, "SYNTAX", "correct it.*mobile", "SELECT mobile FROM people")
        self.assert_fails(probe, "SYNTAX", "correct it.*persons", "SELECT 1 FROM persons")
        self.assert_fails(probe, "SYNTAX", "near 'FROM", f"SELECT id, FROM people WHERE phone IN ('{PRIVATE}')")
        self.assert_fails(probe, "SYNTAX", "syntax error", f"SELECT id FROM people WHERE phone IN '{PRIVATE}'")
        self.assert_fails(probe, "SYNTAX", "correct it", "SELECT 1; SELECT 2")
        self.assert_fails(probe, "INVALID", "cannot convert",
                          "SELECT CAST(phone AS DECIMAL(20)) FROM people ORDER BY id")
        self.assert_fails(probe, "INVALID", "several rows", "SELECT (SELECT phone FROM people)")

    def check_even_an_account_that_may_write_does_not(self):
        self.sql("CREATE TABLE open (id INT)", f"GRANT ALL ON open TO {USER}")
        self.assert_fails(self.probe(), "SYNTAX", "a feed only reads", "INSERT INTO open VALUES (1)")
        self.assertEqual(self.sql("SELECT * FROM open"), [])
        self.assert_fails(self.probe(), "DENIED", "GRANT SELECT", f"SELECT * FROM {self.forbidden}")

    def check_a_timeout_or_too_much_leaves_no_part_of_the_answer(self):
        self.sql("CREATE TABLE numbers (n INT)",
                 f"INSERT INTO numbers VALUES {', '.join(f'({n})' for n in range(300))}")
        endless = ("SELECT a.n FROM numbers a, numbers b, numbers c, numbers d, numbers e "
                   "WHERE a.n + b.n + c.n + d.n + e.n < 2")
        self.assert_fails(self.probe(timeout="100ms"), "TIMEOUT", "took too long; index", endless)
        probe = self.probe()
        self.assert_fails(probe, "TOO_LARGE", "64 MiB", "SELECT REPEAT('x', 1000000) FROM numbers a, numbers b")
        self.assertEqual(probe.read("SELECT COUNT(*) FROM numbers"), ["300"])

    def check_a_lock_is_no_reason_to_refuse_rows(self):
        with contextlib.closing(self.server.connect("mall")) as owner, owner.cursor() as cursor:
            cursor.execute(self.lock)
            self.assert_fails(self.probe(timeout="2s"), "UNAVAILABLE", "for a lock", "SELECT id FROM people")

    def check_another_thread_cancels(self):
        probe = self.probe(timeout="1h").send(f"SELECT {self.sleep}(3000)")
        self.wait_until(lambda: self.sql(self.sleepers))
        probe.process.send_signal(signal.SIGUSR1)
        self.assert_fails(probe, "CANCELLED", "cancelled", None)
        self.assert_fails(probe, "CANCELLED", "cancelled")

    def check_it_connects_again_and_sees_new_rows(self):
        probe = self.probe()
        self.sql("CREATE TABLE news (id INT)")
        self.assertEqual(probe.read("SELECT id FROM news"), [])
        self.sql("INSERT INTO news VALUES (1)")
        self.assertEqual(probe.read("SELECT id FROM news"), ["1"])
        self.restart()
        self.assertEqual(probe.read("SELECT id FROM news"), ["1"])
        self.server.kill()
        self.assert_fails(probe, "UNAVAILABLE", "does not answer")
        self.server.start().connect().close()
        self.assertEqual(probe.read("SELECT id FROM news"), ["1"])

    def restart(self):
        self.server.kill()
        self.server.start().connect().close()

    def check_tls_is_verified(self):
        ca_file, url = self.server.ca_file, self.server.url
        self.assertRegex(self.probe(ca_file=ca_file).read(self.cipher)[-1], "AES|CHACHA")
        self.assertFalse(self.probe().read(self.cipher)[-1])
        other = Authority(self.enterContext(tempfile.TemporaryDirectory())).folder
        for probe in (self.probe(tls="on"), self.probe(ca_file=f"{other}/root.pem"),
                      self.probe(ca_file=f"{other}/config"), self.probe(url("mall", "localhost"), ca_file=ca_file)):
            self.assert_fails(probe, "CONFIG", "certificate is not trusted; put its authority into ca_file")
        self.assert_fails(self.probe(ca_file="absent.pem"), "CONFIG", "cannot read '.*absent.pem'")
        self.server.authority.issue("old", ends=-DAY)
        self.server.authority.install("old")
        self.restart()
        self.assert_fails(self.probe(ca_file=ca_file), "CONFIG", "certificate is not trusted")
        self.server.command.append(self.without_tls)
        self.restart()
        self.assert_fails(self.probe(ca_file=ca_file), "CONFIG", "offers no TLS")
        self.assertEqual(self.probe(tls="off").read("SELECT 1"), ["1"])


class MySQLCases(DriverCases):
    character, sleep, forbidden = "CHAR", "SLEEP", "mysql.user"
    lenient = ["SET sql_mode = ''"]  # to store zero dates
    lock = "LOCK TABLES people WRITE"
    sleepers = "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'SELECT SLEEP%'"
    cipher = "SHOW SESSION STATUS LIKE 'Ssl_cipher'"
    kinds = [("BIGINT UNSIGNED", "18446744073709551615", "18446744073709551615", "integer"),
             ("BIT(10)", "513", "513", "integer"), ("ENUM('b', 'a')", "'a'", "a", "enum"),
             ("VARCHAR(9) CHARACTER SET gbk", "'武汉'", "武汉", "text"), ("BINARY(2)", "X'00ff'", "00ff", "binary"),
             ("DATETIME(3)", "'2026-03-01 09:30:00.120'", "2026-03-01 09:30:00.120", "datetime"),
             ("DATETIME", "'0000-00-00 00:00:00'", None, "datetime"), ("DATE", "'0000-00-00'", None, "date")]

    def check_bits_are_numbers_also_in_expressions(self):
        self.sql("CREATE TABLE flags (id INT PRIMARY KEY, b BIT(1), w BIT(8), f FLOAT)",
                 "INSERT INTO flags VALUES (1, 1, 49, 0.5)")
        probe = self.probe()
        for cell in "b", "MAX(b)", "IFNULL(b, 0)", "COALESCE(b, b)", "IF(id, b, b)", "b = 1", "(SELECT b FROM flags)":
            for sql in (f"SELECT {cell} FROM flags GROUP BY id", f"SELECT * FROM (SELECT {cell} x FROM flags) q",
                        f"SELECT * FROM (SELECT {cell} x FROM flags GROUP BY id) q"):
                flag, = probe.read(sql)  # 5.7 gives IFNULL's digit as bytes, which the feed reads as UTF-8
                self.assertEqual(unhex(flag) if probe.types == ["binary"] else flag, "1", sql)
        self.assertEqual(probe.read("SELECT * FROM (SELECT w, COALESCE(w, w) + 0 FROM flags) q"), ["49", "49"])
        if self.kind is not MariaDB:
            self.assert_fails(probe, "SYNTAX", r"add \+ 0 to it: x", "SELECT COALESCE(w, w) x FROM flags")
        else:
            self.assertEqual(probe.read("SELECT COALESCE(w, w) FROM flags"), ["49"])
        self.assertEqual((probe.read("SELECT f FROM flags"), probe.types), (["0.5"], ["float"]))

    def check_the_servers_settings_change_no_answer(self):
        self.sql("SET GLOBAL sql_select_limit = 1, autocommit = 0, group_concat_max_len = 4",
                 "SET GLOBAL sql_mode = 'NO_BACKSLASH_ESCAPES,ANSI_QUOTES'")
        probe = self.probe()
        self.assertEqual(probe.read("SELECT id FROM people ORDER BY id"), ["1", "2"])
        self.assertEqual(probe.read(r"SELECT 'a\'"), ["a\\"])
        self.assertEqual(probe.read(f"SELECT {probe.literals[0]}"), ["a\\"])
        self.assertEqual(probe.read("SELECT id FROM people WHERE id > 0 && BINARY phone = '1'"), ["1"])
        self.assert_fails(probe, "INVALID", "raise its group_concat_max_len", "SELECT GROUP_CONCAT(phone) FROM people")
        self.sql("SET GLOBAL max_error_count = 0")
        self.assert_fails(self.probe(), "INVALID", "warning|GROUP_CONCAT", "SELECT GROUP_CONCAT(phone) FROM people")
        self.restart()

    def check_a_zone_without_tables_is_an_offset(self):
        self.sql("SET time_zone = '+00:00'", "CREATE TABLE times (t TIMESTAMP, d DATETIME)",
                 "INSERT INTO times VALUES ('2026-01-01 00:00:00', '2026-01-01 00:00:00')")
        probe = self.probe()
        for zone, local in (("Asia/Shanghai", "2026-01-01 08:00"), ("-03:30", "2025-12-31 20:30"),
                            ("UTC", "2026-01-01 00:00"), ("Asia/Shanghai", "2026-01-01 08:00")):
            self.assertEqual(probe.read("SELECT * FROM times", zone=zone), [f"{local}:00", "2026-01-01 00:00:00"])
        self.assertEqual(probe.read("SELECT d FROM times", zone="Europe/Berlin"), ["2026-01-01 00:00:00"])
        self.assertEqual(probe.read("SELECT from_unixtime(3600)"), ["1970-01-01 09:00:00"])
        for cell in "t", "from_unixtime(3600)", "UNIX_TIMESTAMP(d)":
            self.assert_fails(probe, "SYNTAX", "load its zone tables", f"SELECT {cell} FROM times",
                              zone="Europe/Berlin")

    def check_a_timestamp_in_an_expression_needs_the_zone_tables(self):
        """In Berlin the first is on 1 January and the second on 2 July. No single offset gives both."""
        self.sql("SET time_zone = '+00:00'", "CREATE TABLE sales (paid TIMESTAMP NULL, paid_on DATE)",
                 "CREATE TABLE plans (paid DATETIME)",
                 "INSERT INTO sales VALUES ('2026-01-01 22:30:00', NULL), ('2026-07-01 22:30:00', NULL)")
        probe = self.probe()
        for sql in ("SELECT DATE(paid) FROM sales", "SELECT /* it's a text */ CONCAT(s.`PAID`) FROM sales s",
                    "SELECT 1 FROM sales WHERE paid >= '2026-07-02'"):
            self.assert_fails(probe, "SYNTAX", "load its zone tables.*Berlin paid", sql, zone="Europe/Berlin")
        for sql in ("SELECT DATE(paid) FROM plans", "SELECT paid_on, 'was paid' FROM sales paid_sales",
                    "SELECT paid IS NULL FROM sales WHERE `paid` is not null"):
            probe.read(sql, zone="Europe/Berlin")
        self.assertEqual(probe.read("SELECT DATE(paid) FROM sales"), ["2026-01-02", "2026-07-02"])


class MariaDBTest(MySQLCases, unittest.TestCase):
    kind, without_tls = MariaDB, "--skip-ssl"


@long_form
@unittest.skipUnless(os.path.exists(MySQL.program), "MySQL is not installed: tools/packages chain")
class MySQLTest(MySQLCases, unittest.TestCase):
    kind, without_tls = MySQL, MySQL.without_tls


@long_form
@unittest.skipUnless(os.path.exists(MySQL57.program), "MySQL 5.7 is not installed: tools/packages chain")
class MySQL57Test(MySQLCases, unittest.TestCase):
    kind, without_tls = MySQL57, MySQL57.without_tls

    def check_tls_is_verified(self):
        """This build cannot read a key of an elliptic curve, so it starts without TLS."""
        self.assert_fails(self.probe(ca_file=self.server.ca_file), "CONFIG", "offers no TLS")


class PostgreSQLTest(DriverCases, unittest.TestCase):
    kind, without_tls = PostgreSQL, "--ssl=off"
    character, sleep, forbidden = "CHR", "pg_sleep", "pg_authid"
    lenient = []
    lock = "BEGIN; LOCK TABLE people"
    sleepers = "SELECT 1 FROM pg_stat_activity WHERE query LIKE 'SELECT pg_sleep%'"
    cipher = "SELECT cipher FROM pg_stat_ssl WHERE pid = pg_backend_pid()"
    kinds = [("BYTEA", r"'\x00ff'", "00ff", "binary"), ("REAL", "0.5", "0.5", "float"),
             ("TIMESTAMP", "'2026-03-01 09:30:00.12'", "2026-03-01 09:30:00.12", "datetime"),
             ("TIMESTAMPTZ", "'2026-03-01 00:00:00Z'", "2026-03-01 08:00:00+08", "datetime"),
             ("DATE", "'infinity'", None, "date"),
             ("UUID", f"'{'a' * 32}'", "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa", "text")]

    def check_the_servers_settings_change_no_answer(self):
        self.sql(*(f"ALTER ROLE {USER} SET {setting}" for setting in (
            "DateStyle = German", "bytea_output = escape", "client_encoding = GBK", "client_min_messages = error")),
            """CREATE FUNCTION loud(t TEXT) RETURNS INT LANGUAGE plpgsql
               AS $$BEGIN RAISE WARNING '%', t; RETURN 1; END$$""")
        probe = self.probe()
        self.assertEqual(probe.read("SELECT to_timestamp(0), 'a'::bytea, '武汉'", zone="+08:00"),
                         ["1970-01-01 08:00:00+08", "61", "武汉"])
        self.assert_fails(probe, "INVALID", "run the query in its client", "SELECT loud(phone) FROM people")
        self.assert_fails(probe, "INVALID", "divides by zero", "SELECT 1 / (id - 2) FROM people")
        self.assert_fails(probe, "SYNTAX", "42P01$", "SELECT phone::regclass FROM people WHERE id = 2")
        self.sql(f"ALTER ROLE {USER} RESET ALL")


class SilentPortTest(unittest.TestCase):
    def test_a_port_that_never_answers_is_given_up(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            probes = [Probe(f"{scheme}://u@127.0.0.1:{silent.getsockname()[1]}/d").send("SELECT 1")
                      for scheme in ("mysql", "postgresql")]
            for probe in probes:
                self.addCleanup(probe.close)
                self.assertEqual(probe.receive().code, "UNAVAILABLE")
                self.assertIn("its host, port and kind", probe.text)
