//! A migration and the catalog of its database, which a test changes as an app would.

use crate::Phase;
use crate::schema::{
    Catalog, Column, Fingerprint, FoundIndex, FoundReference, Index, Table, TableId, example,
};
use crate::session::Engine;
use crate::store::MigrationState;
use crate::survey::comparison::{Comparison, Difference};

/// The position of `orders.customer_id` in `plan.carriers`.
const CUSTOMER_ID: usize = 1;

/// The migration of `customers.id`. The column `orders.customer_id` refers to it, and has NOT NULL,
/// the foreign key `fk` and the index `ix`. The names of new columns and twins end in `_new`.
pub(super) struct Shop {
    pub(super) state: MigrationState,
    pub(super) catalog: Catalog,
    customers: TableId,
    orders: TableId,
    /// Set if the app has dropped `customer_id_new`: whether the triggers went with it.
    lacks_trigger: Option<bool>,
}

impl Shop {
    /// Returns the shop as the migration leaves it in `phase`.
    pub(super) fn new(engine: Engine, phase: Phase) -> Self {
        let mut shop = Self::planned(engine);
        shop.state.phase = phase;
        for carrier in &shop.state.plan.carriers {
            let table = [shop.customers, shop.orders][carrier.table];
            let new =
                Column { name: carrier.new.clone(), nullable: true, ..carrier.column.clone() };
            shop.catalog.columns.push((table, new));
        }

        if phase >= Phase::Constrained {
            shop.constrain();
        }
        if phase >= Phase::Swapped {
            shop.swap();
        }
        shop
    }

    fn planned(engine: Engine) -> Self {
        let mut plan = example();
        plan.engine = engine;
        plan.references[0].name = "fk".into();
        plan.indexes[0].name = "pk".into();
        plan.indexes.push(Index {
            table: 1,
            name: "ix".into(),
            columns: vec!["customer_id".into()],
            primary: false,
            unique: false,
            constraint: false,
        });

        let mut catalog = Catalog::default();
        let customers = catalog.tables.add(plan.tables[0].clone());
        let orders = catalog.tables.add(plan.tables[1].clone());
        catalog.columns.push((customers, plan.key().column.clone()));
        catalog.columns.push((orders, plan.carriers[CUSTOMER_ID].column.clone()));

        let state = MigrationState {
            phase: Phase::Planned,
            version: 1,
            paused: false,
            plan,
            under_way: None,
            steps_millis: (0, 0),
        };
        let mut shop = Self { state, catalog, customers, orders, lacks_trigger: None };
        shop.add_primary_key("id");
        shop.add_index("ix", "customer_id").add_foreign_key("fk", "customer_id");

        let plan = &mut shop.state.plan;
        plan.fingerprint = Fingerprint::new(&shop.catalog, &plan.tables);
        plan.details.are_complete = true;
        shop
    }

    /// Does what the phase `constrained` does.
    fn constrain(&mut self) {
        self.add_index("pk_new", "id_new").make_unique("pk_new");
        self.add_index("pk_old", "id").make_unique("pk_old");
        self.add_index("ix_new", "customer_id_new").add_foreign_key("fk_new", "customer_id_new");
        self.column("id_new").nullable = false;
        self.column("customer_id_new").nullable = false;
    }

    /// Does what the phase `swapped` does.
    pub(super) fn swap(&mut self) -> &mut Self {
        if self.state.plan.engine == Engine::Postgres {
            self.remove("fk");
        }
        self.remove("pk").remove("pk_new").add_primary_key("id_new")
    }

    /// Records that an advance or a rollback to this phase was interrupted.
    pub(super) fn interrupt(&mut self, to: Phase) -> &mut Self {
        self.state.under_way = Some(to);
        self
    }

    /// Makes the plan one without all details.
    pub(super) fn forget_details(&mut self) -> &mut Self {
        self.state.plan.details.are_complete = false;
        self
    }

    pub(super) fn add_index(&mut self, name: &str, column: &str) -> &mut Self {
        let table = if column.starts_with("id") { self.customers } else { self.orders };
        self.catalog.indexes.push(FoundIndex {
            table,
            name: name.into(),
            columns: vec![column.into()],
            primary: false,
            unique: false,
            constraint: false,
            odd: None,
            unique_by: 0,
            shape: None,
        });
        self
    }

    fn add_primary_key(&mut self, column: &str) -> &mut Self {
        let key = self.add_index("pk", column).make_unique("pk").index("pk");
        key.primary = true;
        key.constraint = true;
        self
    }

