//! The rules for sequences that a [`Server`] hands out. They replace those for a store's records.
//!
//! The server never hands out a number twice, and takes none back. It records losses itself. A
//! process only compares the answers with what it has issued, and stops on its own.
//!
//! **Invariant:** a request for numbers that could create the sequence follows a read of it. So a
//! sequence that the store has lost does not begin at 1 again.

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::restore;

use super::{Creator, Ledger, Read, Request};
use crate::calendar::SPAN;
use crate::cycle::GRANT_LASTS;
use crate::error::{Error, Loss};
use crate::grant::Grant;
use crate::kind::Kind;
use crate::name::key;
use crate::record::{Record, unreadable};
use crate::run::Run;
use crate::served::{Change, Description, Server};
use crate::stride::Stride;
use crate::texts::Format;

/// An ordered sequence takes up to this many numbers as texts, which needs no read before it. It
/// takes more as a range, which has a short answer and a higher limit.
const MAX_ORDERED_TEXTS: u64 = 100;

/// A ledger whose store is a server.
#[derive(Clone, Copy)]
pub(crate) struct Served<'a> {
    ledger: &'a Ledger,
    server: &'a dyn Server,
}

impl Ledger {
    pub(crate) fn served(&self) -> Option<Served<'_>> {
        self.store.server().map(|server| Served { ledger: self, server })
    }
}

