"""Each deliberate difference between a release's frozen readings and today's."""
from typing import Any

# For each release, by SCHEMA/TABLE: the lines that today's guess has lost (-) and gained (+).
CORRECTED_GUESSES: dict[str, dict[str, list[str]]] = {"0.5": {
    # Its ended levels were imported for good.
    "programme/case-exports-members-valid-until.csv": ["- 有效期至: skip", "+ 有效期至: trait given_until"],
}}

# The saved mappings of 0.5 whose note on a skipped level now also offers to import it as a grant.
GRANT_OFFER = {
    "shipped/case-exports-members-unknown-levels.csv.yml": '"会员等级": "grant level"',
    "shipped/case-exports-members-valid-until.csv.yml": '"有效期至": "grant until", "会员等级": "grant level"',
    "shipped/layout-loyalty_members.csv.yml": '"Tier": "grant level"',
    "shipped/layout-member_workbook.xlsx.yml": '"会员等级": "grant level"',
    "shipped/shop-douyin members.csv.yml": '"会员等级": "grant level"',
    "shipped/shop-jd members.csv.yml": '"会员等级": "grant level"',
}

# These stops of 0.5 offered `stands` first, which counted an order that was undone.
STANDS_LAST = {
    "shipped/case-exports-keruyun.xlsx.yml": "已反结账",
    "shipped/case-exports-xiaohongshu.xlsx.yml": "售后完成",
}

# The rest is about the saved mappings of 0.4. All these files stop, then as now.
# The values whose stops now offer `stands` first.
STANDS_FIRST = {
    "shipped/case-exports-lightspeed.csv.yml": ["CLOSED"],
    "shipped/case-exports-meituan.xlsx.yml": ["部分退", "退菜"],
    "shipped/layout-duty_free_never_collected.csv.yml": ["旅客已提"],
    "shipped/layout-jeweller_buys_gold_back.csv.yml": ["饰品销售"],
    "shipped/layout-paypal_holds_beside_their_payments.csv.yml": ["Express Checkout Payment"],
    "shipped/layout-pet_groomer_bills_reopened.csv.yml": ["0"],
    "shipped/layout-unionpay_debits_name_their_sales.csv.yml": ["C"],
}
# The new first offer of the only stop.
NEW_OFFER = {
    "shipped/case-exports-mailchimp-unsub.csv.yml":
        'columns: {"UNSUB_TIME": "tag opted_out"}\nvalues: {"UNSUB_TIME": {"*": "yes"}}',
    "shipped/layout-channels_shop_in_cents.csv.yml":
        'columns: {"实付金额（单位：分）": "field amount"}\nscale: {"实付金额（单位：分）": "0.01"}',
}


def only(entries: list[Any], key: str, value: object) -> Any:
    found, = (entry for entry in entries if entry[key] == value)
    return found


def drop_line(entries: list[Any], line: int) -> None:
    entries[:] = [entry for entry in entries if entry["line"] != line]


def correct_wangdiantong(reading: dict[str, Any]) -> None:
    """Its footer and a cancelled order were refused, and no offer read its refunded line."""
    footer, cancelled = 21, 11
    found = reading["out"]["reconciliation"]
    for column in found["statuses"] + found["skipped"] + found["columns"]:
        drop_line(column.get("values", []), footer)
        drop_line(column.get("odd", []), footer)
        if column["column"] == "订单退款状态":
            only(column["values"], "line", cancelled)["reading"] = "void"
    for line in footer, cancelled:
        drop_line(found["stops"], line)
        drop_line(found["refusals"], line)
    found["totals"].update(cancelled={"rows": 2, "money": 294}, left_out={"rows": 1, "money": 0},
                           refused={"rows": 1, "money": 84}, footers=1)
    only(found["totals"]["columns"], "sum", 7846).update(sum=3923, sum_per_order=3923)
    only(found["columns"], "role", "line qty")["greatest"] = "3"
    only(found["skipped"], "column", "分摊后总价").update(greatest="1199", sum=3923)
    found["skipped"].remove(only(found["skipped"], "column", "客服备注"))  # only the footer fills it
    drop_line(reading["rows"], footer)
    found["groups"].insert(4, {"value": "KH2025001565", "rows": 2, "people": 1, "line": cancelled})
    row = only(reading["rows"], "line", cancelled)
    del row["column"]
    row.update(refused=False, ids=[{"id": "customer:KH2025001565"}], event="order", lines=1, time="2026-11-14T15:25:17",
               fields=[["amount", 259], ["channel", "接口抓取"], ["order_no", "JY2611000078"], ["shop", "天猫旗舰店"],
                       ["void", 1]])
    only(found["stops"], "value", "退款成功")["choices"][:-1] = [
        {"code": code, "yaml": f'values: {{"订单明细退款状态": {{"退款成功": "{code}", "无退款": "stands"}}}}'}
        for code in ("refunded", "stands")]


def correct(release: str, mapping: str, reading: dict[str, Any]) -> None:
    if release == "0.5" and mapping in GRANT_OFFER:
        note = reading["out"]["reconciliation"]["notes"][0]
        note["choices"].insert(0, {"code": "use_column", "yaml": f"columns: {{{GRANT_OFFER[mapping]}}}"})
    if release == "0.5" and mapping in STANDS_LAST:
        stop = only(reading["out"]["reconciliation"]["stops"], "value", STANDS_LAST[mapping])
        stop["choices"].sort(key=lambda choice: choice["code"] == "stands")
    if release != "0.4":
        return
    for value in STANDS_FIRST.get(mapping, []):
        stop = only(reading["out"]["reconciliation"]["stops"], "value", value)
        stop["choices"].sort(key=lambda choice: choice["code"] != "stands")
    if mapping in NEW_OFFER:
        stop, = reading["out"]["reconciliation"]["stops"]
        stop["choices"].insert(0, {"yaml": NEW_OFFER[mapping]})
    if mapping == "shipped/case-exports-wangdiantong.csv.yml":
        correct_wangdiantong(reading)
