"""Invented exports that must need no question, and the truth about each (test_import_layouts.py).

Each function fills one layout. Its number keeps its identities apart from those of the others.
"""
import csv
import io
import math
import time

from test_files import number, sheet, workbook

DAYS = [time.strftime("%Y-%m-%d", time.gmtime(time.time() - back * 86400)) for back in (6, 5, 4, 3)]
MIB = 1 << 20
PLAIN_LAYOUTS = []


class Layout:
    """A file, and the people that it must give.

    causes      a stop must name one of these columns or values. A file without any must need no question
    settle      the keys to lay over the guessed mapping to get the truth; empty if no mapping can
    before      events that the cluster has before the import
    people      the facts of each identity. `*:value` may be in any namespace of accounts
    owners      the identity that each line of the file belongs to
    """

    def __init__(self, name, serial, head, causes=(), settle="", form="utf-8", titles=()):
        self.name, self.serial, self.causes, self.settle = name, serial, causes, settle
        self.form = form
        self.rows = [[title] for title in titles] + [head.split(",")]
        self.before, self.people, self.owners = [], {}, {}
        self.last_paid = {}

    def card(self, i):
        return f"VK{self.serial:02}{i:04}"

    def phone(self, i):
        return f"139005{self.serial:02}{i:03}"

    def email(self, i):
        return f"buyer{i}.shop{self.serial}@example.com"

    def order_no(self, i, prefix=""):
        return f"{prefix}77{self.serial:02}{i:07}"

    def earn(self, who, orders, money):
        """The points that a row earns in the shipped schema: one for each full yuan of an order.

        A row that starts no order belongs to the person's last one, or refunds whole yuan of any.
        """
        assert money >= 0 or money % 1 == 0
        before = 0 if orders else self.last_paid.get(who, 0)
        self.last_paid[who] = round(before + money, 2)
        return math.floor(self.last_paid[who]) - math.floor(before)

    def row(self, *cells, who=None, orders=0, money=0, points=0, **facts):
        """Adds a row, and its true effect on `who`. Other facts: tags, traits, and `last`, the time of an order."""
        self.rows.append(cells)
        if who:
            self.owners[len(self.rows)] = who
            person = self.people.setdefault(who, {"orders": 0, "money": 0, "points": 0})
            person.update(facts, orders=person["orders"] + orders, money=round(person["money"] + money, 2),
                          points=person["points"] + points + self.earn(who, orders, money))

    def sale(self, *cells, who, money, stands=True, **facts):
        self.row(*cells, who=who, orders=int(stands), money=money if stands else 0, **facts)

    def data(self):
        if self.form == "xlsx":
            rows = ([(c or None) if isinstance(c, str) else number(c) for c in row] for row in self.rows)
            return workbook(sheet(*rows))
        out = io.StringIO()
        csv.writer(out).writerows([f"{c:.2f}" if isinstance(c, float) else c for c in row] for row in self.rows)
        return out.getvalue().encode(self.form)


def collector(layouts, first):
    """A decorator that fills a layout and adds it to `layouts`, whose numbers start at `first`."""
    def layout(head, *causes, **options):
        def add(fill):
            layouts.append(Layout(fill.__name__, first + len(layouts), head, causes, **options))
            fill(layouts[-1])

        return add

    return layout


layout = collector(PLAIN_LAYOUTS, 1)


def clock(i):
    return f"{9 + i % 12:02}:{i * 7 % 60:02}:{i * 13 % 60:02}"


def when(i, rows):
    """The time of row i, if `rows` rows are spread over the days."""
    return f"{DAYS[i * len(DAYS) // rows]} {clock(i)}"


def price(i):
    return 28 + i * 37 % 190 + i % 2 / 2


def turn(i, *values):
    return values[i % len(values)]


# Plain files


