"""Speaks mutated HTTP to a gateway, on all its routes. It fails on a crash, a sanitizer report, a status 500,
buffers or connections that stay, or memory that grows. Usage: ONEID_BIN=DIR http_fuzz.py --minutes N [--seed N]"""
import argparse
import base64
import collections
import gzip
import json
import math
import os
import pathlib
import random
import re
import socket
import subprocess
import sys
import time
import urllib.parse

import dealer

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../integration"))
from browser import PASSWORD, add_account, confirmed, session_headers  # noqa: E402
from harness import ALL_RIGHTS, BIN, KEY, PATIENT, SCHEMA, SECURE, Cluster  # noqa: E402
from test_me import give_secret  # noqa: E402
from test_public import sign  # noqa: E402
from test_push import Receiver  # noqa: E402

BOMB = gzip.compress(bytes(20 << 20))
TOKENS = [b"\0", b"\r\n", b"%00", b"%", b"%2F", b"\xff", b'"', b"\\ud800", b"[" * 3000, b"-1", b"9" * 30, b"1e999", b"null",
          b"a" * 40000, b"&a" * 3000, b"Content-Length: 5\r\n", b"Expect: 100-continue\r\n"]
VALUES = [None, True, "", "x" * 5000, "\0", "\ud83d", "中" * 90, "(" * 3000, -1, 2**63 - 1, -2**63, 10**30, 1e300, 13900050001.0,
          [], [[]], [1.0] * 300, ["a", None], {}, {"a": {"b": {"c": {"d": 1}}}}, "9999-99-99T99:99:99+99:99", "0000-01-01T00:00:00Z"]
NAMES = ["", "$x", "k" * 300, "birth", "city", "phone", "points", "tags", "spend", "cursor", "originalTimestamp", "login_id"]
SENSORS_TYPES = ["track", "track_signup", "track_id_bind", "track_id_unbind", "profile_set", "profile_set_once",
                 "profile_increment", "profile_append", "profile_unset", "profile_delete"]
GROWTH_KB = 64 << 10
ROUND_S = 15  # a confirmed password lasts five minutes, and the versions of a Round go stale
# A success needs a token or ref of an earlier answer, or of WeCom, or a training.
NEEDS_MORE = re.compile(r"/v1/people/(unlink|link|free|erase|current|receipt|reveal)|/wecom|/accept")
FOR_ADMINS = re.compile(r"/v1/(accounts|sources|webhooks|audit|schema|labels|feeds/)|GET /v1/session|(PUT|DELETE) /v1/channels")
WITH_PASSWORD = ("/v1/confirm", "/v1/session/password")
UPLOADS = ("/v1/imports", "/v1/imports/preview", "/v1/tables/{table}/imports", "/v1/tables/{table}/imports/preview")
FORM = b'--b\r\nContent-Disposition: form-data; name="%s"\r\n\r\n%s\r\n'
# `imports` has an id by method: an import that was undone has no preview. `admin` and `user` are sessions' headers.
# `prefix` begins the round's names of campaigns and automations, which are never used again.
Round = collections.namedtuple("Round", "imports admin user schema_version webhook_version prefix")
TRIAL = {"provider": "trial", "ids": ["member"], "consent": "marketing.sms", "hours": "00:00..24:00", "price": 0.045}
TEMPLATE = {"channel": "trial", "code": "T", "text": "${city}的会员，您有${points}积分", "service": True,
            "values": {"city": {"of": "city", "default": "本市", "max": 6}, "points": {"of": "points"}}}
TOKEN = "0123456789abcdef" * 2  # of the cluster file's channel `back`, through which nothing is sent


def mutate(r, data):
    for _ in range(r.choice([0, 0, 1, 1, 4])):
        at = r.randrange(len(data) + 1)
        data = data[:at] + r.choice([r.choice(TOKENS), r.randbytes(1), b"", data[at:at + 40]]) + data[at + r.choice([0, 1, 8]):]
    return data


