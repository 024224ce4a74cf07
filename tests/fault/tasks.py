"""Drives node tasks with oneidctl, as an operator does while processes come and go."""
import json
import time

PATIENCE_S = 180
QUICK = ("--deadline", "3000")


class Tasks:
    def __init__(self, cluster, rest=time.sleep, patience_s=PATIENCE_S):
        """`rest` waits between two looks. `patience_s` bounds each wait."""
        self.cluster, self.rest, self.patience_s = cluster, rest, patience_s
        self.refusals = []  # of commands that were repeated

    def until(self, condition, what, every_s=0.2):
        """Returns the first true value."""
        end = time.monotonic() + self.patience_s
        while not (value := condition()):
            if time.monotonic() > end:
                said = self.cluster.ctl("check", "--quick", *QUICK, check=False)
                raise TimeoutError(f"timed out waiting until {what}\n{''.join(self.refusals[-1:])}{said.stdout}")
            self.rest(every_s)
        return value

    def attempt(self, *args):
        """The output of a command; None if it has failed."""
        done = self.cluster.ctl(*map(str, args), *QUICK, check=False)
        if done.returncode == 0:
            return done.stdout
        self.refusals.append(f"oneidctl {' '.join(map(str, args))}: {done.stderr}")
        if done.returncode != 1:  # a wrong usage, or a crash
            raise RuntimeError(f"exit status {done.returncode} of {self.refusals[-1]}")
        return None

    def ask(self, *args):
        """Repeats a command until it succeeds, and returns its JSON."""
        return json.loads(self.until(lambda: self.attempt(*args, "--json"), f"oneidctl {args[0]} succeeds"))

    def newest(self):
        return max(self.ask("node", "tasks")["tasks"], key=lambda t: t["task"], default={"task": 0})

    def begin(self, *args):
        """The task's id; None if there is nothing to do. A command that fails may have begun it all the same."""
        before = self.newest()["task"]
        self.until(lambda: self.attempt(*args) is not None or self.newest()["task"] > before,
                   f"oneidctl {args[0]} succeeds")
        task = self.newest()["task"]
        return task if task > before else None

    def state(self, task):
        return self.ask("node", "task", task)["state"]

    def has_ended(self, task):
        return self.state(task) in ("done", "cancelled")

    def cancel(self, task):
        """It may come too late."""
        self.until(lambda: self.attempt("node", "cancel", task) or self.has_ended(task), f"task {task} is cancelled")

    def finish(self, task):
        """Returns `done` or `cancelled`."""
        self.until(lambda: self.has_ended(task), f"task {task} has ended", 0.5)
        return self.state(task)

    def complete(self, *args):
        """Begins the task again if it cancels itself, as it does after many void splits. Returns how often it did."""
        for again in range(5):
            task = self.begin(*args)
            if task is None or self.finish(task) == "done":
                return again
        raise RuntimeError(f"oneidctl {' '.join(map(str, args))}: the task cancels itself each time")

    def shards(self):
        return self.ask("shard", "list")["shards"]
