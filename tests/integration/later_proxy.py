"""Stands in front of a plain router, and turns its answers into those of a later release.

Each answer gets unknown fields at every level, unknown enum values, surplus items and unknown flags; the seed picks
them. A COUNT of FAILING or of FAILING_WHOLE gets an unknown error code. Needs Debian's Python.

Usage: later_proxy.py LISTEN ROUTER SEED
"""
import random
import sys

import zmq
from oneid.v1 import client_pb2 as pb, envelope_pb2 as env, status_pb2
from zeromq_client import ENVELOPE

FAILING, FAILING_WHOLE = b"tag(failing)", b"tag(failing_whole)"
VIEWS = {pb.ASPECT_PROFILE: pb.Profile, pb.ASPECT_GRAPH: pb.Graph, pb.ASPECT_UNLINK: pb.Graph,
         pb.ASPECT_FREE: pb.Graph, pb.ASPECT_ERASE: pb.Graph, pb.ASPECT_RECEIPT: pb.Receipt,
         pb.ASPECT_HISTORY: pb.HistoryPage}
rng = random.Random(sys.argv[3])


def varint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def unknown_fields():
    payloads = {0: varint(rng.getrandbits(64)), 1: rng.randbytes(8), 2: b"\3" + rng.randbytes(3), 5: rng.randbytes(4)}
    kinds = rng.choices(list(payloads), k=rng.randint(1, 3))
    return b"".join(varint(rng.choice([1000, 2047, 2048, 2 ** 29 - 1]) << 3 | k) + payloads[k] for k in kinds)


def unknown_value(enum):
    return rng.choice([max(enum.values()) + 1, 255, 256, 2 ** 31 - 1, -1])


def later_bytes(kind, packed):
    return packed and unknown_fields() + later(kind.FromString(packed)).SerializeToString()


def insert_unknown_value(values):
    value = pb.NamedValue(name=b"later", type=unknown_value(pb.ValueType), text=b"x")
    values.insert(rng.randint(0, len(values)), value)


def later_response(r):
    r.view = later_bytes(VIEWS[r.aspect], r.view) if r.aspect in VIEWS else r.view
    r.router = later_bytes(status_pb2.StatusRouter, r.router)
    if r.combos:
        r.combos.extend([7] * rng.randint(1, 9))
    if r.events:
        r.events += rng.randbytes(5)


def later(m):
    if isinstance(m, pb.Response):
        later_response(m)
    elif isinstance(m, (pb.NamedRefusal, pb.RefusedLine)):
        m.reason = unknown_value(pb.Refusal)
    elif isinstance(m, pb.Profile):
        insert_unknown_value(m.traits)
        insert_unknown_value(m.counters)
    elif isinstance(m, pb.ProfileEvent):
        insert_unknown_value(m.sums)
        insert_unknown_value(m.last_fields)
    elif isinstance(m, pb.HistoryItem):
        for values in (m.fields, m.counters, m.spends, *(line.fields for line in m.lines)):
            insert_unknown_value(values)
    elif isinstance(m, pb.Graph):
        m.stays, m.leaves = later_bytes(pb.Profile, m.stays), later_bytes(pb.Profile, m.leaves)
    elif isinstance(m, pb.ShardStats):
        m.refused_by.extend([1] * rng.randint(1, 40))
    elif isinstance(m, pb.NodeAnswer):
        m.status = later_bytes(status_pb2.StatusNode, m.status)
    elif isinstance(m, status_pb2.StatusReplica):
        m.marks.add(index=1, digest=1)
        m.members.add(node=9, role=unknown_value(status_pb2.StatusRole))
    for field, value in m.ListFields():
        if field.message_type:
            for part in value if field.label == field.LABEL_REPEATED else [value]:
                later(part)
    m.MergeFromString(unknown_fields())
    return m


def message(kind, request_id, items, body):
    return ENVELOPE.pack(b"O1", 1, kind, 0, rng.getrandbits(16), 0, request_id, items, len(body)) + body


def later_reply(request_id, batch):
    batch.items.insert(rng.randint(0, len(batch.items)), pb.Response(item=rng.choice([5000, 2 ** 32 - 1])))
    body = unknown_fields() + later(batch).SerializeToString()
    return message(env.MESSAGE_CLIENT_REPLY, request_id, len(batch.items), body)


def later_answers(answer):
    _, _, kind, _, _, _, request_id, _, _ = ENVELOPE.unpack_from(answer)
    if kind == env.MESSAGE_CLIENT_REPLY:
        answer = later_reply(request_id, pb.ResponseBatch.FromString(answer[ENVELOPE.size:]))
    return [message(rng.randint(100, 255), request_id, 1, rng.randbytes(9)), answer]


def own_answer(question):
    """None: the router answers."""
    request_id, text = ENVELOPE.unpack_from(question)[6], b"a later kind of trouble"
    if FAILING_WHOLE in question:
        return message(env.MESSAGE_ERROR, request_id, 0, rng.randint(1000, 65535).to_bytes(2, "little") + text)
    if FAILING in question:
        failure = pb.Response(code=unknown_value(env.ErrorCode), text=text)
        return later_reply(request_id, pb.ResponseBatch(items=[failure]))
    return None


def main(listen, router):
    context, poller = zmq.Context(), zmq.Poller()
    front, backs, clients = context.socket(zmq.ROUTER), {}, {}
    front.sndhwm = 0
    front.bind(listen)
    poller.register(front, zmq.POLLIN)
    while True:
        for socket, _ in poller.poll():
            if socket is not front:
                for answer in later_answers(socket.recv()):
                    front.send_multipart([clients[socket], answer])
                continue
            client, question = front.recv_multipart()
            if client not in backs:
                back = backs[client] = context.socket(zmq.DEALER)
                clients[back] = client
                back.connect(router)
                poller.register(back, zmq.POLLIN)
            if answer := own_answer(question):
                front.send_multipart([client, answer])
            else:
                backs[client].send(question)


if __name__ == "__main__":
    main(*sys.argv[1:3])
