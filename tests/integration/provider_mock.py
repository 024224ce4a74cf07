"""One server on loopback that plays all providers of messages (tests/sdks/providers.js)."""
import json
import os
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
NODE_ENV = {**{name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")},
            "NODE_PATH": str(ROOT / "build/sdks/node_modules")}
SECRET = "testsecret"
KEYS = {"aliyun_sms": {"key_id": "testid", "sign_name": "示例"},
        "tencent_sms": {"key_id": "testid", "sign_name": "示例", "app_id": "1400000001"},
        "wechat_subscribe": {"app_id": "wx0001"},
        "wechat_template": {"app_id": "wx0002"}}


class ProviderMock:
    def __init__(self, delay_ms=0):
        self.process = subprocess.Popen(["node", ROOT / "tests/sdks/providers.js", str(delay_ms)], env=NODE_ENV,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")
        self.url = f"http://127.0.0.1:{int(self.process.stdout.readline())}"

    def close(self):
        if self.process.returncode is None:
            self.process.communicate()

    def ask(self, *command):
        print(json.dumps(command), file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def webhook(self, provider, **more):
        """An item of `webhooks:` with `name` and `secret_file`, or the body of a PUT with `secret`."""
        receipts = {"receipts": "off"} if provider.endswith("_sms") else {}
        return {"provider": provider, "url": self.url, "ids": ["phone"], **KEYS[provider], **receipts, **more}

    def answer(self, code, to=None, times=None):
        """`code` is a provider's, or "drop", "hang", "garbage" or "http500"; None accepts again.

        `to` is an identity as the provider gets it, or "token" for the fetches of tokens.
        """
        self.ask("answer", code, to, times)

    def enqueue(self, queue, entries):
        """Receipts or replies that wait to be pulled. `queue` is Aliyun's name, or Tencent's action."""
        self.ask("enqueue", queue, entries)

    def requests(self):
        return self.ask("requests")

    def sent(self):
        return [request for request in self.requests() if request["code"] is None]

    def last(self):
        """The last HTTP request of each provider, and of "token"."""
        return self.ask("last")

    def counts(self):
        return self.ask("counts")

    def reset(self):
        self.ask("reset")

    def expire_tokens(self):
        self.ask("expire")

    def disconnect(self):
        self.ask("disconnect")
