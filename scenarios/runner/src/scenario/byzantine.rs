//! The keys of a Byzantine fault.

use seedbed_contract::settings::Spanned;
use seedbed_contract::{Duration, choice, settings};
use seedbed_sim::fault::{Conduct, Misbehaviour, Selector};

choice! {
    /// What a Byzantine node does.
    #[non_exhaustive]
    pub enum Behaviour {
        /// It sends nothing to the peers of `to`.
        Silent,
        /// Its messages to these peers arrive `by` later.
        Delay,
        /// Its messages to these peers arrive a second time, `by` later.
        Replay,
        /// It loses its memory and its disk, and continues at once.
        Forget,
        /// A second instance runs under its identity, with its own state, disk, timers, draws and commands.
        Twins,
        /// The protocol's own lie with the name of `lie` rewrites its messages to the peers of `to`.
        Lie,
    }
}

settings! {
    /// What Byzantine nodes do.
    #[non_exhaustive]
    pub struct ConductSpec {
        /// What the nodes do. Default: they follow the protocol, and are only marked.
        pub behaviour: Option<Behaviour> = None;
        /// The peers that are affected. Default: all nodes and, for `silent` and `lie`, all clients.
        pub to: Option<Spanned<Selector>> = None;
        /// With `delay` and `replay`: how much later the messages arrive.
        pub by: Option<Duration> = None;
        /// With `lie`: the name of one of the protocol's lies.
        pub lie: Option<Spanned<String>> = None;
    }
    verify = ConductSpec::consistent;
}

impl ConductSpec {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        let shifts_time = matches!(self.behaviour, Some(Behaviour::Delay | Behaviour::Replay));
        let lies = self.behaviour == Some(Behaviour::Lie);
        match (&self.by, &self.lie) {
            (None, _) if shifts_time => Err(("behaviour", "needs `by`".into())),
            (Some(_), _) if !shifts_time => {
                Err(("by", "works only with the behaviours `delay` and `replay`".into()))
            }
            (_, None) if lies => {
                Err(("behaviour", "needs `lie`: the name of one of the protocol's lies".into()))
            }
            (_, Some(_)) if !lies => Err(("lie", "works only with `behaviour = \"lie\"`".into())),
            _ if self.to.is_some() && !self.changes_messages() => {
                Err(("to", "works only with the behaviours `silent`, `delay`, `replay` and `lie`".into()))
            }
            _ => Ok(()),
        }
    }

    /// Only such a behaviour has receivers and an end.
    pub(crate) const fn changes_messages(&self) -> bool {
        !matches!(self.behaviour, None | Some(Behaviour::Forget | Behaviour::Twins))
    }

    pub(crate) fn of(behaviour: Behaviour) -> Self {
        Self { behaviour: Some(behaviour), ..Self::default() }
    }

    /// The keys that describe a misbehaviour.
    pub(crate) fn misbehaving(to: Option<Spanned<Selector>>, how: &Misbehaviour) -> Self {
        let conduct = match how {
            Misbehaviour::Delay(by) => Self { by: Some(*by), ..Self::of(Behaviour::Delay) },
            Misbehaviour::Replay(by) => Self { by: Some(*by), ..Self::of(Behaviour::Replay) },
            Misbehaviour::Lie(lie) => Self { lie: Some(lie.to_string().into()), ..Self::of(Behaviour::Lie) },
            _ => Self::of(Behaviour::Silent),
        };
        Self { to, ..conduct }
    }

    pub(super) fn conduct(&self) -> Conduct {
        let by = self.by.unwrap_or_default();
        let how = match self.behaviour {
            None => return Conduct::Marked,
            Some(Behaviour::Forget) => return Conduct::Forget,
            Some(Behaviour::Twins) => return Conduct::Twins,
            Some(Behaviour::Silent) => Misbehaviour::Silent,
            Some(Behaviour::Delay) => Misbehaviour::Delay(by),
            Some(Behaviour::Replay) => Misbehaviour::Replay(by),
            Some(Behaviour::Lie) => {
                Misbehaviour::Lie(self.lie.as_ref().map_or("", |lie| lie.as_str()).into())
            }
        };
        Conduct::Misbehave { to: self.to.as_ref().map(|to| to.value.clone()), how }
    }
}
