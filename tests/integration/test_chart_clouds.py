"""The Helm chart and the image on managed clouds. tests/kubernetes/run tries them with a real API server."""
import json
import unittest

import yaml
from test_init import ROOT, FolderTest
from test_init_retail import CHART, HELM, SCHEMA_0_5, RenderingTest, from_timezone, needs_helm

DOCKER = ROOT / "tools/packaging/docker"
SSD = {"storage": {"class": "ssd"}}


@needs_helm
class CloudTest(RenderingTest):
    def claims(self, **values):
        """The size and class of the nodes' claims, and of the routers'."""
        self.render(**values)
        specs = (self.made["StatefulSet", name]["spec"]["volumeClaimTemplates"][0]["spec"]
                 for name in ("shop-node", "shop-router"))
        return [(spec["resources"]["requests"]["storage"], spec.get("storageClassName")) for spec in specs]

    def test_routers_claim_20_gib_in_the_class_of_the_nodes(self):
        self.assertEqual(self.claims(), [("100Gi", None), ("20Gi", None)])
        for storage, claim in (({}, ("20Gi", "ssd")), (None, ("20Gi", "ssd")), ({"size": "30Gi"}, ("30Gi", "ssd")),
                               ({"class": "slow"}, ("20Gi", "slow")), ({"size": "10Gi", "class": ""}, ("10Gi", None))):
            self.assertEqual(self.claims(nodes=SSD, routers={"storage": storage}), [("100Gi", "ssd"), claim])

    def test_the_notes_name_values_that_have_no_effect_or_may_stay_pending(self):
        def notes(*values):
            return self.run_command(HELM, "install", "shop", CHART, "--dry-run=client", "--set", "image=oneid",
                                    *(f"--set={value}" for value in values),
                                    env={"HOME": str(self.folder)}).stdout.split("NOTES:")[1]

        self.assertNotRegex(notes("routers.storage.size=20Gi", "backup.claim=nas"), "storage|not used")
        text = notes("nodes.storage.size=200", "nodes.storage.storageClass=essd", "routers.storage.size=10Gi",
                     "backup.claim=nas", "backup.url=s3://a/b")
        for note in ("nodes.storage.size is below", "routers.storage.size is below", "storageClass is ignored",
                     "backup.claim is not used"):
            self.assertIn(note, text)

    def test_a_release_of_0_5_keeps_its_claims_until_its_routers_are_deleted(self):
        former = self.chart_0_5()
        defaults = yaml.safe_load((former / "values.yaml").read_text())
        for storage in {"size": "25Gi"}, {"class": "slow"}, {}:
            values = {"nodes": SSD, "routers": {"storage": storage}}
            installed = self.claims(chart=former, **values)
            self.api.others = self.made
            self.assertEqual(self.claims(**values), installed)
        # --reuse-values takes the former defaults in place of the chart's, so the new keys are absent.
        self.run_command("cp", "-r", CHART, "reused")
        (self.folder / "reused/values.yaml").write_text(json.dumps(defaults))
        self.assertEqual(self.claims(chart="reused", nodes=SSD, backup={"claim": "nas"}), installed)
        del self.api.others["StatefulSet", "shop-router"]
        self.assertEqual(self.claims(nodes=SSD), [("100Gi", "ssd"), ("20Gi", "ssd")])

    def test_without_a_view_of_the_cluster_the_claims_are_those_of_0_5_and_consoles_train(self):
        def rendered(chart, *values):
            text = self.run_command(HELM, "template", "shop", chart, "--set", "image=oneid,nodes.storage.class=ssd",
                                    *(f"--set={value}" for value in values), env={"HOME": str(self.folder)}).stdout
            made = {(one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(text) if one}
            disks = [made["StatefulSet", f"shop-{name}"]["spec"]["volumeClaimTemplates"] for name in ("node", "router")]
            return disks, yaml.safe_load(made["ConfigMap", "shop"]["data"]["cluster.yml"])["gateways"]

        former = self.chart_0_5()
        for values in [], ["routers.storage.size=25Gi"], ["routers.storage.class=slow"]:
            self.assertEqual(rendered(CHART, *values)[0], rendered(former, *values)[0])
        self.assertEqual([one["train"] for one in rendered(CHART)[1]], [True, True])
        self.assertEqual([one["train"] for one in rendered(CHART, "gateways.config.train=false")[1]], [False, False])

    def test_servers_prefer_other_zones_unless_the_values_have_a_spread(self):
        key = "topologySpreadConstraints"
        own = [{"topologyKey": "topology.kubernetes.io/zone", "maxSkew": 2, "whenUnsatisfiable": "DoNotSchedule"}]
        self.render()
        for name, component in ("shop-node", "node"), ("shop-router", "router"), ("shop-gateway-2", "gateway"):
            labels = {"app.kubernetes.io/name": f"oneid-{component}", "app.kubernetes.io/instance": "shop"}
            self.assertEqual(self.pods[name][key], [{**own[0], "maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway",
                                                     "labelSelector": {"matchLabels": labels}}])
        self.render(nodes={"pod": {key: own}}, routers={"pod": {key: []}})
        self.assertEqual([self.pods[name][key] for name in ("shop-node", "shop-router")], [own, []])

    def test_the_archive_is_checked_and_only_chown_runs_as_root(self):
        def first_containers(**backup):
            self.render(backup=backup)
            names = [one["name"] for one in self.pods["shop-backup"]["initContainers"]]
            self.assertEqual(json.dumps(self.pods).count('"runAsUser": 0'), names.count("chown"))
            return names

        def job_checks():
            return "claimName" in json.dumps(self.pods["shop-prepare"]["volumes"])

        self.assertEqual(first_containers(url="s3://a/b", chown=True), ["keys"])
        self.assertEqual((first_containers(claim="nas"), job_checks()), (["archive", "keys"], False))
        for mode in "ReadWriteOnce", "ReadWriteMany":
            self.api.others["PersistentVolumeClaim", "nas"] = {
                "apiVersion": "v1", "kind": "PersistentVolumeClaim", "spec": {"accessModes": [mode]}}
            self.render(backup={"claim": "nas"})
            self.assertEqual(job_checks(), mode == "ReadWriteMany")
        grouped = {"securityContext": {"supplementalGroups": [2000]}}
        self.assertEqual((first_containers(claim="nas", pod=grouped), job_checks()), (["archive", "keys"], False))
        self.assertEqual(first_containers(claim="nas", chown=True), ["chown", "archive", "keys"])
        self.assertFalse(job_checks())

    def test_consoles_believe_only_the_named_proxies(self):
        def consoles(**gateways):
            return [one["console"] for one in yaml.safe_load(self.render(gateways=gateways))["gateways"]]

        def restart_mark():
            return self.made["Deployment", "shop-gateway-1"]["spec"]["template"]["metadata"]["annotations"]

        ingress = {"proxies": ["10.0.9.0/24"]}
        self.assertEqual(consoles(), [True, True])
        before = restart_mark()
        self.assertEqual(consoles(**ingress), [ingress, ingress])
        self.assertNotEqual(restart_mark(), before)
        guides, own = {"roles": ["guide"]}, {"proxies": ["10.0.0.9"]}
        for console, expected in (False, False), (guides, {**guides, **ingress}), (own, own):
            self.assertEqual(consoles(**ingress, byId={"2": {"console": console}}), [ingress, expected])
        with self.assertRaisesRegex(AssertionError, "expected the key 'proxies'"):
            consoles(**ingress, config={"console": {"user_header": "X-User"}})

    def test_a_schema_is_read_as_people_save_it(self):
        indented = "".join(f"  {line}\n" for line in SCHEMA_0_5.splitlines())
        for text in ("\ufeff" + SCHEMA_0_5, f"---\n{SCHEMA_0_5}...", f"{SCHEMA_0_5}---\n", indented,
                     f"\ufeff# 会员\n\n%YAML 1.1\n--- # shop\n{SCHEMA_0_5}... # end\n\n# bye\n".replace("\n", "\r\n")):
            self.assertEqual(from_timezone(self.render(schema=text)), SCHEMA_0_5, text)
        for schema, reason in ((f"{SCHEMA_0_5}---\ncurrency: CNY\n", "several YAML documents"),
                               (json.dumps(yaml.safe_load(SCHEMA_0_5)), "in braces"),
                               (yaml.safe_load(SCHEMA_0_5), "must be text"), ("a: b\n\tc", "not a YAML map.*line 2")):
            with self.assertRaisesRegex(AssertionError, reason):
                self.render(schema=schema)

    def template(self, *options, status=0):
        return self.run_command(HELM, "template", "shop", CHART, "--set", "image=oneid", *options, status=status,
                                env={"HOME": str(self.folder)}).stderr

    def test_a_schema_in_another_encoding_is_refused(self):
        for encoding in "gbk", "utf-16":
            (self.folder / "schema.yml").write_text(f"# 会员\n{SCHEMA_0_5}", encoding=encoding)
            self.assertIn("save it as UTF-8", self.template("--set-file", "schema=schema.yml", status=1))

    def test_it_takes_the_vendors_names_of_kubernetes_1_30(self):
        for version in "v1.30.0-tke.9", "1.30.1-aliyun.1", "v1.30.4-r0-30.0.12.3", "v1.34.0":
            self.template("--kube-version", version)
        self.assertIn("kubeVersion", self.template("--kube-version", "v1.28.15-aliyun.1", status=1))


class MirrorTest(FolderTest):
    SOURCES = "URIs: {0}\nSuites: trixie\n\nURIs: {0}-security\nSuites: trixie-security\n"
    DEBIAN = "http://ftp.debian.org/debian"

    def use(self, mirror, base=DEBIAN, status=0):
        file = self.folder / "apt/sources.list.d/debian.sources"
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(self.SOURCES.format(base))
        return self.run_command(DOCKER / "use-mirror", mirror, self.folder, status=status).stderr or file.read_text()

    def test_the_mirror_replaces_both_archives(self):
        self.assertEqual(self.use(""), self.SOURCES.format(self.DEBIAN))
        for mirror in "http://mirror.example/debian", "http://mirror.example:8081/apt/debian/":
            self.assertEqual(self.use(mirror), self.SOURCES.format(mirror.rstrip("/")))

    def test_a_mirror_that_cannot_work_is_refused(self):
        for mirror in "mirror.example", "http://mirror.example/":
            self.assertIn("such as http://", self.use(mirror, status=1))
        self.assertIn("no certificates", self.use("https://mirror.example/debian", status=1))
        self.assertIn("its own mirror", self.use("http://mirror.example/debian", "http://own.example/debian", status=1))


if __name__ == "__main__":
    unittest.main(verbosity=2)
