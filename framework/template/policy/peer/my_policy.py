"""With which peer a replica syncs next. The manual explains this kind of policy in docs/policies/peer.md."""

from typing import Annotated

import seedbed
from seedbed import policy


class MyPolicy(policy.PeerPolicy):
    """Of a few random peers, takes the one with the longest time since the last contact."""

    class Params:
        choices: Annotated[int, "the number of peers that are compared"] = 4

    idle_sessions = seedbed.Counter("sessions that transferred no document")

    def choose(self, cx: policy.Context, round: policy.Round, peers: list[policy.Peer]) -> int:
        drawn = cx.random.sample(peers, min(self.params.choices, len(peers)))
        return max(drawn, key=since_contact).id

    def synced(self, cx: policy.Context, session: policy.Session) -> None:
        if session.documents == 0:
            self.idle_sessions.add(1)


def since_contact(peer: policy.Peer) -> float:
    """An attempt counts as a contact. Otherwise, a peer that is down would get every round."""
    return min((time for time in (peer.since_synced, peer.since_chosen) if time is not None), default=float("inf"))
