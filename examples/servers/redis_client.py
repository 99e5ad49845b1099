"""A client of one Redis server, or of the primary that the Sentinels among its arguments name."""

import sys

from redis import Redis, Sentinel
from seedbed_client import serve

# A write that the library repeats would look like a bug of the server.
ONCE = {"socket_timeout": 0.5, "socket_connect_timeout": 0.5, "retry": None}
CAS = "if redis.call('get', KEYS[1]) == ARGV[1] then redis.call('set', KEYS[1], ARGV[2]) return 1 end return 0"

sentinels = [(host, 26379) for host in sys.argv[1:]]
store = Sentinel(sentinels, sentinel_kwargs=ONCE, **ONCE).master_for("store") if sentinels else Redis("n0", **ONCE)
serve(read=store.get, write=store.set, cas=lambda key, expected, value: store.eval(CAS, 1, key, expected, value))