    /// Adds a foreign key from a column of `orders` to the key of the same side.
    pub(super) fn add_foreign_key(&mut self, name: &str, column: &str) -> &mut Self {
        let key = if column.ends_with("_new") { "id_new" } else { "id" };
        self.catalog.references.push(FoundReference {
            table: self.orders,
            name: name.into(),
            columns: vec![column.into()],
            to: self.customers,
            to_columns: vec![key.into()],
            clauses: String::new(),
            cleared: Vec::new(),
        });
        self
    }

    /// Adds a table that refers to the old ids.
    pub(super) fn add_referring_table(&mut self) -> &mut Self {
        let table = self.catalog.tables.add(Table::new(Some("public".into()), "reviews".into()));
        self.add_foreign_key("by", "author_id").foreign_key("by").table = table;
        self
    }

    /// Drops an index or a foreign key.
    pub(super) fn remove(&mut self, name: &str) -> &mut Self {
        let Catalog { indexes, references, .. } = &mut self.catalog;
        let before = indexes.len() + references.len();
        indexes.retain(|index| index.name != name);
        references.retain(|key| key.name != name);
        assert_eq!(indexes.len() + references.len(), before - 1, "{name}");
        self
    }

    /// Renames an index or a foreign key.
    pub(super) fn rename(&mut self, from: &str, to: &str) -> &mut Self {
        match self.catalog.indexes.iter_mut().find(|index| index.name == from) {
            Some(index) => index.name = to.into(),
            None => self.foreign_key(from).name = to.into(),
        }
        self
    }

    pub(super) fn make_unique(&mut self, name: &str) -> &mut Self {
        let index = self.index(name);
        index.unique = true;
        index.unique_by = 1;
        self
    }

    pub(super) fn on_delete(&mut self, name: &str, action: &str) -> &mut Self {
        self.foreign_key(name).clauses = format!(" ON DELETE {action}");
        self
    }

    /// Lets a foreign key name the columns that it clears.
    pub(super) fn list_cleared(&mut self, name: &str) -> &mut Self {
        let key = self.foreign_key(name);
        key.cleared = key.columns.clone();
        self
    }

    pub(super) fn mark_not_valid(&mut self, name: &str) -> &mut Self {
        self.catalog.unvalidated.push((self.orders, name.into()));
        self
    }

    pub(super) fn allow_null(&mut self, column: &str) -> &mut Self {
        self.column(column).nullable = true;
        self
    }

    pub(super) fn set_default(&mut self, column: &str) -> &mut Self {
        self.column(column).default = Some("gen_random_uuid()".into());
        self
    }

    /// Drops `customer_id_new`. The server drops its twins and triggers too.
    pub(super) fn drop_new_column(&mut self) -> &mut Self {
        self.catalog.columns.retain(|(_, column)| column.name != "customer_id_new");
        self.lacks_trigger = Some(true);
        self.remove("ix_new").remove("fk_new")
    }

    /// Renames `customer_id_new`, which keeps its twins and triggers.
    pub(super) fn rename_new_column(&mut self) -> &mut Self {
        self.column("customer_id_new").name = "buyer".into();
        self.index("ix_new").columns = vec!["buyer".into()];
        self.foreign_key("fk_new").columns = vec!["buyer".into()];
        self.lacks_trigger = Some(false);
        self
    }

    /// Returns what `differences` returns, without its queries for triggers and ids.
    pub(super) fn differences(&self) -> Vec<Difference> {
        let Self { state, catalog, .. } = self;
        let plan = &state.plan;
        let mut comparison =
            Comparison { state, plan, catalog, others: &[], damaged: plan.backlog_of(&[]) };

        let mut found = Vec::new();
        if let Some(lacks_trigger) = self.lacks_trigger {
            found.push(comparison.missing_column(CUSTOMER_ID, lacks_trigger));
            comparison.damaged = plan.backlog_of(&[CUSTOMER_ID]);
        }
        comparison.with_other_differences(found)
    }

    fn column(&mut self, name: &str) -> &mut Column {
        let mut columns = self.catalog.columns.iter_mut().map(|(_, column)| column);
        columns.find(|column| column.name == name).expect(name)
    }

    fn index(&mut self, name: &str) -> &mut FoundIndex {
        self.catalog.indexes.iter_mut().find(|index| index.name == name).expect(name)
    }

    fn foreign_key(&mut self, name: &str) -> &mut FoundReference {
        self.catalog.references.iter_mut().find(|key| key.name == name).expect(name)
    }
}
