"""WeCom's sign-in and API on loopback."""
import contextlib
import hashlib
import http.server
import json
import pathlib
import secrets
import threading
import time
from urllib.parse import parse_qsl, urlencode, urlsplit

CORP_ID, AGENT_ID = "ww0001", 1000002
TOKEN, AES_KEY = "tok", "abcdefghijklmnopqrstuvwxyz0123456789ABCDEFG"
TICKETS = {"corp": "T1", "agent": "T2"}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        mock, url = self.server, urlsplit(self.path)
        query, body = dict(parse_qsl(url.query)), b""
        if self.command == "POST":
            query |= json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        mock.requests.append((url.path, query))
        if url.path == "/connect/oauth2/authorize":
            self.send_response(302)
            back = urlencode({"code": mock.code(), "state": query["state"]})
            self.send_header("Location", f"{query['redirect_uri']}?{back}")
        else:
            answer = mock.answers.get(url.path) or mock.answer(url.path, query)
            body = answer if isinstance(answer, bytes) else json.dumps({"errcode": 0, "errmsg": "", **answer}).encode()
            if mock.delays:
                mock.delays.pop()()
            self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        with contextlib.suppress(ConnectionError):  # a test has stopped the gateway
            self.end_headers()
            self.wfile.write(body)

    def do_POST(self):
        self.do_GET()

    def log_message(self, *_):
        pass


class WeCom(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.user = "g021"  # or the whole answer of getuserinfo
        self.secret, self.token = "secret-of_the-app", secrets.token_urlsafe()
        self.requests, self.codes, self.unionids, self.followers = [], {}, {}, {}
        self.refused_guides = set()
        self.unbatched = set()  # contacts that the batches lack, as for a guide without a licence
        self.answers = {}  # by path, in place of the usual ones
        self.delays = []  # each runs once, between making an answer and sending it
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()

    def config(self, folder, gateway_url):
        """Writes the secrets beside the cluster file, and returns the value of console.wecom.

        Its `align` is hours away, both in UTC and in China."""
        for name, text in ("wecom.secret", self.secret), ("wecom-events.secret", f"{TOKEN}\n{AES_KEY}"):
            path = pathlib.Path(folder, name)
            path.touch(0o600)
            path.write_text(text + "\n", encoding="utf-8")
        return {"corp_id": CORP_ID, "agent_id": AGENT_ID, "url": gateway_url,
                "align": time.strftime("%H:%M", time.gmtime(time.time() + 14 * 3600)),
                "secret_file": "wecom.secret", "events_secret_file": "wecom-events.secret",
                "ids": {"external_userid": "wecom", "unionid": "unionid"}, "api_url": self.url, "sign_in_url": self.url}

    def befriend(self, contact, userid, unionid=None, since=None):
        self.followers.setdefault(contact, {})[userid] = since or int(time.time()) - 3600
        if unionid:
            self.unionids[contact] = unionid

    def unfriend(self, contact, userid):
        """The guide deletes the customer. The customer's own deletion does not change WeCom's list."""
        del self.followers[contact][userid]

    def expire_token(self):
        self.token = secrets.token_urlsafe()

    def code(self):
        code = secrets.token_urlsafe()
        self.codes[code] = self.user if isinstance(self.user, dict) else {"userid": self.user}
        return code

    @staticmethod
    def signature(kind, nonce, timestamp, url):
        text = f"jsapi_ticket={TICKETS[kind]}&noncestr={nonce}&timestamp={timestamp}&url={url.split('#')[0]}"
        return hashlib.sha1(text.encode()).hexdigest()

    def answer(self, path, query):
        if path == "/cgi-bin/gettoken":
            is_right = query == {"corpid": CORP_ID, "corpsecret": self.secret}
            return {"access_token": self.token, "expires_in": 7200} if is_right else {"errcode": 40001}
        if query.get("access_token") != self.token:
            return {"errcode": 42001}
        if path == "/cgi-bin/auth/getuserinfo":
            return self.codes.pop(query["code"], {"errcode": 40029})
        if path == "/cgi-bin/externalcontact/get":
            return self.contact(query["external_userid"])
        if path == "/cgi-bin/externalcontact/get_follow_user_list":
            return {"follow_user": sorted({userid for guides in self.followers.values() for userid in guides})}
        if path == "/cgi-bin/externalcontact/batch/get_by_user":
            return self.batch(query["userid_list"], int(query["cursor"] or 0), query["limit"])
        kinds = {("/cgi-bin/get_jsapi_ticket", None): "corp", ("/cgi-bin/ticket/get", "agent_config"): "agent"}
        return {"ticket": TICKETS[kinds[path, query.get("type")]], "expires_in": 7200}

    def batch(self, userids, start, limit):
        if len(userids) > 100:
            return {"errcode": 40058}
        if self.refused_guides & set(userids):
            return {"errcode": 60111}
        items = [{"external_contact": {"external_userid": name}, "follow_info": {"userid": userid}}
                 for name, guides in self.followers.items() for userid in guides
                 if userid in userids and name not in self.unbatched]
        end = start + min(limit, 40)
        return {"external_contact_list": items[start:end], "next_cursor": str(end) if end < len(items) else ""}

    def contact(self, name):
        followers = [{"userid": userid, "createtime": since, "state": f"code-{userid}"}
                     for userid, since in self.followers.get(name, {}).items()]
        if not followers:
            return {"errcode": 84061 if name in self.followers else 40096}
        unionid = {"unionid": self.unionids[name]} if name in self.unionids else {}
        return {"external_contact": {"external_userid": name, "name": "顾客", "type": 1, **unionid},
                "follow_user": followers}