def twist(r, value):
    """Replaces a few values, and the JSON stays valid."""
    if r.random() < 0.03:
        return r.choice(VALUES)
    if isinstance(value, dict):
        return {r.choice(NAMES) if r.random() < 0.02 else k: twist(r, v) for k, v in value.items()}
    return [twist(r, v) for v in value] if isinstance(value, list) else value


def event_for(r, pattern):
    who, number, now = f"p{r.randrange(50)}", r.randrange(10**9), time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    traits = {"city": r.choice("ab"), "birth": "1990-01-02", "points": 1}
    fields = {"amount": 1.5, "category": "c"}
    if pattern in ("/v1/events", "/v1/checkout"):
        return {"message_id": f"m{number}", "ids": {"member": who, "device": [who]}, "ts": now,
                **r.choice([{"traits": traits}, {"event": "order", "fields": fields}, {"counters": {"points": 2}}, {"spend": {"points": 3}}])}
    if pattern.startswith(("/sa", "/debug")):
        return {"type": r.choice(SENSORS_TYPES), "distinct_id": who, "original_id": who, "_track_id": number, "event": "PayOrder",
                "identities": r.choice([{}, {"$identity_login_id": who, "$identity_mp_a_openid": who}]),
                "time": int(time.time() * 1000), "_flush_time": int(time.time() * 1000), "properties": {**traits, **fields}}
    return {"type": r.choice(["track", "identify", "alias", "page", "screen", "group"]), "userId": who, "anonymousId": who,
            "previousId": who, "messageId": f"m{number}", "event": "Order Completed", "timestamp": now, "sentAt": now, "writeKey": KEY,
            "traits": {**traits, "address": {"city": "a"}, "phone": f"139000500{who[1:]:0>2}"}, "properties": fields,
            "context": {"traits": traits, "externalIds": [{"type": "member", "id": who, "collection": "users"}]}}


def parameters_for(r, method, pattern):
    expr = r.choice(["true", 'city = "a"', "count(order, 30d) >= 1 and not points > 3"])
    by_end = {"profiles": {"key": "member:p1", "fields": "city,points"}, "{key}": {"fields": "city"}, "count": {"expr": expr},
              "list": {"expr": expr, "limit": 3}, "breakdown": {"expr": expr, "by": "city,country"}, "segments": {"counts": "true"},
              "traits": r.choice([{"include": "city", "limit": 1, "next": "1"}, {"class": "audience"}]),
              "external_ids": {"limit": 1}, "events": {"exclude": "purchase"}, "links": {"limit": 1},
              "export": {"expr": expr, "fields": "city,birth", "ids": "member,phone", "format": r.choice(["csv", "jsonl"])},
              "overlap": {"segments": ["all", expr]}, "tag": {"expr": expr, "job": "j", "tag": "t"},
              "watch": {"from": r.choice(["now", "start"]), "ids": "member"}, "{name}": {"expr": expr} if method == "PUT" else {}}
    by_end.update(report={"expr": expr, "by": "city", "measure": "count, avg(points)"}, top={"expr": expr, "sort": "points"})
    by_end.update(update={"expr": expr, "job": f"j{r.randrange(10**9)}", "set": {"country": "c"}, "untag": "t"})
    by_end.update(sales={"during": "30d", "by": r.choice(["day", "week", "month", "total"])})
    if pattern.startswith("/v1/traits"):
        return {"measure": "points * 2"} if method == "PUT" else {}
    if pattern == "/v1/automations/{name}":
        definition = {"when": expr, "control": 10, "steps": [{"name": "gift", "add": {"points": 1}}]}
        return {"PUT": definition, "GET": {"days": 3, "of": "order.amount"}}.get(method, {})
    if pattern == "/v1/campaigns/{name}" and method == "PUT":
        variants = {"A": {"share": 50, "steps": [{"name": "gift", "add": {"points": 1}}]},
                    "B": {"share": 50, "steps": [{"name": "text", "send": "all"}]}}
        return {"title": "三八", "audience": expr, "at": r.choice(["now", "2099-03-08T10:00"]), "control": 10, "steps": [
            {"name": "offer", "variants": variants},
            {"name": "bought", "wait": "1d", "branch": expr, "then": [{"name": "call", "tag": ["t"]}]}]}
    if pattern == "/v1/automations/{name}/test":
        step = {"name": "send", "post": "steps", "service": True, "template": "T", "params": {"points": "points"}}
        return {"step": "send", "key": "member:rich", "definition": {"when": expr, "steps": [step]}}
    if pattern == "/v1/points/report":
        return {"expr": expr, "counter": "points", "by": r.choice(["month,city", "day"]), "progress": r.random() < 0.5}
    if pattern == "/v1/watch":
        return {"fields": "city", **by_end["watch"]}
    return by_end.get(pattern.rsplit("/", 1)[1], {})


