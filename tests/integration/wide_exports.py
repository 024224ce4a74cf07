"""Shops' exports with most of their columns, and enough invented orders for the check to judge rare values.

Each function gives the cells of one line of an order, by the names of its columns.
"""
import dataclasses
from datetime import date, timedelta

DAY = date.today() - timedelta(days=3)
FATES = ("done", "done", "shipped", "done", "cancelled", "done", "partly", "paid", "done", "refunded", "unpaid", "done",
         "asked")


@dataclasses.dataclass
class Line:
    order: "Order"
    k: int

    def __post_init__(self) -> None:
        self.sku, self.qty = f"SKU{(self.order.i + self.k) % 7}", 1 + (self.order.i + self.k) % 2
        self.price = 40 + (self.order.i + self.k) % 7 * 23
        self.paid = self.price * self.qty - 5 * (self.order.i % 4 == 1)
        is_back = self.order.fate == "refunded" or (self.order.fate == "partly" and self.k == 0)
        self.back = self.paid * is_back


class Order:
    def __init__(self, i: int, most_lines: int) -> None:
        self.i, self.fate = i, FATES[i % len(FATES)]
        if self.fate == "partly" and most_lines == 1:
            self.fate = "done"
        self.lines = [Line(self, k) for k in range(2 if self.fate == "partly" else 1 + i % most_lines)]
        self.goods = sum(line.price * line.qty for line in self.lines)
        self.paid, self.back = sum(line.paid for line in self.lines), sum(line.back for line in self.lines)
        self.is_paid = self.fate not in ("cancelled", "unpaid")
        self.time = f"{DAY} {8 + i // 6:02}:{i * 7 % 60:02}:00"
        self.paid_time = self.time * self.is_paid
        self.done_time = self.time * (self.fate in ("done", "partly"))
        self.note = {3: "尽快发货", 17: "放驿站", 31: "送朋友的"}.get(i, "")

    def word(self, words: str) -> str:
        """The words stand for done, shipped, paid, cancelled, unpaid, refunded, partly refunded and asked for one."""
        fates = ("done", "shipped", "paid", "cancelled", "unpaid", "refunded", "partly", "asked")
        return words.split("|")[fates.index(self.fate)]

    def phone(self, shop: int) -> str:
        return f"139008{shop}{self.i % 23:04}"


TAOBAO = "交易成功|卖家已发货，等待买家确认|买家已付款,等待卖家发货|交易关闭|等待买家付款|交易关闭|交易成功|卖家已发货，等待买家确认"


def taobao_orders(o, line):
    return None if line.k else {
        "订单编号": f"41000000000000{o.i:05}", "支付单号": f"20270000{o.i:08}" * o.is_paid, "买家应付货款": o.paid, "买家应付邮费": 0,
        "总金额": o.paid, "买家实付金额": (o.paid - o.back) * o.is_paid, "订单状态": o.word(TAOBAO), "买家留言": o.note,
        "收货人姓名": "甲**", "收货地址": "某省 某市 ***", "运送方式": "快递", "联系手机": "1*********3", "订单创建时间": o.time,
        "订单付款时间": o.paid_time, "商品标题": "茶", "宝贝种类": len(o.lines), "宝贝总数量": sum(x.qty for x in o.lines),
        "店铺名称": "茶叶旗舰店", "订单关闭原因": o.word("订单未关闭|订单未关闭|订单未关闭|买家未付款|订单未关闭|退款|订单未关闭|订单未关闭"),
        "卖家服务费": 0, "退款金额": o.back, "确认收货时间": o.done_time, "确认收货打款金额": (o.paid - o.back) * bool(o.done_time)}


def taobao_items(o, line):
    is_asked = o.fate == "asked"
    return {
        "子订单编号": f"42000000000{line.k}00{o.i:05}", "主订单编号": f"42000000000000{o.i:05}", "商品标题": "茶", "商品价格": line.price,
        "购买数量": line.qty, "商品属性": "规格:大", "订单状态": "交易关闭" if line.back else o.word(TAOBAO), "商家编码": line.sku,
        "买家应付货款": line.paid, "买家实付金额": (line.paid - line.back) * o.is_paid,
        "退款状态": "退款成功" if line.back else "买家已经申请退款，等待卖家同意" if is_asked else "没有申请退款",
        "退款金额": line.paid if line.back or is_asked else "无退款申请", "订单创建时间": o.time, "订单付款时间": o.paid_time}


