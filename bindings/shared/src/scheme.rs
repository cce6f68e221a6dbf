//! `Scheme`: parses, formats and inspects ids, without a generator.

use std::ops::{Deref, RangeInclusive};

use idgen::layout::Kind;
use idgen::succession::{Issuer, Succession};
use idgen::uuid::{Namespace, UuidV3, UuidV5, UuidV8};
use idgen::{ParseIdError, Recipe, UnixTime};

use crate::advice::Advice;
use crate::{Error, Form, TextBuf};

/// A scheme, and its predecessor if it has one. No call waits, or needs a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scheme {
    scheme: idgen::Scheme,
    succession: Option<Succession>,
}

/// The decoded parts of an id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Inspection {
    /// The name of the id's scheme.
    pub scheme: String,
    /// The id in the scheme's text form.
    pub text: String,
    /// When the id's tick began, in nanoseconds since 1970; `None` if the scheme keeps no time.
    pub time: Option<i128>,
    /// The node id; `None` if the layout has none.
    pub node: Option<u64>,
    /// The number within the tick; `None` if the layout has none.
    pub sequence: Option<u64>,
    /// The name and value of each field but the unused ones, from the highest bits to the lowest.
    pub fields: Vec<(String, u64)>,
}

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
            return Ok(Self::new(entry.scheme, None));
        }
        let recipe = Recipe::load_with_data(scheme)?;
        Ok(Self::new(recipe.scheme, recipe.succession))
    }

    /// The names of the built-in schemes, except those whose ids need data, such as a shard. Programs
    /// loop over these names and generate ids without any.
    pub fn names() -> impl Iterator<Item = &'static str> {
        let schemes = idgen::catalog().iter().chain(idgen::presets()).map(|entry| &entry.scheme);
        schemes.filter(|scheme| scheme.refuse_data().is_ok()).map(|scheme| scheme.name.as_str())
    }

    pub(crate) const fn new(scheme: idgen::Scheme, succession: Option<Succession>) -> Self {
        Self { scheme, succession }
    }

    /// The name.
    #[must_use]
    pub const fn name(&self) -> &str {
        self.scheme.name.as_str()
    }

    /// The width of the ids: 64 or 128.
    #[must_use]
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
        self.read(text, form).map_err(|error| self.parse_error(text, error))
    }

    /// Returns whether a string is an id in the default encoding. It builds no error message.
    #[must_use]
    #[inline]
    pub fn is_text_valid(&self, text: &str) -> bool {
        self.read(text, None).is_ok()
    }

    /// Returns whether a number is an id of the scheme. It builds no error message.
    #[must_use]
    #[inline]
    pub fn is_valid(&self, id: u128) -> bool {
        let is_in_range = |both: &Succession| both.scheme_of(id).is_some();
        self.scheme.layout.check(id).is_ok() || self.succession.as_ref().is_some_and(is_in_range)
    }

    /// Formats an id in this encoding, or in the default one.
    ///
    /// # Errors
    /// If the number is not an id of the scheme.
    pub fn format(&self, id: u128, form: Option<Form>) -> Result<TextBuf, Error> {
        self.with_scheme_of(id, |scheme| scheme.format_as(id, form.unwrap_or(scheme.text)))
    }

    /// Returns the time at which an id's tick began, in nanoseconds since 1970.
    ///
    /// # Errors
    /// If the number is not an id of the scheme or its predecessor, or the scheme keeps no time.
    #[inline]
    pub fn time(&self, id: u128) -> Result<i128, Error> {
        let time = self.decode(id, |scheme| {
            // `idgen::Scheme::time` is not inlined, and would decode the other fields too.
            scheme.timebase.map(|base| base.time_of(scheme.layout.unpack(id).tick))
        })?;

        time.map(UnixTime::as_nanos)
            .ok_or_else(|| Error::invalid(format_args!("an id of {} has no time", self.name())))
    }

    /// Decodes an id into its fields.
    ///
    /// # Errors
    /// If the number is not an id of the scheme, or of the one that it has replaced.
    pub fn inspect(&self, id: u128) -> Result<Inspection, Error> {
        let scheme = self.decode(id, |scheme| *scheme)?;

        let layout = &scheme.layout;
        let parts = layout.unpack(id);
        let fields = scheme.fields(id).filter(|(field, _)| field.kind() != Kind::Unused);
        Ok(Inspection {
            scheme: scheme.name.to_string(),
            text: scheme.format(id).to_string(),
            time: scheme.time(id).map(UnixTime::as_nanos),
            node: (layout.node_bits() > 0).then_some(parts.node),
            sequence: (layout.sequence_bits() > 0).then_some(parts.sequence),
            fields: fields.map(|(field, value)| (field.name().to_string(), value)).collect(),
        })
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
        let Some(both) = self.succession else { return between(&self.scheme) };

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
        self.with_scheme_of(id, |_| IdBytes {
            bytes: id.to_be_bytes(),
            start: 16 - self.bits() / 8,
        })
    }

    /// Reads the result of [`to_bytes`](Self::to_bytes).
    ///
    /// # Errors
    /// If the bytes are not an id of the scheme.
    #[inline]
    pub fn read_bytes(&self, bytes: &[u8]) -> Result<u128, Error> {
        let id = match self.bits() {
            64 => bytes.try_into().map(u64::from_be_bytes).map(u128::from),
            _ => bytes.try_into().map(u128::from_be_bytes),
        };
        let id = id.map_err(|_| {
            Error::invalid(format_args!(
                "expected {} bytes for an id of {}, found {}",
                self.bits() / 8,
                self.name(),
                bytes.len()
            ))
        })?;

        self.with_scheme_of(id, |_| id)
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

    /// Checks an id, and passes the scheme that decodes it to `call`.
    #[inline]
    pub(crate) fn with_scheme_of<R>(
        &self,
        id: u128,
        call: impl FnOnce(&idgen::Scheme) -> R,
    ) -> Result<R, Error> {
        // Copying a scheme takes longer than formatting an id, so the usual case borrows it.
        let of_range;
        let scheme = match &self.succession {
            Some(both) => {
                of_range = both.scheme_of(id).unwrap_or(self.scheme);
                &of_range
            }
            None => &self.scheme,
        };

        scheme.layout.check(id).map_err(Error::invalid)?;
        Ok(call(scheme))
    }

    #[inline]
    fn read(&self, text: &str, form: Option<Form>) -> Result<u128, ParseIdError> {
        // After a layout change, each scheme owns a range of ids.
        if let Some(id) = self.succession.as_ref().and_then(|both| both.parse_in_range(text, form))
        {
            return Ok(id);
        }

        self.scheme.parse_as(text, form.unwrap_or(self.scheme.text))
    }

    #[cold]
    fn parse_error(&self, text: &str, error: ParseIdError) -> Error {
        // Java keeps every 128-bit id in a `UUID`, so its libraries may format a ULID as one.
        if self.bits() == 128 && self.scheme.parse_as(text, Form::Uuid).is_ok() {
            Error::invalid(format_args!("{error}, but the string looks like a UUID"))
                .advising(Advice::ParseUuid)
        } else {
            Error::invalid(error)
        }
    }

    /// Like [`with_scheme_of`](Self::with_scheme_of), for a call that reads the id's fields. Those
    /// would be wrong for an id of a scheme that came before the predecessor, so it is refused.
    #[inline]
    fn decode<R>(&self, id: u128, call: impl FnOnce(&idgen::Scheme) -> R) -> Result<R, Error> {
        let Some(both) = &self.succession else { return self.with_scheme_of(id, call) };

        match both.issuer_of(id) {
            Issuer::Predecessor(scheme) | Issuer::Successor(scheme) => Ok(call(&scheme)),
            Issuer::Unknown => self.with_scheme_of(id, call),
            Issuer::PossiblyEarlier(since) => {
                self.scheme.layout.check(id).map_err(Error::invalid)?;
                Err(Error::invalid(format_args!(
                    "{id} is not an id of {} from {since} onwards; to inspect an older id, use the \
                     earlier configuration file",
                    self.scheme.name
                )))
            }
        }
    }
}

/// The text form with this name: `decimal`, `hex`, `base32`, `base58`, `base62` or `uuid`.
///
/// # Errors
/// If there is no such form.
pub fn form(name: &str) -> Result<Form, Error> {
    name.parse().map_err(Error::invalid)
}

/// The UUID of a name: version 3 (MD5), 5 (SHA-1) or 8 (SHA-256). The namespace is `dns`, `url`,
/// `oid`, `x500`, or the text of a UUID.
///
/// # Errors
/// If the version or the namespace is another one.
pub fn uuid_of_name(version: u32, namespace: &str, name: &[u8]) -> Result<u128, Error> {
    let namespace: Namespace = namespace.parse().map_err(Error::invalid)?;
    match version {
        3 => Ok(UuidV3::of_name(namespace, name).into()),
        5 => Ok(UuidV5::of_name(namespace, name).into()),
        8 => Ok(UuidV8::of_name(namespace, name).into()),
        _ => Err(Error::invalid(format_args!(
            "UUID version {version} is not name-based; use version 3, 5 or 8"
        ))),
    }
}
