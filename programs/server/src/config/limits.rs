//! The `[limits]` table of the configuration file.

use std::num::NonZeroU64;
use std::time::Duration;

use serde::{Deserialize, Deserializer, de};

/// An id takes at most this many bytes in an answer: 39 digits, two quotes and a comma.
pub(crate) const MAX_ID_BYTES: usize = 42;

/// The longest allowed time limit. Without a maximum, computing a deadline could overflow.
const LONGEST: Duration = Duration::from_secs(24 * 3_600);

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Limits {
    /// The most ids in one answer.
    pub(crate) max_batch: u64,
    /// The most numbers that one request may take from a sequence.
    pub(crate) max_range: u64,
    /// The default rate limit, in ids and numbers per second. It applies to each caller that has no
    /// limit of its own.
    pub(crate) rate: Option<NonZeroU64>,
    /// The most open connections, counting HTTP and the Redis protocol together.
    pub(crate) max_connections: usize,
    answer_memory_mib: usize,
    /// How long a request may wait for the clock or the store.
    #[serde(deserialize_with = "duration")]
    pub(crate) max_wait: Duration,
    /// How long a client may take to send a request, or to read an answer.
    #[serde(deserialize_with = "duration")]
    pub(crate) client_timeout: Duration,
    /// How long a connection may stay open between requests.
    #[serde(deserialize_with = "duration")]
    pub(crate) idle_timeout: Duration,
    /// How long a stopping server still accepts connections, so that load balancers can react.
    #[serde(deserialize_with = "duration")]
    pub(crate) drain_delay: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            max_batch: 100_000,
            max_range: 10_000_000,
            rate: None,
            max_connections: 2_048,
            answer_memory_mib: 128,
            max_wait: Duration::from_secs(5),
            client_timeout: Duration::from_secs(10),
            idle_timeout: Duration::from_secs(300),
            drain_delay: Duration::ZERO,
        }
    }
}

impl Limits {
    /// The total number of bytes that large answers may occupy until their clients have read them.
    pub(crate) const fn answer_memory(&self) -> usize {
        self.answer_memory_mib.saturating_mul(1 << 20)
    }

    /// Rejects limits under which requests could never succeed.
    pub(super) fn check(&self) -> Result<(), String> {
        let zeros = [
            ("max-batch", self.max_batch == 0),
            ("max-range", self.max_range == 0),
            ("max-connections", self.max_connections == 0),
            ("max-wait", self.max_wait.is_zero()),
            ("client-timeout", self.client_timeout.is_zero()),
            ("idle-timeout", self.idle_timeout.is_zero()),
        ];
        if let Some((key, _)) = zeros.iter().find(|(_, is_zero)| *is_zero) {
            return Err(format!("limits.{key} must be greater than 0"));
        }

        let needed = (self.max_batch.saturating_mul(MAX_ID_BYTES as u64) >> 20) + 1;
        if needed > self.answer_memory_mib as u64 {
            let batch = self.max_batch;
            return Err(format!("limits.max-batch = {batch} needs answer-memory-mib = {needed}"));
        }
        Ok(())
    }
}

fn duration<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
    let text = String::deserialize(deserializer).map_err(|_| {
        de::Error::custom("expected a quoted duration with a unit, such as \"10s\"")
    })?;
    match idgen::config::parse_duration(&text).map_err(de::Error::custom)? {
        duration if duration <= LONGEST => Ok(duration),
        _ => Err(de::Error::custom(format!("{text} is longer than 24 hours"))),
    }
}
