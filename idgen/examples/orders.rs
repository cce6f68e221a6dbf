//! A service that numbers orders. Any number of replicas can share one store, and no order number
//! is issued twice.
//!
//! ```sh
//! IDGEN_STORE=redis://127.0.0.1 cargo run -p idgen --features store-redis --example orders 8001
//! curl -X POST 127.0.0.1:8001/orders
//! ```

use std::error::Error;

use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Json, Router};
use idgen::prelude::*;
use serde_json::{Value, json};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let port = std::env::args().nth(1).ok_or("usage: orders PORT")?;
    let ids = Ids::<Snowflake>::from_env_async().await?;
    let routes = Router::new().route("/orders", post(order)).route("/health", get(health));
    let listener = tokio::net::TcpListener::bind(format!("127.0.0.1:{port}")).await?;
    Ok(axum::serve(listener, routes.with_state(ids)).await?)
}

/// Gives a new order its number. The number is sent as a string, because JavaScript would round
/// such a large number.
async fn order(State(ids): State<Ids<Snowflake>>) -> Result<Json<Value>, (StatusCode, String)> {
    // Ids are made in memory, so a short outage of the store does no harm. This call fails if the
    // store has been down for a long time.
    let id = ids.generate_async().await;
    let id = id.map_err(|error| (StatusCode::SERVICE_UNAVAILABLE, error.to_string()))?;
    Ok(Json(json!({ "order": id.to_string(), "replica": id.node() })))
}

async fn health(State(ids): State<Ids<Snowflake>>) -> String {
    format!("{:?}\n", ids.health())
}