def person_for(r, route):
    key, other = (f"{r.choice(['member', 'device'])}:p{r.randrange(50)}" for _ in range(2))
    changes = {"unlink": {"key": key, "leaves": [other]}, "link": {"key": key, "other": other}, "free": {"key": key},
               "erase": {"key": key}, "current": {"key": key, "to": f"phone:139000500{r.randrange(100):02}"}}
    if route == "preview":
        return {"action": (action := r.choice(list(changes))), **changes[action]}
    if route in changes:
        return {**changes[route], "token": "tok_" + r.randbytes(40).hex(), "reason": "other"}
    return {"search": {"text": r.choice([key, "１３９ ０００５-0001"])}, "why": changes["link"],
            "reveal": {"ref": "ref_" + r.randbytes(40).hex()},
            "adjust": {"key": key, "request_id": r.randbytes(2).hex(), "reason": "other", "ticket": "T-1",
                       **r.choice([{"counters": {"points": 1}}, {"traits": {"city": "a"}}, {"tags": {"add": ["t"]}},
                                   {"task": "t"}])},
            "redeem": {"key": r.choice([key, "member:rich"]), "request_id": r.randbytes(2).hex(), "coupon": "mug"},
            "enrol": {"key": key, "request_id": r.randbytes(2).hex(), "traits": {"city": "a"}},
            "session": {"name": "anna", "password": "x" * 10}}.get(route, {"key": key})


