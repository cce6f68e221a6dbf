//! Records the settings that a new column inherits from its old one, such as its comment and
//! privileges. If the two columns later differ, the record shows which one the app has changed.
//!
//! See [the terms](crate::schema#terms) for *carrier*.

use super::{Carrier, Catalog, Plan, Property, Settings, Table};

impl Catalog {
    pub(crate) fn settings_of(&self, table: &Table, column: &str) -> Settings {
        let mut all = self.settings.iter();
        let found =
            all.find(|((number, name), _)| name == column && self.tables[*number].is_same(table));
        found.map(|(_, settings)| settings.clone()).unwrap_or_default()
    }
}

impl Plan {
    /// The settings that both columns of `self.carriers[carrier]` had when they last agreed.
    pub(crate) fn settings(&self, carrier: usize) -> Settings {
        let Carrier { table, column, .. } = &self.carriers[carrier];
        let pairs: Option<Vec<_>> = self.json_of(Property::Settings(*table, &column.name));
        pairs.into_iter().flatten().collect()
    }

    pub(super) fn record_settings(&mut self, carrier: usize, settings: &Settings) {
        let Carrier { table, column, .. } = self.carriers[carrier].clone();
        let property = Property::Settings(table, &column.name);
        // Serialising cannot fail here, because the list holds only strings and enums of strings.
        let _ = self.set_list(property, &Vec::from_iter(settings));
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
