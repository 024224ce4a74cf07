"""One schema for a brand: cluster.yml, oneidctl init, the quickstart, the Helm chart and Compose."""
import contextlib
import http.server
import json
import os
import re
import shutil
import subprocess
import textwrap
import threading
import unittest
import uuid

import yaml
from harness import patient
from provider_mock import SECRET, ProviderMock
from test_init import ENV, ROOT, FolderTest, first_of_free_ports, wait

CHART = ROOT / "tools/packaging/helm"
COMPOSE = (ROOT / "tools/packaging/docker/cluster.yml").read_text(encoding="utf-8")
RETAIL = (CHART / "retail.yml").read_text(encoding="utf-8")
HELM = shutil.which("helm", path=f"{ROOT}/build/helm/bin:{os.environ['PATH']}")
needs_helm = unittest.skipUnless(HELM, "skipped: rendering the chart needs helm, which `tools/packages land` installs "
                                       "with micromamba")
RELEASE_0_5 = "36bcb8f8"
# The chart and Compose had this one.
SCHEMA_0_5 = """timezone: Asia/Shanghai
strict: false
identities:
  - {name: member, limit: 1}
  - {name: openid, limit: 20}
  - {name: phone, limit: 3, normalize: phone, country: CN}
  - {name: email, limit: 5, normalize: email}
traits:
  - {name: name, type: string}
  - {name: city, type: enum}
  - {name: points, type: counter}
events:
  order: {fields: {amount: number}, metrics: [count, sum(amount)], keep_days: 1100}
"""


def from_timezone(cluster_file):
    return cluster_file[cluster_file.index("\ntimezone:") + 1:]


