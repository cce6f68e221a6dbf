//! Records the settings that a new column inherits from its old one, such as its comment and
//! privileges. If the two columns later differ, the record shows which one the app has changed.

use super::property::{Json, Key, PerObject};
use super::{Carrier, Catalog, Plan, Setting, Settings, Table};

/// The settings of this old column: see [`Plan::settings`].
pub(super) const SETTINGS: Key<PerObject, Json<Vec<(Setting, String)>>> = Key::stored("settings");

impl Catalog {
    pub(crate) fn settings_of(&self, table: &Table, column: &str) -> Settings {
        let mut all = self.settings.iter();
        let found = all.find(|((id, name), _)| name == column && self.tables[*id].is_same(table));
        found.map(|(_, settings)| settings.clone()).unwrap_or_default()
    }
}

impl Plan {
    /// The settings that both columns of `self.carriers[carrier]` had when they last agreed.
    pub(crate) fn settings(&self, carrier: usize) -> Settings {
        let Carrier { table, column, .. } = &self.carriers[carrier];
        let pairs = self.json_of(SETTINGS.of(*table, &column.name));
        pairs.into_iter().flatten().collect()
    }

    pub(super) fn record_settings(&mut self, carrier: usize, settings: &Settings) {
        let Carrier { table, column, .. } = self.carriers[carrier].clone();
        let property = SETTINGS.of(table, &column.name);
        // Serialising cannot fail here, because the list holds only strings and enums of strings.
        let _ = self.set_list(property, Vec::from_iter(settings.clone()));
    }

    /// Records the settings of the old columns, from `self.carriers[first]` on.
    pub(crate) fn read_settings(&mut self, catalog: &Catalog, first: usize) {
        for carrier in first..self.carriers.len() {
            let Carrier { table, column, .. } = &self.carriers[carrier];
            let settings = catalog.settings_of(&self.tables[*table], &column.name);
            self.record_settings(carrier, &settings);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::property::assert_json_is_stable;

    #[test]
    fn reference_json_keeps_its_fields() {
        let text = concat!(
            r#"[["Comment","the key"],["StatisticsTarget","500"],[{"Option":"n_distinct"},"-1"],"#,
            r#"[{"Privilege":{"privilege":"SELECT","grantee":"app"}},""]]"#,
        );
        assert_json_is_stable(SETTINGS.of(0, "id"), text);
    }
}
