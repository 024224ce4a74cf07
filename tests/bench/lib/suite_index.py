"""The segment index alone. index_bench measures it."""
import json
import os

from . import machine

MILLION = 1000000


def members_of(size):
    if size.is_trial:
        return (20000,)
    return (MILLION, 10 * MILLION) if size.full else (MILLION,)


def lines(ctx) -> None:
    skus = 5000 if ctx.size.is_trial else MILLION
    run = machine.run([f"{ctx.programs}/lines_bench", str(skus)])
    for row in map(json.loads, run.text.splitlines()):
        ctx.rows.take({**row, "name": f"index alone, {skus:,} SKUs, {row['name']}", "others": round(run.others, 3)})


def index(ctx):
    lines(ctx)
    out = ctx.scratch("index.json")
    for members in members_of(ctx.size):
        ctx.quiet()
        run = machine.run([f"{ctx.programs}/index_bench", "--members", str(members), "--json", out], folder=ctx.folder)
        with open(out, encoding="utf-8") as f:
            result = json.load(f)
        os.remove(out)
        for row in result["rows"]:
            name = row["name"].replace("_", " ")
            ctx.rows.take({**row, "name": f"index alone, {name}, {members:,} members, {result['kernels']}", "others": round(run.others, 3)})
