//! Reads ids with an `AnyIds`. After a change of layout, each id is read with the scheme that has
//! generated it.

use idgen_core::layout::WordError;
use idgen_core::succession::Succession;
use idgen_core::{Inspection, ParseIdError, Scheme};

use super::AnyIds;
use crate::ids::any_id::{AnyId, interned};

impl AnyIds {
    /// Parses an id from a string in the scheme's default encoding. If the scheme is a
    /// [successor](crate::succession), an id of the old scheme keeps that scheme.
    ///
    /// See [`Ids::parse`](crate::Ids::parse) for an example.
    ///
    /// # Errors
    /// Returns an error if the string is not a valid id of this scheme.
    pub fn parse(&self, text: &str) -> Result<AnyId, ParseIdError> {
        if let Some(word) = self.successions().find_map(|both| both.parse_in_range(text, None))
            && let Some(old) = self.earlier_scheme_of(word)
        {
            return Ok(AnyId::unchecked(word, old).succeeded_by(self.handle.scheme));
        }

        let scheme = self.scheme();
        Ok(AnyId::unchecked(scheme.parse(text)?, scheme))
    }

    /// Converts an [integer](AnyId::word) to an id, for example after reading it from a database.
    /// As in [`parse`](Self::parse), an id of a successor's old scheme keeps that scheme.
    ///
    /// See [`Ids::id_of`](crate::Ids::id_of) for an example.
    ///
    /// # Errors
    /// Returns an error if the integer is not a valid id of this scheme.
    pub fn id_of(&self, word: impl Into<u128>) -> Result<AnyId, WordError> {
        let word = word.into();
        let id = match self.earlier_scheme_of(word) {
            Some(old) => AnyId::unchecked(word, old).succeeded_by(self.handle.scheme),
            None => AnyId::unchecked(word, self.scheme()),
        };
        id.scheme().layout.check(word).map(|()| id)
    }

    /// Returns an id's timestamp and fields, like [`Ids::inspect`](crate::Ids::inspect). This is the
    /// same as [`AnyId::inspect`].
    #[must_use]
    pub const fn inspect(&self, id: AnyId) -> Inspection {
        id.inspect()
    }

    /// Returns the scheme of an id, given its integer value. If the handle's scheme is a
    /// [successor](crate::succession), that can be the old scheme.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// let ids = idgen::AnyIds::for_test("snowflake", 7)?;
    /// let word = ids.generate()?.word();
    /// assert_eq!(ids.scheme_of(word).name.as_str(), "snowflake");
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn scheme_of(&self, word: u128) -> &'static Scheme {
        self.earlier_scheme_of(word).unwrap_or_else(|| self.scheme_of_own(word))
    }

    /// Returns the last change of layout, whether it comes from a vote or from a file.
    #[doc(hidden)]
    #[must_use]
    pub fn latest_succession(&self) -> Option<&Succession> {
        self.successions().last()
    }

    /// The changes of layout that this handle knows, the older one first.
    fn successions(&self) -> impl Iterator<Item = &Succession> {
        self.configured.as_deref().into_iter().chain(self.succession())
    }

    /// Returns the scheme of an id that a predecessor has generated.
    fn earlier_scheme_of(&self, word: u128) -> Option<&'static Scheme> {
        let mut earlier = self.successions().filter(|both| !both.successor_ids().contains(&word));
        earlier.find_map(|both| both.scheme_of(word)).map(|scheme| interned(&scheme))
    }
}
