//! The rules of the ring election: a node passes on higher ids, swallows lower ones, and leads when its own comes home.

mod hops;

use std::collections::BTreeMap;

use seedbed_contract::{Duration, Input, NodeId, Time};
use seedbed_core_elections::ring::{Config, Leg, Message, Ring, Timer, Token, Tour};

use super::termless::{Detector, Reaction, Termless, object};
use super::{has_begun, standing_of};
use crate::referee::{Rules, Standing, Step, Verdict, require};
use crate::situations::Situations;
use hops::{Hops, Next};

pub(crate) use hops::{OWNER_DOWN, SKIPPED, SLOW_SUCCESSOR};

pub(crate) const REPEATED_TOKEN: &str = "a token arrives again, or after a later one";
pub(crate) const NEW_LIFE: &str = "a token arrives whose owner has restarted";
pub(crate) const STALE_HOMECOMING: &str = "a token of an earlier election comes home to a candidate";
pub(crate) const LOWER_WINNER: &str = "a lower node announces its victory";
pub(crate) const LEADER_CHALLENGED: &str = "a leader gets the token of a lower node";

pub(crate) fn new(config: &Config) -> Box<dyn Rules<Ring>> {
    let parameters = &config.parameters;
    let gap = parameters.timeout_min.min(parameters.election_timeout);
    let detector = Detector {
        heartbeat: Message::Heartbeat,
        ping: Message::Ping,
        pong: Message::Pong,
        patience: Timer::Patience,
        beat: Timer::Heartbeat,
        detection: parameters.detection,
        period: parameters.heartbeat,
        timeout: parameters.timeout_min..parameters.timeout_max,
        gap,
    };
    Box::new(RingRules {
        termless: Termless::new(detector, &config.voters),
        hops: Hops::new(config),
        election_timeout: parameters.election_timeout,
        gap,
        arrived: BTreeMap::new(),
        first_tour: None,
        last_tour: None,
        announced_at: None,
        takes_part: false,
    })
}

struct RingRules {
    termless: Termless<Ring>,
    hops: Hops,
    election_timeout: Duration,
    /// Minimum time between two tours of one kind.
    gap: Duration,
    arrived: BTreeMap<(Leg, NodeId), Arrived>,
    /// The first tour since the node became a candidate.
    first_tour: Option<Tour>,
    /// The last tour that it has begun.
    last_tour: Option<Tour>,
    announced_at: Option<Time>,
    /// Whether it has passed on a higher id, and waits for the result.
    takes_part: bool,
}

/// The latest tour of one kind and owner.
struct Arrived {
    tour: Tour,
    /// When the first tour of that life of the owner arrived.
    since: Time,
}

/// What a node must do in a step, beside its [`Reaction`].
#[derive(Default)]
struct Duties {
    /// The token that it must send, and its receiver.
    pass: Option<(NodeId, Token)>,
    announces: bool,
}

impl Rules<Ring> for RingRules {
    fn standing(&self, state: &Ring) -> Standing {
        standing_of(state)
    }

    fn judge(&mut self, step: &Step<'_, Ring>, _: &Ring, seen: &mut Situations) -> Verdict {
        let mut duties = Duties::default();
        let reaction = match *step.input {
            Input::Message { from, message: Message::Pass(token), .. } => {
                require(step.receivers(&Message::Ack(token)) == [from], "a node acknowledges each token")?;
                self.on_token(step, token, &mut duties, seen)
            }
            Input::Timer { timer: Timer::Hop(leg, owner) } => {
                match self.hops.after_timeout(leg, owner, self.termless.electorate(), seen)? {
                    Next::Send(to, token) if to == step.me => self.on_token(step, token, &mut duties, seen),
                    Next::Send(to, token) => {
                        duties.pass = Some((to, token));
                        Reaction::Stay
                    }
                    Next::Drop if self.termless.electorate().is_voter(step.me) => object(step),
                    Next::Drop => Reaction::Stay,
                }
            }
            _ => {
                // A leader's timeout ends the pause between two announcements.
                duties.announces =
                    step.before.leads && matches!(step.input, Input::Timer { timer: Timer::Patience });
                self.termless.react(step, self.is_idle(step), seen)?
            }
        };
        self.termless.judge(step, reaction, seen)?;
        self.judge_tokens(step, &duties)?;
        self.hops.judge(step, seen)?;

        self.takes_part = match reaction {
            Reaction::Wait(_) => true,
            Reaction::Follow(_) | Reaction::Search => false,
            _ => self.takes_part && !has_begun(step),
        };
        if !step.after.is_candidate {
            self.first_tour = None;
        }
        Ok(())
    }
}

