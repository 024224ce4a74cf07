"""A cluster whose nodes and routers live at a chosen time."""
import os
import time
from datetime import timedelta, timezone

from harness import Cluster, with_clock, write_clock

ZONE = timezone(timedelta(hours=8))


class ClockedCluster(Cluster):
    def __init__(self, when, **options):
        super().__init__(**options)
        self.clock = os.path.join(self.folder, "clock")
        self.set_clock(when)

    def set_clock(self, when):
        """`when` is a datetime without a zone. Running processes follow within a second."""
        self.offset = round(when.replace(tzinfo=ZONE).timestamp() - time.time())
        write_clock(self.clock, self.offset)

    def seconds(self):
        return time.time() + self.offset

    def command(self, key, args):
        return with_clock(args, self.clock) if key.startswith(("node", "router")) else args
