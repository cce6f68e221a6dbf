//! A plan for tests.

use super::{Carrier, Column, Index, Kind, Plan, Reference, Table};
use crate::session::Engine;
use crate::target::Target;

/// A plan with two tables: customers, and their orders.
pub(crate) fn example() -> Plan {
    let column = |name| Column { nullable: false, ..Column::new(name, "uuid", Kind::Uuid) };
    let table = |name: &str| Table {
        rows: 1_000_000,
        bytes: 100_000_000,
        key: vec![column("id")],
        ..Table::new(Some("public".into()), name.into())
    };
    let carrier = |table, name| Carrier { table, column: column(name), new: format!("{name}_new") };
    Plan {
        tables: vec![table("customers"), table("orders")],
        carriers: vec![carrier(0, "id"), carrier(1, "customer_id")],
        indexes: vec![Index {
            table: 0,
            name: "customers_pkey".into(),
            columns: vec!["id".into()],
            primary: true,
            unique: true,
            constraint: true,
        }],
        references: vec![Reference {
            table: 1,
            name: "orders_customer_id_fkey".into(),
            columns: vec!["customer_id".into()],
            to: 0,
            to_columns: vec!["id".into()],
            clauses: String::new(),
            cleared: Vec::new(),
        }],
        fence: Some(7),
        ..Plan::new("customers".into(), Engine::Postgres, Target::uuid(), "_new".into())
    }
}
