//! Ids with data from the caller, such as a shard.
//!
//! **Invariant:** the generator's words are unique without their data. So a handle has one line and one
//! lease for all values.

use idgen_core::layout::{Field, Layout};
use idgen_core::{FieldError, GenerateError, NoShardError, Scheme, Stall, Word};

use super::AnyIds;
use crate::ids::any_id::AnyId;

/// The name of the field that `for_shard` and `generate_for` fill.
pub(in crate::ids) const SHARD: &str = "shard";

/// The values of some data fields, as bits of an id.
#[derive(Clone, Copy, Default)]
#[repr(Rust, packed(8))] // otherwise the tags around it have 128 bits, which are slow to compare
pub(super) struct Values {
    /// The bits of these fields. A handle for tests has drawn them at random.
    mask: u128,
    bits: u128,
}

/// The data that a handle puts into its ids.
#[derive(Clone, Copy)]
pub(super) struct Data {
    values: Values,
    /// The first field without a value.
    missing: Option<&'static Field>,
    /// Whether the generator leaves all data 0. That of `for_test` does not.
    is_blank: bool,
    /// `None` unless the data is blank, the layout has a shard, and all other fields have values.
    shards: Option<Shards>,
}

/// What the fast paths of `generate_for` and `for_shard` need.
#[derive(Clone, Copy)]
#[repr(Rust, packed(8))] // as for `Values`
struct Shards {
    /// The values of the other fields, as bits of an id.
    others: u128,
    offset: u8,
    last: u64,
}

impl Values {
    #[inline(always)]
    pub(super) const fn put_into(self, word: u128) -> u128 {
        word & !self.mask | self.bits
    }

    #[inline]
    pub(super) fn put_into_all(self, words: &mut [u128]) {
        if self.mask != 0 {
            words.iter_mut().for_each(|word| *word = self.put_into(*word));
        }
    }

    /// The value must fit the field.
    fn with(self, field: &Field, value: u64) -> Self {
        let mask = u128::from(field.max()) << field.offset();
        let bits = u128::from(value) << field.offset();
        Self { mask: self.mask | mask, bits: self.bits & !mask | bits }
    }

    fn first_missing(self, layout: &Layout) -> Option<&Field> {
        layout.data_fields().find(|field| field.of(self.mask) == 0)
    }
}

impl Data {
    /// The data of a new handle. `None` if the layout takes none.
    pub(super) fn of(layout: &'static Layout) -> Option<Self> {
        let blank = Self { values: Values::default(), missing: None, is_blank: true, shards: None };
        layout.data_fields().next().map(|_| blank.with(layout, Values::default()))
    }

    /// The same for `for_test`. Released tests get random data from it, except for a lone shard.
    pub(super) fn for_test(layout: &'static Layout) -> Option<Self> {
        let missing = layout.shard_field();
        Self::of(layout).map(|data| Self { missing, is_blank: false, shards: None, ..data })
    }

    fn with(self, layout: &'static Layout, values: Values) -> Self {
        let shards = data_field(layout, SHARD).filter(|_| self.is_blank).and_then(|field| {
            let others = values.with(field, 0);
            let shards = Shards { others: others.bits, offset: field.offset(), last: field.max() };
            others.first_missing(layout).is_none().then_some(shards)
        });
        Self { values, missing: values.first_missing(layout), shards, ..self }
    }

    /// Sets the shard without searching the layout, because a program may call `for_shard` for each
    /// id. `None` unless `shards` is known and has room for this shard.
    fn completed_by(self, shard: u64) -> Option<Self> {
        let Shards { others, offset, last } = self.shards.filter(|shards| shard <= shards.last)?;
        let mask = self.values.mask | u128::place(last, offset.into());
        let bits = others | u128::place(shard, offset.into());
        Some(Self { values: Values { mask, bits }, missing: None, ..self })
    }
}

impl AnyIds {
    /// A clone whose ids all have this value in a data field, as
    /// [`Ids::with_field`](crate::Ids::with_field) returns it.
    ///
    /// # Errors
    /// If the layout has no such data field, or the value does not fit it.
    pub fn with_field(&self, name: &str, value: u64) -> Result<Self, GenerateError> {
        let layout = &self.scheme.layout;
        match (data_field(layout, name), self.data) {
            (Some(field), Some(data)) if value <= field.max() => {
                let data = data.with(layout, data.values.with(field, value));
                Ok(Self { data: Some(data), ..self.clone() })
            }
            _ => Err(wrong_value(self.scheme, name, value)),
        }
    }