class SchemaTest(FolderTest):
    """Runs the schema of a cluster file on one local node."""

    def write(self, schema):
        port = self.port = getattr(self, "port", None) or first_of_free_ports(3)
        (self.folder / "cluster.yml").write_text(patient(textwrap.dedent(f"""\
            cluster: shop
            data: ./data
            shards: 1
            security: {{keys: ./keys}}
            sources: ./keys/sources.yml
            nodes: [{{id: 1, listen: "tcp://127.0.0.1:{port}"}}]
            routers: [{{id: 1, listen: "tcp://127.0.0.1:{port + 1}"}}]
            gateways: [{{id: 1, listen: "http://127.0.0.1:{port + 2}"}}]
            """) + schema), encoding="utf-8")

    def send(self, *events):
        lines = (json.dumps({"message_id": uuid.uuid4().hex, **event}) for event in events)
        (self.folder / "events.jsonl").write_text("\n".join(lines))
        self.assertIn("rejected 0, refused links 0, ignored fields 0", self.ctl("import", "events.jsonl").stdout)

    def rows(self, *options):
        return json.loads(self.ctl("report", "true", *options, "--json").stdout)["rows"]

    def assert_serves_a_brand(self, cluster_file):
        mock = self.enterContext(contextlib.closing(ProviderMock()))
        (self.folder / "sms.secret").write_text(SECRET)
        channel = mock.webhook("aliyun_sms", name="sms", secret_file="sms.secret", consent="marketing.sms",
                               hours="00:00..24:00")
        (self.folder / "crm.secret").write_text("whsec_" + "a1B2" * 8)
        webhook = {"name": "crm", "url": mock.url, "secret_file": "crm.secret", "ids": ["phone"]}
        self.write(f"channels: [{json.dumps(channel)}]\nwebhooks: [{json.dumps(webhook)}]\n"
                   f"{from_timezone(cluster_file)}")
        self.ctl("up")
        self.assert_a_refund_lowers_revenue()
        self.assert_a_text_goes_to_the_newest_phone_and_to_no_refuser(mock)
        self.assert_joined_accounts_reach_a_level()

    def assert_knows_goods_shops_and_walk_ins(self):
        def warnings():
            return subprocess.run(["oneidctl", "check", "--json"], cwd=self.folder, env=ENV, capture_output=True,
                                  encoding="utf-8", check=False).stdout

        sale = {"name": "order", "order_no": "W", "shop": "north", "guide": "g1",
                "lines": [{"sku": "cup", "amount": 9}]}
        self.send({"ids": {"receipt": "W"}, "event": sale},
                  {"ids": {"member": "M1"}, "traits": {"store": "north", "guide": "g1", "lat": 31.3, "lon": 120.6}})
        self.assertNotIn("table_lacks_rows", warnings(), "an empty table is not in use")
        self.ctl("table", "set", "products", "cup", "brand=A")
        self.ctl("table", "set", "guides", "g1", "name=徐佳")
        self.ctl("table", "set", "shops", "north", "region=华东", "status=open", "lat=31.2", "lon=121.5")
        wait(lambda: self.ctl("count", "store.region = 华东 and exists(guide.name) and "
                              "nearest(shops where status = open, lat, lon) = north").stdout == "1 of 4 members\n")
        self.assertEqual(self.rows("--of", "order.line", "--walk-ins", "--where", "sku.brand = A", "--by",
                                   "order.line.shop.region, walk_in"), [["华东", 1, 1]])
        self.assertIn("table_lacks_rows", warnings())

    def assert_joined_accounts_reach_a_level(self):
        self.send(*({"ids": {key: "lin"}, "event": {"name": "order", "order_no": key, "amount": 2500}}
                    for key in ("tmall", "douyin")))
        self.send({"ids": {"tmall": "lin", "douyin": "lin"}})
        self.assertEqual(self.ctl("count", "level = gold and exists(level_until)").stdout, "1 of 4 members\n")

    def assert_a_refund_lowers_revenue(self):
        order = {"name": "order", "order_no": "A"}
        sale = {**order, "shop": "north", "amount": 100, "lines": [{"sku": "tea", "qty": 2, "amount": 120}]}
        self.send({"ids": {"member": "M1"}, "event": sale},
                  {"ids": {"member": "M1"}, "event": {**order, "refund": "R1", "amount": 40}})
        self.assertEqual(self.rows("--measure", "sum(order.amount, 30d), sum(points)"), [[60, 60]])
        self.assertEqual(self.rows("--of", "order.line", "--by", "order.line.shop", "--measure",
                                   "sum(order.line.paid)"), [["north", 60]])
        self.assertCountEqual(self.rows("--of", "order.entry", "--by", "order.entry.kind", "--measure",
                                        "sum(order.entry.amount)"), [["sale", 100], ["refund", -40]])

    def assert_a_text_goes_to_the_newest_phone_and_to_no_refuser(self, mock):
        yes = {"consent": {"marketing.sms": True}}
        self.send({"ids": {"member": "M1", "phone": "13900000011"}, "ts": "2025-03-01T10:00:00", **yes},
                  {"ids": {"member": "M1", "phone": "13900000099"}, "ts": "2025-04-01T10:00:00"},
                  {"ids": {"member": "M2", "phone": "13900000022"}, **yes},
                  {"ids": {"member": "M2"}, "consent": {"marketing.sms": False}},
                  {"ids": {"member": "M3", "phone": "13900000033"}})

        def define(kind, name, definition):
            (self.folder / "sale.yml").write_text(json.dumps(definition))
            done = self.ctl(kind, "define", name, "sale.yml")
            return done.stdout + done.stderr

        def automate(name, when, **step):
            return define("automation", name, {"when": when, "from": "start", "steps": [{"name": "text", **step}]})

        define("template", "sale", {"channel": "sms", "code": "SMS_1", "text": "新品上市。拒收请回复R"})
        with self.assertRaisesRegex(AssertionError, "a post needs a consent"):
            automate("careless", "tag(nobody)", post="crm")
        automate("sale", "true", send="sale")
        wait(lambda: self.ctl("count", "count(step where outcome != unknown, 7d) = 1").stdout == "3 of 3 members\n")
        self.assertEqual([request["to"] for request in mock.requests()], ["13900000099"])


class InitTest(SchemaTest):
    def test_its_schema_is_the_one_and_serves_a_brand(self):
        self.assertIn(f"\n\n{RETAIL}\n# Gateways post ", (ROOT / "cluster.yml").read_text(encoding="utf-8"),
                      "run tools/packaging/copy-schema")
        self.ctl("init", "-c", "written.yml")
        retail = (self.folder / "written.yml").read_text(encoding="utf-8")
        self.assertIn(RETAIL, retail)
        self.assert_serves_a_brand(retail)
        self.assert_knows_goods_shops_and_walk_ins()
        (self.folder / "members.csv").write_text("会员号,成长值\nG1,6000\n", encoding="utf-8")
        self.assertRegex(self.ctl("import", "members.csv", "--guess", "--preview").stdout,
                         "成长值: balance growth +# the levels do not read this counter")


