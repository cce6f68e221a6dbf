//! Measures what a typical service does with 10,000 new ids. It puts them into structs, writes and
//! reads the structs as JSON, and converts the ids to strings. It also binds them as an array
//! parameter of a PostgreSQL query, using sqlx.
//!
//! ```text
//! cargo run --release -p idgen-bench --example service
//! ```

#![expect(clippy::expect_used, reason = "a measurement stops at the first fault")]

use std::fmt::{Debug, Display};
use std::hint::black_box;
use std::time::Duration;

use idgen_128::Ulid;
use idgen_bench::{Contender, Machine, Plan, compare, digits, look, timed};
use idgen_core::generator::{Builder, Generator};
use idgen_core::typed::{Entity, TypedId};
use idgen_snowflake::Snowflake;
use idgen_uuid::{UuidV4, UuidV7};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sqlx::postgres::{PgArguments, PgHasArrayType, Postgres};
use sqlx::{Arguments, Encode, Type};

const ORDERS: u32 = 10_000;

const STEPS: [&str; 5] = ["new structs", "write JSON", "read JSON", "`to_string`", "bind"];

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Order<I> {
    id: I,
    cents: u32,
}

enum OfOrder {}

impl Entity for OfOrder {
    const PREFIX: &'static str = "order";
}

fn main() {
    // Use 64 node ids. One node id has only 4,096 ids a millisecond, so the generator would mostly
    // wait for the clock.
    let snowflakes = Builder::<Snowflake>::new().node(0).block(6).shared().expect("a generator");
    let rows = [
        steps("snowflake", || snowflakes.generate().expect("an id")),
        steps("UUID v4", UuidV4::generate),
        steps("UUID v7", UuidV7::generate),
        steps("ULID", Ulid::generate),
        steps("typed UUID v7", || TypedId::<OfOrder, _>::new(UuidV7::generate())),
        steps("uuid with fast-rng, v4", uuid::Uuid::new_v4),
        steps("uuid with fast-rng, v7", uuid::Uuid::now_v7),
        steps("no id: the number 0", || 0_i64),
    ];
    let mut contenders: Vec<_> = rows.into_iter().flatten().collect();
    // Use many short rounds, in which each measurement runs just once. If the machine's speed
    // changes along the way, all measurements are then affected alike.
    let plan = Plan { rounds: 301, slice: Duration::ZERO };
    let figures = compare(&mut contenders, &plan, || ());
    println!("{}.\n\nNanoseconds for each of {ORDERS} structs.\n", Machine::here());
    println!("| id | {} |\n|---|{}", STEPS.join(" | "), "---:|".repeat(STEPS.len()));
    for row in figures.chunks(STEPS.len()) {
        let cells: Vec<_> = row.iter().map(|step| digits(step.nanos())).collect();
        println!("| {} | {} |", row[0].name(), cells.join(" | "));
    }
}

/// The measurements of [`STEPS`] for one kind of id.
fn steps<'a, I>(name: &str, generate: impl Fn() -> I + 'a) -> [Contender<'a>; STEPS.len()]
where
    I: Copy + Debug + Display + PartialEq + Serialize + DeserializeOwned + 'a,
    I: for<'q> Encode<'q, Postgres> + Type<Postgres> + PgHasArrayType,
{
    let make = move || (0..ORDERS).map(|cents| Order { id: generate(), cents }).collect::<Vec<_>>();
    let write = |orders: &Vec<Order<I>>| serde_json::to_string(orders).expect("JSON");
    let read = |json: &String| serde_json::from_str::<Vec<Order<I>>>(json).expect("orders");
    let bind = |ids: &Vec<I>| {
        let mut arguments = PgArguments::default();
        arguments.add(ids).expect("ids that fit their column");
        arguments
    };
    let orders = make();
    let json = write(&orders);
    let ids = orders.iter().map(|order| order.id).collect::<Vec<_>>();
    assert_eq!(read(&json), orders);
    [
        step(name, (), move |()| make()),
        step(name, orders, write),
        step(name, json, read),
        step(name, ids.clone(), |ids| ids.iter().for_each(|id| look(&id.to_string()))),
        step(name, ids, bind),
    ]
}

fn step<'a, T: 'a, R>(name: &str, input: T, work: impl Fn(&T) -> R + 'a) -> Contender<'a> {
    Contender::timing(name, ORDERS.into(), move |calls| {
        timed(|| (0..calls).for_each(|_| look(&work(black_box(&input)))))
    })
}
