"""The further questions from release 0.5 on, about the people of story_campaign.py."""
from questions import IMPORTS
from questions_programme import ProgrammeQuestions
from story_campaign import IMPORT_CHANGES, INVITED, SHOP_KEY, item_row


class CampaignQuestions(ProgrammeQuestions):
    def members(self, n: int) -> None:
        super().members(n)
        for who in ("keeper", "payer", "honoured"):
            self.ctl("get", f"member:{who}{n}")
        self.ctl("get", f"member:collector{n}", "--fields", "coupons, statement")
        for who in ("half", "bare", *INVITED):
            self.ctl("history", f"member:{who}{n}")

    def books(self, n: int) -> None:
        super().books(n)
        self.ctl("automation", "show", "sale")

    def counts(self) -> None:
        super().counts()
        for expr in ("level = plus", "level = gold and growth < 5000", "level_until = 2026-06-16",
                     "expiring(level, 30d) > 0", "expiring(off20, 3d) > 0", "sum(order.line.paid, 30d) = 220",
                     'count(step where post = "skipped:no_consent", 30d) = 1'):
            self.ctl("count", expr)

    def figures(self) -> None:
        super().figures()
        self.ctl("points-report", "true", "--counter", "off20", "--by", "month")
        self.ctl("export", "stamps > 0", "--statement", "stamps")
        self.ctl("report", "true", "--of", "order.entry", "--during", "30d", "--by", "order.entry.guide",
                 "--measure", "sum(order.entry.amount), count")

    def accounts(self) -> None:
        super().accounts()
        self.http("GET", "/v1/coupons", key=f"{SHOP_KEY}1")

    def order_writes(self) -> None:
        """Also a held order gets its second item."""
        super().order_writes()
        self.ctl(*IMPORT_CHANGES, "{folder}/hold.yml", input=item_row("half1", 80), varies=IMPORTS)
        self.ctl("history", "member:half1")
