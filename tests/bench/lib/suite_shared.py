"""Keys that very many people share, and a person with very many keys.

New members all name one phone, as when a shop enters a clerk's number; each link is refused. Other profiles
are read meanwhile. Then one customer gets as many order numbers, and further events name them.
"""
import json
import subprocess

from .system import Load

ONE_IN_FLIGHT = Load("1 in flight", 1)


def write_lines(path, name, n, ids):
    with open(path, "w", encoding="ascii") as out:
        out.writelines('{"message_id":"%s%d","source":"pos","ids":{%s},"add":{"points":1}}\n' % (name, i, ids(i)) for i in range(n))
    return path


class Importer:
    """Imports with the default number in flight, and measures reads meanwhile."""

    def __init__(self, ctx, system, n):
        self.ctx, self.system, self.n = ctx, system, n
        self.known = ctx.scratch("known.txt")

    def run(self, name, ids):
        """Events a second."""
        return self.finish(self.begin(name, ids))

    def begin(self, name, ids):
        path = write_lines(self.ctx.scratch("shared.jsonl"), name, self.n, ids)
        command = [f"{self.system.programs}/oneidctl", "import", path, "-c", self.system.cluster.file, "--json", "--no-undo"]
        return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)  # pylint: disable=consider-using-with

    @staticmethod
    def finish(process):
        out, err = process.communicate()
        result = json.loads(out) if process.returncode == 0 else {}
        if not result.get("complete") or result["rejected"]:
            raise RuntimeError(f"the import is incomplete or had refusals: {out.strip()} {err[-2000:]}")
        return result["lines"] / result["seconds"]

    def read_others(self):
        """The p99 in ms of reading profiles one by one."""
        return self.system.get(self.known, ONE_IN_FLIGHT, self.ctx.size.get_seconds).p99_us / 1e3

    def beside(self, name, ids):
        """Events a second, and the p99 of others' reads."""
        process = self.begin(name, ids)
        try:
            p99 = self.read_others()
        except BaseException:
            process.kill()
            raise
        return self.finish(process), p99


def shared(ctx):
    system, rows, n = ctx.oneid(), ctx.rows, ctx.size.load_requests // 10
    importer = Importer(ctx, system, n)
    try:
        system.start()
        importer.run("k", lambda i: f'"customer":"K{i}"')
        with open(importer.known, "w", encoding="ascii") as out:
            out.writelines(f"customer:K{i}\n" for i in range(n))
        ctx.quiet()
        own, own_p99 = importer.beside("a", lambda i: f'"member":"A{i}","phone":"139{i:08}"')
        one, one_p99 = importer.beside("b", lambda i: f'"member":"B{i}","phone":"13700000000"')
        rows.add(f"{n:,} members that name one phone", "events/s", one, {"each a phone of its own": own})
        rows.add("  ratio to the usual rate", "times", one / own)
        rows.add("  p99 of others' profiles meanwhile", "ms", one_p99, {"each a phone of its own": own_p99})
        rows.add("  ratio to the usual p99", "times", one_p99 / own_p99)
        rows.add(f"{n:,} orders that name one phone, which joins them", "events/s",
                 importer.run("o", lambda i: f'"order":"O{i}","phone":"13700000001"'))
        rows.add(f"a person gets {n:,} identities", "events/s", importer.run("c", lambda i: f'"customer":"C","order":"{i}"'))
        rows.add("  events of that person", "events/s", importer.run("d", lambda i: f'"customer":"C","order":"{i}"'))
    finally:
        system.stop()