    /// A clone whose calls all make ids for this shard. It is `with_field("shard", shard)`.
    ///
    /// # Errors
    /// If the scheme has no such shard.
    pub fn for_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        match self.data.and_then(|data| data.completed_by(shard)) {
            Some(data) => Ok(Self { data: Some(data), ..self.clone() }),
            None => self.with_field(SHARD, shard),
        }
    }

    /// A clone whose ids have some value in each data field, for benchmarks and tests. Neighbouring
    /// seeds give scattered values. Also returns these values, as bits of an id.
    #[doc(hidden)]
    #[must_use]
    pub fn with_any_data(&self, seed: u64) -> (Self, u128) {
        /// 2^128 divided by the golden ratio, made odd.
        const SCATTER: u128 = 0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835;
        let layout = &self.scheme.layout;
        let word = SCATTER.wrapping_mul(seed.into());
        let with = |values: Values, field| values.with(field, Field::of(field, word));
        let values = layout.data_fields().fold(Values::default(), with);
        (
            Self { data: self.data.map(|data| data.with(layout, values)), ..self.clone() },
            values.bits,
        )
    }

    /// Returns the next id for this shard, as [`Ids::generate_for`](crate::Ids::generate_for) does.
    ///
    /// # Errors
    /// If the scheme has no such shard, or as for [`generate`](Self::generate).
    #[inline(always)]
    pub fn generate_for(&self, shard: u64) -> Result<AnyId, GenerateError> {
        match self.try_word_for(shard) {
            Some(word) => Ok(self.id(word)),
            None => self.wait_for_word_for(shard).map(|word| self.id(word)),
        }
    }

    /// [`generate_for`](Self::generate_for) without blocking, on any runtime.
    ///
    /// # Errors
    /// As for [`generate_for`](Self::generate_for).
    pub async fn generate_for_async(&self, shard: u64) -> Result<AnyId, GenerateError> {
        match self.try_word_for(shard) {
            Some(word) => Ok(self.id(word)),
            None => Ok(self.id(self.values_for(shard)?.put_into(self.backend.word_async().await?))),
        }
    }

    /// The first attempt of `generate_for`. It wakes no lease, so call that method after `None`.
    #[doc(hidden)]
    #[must_use]
    #[inline(always)]
    pub fn try_word_for(&self, shard: u64) -> Option<u128> {
        let shards = self.data.as_ref()?.shards.as_ref().filter(|shards| shard <= shards.last)?;
        Some(
            self.backend.try_word_now()? | shards.others | u128::place(shard, shards.offset.into()),
        )
    }

    #[cold]
    #[inline(never)]
    pub(in crate::ids) fn wait_for_word_for(&self, shard: u64) -> Result<u128, GenerateError> {
        let values = self.values_for(shard)?;
        Ok(values.put_into(self.backend.word()?))
    }

    /// What a call without a shard puts into its words. That is nothing in a layout without data.
    #[inline(always)]
    pub(super) fn values(&self) -> Result<Values, Stall> {
        let Some(data) = &self.data else { return Ok(Values::default()) };
        data.missing.map_or(Ok(data.values), |field| Err(stall_without(field)))
    }

    /// The error for a stall of `values`. It names the field.
    #[cold]
    pub(super) fn missing_value(&self) -> GenerateError {
        match self.data.and_then(|data| data.missing) {
            Some(field) if is_shard(field) => {
                NoShardError::new(self.scheme.name, None, None).into()
            }
            field => FieldError::missing(self.scheme.name, field.map(Field::name)).into(),
        }
    }

    /// What `generate_for` puts into its words. The id must not come from the clone: this handle's own
    /// slow path finds its new generator after a fork.
    fn values_for(&self, shard: u64) -> Result<Values, GenerateError> {
        let ids = self.for_shard(shard)?;
        ids.values().map_err(|_| ids.missing_value())
    }
}

/// The error for a value that the scheme cannot take.
#[cold]
pub(in crate::ids) fn wrong_value(scheme: &Scheme, name: &str, value: u64) -> GenerateError {
    match (name, data_field(&scheme.layout, name)) {
        (SHARD, field) => NoShardError::new(scheme.name, Some(value), field.map(Field::max)).into(),
        (_, Some(field)) => FieldError::too_great(scheme.name, field, value).into(),
        (_, None) => FieldError::unknown(scheme.name, name).into(),
    }
}

#[cold]
fn stall_without(field: &Field) -> Stall {
    if is_shard(field) { Stall::NoShard } else { Stall::NoData }
}

fn is_shard(field: &Field) -> bool {
    field.name().as_str() == SHARD
}

fn data_field<'a>(layout: &'a Layout, name: &str) -> Option<&'a Field> {
    layout.data_fields().find(|field| field.name().as_str() == name)
}
