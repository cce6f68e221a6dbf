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
//! A key whose value has a type of its own is declared beside that type. Other keys are in their
//! engine's `keys.rs`, or in [`super::keys`] if code outside that engine uses them.
//!
//! **Invariant:** every property is optional, because plans stored by the first release have none.
//! A table that an adoption adds lacks a property too, unless the engine's `refresh` or `inspect`
//! in `survey/adoption.rs` sets it.

use std::marker::PhantomData;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Plan;
use crate::Error;

/// Declares a kind of property. `Scope` says what each such property is about.
pub(crate) struct Key<Scope, Value> {
    name: &'static str,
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
    name: String,
    value: PhantomData<Value>,
}

/// Whether the properties with this key are derived anew by each command, and never stored.
///
/// A `Plan` can be serialised by its user, and then holds only the names of its properties. So the
/// name has to decide, and `Key`'s constructors check at compile time that they agree with it.
const fn is_transient(key: &str) -> bool {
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

    /// Lists the names that have this property in `plan`.
    pub(crate) fn names_in(self, plan: &Plan) -> impl Iterator<Item = &str> {
        endings(plan, format!("{} ", self.name))
    }
}

impl<Value> Key<PerFinding, Value> {
    /// Returns the property of the finding with this name about `subject`.
    pub(crate) fn of(self, finding: &str, subject: &str) -> Property<Value> {
        Property::named(format!("{} {finding} {subject}", self.name))
    }

    /// Lists the subjects of the findings with this name that have this property in `plan`.
    pub(crate) fn subjects_in<'a>(
        self,
        plan: &'a Plan,
        finding: &str,
    ) -> impl Iterator<Item = &'a str> {
        endings(plan, format!("{} {finding} ", self.name))
    }
}

/// Lists the rest of each property's name that begins with `start`.
fn endings(plan: &Plan, start: String) -> impl Iterator<Item = &str> {
    plan.fingerprint.property_names().filter_map(move |name| name.strip_prefix(&start))
}

impl<Value> Property<Value> {
    fn named(name: String) -> Self {
        Self { name, value: PhantomData }
    }

    fn read(self, plan: &Plan) -> Option<&str> {
        plan.fingerprint.property(&self.name)
    }

    fn write(self, plan: &mut Plan, text: Option<String>) {
        plan.fingerprint.set_property(&self.name, text);
    }
}

impl Plan {
    pub(crate) fn has<Value>(&self, property: impl Into<Property<Value>>) -> bool {
        property.into().read(self).is_some()
    }

    pub(crate) fn remove<Value>(&mut self, property: impl Into<Property<Value>>) {
        property.into().write(self, None);
    }

    /// Adds a flag if it `holds`, and removes it otherwise.
    pub(crate) fn set(&mut self, property: impl Into<Property<Flag>>, holds: bool) {
        property.into().write(self, holds.then(String::new));
    }

    pub(crate) fn text_of(&self, property: impl Into<Property<Text>>) -> Option<&str> {
        property.into().read(self)
    }

    pub(crate) fn set_text(&mut self, property: impl Into<Property<Text>>, text: Option<String>) {
        property.into().write(self, text);
    }

    /// Parses a property. Damaged text counts as no property, so that the operator can still read
    /// the status. [`check_json`](Self::check_json) reports the damage, but only for four properties.
    pub(crate) fn json_of<T: DeserializeOwned>(
        &self,
        property: impl Into<Property<Json<T>>>,
    ) -> Option<T> {
        self.undamaged_json(property).unwrap_or(None)
    }

    /// Parses a property without which the plan has no steps. Fails if it is absent or damaged.
    pub(crate) fn required_json<T: DeserializeOwned>(
        &self,
        property: impl Into<Property<Json<T>>>,
    ) -> Result<T, Error> {
        let text = property.into().read(self).unwrap_or_default();
        serde_json::from_str(text).map_err(|error| Error::Kept(error.to_string()))
    }

    /// Parses a property, and fails if it is damaged.
    pub(super) fn undamaged_json<T: DeserializeOwned>(
        &self,
        property: impl Into<Property<Json<T>>>,
    ) -> Result<Option<T>, Error> {
        let name = property.into().name;
        let Some(text) = self.fingerprint.property(&name) else { return Ok(None) };
        serde_json::from_str(text).map(Some).map_err(|error| {
            Error::Kept(format!(
                "the plan's property '{name}' is damaged ({error}); restore its value from a backup"
            ))
        })
    }

    pub(crate) fn set_json<T: Serialize>(
        &mut self,
        property: impl Into<Property<Json<T>>>,
        value: &T,
    ) -> Result<(), Error> {
        let text = serde_json::to_string(value).map_err(|error| Error::Kept(error.to_string()))?;
        property.into().write(self, Some(text));
        Ok(())
    }

    /// Like `set_json`, but removes the property if the list is empty.
    pub(crate) fn set_list<T: Serialize>(
        &mut self,
        property: impl Into<Property<Json<Vec<T>>>>,
        list: Vec<T>,
    ) -> Result<(), Error> {
        if list.is_empty() {
            self.remove(property);
            return Ok(());
        }
        self.set_json(property, &list)
    }

    /// Removes every property that must not be stored.
    pub(crate) fn remove_transient_properties(&mut self) {
        let names = Vec::from_iter(self.fingerprint.property_names().map(String::from));
        for name in names {
            let key = name.split_once(' ').map_or(name.as_str(), |(key, _)| key);
            if is_transient(key) {
                self.fingerprint.set_property(&name, None);
            }
        }
    }
}

/// A property of any type with its text, as a test finds it in a stored plan.
#[cfg(test)]
pub(crate) struct StoredProperty {
    pub(super) name: String,
    text: &'static str,
}

#[cfg(test)]
impl StoredProperty {
    pub(crate) fn new<Value>(property: impl Into<Property<Value>>, text: &'static str) -> Self {
        Self { name: property.into().name, text }
    }

    pub(crate) fn add_to(&self, plan: &mut Plan) {
        plan.fingerprint.set_property(&self.name, Some(self.text.into()));
    }
}

/// Checks that a property's type reads `text`, which a release has stored, and writes it back
/// unchanged. A renamed field would otherwise make the property count as absent.
#[cfg(test)]
#[track_caller]
pub(crate) fn assert_json_is_stable<T: Serialize + DeserializeOwned>(
    _property: impl Into<Property<Json<T>>>,
    text: &str,
) {
    let value: T = serde_json::from_str(text).unwrap();
    assert_eq!(serde_json::to_string(&value).unwrap(), text);
}
