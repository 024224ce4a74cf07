"""The kind `hostile`: three readers attack at full speed, while another key sends events, gets and counts.

Real attackers bring their own processors. These share ours, so they run with SCHED_IDLE. Even so, any busy process lengthens
the tail of the latencies. So the same load runs in three periods: calm, beside busy loops that send nothing (the control), and
under attack. The bounds compare the attack with the control; the ratio to the calm period is reported too.
"""
import json
import os
import subprocess
import sys

from world import BIN

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../fuzz/live"))
from attacker import EVERYBODY, AttackerProcess, add_reader  # noqa: E402
from test_crash import schema_of_default_cluster  # noqa: E402

# oneid-load needs the default schema, and the ledger needs its second counter.
SCHEMA = schema_of_default_cluster().replace("\ntraits:\n", "\ntraits:\n  - {name: qty, type: counter}\n")
# The attackers come from other addresses. libzmq cannot bound strangers at node ports, so only this list keeps them out.
CLUSTER = {"metrics": True, "schema": SCHEMA, "sections": "cluster_network: [127.0.0.1]"}
READERS = ("hostile-1", "hostile-2", "hostile-3")
IDLE = ("chrt", "--idle", "0")
MIX, RATE, WARMUP_S = "update=4,get=5,count=1", 1000, 2
BOUNDS = {"memory_kb": 2, "p99_us": 3}  # times the control's


def add_keys(cluster):
    for name in READERS:
        add_reader(cluster, name)


def load(w, command, *options):
    args = [f"{BIN}/oneid-load", command, "-c", w.cluster.file, "--persons", w.args.hostile_persons,
            "--events", 2 * w.args.hostile_persons, *options, "--json"]
    out = subprocess.run([str(a) for a in args], capture_output=True, text=True, check=False)
    if not out.stdout:
        raise RuntimeError(f"oneid-load exited with {out.returncode}: {out.stderr}")
    return json.loads(out.stdout)


def measure(w):
    c = w.cluster
    for key in c.processes:
        c.reset_peak_memory(key)
    result = load(w, "run", "--mix", MIX, "--expr", EVERYBODY.decode(), "--rate", RATE, "--warmup", WARMUP_S,
                  "--duration", w.args.hostile_s)
    return {"memory_kb": {key: c.peak_memory_kb(key) for key, p in c.processes.items() if p.poll() is None},
            "p99_us": {kind: k["latency_us"]["p99"] for kind, k in result["kinds"].items()},
            "errors": result["errors"] + result["partial"]}


def measure_control(w):
    loops = [subprocess.Popen([*IDLE, "sh", "-c", "while :; do :; done"]) for _ in READERS]
    try:
        return measure(w)
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()


def comparisons(r):
    """Yields a line of text for each measurement, and whether it is within its bound."""
    for figure, bound in BOUNDS.items():
        for name, calm in r["calm"][figure].items():
            attacked = r["attacked"][figure].get(name, float("inf"))
            control = r["control"][figure][name]
            yield (f"{figure:10} {name:9} calm {calm:8}  control {control:8}  attacked {attacked:8}  "
                   f"{attacked / calm:4.1f} times calm, {attacked / control:4.1f} times the control, bound {bound}",
                   attacked < bound * control)
    errors = sum(r[period]["errors"] for period in ("calm", "control", "attacked"))
    yield f"{errors} ordinary requests failed or were partial", errors == 0
    for name, a in r["attackers"].items():
        yield f"{name} (SCHED_IDLE): {json.dumps(a)}", a["stolen"] == 0 and all(a["runs"].values())


def hostile(w):
    """Returns the measurements; `exceeded` counts those beyond their bounds."""
    filled = load(w, "ingest", "--deadline", 60000)
    if filled["errors"]:
        raise RuntimeError(f"loading the persons failed: {filled['codes']}")
    r = {"calm": measure(w), "control": measure_control(w)}
    attackers = {name: AttackerProcess(w.cluster, name, f"127.0.0.{i + 2}", launcher=IDLE) for i, name in enumerate(READERS)}
    try:
        r["attacked"] = measure(w)
    finally:
        r["attackers"] = {name: a.end() for name, a in attackers.items()}
    lines = list(comparisons(r))
    for text, holds in lines:
        print(text + ("" if holds else "  FAILED"), file=sys.stderr)
    return {"hostile": r, "exceeded": sum(not holds for _, holds in lines)}
