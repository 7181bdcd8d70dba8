"""S3 and STS in memory, on loopback. It checks the rules of Amazon's API reference that rclone lets pass.
s3_test.py checks the signatures."""

import base64
import bisect
import datetime
import functools
import hashlib
import http.server
import json
import re
import urllib.parse
from collections.abc import Callable

PAGE = 1000
Files = dict[str, bytes]
Refusal = tuple[int, str] | None


class Handler(http.server.BaseHTTPRequestHandler):
    server: "Bucket"
    body: bytes
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def answer(self, status: int, body: bytes = b"") -> None:
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("x-amz-bucket-region", self.server.region)
        self.end_headers()
        self.wfile.write(body)

    def broken_rule(self) -> Refusal:
        region, signed = re.findall(r"/\d+/(.*?)/s3/.*SignedHeaders=([^,]*)", self.headers["Authorization"])[0]
        if "Content-Type" in self.headers and "content-type" not in signed:
            return 403, "AccessDenied"
        if self.body and self.headers["Content-MD5"] != base64.b64encode(hashlib.md5(self.body).digest()).decode():
            return 400, "InvalidRequest"  # as under Object Lock
        if self.headers["x-amz-security-token"] != self.server.token:
            return 400, "ExpiredToken"
        return None if region == self.server.region else (301, "PermanentRedirect")

    def serve(self) -> None:
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests += 1
        url = urllib.parse.urlsplit(self.path)
        folder, _, name = url.path.removeprefix("/" if self.headers["Host"].startswith("b.") else "/b/").partition("/")
        if self.body.startswith(b"Action="):
            self.assume_role(dict(urllib.parse.parse_qsl(self.body.decode())))
        elif refusal := self.broken_rule() or self.server.refusal(self):
            self.answer(refusal[0], f"<Error><Code>{refusal[1]}</Code><Message>no</Message></Error>".encode())
        elif self.command == "PUT":
            self.server.folders[folder] = {**self.server.files(folder), name: self.body}
            self.answer(200)
        elif self.command != "GET":
            self.server.delete(re.findall("<Key>(.*?)/(.*?)</Key>", self.body.decode()) or [(folder, name)])
            self.answer(200, b"<DeleteResult/>")
        elif url.query:
            self.list_page(dict(urllib.parse.parse_qsl(url.query)))
        else:
            files = self.server.files(folder)
            self.answer(200 if name in files else 404, files.get(name, b""))

    def assume_role(self, form: dict[str, str]) -> None:
        """The session token tells which role was assumed, and by whom."""
        caller = form.get("WebIdentityToken") or re.findall("=(.*?)/.*/sts/", self.headers["Authorization"])[0]
        self.answer(200, (
            f"<Response><{form['Action']}Result><Credentials><AccessKeyId>id</AccessKeyId>"
            f"<SecretAccessKey>s</SecretAccessKey><SessionToken>{form['RoleArn']}-{caller}</SessionToken>"
            f"</Credentials></{form['Action']}Result></Response>").encode())

    def list_page(self, query: dict[str, str]) -> None:
        assert query["delimiter"] == "/"
        folder, _, prefix = query.get("prefix", "").rpartition("/")
        files = self.server.files(folder) if folder else dict.fromkeys(self.server.folders, b"")
        names = sorted(name for name in list(files) if name.startswith(prefix))
        after = query.get("continuation-token") or query.get("start-after", "").rpartition("/")[2]
        names = names[bisect.bisect_right(names, after):]
        rows = [f"<Contents><Key>{folder}/{name}</Key><Size>{len(files[name])}</Size></Contents>" if folder
                else f"<CommonPrefixes><Prefix>{name}/</Prefix></CommonPrefixes>" for name in names[:PAGE]]
        self.server.listed += len(rows)
        if len(names) > PAGE:
            rows += f"<IsTruncated>true</IsTruncated><NextContinuationToken>{names[PAGE - 1]}</NextContinuationToken>"
        self.answer(200, f"<ListBucketResult>{''.join(rows)}</ListBucketResult>".encode())

    do_GET = do_PUT = do_POST = do_DELETE = serve


class Bucket(http.server.ThreadingHTTPServer):
    """The bucket s3://b. `refusal(request)` may return the status and code of an error."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.folders: dict[str, Files | Callable[[], Files]] = {}
        self.region = "us-east-1"
        self.token: str | None = None
        self.refusal: Callable[[Handler], Refusal] = lambda request: None
        self.requests = self.listed = 0

    def files(self, folder: str) -> Files:
        files = self.folders.get(folder, {})
        return files() if callable(files) else files

    def delete(self, paths: list[tuple[str, str]]) -> None:
        for folder, name in paths:
            self.folders[folder] = self.files(folder)
            self.files(folder).pop(name, None)
            if not self.folders[folder]:
                del self.folders[folder]

    def make_up_days(self, days: int, manifest: bytes, records: bytes) -> None:
        """Replaces everything with what `backup follow` would have saved of one busy keyspace until now."""
        now = datetime.datetime.now(datetime.timezone.utc)
        self.folders = {f"{begin:%Y%m%dT%H%M%S}.000Z-00000000": functools.partial(day_from, begin, manifest, records)
                        for begin in (now - datetime.timedelta(days=day + 1) for day in range(days))}


@functools.lru_cache(maxsize=2)
def day_from(begin: datetime.datetime, manifest_text: bytes, records: bytes) -> Files:
    manifest, files = json.loads(manifest_text), {}
    keyspace, = manifest["keyspaces"]
    for minute in range(24 * 60):
        manifest["time"] = (begin + datetime.timedelta(minutes=minute)).isoformat()[:19] + ".000Z"
        keyspace["full"] = minute == 0
        name = keyspace["files"][0]["name"] = f"records-orders-{minute:016x}.jsonl.zst"
        text = json.dumps(manifest).encode()
        time = manifest["time"].replace("-", "").replace(":", "")
        manifest["previous"] = f"manifest-{time}-{hashlib.sha256(text).hexdigest()[:16]}.json"
        files.update({name: records, manifest["previous"]: text})
    return files
