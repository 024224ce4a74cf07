"""Puts a recorded question to a cluster, and compares the answer with a recorded one.

A question is a JSON object. One key of ASKERS says what kind it is. {router}, {folder} and {port} in its arguments
stand for those of the cluster. `varies` lists the keys of the answer whose values differ from run to run.
"""
import contextlib
import http.client
import json
import os
import re
import shutil
import subprocess

from harness import KEY, PATIENT, WAIT_S, free_ports
from outsider import BUILD, PYTHON, setting

# The keys of these objects are a person's data, so an added one is a difference too.
DATA = {"identities", "ids", "current", "traits", "counters", "channels", "metrics", "events", "sums", "last_fields",
        "measures"}
ONE_MODEL = 26  # from these rules on, an unknown name refuses its event
GAINED_RIGHTS = {"analyst": ["update"]}  # the release notes announce each one
# A definition is now refused for what these told.
FORMER_WARNINGS = {"no_consents", "consent_not_asked", "consent_unknown", "consent_not_sms"}
# By command: the keys that release 0.1 had, and the names that the manual has for them. None: it has no such key.
FORMER_KEYS = {"get": {"events": "metrics"}, "watch": {"token": "cursor"}, "segment": {"carrying": "pending"},
               "check": {"mend": "remedy", "formerly": None}, "fix": {"mend": "remedy", "formerly": None}}


def parsed(text):
    """JSON, or else a list of lines, each JSON or text."""
    def value(line):
        return json.loads(line) if line[:1] == "{" else line

    try:
        return json.loads(text) if text[:1] == "{" else text.splitlines()
    except json.JSONDecodeError:
        return [value(line) for line in text.splitlines()]


def filled(c, args, port=0):
    places = {"{router}": c.router_ends[0], "{folder}": c.folder, "{port}": str(port)}
    return [re.sub("|".join(places), lambda found: places[found[0]], arg) for arg in args]


def by_member(transitions):
    """Only the transitions of one member have an order."""
    return sorted(transitions, key=lambda t: t["one_id"])


def ask_ctl(c, q):
    deadline = () if q["ctl"][0] in ("config", "account") else PATIENT
    is_news = q["ctl"][0] == "import" and "--map" in q["ctl"] and not {"--news", "--backfill"} & set(q["ctl"])
    done = c.ctl(*filled(c, q["ctl"]), *["--news"] * is_news, *deadline, data=q.get("input", ""), check=False)
    out = parsed(done.stdout)
    if q["ctl"][0] == "watch" and "--once" in q["ctl"]:  # the number of batches varies
        lines = [json.loads(line) for line in done.stdout.splitlines()]
        out = by_member(line for line in lines if "event" in line) + lines[-1:]
    if q["ctl"][0] == "ignored" and isinstance(out, dict):  # later releases list more kinds of refusals
        out["ignored"] = [row for row in out["ignored"] if not row["what"].startswith("refused")]
    return {"status": done.returncode, "out": out}


def ask_backup(c, q):
    done = subprocess.run(c.backup_command(*q["backup"]), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                          timeout=WAIT_S)
    return {"status": done.returncode, "out": parsed(done.stdout)}


def ask_file(c, q):
    path = c.path / q["file"]
    return parsed(path.read_text()) if path.exists() else None


def ask_http(c, q):
    answer = c.http(*q["http"], q.get("body"), key=q.get("key", KEY), headers=q.get("headers"))
    return {"status": answer.status, "type": answer.headers["Content-Type"],
            "body": parsed(answer.body.decode(errors="backslashreplace"))}


def ask_stream(c, q):
    """The first `count` transitions of server-sent events."""
    transitions = []
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", c.gateway_ports[0], timeout=WAIT_S)) as connection:
        connection.request(*q["stream"], q.get("body"), {"Authorization": f"Bearer {KEY}", **q.get("headers", {})})
        answer = connection.getresponse()
        for _, line in zip(range(3 * q["count"] + 12), answer):  # an idle stream has lines too
            if line.startswith(b'data: {"'):
                transitions.append(json.loads(line[6:]))
            if len(transitions) == q["count"]:
                break
        return {"status": answer.status, "type": answer.headers["Content-Type"], "data": by_member(transitions)}


