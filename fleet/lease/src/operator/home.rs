//! Tells the places at which the fleet's store is now from those that it has left.
//!
//! The recorded places (see `visits.rs`) travel with each dump, so they include those of
//! every earlier server. A recovery must not take an earlier server for the original of a copy: that it
//! is gone proves nothing. So a move or a recovery that prints an address records the store's *home*:
//! the place of that address, and any other that was just shown to lead to the same store.
//!
//! A place is *current* if it belongs to the home, or was recorded later. Without a home, the place that
//! the address was printed for stands in for it.

use idgen_address::place_checksum;

use crate::StoreError;
use crate::rules::records::{Records, put_note};
use crate::stores::pair::key_of_source;
use crate::stores::remote::Client;

/// The key of the note. Its text is the format 1, `.TIME`, and then `.CHECKSUM` for each place.
const HOME: &str = "home";

/// The contents of the note. A store without it has the default value.
#[derive(Default)]
struct Home {
    /// When it was recorded, in Unix milliseconds. It grows with each change.
    since: u64,
    places: Vec<u32>,
}

impl Home {
    fn of(store: &Client) -> Result<Self, StoreError> {
        let text = store.note(HOME)?.unwrap_or_default();
        let mut fields = text.split('.').skip(1);
        let since = fields.next().and_then(|time| time.parse().ok()).unwrap_or(0);
        let places = fields.filter_map(|place| u32::from_str_radix(place, 16).ok()).collect();
        Ok(Self { since, places })
    }
}

impl Client {
    /// Records that the fleet's store is at this place now, and at no earlier one. `other_name` is the
    /// label of a second address that leads to it.
    ///
    /// # Errors
    /// If the server cannot be reached.
    #[doc(hidden)]
    pub fn record_home(&self, other_name: Option<&str>) -> Result<(), StoreError> {
        self.record_place_as_newest()?;

        let now = u64::try_from(self.wall().as_millis()).unwrap_or(0);
        let since = now.max(Home::of(self)?.since.saturating_add(1));
        let mut text = format!("1.{since}.{:08x}", self.checksum());
        text.extend(other_name.map(|label| format!(".{:08x}", place_checksum(label))));
        put_note(self, HOME, &text)
    }

    /// Returns whether, by this store's records and its address, the address of `other` is a current
    /// place of the fleet's store. Returns `None` if there is nothing to compare it with.
    ///
    /// # Errors
    /// If the server cannot be reached.
    #[doc(hidden)]
    pub fn is_current_place(&self, other: &Self) -> Result<Option<bool>, StoreError> {
        let labels = other.labels();
        let recorded = self.recorded_places()?;
        let mut home = Home::of(self)?.places;

        // A move by an earlier release has recorded no home, but it has noted its source.
        if home.is_empty() {
            for label in &labels {
                if self.note(&key_of_source(label))?.is_some() {
                    return Ok(Some(false));
                }
            }
        }

        // The address counts instead of the home if it was printed later.
        let last_of = |places: &[u32]| recorded.iter().rposition(|place| places.contains(place));
        if let Some(printed) = self.terms.place
            && !home.contains(&printed)
            && (home.is_empty() || last_of(&[printed]) > last_of(&home))
        {
            home = vec![printed];
        }

        let later = match last_of(&home) {
            Some(index) => &recorded[index + 1..],
            None if !home.is_empty() => &[],
            None if recorded.is_empty() => return Ok(None),
            None => &recorded[..],
        };
        let mut spellings = labels.iter().map(|label| place_checksum(label));
        Ok(Some(spellings.any(|place| home.contains(&place) || later.contains(&place))))
    }

    /// Returns whether this store's records show a move or a recovery that those of `other` lack. The
    /// fleet has then left `other`, whatever name leads to it.
    ///
    /// # Errors
    /// If one of the servers cannot be reached.
    #[doc(hidden)]
    pub fn has_left(&self, other: &Self) -> Result<bool, StoreError> {
        let ours = Home::of(self)?.since;
        let theirs = Home::of(other)?.since;
        if ours != theirs {
            return Ok(ours > theirs);
        }

        // An earlier release has recorded only the place for which it printed the address.
        let Some(printed) = self.terms.place else { return Ok(false) };
        let their_places = other.recorded_places()?;
        let is_news_to_other = !their_places.is_empty() && !their_places.contains(&printed);
        Ok(is_news_to_other && self.recorded_places()?.contains(&printed))
    }
}
