//! Takes the numbers of a sequence from an idgen [`Server`], for a process that has no direct
//! access to the store. The server manages the records, so the rest of the allocator does not apply.
//!
//! The server never hands out a number twice, and takes none back. It records losses itself. A
//! process only compares the answers with what it has issued, and stops on its own.
//!
//! A *stride* is the subset of numbers that a sequence issues, such as the odd ones. A dated
//! sequence's record counts `date * POSITIONS_PER_DATE + number`; the date of any other kind is 0.
//!
//! **Invariant:** a request for numbers that could create the sequence follows a read of it. So a
//! sequence that the store has lost does not begin at 1 again.

use idgen_core::clock::{Clock, SystemClock};

use super::{Allocator, Creator, Grant, Read, Request, Reservation, Setting, snapshot_generation};
use crate::buffer::Run;
use crate::calendar::POSITIONS_PER_DATE;
use crate::cycle::GRANT_LASTS;
use crate::error::{Error, Loss};
use crate::kind::Kind;
use crate::name::key;
use crate::record::{Examined, Record, unexpected_answer};
use crate::server::{Change, Description, Server};
use crate::stride::Stride;
use crate::texts::Format;

/// An ordered sequence takes up to this many numbers as strings, which needs no read before it. It
/// takes more as a range, which has a short answer and a higher limit.
const MAX_ORDERED_TEXTS: u64 = 100;

/// An allocator whose store is a server.
#[derive(Clone, Copy)]
pub(crate) struct Remote<'a> {
    allocator: &'a Allocator,
    server: &'a dyn Server,
}

/// The numbers of one answer from the server.
struct Taken {
    date: u64,
    run: Run,
}

impl Allocator {
    pub(crate) fn remote(&self) -> Option<Remote<'_>> {
        self.store.server().map(|server| Remote { allocator: self, server })
    }
}

