//! The properties of a plan whose stored text is JSON.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Carrier, Declared, Extent, Plan, Property, Repairs, Setting};
use crate::Error;

impl Plan {
    /// Parses a property. Damaged text counts as no property, so that the operator can still read
    /// the status. [`check_json`](Self::check_json) reports the damage, but only for four properties.
    pub(crate) fn json_of<T: DeserializeOwned>(&self, property: Property<'_>) -> Option<T> {
        self.parse_json(property).unwrap_or(None)
    }

    /// Fails if `Adopting`, `Repairs`, `Declared` or `Settings` is damaged. Only these four
    /// properties are checked: any other damaged property still counts as absent.
    ///
    /// Without its declaration, for example, a polymorphic column would get new ids for rows of other
    /// tables. A rollback builds triggers from the declaration too, so the error does not advise one.
    pub(crate) fn check_json(&self) -> Result<(), Error> {
        self.parse_json::<Extent>(Property::Adopting)?;
        self.parse_json::<Repairs>(Property::Repairs)?;
        for Carrier { table, column, .. } in &self.carriers {
            self.parse_json::<Declared>(Property::Declared(*table, &column.name))?;
            self.parse_json::<Vec<(Setting, String)>>(Property::Settings(*table, &column.name))?;
        }
        Ok(())
    }

    fn parse_json<T: DeserializeOwned>(&self, property: Property<'_>) -> Result<Option<T>, Error> {
        let Some(text) = self.text_of(property) else { return Ok(None) };
        serde_json::from_str(text).map(Some).map_err(|error| {
            Error::Kept(format!(
                "the plan's property '{}' is damaged ({error}); restore its value from a backup",
                property.name()
            ))
        })
    }

    /// Stores a property as JSON.
    pub(crate) fn set_json(
        &mut self,
        property: Property<'_>,
        value: &impl Serialize,
    ) -> Result<(), Error> {
        let text = serde_json::to_string(value).map_err(|error| Error::Kept(error.to_string()))?;
        self.set_text(property, Some(text));
        Ok(())
    }

    /// Like `set_json`, but removes the property if the list is empty.
    pub(crate) fn set_list(
        &mut self,
        property: Property<'_>,
        list: &[impl Serialize],
    ) -> Result<(), Error> {
        if list.is_empty() {
            self.set_text(property, None);
            return Ok(());
        }
        self.set_json(property, &list)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::example;

    #[test]
    fn a_damaged_property_is_reported_by_its_name() {
        let declared = Property::Declared(1, "customer_id");
        let settings = Property::Settings(1, "customer_id");
        for property in [Property::Adopting, Property::Repairs, declared, settings] {
            let mut plan = example();
            plan.set_json(declared, &Declared::default()).unwrap();
            plan.check_json().unwrap();

            plan.set_text(property, Some("7".into()));
            let error = plan.check_json().unwrap_err().to_string();
            assert!(error.contains(&property.name()), "{error}");
            assert!(error.ends_with("restore its value from a backup"), "{error}");
        }
    }
}
