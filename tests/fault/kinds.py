"""The kinds of faults. Each injects a fault, waits, and heals it; `w` has cluster, wire, rng."""
import json
import os
import shutil
import signal
import time

from tasks import Tasks
from world import CLOCK_NODE, DISK_NODES, GUEST, HOSTS, ROUTERS

SHARDS_MAX = 24


def some_node(w):
    return f"node-{w.rng.choice(w.cluster.members)}"


def others(key):
    return [h for h in HOSTS if h != key]


def pause(w, least, most):
    time.sleep(w.rng.uniform(least, most))


def kill(w):
    """kill -9 of a node, which is started again after up to three seconds."""
    key = some_node(w)
    w.say(key)
    w.cluster.kill(key)
    pause(w, 0, 3)
    w.cluster.start_key(key)


def wipe(w):
    """A node loses its folder: it is killed, and starts with an empty one."""
    key = some_node(w)
    w.say(key)
    w.cluster.kill(key)
    w.cluster.wipe(key)
    w.cluster.start_key(key)


def rollback(w):
    """A node comes back from a snapshot of its disk. In half of the rounds another node pauses as it returns."""
    c = w.cluster
    node, slow_node = w.rng.sample(c.members, 2)
    key, is_slow = f"node-{node}", w.rng.random() < 0.5
    w.say(key + (f" slow node-{slow_node}" if is_slow else ""))
    snapshot = os.path.join(c.folder, "snapshot")
    c.snapshot(node, snapshot)
    pause(w, 0.5, 8)
    c.kill(key)
    c.wipe(key)
    shutil.copytree(snapshot, c.node_folder(node), dirs_exist_ok=True)
    shutil.rmtree(snapshot)
    if is_slow:
        c.processes[f"node-{slow_node}"].send_signal(signal.SIGSTOP)
    c.start_key(key)
    if is_slow:
        pause(w, 0.5, 1.8)  # a witness has three election timeouts to answer
        c.processes[f"node-{slow_node}"].send_signal(signal.SIGCONT)


def stop(w):
    """A node is paused (SIGSTOP) and resumed."""
    key = some_node(w)
    w.say(key)
    w.cluster.processes[key].send_signal(signal.SIGSTOP)
    pause(w, 0.5, 6)
    w.cluster.processes[key].send_signal(signal.SIGCONT)


def rolling(w):
    """A rolling restart: each node in turn gets SIGTERM and starts again."""
    for i in w.cluster.members:
        key = f"node-{i}"
        w.cluster.terminate(key)
        w.cluster.start_key(key)
        w.wait_healthy()


def replace(w):
    """The spare node replaces a node, which may be dead. Another node is killed meanwhile."""
    c = w.cluster
    old, new = w.rng.choice(c.members), c.spare
    is_dead, disturbed = w.rng.random() < 0.3, w.rng.random() < 0.5
    w.say(f"{old}{' (dead)' if is_dead else ''} by {new}")
    c.name_nodes(c.members + [new])
    c.start_node(new)
    if is_dead:
        c.kill(f"node-{old}")
    task = json.loads(c.ctl("node", "replace", str(old), str(new), "--json").stdout)["task"]
    if disturbed:
        pause(w, 0, 1)
        key = f"node-{w.rng.choice([n for n in c.members + [new] if not (is_dead and n == old)])}"
        w.say(f"kill {key}")
        c.kill(key)
        pause(w, 0, 2)
        c.start_key(key)
    c.wait(lambda: json.loads(c.ctl("node", "task", str(task), "--json").stdout)["state"] == "done", f"task {task} is done")
    if not is_dead:
        c.terminate(f"node-{old}")
    c.wipe(f"node-{old}")
    c.members = sorted(set(c.members) - {old} | {new})
    c.spare = old
    c.name_nodes(c.members)


def router(w):
    """kill -9 of a router, which is started again."""
    key = f"router-{w.rng.randint(1, ROUTERS)}"
    w.say(key)
    w.cluster.kill(key)
    pause(w, 0, 3)
    w.cluster.start_key(key)


def cut(w):
    """A node is cut off from all hosts, in both directions."""
    key = some_node(w)
    w.say(key)
    for o in others(key):
        w.wire.cut(key, o)
        w.wire.cut(o, key)
    pause(w, 1, 6)
    w.wire.heal()