impl RingRules {
    const fn is_idle(&self, step: &Step<'_, Ring>) -> bool {
        !step.before.leads && !step.before.is_candidate && !self.takes_part
    }

    fn on_token(
        &mut self,
        step: &Step<'_, Ring>,
        token: Token,
        duties: &mut Duties,
        seen: &mut Situations,
    ) -> Reaction {
        let electorate = self.termless.electorate();
        if !electorate.is_voter(token.owner) || !electorate.is_voter(step.me) {
            return Reaction::Stay;
        }
        let successor = self.hops.successor(step.me, electorate);
        if token.owner == step.me {
            return self.on_homecoming(token, seen);
        }
        if !self.is_new(token, step.now, seen) {
            return Reaction::Stay;
        }
        let is_higher = token.owner > step.me;
        if is_higher || token.leg == Leg::Elected {
            duties.pass = Some((successor, token));
        }
        if !is_higher && step.before.leads {
            seen.insert(LEADER_CHALLENGED);
            duties.announces = true;
        }
        match token.leg {
            Leg::Election if !self.is_idle(step) => Reaction::Stay,
            Leg::Election if is_higher => Reaction::Wait(self.election_timeout),
            Leg::Election => Reaction::Campaign,
            Leg::Elected if is_higher => Reaction::Follow(token.owner),
            Leg::Elected => {
                seen.insert(LOWER_WINNER);
                object(step)
            }
        }
    }

    fn on_homecoming(&self, token: Token, seen: &mut Situations) -> Reaction {
        let Some(first) = self.first_tour else { return Reaction::Stay };
        if token.leg == Leg::Election && token.tour.life == first.life && token.tour.number >= first.number {
            return Reaction::Lead;
        }
        seen.insert(STALE_HOMECOMING);
        Reaction::Stay
    }

    /// Tours of one life have an order. Those of different lives have none, so a life replaces another only after a pause.
    fn is_new(&mut self, token: Token, now: Time, seen: &mut Situations) -> bool {
        let (key, tour) = ((token.leg, token.owner), token.tour);
        let mut since = now;
        if let Some(known) = self.arrived.get(&key) {
            if known.tour.life != tour.life {
                seen.insert(NEW_LIFE);
                if now.since(known.since) < self.gap {
                    return false;
                }
            } else if known.tour.number >= tour.number {
                seen.insert(REPEATED_TOKEN);
                return false;
            } else {
                since = known.since;
            }
        }
        self.arrived.insert(key, Arrived { tour, since });
        true
    }

    /// The node sends exactly the tokens that it must.
    fn judge_tokens(&mut self, step: &Step<'_, Ring>, duties: &Duties) -> Verdict {
        let mut tokens: Vec<(NodeId, Token)> = hops::tokens(step).collect();
        if let Some(pass) = duties.pass {
            let index = tokens.iter().position(|sent| *sent == pass);
            tokens.remove(index.ok_or("a node passes a token on to its next live successor")?);
        }
        let mut legs = Vec::new();
        if has_begun(step) {
            let waits = step.timer(Timer::Patience) == Some(self.election_timeout);
            require(waits || step.after.leads, "a candidate waits for its token")?;
            legs.push(Leg::Election);
        }
        if duties.announces || step.after.leads && !step.before.leads {
            let pause = self.announced_at.map_or(Duration::ZERO, |at| (at + self.gap).since(step.now));
            if pause.is_zero() {
                self.announced_at = Some(step.now);
                legs.push(Leg::Elected);
            } else {
                require(
                    step.timer(Timer::Patience) == Some(pause),
                    "a leader announces itself after a pause",
                )?;
            }
        }
        let successor = self.hops.successor(step.me, self.termless.electorate());
        if successor == step.me {
            require(!has_begun(step) || step.after.leads, "the only voter leads at once")?;
            legs.clear();
        } else {
            require(!has_begun(step) || !step.after.leads, "a candidate waits for its token")?;
        }
        let sent_legs: Vec<Leg> = tokens.iter().map(|(_, token)| token.leg).collect();
        require(sent_legs == legs, "a campaign and a victory each begin one tour, and nothing else does")?;
        for (to, Token { leg, owner, tour }) in tokens {
            require(to == successor && owner == step.me, "a tour begins at the owner's successor")?;
            let is_next = |last: Tour| tour.life == last.life && tour.number > last.number;
            require(self.last_tour.replace(tour).is_none_or(is_next), "a node numbers its tours")?;
            if leg == Leg::Election {
                self.first_tour.get_or_insert(tour);
            }
        }
        Ok(())
    }
}
