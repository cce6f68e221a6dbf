//! Writes the operator's log to standard error. It records changes of state, never requests.

use std::io::Write as _;

use idgen::UnixTime;
use idgen::clock::{Clock, SystemClock};
use idgen::input::escaped;
use idgen::lease::Event;

/// Writes one line, which begins with the time.
pub(crate) fn log(message: &str) {
    let now = UnixTime::from_nanos(SystemClock.wall().as_millis() * 1_000_000);
    // A closed standard error must not stop the server.
    let _ = writeln!(std::io::stderr(), "{now} {}", escaped(message));
}

/// Logs an event of a lease, unless the event is routine.
pub(crate) fn log_event(namespace: &str, event: &Event) {
    let message = match event {
        Event::Acquired { block, .. } if block.bits() == 0 => format!("node id {}", block.first()),
        Event::Acquired { block, .. } => format!("node ids {} to {}", block.first(), block.last()),
        Event::Waiting { seconds } if *seconds >= 0.5 => {
            format!("waiting {seconds:.1} s, so that no earlier id can repeat")
        }
        Event::ClockBehind { seconds } => format!("the clock was set back by {seconds:.0} s"),
        Event::Failed { error } => format!("windows cannot be renewed: {error}"),
        Event::Recovered => "windows are renewed again".into(),
        Event::Lost { error } => format!("{error}; ids resume when a node id is granted"),
        Event::Restored => {
            "the clock jumped ahead, as in a restored snapshot: taking a new window".into()
        }
        Event::OnReserve { block } => format!("the window has ended; using the reserve, {block}"),
        Event::Voted { number, is_yes, reason } => {
            format!(
                "voted {} configuration {number}: {reason}",
                if *is_yes { "for" } else { "against" }
            )
        }
        Event::Configured { number, unsettled: None, .. } => format!("configuration {number}"),
        Event::Configured { number, unsettled: Some(why), .. } => {
            format!("following configuration {number}; {why}")
        }
        Event::Damaged { error } => error.to_string(),
        _ => return,
    };
    log(&format!("{namespace}: {message}"));
}