def ask_posts(c, q):
    c.wait(lambda: len(c.receiver.posts) >= q["posts"], "the webhook's posts")
    return [post for _, post in sorted(c.receiver.posts.items())]


def wait_counted(c):
    """A gateway writes its metrics once a second. Waits until they count all requests so far."""
    def unrouted():
        return c.gateway_metrics().get('oneid_gateway_requests_total{route="none",status="4xx"}', 0)

    before = unrouted()
    c.http("GET", "/no-such-route")
    c.wait(lambda: unrouted() > before, "the gateway's metrics are new")


def ask_metrics(c, q):
    """The type of each metric, and the names of its labels."""
    if q["metrics"] == "gateway-1":
        wait_counted(c)
    page = c.metrics_page(q["metrics"])
    found = dict(re.findall(r"^# TYPE (\w+) (\w+)", page, re.M))
    for name, labels in re.findall(r"^(\w+)\{(.*)\} ", page, re.M):
        found.update((f"{name}{{{label}}}", "label") for label in re.findall(r'(\w+)="', labels))
    return found


def unpack_client(c, archive):
    """A release's headers, examples and Python package, and probe.c as it was then."""
    shutil.unpack_archive(archive, c.folder)


def with_library(c):
    """Begins a command that runs with the frozen Python package and the library under test."""
    return ["env", f"LD_LIBRARY_PATH={BUILD}/client", f"PYTHONPATH={c.folder}/client/python/src"]


def program(c, source, *args):
    """The command for a frozen source file. C is compiled with the frozen headers."""
    client = c.path / "client"
    command = [PYTHON, "-B", str(client / source)]
    if source.endswith(".c"):
        command = [str((client / source).with_suffix(""))]
        if not os.path.exists(command[0]):
            subprocess.run([setting("CMAKE_C_COMPILER"), f"-I{client}/include", client / source, f"-L{BUILD}/client",
                            "-loneid", "-lmicrohttpd", "-o", command[0]], check=True)
    return [*with_library(c), *c.command("client", [*command, *args])]


def ask_program(c, q):
    done = subprocess.run(program(c, *filled(c, q["program"])), input=q.get("input", ""), stdout=subprocess.PIPE,
                          text=True, timeout=WAIT_S)
    return {"status": done.returncode, "out": done.stdout.splitlines()}


@contextlib.contextmanager
def running(c, args, has_printed):
    """Runs a program that does not end by itself, until `has_printed` accepts its lines."""
    out = c.path / "program.out"
    with out.open("w") as file, subprocess.Popen(program(c, *args), stdout=file, stderr=file) as process:
        try:
            c.wait(lambda: process.poll() is not None or has_printed(out.read_text().split("\n")[:-1]), args[0])
            yield out.read_text().splitlines()
        finally:
            process.kill()


def ask_follower(c, q):
    (c.path / "follower.cursor").write_text(q["cursor"])
    with running(c, filled(c, q["follower"]), lambda lines: len(lines) >= q["count"]) as lines:
        return sorted(lines)


def ask_service(c, q):
    port, = free_ports(1)
    with running(c, filled(c, q["service"], port), bool):
        answers = [c.http("GET", path, key=None, port=port) for path in q["paths"]]
    return [{"status": answer.status, "body": answer.body.decode()} for answer in answers]


ASKERS = {"ctl": ask_ctl, "file": ask_file, "http": ask_http, "stream": ask_stream, "posts": ask_posts,
          "metrics": ask_metrics, "program": ask_program, "follower": ask_follower, "service": ask_service,
          "backup": ask_backup}


def masked(value, varies):
    """Keeps only the type of the values that vary. The parts of a text vary with it."""
    if isinstance(value, list):
        return [masked(item, varies) for item in value]
    if not isinstance(value, dict):
        return value
    names = {int: "number", float: "number", str: "text", list: "list", dict: "object", bool: "bool"}
    varying = {*varies, *(f"{key}_parts" for key in varies)}
    return {key: f"<any {names[type(item)]}>" if key in varying and item is not None else masked(item, varies)
            for key, item in value.items()}


