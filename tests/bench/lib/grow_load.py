"""The load of tests/bench/grow, and the latencies that its clients saw."""
import collections
import json
import signal
import statistics
import subprocess

from world import BIN

MIX = "update=499,get=499,count=2"
WRITES = "update"
EVENTS_A_MEMBER = 2
WINDOW_MS, NOISE_WINDOWS = 200, 10


def command(cluster, members, *args):
    return [f"{BIN}/oneid-load", *map(str, args), "-c", cluster.file, "--persons", str(members),
            "--events", str(EVENTS_A_MEMBER * members)]


def run(cluster, members, *args):
    done = subprocess.run([*command(cluster, members, *args), "--json"], capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(f"oneid-load {args[0]} exited with {done.returncode}: {done.stderr}{done.stdout[:600]}")
    return json.loads(done.stdout)


def fill(cluster, members):
    run(cluster, members, "ingest", "--in-flight", 2048, "--deadline", 60000)
    cluster.wait(lambda: cluster.stats()["merging"] == 0, "merges end")


def maximum(cluster, members, seconds):
    """Requests a second in a closed loop."""
    return round(run(cluster, members, "run", "--mix", MIX, "--in-flight", 1024, "--warmup", seconds / 5,
                     "--duration", seconds * 1.2)["requests_per_s"])


class Steady:
    """An open loop: a request's latency counts from the time when it was due."""

    def __init__(self, cluster, members, rate, file):
        self.file, self.result = file, None
        self.process = subprocess.Popen(
            command(cluster, members, "run", "--mix", MIX, "--rate", rate, "--in-flight", 4096, "--duration", 86400,
                    "--interval", 250, "--json", file), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)

    def end(self):
        self.process.send_signal(signal.SIGINT)
        errors = self.process.communicate()[1]
        if not self.file.exists() or not self.file.stat().st_size:
            raise RuntimeError(f"oneid-load exited with {self.process.returncode}: {errors}")
        self.result = json.loads(self.file.read_text())

    def close(self):
        self.process.kill()
        self.process.wait()

    def acknowledged(self):
        writes = self.result["kinds"][WRITES]
        return writes["requests"] - writes["errors"]

    def p99_ms(self, began_ms, ended_ms):
        """By kind and of `all`, for the answers in the intervals that touch this time."""
        first, last = ((ms - self.result["began_ms"]) // self.result["interval_ms"] for ms in (began_ms, ended_ms))
        kinds = collections.defaultdict(collections.Counter)
        for point in self.result["series"][max(first, 0):last + 1]:
            for kind, cell in point["kinds"].items():
                buckets = dict(zip(cell["buckets"][::2], cell["buckets"][1::2]))
                kinds[kind].update(buckets)
                kinds["all"].update(buckets)
        return {kind: p99_of(buckets) / 1000 for kind, buckets in kinds.items()}


def p99_of(buckets):
    left = sum(buckets.values()) * 0.99
    for value in sorted(buckets):
        left -= buckets[value]
        if left <= 0:
            return value
    return 0


def waits_of(file):
    """The ledger's requests as (began, took, slot)."""
    with open(file, encoding="ascii") as lines:
        return [tuple(map(int, line.split())) for line in lines]


def pause_of(waits, fork_ms, slots):
    """The longest wait at `slots` in the window that begins at the fork, less the median of the windows before it."""
    near = [(began, took) for began, took, slot in waits
            if slot in slots and began < fork_ms + WINDOW_MS and began + took >= fork_ms - NOISE_WINDOWS * WINDOW_MS]

    def during(start):
        return [took for began, took in near if began < start + WINDOW_MS and began + took >= start]

    noise = statistics.median(max(during(fork_ms - (i + 1) * WINDOW_MS), default=0) for i in range(NOISE_WINDOWS))
    longest = max(during(fork_ms), default=0)
    return {"requests": len(during(fork_ms)), "longest_ms": longest, "noise_ms": noise,
            "pause_ms": max(longest - noise, 0)}
