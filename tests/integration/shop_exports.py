"""The layouts of shops' exports, with invented rows, and what they must give in the shipped schema.

The names of the columns are those of real exports. Long lists are shortened by columns that nothing could take for
a person, a time, an amount or a state. Only the marketplaces' members have names that are made up.
"""
import csv
import dataclasses
import io
import time

DAY = time.strftime("%Y-%m-%d", time.gmtime(time.time() - 3 * 86400))
T = f"{DAY} 10:00:00"


@dataclasses.dataclass
class Export:
    """`columns` has a line for each column: `name = cell|cell|cell -> role`, or only names with commas between them.

    A single cell stands in all rows. Columns without a role must be skipped.
    """

    columns: str
    orders: dict[str, tuple[int, float]] = dataclasses.field(default_factory=dict)  # count and sum, by identity
    stops: str = ""  # a part of the reason why nothing is imported
    settle: str = ""  # a line that its stop must offer, and with which it then comes in
    more: str = ""  # a line of the mapping below its columns

    def parts(self) -> list[tuple[str, list[str], str]]:
        parts: list[tuple[str, list[str], str]] = []
        for line in self.columns.strip().splitlines():
            line, _, role = line.strip().partition(" -> ")
            names, has_cells, cells = line.partition(" =")
            parts += [(name, cells.strip().split("|"), role) for name in ([names] if has_cells else names.split(","))]
        return parts

    def text(self) -> str:
        parts = self.parts()
        out = io.StringIO()
        writer = csv.writer(out, lineterminator="\n")
        writer.writerow(name for name, _, _ in parts)
        for i in range(max(len(cells) for _, cells, _ in parts)):
            writer.writerow(cells[i] if len(cells) > 1 else cells[0] for _, cells, _ in parts)
        return out.getvalue()

    def roles(self) -> dict[str, str]:
        return {name: role for name, _, role in self.parts() if role}


REFUNDED = "void 退款成功;已退款;全额退款;已全额退款;同意退款，退款成功;refunded;"