def ask(c, question):
    kind, = ASKERS.keys() & question.keys()
    return masked(ASKERS[kind](c, question), question.get("varies", ()))


def differences(recorded, answer, path=""):
    """Yields a line for each missing key and each changed value. Added keys and added warnings pass."""
    if path.endswith(".warnings") and isinstance(recorded, list) and isinstance(answer, list):
        recorded = [w for w in recorded if w.get("warning") not in FORMER_WARNINGS]
        known = [w.get("warning") for w in recorded]
        answer = [w for w in answer if w.get("warning") in known]
    if isinstance(recorded, dict) and "role" in recorded and "rights" in recorded:
        gained = [right for right in GAINED_RIGHTS.get(recorded["role"], ()) if right not in recorded["rights"]]
        recorded = recorded | {"rights": recorded["rights"] + gained}
    if isinstance(recorded, dict) and isinstance(answer, dict):
        for key, value in recorded.items():  # a note may end with its cause, and notes that vary may be none
            if key in answer:
                yield from differences(value, answer[key], f"{path}.{key}")
            elif key != "notes_parts" or answer.get("notes") not in (None, [], "<any list>"):
                yield f"{path}.{key} is missing"
        if path.rpartition(".")[2] in DATA:
            yield from (f"{path}.{key} is new" for key in answer if key not in recorded)
    elif isinstance(recorded, list) and isinstance(answer, list) and len(recorded) == len(answer):
        for i, pair in enumerate(zip(recorded, answer)):
            yield from differences(*pair, f"{path}[{i}]")
    elif recorded != answer or isinstance(recorded, bool) != isinstance(answer, bool):
        yield f"{path} was {recorded!r:.300}, and is {answer!r:.300}"


def name_of(question):
    kind, = ASKERS.keys() & question.keys()
    what = question[kind]
    return " ".join(what) if isinstance(what, list) else f"{kind} {what}"


def respelled(value, names):
    """An answer with today's keys. A person's own data keeps its keys."""
    if isinstance(value, list):
        return [respelled(item, names) for item in value]
    if not isinstance(value, dict):
        return value
    former = {names[key]: item for key, item in value.items() if names.get(key)}
    return former | {key: item if key in DATA else respelled(item, names)
                     for key, item in value.items() if key not in names}


def switched(value, rules, versions=1):
    """An answer after a switch to these rules, which raises the catalogue's version by `versions`."""
    if isinstance(value, list):
        return [switched(item, rules, versions) for item in value]
    if not isinstance(value, dict):
        return value
    changed = {key: rules if key == "rules" else item + versions for key, item in value.items()
               if key in ("rules", "catalogue") and isinstance(item, int)}
    return {key: switched(item, rules, versions) for key, item in value.items()} | changed


def after_switch(c, step):
    """The step, with the answer that the release notes announce."""
    answer = switched(step["answer"], c.switched_to, 1 + c.has_gained_keys)
    args = step["ask"].get("ctl", [])
    if c.switched_to >= ONE_MODEL and args[:2] == ["import", "{folder}/events.jsonl"]:
        if unknown := (c.path / "events.jsonl").read_text("utf-8").count('"shoe'):  # the story's undeclared traits
            answer["status"] = 1
            answer["out"]["duplicates"] -= unknown
            answer["out"]["rejected"] += unknown
    elif c.has_gained_keys and args[:2] == ["schema", "show"]:
        answer["out"] |= {"version": answer["out"]["version"] + 1, "schema": WithGainedKeys(answer["out"]["schema"])}
    elif c.has_gained_keys and args[:2] == ["schema", "history"]:
        answer["out"]["versions"].insert(0, {"version": answer["out"]["versions"][0]["version"] + 1})
    elif c.has_gained_keys and isinstance(answer, dict) and isinstance(answer.get("out"), list):
        answer["out"] = [f"schema {int(line[7:]) + 1}" if re.fullmatch(r"schema \d+", str(line)) else line
                         for line in answer["out"]]
    return step | {"answer": answer}