impl Remote<'_> {
    pub(super) fn read(self, name: &str) -> Read {
        self.examine(self.server.describe(name)?)
    }

    pub(super) fn read_all(self) -> Result<Vec<(String, Read)>, Error> {
        let keyed = |description: Description| {
            let name = description.name.clone();
            let read = self.examine(description);
            // For an unreadable record, the server sends the key in place of the name.
            let key = if read.is_ok() { key(&name) } else { name };
            (key, read)
        };
        Ok(self.server.list()?.into_iter().map(keyed).collect())
    }

    /// Creates a sequence. Also returns its first number, if the creation had to take that.
    pub(crate) fn create(
        self,
        name: &str,
        kind: &Kind,
        first: Option<u64>,
        creator: Creator,
    ) -> Result<(Record, Option<Grant>), Error> {
        kind.check()?;
        match self.read(name) {
            Err(Error::Unknown { .. }) => {}
            Err(error) => return Err(error),
            Ok(_) => return Err(Error::Exists { name: name.into() }),
        }

        let is_first_use = matches!((creator, first), (Creator::FirstUse, Some(1)));
        // On first use, 1 is only the default, and says nothing about the folder's numbers.
        let explicit_first = if is_first_use { None } else { first };
        self.allocator.check_folder(name, explicit_first)?;
        // A server cannot set a limit. If the options have one, `check_stride_and_limit` fails
        // below.
        if is_first_use && self.allocator.options.limit.is_none() {
            return self.create_on_first_use(name);
        }

        self.check_stride_and_limit(None)?;
        let change = match (kind, first) {
            (Kind::Plain, _) => Change::CreatePlain(first.unwrap_or(1)),
            (_, None) => Change::Create(kind),
            (Kind::Cycle { low, .. }, Some(first)) if first == *low => Change::Create(kind),
            // The server would set the cycle, which then waits as after a loss.
            (Kind::Cycle { .. }, _) => {
                return Err(unsupported_by_server("begin a cycle at another number"));
            }
            (_, Some(first)) => Change::Set(first, Some(kind)),
        };
        let record = usable(self.examine(self.server.put(name, change)?))?;

        // Another process may have created the sequence since the read.
        let begins_too_low =
            !kind.reuses_numbers() && first.is_some_and(|first| record.next < first);
        if record.kind != *kind || begins_too_low {
            return Err(Error::Exists { name: name.into() });
        }
        Ok((record, None))
    }

    /// As [`Allocator::set`].
    pub(super) fn set(self, name: &str, setting: Setting<'_>) -> Result<Record, Error> {
        let Setting { next, kind, may_widen_stride, .. } = setting;
        if may_widen_stride {
            return Err(unsupported_by_server("change a stride"));
        }

        let old = match self.read(name) {
            Ok(old) => Some(old),
            Err(Error::Unknown { .. }) => {
                self.allocator.check_folder(name, Some(next))?;
                None
            }
            // The record is damaged or lost. Setting it is the repair.
            Err(Error::Stopped { .. }) => None,
            Err(error) => return Err(error),
        };
        self.check_stride_and_limit(old.as_ref().map(|old| &old.record))?;

        // If the sequence reuses its numbers, a lower number need not be a step back, so only the
        // server can check it.
        if let Some(Examined { record: old, refusal }) = old
            && !old.kind.reuses_numbers()
        {
            if let Some(Error::Stopped { loss, .. }) = refusal
                && next < old.next
            {
                return Err(Error::TooLow { name: name.into(), loss });
            }
            // The numbers in the server's own buffer are reserved, but unused. The server gives
            // them back first, so it may accept a number below `old.next`.
            if old.stride().round_up(next) < lowest_unused(&old) {
                return Err(Error::Backwards { name: name.into(), least: old.next });
            }
        }

        let description = self.server.put(name, Change::Set(next, kind))?;
        usable(self.examine(description))
    }

    /// As [`Allocator::reserve`].
    pub(super) fn reserve(self, request: &Request) -> Result<Reservation, Error> {
        let Request { last_seen, needed, .. } = request;
        // An empty grant notes the time before the request, from which the numbers expire.
        let run = Run { first: last_seen.next, count: 0, step: last_seen.step.get() };
        let expires = self.allocator.clock.monotonic() + GRANT_LASTS;
        let empty_grant = Grant { run, date: 0, generation: snapshot_generation(), expires };

        // The server has two requests: one for finished strings, and one for a range.
        let is_short_ordered = last_seen.kind == Kind::Ordered && *needed <= MAX_ORDERED_TEXTS;
        let asks_for_texts = *needed > 0 && (last_seen.kind.reuses_numbers() || is_short_ordered);

        // A request for a range would create a sequence that the store has lost, so read it first.
        // Also read it if its stride was wrong, which an operator may have corrected since.
        let must_read = !asks_for_texts || self.allocator.stride_mismatch(last_seen).is_some();
        let Examined { mut record, refusal } = if must_read {
            self.read_and_check_for_loss(request)?
        } else {
            Examined { record: last_seen.clone(), refusal: None }
        };
        if let Some(refusal) = refusal {
            return Ok(Reservation { record, grant: Err(refusal) });
        }
        if *needed == 0 {
            return Ok(Reservation { record, grant: Ok(empty_grant) });
        }

        let taken = if asks_for_texts {
            self.take_texts(&mut record, *needed)
        } else {
            self.take_range(&record, request).map(|run| Taken { date: 0, run })
        };

        let grant = match taken {
            Ok(Taken { date, run }) => {
                self.advance(&mut record, Grant { run, date, ..empty_grant })
            }
            // This process has used the sequence, so the server's store has lost it.
            Err(Error::Unknown { name }) => Err(Error::stopped(&name, Loss::Forgotten)),
            Err(Error::Exhausted { name, .. }) => {
                Err(Error::Exhausted { name, limit: record.limit })
            }
            Err(error) => Err(error),
        };
        Ok(Reservation { record, grant })
    }

    fn examine(self, description: Description) -> Read {
        let Examined { record, refusal } = description.into_record()?;
        let refusal = refusal.or_else(|| self.allocator.stride_mismatch(&record));
        Ok(Examined { record, refusal })
    }

    /// Only an operator can create a sequence without taking a number. For any other caller, the
    /// first request for numbers creates it, if the server allows that. Either way, the server
    /// chooses the stride.
    fn create_on_first_use(self, name: &str) -> Result<(Record, Option<Grant>), Error> {
        let generation = snapshot_generation();
        let expires = self.allocator.clock.monotonic();
        match self.server.put(name, Change::CreatePlain(1)) {
            // The caller is not an operator.
            Err(Error::Refused { .. }) => {}
            Err(error) => return Err(error),
            Ok(description) => {
                let record = usable(self.examine(description))?;
                return Ok((record, None));
            }
        }

        // Take exactly one number, which makes the server create the sequence.
        let run = self.server.numbers(name, 1, 1)?;
        let record = usable(self.read(name))?;
        // Another process may have created the sequence first, with another kind or stride. The
        // number is then dropped.
        let is_usable = record.kind.is_plain() && stride_of(run) == record.stride();
        let grant =
            if is_usable { Some(Grant { run, date: 0, generation, expires }) } else { None };
        Ok((record, grant))
    }

    /// Fails if the options would give a sequence another stride or limit, which no request can do.
    fn check_stride_and_limit(self, old: Option<&Record>) -> Result<(), Error> {
        let options = &self.allocator.options;

        let old_stride = old.map_or(Stride::ALL, Record::stride);
        if options.stride.is_some_and(|stride| stride != old_stride) {
            return Err(unsupported_by_server("give a sequence a stride"));
        }

        let old_limit = old.map(|old| old.limit);
        if options.limit.is_some() && options.limit != old_limit {
            return Err(unsupported_by_server("give a sequence a limit"));
        }
        Ok(())
    }

    /// Reads a sequence that this process knows. Fails if the store has lost its numbers.
    fn read_and_check_for_loss(self, Request { last_seen, high_water_mark, .. }: &Request) -> Read {
        let forgotten = || Error::stopped(&last_seen.name, Loss::Forgotten);
        let Examined { record, refusal } = match self.read(&last_seen.name) {
            Err(Error::Unknown { .. }) => return Err(forgotten()),
            read => read?,
        };

        // The server reports a cycle's number without its lap. A lower number is then normal, and
        // proves no loss.
        let is_same_cycle = record.kind == last_seen.kind && last_seen.kind.as_cycle().is_some();
        if !is_same_cycle && record.shows_lost_writes(last_seen, *high_water_mark) {
            return Err(forgotten());
        }
        Ok(Examined { record, refusal })
    }

    /// Takes a range above all numbers of this process.
    ///
    /// Each server replica has its own buffer, so a request that reaches a different replica can
    /// get lower numbers than the previous one. To keep this process's numbers increasing, the
    /// function discards such a range, and asks again for twice as many.
    fn take_range(self, record: &Record, request: &Request) -> Result<Run, Error> {
        let Request { high_water_mark, tail, needed, .. } = *request;
        let name = &record.name;
        let left = record.remaining();
        if record.stride().round_up(high_water_mark) > record.limit {
            return Err(Error::Exhausted { name: name.clone(), limit: record.limit });
        }

        // The last numbers of a sequence may be enough together with the end of the buffer.
        let buffered = match tail {
            Some(tail) if left < needed => tail.count,
            _ => 0,
        };
        let least = needed.saturating_sub(buffered).max(1);
        let size = if record.kind.is_plain() { request.size.max(needed) } else { needed };

        let begun = SystemClock.monotonic();
        let timeout = self.allocator.options.timeout;
        let mut most = size;
        loop {
            let run = self.server.numbers(name, least, most.min(left).max(least))?;
            if run.first >= high_water_mark {
                return Ok(Run { count: run.count.min(size), ..run });
            }
            if SystemClock.monotonic().saturating_sub(begun) > timeout {
                return Err(Error::unavailable(format!(
                    "the server sent no numbers of '{name}' from {high_water_mark} on within \
                     {timeout:?}"
                )));
            }
            most = run.count.saturating_mul(2);
        }
    }

    /// Takes exactly `count` numbers, and returns them with their date. Nothing is buffered: the
    /// numbers may have spent most of their time in the server's buffer already.
    fn take_texts(self, record: &mut Record, count: u64) -> Result<Taken, Error> {
        let texts = self.server.texts(&record.name, count)?;
        let Some(Taken { date, mut run }) = read_texts(record, &texts) else {
            return Err(unexpected_answer(&record.name));
        };

        let is_ordered =
            matches!(record.kind, Kind::Ordered | Kind::Dated { is_ordered: true, .. });
        // An ordered sequence never goes back, unless the server's store has lost writes.
        if is_ordered && date * POSITIONS_PER_DATE + run.first < record.next {
            return Err(Error::stopped(&record.name, Loss::Forgotten));
        }

        if stride_of(run) != record.stride() {
            // An operator has changed the stride, and a single number does not show its step.
            *record = usable(self.read(&record.name))?;
            if count == 1 {
                run.step = record.step.get();
            }
        }
        Ok(Taken { date, run })
    }

    /// Moves the record past a grant. Fails if the server has sent numbers of another stride.
    fn advance(self, record: &mut Record, grant: Grant) -> Result<Grant, Error> {
        let Grant { run, date, .. } = grant;
        if let Some(cycle) = record.kind.as_cycle() {
            // The server reports no laps, so the position stays within the first one.
            record.next = (run.end() - cycle.low) % cycle.size;
            record.server_report.free_at = None;
        } else if stride_of(run) != record.stride() {
            return Err(unexpected_answer(&record.name));
        } else {
            record.next = record.next.max(date * POSITIONS_PER_DATE + run.end());
        }

        record.server_report.buffered = record.server_report.buffered.saturating_sub(run.count);
        Ok(grant)
    }
}

