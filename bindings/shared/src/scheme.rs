//! `Scheme`: parses, formats and inspects ids, without a generator.

use std::ops::{Deref, RangeInclusive};
use std::sync::Arc;

use idgen::succession::{Issuer, Succession};
use idgen::uuid::AnyUuid;
use idgen::{ParseIdError, Recipe, UnixTime, interned};

use crate::advice::Advice;
use crate::{Error, Form, Inspection, TextBuf};

/// A scheme, and its predecessor if it has one. It is cheap to clone. No call waits, or needs a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scheme {
    scheme: &'static idgen::Scheme,
    succession: Option<Arc<Succession>>,
}

/// Looks for the scheme of an id that is invalid, or that may belong to a predecessor.
type Find = fn(&Scheme, u128) -> Result<&'static idgen::Scheme, Error>;

/// An id's 8 or 16 bytes, the highest first, in a stack buffer that dereferences to a slice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IdBytes {
    bytes: [u8; 16],
    /// 8 for a 64-bit id, and otherwise 0.
    start: u8,
}

impl Deref for IdBytes {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        &self.bytes[self.start.into()..]
    }
}

impl Scheme {
    /// The scheme with this name, or else that of the configuration file with this path.
    ///
    /// # Errors
    /// If there is neither, or the file is wrong.
    pub fn find(scheme: &str) -> Result<Self, Error> {
        if let Some(entry) = idgen::find(scheme) {
            return Ok(Self::new(&entry.scheme, None));
        }
        let recipe = Recipe::load_with_data(scheme)?;
        Ok(Self::new(interned(&recipe.scheme), recipe.succession.as_ref()))
    }

    /// The scheme that accepts any 128 bits, and writes them as a UUID.
    #[must_use]
    pub fn any_uuid() -> Self {
        Self::new(const { &idgen::Scheme::of::<AnyUuid>() }, None)
    }

