"""Three sound changes to the Raft that `seedbed new --consensus mine` writes."""

import seedbed
from mine import AppendEntries, Mine, RequestVote


class Flexible(Mine):
    """Any two nodes commit, so an election needs all but one (Howard, Malkhi and Spiegelman, 2016)."""

    quorums = seedbed.Quorums(lambda node, nodes: len(nodes) >= 2)

    def is_quorum(self, nodes):
        return len(nodes) >= (len(self.nodes) - 1 if self.role == "candidate" else 2)


class Weighted(Mine):
    """Node 0 has three votes."""

    def is_quorum(self, nodes):
        return 2 * (len(nodes) + 2 * (0 in nodes)) > len(self.nodes) + 2


class Leased(Mine):
    """A follower gives no vote for `timeout_min` after a heartbeat. Until shortly before that, the leader reads alone."""

    class Params(Mine.Params):
        keeps_promise: bool = True  # whether a node assumes that its last life has just heard a leader

    leases = seedbed.Leases(lambda node: node.lease_end if node.role == "leader" else None)

    def on_start(self, cx, log):
        self.silent_until = cx.now + self.params.timeout_min * self.params.keeps_promise
        self.lease_end = None
        super().on_start(cx, log)

    def on_message(self, cx, sender, message):
        if isinstance(message, AppendEntries) and message.term >= self.term:
            self.silent_until = cx.now + self.params.timeout_min
        if not isinstance(message, RequestVote) or cx.now >= self.silent_until:
            super().on_message(cx, sender, message)

    def lead(self, cx):
        self.lease_end, self.starts_of_rounds = None, [None]
        super().lead(cx)

    def begin_round(self, cx):
        self.starts_of_rounds.append(cx.now)
        super().begin_round(cx)

    def on_appended(self, cx, node, answer):
        super().on_appended(cx, node, answer)
        if answer.round > 0 and self.has_quorum(self.answered_round, answer.round):
            end = self.starts_of_rounds[answer.round] + 0.9 * self.params.timeout_min
            self.lease_end = end if self.lease_end is None else max(end, self.lease_end)

    def on_command(self, cx, id, command):
        is_current = self.role == "leader" and self.log[self.commit_index].term == self.term
        if command["type"] == "read" and is_current and self.lease_end is not None and cx.now < self.lease_end:
            return cx.reply_now(id, self.values.get(command["key"]))
        return super().on_command(cx, id, command)