def setting_for(r, state, route, ahead=0):
    """None: the route is of another kind. The schema only grows, so that the other bodies stay valid.
    `ahead` guesses the number of changes since the round began."""
    terms = r.choice([{}, {"fields": ["city", "points"]}, {"scope": 'city = "a"'}, {"daily": {"points": 5}}])
    addition = {"add": {"traits": [{"name": f"t{r.randrange(20)}", "type": r.choice(["number", "enum", "date"])}]}}
    page = {"q": "o", "after": "a", "limit": 2}
    return {"POST /v1/confirm": {"password": PASSWORD}, "PUT /v1/session/password": {"old": PASSWORD, "new": PASSWORD},
            "GET /v1/accounts": page, "GET /v1/sources": page, "GET /v1/schema/versions": {"limit": 2},
            "POST /v1/feeds/{name}/queries/{query}/confirm": {"rows": 12},
            "GET /v1/audit": {"limit": 3, "contains": "other", "reads": "true"},
            "PUT /v1/accounts/{name}": {"role": r.choice(["agent", "analyst"]), "password": False, **terms},
            "PUT /v1/sources/{name}": {"rights": ["read", "adjust"], "rate": 10, **terms},
            # It keeps its URL: a mutated one could name another host.
            "PUT /v1/webhooks/{name}": {"version": state.webhook_version + ahead, "ids": ["member"], "parallel": 2,
                                        "new_secret": True, **r.choice([{"segment": "all"}, {"fields": ["city"]}])},
            "POST /v1/schema/preview": r.choice([
                addition, {"text": SCHEMA}, {"version": 1, "convert": True},
                {"set": {**addition["add"], "levels": {"by": "points", "steps": {"gold": 5}}, "events": {"order": {
                    "earn": [{"counter": "points", "of": "amount", "rate": 0.5, "from": "2020-01-01"}]}}},
                 "moves": True, "sample": {"event": "order", "day": "2027-01-08", "fields": {"amount": 9.5},
                                           "lines": [], "level": "gold", "first": True}}]),
            "PUT /v1/schema": {**addition, "replaces": state.schema_version + ahead},
            "POST /v1/tables/{table}/rows": {"rows": [
                {"key": "N1", "name": "奶粉", "price": 12.5, "items": [["D1", 0.8], "N2"], "updated": "2020-01-01"},
                {"key": "N2", **r.choice([{"delete": True}, {"price": None}, {"if_version": 0}])}]},
            "POST /v1/stock": {"shops": {"s1": ["N1", "N2"], "s2": r.choice([[], ["N2"]])}},
            "POST /v1/recommendations": {"list": "for_you", "key": "member:rich", "shop": "s1", "among": ["N1", 2],
                                         **r.choice([{}, {"product": "N1"}, {"where": "price < 9"}])},
            "GET /v1/me/recommendations": {"list": "for_you", "except": "N1,N2", "limit": 3},
            "POST /v1/tables/{table}/read": {"keys": ["N1", "N2"], "columns": ["price"]},
            "GET /v1/tables/{table}/rows": {"q": "N", "limit": 1}, "GET /v1/tables/{table}/export": {"excel": "true"},
            "POST /v1/names": {"field": "guide", **r.choice([{"keys": ["N1"]}, {"q": "奶"}])},
            "GET /v1/campaigns": {"from": "2020-01-01", "limit": 2, **r.choice([{}, {"state": "running"}, {"owner": "test"}])},
            "GET /v1/campaigns/{name}/results": {"days": 3}, "GET /v1/automations/{name}/results": {"from": "2020-01-01"},
            "POST /v1/campaigns/{name}/pause": {"reason": "看一看"}, "POST /v1/campaigns/{name}/resume": {"skip": ["40003"]},
            "PUT /v1/channels/{name}": TRIAL, "PUT /v1/templates/{name}": TEMPLATE,
            "POST /v1/templates/{name}/preview": {"key": "member:rich", **r.choice([{}, {"definition": TEMPLATE}])},
            "POST /v1/channels/{name}/receipts/{token}": [
                {"phone_number": "13900050001", "success": True, "biz_id": "7^0", "out_id": "a"},
                {"phone_number": "13900050002", "content": r.choice(["R", "好"]), "send_time": "2020-01-01 10:00:00"}],
            "PUT /v1/predictions/{name}": {"will": "count(order, 7d) >= 1", "within": "7d", "consent": "none",
                                           "for": "count(order, 90d) >= 1", "measures": ["sum(order.amount, 30d)"]},
            "POST /v1/predictions/{name}/explain": {"key": "member:rich"},
            "PUT /v1/recommenders/{name}": {"of": "order.category", "consent": "none",
                                            "lists": {"for_you": {"only": "new", "in_stock": True}}},
            "PUT /v1/labels": {"labels": {"city": {"en": "Town", "zh": "城市"}, "city.a": None}},
            "PUT /v1/reports/{name}": {"kind": "report", "expr": 'city = "a"', "options": {"by": "city"}}}.get(route)


