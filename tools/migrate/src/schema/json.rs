//! Reports damaged JSON in the properties that a migration must not continue without.

use super::adopted::ADOPTING;
use super::declared::DECLARED;
use super::inherited::SETTINGS;
use super::revision::REPAIRS;
use super::{Carrier, Plan};
use crate::Error;

impl Plan {
    /// Fails if `ADOPTING`, `REPAIRS`, `DECLARED` or `SETTINGS` is damaged. Only these four
    /// properties are checked: any other damaged property still counts as absent.
    ///
    /// Without its declaration, for example, a polymorphic column would get new ids for rows of other
    /// tables. A rollback builds triggers from the declaration too, so the error does not advise one.
    pub(crate) fn check_json(&self) -> Result<(), Error> {
        self.undamaged_json(ADOPTING)?;
        self.undamaged_json(REPAIRS)?;
        for Carrier { table, column, .. } in &self.carriers {
            self.undamaged_json(DECLARED.of(*table, &column.name))?;
            self.undamaged_json(SETTINGS.of(*table, &column.name))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::plan_properties::StoredProperty;
    use crate::schema::{Declared, example};

    #[test]
    fn a_damaged_property_is_reported_by_its_name() {
        for damaged in [
            StoredProperty::new(ADOPTING, "7"),
            StoredProperty::new(REPAIRS, "7"),
            StoredProperty::new(DECLARED.of(1, "customer_id"), "7"),
            StoredProperty::new(SETTINGS.of(1, "customer_id"), "7"),
        ] {
            let mut plan = example();
            plan.set_json(DECLARED.of(1, "customer_id"), &Declared::default()).unwrap();
            plan.check_json().unwrap();

            damaged.add_to(&mut plan);
            let error = plan.check_json().unwrap_err().to_string();
            assert!(error.contains(&damaged.name), "{error}");
            assert!(error.ends_with("restore its value from a backup"), "{error}");
        }
    }
}
