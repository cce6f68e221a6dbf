//! The servers. They need Unix.

mod consensus;
mod mysql;
mod pgbouncer;
mod pgpool;
mod postgres;
mod process;
mod redis;

pub use consensus::{Etcd, ZooKeeper};
pub use mysql::MySql;
pub use pgbouncer::PgBouncer;
pub use pgpool::Pgpool;
pub use postgres::Postgres;
pub use process::{as_server, server_folder, shell, shell_as_server, signal};
pub use redis::Redis;
pub use rustix::process::Signal;
