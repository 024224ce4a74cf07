"""A control group that limits the memory of its processes, page cache included."""
import os
from contextlib import contextmanager

ROOT = "/sys/fs/cgroup"


class Unavailable(Exception):
    """This machine or user cannot make such a group."""


def place(memberships):
    """(the folder to make a group in, the name of its limit's file), from the text of /proc/self/cgroup."""
    paths = {name: path for _, names, path in (line.split(":", 2) for line in memberships.splitlines())
             for name in names.split(",")}
    if "memory" in paths:
        return f"{ROOT}/memory{paths['memory']}", "memory.limit_in_bytes"
    if "" in paths:  # version 2 gives no controller to the children of a group that has processes
        return ROOT + os.path.dirname(paths[""]), "memory.max"
    raise Unavailable("this kernel has no memory controller")


def _write(path, value):
    with open(path, "r+", encoding="ascii") as f:
        f.write(str(value))


def _forbid_swap(folder):
    for name in ("memory.swappiness", "memory.swap.max"):
        if os.path.exists(f"{folder}/{name}"):
            _write(f"{folder}/{name}", 0)


@contextmanager
def limited(limit_bytes):
    """Yields the prefix that runs a command in a new group. Its processes must have exited when the block ends."""
    with open("/proc/self/cgroup", encoding="utf-8") as f:
        parent, limit_file = place(f.read())
    folder = os.path.join(parent, f"oneid-bench-{os.getpid()}")
    try:
        try:
            os.mkdir(folder)
            _write(f"{folder}/{limit_file}", limit_bytes)
            _forbid_swap(folder)
        except OSError as e:
            raise Unavailable(f"cannot make a memory cgroup (root is needed): {e}") from e
        yield ["sh", "-c", 'echo $$ > "$0" && exec "$@"', f"{folder}/cgroup.procs"]
    finally:
        if os.path.isdir(folder):
            os.rmdir(folder)


def drop_cache(folder):
    """Cached pages stay charged to the group that read them first, so they would not count against a new limit."""
    for base, _, names in os.walk(folder):
        for path in filter(os.path.isfile, (os.path.join(base, name) for name in names)):
            with open(path, "rb") as f:
                os.fsync(f.fileno())
                os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
