"""The questions that a release answers when it is frozen. The test reads them from the recorded files."""
import base64
import json
import urllib.parse

import answers
from harness import KEY
from pinned import FROZEN_AT
from story import CONSOLE, PASSWORD, lines, phone

SIZES = ["disk_bytes", "memtable_bytes", "index_bytes", "index_bytes_a_member", "applied", "kernels"]
STATUS = ["endpoint", "up_ms", "log_bytes", "disk_free", "disk_total", "term", "match", "lag", "applied",
          "wall_ms", "requests", "errors", "sum_us", "buckets", "in_flight", "disk_hang_ms", "release", "oldest_rules",
          "newest_rules", "bytes"]
TIMES = ["seconds", "rate"]
IMPORTS = [*TIMES, "id"]
CURSORS = ["cursor", "token"]
EXPRESSIONS = ["true", "tag(vip)", "tag(new)", "channel(pos)", "has(phone)", "exists(city)", 'segment("618 大促")',
               "city in (上海, 杭州)", "interests = milk and interests = tea", "birth < 1988-01-01", "birth_year = 1988",
               'name = "会员 3"', "points between 100 and 500", "level >= silver", "count(order, 30d) >= 1",
               "count(order) >= 2", "count(view, 90d) = 1", "sum(order.amount, 90d) > 500",
               "count(order where category = 奶粉, 400d) >= 1", "last(order) < 30d ago", "tag("]
LATER_EXPRESSIONS = ["first(order) < 100d ago", "channel(tmall, 10d)", "expiring(points, next_month) > 0", "size1 = XL"]
MEASURES = ["avg(order.amount, ever) >= 300", "count(order where amount >= 300, 90d) >= 1",
            "max(order.amount, 90d) > 400",
            "sum(order.line.qty where sku = D2, 365d) >= 1", "top(order.line.category by amount, 365d) = 奶粉",
            "count(order, 30d) at 30d ago < count(order, 30d)", "count(order, 2026-05-01..2026-05-31) >= 1",
            "anniversary(birth) <= 200", 'bucket("spring") < 50', "sum(meter.line.g, 90d) > 0", "tier1 = silver",
            "segment(silver1)", "tag(golden1)"]
FIELDS = "city,gender,birth,birth_year,name,points,growth,interests,level,tags,channels"
PROFILE_API = "/v1/spaces/any/collections/users/profiles/member:c1-3/"