def jd(o, line):
    return {
        "订单号": f"2830000{o.i:05}", "商品ID": line.sku, "商品名称": "茶", "订购数量": line.qty, "支付方式": "在线支付", "下单时间": o.time,
        "京东价": line.price, "订单金额": o.goods, "结算金额": o.paid, "余额支付": 0, "应付金额": o.paid,
        "订单状态": o.word("完成|等待确认收货|等待出库|(删除)等待付款确认|等待付款确认|(删除)等待出库|完成|锁定"), "订单类型": "销售订单",
        "下单帐号": f"jd_w{o.i % 23}", "客户姓名": "甲*", "联系电话": "1*********3", "订单备注": o.note, "发票类型": "电子发票",
        "运费金额": 0, "付款确认时间": o.paid_time, "订单来源": "移动端订单"}


def douyin(o, line):
    return {
        "主订单编号": f"69300000000000{o.i:05}", "子订单编号": f"69300000000{line.k}00{o.i:05}", "选购商品": "茶", "商品数量": line.qty,
        "商家编码": line.sku, "商品单价": line.price, "订单应付金额": line.paid, "运费": 0, "优惠总金额": line.price * line.qty - line.paid,
        "支付方式": "抖音支付" * o.is_paid, "收件人": "甲*", "收件人手机号": "1*********3", "买家留言": o.note, "订单提交时间": o.time,
        "订单完成时间": o.done_time, "支付完成时间": o.paid_time, "APP渠道": "抖音", "订单类型": "普通订单",
        "订单状态": "已关闭" if line.back else o.word("已完成|已发货|待发货|已关闭|待支付|已关闭|已完成|已发货"),
        "售后状态": "退款成功" if line.back else "售后待处理" if o.fate == "asked" else "-",
        "取消原因": "不想要了" * (o.fate == "cancelled"), "达人ID": 7700001 * (o.i % 5 == 0)}


def pinduoduo(o, line):
    return {
        "商品": "茶", "订单号": f"270105-0000000000{o.i:05}",
        "订单状态": o.word("已收货|已发货，待收货|待发货|已取消|待支付|未发货，退款成功||已发货，待收货"), "商品总价(元)": o.goods, "邮费(元)": 0,
        "店铺优惠折扣(元)": o.goods - o.paid, "多多支付立减金额(元)": 0, "用户实付金额(元)": o.paid, "商家实收金额(元)": o.paid,
        "商品数量(件)": line.qty, "确认收货时间": o.done_time, "商品id": 5001, "商家编码-规格维度": line.sku, "商家备注": o.note,
        "售后状态": "退款成功" if o.back else "售后处理中" if o.fate == "asked" else "无售后或售后取消", "订单成交时间": o.time}


def youzan(o, line):
    return None if line.k else {
        "订单号": f"E2027000000{o.i:05}", "订单类型": "普通订单", "订单状态": o.word("交易完成|已发货|待发货|交易关闭|待付款|交易关闭|交易完成|已发货"),
        "订单创建时间": o.time, "买家付款时间": o.paid_time, "交易成功时间": o.done_time, "付款方式": "微信支付" * o.is_paid,
        "商品金额合计": o.goods, "运费": 0, "店铺优惠合计": o.goods - o.paid, "应收订单金额": o.paid, "订单实付金额": o.paid * o.is_paid,
        "全部商品名称": "茶", "收货人/提货人": "甲", "买家备注": o.note, "买家昵称": f"昵称{o.i % 23}", "买家是否会员": "是",
        "买家手机号": o.phone(1), "订单退款状态": o.word("|||||全额退款成功|部分退款成功|全额退款中"), "订单已退款金额": o.back}


