"""Two clusters that differ only in people outside a scope answer a scoped caller alike, on every route.

A new route needs one line in ROUTES: DENIED, or alike(...) with some requests.
"""
import base64
import collections
import functools
import itertools
import json
import pathlib
import re
import shutil
import subprocess
import time
import unittest
import urllib.parse

from browser import PASSWORD, add_account, session_headers
from harness import ALL_RIGHTS, BIN, KEY, PATIENT, Cluster
from test_activity import zone_at_noon
from test_me import give_secret
from test_public import sign
from test_wecom import MODULES, call_sdk, cookies_of, start_sdk
from wecom_mock import AES_KEY, CORP_ID, TOKEN, WeCom

Rule = collections.namedtuple("Rule", "requests status signed_in")
DENIED = Rule([None], 403, True)  # every scoped caller gets 403


def alike(*requests, status=200, signed_in=True):
    """A request is a body, a "?query" or both. Some caller must get `status` for each, so a mistyped one fails.

    One with $KEY (an identity or One-ID, as is {key} in a path), $MEMBER, $ONE_ID or $REF is sent for each of
    PEOPLE, and one with $EXPR for each of EXPRESSIONS. $N is a new number. {name} is "saved".
    """
    return Rule(requests or [None], status, signed_in)


def sensors(member):
    record = {"type": "track", "event": "view", "distinct_id": member, "login_id": member, "anonymous_id": "tablet",
              "time": THEN, "properties": {}}
    return "?data=" + urllib.parse.quote(base64.b64encode(json.dumps(record).encode()))


THEN = int(time.time() - 3 * 86400) * 1000
EXPRESSIONS = ["true", "not guide = g1", "guide = g2 or city = 拉萨", "city = 拉薩", "tag(theirs) or tag(their)",
               "name = 扎西", "not consent(marketing)", "count(order, 30d) >= 1", "true) or (true"]
PERSON, SEGMENT = {"key": "$KEY"}, {"expr": "$EXPR"}
SIDEBAR = ["traits", "segments", "statement", "coupons", "history(order,5)", "sum(order.amount, 30d)", "spent"]
CALL = {"messageId": "c$N", "userId": "$MEMBER", "anonymousId": "tablet", "event": "view", "name": "view",
        "groupId": "g", "previousId": "tablet", "traits": {"city": "苏州"}}
EVENT = {"message_id": "e$N", "ids": {"member": "$MEMBER"}}
# An outsider has an order of this number.
CHECKOUT = ("?fields=" + urllib.parse.quote(",".join(SIDEBAR)),
            {**EVENT, "ts": THEN + 1000, "event": {"name": "order", "order_no": "A9", "amount": 5}})
WECOM_URL = "https://crm.example"
PROFILE_API = "GET /v1/spaces/{space}/collections/users/profiles/{key}/"

