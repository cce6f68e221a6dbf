//! How far replicas lag behind, and how long the backfill waits for them.

use std::time::Duration;

use serde::Serialize;

use crate::options::Options;
use crate::session::Session;
use crate::{Error, millis};

/// The replica that lags the most.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Lag {
    /// The replica's name, as the server knows it.
    pub replica: String,
    /// The lag in milliseconds.
    pub millis: i64,
}

/// Returns the replica that lags the most. Returns `None` if no replica lags, or if the engine does
/// not report lag.
pub(crate) async fn worst_lag(session: &mut Session) -> Result<Option<Lag>, Error> {
    Ok(session.replica_lag().await?.map(|(millis, replica)| Lag { replica, millis }))
}

/// Tracks how long the backfill has waited for replicas, so that the wait can time out.
#[derive(Debug, Default)]
pub(super) struct LagTimer {
    since: Option<Duration>,
}

impl LagTimer {
    /// Returns a message that says why the backfill must wait, or `None` if no replica lags too
    /// much.
    ///
    /// # Errors
    /// If replicas have lagged too much for too long.
    pub(super) fn reason_to_wait(
        &mut self,
        lag: Option<Lag>,
        options: &Options,
    ) -> Result<Option<String>, Error> {
        let most = millis::of_duration(options.max_lag);
        let Some(Lag { replica, millis }) = lag.filter(|lag| lag.millis > most) else {
            self.since = None;
            return Ok(None);
        };

        let now = options.clock.monotonic();
        let waited = now.saturating_sub(*self.since.get_or_insert(now));
        if waited >= options.lag_patience {
            let lag = Duration::from_millis(millis.unsigned_abs());
            return Err(Error::Lags { replica, lag, most: options.max_lag, waited });
        }
        Ok(Some(format!("replica {replica} lags {millis} ms behind")))
    }

    /// Resets the timeout. Time in which the backfill is paused does not count as waiting for a
    /// replica.
    pub(super) fn reset(&mut self) {
        self.since = None;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use idgen_core::UnixTime;
    use idgen_core::clock::ScriptedClock;

    use super::*;

    #[test]
    fn a_worker_waits_for_a_named_replica_until_a_limit() {
        let clock = Arc::new(ScriptedClock::at(UnixTime::EPOCH));
        let options = Options {
            clock: Arc::clone(&clock) as _,
            max_lag: Duration::from_secs(5),
            lag_patience: Duration::from_secs(60),
            ..Options::default()
        };
        let lag = |millis| Some(Lag { replica: "east".into(), millis });
        let mut timer = LagTimer::default();
        assert_eq!(timer.reason_to_wait(None, &options).unwrap(), None);
        assert_eq!(timer.reason_to_wait(lag(5_000), &options).unwrap(), None);
        let reason = || Some("replica east lags 7000 ms behind".to_owned());
        assert_eq!(timer.reason_to_wait(lag(7_000), &options).unwrap(), reason());
        clock.advance(Duration::from_secs(59));
        assert_eq!(timer.reason_to_wait(lag(7_000), &options).unwrap(), reason());
        // The 60 s timeout restarts when the replica catches up, and also when `reset` is called.
        assert_eq!(timer.reason_to_wait(lag(10), &options).unwrap(), None);
        clock.advance(Duration::from_secs(59));
        assert_eq!(timer.reason_to_wait(lag(7_000), &options).unwrap(), reason());
        timer.reset();
        clock.advance(Duration::from_secs(600));
        assert_eq!(timer.reason_to_wait(lag(7_000), &options).unwrap(), reason());
        clock.advance(Duration::from_secs(60));
        let error = timer.reason_to_wait(lag(65_000), &options).unwrap_err().to_string();
        assert!(error.contains("replica east lags 65s behind") && error.contains("60s"), "{error}");
    }
}
