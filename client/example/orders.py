"""Books orders from lines "ORDER_ID PHONE AMOUNT", and prints each buyer's totals.

Usage: orders.py ROUTER... [ROUTER_KEY...]
"""
import os
import sys

import oneid

key, args = os.environ.get("ONEID_KEY"), sys.argv[1:]
n = len(args) // 2 if key else len(args)
sys.stdin.reconfigure(errors="surrogateescape")  # invalid UTF-8 fails only its own line
status = 0

with oneid.Client(args[:n], key_file=key, server_keys=args[n:],
                  trust_file=os.environ.get("ONEID_TRUST"), deadline_ms=60_000) as client:
    for number, line in enumerate(sys.stdin, 1):
        try:
            order, phone, amount = line.split()
            # The order's id makes it count once, even if the whole input is sent again.
            client.ingest(order, {"phone": phone}, counters={"points": int(float(amount))},
                          name="order", fields={"amount": float(amount)})
        except (ValueError, OverflowError, oneid.Error) as error:
            print(f"line {number} failed:", getattr(error, "code", "malformed"), file=sys.stderr)
            status = 1
            continue
        buyer = client.get("phone", phone)
        print(phone, "orders:", buyer["metrics"]["order"]["count"],
              "points:", buyer["counters"].get("points", 0), flush=True)
    print("repeat buyers:", client.count("count(order, 30d) >= 2"))
sys.exit(status)
