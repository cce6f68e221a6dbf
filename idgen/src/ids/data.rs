//! Ids with data from the caller, such as a shard.
//!
//! **Invariant:** the generator's integers (*words*) are unique without their data. So a handle has one
//! generator and one lease for all values.

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::{FieldError, GenerateError, NoShardError, Scheme, Stall, Word};

/// The name of the field that `for_shard` and `generate_for` fill.
const SHARD: &str = "shard";

/// The values of some data fields, as bits of an id.
#[derive(Clone, Copy, Default)]
#[repr(Rust, packed(8))] // otherwise the tags around it have 128 bits, which are slow to compare
pub(super) struct Values {
    /// The bits of these fields. They must be cleared first, because a test handle fills them randomly.
    mask: u128,
    bits: u128,
}

/// The data that a handle puts into its ids. `None` if its layout takes none.
#[derive(Clone, Copy)]
pub(super) struct Data(Option<Fields>);

/// The state of a handle's data fields.
#[derive(Clone, Copy)]
struct Fields {
    values: Values,
    /// The first field without a value.
    missing: Option<&'static Field>,
    /// Whether the generator leaves all data bits 0. A test handle's generator fills them randomly.
    is_blank: bool,
    /// `None` unless the data is blank, the layout has a shard, and all other fields have values.
    shards: Option<Shards>,
}

/// What the fast paths of `generate_for` and `for_shard` need.
#[derive(Clone, Copy)]
#[repr(Rust, packed(8))] // as for `Values`
pub(super) struct Shards {
    /// The values of the other fields, as bits of an id.
    pub(super) others: u128,
    pub(super) offset: u8,
    pub(super) last: u64,
}

impl Values {
    #[inline(always)]
    pub(super) const fn put_into(self, word: u128) -> u128 {
        word & !self.mask | self.bits
    }

    #[inline]
    pub(super) const fn is_empty(self) -> bool {
        self.mask == 0
    }

