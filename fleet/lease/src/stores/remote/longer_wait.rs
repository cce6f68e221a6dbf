//! Makes the wait after a loss cover a longer window than the namespace's record shows.
//!
//! A *loss* means that the server may have forgotten writes, as after a failover or a restore. New
//! windows then wait for the forgotten ones. The wait counts from `first_seen` in the namespace's
//! record, and lasts for the sum of its *margins*.
//!
//! A backup can be older than a vote for a longer window. Such windows may still be in use, and only
//! the addresses tell of them. The margins never change, and all clients compute the wait from the
//! record. So a client raises the incarnation's `first_seen` by the difference of the windows.
//!
//! A raise counts from the [time of the loss](super::namespaces::Namespaces::lost_at), so repeating
//! it changes nothing.

use core::time::Duration;

use idgen_core::{Name, UnixTime};

use super::client::Client;
use super::namespaces::{CLOCKS_AGREE_WITHIN, TRIES};
use super::server::Namespace;
use super::{Incarnation, after};
use crate::rules::records::Records;
use crate::rules::reserve::Reserve;
use crate::rules::stored_scheme::time_in;
use crate::{Block, StoreError};

impl Client {
    /// Makes each namespace wait for the window that the address names, counted from its last loss.
    ///
    /// # Errors
    /// If the server cannot be reached.
    pub fn assume_named_window(&self) -> Result<(), StoreError> {
        if !self.terms.requires_window {
            return Ok(());
        }
        let names = self.namespaces().or_else(|_| self.likely_namespaces())?;
        names.into_iter().try_for_each(|name| self.assume_named_window_in(name))
    }

    fn assume_named_window_in(&self, name: Name) -> Result<(), StoreError> {
        for _ in 0..TRIES {
            let reading = self.namespaces.read(name, Some(Block::FIRST))?.reading;
            let Some(known) = &reading.namespace else { return Ok(()) };
            let Some((seen, extra)) = self.shortfall(name, known, reading.now) else {
                return Ok(());
            };
            // Earlier releases record a loss without its note, so the note can be of an earlier loss.
            let explains = |&noted: &UnixTime| {
                seen > reading.now || seen <= after(noted, extra + CLOCKS_AGREE_WITHIN)
            };
            let lost_at = match self.namespaces.lost_at(name)?.filter(explains) {
                Some(noted) => noted,
                None => self.namespaces.note_loss(name, seen).map(|()| seen)?,
            };
            if seen >= after(lost_at, extra) || self.raise(name, known, after(lost_at, extra))? {
                return Ok(());
            }
        }
        Err(self.namespaces.contended())
    }

    /// Raises the wait after a recent loss, if the address names a window that no namespace has. The
    /// store may then have forgotten a vote. Returns whether the caller must read the record again.
    ///
    /// A process does this only when it first opens the namespace. Later it would know of the vote.
    pub(super) fn cover_forgotten_window(
        &self,
        name: Name,
        known: &Namespace,
        now: UnixTime,
    ) -> Result<bool, StoreError> {
        if self.memory().opened.contains(&name) {
            return Ok(false);
        }
        if let Some((seen, extra)) = self.shortfall(name, known, now)
            && let Some(raised) = self.namespaces.lost_at(name)?.map(|it| after(it, extra))
            && raised > seen
            && after(raised, known.margins.wait()) > now
            && !self.has_named_window()?
        {
            return self.raise(name, known, raised).map(|_| true);
        }
        self.memory().opened.push(name);
        Ok(false)
    }

    /// The incarnation's `first_seen`, and by how much the address's window is longer than the
    /// namespace's. Returns `None` if no such window can be out any more.
    fn shortfall(
        &self,
        name: Name,
        known: &Namespace,
        now: UnixTime,
    ) -> Option<(UnixTime, Duration)> {
        let extra = self.named_terms().window?.checked_sub(known.margins.longest_window)?;
        let seen = known.incarnation.first_seen?;
        let can_vote = !Reserve::is_namespace(name) && time_in(&known.realm).is_some();
        let is_recent = after(seen, extra + known.margins.wait()) > now;
        (can_vote && is_recent && !extra.is_zero()).then_some((seen, extra))
    }

    /// Whether some namespace has the window that the address names. An address rounds it up to
    /// whole seconds.
    fn has_named_window(&self) -> Result<bool, StoreError> {
        let all = self.namespaces.read_all(None)?;
        let usual = all.iter().filter(|(name, _)| !Reserve::is_namespace(*name));
        let mut records = usual.filter_map(|(_, read)| read.reading.namespace.as_ref());
        let named = self.terms.margins.longest_window;
        Ok(records.any(|it| it.margins.longest_window + Duration::from_secs(1) > named))
    }

    /// The new token makes every client read the record again. Returns `false` if it has changed.
    fn raise(&self, name: Name, old: &Namespace, to: UnixTime) -> Result<bool, StoreError> {
        let incarnation = Incarnation { first_seen: Some(to), ..old.incarnation.clone() };
        self.namespaces.replace_token(name, &Namespace { incarnation, ..old.clone() }, old.format)
    }
}
