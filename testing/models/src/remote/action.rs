//! The steps of the `Remote` model: everything that can happen to two clients and their store.

use std::fmt;

use crate::lease::name;

/// What can happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// True time advances by one tick.
    Pass,
    /// The server fails, and a replica takes its place. The pair is the replica's copy of the
    /// record: the stamp that identifies the holder, and the high-water mark. It is `None` if the
    /// replica has no record.
    Promote(Option<(u64, u64)>),
    /// The namespace's records are lost, but the server keeps its identity.
    Lose,
    /// A client reads the record, and asks for the node id.
    Take(usize),
    /// A holder asks for a window.
    Ask {
        /// The holder.
        client: usize,
        /// First tick of the window.
        start: u64,
        /// The first tick after the window.
        end: u64,
    },
    /// The store carries out what a client asked for, and the answer is lost.
    CarryOut(usize),
    /// The store carries out what a client asked for, and the client gets the answer.
    Answer {
        /// The client.
        client: usize,
        /// Each execution of the model follows one tick, and checks that it is not granted twice.
        /// If this is `Some`, that tick is chosen now, from the client's new window.
        watched: Option<u64>,
    },
    /// A copy of what a client asked for is delayed.
    Delay(usize),
    /// The store carries out the delayed request.
    Arrive,
    /// A client reads what became of its request.
    Look {
        /// The client.
        client: usize,
        /// Each execution of the model follows one tick, and checks that it is not granted twice.
        /// If this is `Some`, that tick is chosen now, from the client's new window.
        watched: Option<u64>,
    },
    /// A holder ends, and gives its node id back.
    Release {
        /// The holder.
        client: usize,
        /// The holder has issued nothing at this tick or later.
        reached: u64,
    },
    /// A client ends without giving its node id back.
    Crash(usize),
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Pass => write!(f, "a tick passes"),
            Self::Promote(None) => {
                write!(f, "the server fails, and a replica without the record takes its place")
            }
            Self::Promote(Some((_, mark))) => {
                write!(f, "the server fails, and a replica with the mark {mark} takes its place")
            }
            Self::Lose => write!(f, "the namespace is lost, and its server stays"),
            Self::Take(client) => {
                write!(f, "{} reads the record, and asks for the node id", name(client))
            }
            Self::Ask { client, start, end } => {
                write!(f, "{} asks for the window {start}..{end}", name(client))
            }
            Self::CarryOut(client) => {
                write!(
                    f,
                    "the store grants what {} asked for, but the answer is lost",
                    name(client)
                )
            }
            Self::Answer { client, .. } => {
                write!(f, "the store grants what {} asked for", name(client))
            }
            Self::Delay(client) => {
                write!(f, "a copy of what {} asked for is delayed", name(client))
            }
            Self::Arrive => write!(f, "the delayed request arrives, and the store carries it out"),
            Self::Look { client, .. } => {
                write!(f, "{} reads in the record what became of its request", name(client))
            }
            Self::Release { client, reached } => {
                write!(f, "{} ends, and asks to give back tick {reached} and later", name(client))
            }
            Self::Crash(client) => write!(f, "{} crashes", name(client)),
        }
    }
}
