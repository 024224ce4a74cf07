"""Runs jobs side by side, and keeps their verdicts.

ctest cannot do this for a landing: it runs one build at a time, and its --stop-time kills the cases under way.
"""
import os
import signal
import subprocess
import tempfile
import time
from dataclasses import dataclass
from typing import IO, TextIO

from jobs import Job

POLL_S = 0.02
ENDING_LINES = 15


@dataclass
class Running:
    job: Job
    process: subprocess.Popen[bytes]
    output: IO[bytes]
    began: float
    is_timed_out: bool = False

    def kill(self) -> None:
        os.killpg(self.process.pid, signal.SIGKILL)


class Pool:
    def __init__(self, places: int, total: int, log: TextIO) -> None:
        """`total` is the number of jobs for the lines of progress. `log` gets the output of each job."""
        self.places, self.total, self.log = places, total, log
        self.running: list[Running] = []
        self.verdicts: dict[str, str] = {}
        self.failed: list[Job] = []
        self.endings: dict[str, list[str]] = {}  # the last lines of each failed job

    def wait_for_room(self, places: int) -> None:
        assert 0 < places <= self.places
        while sum(entry.job.places for entry in self.running) + places > self.places:
            self.reap()

    def wait_for(self, job: Job) -> None:
        while job.name not in self.verdicts:
            self.reap()

    def start(self, job: Job) -> None:
        self.wait_for_room(job.places)
        output = tempfile.TemporaryFile()
        # `env` turns a missing program into an ordinary failure. A process group lets a kill reach the job's children.
        process = subprocess.Popen(["env", *job.command], cwd=job.folder, env=os.environ | job.environment,
                                   stdin=subprocess.DEVNULL, stdout=output, stderr=output, process_group=0)
        self.running.append(Running(job, process, output, time.monotonic()))

    def kill(self) -> None:
        for entry in self.running:
            if entry.process.poll() is None:
                entry.kill()

    def reap(self) -> None:
        time.sleep(POLL_S)
        for entry in list(self.running):
            if entry.process.poll() is not None:
                self.running.remove(entry)
                self.judge(entry)
            elif entry.job.timeout_s and time.monotonic() - entry.began > entry.job.timeout_s:
                entry.is_timed_out = True
                entry.kill()

    def judge(self, entry: Running) -> None:
        job, status = entry.job, entry.process.returncode
        verdict = "passed" if status == 0 else "skipped" if status == job.skip_status else "FAILED"
        self.verdicts[job.name] = verdict
        with entry.output:
            entry.output.seek(0)
            output = entry.output.read().decode(errors="replace")
        progress = f"{len(self.verdicts)}/{self.total}"
        print(f"{progress} Test: {job.name}\n{output}", file=self.log, flush=True)
        print(f"{progress:>9} {verdict:7} {time.monotonic() - entry.began:6.1f} s  {job.name}", flush=True)
        if verdict == "FAILED":
            self.failed.append(job)
            output += "it has timed out" if entry.is_timed_out else f"it has ended with {status}"
            self.endings[job.name] = [line for line in output.splitlines() if line.strip()][-ENDING_LINES:]
            print(output, flush=True)
