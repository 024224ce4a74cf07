"""Predictions and recommendations in the console, in Chinese."""
import datetime
import os
import random
import unittest

from browser import PASSWORD, PHONE, ConsoleTest
from marks import heavy, optimised
from test_activity import zone_at_noon
from test_console_chinese import ENGLISH, NAMES, WORDS
from test_console_desk import OVERFLOWS
from test_internet import closed_routes_in

ZONE, NOW = zone_at_noon()
SCHEMA = """identities: [{name: member, limit: 1}, {name: phone, limit: 1, normalize: phone}]
traits: [{name: name, type: string, search: true}, {name: store, type: enum}, {name: guide, type: enum}]
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number, shop: enum}
    lines: {sku: enum, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
consents: {profiling: []}
tables:
  products: {for: [order.line.sku], columns: {category: enum}}
  shops: {for: [order.shop, store], columns: {region: enum}}
"""
PRODUCTS = {"N1": "一段奶粉", "N2": "二段奶粉", "D1": "纸尿裤", "D2": "拉拉裤", "T1": "湿巾", "T2": "奶瓶", "T3": "米粉",
            "T4": "牙胶"}
STOCK = {"s1": list(PRODUCTS), "s2": ["N1", "D1", "D2", "T1", "T2", "T3"]}
TITLE = "30 天流失概率"
ITEMS = "return [...document.querySelectorAll('.person-products > li')].map((li) => li.innerText.split('\\n'))"
SLIDE = "arguments[0].value = arguments[1]; arguments[0].dispatchEvent(new Event('input'))"


def member(key, orders, price=50, consents=True, **traits):
    """`orders` has the products by the days since their order."""
    ids = {"member": key}
    yield {"source": "crm", "ids": ids, "traits": {"store": "s1", **traits},
           "consent": {"profiling": {"given": consents}}}
    for ago, skus in orders.items():
        yield {"source": "pos", "ids": ids, "ts": f"{NOW.date() - datetime.timedelta(ago)}T12:00:00",
               "event": {"name": "order", "order_no": f"{key}-{ago}", "amount": price * len(skus), "shop": "s1",
                         "lines": [{"sku": sku, "amount": price} for sku in skus]}}


def events():
    """Members order monthly until they leave. Those with dear baskets leave sooner, so two measures matter."""
    draw = random.Random(1)
    for n in range(1200):
        price, stays = ((10, 0.95), (50, 0.5))[n % 2]
        days = [draw.randrange(32, 170)]
        while days[-1] > 30 and draw.random() < stays:
            days.append(days[-1] - 30)
        yield from member(f"m{n}", {ago: draw.sample(list(PRODUCTS), 2) for ago in days}, price)
    yield from member("z1", {85: ["N1", "N2"]}, name="张伟", guide="g1")
    yield {"source": "crm", "ids": {"member": "z1", "phone": "13900180001"}}
    yield from member("z2", {160: ["N1", "N2"]}, consents=False, name="李娜", guide="g1")


