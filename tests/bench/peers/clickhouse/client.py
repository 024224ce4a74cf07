"""ClickHouse in this process, with its data in ./db. It answers each line {sql, runs} with a line {rows, ms}."""
import json
import sys
import time

from chdb.session import Session


def main() -> None:
    session = Session("db")
    for request in map(json.loads, sys.stdin):
        ms = []
        for _ in range(request["runs"]):
            begin = time.perf_counter()
            result = session.query(request["sql"], "TabSeparated")
            ms.append((time.perf_counter() - begin) * 1e3)
        rows = [line.split("\t") for line in result.bytes().decode().splitlines()]
        print(json.dumps({"rows": rows, "ms": ms}), flush=True)


if __name__ == "__main__":
    main()