def content_for(r, state, method, pattern):
    """The query and the body; both are valid before they are twisted and mutated."""
    def text(value):
        return mutate(r, json.dumps(twist(r, value)).encode())

    def query(values):
        return urllib.parse.urlencode({k: twist(r, v) for k, v in values.items()}, errors="replace")

    if setting := setting_for(r, state, f"{method} {pattern}", r.choice([0, 0, 1, 2])):
        return (query(setting), b"") if method == "GET" else ("", text(setting))
    events = [event_for(r, pattern) for _ in range(r.randint(1, 5))]
    if pattern == "/v1/checkout":
        return "fields=" + r.choice(["points,history", "one_id", "count(order", "x,,"]), text(events[0])
    if pattern == "/v1/events":
        return "", b"\n".join(map(text, events))
    if pattern.startswith(("/sa", "/debug")):
        name, data = r.choice([("data", text(events[0])), ("data_list", mutate(r, gzip.compress(text(events))))])
        form, key = urllib.parse.urlencode({name: base64.b64encode(data)}), f"{r.choice(['token', 'project'])}={KEY}"
        return (f"{key}&{form}", b"") if method == "GET" else (key, mutate(r, form.encode()))
    if re.fullmatch("(/beacon)?/v1/(b|batch|import)", pattern):
        return "", text({"batch": events, "context": events[0]["context"], "writeKey": KEY, "sentAt": "2020-01-01T00:00:00Z"})
    if pattern in UPLOADS:
        file = "member,city,birth\np1,上海,1990-01-02\np2,b,\n".encode(r.choice(["utf-8", "gbk", "utf-16"]))
        parts = [(b"file", r.choice([file, gzip.compress(file)])),
                 (b"mapping", b"{into: products, columns: {member: key, city: name}}" if "tables" in pattern else
                  b"columns: {member: id member, city: trait city, birth: trait birth}")]
        return "", b"".join(FORM % (name, mutate(r, part)) for name, part in parts) + b"--b--\r\n"
    if pattern == "/v1/me/redeem":
        return "", text({"coupon": "mug", "request_id": r.randbytes(2).hex()})
    if pattern.startswith(("/v1/people", "/v1/session")):
        return "", text(person_for(r, pattern.rsplit("/", 1)[1]))
    if method == "POST" and not re.search("segments|export|profiles|watch|automations|campaigns|imports", pattern):
        return "", text(events[0])
    parameters = parameters_for(r, method, pattern)
    if method in ("POST", "PUT") and not pattern.endswith("watch"):
        return "dry_run=true" * ("steps" in parameters and r.random() < 0.5), text(parameters)
    return query(parameters), b""


def caller_for(r, state, method, pattern):
    """The admin never guesses a password or signs out, so its session lasts."""
    if pattern in ("/v1/me", "/v1/me/redeem", "/v1/me/rewards", "/v1/me/recommendations"):
        token = sign({"ids": twist(r, {"member": r.choice(["rich", f"p{r.randrange(50)}"])})})
        return f"Authorization: Bearer mini\r\nOneid-Token: {token}\r\n"
    session = state.user if pattern in WITH_PASSWORD else FOR_ADMINS.search(f"{method} {pattern}") and state.admin
    if session and r.random() < 0.9:
        return "Sec-Fetch-Site: same-origin\r\n" + "".join(f"{name}: {value}\r\n" for name, value in session.items())
    head = f"Authorization: Bearer {KEY}\r\n" if r.random() < 0.85 else ""
    if r.random() < (0.9 if pattern == "/v1/session" else 0.1):
        head += "Oneid-Console: 1\r\nSec-Fetch-Site: same-origin\r\nCookie: a=b; oneid_session_0=c\r\n"
    return head


