"""Runs the commands of docs/tutorial.md and the drills of docs/drills.md, each page in one shell, and compares what
they print with the page. Only the ports are replaced.
"""
import unittest

from marks import heavy, optimised, promise
from pages import PageTest, read, with_free_ports
from test_init import first_of_free_ports


class TutorialTest(PageTest):
    @promise("connected")
    def test_the_commands_print_what_the_page_shows(self):
        page = with_free_ports(read("tutorial.md"), {"7090": str(first_of_free_ports(5))})
        self.follow(page, self.make_repository("build/tutorial/cluster.yml"))

    @optimised
    @heavy
    def test_the_drills_of_recovery(self):
        top = self.make_repository("build/drills/cluster.yml")
        self.addCleanup(self.stop_cluster, top / "build/drills/copy.yml")
        self.follow(with_free_ports(read("drills.md"), {}), top)


if __name__ == "__main__":
    unittest.main(verbosity=2)
