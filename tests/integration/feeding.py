"""Runs copies of oneid-feed between a test's broker and its cluster."""
import http.client
import json
import pathlib
import re
import subprocess
from datetime import datetime
from decimal import Decimal

from clocked import ZONE
from harness import BIN, PATIENT, WAIT_S, free_ports
from kafka_broker import QUICK


def now():
    return datetime.now(ZONE).replace(tzinfo=None, microsecond=0)


def sales(cluster, event="order"):
    """The orders, their buyers and their money."""
    out = cluster.ctl("report", "true", "--of", event, "--measure", f"count, people, sum({event}.amount)", "--json",
                      *PATIENT)
    return tuple(json.loads(out.stdout, parse_float=Decimal)["rows"][0])


class Feed:
    def __init__(self, cluster, broker, name, form, tables=None, partitions=1, rejects=False, options="", reads=None,
                 **keys):
        """Creates the topics, and adds the feed to the cluster file. `tables` has the texts of the mappings.
        `reads` names a topic that exists."""
        self.cluster, self.broker, self.name, self.ports = cluster, broker, name + broker.suffix, {}
        self.topic = reads or broker.topic(f"shop.{name}", partitions)
        self.rejects = broker.topic(f"rejects.{name}") if rejects else None
        self.mappings = {table: self.write(f"{i}.yml", text) for i, (table, text) in enumerate((tables or {}).items())}
        entry = {"name": self.name, "brokers": broker.address, "topic": self.topic, "format": form,
                 "tables": self.mappings, "rejects": self.rejects,
                 "options_file": self.write("properties", QUICK + options), **keys}
        file = pathlib.Path(cluster.file)
        head, _, rest = file.read_text("utf-8").partition("\nfeeds:\n")
        file.write_text(f"{head}\nfeeds:\n  - {json.dumps({k: v for k, v in entry.items() if v})}\n{rest}", "utf-8")
        self.group = f"oneid.{head.split()[1]}.{self.name}"
        if "security: none" not in head:
            cluster.ctl("keygen", "--all")

    def write(self, ending, text):
        """A mapping of events that does not say otherwise lets a delete cancel its order."""
        if re.search("^event:", text, re.M) and "keep_deleted" not in text:
            text = f"{text.rstrip()}\nkeep_deleted: false\n"
        path = pathlib.Path(self.cluster.folder, f"{self.name}.{ending}")
        path.touch(0o600)
        path.write_text(text, "utf-8")
        return str(path)

    def key(self, copy=1):
        return f"feed-{self.name}-{copy}"

    def command(self, *options):
        return [f"{BIN}/oneid-feed", "-c", self.cluster.file, "-f", self.name, *options]

    def start(self, copy=1):
        self.ports[copy] = free_ports(1)[0]
        self.cluster._start(self.key(copy), self.command("-m", f"127.0.0.1:{self.ports[copy]}"))
        return self

    def stop(self):
        self.cluster.terminate(*(self.key(copy) for copy in self.ports if self.key(copy) in self.cluster.processes))

    def run(self, *options):
        return subprocess.run(self.command(*options), capture_output=True, text=True, timeout=WAIT_S, check=False)

    def rewind(self, to="start"):
        out = self.run("--rewind", to)
        assert out.returncode == 0, out.stdout + out.stderr
        return out

    def log(self, copy=1):
        return self.cluster.log(self.key(copy))

    def metric(self, name, copy=1, **labels):
        """The sum of the series of oneid_feed_NAME that have these labels; None before the port opens."""
        try:
            page = self.cluster.http("GET", "/metrics", key=None, port=self.ports[copy]).body.decode()
        except (OSError, http.client.HTTPException):
            return None
        return sum(float(line.split()[-1]) for line in page.splitlines() if line.startswith(f"oneid_feed_{name}{{")
                   and all(f'{k}="{v}"' in line for k, v in labels.items()))

    def wait_metric(self, name, value, **labels):
        self.cluster.wait(lambda: self.metric(name, **labels) == value, f"{self.name}: {name} {labels} is {value}")

    def wait_counted(self, name, value, **labels):
        """The counter may be higher only if messages were read again, as after a lost group session."""
        self.cluster.wait(lambda: (self.metric(name, **labels) or 0) >= value, f"{self.name}: {name} reaches {value}")
        counted = self.metric(name, **labels)
        assert counted == value or self.metric("messages_total") > sum(self.broker.ends(self.topic)), (labels, counted)

    def wait_shared(self):
        """Waits until each copy has its share of the partitions."""
        def is_shared():
            shares = [self.metric("partitions", copy) for copy in self.ports]
            return all(shares) and sum(shares) == self.broker.partitions[self.topic]

        self.cluster.wait(is_shared, f"the copies of {self.name} share the partitions")

    def send(self, values, partition=0, **more):
        self.broker.send(self.topic, values, partition, **more)

    def committed(self):
        return self.broker.committed(self.group, self.topic)

    def settle(self, offsets=None):
        """Waits until the group has committed these offsets, by default the topic's ends."""
        offsets = offsets or self.broker.ends(self.topic)
        self.cluster.wait(lambda: self.committed() == offsets, f"{self.name} commits {offsets}")

    def refused(self):
        return [json.loads(message.value) for message in self.broker.read(self.rejects)]
