//! Tests of the server's program, over sockets on loopback.

#![cfg(unix)]
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by a panic")]

mod access;
mod life;
mod limits;
mod monitor;
mod openapi;
mod peer;
mod redis;
mod routes;
mod running;
mod sequences;
