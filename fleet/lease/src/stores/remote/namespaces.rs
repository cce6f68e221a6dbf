//! Reads a namespace on a server, and changes its record.
//!
//! A *loss* means that the server may have forgotten writes, as after a failover or a restore. The
//! client then records a new *incarnation* of the namespace, whose windows begin after all
//! forgotten ones. Each write names the incarnation's *token*, so a new token makes all holders
//! read the record again.

use core::time::Duration;
use std::sync::Arc;

use idgen_core::{Name, UnixTime};

use super::server::{Namespace, Reading, Rewrite, Server};
use super::{Incarnation, Margins, after, before, nanos};
use crate::rules::fleet_record::{FENCED, PLAIN};
use crate::stores::notes::key;
use crate::{Block, StoreError};

pub(crate) use crate::rules::records::TRIES;

/// How far a server's clock may be ahead of a client's when the client records a loss. The time of
/// a loss decides where all later windows begin, so one clock alone is not trusted with it.
pub const CLOCKS_AGREE_WITHIN: Duration = Duration::from_secs(5);

/// How far the client's clock may be ahead instead. The wait after a loss counts from the later
/// clock, so no id repeats, but the whole fleet waits that much longer. A client that is farther
/// ahead would be past the end of every window of the usual length.
const CLIENT_AHEAD_WITHIN: Duration = Duration::from_secs(11);

/// Two clients that record a loss within this time have noticed the same one.
const SAME_MOMENT: Duration = Duration::from_millis(100);

/// A [`Reading`], with this machine's wall time before and after the request.
pub(crate) struct TimedReading {
    pub(crate) reading: Reading,
    sent_at: UnixTime,
    answered_at: UnixTime,
}

/// A namespace's record without its incarnation: see [`Namespace`].
#[derive(Clone, Copy)]
pub(crate) struct NamespaceSettings<'a> {
    pub(crate) format: u64,
    pub(crate) realm: &'a str,
    pub(crate) margins: Margins,
}

impl<'a> NamespaceSettings<'a> {
    pub(crate) fn from_record(record: &'a Namespace) -> Self {
        Self { format: record.format, realm: &record.realm, margins: record.margins }
    }
}

/// The namespaces on a server.
#[derive(Clone, Debug)]
pub(crate) struct Namespaces(pub(crate) Arc<dyn Server>);

impl Namespaces {
    /// Reads a namespace's record, and the records that overlap `block` (all if `None`).
    pub(crate) fn read(
        &self,
        name: Name,
        block: Option<Block>,
    ) -> Result<TimedReading, StoreError> {
        let sent_at = self.0.clock().wall();
        let reading = self.0.read(name, block)?;
        self.check_format(&reading)?;
        Ok(TimedReading { reading, sent_at, answered_at: self.0.clock().wall() })
    }

    /// Reads all records of each namespace.
    pub(crate) fn read_each(&self, names: &[Name]) -> Result<Vec<Reading>, StoreError> {
        let readings = self.0.read_each(names)?;
        readings.iter().try_for_each(|reading| self.check_format(reading))?;
        Ok(readings)
    }

    fn check_format(&self, reading: &Reading) -> Result<(), StoreError> {
        if let Some(format) = reading.namespace.as_ref().map(|record| record.format)
            && ![PLAIN, FENCED].contains(&format)
        {
            let why = format!(
                "its records have format {format}, and this version of idgen only knows {PLAIN} \
                 and {FENCED}; update the program"
            );
            return Err(self.server_error("read node ids", why));
        }
        Ok(())
    }

    /// Begins a new incarnation, whose windows begin after all that the server may have forgotten.
    /// The server may have granted windows until `granted_until`, or until now if that is later.
    ///
    /// Returns `false` if the caller must read again, because the record has changed or the server had
    /// no identity.
    pub(crate) fn record_loss(
        &self,
        name: Name,
        read: &TimedReading,
        settings: NamespaceSettings<'_>,
        granted_until: UnixTime,
    ) -> Result<bool, StoreError> {
        let NamespaceSettings { format, realm, margins } = settings;
        let Reading { server, now, namespace, .. } = &read.reading;
        let Some(server) = server.clone() else {
            self.0.prepare()?;
            return Ok(false);
        };
        self.check_clocks(read, &margins)?;

        // The wait must count from the latest time at which a forgotten window can have been
        // granted. The server's clock may have fallen behind in the failover, so this machine's
        // clock counts too, minus the skew by which it may be ahead.
        let lost_at = before(read.sent_at, margins.max_skew).max(*now).max(granted_until);
        let old = namespace.as_ref().map(|record| &record.incarnation);
        if old.is_some() {
            self.note_loss(name, lost_at)?;
        }

        // The wait counts from `first_seen`. A wait that is under way must not get shorter.
        let first_seen = Some(lost_at).max(old.and_then(|old| old.first_seen));
        let incarnation = Incarnation { token: self.0.random()?, server, first_seen };
        let record = Namespace { format, realm: realm.into(), margins, incarnation };
        self.0.rewrite(name, Rewrite { replaces: old.map(|old| old.token), record, is_loss: true })
    }

