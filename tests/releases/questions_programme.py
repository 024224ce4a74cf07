"""The further questions from release 0.4 on, about the people of story_programme.py."""
from typing import Any

from questions import Questions
from story import phone
from story_programme import TILL_KEY

# Texts for people may change. Some also name the age of the backup.
TEXTS = {"check": ["text", "remedy", "mend"], "count": ["notes"], "automation": ["notes"], "schema": ["changes"]}


class ProgrammeQuestions(Questions):
    exported = "not tag(bulk)"

    def ctl(self, *args: str, **more: Any) -> Any:
        if args[0] in TEXTS:
            more["varies"] = [*more.get("varies", ()), *TEXTS[args[0]]]
        return super().ctl(*args, **more)

    def check(self) -> None:
        wanted = [] if self.c.gateway_ports else ["automation_unattended"]
        out = self.ctl("check", status=len(wanted))
        assert [found["finding"] for found in out["cluster"] + out["findings"]] == wanted, out

    def members(self, n: int) -> None:
        self.ctl("points", f"member:flyer{n}")
        self.ctl("consent", f"member:asked{n}")
        self.ctl("history", f"member:joiner{n}")
        self.ctl("get", f"member:kept{n}")

    def books(self, n: int) -> None:
        super().books(n)
        self.members(n)
        self.ctl("points", f"member:asked{n}")
        self.ctl("history", f"member:asked{n}")
        self.ctl("import", "undo", self.story.imports[f"wrong{n}.jsonl"], "--preview")
        self.ctl("automation", "show", "welcome")
        self.ctl("directory", "list")

    def counts(self) -> None:
        super().counts()
        for expr in ("pending(miles) = 727", "miles = 150", "consent(marketing.email)", "consent(marketing.sms)",
                     "tag(news)", "tag(bulk)", "count(step where outcome = done, 30d) = 2", "count(order.refund) > 0"):
            self.ctl("count", expr)

    def figures(self) -> None:
        super().figures()
        self.ctl("imports")
        self.ctl("automation", "list")
        self.ctl("schema", "history")
        self.ctl("report", "true", "--of", "order", "--during", "90d", "--by", "order.shop",
                 "--measure", "sum(order.amount), count, people")
        self.ctl("export", "miles > 0", "--history", "order")

    def accounts(self) -> None:
        super().accounts()
        desk = {"key": "", "headers": self.story.desk_session}
        self.ctl("account", "list", "--in-cluster")
        for path in ("session", "allowances", "labels", "reports/cities1"):
            self.http("GET", f"/v1/{path}", **desk)
        for text in ("飞行者1", "pending1", phone(1, 130)[-4:]):
            self.http("POST", "/v1/people/search", {"text": text}, varies=["ref"], **desk)
        self.http("GET", "/v1/profiles/member:asked1/consent", key=f"{TILL_KEY}1")

    def later(self) -> None:
        super().later()
        self.members(1)