class QuickstartTest(SchemaTest):
    """The script runs until it would start its cluster."""

    def setUp(self):
        super().setUp()
        self.top = self.folder / "top"
        self.copy = self.top / "data/quickstart/cluster.yml"
        (self.top / "tools").mkdir(parents=True)
        for name in ("cluster.yml", "tools/quickstart", "tools/demo"):
            shutil.copy(ROOT / name, self.top / name)
        (self.top / "oneidctl").write_text(f'#!/bin/sh\n[ "$1" = init ] || exit 9\n'
                                           f'exec "{shutil.which("oneidctl", path=ENV["PATH"])}" "$@"\n')
        (self.top / "oneidctl").chmod(0o700)

    def quickstart(self, *options):
        return self.run_command(self.top / "tools/quickstart", *options, status=9,
                                env={**ENV, "ONEID_QUICKSTART_BIN": str(self.top)}).stderr

    def test_its_schema_serves_a_brand(self):
        self.quickstart()
        self.quickstart("--port", "7200")
        text = self.copy.read_text(encoding="utf-8")
        on_port = (self.top / "data/quickstart-7200/cluster.yml").read_text(encoding="utf-8")
        self.assertEqual(from_timezone(on_port), from_timezone(text))
        for file in text, on_port:
            self.assertRegex(file, r"\n.+ folder of this file\nshards: 6 .*\nreplicas: 3 ")
        self.assertIn("\n  cards: [plus]\n", text)
        self.assert_serves_a_brand(text)

    def test_a_folder_keeps_its_first_schema(self):
        self.quickstart()
        text = self.copy.read_text(encoding="utf-8")
        self.assertEqual(self.quickstart(), "")
        self.edit_top("\nearliest: 2000", "\nearliest: 2001")
        self.assertIn("make the same changes there", self.quickstart())
        self.assertEqual(self.copy.read_text(encoding="utf-8"), text)

    def test_a_schema_that_was_edited_before_the_first_run_is_taken(self):
        self.edit_top("Asia/Shanghai", "Asia/Tokyo")
        self.quickstart()
        self.assertRegex(self.copy.read_text(encoding="utf-8"), "(?s)\ntimezone: Asia/Tokyo.*\n  cards:")

    def edit_top(self, old, new):
        file = self.top / "cluster.yml"
        file.write_text(file.read_text(encoding="utf-8").replace(old, new), encoding="utf-8")


class ComposeTest(SchemaTest):
    def test_its_schema_is_the_one_and_serves_a_brand(self):
        self.assertTrue(COMPOSE.endswith("\n\n" + RETAIL), "run tools/packaging/copy-schema")
        self.ctl("config", "-c", ROOT / "tools/packaging/docker/cluster.yml")
        self.assert_serves_a_brand(COMPOSE)

    def deal(self, *keys):
        """Runs the script of the service `deal` on these files, and returns the files of each server."""
        service = yaml.safe_load((ROOT / "tools/packaging/docker/compose.yml").read_text())["services"]["deal"]
        servers = [volume.rpartition("/")[2] for volume in service["volumes"] if ":/deal/" in volume]
        for folder in "keys", *(f"deal/{server}" for server in servers):
            (self.folder / folder).mkdir(parents=True, exist_ok=True)
        for name in *keys, *(f"{server}.key" for server in servers if server != "feed"):
            (self.folder / "keys" / name).touch()
        script = service["command"][-1].replace("$$", "$").replace(" -o oneid -g oneid", "").replace("/deal/", "deal/")
        self.run_command("sh", "-ec", script)
        return {server: sorted(os.listdir(self.folder / "deal" / server)) for server in servers}

    def test_only_the_feed_gets_the_password_of_its_database(self):
        before = self.deal("gateways.secret", "backup-archive.secret", "mix_mobile.secret")
        self.assertEqual((before["feed"], before["router-1"]), ([], ["mix_mobile.secret", "router-1.key"]))
        self.assertEqual(self.deal("feed.key", "feed-mall.secret"),
                         {**before, "feed": ["feed-mall.secret", "feed.key"]})

    def test_data_of_the_former_schema_keeps_it_until_the_file_is_applied(self):
        self.write(SCHEMA_0_5)
        self.ctl("up")
        self.send({"ids": {"member": "M0", "phone": "13900000010"}, "counters": {"points": 5}})
        former = self.ctl("schema", "show").stdout
        self.ctl("down")
        self.write(from_timezone(COMPOSE))
        self.ctl("up")
        self.send({"ids": {"member": "M0"}, "event": {"name": "order", "amount": 30}})
        self.assertEqual(self.ctl("schema", "show").stdout, former)
        self.assertIn("schema_differs", self.ctl("check", "--quick", "--json", status=1).stdout)
        self.ctl("schema", "apply", "--yes")
        self.assertIn("\nconsents:", self.ctl("schema", "show").stdout)
        self.assertEqual(self.rows("--measure", "sum(order.amount, 30d), sum(points)"), [[30, 5]])