class Questions:
    """Each method asks the release, and adds to `steps`."""

    exported = "true"  # the people of the full export
    buyers = "count(order, ever) > 0"  # and those of the export of orders
    rejected_later = 0  # lines of the story that are refused years later

    def __init__(self, c, story, cursor):
        self.c, self.story, self.is_first, self.cursor, self.steps = c, story, story.is_first, cursor, []

    def ask(self, **question):
        question = {key: value for key, value in question.items() if value is not None}
        self.steps.append({"ask": question, "answer": answers.ask(self.c, question)})
        return self.steps[-1]["answer"]

    def ctl(self, *args, status=0, **more):
        """`status` None: any."""
        answer = self.ask(ctl=[*args, "--json"], **more)
        assert status in (None, answer["status"]), (args, answer)
        return answer["out"]

    def http(self, method, path, body=None, status=200, **more):
        answer = self.ask(http=[method, path], body=body, **more)
        assert answer["status"] == status, (path, answer)

    def program(self, *args, **more):
        answer = self.ask(program=list(args), **more)
        assert answer["status"] == 0 and answer["out"], (args, answer)

    def check(self) -> None:
        self.ctl("check")

    def everybody(self, **more):
        self.check()
        self.ctl("export", self.exported, "--fields", FIELDS,
                 "--ids", "member,phone,openid,unionid,order,tmall,douyin,device")
        self.ctl("segment", "refresh", **more)
        if self.story.has_orders:
            self.ctl("export", self.buyers, "--fields",
                     "net1,tier1,count(order, ever),sum(order.amount, ever),sum(order.line.qty, 365d)")

    def counts(self):
        for expr in EXPRESSIONS + ([] if self.is_first else LATER_EXPRESSIONS) + MEASURES * self.story.has_orders:
            self.ctl("count", expr, status=None)

    def people(self):
        for key in ("member:c1-3", f"phone:{phone(1, 7)}", "openid:o1-10", "member:busy1", "order:order1-39"):
            self.ctl("get", key)
        self.ctl("get", "member:stranger", status=1)
        self.ctl("get", self.story.merged_away, status=None)
        if not self.is_first:
            for key in ("member:saver1", "member:c1-3"):
                self.ctl("points", key)
            self.ctl("erased", "member:erased1-1")
        if self.story.has_orders:
            self.ctl("history", "member:buyer1")

    def books(self, n):
        self.ctl("history", f"member:buyer{n}", "--event", "order")
        self.ctl("points", f"member:buyer{n}")
        self.ctl("get", f"member:regular{n}")

    def spellings(self):
        for key in self.story.spellings:
            self.ctl("get", key, status=None)

    def watch(self, **more):
        """Returns the number of transitions."""
        return len(self.ctl("watch", "vips", "--from", self.cursor, "--once", **{"varies": CURSORS} | more)) - 1

    def again(self, rejected=0):
        out = self.ctl("import", "{folder}/events.jsonl", status=int(rejected > 0), varies=IMPORTS)
        assert out["duplicates"] == out["lines"] - rejected > 0, out
        if not self.is_first:
            out = self.ctl("import", "{folder}/barred.jsonl", status=1, varies=IMPORTS)
            assert out["rejected"] == out["lines"] > 0, out

    def reads(self):
        ctl = self.ctl
        ctl("stats", varies=SIZES)
        ctl("status", varies=STATUS)
        ctl("config", varies=["data", "listen"])
        ctl("node", "list", varies=["endpoint"])
        ctl("node", "tasks")
        ctl("fix")
        ctl("refused", "--limit", "1000")
        ctl("count", "segment(loyal)", "--explain", varies=["router_ns", "shards"])
        ctl("list", "tag(vip)")
        ctl("list", "true", "--limit", "2", varies=CURSORS)
        ctl("breakdown", "true", "--by", "city,level")
        ctl("segment", "list", "--counts")
        ctl("segment", "show", "loyal")
        ctl("segment", "overlap", "loyal", "tag(vip)")
        ctl("count", status=2)
        self.ask(ctl=["export", "tag(vip)", "--fields", FIELDS, "--ids", "member,phone", "--format", "csv"])
        ctl("export", "segment(loyal)", "--fields", "points", "--out", "{folder}/loyal.jsonl")
        self.ask(file="loyal.jsonl")
        ctl("watch", "loyal", "--from", "start", "--once", varies=[*CURSORS, "log_index"])
        ctl("watch", "loyal", "--once", "--token-file" if self.is_first else "--cursor-file", "{folder}/position",
            varies=CURSORS)

    def later_reads(self):
        ctl = self.ctl
        ctl("ping", varies=["ms"])
        ctl("schema", "show")
        ctl("webhook", "list")
        ctl("refused", "--keys")
        ctl("get", "-", input="member:mover1\nmember:former1\nmember:erased1-0\norder:order1-0\nx\n", status=1)
        for key in ("member:wide1", "member:former1", "member:next1"):
            ctl("graph", key)
        ctl("why", "member:c1-3", "openid:o1-3")
        ctl("why", "member:mother1", "openid:daughter1")
        ctl("unlink", "member:c1-3", "openid:o1-3", "--preview")
        ctl("free", f"phone:{phone(1, 3)}", "--preview")
        ctl("erase", "member:c1-3", "--preview")
        ctl("breakdown", "true", "--by", "order.category(90d)")
        ctl("export", "tag(vip)", "--fields", "count(order, 30d),sum(order.amount),first(order),expiring(points, 90d)")

    def figures(self):
        ctl = self.ctl
        ctl("shard", "list", varies=["bytes", "index_bytes", "events_per_second"])
        page = ctl("history", "member:regular1", "--limit", "25")
        ctl("history", "member:regular1", "--cursor", page["cursor"])
        ctl("trait", "list")
        ctl("report", "true", "--by", "tier1,city", "--measure", "count,sum(order.amount, 90d),median(net1)")
        ctl("report", "true", "--measure", "sum(meter.line.a, 400d),count(meter.line where dial = d7, 10d)")
        ctl("list", "net1 > 500", "--sort", "net1", "--limit", "5", "--fields", "name,net1")
        ctl("segment", "sizes", "early")
        ctl("activity", "--days", "10")
        ctl("watch", "--fields", "points,tier1", "--once", varies=CURSORS)

    def http_figures(self):
        http = self.http
        http("POST", "/v1/profiles", {"key": "member:buyer1",
                                      "fields": "level, points, tier1, count(order, 30d), segments, history(order, 2)"})
        for path in ("/v1/profiles/member:buyer1/history?limit=3", "/v1/traits", "/v1/traits/tier1", "/v1/sizes",
                     "/v1/activity?days=2"):
            http("GET", path)
        http("POST", "/v1/segments/report", {"expr": "true", "by": ["tier1"], "measure": ["count", "avg(net1)"]})
        http("POST", "/v1/segments/top", {"expr": "true", "sort": "net1", "limit": 3})

    def accounts(self):
        """The session is one that the release has begun."""
        http, session = self.http, {"key": "", "headers": self.story.session}
        self.ctl("account", "list", varies=["path"])
        for password, status in ((PASSWORD, 200), ("another password", 401)):
            http("POST", "/v1/session", {"name": "anna", "password": password}, status, key="", headers=CONSOLE,
                 varies=["message"])
        http("GET", "/v1/session", **session)
        http("GET", "/v1/profiles/member:c1-3", **session)
        http("POST", "/v1/export", {"expr": "true"}, 403, varies=["message"], **session)

    def order_writes(self):
        """Changes orders that the release has stored."""
        changes = [{"order_no": "week 28", "void": True}, {"order_no": "week 2", "refund": "R9", "amount": 20}]
        self.ctl("import", "-", "--in-flight", "1", varies=IMPORTS, input=lines(
            {"ts": FROZEN_AT * 1000, "ids": {"member": "regular1"}, "event": {"name": "order", **change}}
            for change in changes))
        self.ctl("get", "member:regular1")

    def http_reads(self, count):
        http, by_phone = self.http, f"phone:{phone(1, 3)}"
        http("GET", "/healthz")
        http("GET", "/v1/openapi.json", varies=["info", "paths", "components", "tags", "servers", "security"])
        http("GET", f"/v1/profiles/{by_phone}")
        http("POST", "/v1/profiles/member:c1-5", {"fields": ["city", "points", "size1"]})
        http("POST", "/v1/profiles", {"key": by_phone, "fields": "identities"})
        http("GET", "/v1/profiles/member:erased1-0", status=404, varies=["message"])
        http("GET", f"/v1/profiles/{by_phone}", key="wrong", status=401, varies=["message"])
        for part in ("traits", "traits?class=audience", "external_ids", "events", "metadata", "links"):
            http("GET", PROFILE_API + part)
        http("POST", "/v1/segments/count", {"expr": "segment(loyal)"})
        http("POST", "/v1/segments/count", {"expr": "tag("}, 400, varies=["message"])
        http("POST", "/v1/segments/list", {"expr": "tag(vip)"})
        http("POST", "/v1/segments/breakdown", {"expr": "true", "by": "level"})
        for path in ("", "?counts=true", "/loyal"):
            http("GET", "/v1/segments" + path)
        http("GET", "/v1/export?expr=tag(vip)&fields=city,points&ids=phone&format=csv")
        http("POST", "/v1/export", {"expr": "segment(loyal)", "fields": ["level", "tags"]})
        event_id = base64.urlsafe_b64encode(bytes.fromhex(self.cursor)).decode().rstrip("=")
        for method, more in (("GET", {"headers": {"Last-Event-ID": event_id}}), ("POST", {"body": event_id})):
            answer = self.ask(stream=[method, "/v1/segments/vips/watch?ids=phone"], count=count, **more)
            assert len(answer["data"]) == count, answer

    def http_writes(self):
        """All go to one person, who exists already: a new One-ID would vary."""
        http, when = self.http, "2026-06-15T09:00:00+08:00"
        http("PUT", "/v1/segments/web", {"expr": "channel(test)"})
        http("DELETE", "/v1/segments/web")
        line = {"message_id": "h1", "ts": when, "ids": {"member": "c1-20", "user": "web"}, "counters": {"points": 1}}
        http("POST", "/v1/events", lines([line, line | {"message_id": "h2", "spend": {"points": 10**6}}]) + "{\n",
             varies=["reason"])

        def call(path, **more):
            return {"messageId": path, "userId": "web", "previousId": "visit", "groupId": "shop", "timestamp": when,
                    "event": "Order Completed", "properties": {"total": 2.5}, **more}

        for path in ("identify", "track", "page", "screen", "group", "alias", *"itpsga"):
            http("POST", f"/v1/{path}", call(path, traits={"birthday": "1999-09-09", "sex": "f"}))
        for path in ("batch", "import", "b"):
            http("POST", f"/v1/{path}", {"batch": [call(path, type="track")]})
        http("GET", f"/v1/projects/{KEY}/settings", varies=["apiHost"])
        for i, (method, path) in enumerate((m, p) for m in ("GET", "POST") for p in ("/sa", "/sa.gif")):
            record = {"_track_id": i + 1, "type": "track", "event": "PayOrder", "time": FROZEN_AT * 1000 + i,
                      "distinct_id": "web", "properties": {"$is_login_id": True, "order_amount": 10}}
            form = urllib.parse.urlencode({"data": base64.b64encode(json.dumps(record).encode())})
            http(method, f"{path}?token={KEY}" + f"&{form}" * (method == "GET"),
                 form if method == "POST" else None)
        self.ctl("get", "user:web")
        self.ctl("ignored", varies=["last", "first"])

    def library_reads(self, count):
        self.program("probe.c", "{router}")
        self.ask(follower=["example/watch.c", "vips", "{folder}/follower.cursor", "{router}"], cursor=self.cursor,
                 count=count)
        self.ask(service=["example/lookup.c", "{port}", "{router}"],
                 paths=[f"/phone/{phone(1, 3)}", "/member/stranger", "/member"])

    def library_writes(self):
        self.program("example/ingest.c", "{router}", input=f"example-1 {phone(1, 21)} Wuhan\n")
        self.program("example/orders.py", "{router}", input=f"example-2 {phone(1, 22)} 10.5\n" * 2)

    def writes(self):
        event = {"message_id": "after", "ts": FROZEN_AT * 1000, "source": "app", "traits": {"city": "成都"},
                 "ids": {"member": "c1-7", "openid": "o1-7", "tmall": "new"}, self.story.counters: {"points": 5},
                 "tags": ["vip"], "event": {"name": "order", "amount": 1.25}}
        self.ctl("import", "-", input=lines([event]) + "{\n", status=1, varies=IMPORTS)
        self.ctl("get", "tmall:new")
        self.ctl("segment", "define", "added", "segment(vips) and has(tmall)", varies=["carrying", "pending"])
        self.ctl("segment", "drop", "added", varies=["carrying", "pending"])

    def stopped(self):
        count = self.watch()
        assert count > 0
        if not self.is_first:
            self.ask(posts=count)
        self.everybody()
        self.counts()
        self.people()
        self.spellings()
        self.reads()
        if self.story.has_orders:
            self.books(1)
            self.figures()
            self.http_figures()
            self.accounts()
        if not self.is_first:
            self.later_reads()
            self.http_reads(count)
            self.library_reads(count)
            self.http_writes()
            self.library_writes()
        self.again()
        self.writes()
        if self.story.has_orders:
            self.order_writes()
        for key in ("node-1", "router-1") + (() if self.is_first else ("gateway-1",)):
            self.ask(metrics=key)

    def restarted(self):
        """After `stopped`, on the same folder."""
        self.watch(varies=[*CURSORS, "at", "log_index"])
        self.everybody(varies=["catalogue"])  # a switch of the rules raises it
        self.people()
        if self.story.has_orders:
            self.books(1)
        self.again()

    def killed(self):
        self.everybody()
        self.watch()
        if self.story.has_orders:
            self.books(2)
        self.again()

    def archive(self):
        """While no process runs. The restore is to a time before the erases, and must repeat them."""
        for args in (["list"], ["verify", "--deep"], ["restore", "--at", self.story.before_erases, "--yes"]):
            answer = self.ask(backup=[*args, "--json"], varies=[*TIMES, "affected", "generation"])
            assert answer["status"] == 0, (args, answer)

    def restored(self):
        """After `archive`, on the same folder."""
        self.everybody()
        self.ctl("get", "member:erased1-0", status=1)
        self.books(1)
        self.ctl("trait", "list")
        self.ctl("segment", "sizes", "early")
        self.again()

    def later(self):
        self.check()
        self.ctl("segment", "refresh")
        self.counts()
        self.people()
        self.again(self.rejected_later)

    def shipped(self):
        event = {"message_id": "1", "ids": {"phone": phone(1, 0)}, self.story.counters: {"points": 120}}
        self.ctl("import", "-", input=lines([event]), varies=IMPORTS)
        self.ctl("count", "points = 120")
        self.ctl("check", "--quick")