impl Served<'_> {
    pub(super) fn read(self, name: &str) -> Read {
        self.examine(self.server.describe(name)?)
    }

    pub(super) fn read_all(self) -> Result<Vec<(String, Read)>, Error> {
        let keyed = |description: Description| {
            let name = description.name.clone();
            let read = self.examine(description);
            (if read.is_ok() { key(&name) } else { name }, read)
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
        let chosen = if is_first_use { None } else { first };
        self.ledger.check_folder(name, chosen)?;
        if is_first_use && self.ledger.options.limit.is_none() {
            return self.create_on_first_use(name);
        }
        self.check_shape(None)?;
        let change = match (kind, first) {
            (Kind::Plain, _) => Change::CreatePlain(first.unwrap_or(1)),
            (_, None) => Change::Create(kind),
            (Kind::Cycle { low, .. }, Some(first)) if first == *low => Change::Create(kind),
            // The server would set the cycle, which then waits as after a loss.
            (Kind::Cycle { .. }, _) => return Err(needs_store("begin a cycle at another number")),
            (_, Some(first)) => Change::Set(first, Some(kind)),
        };
        let record = usable(self.examine(self.server.put(name, change)?))?;
        // Another process may have created the sequence since the read.
        let begins_too_low = !kind.reuses_numbers() && Some(record.next) < first;
        if record.kind != *kind || begins_too_low {
            return Err(Error::Exists { name: name.into() });
        }
        Ok((record, None))
    }

    /// As [`Ledger::set`].
    pub(super) fn set(
        self,
        name: &str,
        next: u64,
        kind: Option<&Kind>,
        may_widen: bool,
    ) -> Result<Record, Error> {
        if may_widen {
            return Err(needs_store("change a stride"));
        }
        let old = match self.read(name) {
            Ok(old) => Some(old),
            Err(Error::Unknown { .. }) => {
                self.ledger.check_folder(name, Some(next)).map(|()| None)?
            }
            // The record is damaged or lost. Setting it is the repair.
            Err(Error::Stopped { .. }) => None,
            Err(error) => return Err(error),
        };
        self.check_shape(old.as_ref().map(|(record, _)| record))?;
        // Numbers that come round again have no order, so only the server can judge those.
        match old.filter(|(old, _)| !old.kind.reuses_numbers()) {
            Some((old, Some(Error::Stopped { loss, .. }))) if next < old.next => {
                Err(Error::TooLow { name: name.into(), loss })
            }
            // The numbers in the server's own buffer are reserved, but unused. The server gives
            // them back first, so it may accept a number below `old.next`.
            Some((old, _)) if old.stride().round_up(next) < lowest_unused(&old) => {
                Err(Error::Backwards { name: name.into(), least: old.next })
            }
            _ => usable(self.examine(self.server.put(name, Change::Set(next, kind))?)),
        }
    }

    /// As [`Ledger::reserve`].
    pub(super) fn reserve(
        self,
        request: &Request,
    ) -> Result<(Record, Result<Grant, Error>), Error> {
        let Request { known, needed, .. } = request;
        let run = Run { first: known.next, count: 0, step: known.step.get() };
        let expires = self.ledger.clock.monotonic() + GRANT_LASTS;
        let blank = Grant { run, date: 0, era: restore::era(), expires };
        // The server has two requests: one for finished texts, and one for a range.
        let takes_texts = *needed > 0
            && (known.kind.reuses_numbers()
                || known.kind == Kind::Ordered && *needed <= MAX_ORDERED_TEXTS);
        let mut record = known.clone();
        // A request for a range would create a sequence that the store has lost, so read it first.
        // Also read it if its stride was wrong, which an operator may have corrected since.
        let must_read = !takes_texts || self.ledger.other_stride(known).is_some();
        if must_read {
            let refusal;
            (record, refusal) = self.read_again(request)?;
            if refusal.is_some() || *needed == 0 {
                return Ok((record, refusal.map_or(Ok(blank), Err)));
            }
        }
        let taken = match takes_texts {
            true => self.take_texts(&mut record, *needed),
            false => self.take_range(&record, request).map(|run| (0, run)),
        };
        let grant = match taken {
            Ok((date, run)) => self.advance(&mut record, Grant { run, date, ..blank }),
            // This process has used the sequence, so the server's store has lost it.
            Err(Error::Unknown { name }) => Err(Error::stopped(&name, Loss::Forgotten)),
            Err(Error::Exhausted { name, .. }) => {
                Err(Error::Exhausted { name, limit: record.limit })
            }
            Err(error) => Err(error),
        };
        Ok((record, grant))
    }

    fn examine(self, description: Description) -> Read {
        let (record, refusal) = description.into_record()?;
        let refusal = refusal.or_else(|| self.ledger.other_stride(&record));
        Ok((record, refusal))
    }

    /// Only an operator can create a sequence without taking a number. For any other caller, the
    /// first request for numbers creates it, if the server allows that. Either way, the server
    /// chooses the stride.
    fn create_on_first_use(self, name: &str) -> Result<(Record, Option<Grant>), Error> {
        let era = restore::era();
        let expires = self.ledger.clock.monotonic();
        match self.server.put(name, Change::CreatePlain(1)) {
            Err(Error::Refused { .. }) => {}
            created => return Ok((usable(self.examine(created?))?, None)),
        }
        let run = self.server.numbers(name, 1, 1)?;
        let record = usable(self.read(name))?;
        // Another process may have created the sequence first, with another kind or stride. The
        // number is then dropped.
        let is_usable = record.kind.is_plain() && stride_of(run) == record.stride();
        Ok((record, is_usable.then_some(Grant { run, date: 0, era, expires })))
    }

    /// Fails if the options would give a sequence another stride or limit, which no request can do.
    fn check_shape(self, old: Option<&Record>) -> Result<(), Error> {
        let options = &self.ledger.options;
        if options.stride.is_some_and(|stride| stride != old.map_or(Stride::ALL, Record::stride)) {
            return Err(needs_store("give a sequence a stride"));
        }
        if options.limit.is_some_and(|limit| old.is_none_or(|old| old.limit != limit)) {
            return Err(needs_store("give a sequence a limit"));
        }
        Ok(())
    }

    /// Reads a sequence that this process knows. Fails if the store has lost its numbers.
    fn read_again(self, Request { known, floor, .. }: &Request) -> Read {
        let forgotten = || Error::stopped(&known.name, Loss::Forgotten);
        let (record, refusal) = match self.read(&known.name) {
            Err(Error::Unknown { .. }) => return Err(forgotten()),
            read => read?,
        };
        // The server reports a cycle's number without its lap. A lower number is then normal, and
        // proves no loss.
        let is_same_cycle = record.kind == known.kind && known.kind.as_cycle().is_some();
        if !is_same_cycle && record.has_forgotten(known, *floor) {
            return Err(forgotten());
        }
        Ok((record, refusal))
    }

    /// Takes a range above all numbers of this process.
    ///
    /// Each replica has its own buffer, so another replica than before may have lower numbers. The
    /// function drops those, in ranges that double, so that the process's numbers increase.
    fn take_range(self, record: &Record, request: &Request) -> Result<Run, Error> {
        let Request { floor, tail, needed, .. } = *request;
        let name = &record.name;
        let left = record.remaining();
        if record.stride().round_up(floor) > record.limit {
            return Err(Error::Exhausted { name: name.clone(), limit: record.limit });
        }
        // The last numbers of a sequence may be enough together with the end of the buffer.
        let buffered = if left < needed { tail.map_or(0, |tail| tail.count) } else { 0 };
        let least = needed.saturating_sub(buffered).max(1);
        let size = if record.kind.is_plain() { request.size.max(needed) } else { needed };
        let begun = SystemClock.monotonic();
        let timeout = self.ledger.options.timeout;
        let mut most = size;
        loop {
            let run = self.server.numbers(name, least, most.min(left).max(least))?;
            if run.first >= floor {
                return Ok(Run { count: run.count.min(size), ..run });
            }
            if SystemClock.monotonic().saturating_sub(begun) > timeout {
                return Err(Error::unavailable(format!(
                    "the server sent no numbers of '{name}' from {floor} on within {timeout:?}"
                )));
            }
            most = run.count.saturating_mul(2);
        }
    }

    /// Takes exactly `count` numbers, and returns them with their date. Nothing is buffered: the
    /// numbers may have spent most of their time in the server's buffer already.
    fn take_texts(self, record: &mut Record, count: u64) -> Result<(u64, Run), Error> {
        let texts = self.server.texts(&record.name, count)?;
        let (date, mut run) = read_texts(record, &texts).ok_or_else(|| unreadable(&record.name))?;
        let is_ordered =
            matches!(record.kind, Kind::Ordered | Kind::Dated { is_ordered: true, .. });
        // An ordered sequence never goes back, unless the server's store has lost writes.
        if is_ordered && date * SPAN + run.first < record.next {
            return Err(Error::stopped(&record.name, Loss::Forgotten));
        }
        if stride_of(run) != record.stride() {
            // An operator has changed the stride, and a single number does not show its step.
            *record = usable(self.read(&record.name))?;
            if count == 1 {
                run.step = record.step.get();
            }
        }
        Ok((date, run))
    }

    /// Moves the record past a grant, unless the grant has numbers that the options leave out.
    fn advance(self, record: &mut Record, grant: Grant) -> Result<Grant, Error> {
        let Grant { run, date, .. } = grant;
        if let Some(cycle) = record.kind.as_cycle() {
            record.next = (run.end() - cycle.low) % cycle.size;
            record.told.free_at = None;
        } else if stride_of(run) != record.stride() {
            return Err(unreadable(&record.name));
        } else {
            record.next = record.next.max(date * SPAN + run.end());
        }
        record.told.buffered = record.told.buffered.saturating_sub(run.count);
        Ok(grant)
    }
}