def weimob(o, line):
    return {
        "订单编号": f"1030000{o.i:05}", "下单时间": o.time, "支付时间": o.paid_time, "订单类型": "普通订单",
        "订单状态": o.word("已完成|已发货|待发货|已取消|待支付|已取消|已完成|已发货"), "客户编号": 8800000 + o.i % 23, "买家手机号": o.phone(2),
        "商品名称": "茶", "商品编码": line.sku, "商品单价": line.price, "商品数量": line.qty, "运费": 0, "订单实收金额": o.paid,
        "售后状态": "退款成功" if line.back else "退款中" if o.fate == "asked" else "",
        "退款金额": line.back or "", "配送方式": "商家配送", "买家留言": o.note}


def wechat_shop(o, line):
    return {
        "订单号": f"37400000000000{o.i:05}", "订单下单时间": o.time, "订单完成结算时间": o.done_time,
        "订单状态": o.word("已完成|已发货|待发货|已取消|待付款|已取消|已完成|已发货"), "收件人姓名": "甲*", "收件人手机": "139****0001",
        "买家备注": o.note, "商品总价": o.goods, "订单实际支付金额": o.paid, "订单实际收款金额": o.paid, "订单运费": 0, "支付时间": o.paid_time,
        "商品名称": "茶", "SKU编码(自定义)": line.sku, "商品价格(单件)": line.price, "商品实际价格(总共)": line.paid, "商品数量": line.qty,
        "商品售后": "退款完成" if line.back else "待商家处理" if o.fate == "asked" else "无", "商品已退款金额": line.back}


def shopify(o, line):
    own = {"Financial Status": o.word("paid|paid|paid|voided|pending|refunded|partially_refunded|paid"),
           "Paid at": o.paid_time, "Fulfillment Status": "fulfilled" if o.done_time else "unfulfilled",
           "Accepts Marketing": "no", "Currency": "CNY", "Subtotal": o.paid, "Shipping": 0, "Total": o.paid,
           "Discount Code": "WELCOME" * (o.goods > o.paid), "Discount Amount": o.goods - o.paid,
           "Cancelled at": o.time * (o.fate == "cancelled"), "Refunded Amount": o.back,
           "Outstanding Balance": o.paid * (o.fate == "unpaid"), "Risk Level": "Low", "Source": "web"}
    return {"Name": f"#{1001 + o.i}", "Email": f"wide{o.i % 23}@example.com", "Created at": o.time + " +0800",
            "Lineitem quantity": line.qty, "Lineitem name": "Tea", "Lineitem price": line.price,
            "Lineitem sku": line.sku,
            "Lineitem fulfillment status": "fulfilled" if o.done_time else "pending",
            **(dict.fromkeys(own, "") if line.k else own)}


def woocommerce(o, line):
    return {
        "Order Number": 9100 + o.i, "Order Date": o.time, "Email (Billing)": f"woo{o.i % 23}@example.com",
        "Order Status": o.word(
            "Completed|Processing|Processing|Cancelled|Pending payment|Refunded|Completed|Processing"),
        "Payment Method Title": "Card", "Cart Discount Amount": o.goods - o.paid, "Order Subtotal Amount": o.goods,
        "Order Shipping Amount": 0, "Order Refund Amount": o.back, "Order Total Amount": o.paid, "SKU": line.sku,
        "Item #": line.k + 1, "Item Name": "Tea", "Quantity (- Refund)": 0 if line.back else line.qty,
        "Item Cost": line.paid / line.qty, "Coupon Code": "welcome" * (o.goods > o.paid)}


SHOPS = (taobao_orders, taobao_items, jd, douyin, pinduoduo, youzan, weimob, wechat_shop, shopify, woocommerce)


def export(shop) -> tuple[str, list[str], int, int]:
    """The head, the rows, and the number and the money of the orders that count."""
    orders = [Order(i, 1 if shop is pinduoduo else 3) for i in range(65)]
    rows = [row for o in orders for line in o.lines if (row := shop(o, line))]
    counted = [o for o in orders if o.is_paid and o.fate != "refunded"]
    money = sum(o.paid - o.back * (shop is not jd) for o in counted)  # JD has its refunds in another file
    return ",".join(rows[0]), [",".join(f'"{cell}"' for cell in row.values()) for row in rows], len(counted), money
