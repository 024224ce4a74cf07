"""Sends one customer's story through a Python SDK, as Send.java does: send.py MODE URL KEY USER"""
import datetime
import sys
import time
from decimal import Decimal

import sensorsanalytics as sa
from segment.analytics import Client

ORDER = 2026111112345678901
YESTERDAY = datetime.datetime.now() - datetime.timedelta(days=1)
TRAITS = {"name": "小米😀", "birthday": datetime.datetime(1993, 5, 1), "interests": ["tea"], "guide": "g1"}


def segment(url, key, user, gzip):
    errors = []
    sdk = Client(key, host=url, gzip=gzip, on_error=lambda error, _: errors.append(error))
    sdk.track(anonymous_id=f"visit-{user}", event="Product Viewed", timestamp=YESTERDAY.astimezone())
    sdk.alias(f"visit-{user}", user)
    sdk.identify(user, {**TRAITS, "email": f"{user}@shop.example"})
    for i in reversed(range(10)):
        sdk.identify(user, {"address": {"city": f"c{i}"}})
        sdk.track(user, "Product Viewed")
    sdk.identify(user, {"guide": None, "interests": ["tea", "go"]})
    sdk.track(user, "Order Completed", {"order_id": ORDER, "total": Decimal("12345678.90"), "currency": "CNY",
                                        "products": [{"sku": "007", "price": Decimal("4115226.30"), "quantity": 3}]})
    sdk.track(user, "Order Refunded", {"order_id": ORDER, "total": Decimal("0.07")})
    sdk.track(user, "Order Completed", {"order_id": "B", "total": 5})
    sdk.track(user, "Order Cancelled", {"order_id": "B"})
    sdk.shutdown()
    if errors:
        raise errors[0]


def sensors(consumer, user):
    sdk, identity = sa.SensorsAnalytics(consumer), sa.SensorsAnalyticsIdentity
    email = identity(identity.EMAIL, f"{user}@shop.example")
    sdk.track(f"visit-{user}", "ViewProduct", {"$time": YESTERDAY})
    sdk.track_signup(user, f"visit-{user}")
    sdk.bind(identity(identity.LOGIN_ID, user), email)
    sdk.profile_set(user, TRAITS, True)
    for i in reversed(range(10)):
        sdk.profile_set(user, {"city": f"c{i}"}, True)
        sdk.track_by_id("ViewProduct", {}, email)
        sdk.profile_increment(user, {"points": 3_000_000_000}, True)
    sdk.profile_unset(user, ["guide"], True)
    sdk.profile_append(user, {"interests": ["go"]}, True)
    sdk.track(user, "PayOrder", {"order_id": ORDER, "order_amount": 12345678.90}, True)
    sdk.track(user, "PayOrderDetail", {"order_id": ORDER, "commodity_id": "007", "commodity_quantity": 3,
                                       "present_price": 4115226.30}, True)
    sdk.track(user, "RefundOrder", {"order_id": ORDER, "refund_amount": 0.07}, True)
    sdk.track(user, "PayOrder", {"order_id": "B", "order_amount": 5}, True)
    sdk.track(user, "CancelOrder", {"order_id": "B"}, True)
    while True:
        try:
            return sdk.flush()
        except sa.SensorsAnalyticsNetworkException:  # it has kept the batch
            time.sleep(0.5)


def main(mode, url, key, user):
    address = f"{url}/sa?project=default&token={key}"
    consumers = {"batch": lambda: sa.BatchConsumer(address), "single": lambda: sa.DefaultConsumer(address),
                 "debug": lambda: sa.DebugConsumer(address, True), "dry": lambda: sa.DebugConsumer(address, False)}
    if mode.startswith("segment"):
        segment(url, key, user, gzip=mode == "segment-gzip")
    else:
        sensors(consumers[mode](), user)


if __name__ == "__main__":
    main(*sys.argv[1:])
