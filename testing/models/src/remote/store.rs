//! The store in the model. It runs the real rules of `idgen_lease::remote`. It can also omit one
//! safeguard (a `Part`), to show that the safeguard is needed.

use idgen_core::UnixTime;
use idgen_lease::remote::{Conflict, Incarnation, Present};

use super::rule::{LONGEST_WINDOW, MAX_SKEW, SERVER_SKEW, node, time};
use super::state::{Request, State};
use super::{Part, Remote};

impl Remote {
    /// The present incarnation, as a client reads it.
    pub(super) fn read(&self, state: &State) -> Incarnation {
        let mut incarnation = state.incarnation.clone();
        if self.lacks(Part::EveryWindow) && !state.is_old {
            incarnation.first_seen = None;
        }
        incarnation
    }

    /// Simulates what follows when the store has lost writes, as after a failover. A client detects
    /// the loss, and records that a new incarnation (a period without lost writes) has begun.
    pub(super) fn lose_writes(&self, state: &mut State, is_same_server: bool) {
        if !is_same_server {
            state.server = state.draw();
        }
        let token = if self.lacks(Part::Token) { state.server } else { state.draw() };
        let server = state.server.to_string();
        let known = (!is_same_server).then_some(&state.incarnation);
        let present = Present { server: &server, now: time(state.now), incarnation: known };
        let Some(found) = present.found(token) else { return };
        // After lost writes, new windows begin only at `first_seen` plus three safety margins. To
        // simulate a store that forgets one of the margins, subtract that margin from `first_seen`.
        let less = match self.without {
            Some(Part::LongestWindow) => LONGEST_WINDOW,
            Some(Part::MaxSkew) => MAX_SKEW,
            Some(Part::ServerSkew) => SERVER_SKEW,
            _ => 0,
        };
        let earlier =
            |seen: UnixTime| UnixTime::from_nanos(seen.as_nanos() - time(less).as_nanos());
        let first_seen = if self.lacks(Part::Wait) { None } else { found.first_seen.map(earlier) };
        state.incarnation = Incarnation { first_seen, ..found };
        state.is_old = self.lacks(Part::EveryWindow);
    }

    /// The store's atomic step.
    pub(super) fn carry_out(&self, state: &mut State, request: Request) -> Result<(), Conflict> {
        let server = state.server.to_string();
        let now = time(state.now + SERVER_SKEW);
        let present = Present { server: &server, now, incarnation: Some(&state.incarnation) };
        let record = match self.unchecked(state, request) {
            Request::Take(acquisition) => {
                let records = state.record.map(|record| (node(), record));
                let written = acquisition.decide(&present, records.as_slice())?;
                written.last().map(|(_, record)| *record)
            }
            Request::Write(update) => Some(update.decide(&present, state.record.as_ref())?),
        };
        (state.record, state.is_old) = (record, false);
        state.note_done();
        Ok(())
    }

    /// Disables the check that `self.without` names. The store's real code always runs every check,
    /// so this edits the request in a way that makes that one check pass.
    fn unchecked(&self, state: &State, mut request: Request) -> Request {
        let token = state.incarnation.token;
        let Some(part) = self.without else { return request };
        match &mut request {
            Request::Take(acquisition) => match (part, state.record) {
                (Part::Incarnation, _) => acquisition.incarnation = token,
                (Part::Comparison, record) => {
                    let records = record.map(|record| (node(), record));
                    acquisition.overlapping = records.into_iter().collect();
                }
                (Part::Mark, Some(record)) => {
                    let read = acquisition.overlapping.iter_mut();
                    read.for_each(|(_, read)| read.mark = record.mark);
                }
                _ => {}
            },
            Request::Write(update) => match (part, state.record) {
                (Part::Incarnation, _) => update.incarnation = token,
                (Part::Comparison, Some(record)) => update.read = (record.stamp, record.mark),
                (Part::Mark, Some(record)) => update.read.1 = record.mark,
                (Part::End, _) => update.not_before = UnixTime::EPOCH,
                _ => {}
            },
        }
        request
    }
}
