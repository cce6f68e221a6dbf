//! Writes the server's `tracing` events to standard error, as text or as JSON.
//!
//! **Invariant:** the log has no secret. So it takes no events from other crates, whose messages
//! could quote a query or a login.

use std::fmt::{Debug, Write as _};
use std::io::Write as _;

use idgen::UnixTime;
use idgen::clock::{Clock, SystemClock};
use idgen::input::escaped;
use idgen::lease::Event;
use serde_json::Value;
use tracing::field::{Field, Visit};
use tracing::{Level, Subscriber, debug, info, warn};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::{Context, SubscriberExt as _};

use crate::arguments::{Arguments, LogFormat, LogLevel};

/// The target of the access log's events. `--log-level` does not apply to them.
pub(crate) const ACCESS: &str = "idgen_server::access_log";

/// Starts the log. If the program has set a subscriber already, that one gets the events instead.
pub(crate) fn start(arguments: &Arguments) {
    let level = match arguments.log_level {
        LogLevel::Error => Level::ERROR,
        LogLevel::Warn => Level::WARN,
        LogLevel::Info => Level::INFO,
        LogLevel::Debug => Level::DEBUG,
    };

    let ours = Targets::new().with_target("idgen_server", level).with_target(ACCESS, Level::INFO);
    let subscriber = tracing_subscriber::registry().with(Lines(arguments.log_format)).with(ours);
    let _ = tracing::subscriber::set_global_default(subscriber);
}

/// Logs a lease event.
pub(crate) fn log_event(namespace: &str, event: &Event) {
    match event {
        Event::Acquired { block, .. } if block.bits() == 0 => {
            info!("{namespace}: node id {}", block.first());
        }
        Event::Acquired { block, .. } => {
            info!("{namespace}: node ids {} to {}", block.first(), block.last());
        }
        Event::Granted { start, end } => debug!("{namespace}: window from tick {start} to {end}"),
        Event::Released { block } => debug!("{namespace}: gave back {block}"),
        Event::Waiting { seconds } if *seconds >= 0.5 => {
            info!("{namespace}: waiting {seconds:.1} s, so that no earlier id can repeat");
        }
        Event::Recovered => info!("{namespace}: windows are renewed again"),
        Event::Voted { number, is_yes, reason } => {
            let side = if *is_yes { "for" } else { "against" };
            info!("{namespace}: voted {side} configuration {number}: {reason}");
        }
        Event::Configured { number, unsettled: None, .. } => {
            info!("{namespace}: configuration {number}");
        }
        _ => warning(event).into_iter().for_each(|message| warn!("{namespace}: {message}")),
    }
}

fn warning(event: &Event) -> Option<String> {
    Some(match event {
        Event::ClockBehind { seconds } => format!("the clock was set back by {seconds:.0} s"),
        Event::StoreClockDiffers { seconds } => format!(
            "the system clock differs from the store's by {seconds:+.1} s; check the time service \
             on both hosts"
        ),
        Event::Failed { error } => format!("windows cannot be renewed: {error}"),
        Event::Lost { error } => format!("{error}; ids resume when a node id is granted"),
        Event::Restored => {
            "the clock jumped ahead, as in a restored snapshot: taking a new window".into()
        }
        Event::OnReserve { block } => format!("the window has ended; using the reserve, {block}"),
        Event::Configured { number, unsettled: Some(why), .. } => {
            format!("following configuration {number}; {why}")
        }
        Event::Damaged { error } => error.to_string(),
        _ => return None,
    })
}

/// Writes one line for each event.
struct Lines(LogFormat);

impl<S: Subscriber> Layer<S> for Lines {
    fn on_event(&self, event: &tracing::Event<'_>, _: Context<'_, S>) {
        let now = UnixTime::from_nanos(SystemClock.wall().as_millis() * 1_000_000);
        let level = event.metadata().level();
        let mut fields = Fields::default();
        event.record(&mut fields);

        let mut line = match self.0 {
            LogFormat::Text => format!("{now} {level}"),
            LogFormat::Json => format!(r#"{{"time":"{now}","level":"{level}""#),
        };
        for (name, value) in fields.0 {
            let _ = match (self.0, &value) {
                (LogFormat::Json, _) => write!(line, r#","{name}":{value}"#),
                (_, Value::String(text)) if name == "message" => write!(line, " {}", escaped(text)),
                _ => write!(line, " {name}={}", escaped(&value.to_string())),
            };
        }
        line += if self.0 == LogFormat::Json { "}\n" } else { "\n" };

        // A closed standard error must not stop the server.
        let _ = std::io::stderr().write_all(line.as_bytes());
    }
}

#[derive(Default)]
struct Fields(Vec<(&'static str, Value)>);

impl Visit for Fields {
    fn record_u64(&mut self, field: &Field, value: u64) {
        self.0.push((field.name(), value.into()));
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.0.push((field.name(), value.into()));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.record_str(field, &idgen::lease::folder_name::hide_passwords(&format!("{value:?}")));
    }
}