    /// The names of the built-in schemes, except those whose ids need data, such as a shard. Programs
    /// loop over these names and generate ids without any.
    pub fn names() -> impl Iterator<Item = &'static str> {
        let schemes = idgen::catalog().iter().chain(idgen::presets()).map(|entry| &entry.scheme);
        schemes.filter(|scheme| scheme.refuse_data().is_ok()).map(|scheme| scheme.name.as_str())
    }

    #[inline]
    pub(crate) fn new(scheme: &'static idgen::Scheme, succession: Option<&Succession>) -> Self {
        Self { scheme, succession: succession.map(|both| Arc::new(*both)) }
    }

    /// The name.
    #[must_use]
    pub const fn name(&self) -> &str {
        self.scheme.name.as_str()
    }

    /// The width of the ids: 64 or 128.
    #[must_use]
    #[inline]
    pub const fn bits(&self) -> u8 {
        self.scheme.layout.width()
    }

    /// Whether every id is below 2^63, so that a signed 64-bit integer can hold it.
    #[must_use]
    pub const fn fits_signed(&self) -> bool {
        self.bits() == 64 && self.scheme.layout.significant_bits() < 64
    }

    /// Whether each id needs a value from the caller, such as a shard.
    #[must_use]
    pub fn needs_data(&self) -> bool {
        self.scheme.refuse_data().is_err()
    }

    /// The default text form. The ids are UUIDs if it is [`Form::Uuid`].
    #[must_use]
    pub const fn form(&self) -> Form {
        self.scheme.text
    }

    /// Parses an id from a string in this encoding, or in the default one.
    ///
    /// # Errors
    /// If the text is not an id of the scheme.
    #[inline]
    pub fn parse(&self, text: &str, form: Option<Form>) -> Result<u128, Error> {
        match self.try_parse(text.as_bytes(), form) {
            Some(id) => Ok(id),
            None => self.parse_or_explain(text, form),
        }
    }

    /// Like [`parse`](Self::parse), for any bytes. It builds no error message.
    #[must_use]
    #[inline(always)]
    pub fn try_parse(&self, text: &[u8], form: Option<Form>) -> Option<u128> {
        match self.succession {
            None => self.scheme.try_parse_as(text, form.unwrap_or(self.scheme.text)),
            Some(_) => self.try_parse_after_change(text, form),
        }
    }

    /// Returns whether a number is an id of the scheme. It builds no error message.
    #[must_use]
    #[inline]
    pub fn is_valid(&self, id: u128) -> bool {
        self.try_find(id, Self::find_scheme_of).is_some()
    }

    /// Formats an id in this encoding, or in the default one.
    ///
    /// # Errors
    /// If the number is not an id of the scheme.
    #[inline]
    pub fn format(&self, id: u128, form: Option<Form>) -> Result<TextBuf, Error> {
        let scheme = self.scheme_of(id)?;
        Ok(scheme.format_as(id, form.unwrap_or(scheme.text)))
    }

    /// Like [`format`](Self::format), but builds no error message, and passes the text to `write`.
    /// An `Option` would hold the text at an odd address, where copying it stalls the CPU.
    #[inline(always)]
    pub fn try_format<R>(
        &self,
        id: u128,
        form: Option<Form>,
        write: impl FnOnce(TextBuf) -> R,
    ) -> Option<R> {
        let scheme = self.try_find(id, Self::find_scheme_of)?;
        Some(write(scheme.format_as(id, form.unwrap_or(scheme.text))))
    }

    /// Formats an id that this scheme has parsed or generated, in the default encoding.
    #[must_use]
    #[inline]
    pub fn text(&self, id: u128) -> TextBuf {
        let scheme = self.try_find(id, Self::find_scheme_of).unwrap_or(self.scheme);
        scheme.format_as(id, scheme.text)
    }

    /// Returns the time at which an id's tick began, in nanoseconds since 1970.
    ///
    /// # Errors
    /// If the number is not an id of the scheme or its predecessor, or the scheme keeps no time.
    #[inline]
    pub fn time(&self, id: u128) -> Result<i128, Error> {
        match self.issuer_of(id)?.time(id) {
            Some(time) => Ok(time.as_nanos()),
            None => Err(self.has_no_time()),
        }
    }

    /// Like [`time`](Self::time). It builds no error message, and its result stays in registers.
    #[must_use]
    #[inline(always)]
    pub fn try_time(&self, id: u128) -> Option<i128> {
        self.try_find(id, Self::find_issuer_of)?.time(id).map(UnixTime::as_nanos)
    }

    /// Decodes an id into its fields.
    ///
    /// # Errors
    /// If the number is not an id of the scheme, or of the one that it has replaced.
    #[inline]
    pub fn inspect(&self, id: u128) -> Result<Inspection, Error> {
        Ok(Inspection::new(self.issuer_of(id)?, id))
    }

    /// Returns the smallest and the largest id with `from <= time < to`, or `None` if there is
    /// none.
    ///
    /// # Errors
    /// If `to` is before `from`, or the ids are not in the order of their time.
    pub fn between(&self, from: i128, to: i128) -> Result<Option<RangeInclusive<u128>>, Error> {
        let from = UnixTime::from_nanos(from);
        let to = UnixTime::from_nanos(to);
        let between =
            |scheme: &idgen::Scheme| scheme.words_between(from, to).map_err(Error::invalid);
        let Some(both) = &self.succession else { return between(self.scheme) };

        // After a layout change, search each scheme within its own range of ids.
        let mut found = Vec::new();
        for (scheme, ids) in both.parts() {
            let within = between(&scheme)?
                .map(|range| *range.start().max(ids.start())..=*range.end().min(ids.end()));
            found.extend(within.filter(|range| !range.is_empty()));
        }

        if found.len() > 1 && !both.keeps_order() {
            return Err(Error::invalid(format_args!(
                "the layout changed at {}, and later ids do not sort after earlier ones; query the \
                 times before and after the change separately",
                both.change()
            )));
        }
        Ok(found.first().zip(found.last()).map(|(first, last)| *first.start()..=*last.end()))
    }

    /// The id's 8 or 16 bytes, the highest first.
    ///
    /// # Errors
    /// If the number is not an id of the scheme.
    #[inline]
    pub fn to_bytes(&self, id: u128) -> Result<IdBytes, Error> {
        self.scheme_of(id)?;
        Ok(IdBytes { bytes: id.to_be_bytes(), start: 16 - self.bits() / 8 })
    }

    /// Reads the result of [`to_bytes`](Self::to_bytes).
    ///
    /// # Errors
    /// If the bytes are not an id of the scheme.
    #[inline]
    pub fn read_bytes(&self, bytes: &[u8]) -> Result<u128, Error> {
        self.check_byte_count(bytes.len())?;
        let id = match bytes.try_into() {
            Ok(narrow) => u64::from_be_bytes(narrow).into(),
            Err(_) => u128::from_be_bytes(bytes.try_into().unwrap_or_default()),
        };
        self.checked(id)
    }

    /// Checks the number of bytes, before a package copies them for [`read_bytes`](Self::read_bytes).
    ///
    /// # Errors
    /// If an id of the scheme has another number of bytes.
    #[inline]
    pub fn check_byte_count(&self, count: usize) -> Result<(), Error> {
        let expected = self.bits() / 8;
        if count == usize::from(expected) {
            return Ok(());
        }

        Err(Error::invalid(format_args!(
            "expected {expected} bytes for an id of {}, found {count}",
            self.name()
        )))
    }

    /// An id with this time, whose other bits are random. Ids of one tick have no order.
    ///
    /// # Errors
    /// If the layout has no such time, or too few random bits: its ids would repeat.
    pub fn at(&self, time: i128) -> Result<u128, Error> {
        self.scheme.at(UnixTime::from_nanos(time)).map_err(Error::invalid)
    }

    /// The shard of a key: its [hash](idgen::instagram::hash_of_key) modulo the number of shards.
    ///
    /// # Errors
    /// If the layout has no field `shard`.
    pub fn shard_of_key(&self, key: &[u8]) -> Result<u64, Error> {
        let field = self.scheme.layout.field("shard").ok_or_else(|| {
            Error::invalid(format_args!(
                "{} ids have no shard; use the scheme sharded",
                self.name()
            ))
        })?;
        Ok(idgen::instagram::hash_of_key(key) & field.max())
    }

    /// Returns the number if it is an id of the scheme.
    #[inline]
    pub(crate) fn checked(&self, id: u128) -> Result<u128, Error> {
        self.scheme_of(id).map(|_| id)
    }

    /// Checks an id, and returns the scheme that formats it.
    #[inline(always)]
    pub(crate) fn scheme_of(&self, id: u128) -> Result<&'static idgen::Scheme, Error> {
        if self.is_only_scheme_of(id) { Ok(self.scheme) } else { self.find_scheme_of(id) }
    }

    /// Like [`scheme_of`](Self::scheme_of), for a call that reads the id's fields. Those would be
    /// wrong for an id of a scheme that came before the predecessor, so it is refused.
    #[inline(always)]
    fn issuer_of(&self, id: u128) -> Result<&'static idgen::Scheme, Error> {
        if self.is_only_scheme_of(id) { Ok(self.scheme) } else { self.find_issuer_of(id) }
    }

    /// Like [`scheme_of`](Self::scheme_of) or [`issuer_of`](Self::issuer_of), without an error.
    #[inline(always)]
    fn try_find(&self, id: u128, find: Find) -> Option<&'static idgen::Scheme> {
        if self.is_only_scheme_of(id) { Some(self.scheme) } else { self.find_quietly(id, find) }
    }

    #[cold]
    #[inline(never)]
    fn find_quietly(&self, id: u128, find: Find) -> Option<&'static idgen::Scheme> {
        self.succession.as_ref()?;
        find(self, id).ok()
    }

    /// Returns whether this is the usual case: the id is valid, and the layout has never changed.
    #[inline(always)]
    fn is_only_scheme_of(&self, id: u128) -> bool {
        self.succession.is_none() && self.scheme.layout.fits(id)
    }

    #[cold]
    fn find_scheme_of(&self, id: u128) -> Result<&'static idgen::Scheme, Error> {
        // After a layout change, each scheme owns a range of ids.
        let owner = self.succession.as_ref().and_then(|both| both.scheme_of(id));
        let scheme = owner.map_or(self.scheme, |owner| self.kept(&owner));

        scheme.layout.check(id).map_err(Error::invalid)?;
        Ok(scheme)
    }

    #[cold]
    fn find_issuer_of(&self, id: u128) -> Result<&'static idgen::Scheme, Error> {
        match self.succession.as_ref().map(|both| both.issuer_of(id)) {
            Some(Issuer::Predecessor(scheme) | Issuer::Successor(scheme)) => Ok(self.kept(&scheme)),
            None | Some(Issuer::Unknown) => self.find_scheme_of(id),
            Some(Issuer::PossiblyEarlier(since)) => {
                self.scheme.layout.check(id).map_err(Error::invalid)?;
                Err(Error::invalid(format_args!(
                    "{id} is not an id of {} from {since} onwards; to inspect an older id, use the \
                     earlier configuration file",
                    self.scheme.name
                )))
            }
        }
    }

    /// Returns a copy of a scheme that is never freed. Only a predecessor needs the lock of `interned`.
    fn kept(&self, scheme: &idgen::Scheme) -> &'static idgen::Scheme {
        if scheme == self.scheme { self.scheme } else { interned(scheme) }
    }

    #[cold]
    fn try_parse_after_change(&self, text: &[u8], form: Option<Form>) -> Option<u128> {
        self.read(str::from_utf8(text).ok()?, form).ok()
    }

    fn read(&self, text: &str, form: Option<Form>) -> Result<u128, ParseIdError> {
        match self.succession.as_ref().and_then(|both| both.parse_in_range(text, form)) {
            Some(id) => Ok(id),
            None => self.scheme.parse_as(text, form.unwrap_or(self.scheme.text)),
        }
    }

    #[cold]
    fn parse_or_explain(&self, text: &str, form: Option<Form>) -> Result<u128, Error> {
        self.read(text, form).map_err(|error| {
            // Java keeps every 128-bit id in a `UUID`, so its libraries may format a ULID as one.
            if self.bits() == 128 && self.scheme.try_parse_as(text.as_bytes(), Form::Uuid).is_some()
            {
                Error::invalid(format_args!("{error}, but the string looks like a UUID"))
                    .advising(Advice::ParseUuid)
            } else {
                Error::invalid(error)
            }
        })
    }

    #[cold]
    fn has_no_time(&self) -> Error {
        Error::invalid(format_args!("an id of {} has no time", self.name()))
    }
}

/// The text form with this name: `decimal`, `hex`, `base32`, `base58`, `base62` or `uuid`.
///
/// # Errors
/// If there is no such form.
pub fn form(name: &str) -> Result<Form, Error> {
    name.parse().map_err(Error::invalid)
}