class WithGainedKeys(str):
    """Equals the text of a schema that has gained keys, and no other change."""
    KEY = re.compile(r"((birthday|entries|ledger|search|shared_opt_out): true|spread: paid|carry: \[.*?\]"
                     r"|rated: \{.*?\})(, )?")

    def __ne__(self, other):
        own, others = (self.KEY.sub("", text).replace(", }", "}") for text in (self, other))
        return own != others or len(other) <= len(self)


def announce(args, answer):
    """Changes a recorded answer of oneidctl as the release notes announce for all rules."""
    out = answer.get("out")
    if args[0] == "points-report" and isinstance(out, dict) and "debts" not in out["columns"]:
        out["columns"] += ["written_off", "debts"]
        out["rows"] = [row + [0, 0] for row in out["rows"]]
    elif args[:3] == ["import", "-", "--envelope"] and isinstance(out, dict) and out.get("reconciliation"):
        # A pipe that ends is checked ahead, as a file is. Its one item makes no order without the cluster's hold.
        out["reconciliation"] = {"totals": {"file": {"rows": 0, "money": 0}, "events": 0}}


def load(path):
    """The recorded steps, with today's spelling of flags and keys."""
    steps = json.loads(path.read_text("utf-8"))
    for step in steps:
        if args := step["ask"].get("ctl"):
            names = FORMER_KEYS.get(args[0], {})
            args[:] = ["--cursor-file" if arg == "--token-file" else arg for arg in args]
            step["ask"]["varies"] = [names.get(key) or key for key in step["ask"].get("varies", ())]
            step["answer"] = respelled(step["answer"], names)
            announce(args, step["answer"])
    return steps


# The switch to rules 26 gives lines all that was paid, counts an order with only a category as a line, reads the
# category of each line, and adds the story's walk-in of 60 to reports. The release notes announce it.
ADDED_UP = "|".join([
    r"count top\(order.line.category by amount, 365d\) = 奶粉 .*count was 2, and is 5",
    r"breakdown true --by order.category\(90d\) .*"
    r"(\[2\].value was '奶粉', and is '尿裤'|\[2\].count was 5, and is 7|\[3\].value was '尿裤', and is '奶粉')",
    r"count sum\(order.line.paid, 30d\) = 220 .*count was 1, and is 0",
    r"history member:half\d .*\.paid was 220, and is 270",
    r"report true --of order .*(\[1\] was 559, and is 619|\[2\] was 4, and is 5)",
    r"report true --of order.entry .*(\[1\] was 13416.17, and is 13476.17|\[2\] was 882, and is 883)"])


def without_new_entries(value, counters):
    """These counters have gained a ledger. So their accounts list entries, and exist also while they are empty."""
    if isinstance(value, list):
        empty = [f"account {name} 0 0" for name in counters]  # of probe.c
        return [without_new_entries(item, counters) for item in value if item not in empty]
    if not isinstance(value, dict):
        return value
    kept = {}
    for key, item in value.items():
        if key not in counters or not isinstance(item, dict) or "entries" not in item:
            kept[key] = without_new_entries(item, counters)
        elif item["balance"] or item["lots"]:
            kept[key] = {part: item[part] for part in item.keys() - {"entries", "carried"}}
    return kept


def check(c, steps):
    """Asks the question of each step again. Returns all differences."""
    found = [f"{name_of(step['ask']):.120}: {line}" for step in steps
             for line in differences(*(without_new_entries(answer, c.gained_ledgers)
                                       for answer in (step["answer"], ask(c, step["ask"]))))]
    return [line for line in found if not (c.switched_to and re.fullmatch(ADDED_UP, line))]


def save(path, steps):
    """A line for each question, and for each item of a long answer."""
    def text(value, indent):
        line = json.dumps(value, ensure_ascii=False)
        if len(line) < 600 or not isinstance(value, (list, dict)):
            return line
        if isinstance(value, list):
            return "[" + ",".join(f"\n{indent}{text(item, indent + ' ')}" for item in value) + "]"
        return "{" + ",".join(f"\n{indent}{json.dumps(key, ensure_ascii=False)}: {text(item, indent + ' ')}"
                              for key, item in value.items()) + "}"

    path.write_text("[" + ",\n".join(f'\n{{"ask": {text(step["ask"], "  ")},\n "answer": {text(step["answer"], "  ")}}}'
                                     for step in steps) + "\n]\n")
