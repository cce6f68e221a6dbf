//! An order service on Redis that changes its ids from UUIDs to snowflakes. Its code is the same in
//! every phase, and its subcommand `ids` has the operator's commands.
//!
//! `IDGEN_STORE=this-machine cargo run -p idgen-examples --example dual_redis --features redis -- redis://127.0.0.1:6379 ids create`

use std::process::ExitCode;

use clap::{Parser, Subcommand};
use idgen::dual::{Commands, Dual, Either};
use idgen::prelude::*;
use idgen_redis::RedisStore;

const CUSTOMER: &str = "customer:{id}";
const ORDER: &str = "order:{id}";

/// A client can send an id of either kind.
type Link = Either<Id<UuidV4>, Id<Snowflake>>;

#[derive(Parser)]
struct Shop {
    /// The address of Redis, such as redis://127.0.0.1:6379
    address: String,
    #[command(subcommand)]
    request: Request,
}

#[derive(Subcommand)]
enum Request {
    /// Adds a customer, and prints the id
    Customer {
        name: String,
    },
    /// Adds an order, and prints its id
    Order {
        customer: Link,
        item: String,
    },
    /// Moves an order to another customer
    Move {
        order: Link,
        customer: Link,
    },
    /// Shows an order and its customer
    Show {
        order: Link,
    },
    Ids(Commands),
}

fn serve(Shop { address, request }: Shop) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let mut store =
        RedisStore::new(address, "snowflakes")?.references(ORDER, "customer", CUSTOMER)?;
    let snowflakes = Ids::<Snowflake>::from_env()?;
    if let Request::Ids(commands) = request {
        return commands.run(UuidV4::generate, snowflakes, &mut store);
    }
    let ids = Dual::connect(UuidV4::generate, snowflakes, store.clone())?;

    match request {
        Request::Customer { name } => {
            println!("{}", store.insert(&ids, CUSTOMER, &[("name", name)], &[])?.id);
        }
        Request::Order { customer, item } => {
            let customer = store.get(&ids, CUSTOMER, customer)?.ok_or("no such customer")?;
            let order = store.insert(&ids, ORDER, &[("item", item)], &[("customer", &customer)])?;
            println!("{}", order.id);
        }
        Request::Move { order, customer } => {
            let order = store.get(&ids, ORDER, order)?.ok_or("no such order")?;
            let customer = store.get(&ids, CUSTOMER, customer)?.ok_or("no such customer")?;
            store.set_reference(&ids, &order, "customer", Some(&customer))?;
        }
        Request::Show { order } => {
            let order = store.get(&ids, ORDER, order)?.ok_or("no such order")?;
            let customer = store.follow(&ids, &order, "customer")?.ok_or("no customer")?;
            let item: String = order.field("item")?;
            println!("{}: {item} for {}", order.id, customer.field::<String>("name")?);
        }
        Request::Ids(_) => {}
    }
    Ok(())
}

fn main() -> ExitCode {
    let Err(error) = serve(Shop::parse()) else { return ExitCode::SUCCESS };
    eprintln!("error: {error}");
    ExitCode::FAILURE
}