ROUTES = {
    "GET /healthz": alike(),
    "GET /v1/openapi.json": alike(),
    "POST /v1/session": alike({"name": "guide", "password": PASSWORD}, signed_in=False),
    "GET /v1/session": alike(),
    "DELETE /v1/session": alike(status=204, signed_in=False),
    "GET /v1/session/wecom": alike(status=302),
    "GET /v1/wecom": DENIED,
    "POST /v1/wecom/signature": alike({"url": f"{WECOM_URL}/console/"}),
    "POST /v1/wecom/contact": alike({"external_userid": "$MEMBER"}),
    **{f"{method} /v1/wecom/events": alike(status=400) for method in ("GET", "POST")},
    "POST /v1/channels/{name}/receipts/{token}": alike({}, status=404),
    "POST /v1/confirm": alike({"password": PASSWORD}, status=204),
    "PUT /v1/session/password": alike({"old": PASSWORD, "new": PASSWORD + "!"}, status=409),  # these are of a file
    **{route: DENIED for kind in ("accounts", "sources") for route in
       (f"GET /v1/{kind}", *(f"{method} /v1/{kind}/{{name}}" for method in ("GET", "PUT", "DELETE")))},
    "GET /console": alike(status=None),  # a build may lack the console's files
    "GET /console/{file}": alike(status=None),
    **{f"GET /manual{path}": alike(status=None)
       for path in ("", "/{file}", "/{folder}/{file}", "/{folder}/{subfolder}/{file}")},
    "POST /v1/profiles": alike(PERSON, {**PERSON, "fields": SIDEBAR}),
    "GET /v1/profiles/{key}": alike(),
    "POST /v1/profiles/{key}": alike({"fields": ["city"]}),
    "GET /v1/profiles/{key}/history": alike({"limit": 1}),
    "GET /v1/profiles/{key}/consent": alike(),
    **{PROFILE_API + part: alike() for part in ("traits", "external_ids", "events", "metadata", "links")},
    "POST /v1/people/search": alike({"text": "$KEY"}, {"text": "$MEMBER"}, {"text": "13900000009"},
                                    *({"text": text} for text in
                                      ("张1", "扎西", "王芳", "0001", "0009", "张1 0011", "A1", "A9"))),
    "POST /v1/people/graph": alike(PERSON),
    "POST /v1/people/why": alike({"key": "member:$MEMBER", "other": "phone:13900000001"},
                                 {"key": "member:m1", "other": "member:$MEMBER"}),
    "POST /v1/people/adjust": alike(
        {**PERSON, "request_id": "r$N", "task": "call"},
        {**PERSON, "request_id": "r$N", "reason": "other", "counters": {"points": 1}, "tags": ["helped"]},
        {**PERSON, "request_id": "same", "reason": "other", "opt_out": ["marketing"]}),
    "POST /v1/people/redeem": alike({**PERSON, "request_id": "r$N", "coupon": "mug"}),
    # An outsider's coupon is like an unknown one: see test_tills.py.
    "GET /v1/coupons/{number}": alike(None, "?key=$KEY", status=404),
    "POST /v1/coupons/{number}/use": alike({"request_id": "r$N"}, status=404),
    "POST /v1/coupons/{number}/cancel": alike({**PERSON, "reason": "other"}, status=404),
    "POST /v1/coupons/report": alike({"by": ["kind", "shop"]}),
    "GET /v1/me": alike(),
    "POST /v1/me/redeem": alike({"request_id": "r$N", "coupon": "mug"}, {"request_id": "same", "coupon": "mug"}),
    "GET /v1/tasks": alike(),
    "GET /v1/coupons": alike(),
    "GET /v1/me/rewards": alike(),
    # Outsiders' products are best sellers too, which name nobody.
    "GET /v1/me/recommendations": alike("?list=for_you&among=N1,N2,N3", "?list=for_you&product=N1&among=N2,N3"),
    "POST /v1/recommendations": alike({**PERSON, "list": "for_you", "among": ["N1", "N2", "N3", "N7"]},
                                      {**PERSON, "list": "again"}),
    "GET /v1/coupon-kinds": alike(),
    "GET /v1/coupon-kinds/{name}": alike(status=404),
    "POST /v1/people/statement": alike(PERSON),
    "POST /v1/people/export": alike(PERSON),
    "POST /v1/people/reveal": alike({"ref": "$REF"}),
    "POST /v1/people/current": DENIED,
    **{f"POST /v1/people/{verb}": DENIED for verb in ("preview", "unlink", "link", "free", "erase", "receipt")},
    "POST /v1/segments/count": alike(SEGMENT),
    "POST /v1/segments/list": alike({**SEGMENT, "limit": 2}),
    "POST /v1/segments/breakdown": alike({**SEGMENT, "by": ["city"]}, {"expr": "true", "by": ["guide", "name"]}),
    "POST /v1/segments/overlap": alike({"segments": ["saved", "$EXPR"]}),
    "POST /v1/segments/tag": alike({**SEGMENT, "job": "j$N", "tag": "called"}),
    "POST /v1/segments/update": alike({**SEGMENT, "job": "j$N", "set": {"birth": "1990-05-01"}}),
    # An outsider's identity would be new to the bare cluster: test_enrolling.py compares those answers.
    "POST /v1/people/enrol": alike({"key": "member:m1", "traits": {"name": "王五"}},
                                   {"key": "member:m1", "opt_in": ["marketing"]}, status=202),
    # A member without a guide would be taken in: see test_guide_claims.py.
    "POST /v1/people/claim": alike({"key": "member:x9"}, {"key": "member:moved"}, status=409),
    "POST /v1/segments/report": alike(
        {**SEGMENT, "by": ["city"], "measure": ["count", "max(points)", "sum(spent)", "count(not guide = g1)"]},
        {**SEGMENT, "of": "order", "by": ["order.shop"], "measure": ["sum(order.amount)", "people"]},
        {"expr": "true", "of": "order", "where": "shop = 拉萨", "measure": ["count"]},
        {"expr": "true", "of": "order.line", "by": ["order.line.sku"], "measure": ["count"], "format": "csv"}),
    "POST /v1/segments/top": alike({**SEGMENT, "sort": "spent", "limit": 2},
                                   {"expr": "true", "sort": "spent", "fields": ["name"]}),
    # An outsider's order that names the caller would count: see test_programme_commission.py.
    "GET /v1/my/sales": alike(None, "?during=30d&by=total"),
    "GET /v1/allowances": alike(),
    "GET /v1/schema": alike(),
    "GET /v1/schema/history": alike(),
    "GET /v1/schema/programme": DENIED,
    "POST /v1/schema/preview": DENIED,
    "PUT /v1/schema": DENIED,
    "GET /v1/schema/versions": DENIED,
    "GET /v1/schema/versions/{version}": DENIED,
    "PUT /v1/labels": DENIED,
    "GET /v1/labels": alike(),
    "GET /v1/stock": alike(),
    "POST /v1/stock": alike({"shops": {"s1": ["N1"]}}, status=403),
    "GET /v1/tables": alike(),
    "GET /v1/tables/{table}/rows": alike(None, "?q=N9"),
    "GET /v1/tables/{table}/export": alike(),
    "POST /v1/tables/{table}/read": alike({"keys": ["N1", "N9", "N11"]}),
    "POST /v1/tables/{table}/rows": alike({"rows": [{"key": "N1", "name": "other"}]}, status=403),
    "POST /v1/tables/{table}/imports/preview": DENIED,
    "POST /v1/tables/{table}/imports": DENIED,
    "POST /v1/names": alike({"field": "order.line.sku", "keys": ["N1", "N9", "N11"]},
                            {"field": "order.line.sku", "q": "N"}),
    "GET /v1/reports": alike(),
    "GET /v1/reports/{name}": alike(),
    "GET /v1/segments": alike(None, "?counts=true"),
    "GET /v1/segments/{name}": alike(),
    "GET /v1/traits": alike(),
    "GET /v1/traits/{name}": alike(),
    **{f"{method} /v1/{kind}/{{name}}": DENIED
       for method in ("PUT", "DELETE") for kind in ("segments", "traits", "automations", "reports", "coupon-kinds")},
    "GET /v1/segments/{name}/sizes": DENIED,
    "GET /v1/sizes": DENIED,
    "GET /v1/uses/{kind}/{name}": DENIED,
    **{route: rule for kind in ("predictions", "recommenders") for route, rule in (
        (f"GET /v1/{kind}", alike()), (f"GET /v1/{kind}/{{name}}", alike(status=404)),
        (f"PUT /v1/{kind}/{{name}}", DENIED), (f"DELETE /v1/{kind}/{{name}}", DENIED),
        (f"POST /v1/{kind}/{{name}}/train", DENIED))},
    "POST /v1/predictions/{name}/accept": DENIED,
    "POST /v1/predictions/{name}/explain": alike(PERSON, status=404),
    "GET /v1/activity": DENIED,
    "GET /v1/automations": DENIED,
    "GET /v1/automations/{name}": DENIED,
    "POST /v1/automations/{name}/pause": DENIED,
    "POST /v1/automations/{name}/test": DENIED,
    "POST /v1/automations/{name}/resume": DENIED,
    "GET /v1/automations/{name}/results": DENIED,
    "POST /v1/automations/{name}/end": DENIED,
    # A marketer's own campaigns: see test_campaign_store.py.
    **{f"GET /v1/campaigns{rest}": DENIED for rest in ("", "/{name}", "/{name}/results")},
    **{f"{method} /v1/campaigns/{{name}}": DENIED for method in ("PUT", "DELETE")},
    **{f"POST /v1/campaigns/{{name}}/{verb}": DENIED for verb in ("pause", "resume", "end")},
    "GET /v1/status": DENIED,
    "GET /v1/check": DENIED,
    "GET /v1/feeds": DENIED,
    "GET /v1/feeds/{name}": DENIED,
    "POST /v1/feeds/{name}/queries/{query}/confirm": DENIED,
    "GET /v1/audit": DENIED,
    "GET /v1/channels": alike(),
    "PUT /v1/channels/{name}": DENIED,
    "DELETE /v1/channels/{name}": DENIED,
    "GET /v1/templates": alike(),
    "GET /v1/templates/{name}": alike(),
    "PUT /v1/templates/{name}": DENIED,
    "DELETE /v1/templates/{name}": DENIED,
    "POST /v1/templates/{name}/preview": alike(PERSON),
    "GET /v1/webhooks": DENIED,
    "PUT /v1/webhooks/{name}": DENIED,
    "DELETE /v1/webhooks/{name}": DENIED,
    "GET /v1/export": alike("?expr=true&history=order&format=csv", "?expr=true&history=order&lines=true"),
    "POST /v1/export": alike({**SEGMENT, "fields": ["name", "city"]},
                             {"expr": "true", "ids": ["member"], "consent": "marketing"}),
    "POST /v1/points/report": alike({"expr": "true", "counter": "points", "by": ["city"]}),
    "POST /v1/events": alike(
        CHECKOUT,
        ("?fields=traits", {**EVENT, "ids": {"member": "$MEMBER", "phone": "13900000009"}}),
        {**EVENT, "tags": ["seen"], "consent": {"marketing": False}},
        {**EVENT, "message_id": "first-$MEMBER"},  # a duplicate
        {**EVENT, "counters": {"points": -100000}},  # a short spend tells the balance
        {**EVENT, "counters": {"points": -100000}, "consent": {"marketing": False}},  # a no outlives its event
        {**EVENT, "event": {"name": "order", "amount": "x"}, "consent": {"marketing": False}},
        {**EVENT, "consent": {"marketing": False}, "traits": {"guide": "g1"}},
        {**EVENT, "ids": {"member": "$MEMBER", "phone": "13900000009"}},
        {"message_id": "e$N", "one_id": "$ONE_ID", "counters": {"points": 1}}),
    "POST /v1/checkout": alike(
        CHECKOUT,
        ("?fields=traits,points", {**EVENT, "message_id": "first-$MEMBER"}),
        ("?fields=traits,points", {**EVENT, "counters": {"points": -100000}}),
        ("?fields=traits,points", {"message_id": "e$N", "one_id": "$ONE_ID", "counters": {"nothing": 1}})),
    "POST /v1/imports/preview": DENIED,
    "POST /v1/imports": DENIED,
    "GET /v1/imports": DENIED,
    "GET /v1/imports/{id}": DENIED,
    "GET /v1/imports/{id}/undo": DENIED,
    "POST /v1/imports/{id}/undo": DENIED,
    "GET /v1/ignored": DENIED,
    "GET /v1/refused": DENIED,
    "GET /v1/refused/keys": DENIED,
    **{f"POST {path}": alike({"batch": [{**CALL, "type": "track"}]})
       for path in ("/v1/batch", "/v1/import", "/v1/b", "/beacon/v1/batch")},
    **{f"POST /v1/{path}": alike(CALL)
       for call in ("identify", "track", "page", "screen", "group", "alias") for path in (call, call[0])},
    "GET /v1/projects/{key}/settings": alike(),
    "GET /sourceConfig": alike(),
    **{f"{method} {path}": alike(sensors("m1"), sensors("x9"), status=None if path == "/debug" else 200)
       for method in ("GET", "POST") for path in ("/sa", "/sa.gif", "/debug")},
    **{f"{method} {path}": DENIED for method in ("GET", "POST") for path in ("/v1/watch", "/v1/segments/{name}/watch")},
}

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, normalize: phone, search: last4}
  - {name: anon, limit: 20}
