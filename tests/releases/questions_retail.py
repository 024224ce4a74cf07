"""The further questions from release 0.6 on, about the people of story_retail.py."""
from questions_campaign import CampaignQuestions


class RetailQuestions(CampaignQuestions):
    exported = "not tag(bulk) and not tag(sample)"
    buyers = "count(order, ever) > 0 and not tag(sample)"
    rejected_later = 1  # the gift of a kind that has ended

    def members(self, n: int) -> None:
        super().members(n)
        for who in ("cardholder", "granted", "claimant", "online"):
            self.ctl("get", f"member:{who}{n}")
        for who in ("cardholder", "shopper", "rewarded"):
            self.ctl("get", f"member:{who}{n}", "--fields", "coupons, statement")
        for who in ("granted", "shopper", "keen", "online"):
            self.ctl("history", f"member:{who}{n}")

    def books(self, n: int) -> None:
        super().books(n)
        self.ctl("get", f"receipt:R{n}-1")
        self.ctl("coupon", "show", f"save{n}")
        self.ctl("coupon", "scan", self.story.used_coupons[n])
        self.ctl("table", "get", "products", f"T{n}", "N1")
        self.ctl("template", "show", f"offer{n}")
        self.ctl("campaign", "show", f"summer{n}", varies=["figures"])
        self.ctl("automation", "show", "reward")
        self.ctl("predict", "explain", f"again{n}", "member:loyal0")
        self.ctl("recommend", "get", f"for_you{n}", f"member:buyer{n}", "--shop", "boutique")
        self.ctl("report", "true", "--of", "order", "--walk-ins", "--by", "walk_in,order.shop.region",
                 "--measure", "sum(order.amount)")

    def counts(self) -> None:
        super().counts()
        for expr in ("card(vip_card)", "beans = 299", "count(coupon.unused) >= 2", "count(coupon.use, 30d) = 1",
                     "segment(brand1)", "last(order.shop).region = 华东", "again1 > 50",
                     "count(campaign_step where step = tell and outcome = done, 30d) = 1",
                     "count(message where state = delivered, 30d) = 1"):
            self.ctl("count", expr)

    def figures(self) -> None:
        super().figures()
        for noun in ("coupon", "table", "template", "campaign", "predict", "recommend"):
            self.ctl(noun, "list", varies=["figures"])
        self.ctl("coupon", "report", "--by", "kind,cause")
        self.ctl("template", "preview", "offer1", "member:keen1", "--coupon", "save1")
        self.ctl("campaign", "results", "summer1", varies=["as_of"])
        self.ctl("predict", "show", "again1")
        self.ctl("recommend", "show", "goods1")
        self.ctl("points-report", "true", "--counter", "beans", "--by", "month", "--booked")
