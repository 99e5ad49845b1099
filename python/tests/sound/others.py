"""Three sound protocols that have nothing of Raft."""

import hashlib

import seedbed


class Chain(seedbed.Consensus):
    """Writes pass all nodes in turn, and the last one answers reads (van Renesse and Schneider, 2004). It needs all its nodes."""

    quorums = seedbed.Quorums(lambda node, nodes: len(nodes) == node.nodes)

    def on_start(self, cx, log):
        self.nodes, self.log = cx.nodes, list(log)
        self.passed, self.committed, self.waiting = len(log), 0, {}
        cx.sync()
        self.on_timer(cx, "repeat")

    def on_timer(self, cx, name):
        cx.set("repeat", "100ms")
        self.pass_on(cx)

    def pass_on(self, cx):
        if cx.me == cx.nodes - 1:
            cx.send(cx.me, ("committed", len(self.log), len(self.log)))
        else:
            cx.send(cx.me + 1, ("entries", self.passed, self.log[self.passed :]))

    def append(self, cx, entry):
        self.log.append(entry)
        cx.persist(entry)
        cx.stored(len(self.log), entry)

    def on_command(self, cx, id, command):
        owner = cx.nodes - 1 if command["type"] == "read" else 0
        if cx.me != owner:
            cx.redirect(id, owner)
        elif command["type"] == "read":
            cx.reply(id, dict(self.log).get(command["key"]))
        else:
            self.append(cx, (command["key"], command["value"]))
            self.waiting[len(self.log)] = id
            self.pass_on(cx)

    def on_message(self, cx, sender, message):
        match message:
            case ("entries", first, entries):
                news = entries[len(self.log) - first :] if first <= len(self.log) else []
                for entry in news:
                    self.append(cx, entry)
                if news:
                    self.pass_on(cx)
                cx.send(sender, ("committed", self.committed, len(self.log)))
            case ("committed", committed, passed):
                self.passed = passed
                if committed <= self.committed:
                    return
                for position in range(self.committed + 1, committed + 1):
                    cx.committed(position, self.log[position - 1])
                    if position in self.waiting:
                        cx.reply_now(self.waiting.pop(position), "written")
                self.committed = committed
                if cx.me > 0:
                    cx.send(cx.me - 1, ("committed", committed, len(self.log)))


class Register(seedbed.Consensus):
    """A read or write asks a majority, and then stores at one (Attiya, Bar-Noy and Dolev, 1995). Values break ties."""

    def on_start(self, cx, log):
        self.versions = dict(log)
        cx.sync()

    def on_message(self, cx, sender, message):
        key, version = message
        if version > self.versions.get(key, (0,)):
            self.versions[key] = version
            cx.persist(message)
        return self.versions.get(key, (0,))

    async def ask_majority(self, cx, key, version):
        answers = await cx.quorum(range(cx.nodes), (key, version), cx.nodes // 2 + 1, "500ms")
        return max(answers.values())

    async def on_command(self, cx, id, command):
        try:
            version = await self.ask_majority(cx, command["key"], (0,))
            if command["type"] == "write":
                version = version[0] + 1, command["value"]
            await self.ask_majority(cx, command["key"], version)
        except TimeoutError:
            return cx.give_up(id)
        return cx.reply_now(id, version[1] if version[0] else None)


def digest(value):
    return hashlib.blake2b(repr(value).encode(), digest_size=8).digest()


class Merkle(seedbed.SyncProtocol):
    """Counters. Two nodes compare their roots, then the hashes of the keys, and exchange the keys that differ."""

    model = "counter"

    def on_start(self, cx, log):
        self.increments = {}
        for key, increments in log:
            self.join(key, increments)
        cx.sync()
        cx.set_within("round", 0, "200ms")

    def read(self, key):
        return sum(amount for amount, _ in self.increments.get(key, {}).values())

    def join(self, key, increments):
        self.increments.setdefault(key, {}).update(increments)
        for _, ids in increments.values():
            self.applied |= ids

    def store(self, cx, key, increments):
        if news := {dot: it for dot, it in increments.items() if dot not in self.increments.get(key, {})}:
            self.join(key, news)
            cx.persist((key, news))

    def leaves(self):
        return {key: digest(sorted(self.increments[key])) for key in sorted(self.increments)}

    def on_update(self, cx, id, change):
        self.store(cx, change.key, {(change.origin.writer, change.origin.time): (change.operation["increment"], change.ids)})
        cx.reply(id)

    def on_timer(self, cx, name):
        cx.set("round", "200ms")
        cx.send(cx.random.choice(cx.others), ("root", digest(self.leaves())))

    def on_message(self, cx, sender, message):
        match message:
            case ("root", root) if root != digest(self.leaves()):
                cx.send(sender, ("leaves", self.leaves()))
            case ("leaves", theirs):
                cx.send(
                    sender, ("keys", {key: self.increments[key] for key, own in self.leaves().items() if theirs.get(key) != own})
                )
            case ("keys", keys):
                for key, increments in keys.items():
                    self.store(cx, key, increments)
