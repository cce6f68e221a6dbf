//! Starts and stops the service.

mod orders;

use std::env;
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::IntoResponse;
use axum::routing::{get, post};
use idgen::metrics::{CONTENT_TYPE, Metrics};
use idgen::prelude::*;
use idgen_migrate::app::{Dual, Live};
use shop::{Order, Scheme};
use sqlx::PgPool;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use uuid::Uuid;

struct Shop {
    database: PgPool,
    metrics: Metrics,
    ids: Ids<Scheme>,
    numbers: Sequence,
    live: Arc<Live>,
    dual: Dual<fn() -> Uuid, Ids<Scheme>>,
}

impl Shop {
    async fn open(database_url: &str) -> Result<Self, Box<dyn Error>> {
        let database = PgPool::connect(database_url).await?;

        PublicIds::<Scheme>::from_env(Order::PREFIX)?.install();
        let metrics = Metrics::new();
        let ids = Ids::<Scheme>::from_env_async().await?.measured(&metrics, "orders");
        let numbers = Sequence::from_env_async("order-numbers").await?.measured(&metrics);

        // Follow the migration `orders`, which need not exist yet. Each replica needs its own name.
        let replica = Uuid::new_v4().to_string();
        let live = Arc::new(Live::join(database_url, "orders", &replica).await?);
        let refresher = Arc::clone(&live);
        tokio::spawn(async move { refresher.keep_fresh(Duration::from_secs(1)).await });
        let dual = Dual::new(Arc::clone(&live), Uuid::new_v4 as fn() -> Uuid, ids.clone());

        Ok(Self { database, metrics, ids, numbers, live, dual })
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    tracing_subscriber::fmt::init();
    let shop = Arc::new(Shop::open(&env::var("DATABASE_URL")?).await?);

    let routes = Router::new()
        .route("/orders", post(orders::create))
        .route("/orders/{id}", get(orders::show))
        .route("/ready", get(ready))
        .route("/metrics", get(scrape))
        .with_state(Arc::clone(&shop));

    let mut terminate = signal(SignalKind::terminate())?;
    let stopped = async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = tokio::signal::ctrl_c() => {}
        }
    };

    let port = env::var("PORT").unwrap_or("8001".into());
    let listener = TcpListener::bind(format!("127.0.0.1:{port}")).await?;
    axum::serve(listener, routes).with_graceful_shutdown(stopped).await?;
    shop.numbers.close();
    shop.ids.close();
    Ok(())
}

async fn ready(State(shop): State<Arc<Shop>>) -> StatusCode {
    let has_ids = shop.ids.can_generate() && shop.numbers.can_generate();
    let knows_phase = shop.live.moment().is_ok();
    if has_ids && knows_phase { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }
}

async fn scrape(State(shop): State<Arc<Shop>>) -> impl IntoResponse {
    ([(header::CONTENT_TYPE, CONTENT_TYPE)], shop.metrics.encode())
}
