//! The bodies of datagrams, encoded with postcard.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use crate::claim::Claim;
use crate::envelope::MAX_BODY;

/// A member. A process that starts again is a new member, whatever its address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Identity {
    /// A random number.
    pub(crate) id: u64,
    /// Grows each time the member returns after the others have declared it down.
    pub(crate) generation: u32,
    /// Where the member receives datagrams. Answers go here, because the source address of a
    /// datagram is not signed.
    pub(crate) address: SocketAddr,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Message {
    /// A packet of the SWIM membership protocol, for the `foca` crate.
    Swim(Vec<u8>),
    Report(Report),
}

/// What a member says about itself, or the part of it that fits into one datagram.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Report {
    pub(crate) purpose: Purpose,
    pub(crate) member: Identity,
    /// A later report of the member has a higher version.
    pub(crate) version: u64,
    /// Ids per second from all its generators, if the member measures them.
    pub(crate) rate: Option<u64>,
    pub(crate) claims: Vec<Claim>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Purpose {
    /// Asks the receiver for its report; this exchange is a *visit*. `sent` is the sender's
    /// monotonic time, in microseconds.
    Question { sent: u64 },
    /// The remaining claims of a question that did not fit into one datagram. It gets no answer.
    Rest,
    /// Repeats the asker's id and `sent`, which proves that the report is newer than the question.
    /// `wall` is the time of the member's clock, in Unix microseconds.
    Answer { asker: u64, sent: u64, wall: i64 },
    /// Another member passes on a claim, because it conflicts with a claim of the receiver.
    Relayed,
    /// The member leaves.
    Farewell,
}

impl Message {
    pub(crate) fn encode(&self) -> Vec<u8> {
        postcard::to_vec(self).unwrap_or_else(|_| unreachable!("a vector always has room"))
    }

    pub(crate) fn decode(body: &[u8]) -> Option<Self> {
        match postcard::take_from_bytes(body).ok()? {
            (Self::Report(report), _) if !report.claims.iter().all(Claim::is_valid) => None,
            // A later release may append to a message, so the remaining bytes are ignored.
            (message, _) => Some(message),
        }
    }
}

impl Report {
    /// Encodes the report as bodies that each fit into a datagram.
    pub(crate) fn bodies(mut self) -> Vec<Vec<u8>> {
        let body = Message::Report(self.clone()).encode();
        if body.len() <= MAX_BODY || self.claims.len() < 2 {
            return vec![body];
        }
        let claims = self.claims.split_off(self.claims.len() / 2);
        let purpose = match self.purpose {
            Purpose::Question { .. } => Purpose::Rest,
            other => other,
        };
        let rest = Self { purpose, claims, ..self };
        [self.bodies(), rest.bodies()].concat()
    }
}
