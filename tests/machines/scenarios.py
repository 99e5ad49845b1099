"""Small scenarios of the four cores and `kv`."""


def scenario(protocol, nodes, rest, duration="4s", heal="2s"):
    run = f'run = {{ duration = "{duration}", heal = "{heal}", seeds = 1 }}'
    return f'protocol = "{protocol}"\n{run}\ncluster.nodes = {nodes}\n{rest}'


def workload(every, command, stop="4s", **keys):
    further = "".join(f"{key} = {value!r}\n" for key, value in keys.items())
    return f'[workload]\nkind = "poisson"\nevery = "{every}"\nstart = "1500ms"\nstop = "{stop}"\ncommand = {command}\n{further}'


def fault(kind, lasts="600ms", **keys):
    return f'[[fault]]\nkind = "{kind}"\nlasts = "{lasts}"\n' + "".join(f"{key} = {value!r}\n" for key, value in keys.items())


TIMEOUTS = 'params = { heartbeat = "50ms", timeout_min = "250ms", timeout_max = "500ms" }\n'
RAFT = scenario("raft", 3, TIMEOUTS + fault("crash", target="leader", at="2500ms"))
KV = scenario("kv", 3, workload("40ms", "{ keys = 3 }", attempts=5))
TASKS = scenario("tasks", 3, workload("100ms", '{ work = "50ms" }', to="hub"))
DOCUMENTS = scenario("documents", 3, workload("40ms", '{ field = "register", documents = 5 }'), heal="4s")
FILES = scenario("files", 4, workload("100ms", '{ files = 2, sizes = ["20kB"], stored = true }'))