/// Parses the strings of one answer. Returns `None` if the sequence cannot have issued them, for
/// whatever reason; the caller reports that.
fn read_texts(record: &Record, texts: &[String]) -> Option<Taken> {
    let Taken { date, run } = match &record.kind {
        Kind::Dated { format, period, .. } => {
            let format = Format::new(format, *period).ok()?;
            let (date, first) = format.read(texts.first()?)?;
            Taken { date, run: Run { first, count: texts.len() as u64, step: 1 } }
        }
        _ => Taken { date: 0, run: read_decimal_run(record, texts)? },
    };

    let is_in_range = match record.kind {
        Kind::Cycle { low, high, .. } => run.first >= low && run.last() <= high,
        Kind::Dated { .. } => run.first < POSITIONS_PER_DATE,
        _ => true,
    };
    if !is_in_range {
        return None;
    }

    // Only the first strings were parsed. To check them all, format the run again and compare. The
    // snapshot generation and the expiry play no part in formatting.
    let grant = Grant { run, date, generation: 0, expires: GRANT_LASTS };
    let expected = grant.texts(&record.kind).ok()?;
    if expected.iter().eq(texts.iter().cloned()) { Some(Taken { date, run }) } else { None }
}

/// Infers a run from the first two of its decimal strings. Returns `None` if they begin no valid run.
fn read_decimal_run(record: &Record, texts: &[String]) -> Option<Run> {
    // Every number of a sequence fits both `i64` and `u64`.
    let number = |text: &String| u64::try_from(text.parse::<i64>().ok()?).ok();

    let first = number(texts.first()?)?;
    let step = match texts.get(1) {
        Some(second) => number(second)?.checked_sub(first)?,
        None => record.step.get(),
    };

    let is_valid_step = Stride::new(1, step).is_ok();
    if is_valid_step { Some(Run { first, count: texts.len() as u64, step }) } else { None }
}

const fn stride_of(run: Run) -> Stride {
    Stride::through(run.first, run.step)
}

/// The lowest number that the server has not handed out: the start of its own buffer.
const fn lowest_unused(record: &Record) -> u64 {
    record.next.saturating_sub(record.server_report.buffered.saturating_mul(record.step.get()))
}

/// The record, or the reason why this process must not use it.
fn usable(read: Read) -> Result<Record, Error> {
    read?.into_usable()
}

fn unsupported_by_server(task: &str) -> Error {
    let why = format!("a server cannot {task}; that needs the real store, which the server uses");
    Error::Refused { why }
}
