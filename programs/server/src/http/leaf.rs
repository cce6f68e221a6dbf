//! The routes of Meituan's Leaf, as its `LeafController` defines them.
//!
//! An answer is a decimal number without a line end, because clients parse the whole body.

use std::sync::Arc;

use axum::Router;
use axum::routing::any;
use idgen_range::Run;

use super::answer::{self, Answer};
use super::call::{Call, Name};
use crate::generators::LEAF;
use crate::service::Service;
use crate::taken::Form;

pub(super) fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/api/segment/get/{key}", any(segment))
        .route("/api/snowflake/get/{key}", any(snowflake))
}

async fn segment(Name(key): Name, call: Call) -> Answer {
    let run: Option<Run> = call.take(&*call.caller()?, &key, Form::Numbers, 1).await?;
    Ok(answer::with_type(answer::TEXT, run.map(|run| run.first.to_string()).unwrap_or_default()))
}

/// All keys share one generator, as they do in Leaf.
async fn snowflake(call: Call) -> Answer {
    let mut id = 0;
    let caller = call.caller()?;
    call.service.order(&caller, LEAF, 1, &[]).await?.fill(|words| id = words[0]).await?;
    Ok(answer::with_type(answer::TEXT, id.to_string()))
}
