"""A node for tests. Its argument is code that runs at its start, and may define another `handle`."""

import json
import sys
from typing import Any


def echo(body: dict[str, Any]) -> dict[str, Any]:
    return {"echo": body["echo"]}


names: dict[str, Any] = {"handle": echo, "lines": sys.stdin}
exec(sys.argv[1], names)
for line in names["lines"]:
    request = json.loads(line)
    body = request["body"]
    fields = {} if body["type"] in ("init", "topology") else names["handle"](body)
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **fields}
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": reply}), flush=True)