@optimised
@heavy
class ModelsTest(ConsoleTest):
    options = {"schema": SCHEMA, "timezone": ZONE, "secure": True, "gateway_options": "console: true, train: true"}
    accounts = [("admin", "admin"), ("wang", "guide", "--scope", "guide = g1", "--assign", "guide=g1,store=s2")]

    def post(self, path, body):
        answer = self.cluster.http("POST", path, body)
        self.assertEqual(answer.status, 200, answer.body)
        return answer.json

    def look(self, b, name, is_chinese=True):
        """The page is accessible, fits, and has no error. ONEID_PICTURES names a folder for its picture."""
        b.check_access()
        self.assertIsNone(b.peek("[role=alert]"), b.text())
        self.assertFalse(b.script(OVERFLOWS))
        if is_chinese:
            self.assertEqual([text for text in b.script(WORDS) if set(ENGLISH.findall(text)) - NAMES - {"wang"}], [])
        if folder := os.environ.get("ONEID_PICTURES"):
            b.screenshot(f"{folder}/{name}.png", b.script("return [innerWidth, innerHeight]"))

    def shows_products(self, b, **request):
        """The page has the list of the API. Returns each product's reason by its name."""
        names = [item["name"] for item in self.post("/v1/recommendations", request)["items"]]

        def reasons():
            shown = {item[0]: item[-1] for item in b.script(ITEMS)}
            return list(shown) == names and shown

        return b.wait(reasons, f"the products are {names}")

    def test_from_orders_to_likely_leavers_and_a_guide_s_products(self):
        self.cluster.events(list(events()))
        self.post("/v1/tables/products/rows", {"rows": [
            {"key": key, "name": name, "category": "奶粉" if key[0] == "N" else "用品"} for key, name in PRODUCTS.items()]})
        self.post("/v1/tables/shops/rows", {"rows": [{"key": "s1", "name": "徐汇店"}, {"key": "s2", "name": "西湖店"}]})
        self.post("/v1/stock", {"shops": STOCK})
        b = self.browser("admin", language="zh")
        self.make_an_audience_of_leavers(b)
        self.see_why(b)
        self.find_the_chance_among_the_traits(b)
        self.set_up_and_preview_lists(b)
        self.choose_values_for_a_message(b)
        self.see_a_guide_s_products()
        self.set_up_before_any_stock(b)
        self.define_by_category_and_delete(b)
        b.resize(PHONE)
        b.set_look("en", "dark")
        for place, text in (("predictions/lapse_30d", "Of the top tenth"), ("recommendations", "Best seller")):
            b.open(place)
            b.see(text)
            self.look(b, f"english-{place[:11]}", is_chinese=False)

    def make_an_audience_of_leavers(self, b):
        b.click("预测", b.find("nav"))
        b.click("即将流失")
        b.choose("预测未来", "30 天")
        self.look(b, "template")
        b.click("保存")
        b.see(TITLE, "综合评分比任何单项指标都准", "对照组")
        prediction = self.cluster.json("predict", "show", "lapse_30d")
        self.assertEqual([prediction["definition"][key] for key in ("will", "for", "consent")],
                         ["count(order, 30d) = 0", "count(order, 90d) >= 1", "profiling"])
        test = prediction["reports"][0]["prediction"]["scorecard"]
        b.see(f"每 100 人有 {int(100 * test['top_tenth'] + 0.5)} 人如预测发生")
        b.script(SLIDE, b.find("[type=range]"), 50)
        leavers = self.cluster.count("lapse_30d >= 50")
        self.assertTrue(200 < leavers < 600, leavers)
        b.see(f"共 {leavers} 人")
        self.look(b, "prediction")
        b.click("建为人群")
        b.see(f"{TITLE}（%）不低于 50")
        b.find(f"output[data-count='{leavers}']")
        self.look(b, "audience")
        b.click("保存")
        b.fill("名称", "易流失")
        b.click("保存")
        b.see("已保存“易流失”")
        self.assertEqual(self.cluster.count("segment(易流失)"), leavers)

    def open_person(self, b, key):
        b.open("person", self.cluster.json("get", f"member:{key}")["one_id"])

    def see_why(self, b):
        self.open_person(b, "z1")
        b.see("张伟")
        b.find(".badge", "易流失", b.find("section", "所在人群"))
        why = self.post("/v1/predictions/lapse_30d/explain", {"key": "member:z1"})
        b.see(f"{why['chance']:g}%")
        signs = [line.split("\n")[-1] for line in b.script(
            "return [...document.querySelectorAll('.person-reason.small')].map((e) => e.innerText)")]
        self.assertEqual([m["points"] > 0 for m in why["measures"][:3]], [True] * 3)
        self.assertEqual(signs, ["提高"] * 3)
        self.look(b, "person")
        self.open_person(b, "z2")
        b.see("李娜", "没有概率")

    def find_the_chance_among_the_traits(self, b):
        b.open("audiences", "new")
        b.choose("添加规则", f"{TITLE}（%）")
        b.fill("值", "50")
        b.find("output[data-for*='lapse_30d']")
        b.open("reports", "traits")
        b.see(f"{TITLE}（%）", "查看预测")
        self.assertIsNone(b.peek("button", "编辑 lapse_30d"))
        b.click("按 lapse_30d 查看报表")
        b.find("table")
        self.look(b, "report")
        b.open("settings", "audit")
        b.see("保存预测或推荐模型")

    def set_up_and_preview_lists(self, b):
        b.click("推荐", b.find("nav"))
        b.click("启用商品推荐")
        b.see("购物袋、赠品和运费")
        b.click("筛选商品")
        for category in "奶粉", "用品":
            b.fill("取值", f"{category}\n")
            b.find("button", f"移除 {category}")
        self.look(b, "set-up")
        b.click("保存")
        b.see("用您的数据检验", "已有 2 家门店的库存", "热销商品")
        lists = self.cluster.json("recommend", "show", "goods")["definition"]["lists"]
        self.assertEqual(["用品" in each["where"] for each in lists.values()], [True] * 3)
        self.assertEqual(set(self.shows_products(b, list="for_you").values()), {"热销商品"})
        b.fill("查找会员", "z1\n")
        b.see("张伟", "仅含徐汇店有货的商品", "买过 1 次")
        self.assertIn("二段奶粉", self.shows_products(b, list="for_you", key="member:z1"))
        b.fill("门店（用于仅含有货商品的列表）", "西湖店\t")
        self.assertNotIn("二段奶粉", self.shows_products(b, list="for_you", key="member:z1", shop="s2"))
        b.fill("买过此商品的人也买", "湿巾\t")
        b.see("买过“湿巾”的人也买")
        self.look(b, "recommendations")
        b.fill("买过此商品的人也买", "")

        b.click("添加列表")
        b.fill("名称", "奶粉专区")
        b.fill("接口中的名称", "milk")
        b.click("筛选商品")
        b.fill("取值", "奶粉\n")
        b.find("button", "移除 奶粉")
        self.look(b, "list")
        b.click("保存")
        b.choose("推荐列表", "奶粉专区")
        b.wait(lambda: sorted(item[0] for item in b.script(ITEMS)) == ["一段奶粉", "二段奶粉"], "only milk is shown")
        b.click("编辑 奶粉专区")
        b.choose("商品范围", "仅未买过的商品")
        b.click("保存")
        b.wait(lambda: b.peek(".person-products + p") and not b.script(ITEMS), "he has bought all milk")
        b.click("删除 奶粉专区")
        b.click("删除")
        b.wait(lambda: "奶粉专区" not in b.text(), "the list has gone")
        self.assertEqual(list(self.cluster.json("recommend", "show", "goods")["definition"]["lists"]),
                         ["for_you", "discover", "buy_again"])

    def choose_values_for_a_message(self, b):
        b.open("messages")
        b.click("开通试用通道")
        b.click("保存")
        b.fill("您的登录密码", PASSWORD)
        b.click("保存")
        b.see("还没有消息模板")
        b.click("新建模板")
        b.choose("插入会员信息…", "“猜你喜欢”的第一件商品")
        first = self.post("/v1/recommendations", {"list": "for_you", "key": "member:z1"})["items"][0]["name"]
        b.wait(lambda: first in b.find(".messages-phone").text, f"the preview has {first}")
        b.choose("插入会员信息…", f"{TITLE}（%）")
        chance = self.post("/v1/predictions/lapse_30d/explain", {"key": "member:z1"})["chance"]
        b.wait(lambda: f"{chance:g}" in b.find(".messages-phone").text, f"the preview has {chance}")
        b.click("取消")

    def see_a_guide_s_products(self):
        before = len(self.cluster.log("gateway-1"))
        b = self.browser("wang", language="zh", size=PHONE)
        self.open_person(b, "z1")
        b.see("张伟", "仅含西湖店有货的商品", TITLE, "提高")
        reasons = self.shows_products(b, list="for_you", key="member:z1", shop="s2", limit=5)
        self.assertEqual(len(reasons), 5)
        self.assertLess(set(reasons), {PRODUCTS[key] for key in STOCK["s2"]})
        for name, reason in reasons.items():
            self.assertRegex(reason, "^买过 1 次" if name == "一段奶粉" else "^买过“[一二]段奶粉”的人也买$|^热销商品$")
        self.look(b, "guide")
        self.open_person(b, "z2")
        b.see("李娜", "客户未授权")
        self.assertEqual({item[-1] for item in b.script(ITEMS)}, {"热销商品"})
        guide_s = "\n".join(line for line in self.cluster.log("gateway-1")[before:].splitlines() if "wang" in line)
        self.assertEqual(closed_routes_in(guide_s), set(), "see docs/internet.md")

    def set_up_before_any_stock(self, b):
        """Gateways keep stock for a minute, so these shops are new ones."""
        self.post("/v1/stock", {"shops": {"s1": [], "s2": []}})
        self.cluster.ctl("recommend", "delete", "goods")
        b.open("recommendations")
        b.click("启用商品推荐")
        b.click("保存")
        b.see("用您的数据检验", "本店有货", "热销商品")
        self.post("/v1/stock", {"shops": {"s3": ["N1"]}})
        self.cluster.events([*member("z3", {9: ["N1"]}, store="s3"), *member("z4", {9: ["N1"]}, store="s4")])
        self.open_person(b, "z3")
        b.see("仅含s3有货的商品")
        self.open_person(b, "z4")
        b.see("没有s4的库存数据。未按库存筛选。")
        self.shows_products(b, list="for_you", key="member:z4", limit=5)

    def define_by_category_and_delete(self, b):
        """Under 200 members buy milk in a week, so its test refuses it."""
        b.open("predictions")
        b.click("会购买某品类")
        b.choose("预测未来", "7 天")
        b.fill("品类", "奶粉\t")
        b.click("保存")
        b.see("7 天内购买奶粉的概率", "未通过检验", "不足 200 人")
        self.assertIsNone(b.peek("[type=range]"))
        self.look(b, "refused")
        b.click("删除 7 天内购买奶粉的概率")
        b.click("删除")
        b.find("a", TITLE)
        self.assertNotIn("奶粉", b.text())
        self.look(b, "predictions")


if __name__ == "__main__":
    unittest.main()
