"""A feed that reads SQL meets MySQL 8.4 and 5.7, with the tests that a landing runs against MariaDB."""
import unittest

import test_sql_cursor
import test_sql_newcomer
import test_sql_property
import test_sql_servers
from databases import MySQL, MySQL57
from sql_cases import Cases
from sql_malls import Malls


class CasesTest(Cases, unittest.TestCase):
    server_class = MySQL


class MallsTest(Malls, unittest.TestCase):
    server_class = MySQL


class NewcomerTest(test_sql_newcomer.NewcomerTest):
    server_class = MySQL


class ServersTest(test_sql_servers.MySQLCases, unittest.TestCase):
    server_class = MySQL


class Servers57Test(ServersTest):
    server_class = MySQL57


class CursorTest(test_sql_cursor.Cursor, unittest.TestCase):
    server_class = MySQL


class SkippedHourTest(test_sql_cursor.SkippedHourTest):
    database = MySQL


class RepeatedHourTest(test_sql_cursor.RepeatedHourTest):
    database = MySQL


class Cursor57Test(CursorTest):
    server_class = MySQL57


class SkippedHour57Test(SkippedHourTest):
    database = MySQL57


class RepeatedHour57Test(RepeatedHourTest):
    database = MySQL57


class Cases57Test(CasesTest):
    server_class = MySQL57


class Malls57Test(MallsTest):
    server_class = MySQL57


class Newcomer57Test(NewcomerTest):
    server_class = MySQL57


class PropertyTest(unittest.TestCase):
    maxDiff = None

    def test_ten_seeds(self):
        test_sql_property.play(self, MySQL, test_sql_property.SEED + 200, 10)

    def test_five_seeds_on_5_7(self):
        test_sql_property.play(self, MySQL57, test_sql_property.SEED + 300, 5)
