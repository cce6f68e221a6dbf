//! A service of `monitored.py`, with the manual's recipe for the `prometheus` crate.

use std::error::Error;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::time::Duration;

use idgen::Place;
use idgen::clock::{Clock as _, SystemClock};
use idgen::metrics::Metrics;
use idgen::prelude::*;
use idgen::sequence::{Options, Sequences};

pub(crate) fn run() -> Result<(), Box<dyn Error>> {
    let metrics = Metrics::new();
    let ids = Ids::<Snowflake>::from_env()?.measured(&metrics, "orders");
    let sequences = Sequences::new(Place::from_env()?.sequence_store(), Options::new());
    metrics.watch_sequences(&sequences);
    let invoices = sequences.open("invoices")?;
    let orders = prometheus::register_int_counter!("shop_orders_total", "Orders.")?;

    std::thread::spawn(move || {
        loop {
            match (ids.generate(), invoices.take(1)) {
                (Ok(_), Ok(_)) => orders.inc(),
                failed => eprintln!("error: {failed:?}"),
            }
            SystemClock.wait(Duration::from_secs(2));
        }
    });

    let listener = TcpListener::bind(format!("127.0.0.1:{}", std::env::var("PORT")?))?;
    loop {
        let (mut client, _) = listener.accept()?;
        let _end_of_request =
            BufReader::new(&client).lines().map_while(Result::ok).find(String::is_empty);

        let own = prometheus::TextEncoder::new().encode_to_string(&prometheus::gather())?;
        let body = own + &metrics.encode_prometheus();
        let content_type = prometheus::TEXT_FORMAT;
        // Prometheus repeats a failed scrape.
        let _ = write!(client, "HTTP/1.0 200 OK\r\nContent-Type: {content_type}\r\n\r\n{body}");
    }
}
