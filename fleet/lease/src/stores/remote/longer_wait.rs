//! Makes the wait after a loss cover a longer window than the namespace's record shows.
//!
//! A *loss* means that the server may have forgotten writes, as after a failover or a restore. New
//! windows then wait for the forgotten ones. The wait counts from `first_seen` in the namespace's
//! record, and lasts for the sum of its *margins*.
//!
//! Suppose that a fleet votes to lengthen its windows from 10 s to 60 s, and the server is then
//! restored from a backup that predates the vote. The record says 10 s, but windows of 60 s may
//! still be in use, and only the `window=` option in the addresses shows that. A namespace's
//! margins never change, and all clients compute the wait from the record. So a client postpones
//! `first_seen` by the difference, here 50 s.
//!
//! The new value is computed from the [time of the loss](super::namespaces::Namespaces::lost_at),
//! so it does not matter how many clients do this.

use core::time::Duration;

use idgen_address::Reserve;
use idgen_core::{Name, UnixTime};

use super::client::Client;
use super::namespaces::{CLOCKS_AGREE_WITHIN, TRIES};
use super::server::Namespace;
use super::{Incarnation, after};
use crate::rules::records::Records;
use crate::rules::stored_scheme::time_in;
use crate::{Block, StoreError};

/// A recent wait after a loss that may be too short for the address's window.
#[derive(Clone, Copy)]
struct ShortWait {
    /// The time from which the wait counts at present.
    first_seen: UnixTime,
    /// By how much the address's window is longer than the namespace's.
    extra: Duration,
}

impl Client {
    /// Makes each namespace wait for the window that the address names, counted from its last loss.
    ///
    /// # Errors
    /// If the server cannot be reached.
    pub fn assume_named_window(&self) -> Result<(), StoreError> {
        if !self.terms.requires_window {
            return Ok(());
        }

        // A full listing may need privileges that this user lacks.
        let names = self.namespaces().or_else(|_| self.likely_namespaces())?;
        names.into_iter().try_for_each(|name| self.assume_named_window_in(name))
    }

    fn assume_named_window_in(&self, name: Name) -> Result<(), StoreError> {
        for _ in 0..TRIES {
            let reading = self.namespaces.read(name, Some(Block::FIRST))?.reading;
            let Some(record) = &reading.namespace else { return Ok(()) };
            let Some(wait) = self.short_wait(name, record, reading.now) else { return Ok(()) };

            let lost_at = self.read_or_note_loss_time(name, wait, reading.now)?;
            let needed_first_seen = after(lost_at, wait.extra);
            if wait.first_seen >= needed_first_seen
                || self.postpone_first_seen(name, record, needed_first_seen)?
            {
                return Ok(());
            }
        }
        Err(self.namespaces.contention_error())
    }

    /// The time of the loss that has caused this wait. Writes the note of that loss if it is missing.
    fn read_or_note_loss_time(
        &self,
        name: Name,
        wait: ShortWait,
        now: UnixTime,
    ) -> Result<UnixTime, StoreError> {
        let ShortWait { first_seen, extra } = wait;

        // Earlier releases record a loss without its note, so the note can be of an earlier loss.
        // It is of this one if `first_seen` has been raised, or lies within one raise of it.
        if let Some(noted) = self.namespaces.lost_at(name)? {
            let was_raised = first_seen > now;
            if was_raised || first_seen <= after(noted, extra + CLOCKS_AGREE_WITHIN) {
                return Ok(noted);
            }
        }

        self.namespaces.note_loss(name, first_seen)?;
        Ok(first_seen)
    }

    /// Raises the wait after a recent loss, if the address names a window that no namespace has. The
    /// store may then have forgotten a vote. Returns whether the caller must read the record again.
    ///
    /// A process does this only when it first opens the namespace. Later it would know of the vote.
    pub(super) fn extend_wait_for_lost_vote(
        &self,
        name: Name,
        record: &Namespace,
        now: UnixTime,
    ) -> Result<bool, StoreError> {
        if self.memory().opened.contains(&name) {
            return Ok(false);
        }

        if let Some(wait) = self.short_wait(name, record, now)
            && let Some(lost_at) = self.namespaces.lost_at(name)?
        {
            let needed_first_seen = after(lost_at, wait.extra);
            let would_delay = needed_first_seen > wait.first_seen
                && after(needed_first_seen, record.margins.wait()) > now;
            if would_delay && !self.any_namespace_has_address_window()? {
                // If the write is refused, the record has changed too.
                self.postpone_first_seen(name, record, needed_first_seen)?;
                return Ok(true);
            }
        }

        self.memory().opened.push(name);
        Ok(false)
    }

    /// Compares the namespace's wait with the address's window. Returns `None` if the wait covers that
    /// window, or if any such window has ended by now.
    fn short_wait(&self, name: Name, record: &Namespace, now: UnixTime) -> Option<ShortWait> {
        let extra = self.named_terms().window?.checked_sub(record.margins.longest_window)?;
        let first_seen = record.incarnation.first_seen?;

        // Only a vote lengthens a window, and neither a reserve nor a scheme without time has
        // votes.
        let can_vote = !Reserve::is_namespace(name) && time_in(&record.realm).is_some();
        let is_recent = after(first_seen, extra + record.margins.wait()) > now;
        if can_vote && is_recent && !extra.is_zero() {
            Some(ShortWait { first_seen, extra })
        } else {
            None
        }
    }

    /// Whether some namespace has the window that the address names. An address rounds it up to
    /// whole seconds.
    fn any_namespace_has_address_window(&self) -> Result<bool, StoreError> {
        let all = self.namespaces.read_all(None)?;
        let usual = all.iter().filter(|(name, _)| !Reserve::is_namespace(*name));
        let mut records = usual.filter_map(|(_, read)| read.reading.namespace.as_ref());
        let address_window = self.terms.margins.longest_window;
        Ok(records
            .any(|record| record.margins.longest_window + Duration::from_secs(1) > address_window))
    }

    /// Sets `first_seen`, and makes every client read the record again. Returns `false` if another
    /// client has changed it since `old` was read.
    fn postpone_first_seen(
        &self,
        name: Name,
        old: &Namespace,
        to: UnixTime,
    ) -> Result<bool, StoreError> {
        let incarnation = Incarnation { first_seen: Some(to), ..old.incarnation.clone() };
        self.namespaces.replace_token(name, &Namespace { incarnation, ..old.clone() }, old.format)
    }
}
