"""A node's /readyz, by which Kubernetes restarts one node after the other. tests/kubernetes runs the chart itself."""
import shutil

from harness import ClusterTest


class Readiness(ClusterTest):
    options = {"nodes": 3, "shards": 2, "replicas": 3, "metrics": True}

    def is_ready(self, node):
        try:
            return self.cluster.http("GET", "/readyz", port=self.cluster.metrics_ports[f"node-{node}"]).status == 200
        except ConnectionError:
            return False

    def wait_ready(self, *nodes):
        self.cluster.wait(lambda: all(map(self.is_ready, nodes)), f"nodes {nodes} are ready")

    def write(self, tag):
        self.cluster.events([{"message_id": f"{tag}{i}", "ids": {"member": f"m{i}"}, "tags": [tag]} for i in range(50)])

    def test_another_node_may_stop_once_an_emptied_one_is_ready(self):
        c = self.cluster
        self.wait_ready(1, 2, 3)
        self.write("before")
        c.terminate("node-3")
        shutil.rmtree(f"{c.folder}/data/node-3")
        c.start_node(3)
        self.wait_ready(3)
        c.kill("node-2")
        self.write("after")
        self.assertEqual(c.count("tag(before) and tag(after)"), 50)

        c.kill("node-1")
        c.wait(lambda: not self.is_ready(3), "a node without a majority is not ready")
        c.start_node(1)
        c.start_node(2)
        self.wait_ready(1, 2, 3)