traits:
  - {name: guide, type: enum}
  - {name: city, type: enum}
  - {name: name, type: string, search: true}
  - {name: birth, type: date}
  - {name: wecom_former, type: set}
  - {name: points, type: counter, min: 0, ledger: true}
  - {name: mug, type: counter, min: 0, coupon: {price: {points: 1}}}
consents: {marketing: []}
events:
  order: {key: order_no, fields: {order_no: text, amount: number, shop: enum, guide: enum},
          metrics: [count, sum(amount)],
          keep_days: 400, history_days: 400, search: true, lines: {sku: enum, qty: number, amount: number}}
  task: {fields: {name: enum, guide: enum}, metrics: [count], keep_days: 400}
  view: {metrics: [count], keep_days: 30}
tables: {saved: {for: [order.line.sku], columns: {brand: enum}}}
mapping: {identities: {userId: member, login_id: member}}
"""
SCOPE = "guide = g1"
SOURCES = {"all": (KEY, ALL_RIGHTS),
           "mini": ("key-of-mini", "write", None, "public: true, token_secret_file: web.secret, redeem: [mug], "
                    f"show: {['points', 'mug', 'order.shop', 'recommended(for_you).brand', *SIDEBAR]}"),
           "shop": ("key-of-shop", "write, read, export, tag, reveal, why, graph, statement, schema, adjust, enrol, "
                    "update, redeem", None, f"scope: '{SCOPE}', mask: [birth], assign: {{guide: g1}}")}
ACCOUNTS = ("guide", "admin")
# Only the crowded cluster has "x9" and "x11". It has handed "moved" over, whom the bare one has erased.
PEOPLE = ("m1", "x9", "x11", "moved")
TIMES = re.compile(r"\b1\d{12}\b|\d{4}-\d\d-\d\d[T ]\d\d:\d\d:[\d.]+")


def person(member, n, name, city, **traits):
    return {"message_id": f"first-{member}", "ts": THEN, "source": "pos",
            "ids": {"member": member, "phone": f"139{n:08}"}, "traits": {"name": name, "city": city, **traits},
            "tags": ["ours" if traits.get("guide") == "g1" else "theirs", "task:call", f"task:visit{n}"],
            "counters": {"points": 10 * n},
            "consent": {"marketing": n % 2 == 1},
            "event": {"name": "order", "order_no": f"A{n}", "amount": 100 * n, "shop": city,
                      "guide": "g1" if member == f"m{n}" else "g2",
                      "lines": [{"sku": f"N{n}", "qty": 1, "amount": 100 * n}]}}


INSIDERS = [person(f"m{n}", n, f"张{n}", ("上海", "北京")[n % 2], guide="g1") for n in range(1, 7)]
OUTSIDERS = [person("x9", 9, "扎西", "拉萨", guide="g2"), person("x11", 11, "张1", "上海"),
             *(person(f"x{n}", n, f"李{n}", f"城{n}", guide="g2") for n in range(20, 50))]


def signed(member):
    return {"Authorization": "Bearer key-of-mini", "Oneid-Token": sign({"sub": member})}


@functools.cache
def addition(member):
    """The path and body of WeCom's event about a new friend of "guide"."""
    xml = (f"<xml><ChangeType>add_external_contact</ChangeType><CreateTime>{THEN // 1000}</CreateTime>"
           f"<UserID>guide</UserID><ExternalUserID>{member}</ExternalUserID></xml>")
    with start_sdk() as node:
        text = call_sdk(node, "crypto", "encrypt", AES_KEY, xml, CORP_ID)
        signature = call_sdk(node, "crypto", "getSignature", TOKEN, 1, "n1", text)
    return f"/v1/wecom/events?msg_signature={signature}&timestamp=1&nonce=n1", f"<xml><Encrypt>{text}</Encrypt></xml>"