    #[inline]
    pub(super) fn put_into_all(self, words: &mut [u128]) {
        if !self.is_empty() {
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

impl Shards {
    /// `None` if the layout has no shard, or if another data field still lacks its value.
    fn of(layout: &Layout, values: Values) -> Option<Self> {
        let field = data_field(layout, SHARD)?;
        let others = values.with(field, 0);
        if others.first_missing(layout).is_some() {
            return None;
        }

        Some(Self { others: others.bits, offset: field.offset(), last: field.max() })
    }
}

impl Fields {
    fn of(layout: &'static Layout) -> Option<Self> {
        if layout.data_fields().count() == 0 {
            return None;
        }

        let blank = Self { values: Values::default(), missing: None, is_blank: true, shards: None };
        Some(blank.with(layout, Values::default()))
    }

    fn with(self, layout: &'static Layout, values: Values) -> Self {
        let shards = if self.is_blank { Shards::of(layout, values) } else { None };
        Self { values, missing: values.first_missing(layout), shards, ..self }
    }

    /// Sets the shard without searching the layout, because a program may call `for_shard` for
    /// every id. Returns `None` if the fast path does not apply, or the shard is out of range.
    fn completed_by(self, shard: u64) -> Option<Self> {
        let Shards { others, offset, last } = self.shards.filter(|shards| shard <= shards.last)?;
        let mask = self.values.mask | u128::place(last, offset.into());
        let bits = others | u128::place(shard, offset.into());
        Some(Self { values: Values { mask, bits }, missing: None, ..self })
    }
}

impl Data {
    /// Returns the initial state for a new handle.
    pub(super) fn of(layout: &'static Layout) -> Self {
        Self(Fields::of(layout))
    }

    /// Returns the initial state for a test handle. Users' tests rely on missing fields being
    /// filled randomly, so only a shard that is the layout's sole payload is required.
    pub(super) fn for_test(layout: &'static Layout) -> Self {
        let missing = layout.shard_field();
        Self(Fields::of(layout).map(|fields| Fields {
            missing,
            is_blank: false,
            shards: None,
            ..fields
        }))
    }

    /// Whether each id needs data from the caller.
    #[inline(always)]
    pub(super) const fn is_needed(&self) -> bool {
        self.0.is_some()
    }

    pub(super) fn with_field(
        &self,
        scheme: &'static Scheme,
        name: &str,
        value: u64,
    ) -> Result<Self, GenerateError> {
        match (data_field(&scheme.layout, name), self.0) {
            (Some(field), Some(fields)) if value <= field.max() => {
                Ok(Self(Some(fields.with(&scheme.layout, fields.values.with(field, value)))))
            }
            _ => Err(wrong_value(scheme, name, value)),
        }
    }

    pub(super) fn for_shard(
        &self,
        scheme: &'static Scheme,
        shard: u64,
    ) -> Result<Self, GenerateError> {
        match self.0.and_then(|fields| fields.completed_by(shard)) {
            Some(fields) => Ok(Self(Some(fields))),
            None => self.with_field(scheme, SHARD, shard),
        }
    }

    /// Takes the value of each data field from this word. Also returns these values, as bits of an id.
    pub(super) fn with_values_of(&self, layout: &'static Layout, word: u128) -> (Self, u128) {
        let with = |values: Values, field| values.with(field, Field::of(field, word));
        let values = layout.data_fields().fold(Values::default(), with);
        (Self(self.0.map(|fields| fields.with(layout, values))), values.bits)
    }

    /// Returns the fast path's values, or `None` if an id needs more than setting the shard's bits.
    #[inline(always)]
    pub(super) fn shards(&self) -> Option<&Shards> {
        self.0.as_ref()?.shards.as_ref()
    }

    /// Returns the bits to add to each word in a call without a shard. A layout without data has
    /// none.
    #[inline(always)]
    pub(super) fn values(&self) -> Result<Values, Stall> {
        let Some(fields) = &self.0 else { return Ok(Values::default()) };
        match fields.missing {
            None => Ok(fields.values),
            Some(field) => Err(stall_without(field)),
        }
    }

    /// Like `values`, with an error that names the field. `shard` overrides the handle's own.
    #[inline]
    pub(super) fn values_for(
        &self,
        scheme: &'static Scheme,
        shard: Option<u64>,
    ) -> Result<Values, GenerateError> {
        match shard {
            Some(shard) => self.for_shard(scheme, shard)?.values_for(scheme, None),
            None => self.values().map_err(|_| self.missing_value(scheme)),
        }
    }

    #[cold]
    fn missing_value(&self, scheme: &Scheme) -> GenerateError {
        match self.0.and_then(|fields| fields.missing) {
            Some(field) if is_shard(field) => NoShardError::new(scheme.name, None, None).into(),
            field => FieldError::missing(scheme.name, field.map(Field::name)).into(),
        }
    }
}

/// Returns the layout's shard field, and whether it has any other data fields.
pub(super) const fn shard_and_others(layout: &Layout) -> (Option<Field>, bool) {
    let mut shard = None;
    let mut has_others = false;
    let mut fields = layout.fields();
    while let [field, lower @ ..] = fields {
        match field.kind() {
            Kind::Data if is_shard(field) => shard = Some(*field),
            Kind::Data => has_others = true,
            _ => {}
        }
        fields = lower;
    }
    (shard, has_others)
}

/// Returns the error for an unknown field, or a value that does not fit it.
#[cold]
fn wrong_value(scheme: &Scheme, name: &str, value: u64) -> GenerateError {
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

const fn is_shard(field: &Field) -> bool {
    const NAME: &[u8] = SHARD.as_bytes();
    matches!(field.name().as_str().as_bytes(), NAME)
}

fn data_field<'a>(layout: &'a Layout, name: &str) -> Option<&'a Field> {
    layout.data_fields().find(|field| field.name().as_str() == name)
}