EXPORTS = {
    "taobao": Export(f"""
        订单编号 = ="23456789000001"|="23456789000002"|="23456789000003"|="23456789000004" -> field order_no
        买家会员名 = 爱喝茶|爱喝茶|tb8802|tb8802 -> id tmall
        买家支付宝账号 = 13900270009|13900270009|13900270008|13900270008
        买家应付货款 = 50.00
        买家应付邮费 = 10.00
        买家支付积分 = 0
        总金额 = 60.00
        返点积分 = 5
        买家实际支付金额 = 59.90|40.00|0.00|0.00 -> field amount
        买家实际支付积分 = 0
        订单状态 = 交易成功|卖家已发货，等待买家确认|交易关闭|等待买家付款 -> void
        收货人姓名 = 甲|乙|丙|丙
        收货地址 = 某路1号
        联系电话 = null
        联系手机 = '13900270001|'13900270002|'13900270003|'13900270003
        订单创建时间 = {T} -> time
        订单付款时间 = {T}|{T}|| -> paid_time
        宝贝标题 = 茶
        宝贝种类 = 1
        物流单号 = No:7001
        宝贝总数量 = 2
        店铺Id = 1001 -> field shop
        买家留言,运送方式,物流公司,订单备注
        店铺名称 = -> name_of field shop
        订单关闭原因,卖家服务费,发票抬头,是否手机订单,修改后的sku
        """, {"tmall:爱喝茶": (2, 99.9), "tmall:tb8802": (0, 0)}),
    "jd": Export(f"""
        订单号 = 281000000001|281000000001|281000000002|281000000003 -> field order_no
        商品ID = 100001|100002|100001|100001 -> line sku
        商品名称 = 茶 -> name_of line sku
        订购数量 = 1|2|1|1 -> line qty
        支付方式 = 在线支付
        下单时间 = {T} -> time
        京东价 = 100.00|25.00|100.00|100.00 -> line price
        订单金额 = 150.00|150.00|100.00|100.00
        结算金额 = 140.00|140.00|100.00|100.00 -> field amount
        余额支付 = 0.00
        应付金额 = 140.00|140.00|100.00|100.00
        订单状态 = 完成|完成|(删除)锁定|等待付款确认 -> void
        订单类型 = 销售订单
        下单帐号 = jd_5a1|jd_5a1|jd_5a1|jd_5a2 -> id customer
        客户姓名 = 甲|甲|乙|丙
        客户地址 = 某路1号
        联系电话 = 13900280001|13900280001|13900280002|13900280003
        订单备注
        """, {"customer:jd_5a1": (1, 140)}),
    "douyin": Export(f"""
        主订单编号 = 6917000000000000001|6917000000000000001|6917000000000000003|6917000000000000004 -> field order_no
        子订单编号 = 6917000000000000001|6917000000000000002|6917000000000000003|6917000000000000004
        选购商品 = 茶 -> name_of line sku
        商品数量 = 1 -> line qty
        商品ID = 3600001|3600002|3600001|3600001
        商家编码 = T1|T2|T1|T1 -> line sku
        商品单价 = 29.90 -> line price
        订单应付金额 = 28.90 -> line amount
        优惠总金额 = 1.00
        收件人 = 甲*
        收件人手机号 = 1*********3
        市 = 深圳市
        订单提交时间 = {T} -> time
        支付完成时间 = {T}|{T}|{T}| -> paid_time
        订单状态 = 已完成|已完成|已完成|已关闭 -> void
        售后状态 = -|售后关闭|同意退款，退款成功|- -> {REFUNDED}
        达人ID = 77001
        买家openid = _000a1 -> id douyin
        运费,支付方式,省,区,发货时间,订单完成时间,取消原因,APP渠道,流量来源,订单类型,达人昵称,商家备注
        """, {"douyin:_000a1": (1, 57.8)}),
    "douyin without its buyer": Export(f"""
        主订单编号 = 6917000000000000001|6917000000000000002 -> field order_no
        订单应付金额 = 28.90 -> field amount
        收件人手机号 = 13900290001|1*********3
        订单提交时间 = {T} -> time
        """, more="count as those of walk-ins"),
    "youzan orders": Export(f"""
        订单号 = E2001|E2002|E2003 -> field order_no
        销售渠道 = 网店 -> field channel
        订单状态 = 交易完成|交易完成|交易关闭 -> void
        订单创建时间 = {T} -> time
        买家付款时间 = {T}|{T}| -> paid_time
        交易成功时间 = {T}|{T}|
        支付流水号 = 4200001|4200002|
        商品金额合计 = 110.00
        店铺优惠合计 = 10.00
        应收订单金额 = 100.00
        订单实付金额 = 1,299|95|0 -> field amount
        订单实收金额 = 94.00
        订单抵用积分数 = 50
        收货人城市 = 北京
        收货人/提货人 = 甲
        收货人手机号/提货人手机号 = 13900300008|13900300009|13900300007
        买家昵称 = 小鱼
        买家是否会员 = 是
        买家手机号 = 13900300001 -> id phone
        订单退款状态 = |退款成功|
        订单已退款金额 = 0.00|5.00|0.00 -> refunded
        分销员手机号 = 13900300004|13900300005|13900300006
        分销员,外部订单号,归属店铺,订单类型,订单来源,付款方式,运费,全部商品名称,收银员,挂账手机号,订单风险标签,分销员
        """, {"phone:13900300001": (2, 1389)}),
    "youzan customers": Export(f"""
        客户姓名 = 甲|乙 -> trait name
        客户昵称 = 小鱼|小虾
        客户手机号 = 13900310001|13900310002 -> id phone
        客户生日 = 1990-01-01| -> trait birth
        客户性别 = 女|男 -> trait gender
        标签 = 生日蛋糕| -> tags
        是否会员 = 是|否
        成长值 = 12|1 -> balance growth
        客户积分 = 1,200|0 -> balance points
        客户储值余额 = 10.00
        消费次数 = 2
        消费金额 = 300.00
        累计退款金额 = 0.00
        笔单价 = 150.00
        上次消费时间 = {T}
        成为客户时间 = {T}
        免费等级 = -> grant level
        权益卡,分销员,导购员,来源渠道,来源方式,成为会员时间,成为会员店铺,最近浏览时间,微信地域
        """, {"phone:13900310001": (0, 0)}),
    "shopify orders": Export(f"""
        Name = EU1001|EU1001|EU1002|EU1003|EU1004|EU1005 -> field order_no
        Email = ada@example.com -> id email
        Financial Status = paid||refunded|paid|pending|partially_refunded -> void
        Paid at = {T} +0100||{T} +0100|{T} +0100||{T} +0100 -> paid_time
        Fulfillment Status = fulfilled
        Accepts Marketing = yes
        Currency = CNY||CNY|CNY|CNY|CNY -> currency
        Subtotal = 58.00||8.00|8.00|8.00|8.00
        Shipping = 2.00||2.00|2.00|2.00|2.00
        Total = 60.00||10.00|10.00|10.00|10.00 -> field amount
        Discount Amount = 0.00
        Created at = {T} +0100 -> time
        Lineitem quantity = 2|1|1|1|1|1 -> line qty
        Lineitem name = Tee|Zine|Zine|Zine|Zine|Zine -> name_of line sku
        Lineitem price = 25.00|8.00|8.00|8.00|8.00|8.00 -> line price
        Lineitem compare at price = 30.00
        Lineitem sku = T1|Z1|Z1|Z1|Z1|Z1 -> line sku
        Lineitem fulfillment status = pending
        Billing Name = Ada L
        Billing City = London
        Billing Phone = +447400123456 -> id phone
        Shipping Name = Bo M
        Shipping Phone = +447400123457
        Cancelled at = |||{T} +0100|| -> void *
        Refunded Amount = 0.00||10.00|0.00|0.00|1.00 -> refunded
        Id = 5001||5002|5003|5004|5005
        Tags = gift
        Source = web -> source
        Phone = -> id phone
        Taxes,Discount Code,Shipping Method,Shipping City,Notes,Payment Method,Vendor,Receipt Number
        """, {"email:ada@example.com": (2, 69)}),
    "shopify customers": Export("""
        Customer ID = '8101|'8102 -> id customer
        First Name = Mei|Li
        Last Name = Hu|Wu
        Email = mei@example.com|li@example.com -> id email
        Accepts Email Marketing = yes|no -> consent marketing.email
        Default Address City = Utrecht|Leiden -> trait city
        Default Address Phone = '+31612345671|'+31612345672
        Phone = '+31612345678| -> id phone
        Accepts SMS Marketing = no -> consent marketing.sms
        Total Spent = 79.80
        Total Orders = 2
        Tags = vip, new| -> tags
        Default Address Company,Default Address Zip,Note,Tax Exempt
        """, {"email:mei@example.com": (0, 0)}),
    "woocommerce items": Export(f"""
        Order Number = 71|71|72|73|74 -> field order_no
        Order Status = Completed|Completed|Cancelled|Pending payment|Processing -> void
        Order Date = {DAY} 10:00 -> time
        First Name (Billing) = Cy
        City (Billing) = Gent
        Email (Billing) = cy@example.com -> id email
        Phone (Billing) = +32470123456 -> id phone
        City (Shipping) = Brugge
        Cart Discount Amount = 0
        Order Subtotal Amount = 30|30|10|10|10
        Order Shipping Amount = 5
        Order Refund Amount = 10|10|0|0|0 -> refunded
        Order Total Amount = 35|35|15|15|15 -> field amount
        Order Total Tax Amount = 0
        SKU = A|B|A|A|A -> line sku
        Item # = 1|2|1|1|1
        Item Name = Soap -> name_of line sku
        Quantity (- Refund) = 1|2|1|1|1 -> line qty
        Item Cost = 10 -> line price
        Customer Note,Payment Method Title,Shipping Method Title,Coupon Code,Discount Amount
        """, {"email:cy@example.com": (2, 40)}),
    "woocommerce orders": Export(f"""
        order_id = 9001|9002|9003 -> field order_no
        order_number = 9001|9002|9003
        order_date = {T} -> time
        paid_date = {T}||{T} -> paid_time
        status = wc-completed|wc-on-hold|wc-refunded -> void
        shipping_total = 5.00
        discount_total = 0
        order_total = 55.00 -> field amount
        order_subtotal = 50.00
        order_currency = CNY -> currency
        transaction_id = ch_000001||ch_000003
        customer_id = 17|0|17 -> id customer
        customer_user = 17|0|17
        customer_email = di@example.com||di@example.com -> id email
        billing_email = di@example.com|ed@example.com|di@example.com -> id email
        shipping_phone = +32470123457
        billing_city = Gent
        tax_total,payment_method,customer_ip_address,customer_user_agent,customer_note,line_item_1,line_item_2
        """, {"email:di@example.com": (1, 55)}),
    "mailchimp": Export(f"""
        Email Address = fay@example.com|gil@example.com -> id email
        First Name = Fay|Gil
        Phone Number = -> id phone
        Birthday = 05/21| -> trait birth
        MEMBER_RATING = 2
        OPTIN_TIME = {T}
        OPTIN_IP = 192.0.2.1
        CONFIRM_TIME = {T}
        LAST_CHANGED = {T}
        LEID = 123456781|123456782
        EUID = 0a1b2c3d4e|0a1b2c3d4f
        TAGS = "Customer","VIP"| -> tags
        Last Name,Address,CONFIRM_IP,LATITUDE,LONGITUDE,GMTOFF,TIMEZONE,CC,REGION,NOTES
        """, {"email:fay@example.com": (0, 0)}),
    "pinduoduo": Export(f"""
        商品 = 茶
        订单号 = 261201-000000000000001|261201-000000000000002 -> field order_no
        订单状态 = 已收货|已发货，退款成功 -> void
        商品总价(元) = 30.00 -> line amount
        用户实付金额(元) = 25.00 -> field amount
        商家实收金额(元) = 28.00
        商品数量(件) = 2 -> line qty
        支付时间 = {T} -> paid_time
        商品id = 5001
        商家编码-规格维度 = T1-S -> line sku
        商家编码-商品维度 = T1
        商品一级类目 = 食品 -> line category
        商品二级类目 = 茶叶
        售后状态 = 无售后或售后取消|退款成功 -> {REFUNDED}
        订单成交时间 = {T} -> time
        市 = 杭州
        配送员手机号 = 13900320001|13900320002
        用户购买手机号 = -> id phone
        充值号码 = 13900320003|13900320004
        多多支付立减金额(元),邮费(元),发货时间,确认收货时间,样式ID,消费者资料,团ID,快递单号,支付ID,订单来源
        """, more="count as those of walk-ins"),
    "kuaishou": Export(f"""
        订单号 = 2600000000000001|2600000000000002 -> field order_no
        订单创建时间 = {T} -> time
        订单支付时间 = {T}| -> paid_time
        订单状态 = 交易成功|交易关闭 -> void
        实付款 = ¥39.90 -> field amount
        成交数量 = 1 -> line qty
        账号类型 = 快手号
        售后状态 = | -> {REFUNDED}
        商品ID = 2001
        SKU编码 = T1 -> line sku
        商品单价 = ¥49.90 -> line price
        渠道 = 分销 -> source
        CPS达人ID = 13900330001|13900330002
        收货人姓名 = 甲|乙
        收货人电话 = 13900330003|13900330004
        收货地址-市 = 杭州
        实名姓名 = 甲|乙
        赠品订单号,活动订单编号,预售定金支付时间,快递费,账号明细
        商品名称 = -> name_of line sku
        CPS达人昵称,团长ID,快赚客ID,快递单号
        """, more="count as those of walk-ins"),
    "loyverse items": Export(f"""
        Date = {T} -> time
        Receipt number = 1-1001|1-1001|1-1002|1-1003|1-1004|1-1005 -> field order_no
        Receipt type = Sale
        Category = Bakery -> line category
        SKU = 10001|10002|10001|10001|10001|10001 -> line sku
        Item = Bun -> name_of line sku
        Quantity = 2 -> line qty
        Gross sales = 7.00|9.00|7.00|7.00|7.00|7.00
        Net sales = 6.00|8.00|6.00|6.00|6.00|6.00 -> line amount
        Cashier name = Ana
        Customer name = Ha N|Ha N|Ha N|Io P|Io P|Io P -> trait name
        Customer contacts = {"ha@example.com|" * 3}{"io@example.com|" * 2}io@example.com -> id email
        Status = Closed|Closed|Cancelled|Closed|Closed|Closed -> void
        Variant,Discounts,Cost of goods,Gross profit,Taxes,POS,Store,Comment
        """, {"email:ha@example.com": (1, 14), "email:io@example.com": (3, 18)},
        more='Status: {Closed: stands, "*": known}'),
    "square items": Export(f"""
        Date = {DAY}
        Time = 10:15:00
        Category = Nails -> line category
        Item = Gel -> name_of line sku
        Qty = 1 -> line qty
        SKU = G1|G2|G1 -> line sku
        Gross Sales = 45.00|20.00|45.00
        Net Sales = 40.00|20.00|45.00 -> line amount
        Transaction ID = aB3dE6gH1|aB3dE6gH1|aB3dE6gH2 -> field order_no
        Payment ID = pay00001|pay00001|pay00002
        Device Name = iPad
        Event Type = Payment
        Customer ID = SQ7K1 -> id customer
        Customer Name = Jo Q -> trait name
        Count = 1
        Time Zone,Price Point Name,Discounts,Tax,Notes,Location,Customer Reference ID,Unit,Employee
        """, {"customer:SQ7K1": (2, 105)}, more="{of: [Date, Time], as: time}"),
    "square transactions": Export(f"""
        Date = {DAY}
        Time = 10:15:00
        Gross Sales = 95.00
        Net Sales = 90.00
        Total Collected = 97.43 -> field amount
        Source = Point of Sale -> source
        Card = 97.43
        Net Total = 95.10
        Transaction ID = cD3dE6gH1|cD3dE6gH2 -> field order_no
        Staff ID = S1
        Event Type = Payment
        Customer ID = SQ7K2 -> id customer
        Customer Name = Ka R -> trait name
        Deposit Date = {DAY}
        Transaction Status = Complete|Voided -> void
        Time Zone,Tax,Tip,Partial Refunds,Cash,Fees,Payment ID,PAN Suffix,Staff Name,Order Reference ID
        """, {"customer:SQ7K2": (1, 97.43)}, more="{of: [Date, Time], as: time}"),
    "etsy": Export(f"""
        Sale Date = {DAY} -> time
        Order ID = 3935000001|3935000002 -> field order_no
        Buyer User ID = knitfan -> id customer
        Full Name = Lu S|Mo T
        Number of Items = 2
        Date Shipped = {DAY}
        Ship City = Austin
        Currency = CNY -> currency
        Order Value = 9.00
        Shipping = 2.90
        Order Total = 11.90 -> field amount
        Status = Paid -> void
        Order Net = 11.00
        Adjusted Order Total = 0.00
        Buyer = Lu S
        First Name,Last Name,Payment Method,Street 1,Coupon Code,Discount Amount,Sales Tax,Order Type
        """, {"customer:knitfan": (2, 23.8)}),
    "amazon": Export(f"""
        order-id = 111-2222222-0000001|111-2222222-0000001|111-2222222-0000002 -> field order_no
        order-item-id = 60000000000001|60000000000002|60000000000003
        purchase-date = {DAY}T02:00:00+00:00 -> time
        payments-date = {DAY}T02:00:00+00:00
        buyer-email = x7k@marketplace.example.com -> id email
        buyer-name = Ni U -> trait name
        buyer-phone-number = +12125550123 -> id phone
        sku = A|B|A -> line sku
        product-name = Pen -> name_of line sku
        quantity-purchased = 2|1|1 -> line qty
        currency = CNY -> currency
        item-price = 20.00|5.00|10.00 -> line amount
        shipping-price = 0.00
        recipient-name = Ol V
        ship-city = Austin
        ship-phone-number = +12125550124
        item-tax,shipping-tax,ship-address-1,delivery-start-date
        """, {"email:x7k@marketplace.example.com": (2, 35)}),
    "tmall members": Export(f"""
        买家昵称 = 爱喝咖啡|tb8811 -> id tmall
        ouid = AAEx1kQzAAbc01|AAEx1kQzAAbc02 -> id tmall
        混淆手机号 = 0cc175b9c0f1b6a831c399e269772661|92eb5ffee6ae2fec3ad71c777531578f
        会员等级 = 普通会员 -> grant level
        入会时间 = {T}
        交易总额 = 300.00
        交易笔数 = 2
        上次交易时间 = {T}
        积分 = 30|0 -> balance points
        """, {"tmall:爱喝咖啡": (0, 0), "tmall:AAEx1kQzAAbc02": (0, 0)}),
    "tmall members with masks": Export(f"""
        客户昵称 = t**1|爱**
        OUID = AAEx1kQzAAbc03|AAEx1kQzAAbc04 -> id tmall
        手机号 = 139****0001|139****0002
        性别 = 女|男 -> trait gender
        入会时间 = {T}
        """, {"tmall:AAEx1kQzAAbc03": (0, 0)}),
    "members with only a nickname": Export(f"""
        客户昵称 = 小鱼|小虾
        会员等级 = 普通会员 -> grant level
        入会时间 = {T}
        """, stops="no column is an identity"),
    "jd members": Export(f"""
        用户PIN = jd_5a1|jd_5a9 -> id customer
        手机号 = 13900350001|13900350002 -> id phone
        会员等级 = 一星会员 -> grant level
        开卡时间 = {T}
        订单金额 = 140.00
        最近下单时间 = {T}
        会员积分 = 14|0 -> balance points
        """, {"phone:13900350001": (1, 140)}, settle='values: {"会员等级": {"一星会员": "none"}}'),
    "douyin members": Export(f"""
        用户昵称 = 小*|大*
        用户openid = _000a1|_000a9 -> id douyin
        抖店名称 = 茶店
        手机号 = 13900360001|13900360002 -> id phone
        会员等级 = V1 -> grant level
        入会时间 = {T}
        """, {"phone:13900360001": (1, 57.8)}, settle='values: {"会员等级": {"V1": "none"}}'),
    "a till's members": Export(f"""
        会员ID = 7001|7002 -> id member
        会员卡号 = 00101|00102
        会员姓名 = 甲|乙 -> trait name
        联系电话 = 13900340001|13900340002 -> id phone
        会员状态 = 正常在用
        当前余额 = 20.00
        当前积分 = 35|0 -> balance points
        创建日期 = {T}
        身份证号 = 110101199001010011|110101199001010022
        Email = -> id email
        操作日期 = {T}
        拼音简码,会员类型,门店,联系地址,备注
        """, {"member:7001": (0, 0)}),
}
