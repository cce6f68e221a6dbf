//! Records the settings that a new column inherits from its old one, such as its comment and
//! privileges. If the two columns later differ, the record shows which one the app has changed.

use super::{Carrier, Catalog, Plan, Settings, Table};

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
        self.details.tables[*table].columns[&column.name].settings.clone()
    }

    pub(super) fn settings_mut(&mut self, carrier: usize) -> &mut Settings {
        let Carrier { table, column, .. } = &self.carriers[carrier];
        &mut self.details.tables[*table].columns[&column.name].settings
    }

    /// Records the settings of the old columns, from `self.carriers[first]` on.
    pub(crate) fn read_settings(&mut self, catalog: &Catalog, first: usize) {
        for carrier in first..self.carriers.len() {
            let Carrier { table, column, .. } = &self.carriers[carrier];
            let settings = catalog.settings_of(&self.tables[*table], &column.name);
            *self.settings_mut(carrier) = settings;
        }
    }
}
