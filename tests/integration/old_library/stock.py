"""A stock ZeroMQ client of a plain router. Needs Debian's Python.

    stock.py ROUTER refusals     prints them as three forms of request get them
    stock.py ROUTER rebalance    begins one, and prints its id
"""
import json
import sys

import zmq
from oneid.v1 import client_pb2 as pb, envelope_pb2 as env
from zeromq_client import ENVELOPE, now_ms

PATIENCE_MS = 120000
BEGIN_REBALANCE = bytes([1, pb.MAP_CHANGE_BEGIN, pb.NODE_TASK_REBALANCE, 0, 0, 0, 0])
socket = zmq.Context().socket(zmq.DEALER)
socket.rcvtimeo, socket.linger = PATIENCE_MS, 0
socket.connect(sys.argv[1])


def ask(clock, deadline_ms, **request):
    body = pb.RequestBatch(items=[pb.Request(deadline_ms=deadline_ms, **request)]).SerializeToString()
    socket.send(ENVELOPE.pack(b"O1", 1, env.MESSAGE_CLIENT_REQUEST, 0, 0, clock, 1, 1, len(body)) + body)
    response = pb.ResponseBatch.FromString(socket.recv()[ENVELOPE.size:]).items[0]
    assert response.code == env.ERR_OK, response
    return response


def answers(*form):
    counts = [shard.stats.refused_by for shard in ask(*form, type=pb.REQUEST_STATS).shards]
    return {"reasons": [line.reason for line in ask(*form, type=pb.REQUEST_REFUSED, limit=9).lines],
            "refused_by": list(map(sum, zip(*counts)))}


if sys.argv[2] == "rebalance":
    print(ask(now_ms(), PATIENCE_MS, type=pb.REQUEST_NODE_TASK, change=BEGIN_REBALANCE).task)
else:
    print(json.dumps({"clock": answers(now_ms(), PATIENCE_MS), "neither": answers(0, 0),
                      "as 0.1": answers(0, PATIENCE_MS)}))
