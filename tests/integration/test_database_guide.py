"""A new user follows docs/database.md, from the GRANT to sales by category, against a real MariaDB."""
import json
import re
import shlex
import subprocess

from databases import MariaDB
from marks import promise
from pages import ROOT, PageTest, read
from test_init import ENV, first_of_free_ports, wait


class DatabaseGuideTest(PageTest):
    def setUp(self):
        self.server = MariaDB().start()
        self.addCleanup(self.server.close)
        self.server.connect().close()
        subprocess.run(self.server.client(), input=(ROOT / "docs/recipes/mall.sql").read_bytes(), check=True)
        self.top = self.make_repository("cluster.yml")

    def page(self):
        """The page with free ports. Its SQL goes to the owner's client, and it hides how the cluster starts."""
        start = f"oneidctl init --port {first_of_free_ports(3)} >log && oneidctl up >>log"
        page = read("database.md").replace("127.0.0.1:3306", self.server.address)
        page = page.replace("```\noneidctl init && oneidctl up\n", f"```sh\n{start}\n")
        client = shlex.join(self.server.client())
        return re.sub(r"```sql\n(.*?)```", rf"```sh\n{client} <<'END'\n\1END\n```", page, flags=re.S)

    def ctl(self, *args):
        return json.loads(subprocess.check_output(["oneidctl", *args, "--json"], cwd=self.top, env=ENV))

    @promise("database")
    def test_the_guide_and_then_changes_of_the_shop(self):
        self.follow_recipe(self.page(), self.top)
        (order,) = (item for item in self.ctl("history", "member:1")["items"] if item["refunds"])
        self.assertEqual(round((order["refunds"][0]["ts"] - order["ts"]) / 86400000), 1)  # not the day of loading
        self.server.execute("mall", "UPDATE users SET wallet = 300 WHERE id = 1",
                            "UPDATE users SET deleted = TRUE WHERE id = 2",
                            "UPDATE orders SET status = 1, paid_at = NOW() WHERE id = 5",
                            "UPDATE items SET qty = 2, price = 40 WHERE id = 3")
        figures = "count(tag(closed)), sum(mall_points), sum(order.amount, 90d), sum(order.line.qty, 90d)"
        wait(lambda: self.ctl("report", "true", "--measure", figures)["rows"] == [[2, 420, 450, 7]])
        checked = self.ctl("check", "--quick")
        self.assertEqual([found for found in checked["cluster"] + checked["warnings"] if "feed_" in str(found)], [])
        self.assertNotIn("a-long-password", (self.top / "data/feed-mall.log").read_text())