/// The date and the numbers of the texts of one answer, if the sequence can have issued them.
fn read_texts(record: &Record, texts: &[String]) -> Option<(u64, Run)> {
    let count = texts.len() as u64;
    let (date, run) = if let Kind::Dated { format, period, .. } = &record.kind {
        let (date, first) = Format::new(format, *period).ok()?.read(texts.first()?)?;
        (date, Run { first, count, step: 1 })
    } else {
        let number = |text: &String| u64::try_from(text.parse::<i64>().ok()?).ok();
        let first = number(texts.first()?)?;
        let step =
            texts.get(1).map_or(Some(record.step.get()), |it| number(it)?.checked_sub(first))?;
        (0, Run { first, count, step: Stride::new(1, step).ok()?.step() })
    };
    let is_in_range = match record.kind {
        Kind::Cycle { low, high, .. } => run.first >= low && run.last() <= high,
        Kind::Dated { .. } => run.first < SPAN,
        _ => true,
    };
    let grant = Grant { run, date, era: 0, expires: GRANT_LASTS };
    let are_equal = is_in_range && grant.texts(&record.kind).ok()?.iter().eq(texts.iter().cloned());
    are_equal.then_some((date, run))
}

const fn stride_of(run: Run) -> Stride {
    Stride::through(run.first, run.step)
}

/// The lowest number that the server has not handed out: the start of its own buffer.
const fn lowest_unused(record: &Record) -> u64 {
    record.next.saturating_sub(record.told.buffered.saturating_mul(record.step.get()))
}

/// The record, or the reason why this process must not use it.
fn usable(read: Read) -> Result<Record, Error> {
    read.and_then(|(record, refusal)| refusal.map_or(Ok(record), Err))
}

fn needs_store(task: &str) -> Error {
    let why = format!("a server cannot {task}; that needs the real store, which the server uses");
    Error::Refused { why }
}
