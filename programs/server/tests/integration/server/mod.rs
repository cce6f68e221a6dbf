//! Tests of the server's program, over sockets on loopback.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by a panic")]

mod access;
#[cfg(feature = "stores")]
mod lending;
mod life;
mod limits;
mod logs;
mod manual;
mod monitor;
mod neighbours;
mod openapi;
mod origins;
mod outages;
mod peer;
mod redis;
mod routes;
mod running;
mod sequences;
mod settings;
mod transactions;