@layout("订单编号,门店名称,会员卡号,下单时间,实付金额,支付方式,就餐方式,收银员,订单状态", form="gbk")
def tea_shop_receipts(f):
    for i in range(24):
        status = "已取消" if i in (7, 19) else "已完成"
        f.sale(f.order_no(i), turn(i, "湖滨店", "文三店"), f.card(i % 9), when(i, 24), price(i),
               turn(i, "微信支付", "支付宝", "现金"), turn(i // 2, "堂食", "外带"), turn(i, "小周", "小吴"), status,
               who=f"member:{f.card(i % 9)}", money=price(i), stands=status == "已完成")


@layout("序号,会员卡号,姓名,手机号,生日,城市,当前积分,会员等级,开卡门店,开卡日期", form="xlsx", titles=["会员资料导出"])
def member_workbook(f):
    for i in range(14):
        traits = {"city": turn(i, "成都", "重庆", "绵阳"), "birth": f"{1980 + i}-{1 + i % 12:02}-{13 + i}"}
        f.row(i + 1, f.card(i), f"顾客{chr(0x7532 + i)}", f.phone(i), traits["birth"], traits["city"], 35 + i * i * 11,
              turn(i, "普卡", "银卡", "金卡"), turn(i, "春熙店", "观音桥店"), f"2024-03-{10 + i}",
              who=f"member:{f.card(i)}", points=35 + i * i * 11, traits=traits)


@layout("Order Number,Order Date,Customer Email,Customer Type,Order Status,Subtotal,Shipping,Tax,Order Total,Carrier")
def web_shop_orders(f):
    for i in range(20):
        status, total = turn(i, "Completed", "Shipped", "Delivered", "Processing", "Cancelled"), price(i) + 8.5
        f.sale(f.order_no(i, "WS-"), when(i, 20), f.email(i % 8), "New" if i < 8 else "Returning", status,
               price(i), 6.0, 2.5, total, turn(i, "Post", "Courier"), who=f"email:{f.email(i % 8)}",
               money=total, stands=status != "Cancelled")


@layout("订单号,会员手机号,下单时间,商品编码,商品名称,数量,单价,订单实付金额", form="utf-8-sig")
def pharmacy_items(f):
    """Each item repeats its order's total, and the goods' names hold words of returns."""
    goods = (("Y101", "小儿退热贴", 19.5), ("Y102", "退烧止痛片", 12.0), ("Y103", "维生素C", 36.0))
    for i in range(10):
        items = goods[:1 + i % 3]
        total = sum(each * (1 + i % 2) for _, _, each in items)
        for n, (sku, name, each) in enumerate(items):
            f.sale(f.order_no(i), f.phone(i % 6), when(i, 10), sku, name, 1 + i % 2, each, total,
                   who=f"phone:{f.phone(i % 6)}", money=total, stands=n == 0)


@layout("小票号,销售时间,门店名称,会员卡号,导购员,原价金额,优惠金额,实收金额,支付方式,销售渠道,备注", form="gbk")
def baby_shop_receipts(f):
    for i in range(36):
        off = turn(i, 0.0, 10.0, 0.0, 5.0)
        f.sale(f.order_no(i, "MY"), when(i, 36), turn(i // 3, "万达店", "妇幼店", "吾悦店"), f.card(i % 13),
               turn(i, "育婴师小林", "育婴师小何"), price(i) + off, off, price(i), turn(i, "微信", "储值卡", "银行卡", "微信", "现金"),
               turn(i // 2, "门店", "小程序", "社群"), turn(i, "", "奶粉寄存2罐", "", "", "送试用装", "", "需要发票"),
               who=f"member:{f.card(i % 13)}", money=price(i))


@layout("订单号,销售渠道,订单类型,订单状态,订单创建时间,买家付款时间,付款方式,配送方式,商品金额合计,运费,店铺优惠合计,订单实付金额,"
        "买家手机号,发货网点,买家留言", form="utf-8-sig")
def youzan_retail_orders(f):
    for i in range(30):
        status = turn(i, "交易完成", "已发货", "交易完成", "待发货", "交易完成", "交易完成", "交易关闭")
        is_paid, freight = status != "交易关闭", turn(i, 6.0, 0.0, 4.0)
        f.sale(f.order_no(i, "E"), turn(i, "网店", "门店"), "普通订单", status, when(i, 30), when(i, 30) * is_paid,
               turn(i, "微信支付", "储值余额") * is_paid, turn(i, "快递发货", "到店自提", "同城配送"), price(i) + 8, freight, 8.0,
               price(i) + freight, f.phone(i % 11), turn(i, "总仓", "滨江店"), turn(i, "", "", "放门卫处", "", "不要放快递柜"),
               who=f"phone:{f.phone(i % 11)}", money=price(i) + freight, stands=is_paid)


@layout("Order ID,Order Date,Order Status,Billing Email,Payment Method Title,Shipping Method,Created Via,Coupon Code,"
        "Discount Amount,Total Tax,Order Total,Customer Note")
def woocommerce_orders(f):
    for i in range(28):
        status, has_coupon = turn(i, "completed", "completed", "processing", "completed", "cancelled"), i % 4 == 1
        f.sale(753000 + i * 3, when(i, 28), status, f.email(i % 12),
               turn(i, "Credit card", "Direct bank transfer", "Cash on delivery"),
               turn(i // 2, "Flat rate", "Free shipping", "Local pickup"), turn(i // 5, "checkout", "admin"),
               "WELCOMEBACK" * has_coupon, 10.0 * has_coupon, price(i) * 0.06, price(i),
               turn(i, "", "Gift wrap, please", "", "", "Leave at the back door", ""), who=f"email:{f.email(i % 12)}",
               money=price(i), stands=status != "cancelled")


@layout("单据编号,销售时间,门店,收银员,会员卡号,商品编码,商品名称,商品分类,数量,单价,折扣,实收金额,结算方式", form="xlsx",
        titles=["商品销售流水"])
def bakery_items(f):
    goods = (("H01", "北海道吐司", "面包", 18.0), ("H02", "原味蛋挞", "西点", 6.0), ("H03", "草莓切块", "蛋糕", 26.0),
             ("H04", "冰美式", "饮品", 14.0))
    for i in range(14):
        for item in range(1 + i % 3):
            sku, name, kind, each = turn(i + item, *goods)
            count, rate = 1 + item % 2, turn(i, 1, 1, 1, 0.5)
            f.row(f.order_no(i, "XS"), when(i, 14), turn(i, "地铁口店", "社区店"), turn(i // 2, "1001", "1002"), f.card(i % 6),
                  sku, name, kind, count, each, rate, count * each * rate, turn(i, "会员卡", "微信", "支付宝"),
                  who=f"member:{f.card(i % 6)}", orders=int(item == 0), money=count * each * rate)


@layout("Member ID,Email,City,Points Balance,Tier,Home Store,Enrolled Via,Enrolled By,Last Visit,Notes", "Bronze",
        settle="values: {Tier: {Bronze: none}}")
def loyalty_members(f):
    """The one question among these files: the shipped schema has no level Bronze."""
    for i in range(25):
        points, city = i * 53 % 700, turn(i, "Leeds", "York", "Hull", "Derby")
        f.row(f.card(i), f.email(i), city, points, turn(points // 250, "Bronze", "Silver", "Gold"),
              turn(i, "High Street", "Retail Park"), turn(i, "Till", "App", "Web"), turn(i, "Clerk A", "", ""),
              turn(i, *DAYS), turn(i, "", "", "", "Prefers paper receipts", "", "Student"), who=f"*:{f.card(i)}",
              points=points, traits={"city": city})


@layout("销售单号,销售时间,门店,验光师,销售员,会员卡号,联系电话,镜片类型,取镜方式,预计取镜日期,应收金额,优惠金额,实收金额,付款方式,备注",
        form="gbk")
def optician_sales(f):
    for i in range(32):
        buyer, money, off = i % 19, price(i) * 6, turn(i, 0.0, 50.0, 0.0, 0.0, 120.0)
        f.sale(f.order_no(i, "YJ"), when(i, 32), turn(i // 4, "大学城店", "步行街店"), turn(i, "验光师甲", "验光师乙"),
               turn(i, "小冯", "小曹", "小严"), f.card(buyer), f.phone(buyer) * (buyer % 3 != 0),
               turn(i, "单光", "防蓝光", "渐进多焦点", "变色"), turn(i, "到店自取", "到店自取", "邮寄"), DAYS[-1], money + off, off,
               money, turn(i // 2, "微信", "支付宝", "刷卡"), {3: "自带镜架", 14: "加急", 25: "三个月后复查"}.get(i, ""),
               who=f"member:{f.card(buyer)}", money=money)


@layout("小票号,销售时间,门店名称,收银员,会员卡号,商品条码,商品名称,出版社,图书分类,定价,数量,折扣,实收金额,支付方式", form="xlsx",
        titles=["图书零售明细表"])
def bookshop_items(f):
    books = (("9787000000011", "退休以后去看海", "远山出版社", "文学", 48.0), ("9787000000028", "小熊学数数", "青禾出版社", "少儿", 25.0),
             ("9787000000035", "家常面点", "青禾出版社", "生活", 39.0), ("9787000000042", "古城地图集", "远山出版社", "历史", 128.0),
             ("9787000000059", "三年级口算", "启明出版社", "教辅", 16.0))
    for i in range(18):
        for item in range(turn(i, 2, 1, 1, 3)):
            code, name, press, shelf, each = turn(i + item, *books)
            count, rate = turn(i + item, 1, 1, 2), turn(i, 1, 0.8, 0.9)
            money = round(each * count * rate, 2)
            f.row(f.order_no(i, "LS"), when(i, 18), turn(i // 2, "中心书城", "高铁站店"), turn(i, "收银01", "收银02"),
                  f.card(i % 7), code, name, press, shelf, each, count, rate, money, turn(i, "微信", "购书卡", "现金", "云闪付"),
                  who=f"member:{f.card(i % 7)}", orders=int(item == 0), money=money)


@layout("Order #,Purchase Point,Purchase Date,Bill-to Name,Customer Email,Customer Group,Status,Shipping Information,"
        "Payment Method,Coupon Code,Subtotal,Discount,Shipping and Handling,Tax,Grand Total")
def magento_order_grid(f):
    for i in range(34):
        status = turn(i, "Complete", "Complete", "Processing", "Complete", "Complete", "Canceled", "Complete")
        buyer, off, freight = i % 15, 5.0 * (i % 8 == 2), turn(i, 5.0, 0.0, 12.0)
        tax = round((price(i) - off) * 0.08, 2)
        total = round(price(i) - off + freight + tax, 2)
        f.sale(f.order_no(i, "0"), turn(buyer, "Main Website", "Outlet Store View"), when(i, 34),
               f"Buyer {chr(65 + buyer)}", f.email(buyer),
               turn(buyer, "General", "General", "NOT LOGGED IN", "Wholesale"),
               status, turn(i, "Flat Rate - Fixed", "Free Shipping - Free", "Best Way - Table Rate"),
               turn(i // 2, "Check / Money order", "Credit Card", "Wallet"), "SPRING5" * bool(off), price(i), off,
               freight, tax, total, who=f"email:{f.email(buyer)}", money=total, stands=status != "Canceled")


@layout("订单号,订单状态,商品总价(元),邮费(元),店铺优惠折扣(元),用户实付金额(元),买家手机号,支付时间,是否门店自提,售后状态,快递公司,订单来源,"
        "买家留言,商家备注", form="utf-8-sig")
def pinduoduo_orders(f):
    for i in range(40):
        status, off = turn(i, "已签收", "已签收", "已发货，待签收", "已签收", "待发货"), turn(i, 0.0, 3.0, 0.0, 5.0)
        f.sale(f.order_no(i, "261-"), status, price(i) + off, 0.0, off, price(i), f.phone(i % 17), when(i, 40), "否",
               "无售后", turn(i, "中通快递", "极兔速递", "邮政") * (status != "待发货"), turn(i // 3, "搜索", "多多直播", "活动"),
               {6: "尽快发货", 21: "放驿站"}.get(i, ""), "老客送小样" * (i == 30), who=f"phone:{f.phone(i % 17)}",
               money=price(i))


@layout("Order Date,Order ID,Order Type,Order Employee Name,Customer Email,Customer Phone,Note,Tax Amount,Tip,"
        "Discount,Order Total,Refunds Total,Tender,Order Payment State")
def clover_pet_shop_orders(f):
    for i in range(27):
        buyer = i % 11
        f.sale(when(i, 27), f.order_no(i, "CV"), turn(i, "In Store", "In Store", "Curbside Pickup", "Delivery"),
               turn(i // 4, "Clerk A", "Clerk B"), f.email(buyer), f.phone(buyer) * (buyer % 4 == 1),
               {2: "Large bag, help to car", 13: "Puppy club", 22: "Call on arrival"}.get(i, ""), price(i) * 0.07, 0.0,
               turn(i, 0.0, 0.0, 0.0, 4.0), price(i), 0.0,
               turn(i, "Credit Card", "Cash", "Debit Card", "Gift Card", "Cash"),
               "Paid", who=f"email:{f.email(buyer)}", money=price(i))


@layout("会员卡号,客户昵称,手机号,邮箱,城市,生日,可用积分,所属员工,所属部门,添加渠道,添加时间,客户阶段,描述", form="utf-8-sig")
def scrm_customers(f):
    for i in range(30):
        points = i * 71 % 900
        traits = {"city": turn(i, "南京", "苏州", "无锡", None),
                  "birth": f"{1972 + i}-{1 + i % 12:02}-{3 + i % 24:02}" if i % 3 else None}
        f.row(f.card(i), f"小鱼{i}", f.phone(i) * (i % 5 != 2), f.email(i) * (i % 7 == 1), traits["city"] or "",
              traits["birth"] or "", points, turn(i, "导购小夏", "导购小秋", "导购小冬"), turn(i, "一区", "二区", "二区"),
              turn(i // 2, "扫描二维码", "群聊", "名片分享", "搜索手机号"), when(i, 30), turn(i, "新客", "复购", "复购", "忠诚"),
              {4: "喜欢浅色", 17: "周末到店"}.get(i, ""), who=f"member:{f.card(i)}", points=points, traits=traits)
