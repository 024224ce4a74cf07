/* An in-memory cluster file whose events have lines. `visit` and `count` have the awkward names. */
#ifndef TESTS_LINES_YAML_H
#define TESTS_LINES_YAML_H

static const char LINES_YAML[] =
    "cluster: lines-test\n"
    "data: ./data\n"
    "shards: 1\n"
    "replicas: 1\n"
    "security: none\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "timezone: Asia/Shanghai\n"
    "identities: [{name: member, limit: 1}]\n"
    "traits: [{name: points, type: counter}]\n"
    "events:\n"
    "  order: {key: order_no, fields: {order_no: text, amount: number},\n"
    "          lines: {sku: enum, category: enum, qty: number, amount: number, note: text},\n"
    "          metrics: [count, sum(amount)], keep_days: 400}\n"
    "  visit: {fields: {line: enum}, metrics: [count], keep_days: 90}\n"
    "  count: {fields: {line: number}, lines: {line: number}, metrics: [sum(line)],\n"
    "          keep_days: 30}\n";

#endif