    /// When a loss was last recorded in a namespace that existed. The incarnation's `first_seen`
    /// does not show that, because it can have been [raised](super::longer_wait).
    pub(crate) fn lost_at(&self, name: Name) -> Result<Option<UnixTime>, StoreError> {
        Ok(self.0.note(&key("lost", name))?.as_deref().and_then(time_in_note))
    }

    /// Writes the note that `lost_at` reads.
    ///
    /// Many clients notice the same loss. One note is enough, so a refused write is no failure.
    pub(crate) fn note_loss(&self, name: Name, time: UnixTime) -> Result<(), StoreError> {
        let key = key("lost", name);
        let old = self.0.note(&key)?;
        let noted = old.as_deref().and_then(time_in_note);

        let is_new_loss = noted.is_none_or(|noted| noted < before(time, SAME_MOMENT));
        if is_new_loss {
            let millis_rounded_up = time.as_millis() + 1;
            self.0.replace_note(&key, old.as_deref(), &millis_rounded_up.to_string())?;
        }
        Ok(())
    }

    /// Reads the record of each namespace, except for `besides`.
    pub(crate) fn read_all(
        &self,
        besides: Option<Name>,
    ) -> Result<Vec<(Name, TimedReading)>, StoreError> {
        let names = self.0.likely_namespaces()?.into_iter().filter(|&name| Some(name) != besides);
        names.map(|name| Ok((name, self.read(name, Some(Block::FIRST))?))).collect()
    }

    /// Records a loss in these namespaces, and in everything else that the server keeps.
    pub(crate) fn record_loss_in(&self, all: &[(Name, TimedReading)]) -> Result<(), StoreError> {
        self.0.record_loss()?;
        all.iter().try_for_each(|(name, read)| self.record_loss_of(*name, read))
    }

    /// Records a loss in one namespace, if it exists.
    pub(crate) fn record_loss_of(&self, name: Name, read: &TimedReading) -> Result<(), StoreError> {
        let Some(record) = &read.reading.namespace else { return Ok(()) };

        // The caller knows of no lost window, so `EPOCH` lets the wait count from now. If the write
        // is refused, another client has just begun a new incarnation, which is as good.
        self.record_loss(name, read, NamespaceSettings::from_record(record), UnixTime::EPOCH)?;
        Ok(())
    }

    /// Gives a namespace this format and a new token, so that the next write of each holder fails.
    /// Its windows begin where they did. Returns `false` if the record has changed.
    pub(crate) fn replace_token(
        &self,
        name: Name,
        old: &Namespace,
        format: u64,
    ) -> Result<bool, StoreError> {
        let incarnation = Incarnation { token: self.0.random()?, ..old.incarnation.clone() };
        let record = Namespace { format, incarnation, ..old.clone() };
        let replaces = Some(old.incarnation.token);
        self.0.rewrite(name, Rewrite { replaces, record, is_loss: false })
    }

    /// Fails if the server's clock and this machine's disagree.
    pub(crate) fn check_clocks(
        &self,
        read: &TimedReading,
        margins: &Margins,
    ) -> Result<(), StoreError> {
        let now = read.reading.now;
        let tolerance = CLOCKS_AGREE_WITHIN.max(margins.max_skew + margins.server_skew);
        let (direction, own_time) = if now > after(read.answered_at, tolerance) {
            ("ahead of", read.answered_at)
        } else if after(now, tolerance.max(CLIENT_AHEAD_WITHIN)) < read.sent_at {
            ("behind", read.sent_at)
        } else {
            return Ok(());
        };

        let seconds = (now.as_nanos() - own_time.as_nanos()).abs() / nanos(Duration::from_secs(1));
        let why = format!(
            "the server is new or may have lost writes, and its clock is {seconds} s {direction} \
             this machine's; correct the clock that is wrong (date -u), and id generation will \
             start"
        );
        Err(self.server_error("begin granting node ids", why))
    }

    pub(crate) fn server_error(&self, doing: &'static str, why: impl Into<String>) -> StoreError {
        StoreError::Server { doing, place: self.0.place().into(), source: why.into().into() }
    }

    pub(crate) fn contention_error(&self) -> StoreError {
        self.server_error("read node ids", "other clients keep changing the namespace's record")
    }
}

/// A malformed note counts as missing, and the next loss overwrites it.
fn time_in_note(millis: &str) -> Option<UnixTime> {
    millis.parse().ok().map(UnixTime::from_millis)
}
