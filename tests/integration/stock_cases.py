"""What stock ZeroMQ clients get from a router. test_zeromq.py runs this with Debian's Python.

Usage: stock_cases.py ENDPOINT KEY_FILE ROUTER_PUB_FILE CLASS
"""
import struct
import sys
import unittest

import zmq
from oneid.v1 import client_pb2 as pb, envelope_pb2 as env, status_pb2
from zeromq_client import ENVELOPE, Client, Error, connect, now_ms

ENDPOINT, *KEYS = sys.argv[1:4]
PATIENCE_MS = 120000
PING = pb.Request(type=pb.REQUEST_PING)


def message(request_id, *requests, items=None):
    body = pb.RequestBatch(items=requests).SerializeToString()
    return ENVELOPE.pack(b"O1", 1, env.MESSAGE_CLIENT_REQUEST, 0, 0, 0, request_id, items or len(requests),
                         len(body)) + body


def member(name):
    return pb.NamedIdentity(ns=b"member", value=name.encode())


class Case(unittest.TestCase):
    def setUp(self):
        self.client = Client(ENDPOINT, *KEYS)
        self.addCleanup(self.client.socket.close)
        self.name = self.id()
        self.ts = now_ms() - 10000

    def ingest(self, ids=(), **parts):
        self.ts += 1
        event = pb.Event(message_id=f"m-{self.ts}".encode(), ts=self.ts, ids=[member(self.name), *ids], **parts)
        return self.client.ask(pb.Request(type=pb.REQUEST_INGEST, event=event))

    def view(self, aspect=pb.ASPECT_PROFILE):
        request = pb.Request(type=pb.REQUEST_PROFILE, ns=b"member", value=self.name.encode(), aspect=aspect)
        return self.client.ask(request).view

    def traits(self):
        return {v.name: v.text for v in pb.Profile.FromString(self.view()).traits}


class Framing(Case):
    def connect(self, kind):
        socket = self.enterContext(connect(kind, ENDPOINT, *KEYS))
        socket.rcvtimeo = PATIENCE_MS
        return socket

    def test_req(self):
        socket = self.connect(zmq.REQ)
        for request_id in range(1, 20):
            socket.send(message(request_id, PING))
            answer = socket.recv()
            self.assertEqual(ENVELOPE.unpack_from(answer)[6], request_id)
            self.assertEqual([r.code for r in pb.ResponseBatch.FromString(answer[32:]).items], [env.ERR_OK])

    def test_a_dealer_gets_the_delimiter_only_if_it_sends_one(self):
        socket = self.connect(zmq.DEALER)
        for front in ([b""], [], [b""]):
            socket.send_multipart([*front, message(1, PING)])
            *frames, answer = socket.recv_multipart()
            self.assertEqual((frames, answer[3]), (front, env.MESSAGE_CLIENT_REPLY))

    def test_all_answers_to_a_batch_have_the_delimiter(self):
        socket = self.connect(zmq.DEALER)
        socket.send_multipart([b"", message(1, pb.Request(type=pb.REQUEST_COUNT), *[PING] * 99)])
        items = []
        while len(items) < 100:
            delimiter, answer = socket.recv_multipart()
            self.assertEqual(delimiter, b"")
            items += [r.item for r in pb.ResponseBatch.FromString(answer[32:]).items]
        self.assertEqual(sorted(items), list(range(100)))

    def test_an_error_message_reaches_a_req_socket(self):
        socket = self.connect(zmq.REQ)
        socket.send(message(7, PING, items=2))
        answer = socket.recv()
        self.assertEqual((answer[3], answer[32:34]), (env.MESSAGE_ERROR, struct.pack("<H", env.ERR_MALFORMED)))


class Slips(Case):
    def test_a_value_without_its_type_or_in_the_wrong_field_changes_nothing(self):
        self.ingest(traits=[pb.NamedValue(name=b"city", type=pb.VALUE_TEXT, text=b"Wuhan")])
        before = self.view()
        for part, value, words in [
                ("traits", dict(name=b"city", text=b"Xian"), r"traits\[0\] has a value but no type"),
                ("traits", dict(name=b"city", type=9, text=b"Xian"), "unknown type"),
                ("traits", dict(name=b"city", type=pb.VALUE_INTEGER, text=b"Xian"), "field of another type"),
                ("counters", dict(name=b"points", type=pb.VALUE_INTEGER, real=5), "field of another type"),
                ("spends", dict(name=b"points", type=pb.VALUE_REAL, integer=5), "field of another type")]:
            with self.subTest(value), self.assertRaisesRegex(Error, words) as caught:
                self.ingest(tags_add=[b"half"], **{part: [pb.NamedValue(**value)]})
            self.assertEqual(caught.exception.code, env.ERR_INVALID)
            self.assertNotIn("Xian", str(caught.exception))
        self.assertEqual(self.view(), before)

    def test_a_name_alone_removes_the_trait(self):
        self.ingest(traits=[pb.NamedValue(name=b"city", type=pb.VALUE_TEXT, text=b"Wuhan")])
        self.assertEqual(self.traits(), {b"city": b"Wuhan"})
        self.ingest(traits=[pb.NamedValue(name=b"city")])
        self.assertEqual(self.traits(), {})

    def test_a_bookmark_with_its_value_in_the_wrong_field_is_refused(self):
        with self.assertRaisesRegex(Error, "put it in `change`"):
            self.client.ask(pb.Request(type=pb.REQUEST_BOOKMARK_SET, name=b"b", value=b"cursor"))
        self.assertEqual(self.client.ask(pb.Request(type=pb.REQUEST_BOOKMARKS)).rows, b"")


class Views(Case):
    def test_graph_and_receipt(self):
        person = self.ingest(ids=[pb.NamedIdentity(ns=b"tmall", value=b"t-views")]).profile
        graph = pb.Graph.FromString(self.view(pb.ASPECT_ERASE))
        self.assertEqual((sorted(n.ns for n in graph.nodes), len(graph.edges)), ([b"member", b"tmall"], 1))
        erased = self.client.ask(pb.Request(type=pb.REQUEST_ERASE, profile=person, epoch=graph.epoch))
        receipt = pb.Receipt.FromString(erased.view)
        self.assertEqual((receipt.by, receipt.identities), (b"admin", 2))

    def test_status(self):
        status = self.client.ask(pb.Request(type=pb.REQUEST_STATUS))
        self.assertEqual(status_pb2.StatusRouter.FromString(status.router).router, 1)
        self.assertEqual([status_pb2.StatusNode.FromString(n.status).node for n in status.nodes], [1])


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[4:]])
