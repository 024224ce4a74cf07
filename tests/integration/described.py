"""A client of the gateway that checks each answer against the OpenAPI description that the gateway serves."""
import http.client
import json
import re
from collections import namedtuple

from harness import WAIT_S

Answer = namedtuple("Answer", "status headers body")


def closed(schema):
    """The description allows later keys, for the sake of clients. A test must notice them."""
    if isinstance(schema, list):
        return [closed(s) for s in schema]
    if not isinstance(schema, dict):
        return schema
    more = {"additionalProperties": False} if "properties" in schema and schema.get("type") == "object" else {}
    return {**more, **{key: closed(value) for key, value in schema.items()}}


class Described:
    def __init__(self, port, key):
        self.port, self.key, self.succeeded = port, key, set()
        with self.open("GET", "/v1/openapi.json", key="") as answer:
            self.description = closed(json.load(answer))

    def operations(self):
        return {(method.upper(), path) for path, item in self.description["paths"].items() for method in item if method != "parameters"}

    def operations_of(self, *tags):
        return {(method, path) for method, path in self.operations()
                if self.description["paths"][path][method.lower()]["tags"][0] in tags}

    def open(self, method, url, body=None, key=None, headers=None):
        """An unchecked response, which owns its connection. `key` "": none."""
        key = self.key if key is None else key
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=WAIT_S)
        data = json.dumps(body, ensure_ascii=False).encode() if isinstance(body, (dict, list)) else body
        connection.request(method, url, data, {"Connection": "close", **({"Authorization": f"Bearer {key}"} if key else {}), **(headers or {})})
        answer = connection.getresponse()
        if connection.sock:
            connection.sock.close()  # the response keeps it open
        return answer

    def _resolve(self, node):
        while "$ref" in node:
            _, _, kind, name = node["$ref"].split("/")
            node = self.description["components"][kind][name]
        return node

    def validate(self, value, schema):
        import jsonschema  # not at the top: every build imports the tests to list them
        jsonschema.Draft202012Validator({**schema, "components": self.description["components"]}).validate(value)

    def media_of(self, method, url, answer):
        """The path of the description, and its media type for this answer. None: it has no body."""
        paths = [p for m, p in self.operations() if m == method and re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", p) + "/?", url.split("?")[0])]
        path = min(paths, key=lambda p: p.count("{"))
        responses = self.description["paths"][path][method.lower()]["responses"]
        response = self._resolve(responses[str(answer.status)] if answer.status < 400 else responses.get(str(answer.status), responses["default"]))
        if answer.status < 400:
            self.succeeded.add((method, path))
        kind = answer.headers.get("Content-Type", "").split(";")[0]
        return path, response["content"][kind] if kind else None

    def call(self, method, url, body=None, status=200, **options):
        """The body is parsed if it is JSON or JSON lines."""
        with self.open(method, url, body, **options) as answer:
            data, kind = answer.read(), answer.headers.get_content_type()
        if answer.status != status:
            raise AssertionError(f"{method} {url}: {answer.status} instead of {status}: {data[:500]}")
        path, media = self.media_of(method, url, answer)
        if status == 200 and isinstance(body, dict):
            request = self._resolve(self.description["paths"][path][method.lower()]["requestBody"])
            self.validate(body, next(iter(request["content"].values()))["schema"])
        if kind == "application/json":
            data = json.loads(data)
            self.validate(data, media["schema"])
        elif kind == "application/x-ndjson":
            data = [json.loads(line) for line in data.splitlines()]
            for row in data[:100]:
                self.validate(row, media["schema"])
        return Answer(answer.status, answer.headers, data)

    def get(self, url, **options):
        return self.call("GET", url, **options).body

    def post(self, url, body, **options):
        return self.call("POST", url, body, **options).body
