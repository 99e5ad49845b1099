"""A copy of the built-in peer policy `neighbours`."""

from collections.abc import Sequence

from seedbed.policy import Context, Peer, PeerPolicy, Round


class Neighbours(PeerPolicy):
    """The two neighbours in the ring of ids in turn, and any member in each fifth round."""

    def choose(self, cx: Context, round: Round, peers: Sequence[Peer]) -> int:
        if round.number % 5 == 0:
            return peers[cx.dice.below(len(peers))].id
        following = sum(peer.id < round.me for peer in peers)
        return peers[(following - round.number % 2) % len(peers)].id
