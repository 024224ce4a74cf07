"""Sends an event, reads the profile and counts a segment, with pyzmq and protobuf alone (docs/reference/zeromq.md).

Usage: zeromq_client.py ENDPOINT KEY_FILE ROUTER_PUB_FILE
"""
# mypy: disable-error-code="import"
import itertools
import pathlib
import struct
import sys
import time

import zmq
from oneid.v1 import client_pb2 as pb, envelope_pb2 as env  # protoc generates them

# magic, version, type, shard, flags, clock, request id, items, length of the body
ENVELOPE = struct.Struct("<2sBBHHQQII")
RETRYABLE = {env.ERR_NOMEM, env.ERR_DISK_FULL, env.ERR_BUSY, env.ERR_TIMEOUT, env.ERR_UNAVAILABLE,
             env.ERR_NOT_LEADER, env.ERR_WRONG_SHARD, env.ERR_STALE_EPOCH, env.ERR_SHUTDOWN}
ATTEMPTS, DEADLINE_MS, MARGIN_MS = 6, 5000, 1000


class Error(Exception):
    """`code` is an ErrorCode, perhaps one of a later release."""

    def __init__(self, code: int, text: str) -> None:
        super().__init__(f"error {code}: {text}")
        self.code = code


def now_ms() -> int:
    return time.time_ns() // 1_000_000


def connect(kind: int, endpoint: str, key_file: str, router_pub_file: str) -> "zmq.Socket[bytes]":
    lines = [line.split() for line in pathlib.Path(key_file).read_bytes().splitlines()]
    key = {words[0]: words[1] for words in lines if len(words) == 2}
    socket: "zmq.Socket[bytes]" = zmq.Context.instance().socket(kind)
    socket.setsockopt(zmq.LINGER, 0)
    socket.setsockopt(zmq.SNDTIMEO, DEADLINE_MS)
    socket.setsockopt(zmq.CURVE_PUBLICKEY, key[b"public"])
    socket.setsockopt(zmq.CURVE_SECRETKEY, key[b"secret"])
    socket.setsockopt(zmq.CURVE_SERVERKEY, pathlib.Path(router_pub_file).read_bytes().split()[0])
    socket.connect(endpoint)
    return socket


class Client:
    """One request at a time, for one thread."""

    def __init__(self, endpoint: str, key_file: str, router_pub_file: str) -> None:
        self.socket = connect(zmq.DEALER, endpoint, key_file, router_pub_file)
        self.request_ids = itertools.count(1)

    def ask(self, request: pb.Request) -> pb.Response:
        """Returns a complete answer or raises Error. Every request is safe to repeat."""
        request.deadline_ms = DEADLINE_MS
        for attempt in range(ATTEMPTS):
            time.sleep(0.05 * (2 ** attempt - 1))
            response = self._ask_once(request)
            if response.code == env.ERR_OK and response.partial:
                response = pb.Response(code=env.ERR_UNAVAILABLE, text=b"a shard did not answer")
            if response.code not in RETRYABLE:
                break
        if response.code != env.ERR_OK:
            raise Error(response.code, response.text.decode(errors="replace"))
        return response

    def _ask_once(self, request: pb.Request) -> pb.Response:
        request_id = next(self.request_ids)
        body = pb.RequestBatch(items=[request]).SerializeToString()
        head = ENVELOPE.pack(b"O1", 1, env.MESSAGE_CLIENT_REQUEST, 0, 0, now_ms(), request_id, 1, len(body))
        try:
            self.socket.send(head + body)
            while self.socket.poll(DEADLINE_MS + MARGIN_MS):
                message = self.socket.recv()
                _, _, kind, _, _, _, answered_id, _, _ = ENVELOPE.unpack_from(message)
                body = message[ENVELOPE.size:]
                if answered_id != request_id:  # a late answer to an earlier attempt
                    continue
                if kind == env.MESSAGE_ERROR:
                    return pb.Response(code=int.from_bytes(body[:2], "little"), text=body[2:])
                if kind == env.MESSAGE_CLIENT_REPLY:
                    for response in pb.ResponseBatch.FromString(body).items:
                        if response.item == 0:
                            return response
        except zmq.Again:
            pass
        return pb.Response(code=env.ERR_TIMEOUT, text=b"no answer; check the endpoint and both keys")


def main(endpoint: str, key_file: str, router_pub_file: str) -> None:
    client = Client(endpoint, key_file, router_pub_file)
    phone = b"13912000003"
    event = pb.Event(
        message_id=b"order-1001", ts=now_ms(), ids=[pb.NamedIdentity(ns=b"phone", value=phone)], tags_add=[b"new"],
        traits=[pb.NamedValue(name=b"city", type=pb.VALUE_TEXT, text="上海".encode())],
        counters=[pb.NamedValue(name=b"points", type=pb.VALUE_INTEGER, integer=120)])
    outcome = client.ask(pb.Request(type=pb.REQUEST_INGEST, event=event))
    print("duplicate:", outcome.duplicate, "ignored:", outcome.ignored, "refused:", len(outcome.refused))

    profile = pb.Profile.FromString(client.ask(pb.Request(type=pb.REQUEST_PROFILE, ns=b"phone", value=phone)).view)
    for value in [*profile.traits, *profile.counters]:
        if value.type == pb.VALUE_TEXT:
            print(f"{value.name.decode()}: {value.text.decode()}")
        elif value.type == pb.VALUE_INTEGER:
            print(f"{value.name.decode()}: {value.integer}")

    print("new members:", client.ask(pb.Request(type=pb.REQUEST_COUNT, expr=b"tag(new)")).count)


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    try:
        main(*sys.argv[1:])
    except Error as error:
        sys.exit(str(error))