class KubernetesMock(http.server.BaseHTTPRequestHandler):
    """Has the kinds that the chart makes, the server's `config_map`, and its `others` by kind and name."""
    KINDS = {"v1": "ConfigMap PersistentVolumeClaim Secret Service ServiceAccount",
             "apps/v1": "Deployment StatefulSet", "batch/v1": "Job", "policy/v1": "PodDisruptionBudget",
             "rbac.authorization.k8s.io/v1": "Role RoleBinding"}

    def do_GET(self):
        answers = {"/version": {"major": "1", "minor": "34", "gitVersion": "v1.34.0"}, "/api": {"versions": ["v1"]},
                   "/apis": {"groups": [{"name": name[:-3], "versions": [{"groupVersion": name, "version": "v1"}]}
                                        for name in self.KINDS if name != "v1"]},
                   "/api/v1/namespaces/default/secrets": {"apiVersion": "v1", "kind": "SecretList", "items": []},
                   "/api/v1/namespaces/default/configmaps/shop": self.server.config_map}
        for name, kinds in self.KINDS.items():
            answers["/api/v1" if name == "v1" else f"/apis/{name}"] = {"groupVersion": name, "resources": [
                {"name": f"{kind.lower()}s", "kind": kind, "namespaced": True} for kind in kinds.split()]}
        for (kind, name), one in self.server.others.items():
            group = "/api/v1" if one["apiVersion"] == "v1" else f"/apis/{one['apiVersion']}"
            answers.setdefault(f"{group}/namespaces/default/{kind.lower()}s/{name}", one)
        answer = answers.get(self.path.partition("?")[0])
        self.send_response_only(200 if answer else 404)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(answer or {"kind": "Status", "reason": "NotFound", "code": 404}).encode())


