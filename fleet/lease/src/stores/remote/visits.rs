//! Tells the fleet's own store from a copy of its files.
//!
//! A copy has the same records, and would grant the same node ids. To the server, being copied looks
//! like a crash: either begins a new *run*. So the store records the *places* (hosts and database) at
//! which the fleet has reached it, and the run of the last *visit* from one of them.
//!
//! | a process starts at | the run is the visited one | the run has changed |
//! |---|---|---|
//! | a recorded place | goes on | records a visit: this was a crash or a failover |
//! | another place | records the place: this is a proxy or a second name | is refused |
//!
//! The place that an address was printed for counts as recorded. So does the first place of a store
//! that has recorded none.

use std::sync::atomic::Ordering;

use super::client::Client;
use crate::StoreError;
use crate::rules::records::{Records, TRIES, contention_error, identity_error};

/// The key of the note. Its text is the format 1, and then `.CHECKSUM` for each place.
const PLACES: &str = "places";

/// How many places fit in a note.
const MOST_PLACES: usize = 28;

impl Client {
    /// Fails if the server may be a copy of the store. Otherwise records this process's place. Only
    /// the first successful call asks the server.
    ///
    /// # Errors
    /// Also if the server cannot be reached.
    pub fn admit_place(&self) -> Result<(), StoreError> {
        let is_admitted = &self.shared.is_place_admitted;
        if self.terms.accepts_doubtful_server
            || is_admitted.load(Ordering::Relaxed)
            || !self.server().has_runs()
        {
            return Ok(());
        }

        let places = self.note(PLACES)?;
        if !self.is_among(places.as_deref()) {
            if self.is_in_doubt(places.as_deref())? {
                return Err(self.possible_copy_error());
            }
            self.record_place()?;
        }
        is_admitted.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Returns the error with which [`admit_place`](Self::admit_place) would refuse a starting
    /// process. Writes nothing.
    ///
    /// # Errors
    /// If the server cannot be reached.
    pub fn doubt_about_place(&self) -> Result<Option<StoreError>, StoreError> {
        if !self.server().has_runs() {
            return Ok(None);
        }

        let places = self.note(PLACES)?;
        let is_refused =
            !self.is_among(places.as_deref()) && self.is_in_doubt(places.as_deref())?;
        Ok(is_refused.then(|| self.possible_copy_error()))
    }

    /// Fails if the server is a copy of the store, or may be one. Writes nothing.
    ///
    /// # Errors
    /// Also if the server cannot be reached.
    pub fn check_is_original(&self) -> Result<(), StoreError> {
        self.check_not_a_copy()?;
        self.doubt_about_place()?.map_or(Ok(()), Err)
    }

    /// Returns whether the address of `other` is one at which the fleet has used this store: the
    /// printed place, or a recorded one. Returns `None` if there is neither to compare it with.
    ///
    /// # Errors
    /// If the server cannot be reached.
    #[doc(hidden)]
    pub fn knows_place_of(&self, other: &Self) -> Result<Option<bool>, StoreError> {
        let places = if self.server().has_runs() { self.note(PLACES)? } else { None };
        let is_recorded = places.map(|places| other.is_among(Some(&places)));

        let mut with_our_place = other.clone();
        with_our_place.terms.place = self.terms.place;
        // `None` is less than any `Some`, and `false` is less than `true`.
        Ok(is_recorded.max(with_our_place.is_at_printed_place()))
    }

    /// Returns whether the server shows that it has loaded a dump since the fleet's last visit.
    ///
    /// # Errors
    /// If the server cannot be reached.
    #[doc(hidden)]
    pub fn has_loaded_dump(&self) -> Result<bool, StoreError> {
        self.server().is_copy()
    }

    /// Returns whether the server was restarted or replaced since the fleet's last visit.
    ///
    /// # Errors
    /// If the server cannot be reached.
    #[doc(hidden)]
    pub fn has_new_run(&self) -> Result<bool, StoreError> {
        let was_visited = self.server().has_runs() && self.note(PLACES)?.is_some();
        Ok(was_visited && !self.server().is_run_visited()?)
    }

    /// Records the operator's declaration that this server is now the fleet's store.
    ///
    /// # Errors
    /// If the server cannot be reached.
    pub fn adopt_server(&self) -> Result<(), StoreError> {
        if self.server().has_runs() {
            self.record_place()?;
        }
        self.review_settings()
    }

    /// With `durable=true`, checks the server's settings: see
    /// [`Server::review_settings`](super::Server::review_settings).
    ///
    /// # Errors
    /// If the server cannot be reached.
    pub fn review_settings(&self) -> Result<(), StoreError> {
        if self.terms.is_durable {
            self.server().review_settings(&self.identity()?)
        } else {
            Ok(())
        }
    }

    /// Records a visit to the server with this identity, and checks its settings, once for each
    /// identity.
    ///
    /// No grant depends on the call, so a failure is left for a later call to repair.
    #[doc(hidden)]
    pub fn visit(&self, identity: &str) {
        if self.memory().visited.as_deref() == Some(identity) {
            return;
        }

        let is_at_own_place = self.shared.is_place_admitted.load(Ordering::Relaxed)
            || self.is_at_printed_place() == Some(true);
        let is_recorded = !is_at_own_place || self.server().record_visit(identity).is_ok();
        let is_reviewed = !self.terms.is_durable || self.server().review_settings(identity).is_ok();
        if is_recorded && is_reviewed {
            self.memory().visited = Some(identity.into());
        }
    }

    /// Whether this process's place is in the text of the note, in any spelling.
    fn is_among(&self, places: Option<&str>) -> bool {
        let labels = self.labels();
        recorded(places).any(|place| labels.iter().any(|label| checksum(label) == place))
    }

    /// Whether a process whose place is not among `places` may have come to a copy.
    fn is_in_doubt(&self, places: Option<&str>) -> Result<bool, StoreError> {
        if places.is_none() || self.is_at_printed_place() == Some(true) {
            return Ok(false);
        }
        Ok(!self.server().is_run_visited()?)
    }

    /// Returns the checksums of the recorded places, oldest first.
    pub(crate) fn recorded_places(&self) -> Result<Vec<u32>, StoreError> {
        let places = if self.server().has_runs() { self.note(PLACES)? } else { None };
        let checksums = recorded(places.as_deref()).map(|place| u32::from_str_radix(place, 16));
        Ok(checksums.flatten().collect())
    }

    /// Puts this process's place at the end of the list, even if the list has it already.
    pub(crate) fn record_place_as_newest(&self) -> Result<(), StoreError> {
        if !self.server().has_runs() {
            return Ok(());
        }

        let own = checksum(&self.label());
        self.append_place_unless(|places| recorded(places).last() == Some(own.as_str()))
    }

    fn record_place(&self) -> Result<(), StoreError> {
        self.append_place_unless(|places| self.is_among(places))
    }

    fn append_place_unless(
        &self,
        is_done: impl Fn(Option<&str>) -> bool,
    ) -> Result<(), StoreError> {
        // The visit comes first, or a process at another place could find only the list.
        self.server().record_visit(&self.identity()?)?;

        let own = checksum(&self.label());
        for _ in 0..TRIES {
            let old = self.note(PLACES)?;
            if is_done(old.as_deref()) {
                return Ok(());
            }

            let mut places: Vec<_> =
                recorded(old.as_deref()).filter(|&place| place != own).collect();
            if places.len() == MOST_PLACES {
                // Keep the oldest place, at which the store was usually set up.
                places.remove(1);
            }
            places.push(&own);
            if self.replace_note(PLACES, old.as_deref(), &format!("1.{}", places.join(".")))? {
                return Ok(());
            }
        }
        Err(contention_error(self))
    }

    fn possible_copy_error(&self) -> StoreError {
        let fact = "may be a copy of the store, because the fleet has never used this address, and \
            the server was restarted or replaced since the fleet's last request";
        identity_error(self, fact)
    }
}

fn recorded(places: Option<&str>) -> impl Iterator<Item = &str> {
    places.into_iter().flat_map(|text| text.split('.').skip(1))
}

fn checksum(label: &str) -> String {
    format!("{:08x}", crc32fast::hash(label.as_bytes()))
}
