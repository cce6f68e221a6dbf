//! Forwards idgen's events to another language's logging system.
//!
//! Before [`connect`] is called, and after [`disconnect`], warnings and errors go to standard
//! error.
//!
//! **Invariant:** a thread that renews a lease or generates an id never calls into the language,
//! because the language may hold a lock for a long time. Only the `idgen-log` thread does, and it
//! exits when the queue is empty.

use std::collections::VecDeque;
use std::fmt::{self, Write as _};
use std::io::Write as _;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::sync::{Condvar, Mutex, MutexGuard};
use std::time::Duration;

use idgen::lease::PerProcess;
use idgen_fork::IgnorePoison;
use once_cell::race::OnceBox;
use tracing::field::Field;
use tracing::subscriber::Interest;
use tracing::{Metadata, span};

/// If this many events wait for the sink, the oldest one is dropped.
const MAX_WAITING: usize = 1_000;

/// The value of [`LEAST`] without a sink.
const DISCONNECTED: u8 = 0;

/// The severity of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// A detail, such as that calls are waiting.
    Debug = 1,
    /// A routine step, such as taking a node id.
    Info,
    /// Ids may stop, or are at risk.
    Warning,
    /// Ids have stopped.
    Error,
}

/// The function that receives the events. Each message is one line, followed by its fields as
/// `name=value`.
pub type Sink = fn(Level, &str);

static SINK: OnceBox<Sink> = OnceBox::new();
/// The lowest level that the sink receives. These atomics guard no other memory.
static LEAST: AtomicU8 = AtomicU8::new(DISCONNECTED);
static IS_SUBSCRIBED: AtomicBool = AtomicBool::new(false);
/// The condition variable is notified when the thread ends.
static QUEUE: PerProcess<(Mutex<Queue>, Condvar)> = PerProcess::new();

#[derive(Default)]
struct Queue {
    events: VecDeque<(Level, String)>,
    has_thread: bool,
}

/// Passes events of at least this level to `sink`, one at a time and in order. This starts no thread.
///
/// Later calls change only the level: a process has one sink.
pub fn connect(least: Level, sink: Sink) {
    SINK.get_or_init(|| Box::new(sink));
    LEAST.store(least as u8, Ordering::Relaxed);
}

/// Waits up to 1 s until the sink has received all pending events. Do not hold a lock that the sink
/// needs.
pub fn flush() {
    let (_, thread_ended) = QUEUE.here();
    let waited =
        thread_ended.wait_timeout_while(queue(), Duration::from_secs(1), |queue| queue.has_thread);
    drop(waited);
}

/// Stops calling the sink, and waits up to 1 s for a call that is running. Call [`flush`] and then
/// this before the language's runtime ends.
pub fn disconnect() {
    LEAST.store(DISCONNECTED, Ordering::Relaxed);
    flush();
}

/// Subscribes to idgen's events. Each package links its own copy of `tracing`, so this does not
/// affect other Rust code in the process.
pub(crate) fn subscribe() {
    if !IS_SUBSCRIBED.swap(true, Ordering::Relaxed) {
        let _ = tracing::subscriber::set_global_default(Subscriber);
    }
}

fn queue() -> MutexGuard<'static, Queue> {
    QUEUE.here().0.lock().ignore_poison()
}

fn send(level: Level, message: String) {
    if LEAST.load(Ordering::Relaxed) == DISCONNECTED {
        return to_stderr(level, &message);
    }

    let mut queue = queue();
    if queue.events.len() == MAX_WAITING {
        queue.events.pop_front();
    }
    queue.events.push_back((level, message));

    if !queue.has_thread {
        // If no thread starts, the next event tries again.
        queue.has_thread = idgen_fork::spawn("idgen-log", deliver).is_ok();
    }
}

fn deliver() {
    while let Some((level, message)) = next() {
        let is_connected = LEAST.load(Ordering::Relaxed) != DISCONNECTED;
        let sink = match SINK.get() {
            Some(&sink) if is_connected => sink,
            _ => to_stderr,
        };
        let _ = std::panic::catch_unwind(|| sink(level, &message));
    }
}

/// Returns the next event, or `None` if the thread must exit.
fn next() -> Option<(Level, String)> {
    let mut queue = queue();
    let event = queue.events.pop_front();
    if event.is_none() {
        queue.has_thread = false;
        QUEUE.here().1.notify_all();
    }
    event
}

fn to_stderr(level: Level, message: &str) {
    if level >= Level::Warning {
        let _ = std::io::stderr().write_all(format!("idgen: {message}\n").as_bytes());
    }
}

struct Subscriber;

/// Returns the level of one of idgen's events. Returns `None` for other crates' events, which can
/// contain passwords.
fn level_of(metadata: &Metadata<'_>) -> Option<Level> {
    let level = match *metadata.level() {
        tracing::Level::ERROR => Level::Error,
        tracing::Level::WARN => Level::Warning,
        tracing::Level::INFO => Level::Info,
        tracing::Level::DEBUG => Level::Debug,
        _ => return None,
    };
    (!metadata.is_span() && metadata.target().starts_with("idgen")).then_some(level)
}

impl tracing::Subscriber for Subscriber {
    fn register_callsite(&self, metadata: &Metadata<'_>) -> Interest {
        if level_of(metadata).is_some() { Interest::sometimes() } else { Interest::never() }
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        level_of(metadata).is_some_and(|level| level as u8 >= LEAST.load(Ordering::Relaxed))
    }

    fn event(&self, event: &tracing::Event<'_>) {
        let Some(level) = level_of(event.metadata()) else { return };

        let mut message = String::new();
        let mut fields = String::new();
        event.record(&mut |field: &Field, value: &dyn fmt::Debug| {
            let _ = match field.name() {
                "message" => write!(message, "{value:?}"),
                name => write!(fields, " {name}={value:?}"),
            };
        });
        send(level, message + &fields);
    }

    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
    fn enter(&self, _: &span::Id) {}
    fn exit(&self, _: &span::Id) {}
}