class Twin:
    def __init__(self, cluster, outsiders):
        give_secret(cluster)
        c = self.cluster = cluster.start()
        people = [*outsiders, *INSIDERS, person("moved", 7, "王芳", "杭州", guide="g1")]
        c.events([*outsiders, people[-1]])
        for insider in INSIDERS:  # one by one, so that their One-IDs are in the same order
            c.events([insider])
        self.unscoped("PUT", "/v1/segments/saved", {"expr": "points >= 30"})
        self.unscoped("PUT", "/v1/traits/spent", {"measure": "sum(order.amount, 30d)"})
        self.unscoped("PUT", "/v1/traits/saved", {"measure": "count(order, 30d)"})
        self.unscoped("PUT", "/v1/reports/saved", {"kind": "report", "expr": "true", "options": {}})
        self.unscoped("PUT", "/v1/templates/saved",
                      {"channel": "sms", "text": "${a}", "values": {"a": {"of": "name"}}, "shops": True})
        self.unscoped("POST", "/v1/tables/saved/rows", {"rows": [{"key": k, "name": k * 2} for k in ("N1", "N9")]})
        self.unscoped("PUT", "/v1/recommenders/goods", {"of": "order.line.sku", "consent": "marketing",
                                                        "lists": {"for_you": {}, "again": {"only": "bought"}}})
        c.ctl("recommend", "train", "goods", *PATIENT)
        self.one_ids = {m: self.unscoped("GET", f"/v1/profiles/member:{m}")["one_id"]
                        for m in (p["ids"]["member"] for p in people)}
        self.callers = {name: session_headers(c, name) for name in ACCOUNTS}
        self.callers["shop"] = {"Authorization": "Bearer key-of-shop"}
        self.refs = {(caller, m): c.http("POST", "/v1/people/search", {"text": m}, None, headers)
                     .json["matches"][0]["ref"] for caller, headers in self.callers.items() for m in ("m1", "moved")}
        if outsiders:
            c.events([{"ids": {"member": "moved"}, "traits": {"guide": "g2"}}])
            taken = c.http("POST", "/v1/me/redeem", {"request_id": "same", "coupon": "mug"}, None, signed("x9"))
            assert taken.status == 200, taken.body
        else:
            c.ctl("erase", "member:moved", "--yes", *PATIENT)

    def unscoped(self, *request):
        answer = self.cluster.http(*request)
        assert answer.status in (200, 204), answer.body
        return answer.body and answer.json

    def neutral(self, text):
        """Without the parts that any two clusters differ in."""
        for member, one_id in self.one_ids.items():
            text = text.replace(one_id, f"<{member}>")
        text = re.sub(r'"cursor":"[^"]+"', '"cursor":"…"', text.replace(self.cluster.url()[len("http://"):], ""))
        text = re.sub(r'"timestamp":\d+,"nonceStr":"[^"]+","signature":"\w+"', "…", text)
        return TIMES.sub("0", re.sub(r'"in_flight_merges":\d+', '"in_flight_merges":0', text))

    def ask(self, caller, request, member):
        """The status, the notes and the text of each page."""
        request = request.replace("$ONE_ID", self.one_ids[member]).replace("$REF", self.refs.get((caller, member), ""))
        method, path, body = json.loads(request)
        pages = []
        headers = signed("m2") if caller == "member" else self.callers.get(caller, {"Oneid-Console": "1"})
        while True:
            answer = self.cluster.http(method, path, body, None, headers)
            text = answer.body.decode(errors="replace")
            pages.append((answer.status, answer.headers.get_all("Oneid-Note"), self.neutral(text)))
            cursor = re.search(r'"cursor":"([^"]+)"', text)
            if not cursor:
                return pages
            body = {**(body or {}), "cursor": cursor[1]}


