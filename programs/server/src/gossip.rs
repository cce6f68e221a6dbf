//! Joins the fleet's gossip, if the flags ask for it.

use std::io::{self, ErrorKind};

use idgen::gossip::{Gossip, Settings};
use idgen_metrics::Metrics;
use tracing::warn;

use crate::arguments::Arguments;
use crate::error::Error;

pub(crate) fn join(arguments: &Arguments, metrics: &Metrics) -> Result<Option<Gossip>, Error> {
    if arguments.gossip.is_empty() {
        return Ok(None);
    }

    let seeds = arguments.gossip.iter().map(|seed| match seed.parse::<u16>() {
        Ok(port) => format!("127.0.0.1:{port}"),
        Err(_) => seed.clone(),
    });
    let listen = arguments.gossip_listen.unwrap_or(arguments.listen);
    let log = |line: &str| warn!("{line}");

    let mut settings = Settings::new(listen).seeds(seeds).metrics(metrics).log(log);
    if let Some(address) = arguments.gossip_advertise {
        settings = settings.advertise(address);
    }
    if let Some(path) = &arguments.gossip_secret_file {
        // The message omits the path, in case the operator has passed the secret itself.
        let unreadable = |error| Error::data(format!("--gossip-secret-file: {error}"));
        settings = settings.secret_file(path).map_err(unreadable)?;
    }

    settings.join().map(Some).map_err(|error: io::Error| match error.kind() {
        ErrorKind::InvalidInput => Error::usage(format!("--gossip: {error}; see --help")),
        _ => Error::data(error),
    })
}