def request_for(r, state, method, pattern):
    number = r.choice(["1", "94608000", "0", "4294967296", "-1", "x"])
    names = {"key": KEY if "projects" in pattern else f"member:p{r.randrange(50)}", "space": "s", "file": "icon.svg", "query": "q",
             "name": "other" if method in ("PUT", "DELETE") else r.choice(["all", "all", "other"]),
             "id": r.choice([state.imports.get(method), number]), "version": r.choice([state.schema_version, number]),
             "table": r.choice(["products", "nothing"]), "token": r.choice([TOKEN] * 9 + [r.randbytes(16).hex()]),
             "number": r.choice([f"00001{r.randrange(10 ** 15):015}", number])}
    if pattern.startswith("/manual"):
        names.update(folder="zh-CN", subfolder="recipes", file="index.html")
    if pattern.startswith("/v1/traits"):
        names["name"] = "twice"
    if pattern.startswith("/v1/uses"):
        names.update(kind=r.choice(["segments", "templates", "channels", "webhooks", "coupon-kinds", "nothing"]),
                     name="all")
    if pattern.startswith(("/v1/automations", "/v1/campaigns")):
        names["name"] = f"{state.prefix}{pattern[4]}{r.randrange(4)}"
    if pattern.startswith(("/v1/predictions", "/v1/recommenders")):
        names["name"] = pattern.split("/")[2]
    if pattern.startswith("/v1/channels"):
        names["name"] = "back" if method == "POST" else "spare"
    if pattern.startswith("/v1/webhooks") and method == "PUT":
        names["name"] = "all"
    query, body = content_for(r, state, method, pattern)
    path = f"{pattern.format(**names)}{'/' * (pattern in ('/console', '/manual'))}?{query}"
    body = r.choices([body, mutate(r, gzip.compress(body)), BOMB], [30, 8, 1])[0]
    head = f"{r.choice([method] * 18 + ['HEAD', 'OPTIONS'])} {path} HTTP/1.1\r\nHost: x\r\nOrigin: http://a\r\nConnection: close\r\n"
    head += caller_for(r, state, method, pattern)
    head += "Content-Type: multipart/form-data; boundary=b\r\n" if pattern in UPLOADS else ""
    head += r.choice([""] * 8 + ["X-Strict-Mode: 1\r\n", "Last-Event-ID: AAAA\r\n", "Content-Type: text/plain\r\n"])
    if r.random() < 0.2:
        head, body = head + "Transfer-Encoding: chunked\r\n\r\n", mutate(r, b"%x\r\n%s\r\n0\r\n\r\n" % (len(body), body))
    else:
        head += f"Content-Length: {len(body)}\r\n\r\n"
    return (mutate(r, head.encode()) if r.random() < 0.3 else head.encode()) + body


def open_import(r, c):
    row = {"ids": {"member": f"i{r.randrange(10**9)}"}, "traits": {"city": "a"}}
    return json.loads(c.events([row], deadline=(*PATIENT, "--json")).stdout)["import"]["id"]


def call(c, session, method, path, body=None):
    answer = c.http(method, path, body, None, session)
    assert answer.status // 100 == 2, (method, path, answer.body)
    return answer


def brake_feed(c):
    """Stores the state of a feed whose brake holds 12 rows of the query q (feeds.proto). No feed runs."""
    field, options = dealer.field, {}
    if SECURE:
        pair = dict(line.split(b" ", 1) for line in pathlib.Path(c.folder, "keys/admin.key").read_bytes().splitlines())
        options = {dealer.CURVE_PUBLICKEY: pair[b"public"], dealer.CURVE_SECRETKEY: pair[b"secret"],
                   dealer.CURVE_SERVERKEY: pathlib.Path(c.folder, "keys/router-1.pub").read_bytes().split()[0]}
    state = field(20, field(1, field(1, b"q") + field(9, 12) + field(10, 1)))
    with dealer.Dealer(c.router_ends[0], options, lambda: True) as d:
        answer, = d.ask(dealer.request(type=dealer.BOOKMARK_SET, deadline_ms=60000, name=b"feed:all", change=state))
    assert answer.code == 0, answer


def begin_round(r, c, session, url):
    """Replaces the things that the last round has used up."""
    admin, user = confirmed(c, session), f"user{r.randrange(10**12)}"
    call(c, admin, "PUT", f"/v1/accounts/{user}", {"role": "agent", "password": PASSWORD})
    versions = {w["name"]: w.get("version") for w in call(c, admin, "GET", "/v1/webhooks").json["webhooks"]}
    for name in {"all", "other"} - set(versions):
        made = call(c, admin, "PUT", f"/v1/webhooks/{name}", {"url": url, "fields": ["city"]})
        versions[name] = made.json["version"]
    if "steps" not in versions:
        call(c, admin, "PUT", "/v1/webhooks/steps", {"url": url, "ids": ["member"]})
    return Round({method: open_import(r, c) for method in ("GET", "POST")}, admin, session_headers(c, user),
                 c.http("GET", "/v1/schema").json["version"], versions["all"], f"r{r.randrange(10**9)}")


