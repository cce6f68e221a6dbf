//! The `[sequences]` table of the configuration file.

use idgen_range::{Options, Stride};
use serde::Deserialize;

use crate::error::Error;

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct SequenceSettings {
    /// Whether the first request for an unknown name creates the sequence, as `INCR` does in Redis.
    pub(crate) create: bool,
    /// The most sequences that this process holds buffers for.
    max_open: usize,
    /// The fewest numbers that the server reserves at a time.
    min_refill: u64,
    /// The most numbers that the server reserves at a time.
    max_refill: u64,
    /// The distance between consecutive numbers from this store. For example, with a step of 2 the
    /// store issues only odd or only even numbers.
    step: Option<u64>,
    /// The first number of this store, from 1 to `step`.
    offset: Option<u64>,
}

impl Default for SequenceSettings {
    fn default() -> Self {
        Self {
            create: true,
            max_open: 10_000,
            min_refill: 1_000,
            max_refill: 10_000_000,
            step: None,
            offset: None,
        }
    }
}

impl SequenceSettings {
    pub(crate) fn options(&self) -> Result<Options, Error> {
        let fault = |error| Error::data(format!("[sequences]: {error}"));
        let options = Options::new().max_open(self.max_open);
        let options = options.sizes(self.min_refill, self.max_refill).map_err(fault)?;

        match (self.offset, self.step) {
            (None, None) => Ok(options),
            (Some(offset), Some(step)) => {
                Ok(options.stride(Stride::new(offset, step).map_err(fault)?))
            }
            _ => Err(Error::data("[sequences]: set both step and offset, or neither")),
        }
    }

    /// Whether a running server can change to `new`. Only `create` may differ, because the server
    /// reads the other settings only when it starts.
    pub(super) fn can_become(self, new: Self) -> bool {
        Self { create: new.create, ..self } == new
    }
}
