//! The settings of a process's sequences.

use core::str::FromStr;
use core::time::Duration;

use crate::error::Error;
use crate::stride::Stride;

/// The greatest step. With this bound, a sequence's last number plus its step still fits 64 bits.
const MAX_STEP: u64 = 1_000_000;

/// The settings of [`Sequences`](crate::Sequences).
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct Options {
    pub(crate) smallest: u64,
    pub(crate) largest: u64,
    pub(crate) range_lasts: Duration,
    pub(crate) stride: Option<Stride>,
    pub(crate) limit: Option<u64>,
    pub(crate) max_open: usize,
    pub(crate) timeout: Duration,
}

impl Options {
    /// Creates the default options. Each setter documents its default value.
    pub const fn new() -> Self {
        Self {
            smallest: 1_000,
            largest: 10_000_000,
            range_lasts: Duration::from_secs(60),
            stride: None,
            limit: None,
            max_open: 100_000,
            timeout: Duration::from_secs(10),
        }
    }

    /// Sets the smallest and the largest size of a range, which is how many numbers the process
    /// reserves at a time. The defaults are 1,000 and 10,000,000. If one call asks for more numbers
    /// than a range would have, the range is enlarged to fit that call.
    ///
    /// # Errors
    /// If `smallest` is not in `1..=largest`.
    pub fn sizes(self, smallest: u64, largest: u64) -> Result<Self, Error> {
        if !(1..=largest).contains(&smallest) {
            let why =
                format!("the smallest range size must be from 1 to {largest}, but is {smallest}");
            return Err(Error::BadValue { why });
        }
        Ok(Self { smallest, largest, ..self })
    }

    /// Sets how long a range should last at the present rate; by default 60 s. With a longer time,
    /// the process survives longer outages of the store, but leaves larger gaps if it crashes.
    pub const fn range_lasts(self, range_lasts: Duration) -> Self {
        Self { range_lasts, ..self }
    }

    /// Sets the stride, such as odd numbers only. It is recorded in each sequence that this process
    /// creates, or whose next number it sets. The process then refuses to use a sequence with a
    /// different stride. By default, the process accepts any stride that it finds in the store.
    pub const fn stride(self, stride: Stride) -> Self {
        Self { stride: Some(stride), ..self }
    }

    /// Sets the greatest number that a sequence may issue. The limit is recorded in each sequence
    /// that this process creates, or whose next number it sets. By default a new sequence ends at
    /// [`MAX_NUMBER`](crate::MAX_NUMBER).
    pub const fn limit(self, limit: u64) -> Self {
        Self { limit: Some(limit), ..self }
    }

    /// Sets how many sequences may be open at once, which limits memory use; by default 100,000.
    ///
    /// At the limit, the least used sequences are dropped, and their buffered numbers become gaps.
    /// An existing handle to a dropped sequence keeps working, but does not share its buffer with
    /// handles that are opened later.
    pub const fn max_open(self, max_open: usize) -> Self {
        Self { max_open, ..self }
    }

    /// Sets two time limits, both 10 s by default: how long a call waits for other threads, and how
    /// long it retries a write that conflicts with other processes. The store has its own time
    /// limit for each request.
    pub const fn timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }
}

impl Default for Options {
    fn default() -> Self {
        Self::new()
    }
}

impl Stride {
    /// The stride with the numbers `offset`, `offset + step` and so on.
    ///
    /// # Errors
    /// If `step` is not in `1..=1_000_000`, or `offset` is not in `1..=step`.
    pub fn new(offset: u64, step: u64) -> Result<Self, Error> {
        let why = if !(1..=MAX_STEP).contains(&step) {
            format!("the step must be from 1 to {MAX_STEP}, but is {step}")
        } else if !(1..=step).contains(&offset) {
            format!("the offset must be from 1 to {step}, but is {offset}")
        } else {
            return Ok(Self { offset, step });
        };
        Err(Error::BadValue { why })
    }
}

impl FromStr for Stride {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        match (text, text.split_once('/').map(|(offset, step)| (offset.parse(), step.parse()))) {
            ("odd", _) => Ok(Self::ODD),
            ("even", _) => Ok(Self::EVEN),
            (_, Some((Ok(offset), Ok(step)))) => Self::new(offset, step),
            _ => Err(Error::BadValue {
                why: "expected odd, even or OFFSET/STEP, such as 2/3 for 2, 5, 8".into(),
            }),
        }
    }
}