def cut_peers(w):
    """A node is cut off from the other nodes; routers still reach it."""
    key = some_node(w)
    w.say(key)
    for o in others(key):
        if o.startswith("node-"):
            w.wire.cut(key, o)
            w.wire.cut(o, key)
    pause(w, 1, 6)
    w.wire.heal()


def one_way(w):
    """A node loses either its outgoing or its incoming packets."""
    key, out = some_node(w), w.rng.random() < 0.5
    w.say(f"{key} {'out' if out else 'in'}")
    for o in others(key):
        w.wire.cut(*((key, o) if out else (o, key)))
    pause(w, 1, 6)
    w.wire.heal()


def slow(w):
    """A node's packets are delayed, and some are lost."""
    key = some_node(w)
    delay, jitter, loss = w.rng.randint(1, 60), w.rng.randint(0, 40), w.rng.randint(0, 50)
    w.say(f"{key} {delay}+{jitter}ms {loss / 10}%")
    for o in others(key):
        w.wire.slow(key, o, delay, jitter, loss)
        w.wire.slow(o, key, delay, jitter, loss)
    pause(w, 3, 8)
    w.wire.heal()


def disk(w):
    """The disk of a node is full until its log has used up the preallocated segments, and for a while after that.

    The run fails if the node never reports a full log."""
    c = w.cluster
    node = w.rng.choice([n for n in DISK_NODES if n in c.members])

    def is_full():
        c.fill_disk(node)  # again, because the node deletes dead segments
        return c.is_log_full(node)

    c.fill_disk(node)
    began = time.monotonic()
    c.wait(is_full, f"the log of node {node} is full")
    w.say(f"node-{node} full after {time.monotonic() - began:.1f} s")
    pause(w, 2, 6)
    c.free_disk(node)


def clock(w):
    """The wall clock of a node jumps ahead or back, by up to an hour."""
    seconds = w.rng.choice([-1, 1]) * int(10 ** w.rng.uniform(0, 3.55))
    w.say(f"node-{CLOCK_NODE} {seconds:+d}s")
    w.cluster.set_clock(seconds)
    pause(w, 3, 6)
    w.cluster.set_clock(0)


def harmed(w, *command):
    """Runs a node task during another fault, and cancels every third. Returns whether it is done."""
    tasks = Tasks(w.cluster)
    task = tasks.begin(*command)
    if task is None:
        return True
    harm = w.rng.choice([k for k in BRIEF if k in w.kinds] or ["kill"])
    steps = [lambda: ALL[harm](w)] + ([lambda: tasks.cancel(task)] if w.rng.random() < 1 / 3 else [])
    w.rng.shuffle(steps)
    w.say(harm)
    for step in steps:
        pause(w, 0, 1)
        step()
    state = tasks.finish(task)
    w.say(f"({state})")
    w.wait_healthy()
    return state == "done"


def complete_harmed(w, *command):
    if not harmed(w, *command):
        Tasks(w.cluster).complete(*command)


def split(w):
    """Two shards are split during another fault. With SHARDS_MAX shards, the cluster is only rebalanced."""
    shards = min(len(Tasks(w.cluster).shards()) + 2, SHARDS_MAX)
    w.say(f"to {shards}")
    harmed(w, "rebalance", "--shards", shards, "--yes")


def replicas(w):
    """Two nodes join, shards get five replicas and three again, and the nodes leave. Faults meet both changes."""
    c, tasks = w.cluster, Tasks(w.cluster)
    guests = (c.spare, GUEST)
    for node in guests:
        c.start_joiner(node)
        tasks.complete("node", "add", node)
    for n in (5, 3):
        w.say(f"to {n}")
        complete_harmed(w, "rebalance", "--replicas", n, "--yes")
    for node in guests:
        tasks.complete("node", "remove", node)
        c.stop_leaver(node)
        c.wipe(f"node-{node}")


BRIEF = ("kill", "wipe", "stop", "router", "cut", "cut_peers", "one_way", "slow", "clock")  # these may meet a task
NEED_WIRE = {"cut": cut, "cut_peers": cut_peers, "one_way": one_way, "slow": slow}
NEED_DISK = {"disk": disk}
NEED_CLOCK = {"clock": clock}
NEED_NOTHING = {"kill": kill, "wipe": wipe, "stop": stop, "rolling": rolling, "replace": replace, "router": router,
                "split": split, "replicas": replicas, "rollback": rollback}
ALL = NEED_NOTHING | NEED_WIRE | NEED_DISK | NEED_CLOCK
