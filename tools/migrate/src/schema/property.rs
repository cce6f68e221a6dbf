//! Typed access to a plan's *properties*: the facts to which its steps adapt.
//!
//! A plan holds its properties as strings. A [`Key`] says what a property is about, what type its
//! value has, and whether it is stored:
//!
//! ```text
//! const CHECKS: Key<PerTable, Json<Vec<Twin>>> = Key::stored("checks");
//!
//! let twins = plan.json_of(CHECKS.of(table));
//! ```
//!
//! The methods that read and write properties are in `plan_properties.rs`.
//!
//! A key whose value has a type of its own is declared beside that type. Other keys are in their
//! engine's `keys.rs`, or in [`super::keys`] if code outside that engine uses them.
//!
//! **Invariant:** every property is optional, because plans stored by the first release have none.
//! A table that an adoption adds lacks a property too, unless the engine's `refresh` or `inspect`
//! in `survey/adoption.rs` sets it.

use std::marker::PhantomData;

/// Declares a kind of property. `Scope` says what each such property is about.
pub(crate) struct Key<Scope, Value> {
    pub(super) name: &'static str,
    types: PhantomData<(Scope, Value)>,
}

/// The scope of a property of the whole plan.
pub(crate) enum Whole {}
/// The scope of a property of a table.
pub(crate) enum PerTable {}
/// The scope of a property of a table's column, index or foreign key.
pub(crate) enum PerObject {}
/// The scope of a property of something that its name alone identifies.
pub(crate) enum PerName {}
/// The scope of a property of a finding.
pub(crate) enum PerFinding {}

/// The value of a property that is only present or absent. It is stored as an empty string.
pub(crate) enum Flag {}
/// The value of a property that is a string.
pub(crate) enum Text {}
/// The value of a property that is a `T`. The names of its fields are stored too, so pin them with
/// `assert_json_is_stable`.
pub(crate) struct Json<T>(PhantomData<T>);

/// One property: a key, and the thing that it is about.
pub(crate) struct Property<Value> {
    // Stored text: every later release looks the properties of a stored plan up by this name.
    pub(super) name: String,
    value: PhantomData<Value>,
}

/// Whether the properties with this key are derived anew by each command, and never stored.
///
/// A `Plan` can be serialised by its user, and then holds only the names of its properties. So the
/// name has to decide, and `Key`'s constructors check at compile time that they agree with it.
pub(super) const fn is_transient(key: &str) -> bool {
    matches!(
        key.as_bytes(),
        b"digest" | b"kept-name" | b"remains" | b"trigger-digest" | b"twin-name" | b"variant"
    )
}

impl<Scope, Value> Key<Scope, Value> {
    /// Declares a key whose properties are stored with the plan.
    pub(crate) const fn stored(name: &'static str) -> Self {
        assert!(!is_transient(name), "a transient key has this name");
        Self { name, types: PhantomData }
    }

    /// Declares a key whose properties are left out when the plan is stored.
    pub(crate) const fn transient(name: &'static str) -> Self {
        assert!(is_transient(name), "add this name to `is_transient`");
        Self { name, types: PhantomData }
    }
}

impl<Value> From<Key<Whole, Value>> for Property<Value> {
    fn from(key: Key<Whole, Value>) -> Self {
        Self::named(key.name.into())
    }
}

impl<Value> Key<PerTable, Value> {
    /// Returns the property of `plan.tables[table]`.
    pub(crate) fn of(self, table: usize) -> Property<Value> {
        Property::named(format!("{} {table}", self.name))
    }
}

impl<Value> Key<PerObject, Value> {
    /// Returns the property of the object with this name in `plan.tables[table]`.
    pub(crate) fn of(self, table: usize, object: &str) -> Property<Value> {
        Property::named(format!("{} {table} {object}", self.name))
    }
}

impl<Value> Key<PerName, Value> {
    /// Returns the property of the thing with this name.
    pub(crate) fn of(self, name: &str) -> Property<Value> {
        Property::named(format!("{} {name}", self.name))
    }
}

impl<Value> Key<PerFinding, Value> {
    /// Returns the property of the finding with this name about `subject`.
    pub(crate) fn of(self, finding: &str, subject: &str) -> Property<Value> {
        Property::named(format!("{} {finding} {subject}", self.name))
    }
}

impl<Value> Property<Value> {
    fn named(name: String) -> Self {
        Self { name, value: PhantomData }
    }
}

/// Checks that a property's type reads `text`, which a release has stored, and writes it back
/// unchanged. A renamed field would otherwise make the property count as absent.
#[cfg(test)]
#[track_caller]
pub(crate) fn assert_json_is_stable<T: serde::Serialize + serde::de::DeserializeOwned>(
    _property: impl Into<Property<Json<T>>>,
    text: &str,
) {
    let value: T = serde_json::from_str(text).unwrap();
    assert_eq!(serde_json::to_string(&value).unwrap(), text);
}