def call_slow_routes(c, state):
    """attack() seldom stays for their answers. This shows that their bodies are valid, and leaves entries to read."""
    r = random.Random(0)
    for end in ("accounts/{name}", "sources/{name}", "webhooks/{name}", "reports/{name}", "labels", "schema"):
        call(c, state.admin, "PUT", "/v1/" + end.format(name="all"), setting_for(r, state, f"PUT /v1/{end}"))
    call(c, state.user, "PUT", "/v1/session/password", setting_for(r, state, "PUT /v1/session/password"))
    call(c, state.admin, "DELETE", "/v1/webhooks/other")
    call(c, state.admin, "GET", "/v1/feeds/all")
    route = "POST /v1/feeds/{name}/queries/{query}/confirm"
    call(c, state.admin, *route.format(name="all", query="q").split(), setting_for(r, state, route))
    pattern, path = "/v1/automations/{name}", "/v1/automations/twice"
    call(c, state.admin, "PUT", path, parameters_for(r, "PUT", pattern))
    call(c, state.admin, "GET", f"{path}?{urllib.parse.urlencode(parameters_for(r, 'GET', pattern))}")
    for action in ("pause", "resume", "end"):
        call(c, state.admin, "POST", f"{path}/{action}")
    call(c, state.admin, "GET", f"{path}/results")
    for route, name in (("PUT /v1/channels/{name}", "trial"), ("PUT /v1/templates/{name}", "all"),
                        ("POST /v1/templates/{name}/preview", "all"), ("POST /v1/channels/{name}/receipts/{token}", "back")):
        call(c, state.admin, *route.format(name=name, token=TOKEN).split(), setting_for(r, state, route))
    unshown = {"of": "order.category", "consent": "none", "lists": {"spare": {}}}  # a shown list cannot be deleted
    for kind, first in ("predictions", setting_for(r, state, "PUT /v1/predictions/{name}")), ("recommenders", unshown):
        call(c, state.admin, "PUT", f"/v1/{kind}/{kind}", first)
        ends = (("DELETE", ""), ("PUT", ""), ("GET", ""), ("POST", "/train"), ("POST", "/explain"))
        for method, end in ends if kind == "predictions" else ends[:-1]:
            call(c, state.admin, method, f"/v1/{kind}/{kind}{end}", setting_for(r, state, f"{method} /v1/{kind}/{{name}}{end}"))
    call(c, state.admin, "POST", "/v1/recommendations", {"list": "for_you"})
    member = {"Authorization": "Bearer mini", "Oneid-Token": sign({"ids": {"member": "rich"}})}
    call(c, member, "GET", "/v1/me/recommendations?list=for_you")
    pattern, path = "/v1/campaigns/{name}", "/v1/campaigns/first"
    call(c, state.admin, "PUT", path, parameters_for(r, "PUT", pattern) | {"at": "2099-03-08T10:00"})
    for method, end in (("POST", "/pause"), ("POST", "/resume"), ("GET", ""), ("GET", "/results"), ("POST", "/end"), ("DELETE", "")):
        call(c, state.admin, method, path + end, setting_for(r, state, f"POST {pattern}{end}"))


def attack(r, c, state, routes, seconds, statuses):
    """Keeps 64 connections open; the oldest leaves, whether it has its answer or not."""
    waiting, end = collections.deque(), time.monotonic() + seconds
    while waiting or time.monotonic() < end:
        if time.monotonic() < end and len(waiting) < 64:
            data = request_for(r, state, *r.choice(routes))
            data = r.choices([data, data[:r.randrange(len(data))], data.replace(b"close", b"keep-alive") * 3], [8, 1, 1])[0]
            # Wrong passwords count against their address, and begin_round() signs in from 127.0.0.1.
            waiting.append(socket.create_connection(("127.0.0.1", c.gateway_ports[0]), 10, (f"127.0.0.{r.randint(2, 200)}", 0)))
            try:
                for part in (data[:(at := r.randrange(len(data) + 1))], data[at:]):
                    waiting[-1].sendall(part)
            except OSError:
                statuses["closed"] += 1
            continue
        with waiting.popleft() as s:
            s.settimeout(0.005)
            try:
                statuses[s.recv(12)[9:].decode("latin-1") or "closed"] += 1
            except OSError:
                statuses["none"] += 1
    c.wait(lambda: not any(map(c.gateway_metrics().get, ["oneid_gateway_connections", "oneid_gateway_buffered_bytes"])), "all is released")
    return c.peak_memory_kb("gateway-1")


