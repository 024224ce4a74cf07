"""A small S3 server in memory. It checks signatures as Amazon documents them, and has short pages.
Its subclasses differ as other stores are reported to."""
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
    guard = "If-None-Match"  # the header with which it refuses a put to a name that is taken
    taken = (412, "PreconditionFailed")
    unknown_header = None  # is refused
    path_style_code = None  # of its refusal of a bucket in the path
    listing = "token"  # what continues one: a "token", a "marker" of version 1, or only the last "key"

    def __init__(self):
        super().__init__()
        self.objects = {}
        self.token = None
        self.locked = None  # a pattern of the keys that it does not delete
        self.retention = None  # its refusal of any put to a name that is taken, before it looks at headers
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
            (self.unknown_header is None or self.unknown_header not in request.headers, 400, "NotImplemented"),
            (not self.is_limited or not (request.headers["If-None-Match"] or "delete" in query), 501,
             "NotImplemented")]
        return next((fault for ok, *fault in checks if not ok), None)

    def serve(self, request):
        body = request.body()
        path, _, query = request.path.partition("?")
        path, query = urllib.parse.unquote(path), dict(urllib.parse.parse_qsl(query, keep_blank_values=True))
        if fault := self.fault_of(request, path, query, body):
            return request.refuse(*fault)
        if self.path_style_code and "." not in request.headers["Host"]:
            return request.refuse(403, self.path_style_code)
        if self.is_limited or self.path_style_code:
            bucket, key = request.headers["Host"].partition(".")[0], path[1:]
        else:
            bucket, _, key = path[1:].partition("/")
        if bucket != BUCKET:
            return request.refuse(404, "NoSuchBucket")
        with self.lock:
            if "delete" in query:
                request.answer(200, self.delete(e.text for e in ET.fromstring(body).iterfind(".//{*}Key")).encode())
            elif query:
                request.answer(200, self.page(query).encode())
            else:
                self.serve_object(request, key, body)

    def delete(self, keys):
        errors = ""
        for key in keys:
            if self.locked and re.search(self.locked, key):
                errors += f"<Error><Key>{escape(key)}</Key><Code>AccessDenied</Code></Error>"
            else:
                self.objects.pop(key, None)
        return f"<DeleteResult>{errors}</DeleteResult>"

    def serve_object(self, request, key, body):
        if request.command == "DELETE":
            self.objects.pop(key, None)
            request.answer(204)
        elif request.command == "GET" and key in self.objects:
            request.answer(200, self.objects[key])
        elif request.command == "GET":
            request.refuse(404, "NoSuchKey")
        elif self.retention and key in self.objects:
            request.refuse(*self.retention)
        elif self.guard and request.headers[self.guard] and key in self.objects:
            request.refuse(*self.taken)
        else:
            self.objects[key] = body
            request.answer(200)

    def page(self, query):
        """With tokens the second page is empty. They need escapes, in XML and in a query."""
        prefix = query["prefix"]
        names = sorted({prefix + "".join(key[len(prefix):].partition("/")[:2])
                        for key in self.objects if key.startswith(prefix)})
        number = int(query.get("continuation-token", "0").strip("+/=& "))
        start = PAGE * (number - (number > 1))
        if self.listing != "token" and "list-type" not in query:  # some stores repeat a folder that is the marker
            start = sum(name < query["marker"] or name == query["marker"] and name[-1] != "/" for name in names)
        items = [] if number == 1 else names[start:start + PAGE]
        folders_first = sorted(items, key=lambda name: name[-1] != "/")
        text = "".join(f"<CommonPrefixes><Prefix>{escape(name)}</Prefix></CommonPrefixes>" if name.endswith("/") else
                       f"<Contents><Key>{escape(name)}</Key><Size>1</Size></Contents>" for name in folders_first)
        is_truncated = start + len(items) < len(names)
        if is_truncated and self.listing == "marker":
            text += f"<NextMarker>{escape(items[-1])}</NextMarker>"
        elif is_truncated and self.listing == "token":
            text += f"<NextContinuationToken>+/{number + 1} &amp;==</NextContinuationToken>"
        return ('<?xml version="1.0" encoding="UTF-8"?>\n<ListBucketResult xmlns="http://s3.amazonaws.com/doc/'
                f'2006-03-01/"><Prefix>{escape(prefix)}</Prefix><IsTruncated>{str(is_truncated).lower()}'
                f"</IsTruncated>{text}</ListBucketResult>")


class FakeOverwriting(FakeS3):
    """As MinIO until May 2024. Its listings have neither a token nor a marker."""
    guard, listing = None, "key"


class FakeOSS(FakeS3):
    guard, taken = "x-oss-forbid-overwrite", (409, "FileAlreadyExists")
    unknown_header, path_style_code = "If-None-Match", "SecondLevelDomainForbidden"


class FakeCOS(FakeS3):
    guard, taken = "x-cos-forbid-overwrite", (409, "FileAlreadyExists")
    path_style_code, listing = "PathStyleDomainForbidden", "marker"


class FakeOBS(FakeS3):
    guard, path_style_code, listing = None, "VirtualHostDomainRequired", "marker"


class FakeTOS(FakeS3):
    path_style_code = "InvalidPathAccess"