class RenderingTest(SchemaTest):
    def setUp(self):
        super().setUp()
        self.api = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), KubernetesMock))
        self.api.others = {}
        threading.Thread(target=self.api.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(self.api.shutdown)
        (self.folder / "kubeconfig").write_text(json.dumps({
            "current-context": "mock", "contexts": [{"name": "mock", "context": {"cluster": "mock"}}],
            "clusters": [{"name": "mock", "cluster": {"server": f"http://127.0.0.1:{self.api.server_port}"}}]}))

    def render(self, installed=None, chart=CHART, **values):
        """The chart's cluster file, where the release has the file `installed`."""
        self.api.config_map = installed and {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "shop"},
                                             "data": {"cluster.yml": installed}}
        (self.folder / "values.json").write_text(json.dumps({"image": "oneid", **values}))
        objects = self.run_command(HELM, "template", "shop", chart, "-f", "values.json", "--dry-run=server",
                                   "--disable-openapi-validation",
                                   *["--is-upgrade"] * bool(installed or self.api.others),
                                   env={"HOME": str(self.folder), "KUBECONFIG": "kubeconfig"}).stdout
        self.made = {(one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(objects) if one}
        self.pods = {name: one["spec"]["template"]["spec"] for (_, name), one in self.made.items()
                     if "template" in one.get("spec", {})}
        of_pods, of_hook = re.findall(r"^  cluster.yml: \|\n((?:    .*\n|\n)*)", objects, re.M)
        self.assertEqual(of_pods, of_hook)
        text = textwrap.dedent(of_pods).rstrip() + "\n"
        (self.folder / "rendered.yml").write_text(text, encoding="utf-8")
        self.ctl("config", "-c", "rendered.yml")
        return text

    def chart_0_5(self):
        archive = subprocess.run(["git", "-C", ROOT, "archive", RELEASE_0_5, "tools/packaging/helm"],
                                 capture_output=True, check=False)
        if archive.returncode:
            self.skipTest(f"skipped: the chart of release 0.5, because git does not find commit {RELEASE_0_5}")
        subprocess.run(["tar", "x", "-C", self.folder], input=archive.stdout, check=True)
        return self.folder / "tools/packaging/helm"


class ChartTest(RenderingTest):
    def test_the_chart_has_no_copy_of_the_schema(self):
        """Without helm, this and InitTest are all that is known of the chart."""
        self.assertIn('\nschema: ""\n', (CHART / "values.yaml").read_text(encoding="utf-8"))
        self.assertIn('.Files.Get "retail.yml"', (CHART / "templates/_cluster.tpl").read_text(encoding="utf-8"))

    @needs_helm
    def test_its_schema_is_the_one_and_serves_a_brand(self):
        text = self.render()
        self.assertTrue(text.endswith(RETAIL))
        self.assert_serves_a_brand(text)

    @needs_helm
    def test_a_release_keeps_its_schema_unless_the_values_have_one(self):
        own = self.render(schema=SCHEMA_0_5)
        self.assertEqual(from_timezone(own), SCHEMA_0_5)
        self.assertEqual(self.render(own), own)
        self.assertEqual(self.render(self.render(), schema=SCHEMA_0_5), own)

    @needs_helm
    def test_only_a_whole_console_trains_by_default(self):
        self.assertEqual(self.render().count(" train: true"), 2)
        for config in {"console": False}, {"console": {"roles": ["guide"]}}:
            self.assertNotIn(" train:", self.render(gateways={"config": config}))
        self.assertEqual(self.render(gateways={"config": {"train": False}}).count(" train: false"), 2)
        text = self.render(gateways={"byId": {"2": {"console": {"roles": ["guide"]}}}})
        self.assertEqual([g.get("train") for g in yaml.safe_load(text)["gateways"]], [True, None])

    @needs_helm
    def test_keys_under_config_replace_their_sections(self):
        text = self.render(config={"timezone": "UTC", "levels": {"by": "points", "steps": {"gold": 5}}})
        self.assertNotRegex(text, "Asia/Shanghai|silver")
        self.assertIn("\nconsents:", text)
        self.assertIn("\ntables:", text)
        self.assertNotIn("\ntables:", self.render(config={"events": {"view": {"metrics": ["count"], "keep_days": 9}}}))
        whole = {"timezone": "UTC", "identities": [{"name": "card", "limit": 1}]}
        self.assertNotIn("events:", self.render(config=whole))

    @needs_helm
    def test_a_feed_gets_its_queries_in_order_and_only_it_and_the_admin_its_password(self):
        names = ["products", "members", "orders"]
        feed = {"name": "mall", "database": "mysql://oneid@db/mall", "password_file": "secrets/mall.secret",
                "tls": False, "queries": [{name: f"{name}.yml"} for name in names]}  # Helm reads `off` as false
        files = {f"{name}.yml": "query: |\n  SELECT 1\n" for name in names}
        text = self.render(config={"feeds": [feed]}, files=files, feeds={"secrets": ["mall"]})
        self.assertEqual(list(yaml.safe_load(text)["feeds"][0]["queries"]), names)
        made, pods = self.made, self.pods
        self.assertLessEqual(files.items(), made["ConfigMap", "shop"]["data"].items())
        self.assertCountEqual([name for name, pod in pods.items() if '{"name": "mall"}' in json.dumps(pod["volumes"])],
                              ["shop-feed-mall", "shop-admin"])
        self.assertIn({"name": "scratch", "emptyDir": {}}, pods["shop-feed-mall"]["volumes"])
        self.assertIn({"name": "scratch", "mountPath": "/var/tmp"},
                      pods["shop-feed-mall"]["containers"][0]["volumeMounts"])
        with self.assertRaisesRegex(AssertionError, "Helm would sort its queries"):
            self.render(config={"feeds": [{**feed, "queries": {name: f"{name}.yml" for name in names}}]})

    @needs_helm
    def test_a_release_of_0_5_keeps_its_schema(self):
        config = {"tags": {"max_per_profile": 50}, "webhook_targets": [{"url": "https://crm.example/hooks/"}]}
        installed = self.render(chart=self.chart_0_5(), config={**config, "transport": "libzmq"})
        upgraded = self.render(installed, config=config)
        self.assertEqual(from_timezone(upgraded), SCHEMA_0_5)
        self.assertEqual(upgraded.count("  train: true\n"), 2)
        self.assertEqual(re.sub(r"(?m)^(#.*|  train: true)\n", "", upgraded),
                         installed.replace("transport: libzmq\n", ""))
        self.assertEqual(self.render(upgraded, config=config), upgraded)


if __name__ == "__main__":
    unittest.main(verbosity=2)
