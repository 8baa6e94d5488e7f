"""Sends one request as it is, and names the differences between two servers' replies."""
import gzip
import http.client
import json
from collections import namedtuple

Reply = namedtuple("Reply", "status type body index")
FRAMING = {"host", "content-length", "transfer-encoding", "connection"}


def send(address, method, target, body=None, headers=None, timeout=20):
    """The body of the reply is parsed if it is JSON."""
    headers = {name: value for name, value in (headers or {}).items()
               if name.lower() not in FRAMING}
    if not isinstance(body, (str, type(None))):
        body = json.dumps(body)
    link = http.client.HTTPConnection(address, timeout=timeout)
    try:
        link.request(method, target, body.encode() if body else None, headers)
        reply = link.getresponse()
        data = reply.read()
    finally:
        link.close()
    if reply.getheader("Content-Encoding") == "gzip":
        data = gzip.decompress(data)
    kind = (reply.getheader("Content-Type") or "").partition(";")[0]
    content = json.loads(data) if data and kind == "application/json" else data.decode()
    return Reply(reply.status, kind, content, reply.getheader("X-Consul-Index"))


def differences(real, ours, has_free_value=lambda path: False):
    """Lines like "[].Port: missing". Where `has_free_value`, only the types are compared."""
    if real.status != ours.status:
        return {f"status {ours.status} for {real.status}"}
    found = set() if real.type == ours.type else {f"type {ours.type!r} for {real.type!r}"}
    if isinstance(real.body, str) and isinstance(ours.body, str):
        return found | ({"empty or not"} if bool(real.body) != bool(ours.body) else set())
    return found | set(walk(real.body, ours.body, "", has_free_value))


def walk(real, ours, path, has_free_value):
    if type(real) is not type(ours):
        yield f"{path}: {type(ours).__name__} for {type(real).__name__}"
    elif isinstance(real, dict):
        yield from (f"{path}.{key}: missing" for key in real.keys() - ours.keys())
        yield from (f"{path}.{key}: added" for key in ours.keys() - real.keys())
        for key in real.keys() & ours.keys():
            yield from walk(real[key], ours[key], f"{path}.{key}", has_free_value)
    elif isinstance(real, list):
        if len(real) != len(ours):
            yield f"{path}: {len(ours)} items for {len(real)}"
        else:
            for pair in zip(real, ours):
                yield from walk(*pair, f"{path}[]", has_free_value)
    elif real != ours and not has_free_value(path):
        yield f"{path}: {ours!r:.40} for {real!r:.40}"