def run(seconds, seed):
    print(f"seed {seed}", flush=True)
    os.environ["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=16"
    r, statuses = random.Random(seed), collections.Counter()
    routes = [line.split()[:2] for line in subprocess.check_output([f"{BIN}/oneid-gateway", "-R"], text=True).splitlines()]
    receiver = Receiver()
    url = f"http://127.0.0.1:{receiver.server_port}/hooks/"
    targets = json.dumps([{"url": url, "networks": ["127.0.0.1"]}])
    back = json.dumps([{"name": "back", "provider": "aliyun_sms", "url": url.removesuffix("/hooks/"), "key_id": "k",
                        "sign_name": "示例", "ids": ["phone"], "consent": "marketing.sms", "secret_file": "back.secret",
                        "receipts": "callback", "token_file": "back.secret"}])
    c = Cluster(nodes=1, shards=2, gateways=1,
                sources={"test": (KEY, ALL_RIGHTS + ", redeem", None, "assign: {guide: g1}, daily: {claim: 100000}"),
                         "mini": ("mini", "write", 10000, "public: true, token_secret_file: web.secret, redeem: [mug], "
                                  "show: [points, statement, 'recommended(for_you, 3)', 'gone + 1']")},
                schema=SCHEMA.replace("points, type: counter", "points, type: counter, min: 0, ledger: true")
                .replace("traits:", "traits:\n  - {name: guide, type: enum}")
                .replace("traits:", "traits:\n  - {name: mug, type: counter, min: 0, coupon: {price: {points: 1}}}")
                .replace("events:", "consents: {marketing: [sms]}\nevents:")
                .replace("category: enum", "category: enum, guide: enum")
                .replace("keep_days: 400}", "keep_days: 400, history_days: 400}")
                .replace("traits:", "tables: {products: {for: [guide], columns: {price: number, items: list}}}\ntraits:"),
                sections=f"accounts: ./accounts.yml\nwebhook_targets: {targets}\nwebhooks: {back}\n"
                "feeds: [{name: all, database: 'mysql://u@127.0.0.1:1/d', queries: {q: q.yml}}]",
                gateway_options="console: true, access_log: false, limits: {request_seconds: 2, idle_seconds: 2}")
    try:
        if seconds >= 60:  # each route must then succeed, also those of the manual
            subprocess.check_call([os.path.join(os.path.dirname(__file__), "../../../tools/site")])
        add_account(c, "boss", "admin")
        give_secret(c)
        pathlib.Path(c.folder, "back.secret").write_text(TOKEN, encoding="ascii")
        c.start()
        brake_feed(c)
        c.ctl("directory", "secret")
        c.ctl("segment", "define", "all", "true")
        c.events([{"ids": {"member": "rich"}, "counters": {"points": 10**6}}])
        # A password's check takes 64 MiB, which must not count as growth.
        session, half = session_headers(c, "boss"), math.ceil(seconds / 2 / ROUND_S)
        call_slow_routes(c, begin_round(r, c, session, url))
        peaks = [max(attack(r, c, begin_round(r, c, session, url), routes, seconds / 2 / half, statuses)
                     for _ in range(half)) for _ in range(2)]
        print(f"answers {dict(statuses)}, peak KiB after each half {peaks}")
        metrics = c.gateway_metrics()
        unserved = [route for route in map(" ".join, routes) if not metrics.get(f'oneid_gateway_requests_total{{route="{route}",status="2xx"}}')]
        print({k: v for k, v in metrics.items() if "events_total" in k}, f"routes without a success: {unserved}")
        assert seconds < 60 or all(map(NEEDS_MORE.search, unserved))
        assert statuses["200"] and not statuses["500"] and peaks[1] - peaks[0] < GROWTH_KB
    finally:
        c.stop()
        receiver.close()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=float, default=5)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    args = parser.parse_args()
    run(args.minutes * 60, args.seed)
