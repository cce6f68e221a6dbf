//! Reads and writes the properties of a plan, through the keys of [`super::property`].

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Plan;
use super::property::{Flag, Json, Key, PerFinding, PerName, Property, Text, is_transient};
use crate::Error;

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

impl<Value> Property<Value> {
    fn read(self, plan: &Plan) -> Option<&str> {
        plan.fingerprint.property(&self.name)
    }

    fn write(self, plan: &mut Plan, text: Option<String>) {
        plan.fingerprint.set_property(&self.name, text);
    }
}

impl<Value> Key<PerName, Value> {
    /// Lists the names that have this property in `plan`.
    pub(crate) fn names_in(self, plan: &Plan) -> impl Iterator<Item = &str> {
        endings(plan, format!("{} ", self.name))
    }
}

impl<Value> Key<PerFinding, Value> {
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
