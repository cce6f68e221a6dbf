//! Creates and reads orders, in every phase of the migration.

use std::error::Error;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use idgen::dual::{Either, Known, New, Old};
use idgen::prelude::*;
use idgen_migrate::app::{Minted, Moment};
use serde::Serialize;
use shop::{NewId, OrderId};
use sqlx::{AssertSqlSafe, PgPool};
use uuid::Uuid;

use crate::Shop;

#[derive(Serialize)]
pub struct Receipt {
    id: OrderId,
    number: Id<Serial>,
    item: String,
}

type Row = (Option<Uuid>, Option<NewId>, Id<Serial>, String);

/// Returns the columns of a `Row`. A statement must not name an id column that may be missing.
fn columns(moment: Moment) -> &'static str {
    match moment.columns() {
        (true, true) => "id, id_new, number, item",
        (true, false) => "id, NULL, number, item",
        (false, _) => "NULL, id_new, number, item",
    }
}

/// Gives the client the id that the phase prefers.
fn receipt(moment: Moment, (old, new, number, item): Row) -> Answer {
    let id = moment.choose(Known::new(old, new)).ok_or(Failure::NotFound)?;
    Ok(Json(Receipt { id, number, item }))
}

pub async fn create(State(shop): State<Arc<Shop>>, item: String) -> Answer {
    let number = shop.numbers.generate_async().await?;
    let Minted { ids, moment } = shop.dual.mint_async().await?;

    let insert = |values: &str| {
        let sql = format!("INSERT INTO orders {values} RETURNING {}", columns(moment));
        sqlx::query_as(AssertSqlSafe(sql)).bind(number).bind(&item)
    };
    let query = match (ids.old, ids.new) {
        (old, None) => insert("(number, item, id) VALUES ($1, $2, $3)").bind(old),
        (None, new) => insert("(number, item, id_new) VALUES ($1, $2, $3)").bind(new),
        (old, new) => {
            insert("(number, item, id, id_new) VALUES ($1, $2, $3, $4)").bind(old).bind(new)
        }
    };
    receipt(moment, query.fetch_one(&shop.database).await?)
}

pub async fn show(State(shop): State<Arc<Shop>>, Path(id): Path<OrderId>) -> Answer {
    let moment = shop.live.moment()?;
    let row = find(&shop.database, moment, id).await?.ok_or(Failure::NotFound)?;

    // A shadow read: the migration swaps the keys only if both ids find the same row.
    let other = match id {
        Either::Old(_) => row.1.map(New).map(Either::New),
        Either::New(_) => row.0.map(Old).map(Either::Old),
    };
    if let Some(other) = other.filter(|&other| moment.find(other).is_ok()) {
        shop.live.compare(&Some(&row), &find(&shop.database, moment, other).await?.as_ref());
    }

    receipt(moment, row)
}

async fn find(database: &PgPool, moment: Moment, id: OrderId) -> sqlx::Result<Option<Row>> {
    const BY_OLD_LINK: &str =
        "id_new = (SELECT new_id FROM idgen_migrate.lookup_orders WHERE old_id = $1)";

    let select = |condition: &str| {
        let sql = format!("SELECT {} FROM orders WHERE {condition}", columns(moment));
        sqlx::query_as(AssertSqlSafe(sql))
    };
    let query = match (id, moment.find(id)) {
        (Either::Old(old), Ok(_)) => select("id = $1").bind(old),
        (Either::Old(old), Err(_)) => select(BY_OLD_LINK).bind(old), // the column may be gone
        (Either::New(new), Ok(_)) => select("id_new = $1").bind(new),
        (Either::New(_), Err(_)) => return Ok(None), // no client has a new id yet
    };
    query.fetch_optional(database).await
}

type Answer = Result<Json<Receipt>, Failure>;

pub enum Failure {
    NotFound,
    Unavailable(String),
}

impl<E: Error> From<E> for Failure {
    fn from(error: E) -> Self {
        Self::Unavailable(error.to_string())
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        match self {
            Self::NotFound => StatusCode::NOT_FOUND.into_response(),
            Self::Unavailable(cause) => {
                eprintln!("a request failed: {cause}");
                StatusCode::SERVICE_UNAVAILABLE.into_response()
            }
        }
    }
}