def variants(route, request):
    """Pairs of a request as JSON, and the member that it is about."""
    method, path = route.split()
    path = re.sub(r"{\w+}", "saved", path.replace("{key}", "$KEY").replace("{number}", "1" * 20))
    if isinstance(request, tuple):
        path, request = path + request[0], request[1]
    text = json.dumps([method, path + request, None] if isinstance(request, str) else [method, path, request])
    members = PEOPLE if re.search(r"\$(KEY|MEMBER|ONE_ID|REF)", text) else PEOPLE[:1]
    return dict.fromkeys((text.replace("$KEY", key).replace("$MEMBER", member).replace("$EXPR", expr), member)
                         for member in members for key in ("member:$MEMBER", "$ONE_ID") for expr in EXPRESSIONS)


class RoutesTest(unittest.TestCase):
    def test_each_route_is_classified(self):
        listed = subprocess.check_output([f"{BIN}/oneid-gateway", "-R"], text=True).splitlines()
        self.assertEqual({line.rsplit(" ", 1)[0] for line in listed}, set(ROUTES),
                         'add a line to ROUTES: "GET /v1/path": DENIED, or alike(BODY)')


class TwinsTest(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        zone = zone_at_noon()[0]
        clusters = [Cluster(nodes=1, shards=2, gateways=1, gateway_options="console: true", schema=SCHEMA,
                            sources=SOURCES, timezone=zone,
                            sections="accounts: ./accounts.yml\nchannels: [{name: sms, provider: trial, ids: [phone]}]")
                    for _ in range(2)]
        self.mocks = []
        for c in clusters:
            self.addCleanup(c.stop)
            self.add_wecom(c)
        for role in ACCOUNTS:
            add_account(clusters[0], role, role, "--scope", SCOPE, "--assign", "guide=g1",
                        "--daily", "points=1000,enrol=1000,claim=1000,reveal=1000")
        shutil.copy(f"{clusters[0].folder}/accounts.yml", clusters[1].folder)  # so that refs are equal
        self.bare, self.crowded = Twin(clusters[0], []), Twin(clusters[1], OUTSIDERS)
        self.bare.one_ids = {**self.crowded.one_ids, **self.bare.one_ids}
        self.numbers = itertools.count()

    def add_wecom(self, cluster):
        """Members' numbers serve as WeCom's ids, and all are the friends of another guide."""
        mock, file = WeCom(), pathlib.Path(cluster.file)
        self.addCleanup(mock.close)
        for member in PEOPLE:
            mock.befriend(member, "g2")
        wecom = {**mock.config(cluster.folder, WECOM_URL), "ids": {"external_userid": "member"}}
        console = json.dumps({"roles": ACCOUNTS, "wecom": wecom})
        file.write_text(file.read_text().replace("console: true", f"console: {console}"))
        self.mocks.append(mock)

    def compare_friends(self):
        """The guide signs in through WeCom, and has befriended outsiders. Only a new person makes a difference."""
        chats = []
        for twin, mock in zip((self.bare, self.crowded), self.mocks):
            c, state, mock.user = twin.cluster, "0" * 32, "guide"
            back = c.http("GET", f"/v1/wecom?state={state}&code={mock.code()}", None, None,
                          {"Cookie": f"oneid_wecom_{state}=/"})
            self.assertEqual((back.status, back.headers["Location"]), (302, f"{WECOM_URL}/console/#/"))
            headers = {"Oneid-Console": "1", "Cookie": cookies_of(back)}
            for member in "m1", "moved", "x9":
                mock.befriend(member, "guide")
                answer = c.http("POST", *addition(member), None)
                self.assertEqual((answer.status, answer.body), (200, b""))
            answers = {m: c.http("POST", "/v1/wecom/contact", {"external_userid": m}, None, headers) for m in PEOPLE}
            chats.append({m: (a.status, twin.neutral(a.body.decode())) for m, a in answers.items()})
        bare, crowded = chats
        self.assertEqual([bare[m][0] for m in PEOPLE], [200, 200, 404, 404])
        self.assertEqual(crowded, {**bare, "x9": bare["x11"]})

    def compare(self, route, rule, request):
        statuses = set()
        members = ["member"] if re.search(r" /v1/me\b", route) else []  # test_me.py has them on the other routes
        for caller in [*self.bare.callers, *members] if rule.signed_in else [None]:
            for text, member in variants(route, request):
                sent = text.replace("$N", str(next(self.numbers)))
                pages = self.bare.ask(caller, sent, member)
                self.assertEqual(self.crowded.ask(caller, sent, member), pages, f"{caller}, {member}: {sent}")
                self.assertLess(pages[-1][0], 500, pages)
                statuses.add(pages[-1][0])
        if rule is DENIED:
            self.assertEqual(statuses, {403}, pages)
        elif rule.status:
            self.assertIn(rule.status, statuses, pages)

    def outsiders(self):
        return [self.crowded.unscoped("GET", f"/v1/profiles/member:{member}") for member in PEOPLE[1:]]

    def test_outsiders_change_no_answer_and_are_not_changed(self):
        c, before = self.crowded.cluster, self.outsiders()
        self.assertEqual((self.bare.cluster.count("true"), c.count("true")),
                         (len(INSIDERS), len(INSIDERS) + len(OUTSIDERS) + 1))
        for headers in self.crowded.callers.values():
            self.assertEqual(c.http("POST", "/v1/segments/count", {"expr": "true"}, None, headers).json["count"],
                             len(INSIDERS))
        for route, rule in ROUTES.items():
            for request in rule.requests:
                with self.subTest(route, request=request):
                    self.compare(route, rule, request)
        self.assertEqual(self.outsiders(), before)
        self.assertEqual(c.count("count(task, 30d) = 1 and count(order, 30d) = 2"), 1, "a task and a checkout")
        self.assertEqual(c.count("tag(called) and tag(seen) and city = 苏州 and count(view, 30d) >= 2"), 1)
        self.assertEqual(c.http("GET", "/v1/profiles/anon:tablet").status, 404, "a scoped event links nothing")
        with self.subTest("friends in WeCom"):
            if not all(m.is_dir() for m in MODULES):
                self.skipTest("the SDKs are not installed: tools/packages test")
            self.compare_friends()


if __name__ == "__main__":
    unittest.main()
