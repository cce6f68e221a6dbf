//! `idgen generate --at`: ids for given times, as a backfill needs them.

use std::io::{self, BufWriter, Write};

use idgen::{Scheme, TimeRangeError, UnixTime};
use idgen_loops::Line;

use crate::exit::Failure;
use crate::stdout;

/// Writes `count` ids of one time.
pub(crate) fn write_at(
    scheme: &Scheme,
    time: UnixTime,
    count: u64,
    line: &Line<'_>,
) -> Result<(), Failure> {
    stdout::check()?;
    let mut out = BufWriter::new(io::stdout().lock());
    let mut text = Vec::new();
    for _ in 0..count {
        text.clear();
        line.append_all(&[scheme.at(time).map_err(|error| failure(&error))?], &mut text);
        out.write_all(&text)?;
    }
    Ok(out.flush()?)
}

fn failure(error: &TimeRangeError) -> Failure {
    match error {
        TimeRangeError::NotRandom { .. } => Failure::Usage(error.to_string()),
        _ => Failure::Data(error.to_string()),
    }
}
