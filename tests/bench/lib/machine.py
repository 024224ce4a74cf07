"""Reads the CPU and memory use of processes, and the load of unrelated ones."""
import os
import shutil
import socket
import subprocess
import resource
import sys
import time
from contextlib import suppress
from dataclasses import dataclass

sys.path.append(os.path.abspath(os.path.join(os.path.dirname(__file__), "../../integration")))
from ports import free_ports  # noqa: E402, F401

TICKS = os.sysconf("SC_CLK_TCK")
CORES = os.cpu_count()
QUIET_SHARE = 0.12  # of all cores, by other processes


def cpu_of_all():
    """Seconds that all processes of the machine have used."""
    with open("/proc/stat", encoding="ascii") as f:
        v = [int(x) for x in f.readline().split()[1:9]]
    return (sum(v) - v[3] - v[4]) / TICKS


def _stat(pid):
    """Parent, user and system ticks, and the same for exited children."""
    with open(f"/proc/{pid}/stat", encoding="ascii", errors="replace") as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return int(fields[1]), [int(x) for x in fields[11:15]]


def _family(pids):
    """(pid, whether it is in `pids`, its ticks) for each of these processes and their children."""
    roots = set(pids)
    for name in filter(str.isdigit, os.listdir("/proc")):
        try:
            parent, ticks = _stat(name)
        except (OSError, IndexError):
            continue  # the process has exited
        if int(name) in roots or parent in roots:
            yield int(name), int(name) in roots, ticks


def cpu_clock(pid):
    """Seconds that all threads of a process have used, to the nanosecond; 0 if it is gone."""
    try:
        return time.clock_gettime(~pid << 3 | 2)  # Linux's clock_getcpuclockid, which Python lacks
    except OSError:
        return 0.0


def cpu_of(pids):
    """Seconds that these processes and their children have used, including exited children."""
    return sum(cpu_clock(pid) + (sum(ticks[2:]) / TICKS if is_root else 0) for pid, is_root, ticks in _family(pids))


def threads_of(pids):
    return sum(len(os.listdir(f"/proc/{pid}/task")) for pid in pids)


def memory_of(pids):
    """Bytes of these processes and their children that no file backs, shared ones counted once."""
    return sum(_unbacked_kib(pid) for pid, _, _ in _family(pids)) * 1024


def _unbacked_kib(pid):
    try:
        with open(f"/proc/{pid}/smaps_rollup", encoding="ascii") as f:
            return sum(int(line.split()[1]) for line in f if line.startswith(("Pss_Anon:", "Pss_Shmem:")))
    except (FileNotFoundError, ProcessLookupError):
        return 0  # the child has exited


def anonymous_of(pids):
    """Like memory_of. A process without children is read from its status, because walking a large map stalls it."""
    family = [pid for pid, _, _ in _family(pids)]
    if set(family) != set(pids):
        return sum(map(_unbacked_kib, family)) * 1024
    return sum(status_bytes(pid, "RssAnon") + status_bytes(pid, "RssShmem") for pid in pids)


def io_of(pids, key):
    """A counter of /proc/PID/io, such as wchar, of these processes and their children, including exited children."""
    total = 0
    for pid, _, _ in _family(pids):
        with suppress(FileNotFoundError, ProcessLookupError), open(f"/proc/{pid}/io", encoding="ascii") as f:
            total += int(dict(line.split(": ") for line in f)[key])
    return total


def status_bytes(pid, key):
    """A size of /proc/PID/status, such as RssAnon."""
    with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as f:
        for line in f:
            if line.startswith(key + ":"):
                return int(line.split()[1]) * 1024
    return 0


def description():
    """The hardware and kernel, in one line."""
    with open("/proc/cpuinfo", encoding="utf-8", errors="replace") as f:
        models = [line.split(":", 1)[1].strip() for line in f if line.startswith("model name")]
    model = models[0] if models else os.uname().machine
    return f"{CORES} cores ({model}), {total_memory() / (1 << 30):.0f} GiB, Linux {os.uname().release}"


def free_memory():
    with open("/proc/meminfo", encoding="ascii") as f:
        for line in f:
            if line.startswith("MemAvailable:"):
                return int(line.split()[1]) * 1024
    return 0


def total_memory():
    return os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")


def free_disk(folder):
    return shutil.disk_usage(folder).free


def disk_bytes(folder):
    """Bytes allocated to the files, without holes."""
    total = 0
    for base, _, names in os.walk(folder):
        for name in names:
            with suppress(FileNotFoundError):  # a running server has removed it
                total += os.lstat(os.path.join(base, name)).st_blocks * 512
    return total


def is_in_memory(folder):
    """Whether the folder is on a file system without a disk, where syncing means nothing."""
    kind = subprocess.run(["stat", "-f", "-c", "%T", folder], capture_output=True, text=True, check=True).stdout.strip()
    return kind in ("tmpfs", "ramfs")


def is_listening(port):
    with socket.socket() as s:
        s.settimeout(1)
        return s.connect_ex(("127.0.0.1", port)) == 0


def wait_for(condition, what, seconds=120):
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise TimeoutError(f"timeout after {seconds} s, waiting until: {what}")
        time.sleep(0.05)


def wait_quiet(seconds):
    """Waits up to `seconds` until the machine is nearly idle for a second."""
    end = time.monotonic() + seconds
    while True:
        before = cpu_of_all()
        time.sleep(1)
        if (cpu_of_all() - before) / CORES < QUIET_SHARE or time.monotonic() > end:
            return


@dataclass
class Run:
    """One run of a client: its output, and the CPU use of servers, client and other processes."""

    text: str
    wall_s: float
    server_s: float
    client_s: float
    others: float  # share of all cores

    @property
    def all_s(self):
        return self.server_s + self.client_s


def _children_s():
    u = resource.getrusage(resource.RUSAGE_CHILDREN)
    return u.ru_utime + u.ru_stime


def run(command, pids=(), text=None, folder=None):
    """Runs a client against the servers `pids` until it exits. A failure raises with the client's output."""
    everybody, servers, children, begin = cpu_of_all(), cpu_of(pids), _children_s(), time.monotonic()
    done = subprocess.run(command, input=text, capture_output=True, text=True, cwd=folder)
    wall, client = time.monotonic() - begin, _children_s() - children
    server = cpu_of(pids) - servers
    others = max(0.0, cpu_of_all() - everybody - server - client) / (wall * CORES)
    if done.returncode != 0:
        raise RuntimeError(f"{command[0]} exited with {done.returncode}: {(done.stderr or done.stdout)[-2000:]}")
    return Run(done.stdout, wall, server, client, others)
