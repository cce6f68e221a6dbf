//! Starts the server, reloads its configuration, and shuts it down gracefully.

use std::io::Write as _;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;

use idgen::gossip::{self, Gossip};
use idgen::lease::LockoutCheck;
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};
use tokio::time::{sleep, timeout};
use tracing::{error, info, warn};

use crate::advice::Advice;
use crate::arguments::Arguments;
use crate::error::Error;
use crate::health::{MAX_SEQUENCES, watch_certificate, watch_sequences};
use crate::http::Http;
use crate::listener::{Connections, bind, spawn};
use crate::log;
use crate::redis::Redis;
use crate::scope::Scope;
use crate::service::Service;
use crate::signals::Signals;

/// How long a stopping server waits for its threads, which may be stuck on a hanging store.
const SHUTDOWN_TIME: Duration = Duration::from_secs(1);

/// Runs the server until the process gets SIGTERM or SIGINT. It blocks the calling thread, and
/// starts an asynchronous runtime of its own.
///
/// # Errors
/// If a flag or the configuration is wrong, an address is in use, or the state folder is unusable.
/// An unreachable store is not an error. The server keeps trying, and reports that it is not ready
/// until the store answers.
pub fn run(arguments: &Arguments) -> Result<(), Error> {
    log::start(arguments);
    let service = Arc::new(Service::new(arguments)?);
    let lockout = service.place.folder().map(|store| LockoutCheck::begin(store.folder()));
    let runtime = runtime(arguments)?;

    let served = runtime.block_on(serve(arguments, &service));

    runtime.block_on(close_sequences(&service));
    runtime.shutdown_timeout(SHUTDOWN_TIME);
    let gossip = service.gossip.clone();
    drop(service); // gives the node ids back
    gossip.inspect(Gossip::leave);
    idgen::store::quit_idle_connections();

    if let Some(warning) = lockout.and_then(|check| check.warning()) {
        warn!("{warning}");
    }
    served
}

async fn close_sequences(service: &Service) {
    let max_wait = service.config().limits.max_wait;
    if let Err(refusal) = service.numbers.close(max_wait).await {
        warn!("cannot return unused numbers, so they leave gaps: {}", refusal.cause());
    }

    let advice = Advice::full(&service.place);
    let errors = service.sequences().in_use().into_iter().filter_map(|open| open.status().error);
    let stopped = errors.filter(|error| matches!(error, idgen_range::Error::Stopped { .. }));
    stopped.take(MAX_SEQUENCES).for_each(|stop| error!("{}", advice.message(&stop)));
}

fn runtime(arguments: &Arguments) -> Result<Runtime, Error> {
    let processors = || std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    let built = match arguments.threads.map_or_else(processors, usize::from) {
        1 => Builder::new_current_thread().enable_all().build(),
        threads => Builder::new_multi_thread().worker_threads(threads).enable_all().build(),
    };
    built.map_err(|error| Error::data(format!("cannot start the server's threads: {error}")))
}

async fn serve(arguments: &Arguments, service: &Arc<Service>) -> Result<(), Error> {
    let mut signals =
        Signals::new().map_err(|error| Error::data(format!("cannot handle signals: {error}")))?;
    let connections = listen(arguments, service)?;

    // The call may wait for the store, which must not delay the start.
    let place = service.place.clone();
    tokio::task::spawn_blocking(move || place.warnings().iter().for_each(|line| warn!("{line}")));
    let watched = Arc::clone(service);
    spawn(async move {
        watched.leftovers.watch(&watched.numbers, &Advice::full(&watched.place)).await;
    });
    let watched = Arc::clone(service);
    spawn(async move { watch_sequences(&watched).await });
    let watched = Arc::clone(service);
    spawn(async move { watch_certificate(&watched).await });

    // `reload` logs its result, and a failed reload leaves the old configuration in effect.
    let reload = || drop(service.reload());
    tokio::select! {
        () = signals.stop(reload) => {}
        Err(error) = service.generators.start_required() => return Err(error),
    }

    info!("stopping: finishing in-flight requests");
    service.begin_drain();
    let limits = service.config().limits;
    let drain = async {
        sleep(limits.drain_delay).await;
        let _ = timeout(limits.max_wait + limits.client_timeout, connections.drain()).await;
    };
    tokio::select! {
        () = drain => {}
        () = signals.stop(reload) => warn!("second signal: stopping at once"),
    }
    Ok(())
}

/// Opens the ports, and prints their addresses.
fn listen(arguments: &Arguments, service: &Arc<Service>) -> Result<Connections, Error> {
    let http = bind(arguments.listen, "--listen")?;
    let redis = arguments.redis.map(|address| bind(address, "--redis")).transpose()?;
    let connections = Connections::new(Arc::clone(service));
    let config = service.config();

    let announce = |protocol: &str, listener: &TcpListener| {
        let address = listener.local_addr().map_err(Error::data)?;
        let url = format!("{protocol}{}://{address}", if config.tls.is_some() { "s" } else { "" });
        // Parsed text: scripts read the port from this line.
        let _ = writeln!(std::io::stdout(), "listening on {url}");
        Ok::<_, Error>(url)
    };

    let url = announce("http", &http)?;
    spawn(connections.clone().accept(http, Http::new(service)));
    if let Some(redis) = redis {
        announce("redis", &redis)?;
        spawn(connections.clone().accept(redis, Redis::new(service)));
    }

    if let Some(address) = service.gossip.as_ref().and_then(Gossip::address) {
        info!("{}", gossip::promise(&service.place));
        info!("gossip: the other members reach this one at {address}");
    }
    info!("dashboard: {url}/");
    info!("to get an id: curl {url}/v1/ids");
    if service.gossip.is_none() && service.scope != Scope::IdsWithoutNode {
        info!("ids are unique among all users of {}", service.place);
    }
    if let Some(next) = service.place.next() {
        let next = next.next_store().records().place();
        info!("after the fleet has moved, its store is {next}");
    }
    if config.ticket_keys.is_some() {
        info!("lending node ids: borrowers need IDGEN_STORE={url} and IDGEN_TOKEN");
    }

    let has_tokens = !config.access.tokens.is_empty();
    if arguments.public_address().is_some() && has_tokens && config.tls.is_none() {
        warn!("tokens cross the network unencrypted; add [tls] to the configuration");
    }
    Ok(connections)
}
