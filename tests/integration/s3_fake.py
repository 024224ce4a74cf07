"""A small S3 server in memory. It checks signatures as Amazon documents them, and has short pages."""
import base64
import hashlib
import hmac
import re
import urllib.parse
import xml.etree.ElementTree as ET
from xml.sax.saxutils import escape

from s3_server import ACCESS_KEY, BUCKET, REGION, SECRET, Server

PAGE = 3


def quote(text, safe=""):
    return urllib.parse.quote(text, safe=safe)


def signature(request, path, query, names, scope):
    canonical = "\n".join([
        request.command, quote(path, "/"), "&".join(f"{quote(k)}={quote(v)}" for k, v in sorted(query.items())),
        *(f"{name}:{request.headers[name]}" for name in names), "", ";".join(names),
        request.headers["x-amz-content-sha256"]])
    text = ["AWS4-HMAC-SHA256", request.headers["x-amz-date"], scope, hashlib.sha256(canonical.encode()).hexdigest()]
    key = f"AWS4{SECRET}".encode()
    for part in [*scope.split("/"), "\n".join(text)]:
        key = hmac.digest(key, part.encode(), "sha256")
    return key.hex()


class FakeS3(Server):
    def __init__(self):
        super().__init__()
        self.objects = {}
        self.token = None
        self.is_limited = False  # only virtual hosts, no conditions, no batches of deletions

    def fault_of(self, request, path, query, body):
        key, scope, names, signed = re.fullmatch(
            r"AWS4-HMAC-SHA256 Credential=([^/]+)/(\S+), ?SignedHeaders=(\S+), ?Signature=(\w+)",
            request.headers["Authorization"]).groups()
        names = names.split(";")
        needed = {"host", *(name.lower() for name in request.headers if name.lower().startswith("x-amz-"))}
        md5 = base64.b64encode(hashlib.md5(body).digest()).decode() if body else None
        checks = [
            (key == ACCESS_KEY, 403, "InvalidAccessKeyId"),
            (scope.endswith(f"/{REGION}/s3/aws4_request"), 400, "AuthorizationHeaderMalformed"),
            (needed <= set(names) and names == sorted(names), 403, "AccessDenied"),
            (signed == signature(request, path, query, names, scope), 403, "SignatureDoesNotMatch"),
            (request.headers["x-amz-security-token"] == self.token, 400, "ExpiredToken"),
            (request.headers["x-amz-content-sha256"] == hashlib.sha256(body).hexdigest(), 400,
             "XAmzContentSHA256Mismatch"),
            (request.headers["Content-MD5"] == md5, 400, "BadDigest"),
            (not self.is_limited or not (request.headers["If-None-Match"] or "delete" in query), 501,
             "NotImplemented")]
        return next((fault for ok, *fault in checks if not ok), None)

    def serve(self, request):
        body = request.body()
        path, _, query = request.path.partition("?")
        path, query = urllib.parse.unquote(path), dict(urllib.parse.parse_qsl(query, keep_blank_values=True))
        if fault := self.fault_of(request, path, query, body):
            return request.refuse(*fault)
        if self.is_limited:
            bucket, key = request.headers["Host"].partition(".")[0], path[1:]
        else:
            bucket, _, key = path[1:].partition("/")
        if bucket != BUCKET:
            return request.refuse(404, "NoSuchBucket")
        with self.lock:
            if "delete" in query:
                for element in ET.fromstring(body).iterfind(".//{*}Key"):
                    self.objects.pop(element.text, None)
                request.answer(200, b"<DeleteResult/>")
            elif query:
                request.answer(200, self.page(query).encode())
            else:
                self.serve_object(request, key, body)

    def serve_object(self, request, key, body):
        if request.command == "DELETE":
            self.objects.pop(key, None)
            request.answer(204)
        elif request.command == "GET" and key in self.objects:
            request.answer(200, self.objects[key])
        elif request.command == "GET":
            request.refuse(404, "NoSuchKey")
        elif request.headers["If-None-Match"] and key in self.objects:
            request.refuse(412, "PreconditionFailed")
        else:
            self.objects[key] = body
            request.answer(200)

    def page(self, query):
        """The second page is empty. Tokens need escapes, in XML and in a query."""
        prefix = query["prefix"]
        names = sorted({prefix + "".join(key[len(prefix):].partition("/")[:2])
                        for key in self.objects if key.startswith(prefix)})
        number = int(query.get("continuation-token", "0").strip("+/=& "))
        start = PAGE * (number - (number > 1))
        items = [] if number == 1 else names[start:start + PAGE]
        text = "".join(f"<CommonPrefixes><Prefix>{escape(name)}</Prefix></CommonPrefixes>" if name.endswith("/") else
                       f"<Contents><Key>{escape(name)}</Key><Size>1</Size></Contents>" for name in items)
        is_truncated = start + len(items) < len(names)
        if is_truncated:
            text += f"<NextContinuationToken>+/{number + 1} &amp;==</NextContinuationToken>"
        return ('<?xml version="1.0" encoding="UTF-8"?>\n<ListBucketResult xmlns="http://s3.amazonaws.com/doc/'
                f'2006-03-01/"><Prefix>{escape(prefix)}</Prefix><IsTruncated>{str(is_truncated).lower()}'
                f"</IsTruncated>{text}</ListBucketResult>")
