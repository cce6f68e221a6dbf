//! Measures single ids, batches, several threads, and text forms.

use std::cell::Cell;
use std::time::Duration;

use idgen::blueprint::{Blueprint, Method};
use idgen::catalog::{Entry, Settings};
use idgen::clock::{Clock, SystemClock};
use idgen::generator::{ErasedGenerator, Start};
use idgen::layout::Capacity;
use idgen::text::Form;
use idgen::{AnyIds, Recipe, Scheme, Window};
use idgen_bench::{Contender, Figures, Plan, compare, median, verify};
use idgen_loops::timing::{self, FirstError};
use indicatif::ProgressBar;

use crate::exit::Failure;
use crate::scheme::choice::is_from_names;
use crate::text::count::counted;

/// Ids in a batch.
const BATCH: usize = 256;

/// How many ids are checked before a scheme is measured. Fewer are checked if its capacity is low.
const CHECKED: u64 = 100_000;

/// The checked ids are generated in this many batches, each with different data.
const CHECKED_BATCHES: usize = 8;

/// Numbers of threads for the measurement of steady rates.
pub(super) const THREADS: [u32; 4] = [1, 2, 4, 8];

/// The longest tick and the lowest capacity that a custom scheme may have. Beyond these limits, a
/// measurement would take many minutes.
const LONGEST_TICK: Duration = Duration::from_secs(1);
const LEAST_IDS_PER_SECOND: u128 = 1_000;

/// A scheme to measure.
#[derive(Clone, Copy)]
pub(super) struct Subject {
    scheme: Scheme,
    about: &'static str,
    needs_node: bool,
}

impl Subject {
    pub(super) fn of(entry: &'static Entry) -> Result<Self, Failure> {
        if is_from_names(entry) {
            return Err(Failure::Usage(format!(
                "{} ids are made from names, which `idgen bench` does not measure",
                entry.scheme.name
            )));
        }
        Ok(Self { scheme: entry.scheme, about: entry.about, needs_node: entry.needs_node() })
    }

    /// Returns the highest rate that the layout allows for one node id, in single ids per second.
    /// Returns `None` if the scheme has no timestamp, or uses random bits instead of node ids.
    fn limit(self) -> Option<f64> {
        if !self.needs_node {
            return None;
        }
        self.scheme.capacity().single_ids_per_second.map(|rate| rate as f64)
    }

    /// Creates the subject for a scheme from a file or from flags. Fails if it is too slow to
    /// measure.
    pub(super) fn own(scheme: Scheme) -> Result<Self, Failure> {
        // The generator may use some of the random bits as a sequence field. Compute the capacity
        // from the layout that it really uses.
        let layout = Blueprint::new(scheme).map_or(scheme.layout, |blueprint| *blueprint.line());
        let rate = Scheme { layout, ..scheme }.capacity().single_ids_per_second;

        let is_slow = scheme.timebase.is_some_and(|base| base.tick() > LONGEST_TICK)
            || rate.is_some_and(|rate| rate < LEAST_IDS_PER_SECOND);
        if is_slow {
            return Err(Failure::Usage(format!(
                "{} would mostly wait for the clock; a benchmark needs a tick of at most \
                 {LONGEST_TICK:?}, and a capacity of at least {LEAST_IDS_PER_SECOND} ids per \
                 second",
                scheme.name
            )));
        }

        Ok(Self { scheme, about: "your own scheme", needs_node: Recipe::of(scheme).needs_node() })
    }
}

/// The results of a scheme.
pub(super) struct SchemeResult {
    pub(super) scheme: Scheme,
    pub(super) about: &'static str,
    /// Whether node ids, rather than random bits, make the ids unique.
    pub(super) needs_node: bool,
    /// Nanoseconds per single id, in bursts so short that the generator never waits for the clock.
    pub(super) one: f64,
    /// Nanoseconds per id when ids are requested in batches, also measured in short bursts.
    pub(super) bulk: f64,
    /// Ids per second under continuous load, for each number of threads in [`THREADS`].
    pub(super) sustained: [f64; THREADS.len()],
    /// The highest rate that the layout allows for one node id, if it sets a limit.
    pub(super) limit: Option<f64>,
    /// How many ids were checked.
    pub(super) checked: usize,
}

/// Nanoseconds to write and to read an id in one text form. Each array holds the result for 64-bit
/// ids, followed by the result for 128-bit ids.
pub(super) struct FormResult {
    pub(super) form: Form,
    pub(super) write: [f64; 2],
    pub(super) read: [f64; 2],
}

fn plan(quick: bool) -> Plan {
    let rounds = if quick { 9 } else { 41 };
    Plan { rounds, slice: Duration::from_millis(if quick { 1 } else { 3 }) }
}

/// Returns how long one measurement of a steady rate lasts.
fn sustained_time(quick: bool) -> Duration {
    Duration::from_millis(if quick { 20 } else { 120 })
}

/// Returns the total number of steps in the benchmark, which is the length of the progress bar.
pub(super) fn turns(schemes: usize, quick: bool) -> u64 {
    let rounds = u64::from(plan(quick).rounds);
    let schemes = schemes as u64;
    (schemes + 1) * 2 * rounds
        + schemes * (1 + THREADS.len() as u64)
        + rounds * 4 * Form::ALL.len() as u64
}

/// The results of all schemes, and the lower bounds that were measured together with them.
pub(super) struct Schemes {
    pub(super) schemes: Vec<SchemeResult>,
    /// One message for each scheme that was skipped, explaining why it cannot generate ids today.
    pub(super) left_out: Vec<String>,
    pub(super) limits: Limits,
}

/// The times of basic CPU operations, measured alongside the schemes as lower bounds.
pub(super) struct Limits {
    /// Nanoseconds for an atomic addition. A shared generator takes at least this long per single
    /// id.
    pub(super) addition: f64,
    /// Nanoseconds to fill 16 bytes of memory. A batch cannot take less time per id.
    pub(super) memset: f64,
}

/// A scheme with its generator.
struct Candidate {
    subject: Subject,
    ids: AnyIds,
    checked: usize,
    /// How many timed runs it has had. This is the seed for the data fields of the next run.
    turns: Cell<u64>,
}

/// Measures the schemes. They take turns, so that every scheme runs once in each round.
///
/// A scheme whose generator cannot start is skipped. If `named` is true, the user asked for these
/// schemes by name, so the function returns an error instead.
pub(super) fn schemes(
    subjects: &[Subject],
    named: bool,
    quick: bool,
    progress: &ProgressBar,
) -> Result<Schemes, Failure> {
    // Start each generator, and check its ids before anything is timed.
    let mut candidates = Vec::new();
    let mut left_out = Vec::new();
    for &subject in subjects {
        progress.set_message(format!("{}: checking its ids", subject.scheme.name));
        progress.inc(1);
        match generator(subject) {
            Ok(ids) => {
                let checked = check(&subject.scheme, &ids)?;
                candidates.push(Candidate { subject, ids, checked, turns: Cell::new(0) });
            }
            Err(Failure::Data(why)) if !named => left_out.push(why),
            Err(failure) => return Err(failure),
        }
    }

    let errors = FirstError::default();
    progress.set_message("single ids");
    let addition = timing::addition();
    let (one, addition) = in_rounds(&candidates, quick, progress, addition, |candidate| {
        let errors = &errors;
        let make = move |calls| timing::single_ids(&candidate.next_turn(), calls, errors);
        Contender::timing(candidate.name(), 1, make).at_most(single_burst(candidate.subject))
    });

    progress.set_message("batches");
    let memset = timing::memset(BATCH);
    let (bulk, memset) = in_rounds(&candidates, quick, progress, memset, |candidate| {
        let burst = burst(candidate.subject);
        let batch = usize::try_from(burst).map_or(BATCH, |burst| burst.min(BATCH));
        let errors = &errors;
        let mut words = vec![0; batch];
        let fill = move |calls| timing::batches(&candidate.next_turn(), &mut words, calls, errors);
        Contender::timing(candidate.name(), batch as u64, fill).at_most(burst / batch as u64)
    });

    // Measure the steady rates, one scheme at a time.
    let mut schemes = Vec::new();
    for ((candidate, one), bulk) in candidates.iter().zip(one).zip(bulk) {
        let limit = candidate.subject.limit();
        let sustained = THREADS.map(|threads| {
            progress.set_message(format!("{} on {}", candidate.name(), counted(threads, "thread")));
            progress.inc(1);
            // A short run can exceed the limit, because its ids may run ahead of the clock.
            let rate = sustained(&candidate.next_turn(), &errors, threads, sustained_time(quick));
            limit.map_or(rate, |limit| rate.min(limit))
        });

        let Candidate { subject, checked, .. } = *candidate;
        schemes.push(SchemeResult {
            scheme: subject.scheme,
            about: subject.about,
            needs_node: subject.needs_node,
            one,
            bulk,
            sustained,
            limit,
            checked,
        });
    }

    match errors.into_message() {
        Some(error) => {
            Err(Failure::Data(format!("a generator failed during the measurement: {error}")))
        }
        None => Ok(Schemes { schemes, left_out, limits: Limits { addition, memset } }),
    }
}

impl Candidate {
    fn name(&self) -> String {
        self.subject.scheme.name.to_string()
    }

    /// Returns the generator for the next turn. If the ids need data, each turn uses different
    /// values.
    fn next_turn(&self) -> AnyIds {
        self.turns.set(self.turns.get() + 1);
        self.ids.with_any_data(self.turns.get()).0
    }
}

/// Measures all generators in turns. `limit` is a basic CPU operation, which is measured with them
/// as a lower bound. Returns each generator's nanoseconds per id, and the nanoseconds of `limit`.
///
/// Each round is stretched to at least the longest tick of any scheme. This way, every generator
/// starts each round in a fresh tick, with its full capacity available.
fn in_rounds<'m>(
    candidates: &'m [Candidate],
    quick: bool,
    progress: &ProgressBar,
    limit: Contender<'m>,
    contender: impl FnMut(&'m Candidate) -> Contender<'m>,
) -> (Vec<f64>, f64) {
    let mut contenders: Vec<_> = candidates.iter().map(contender).chain([limit]).collect();
    let bounded = candidates.iter().filter(|candidate| burst(candidate.subject) < u64::MAX);
    let ticks = bounded.filter_map(|candidate| candidate.subject.scheme.timebase);
    let tick =
        ticks.map(|base| base.tick_nanos()).max().map_or(Duration::ZERO, Duration::from_nanos);

    // Let the clock catch up: the generators may have run ahead of it while their ids were checked.
    SystemClock.wait(tick * 20);

    let turns = contenders.len();
    let mut turn = 0;
    let mut began = SystemClock.monotonic();
    let figures = compare(&mut contenders, &plan(quick), || {
        progress.inc(1);
        turn += 1;
        if turn % turns == 0 {
            SystemClock.wait(tick.saturating_sub(SystemClock.monotonic().saturating_sub(began)));
            began = SystemClock.monotonic();
        }
    });

    let mut nanos: Vec<_> = figures.iter().map(Figures::nanos).collect();
    let limit = nanos.pop().unwrap_or(0.0);
    (nanos, limit)
}

fn generator(subject: Subject) -> Result<AnyIds, Failure> {
    let numbered = subject.needs_node && subject.scheme.layout.node_bits() > 0;
    let mut settings = if numbered { Settings::with_node(0) } else { Settings::default() };
    if numbered && subject.scheme.timebase.is_none() {
        // This scheme's ids contain a counter instead of a time. By default the counter follows the
        // clock, which would limit the measured rate. Granting a window, as a lease would, lifts
        // that limit.
        settings.start = Start::Granted(Window::from_start(0));
    }

    let mut recipe = Recipe::of(subject.scheme);
    recipe.settings = settings;
    AnyIds::without_lease(recipe).map_err(|error| Failure::Data(error.to_string()))
}

/// Returns the maximum number of ids in one timed burst. This is half the capacity of a tick, so
/// that the generator never has to wait for the clock.
fn burst(subject: Subject) -> u64 {
    let per_tick = subject.scheme.capacity().ids_per_tick;
    if subject.needs_node && subject.scheme.timebase.is_some() {
        u64::try_from(per_tick / 2).unwrap_or(u64::MAX).max(1)
    } else {
        u64::MAX
    }
}

/// Like [`burst`], for single ids. If each call uses up a whole tick, a burst is limited to the
/// number of ids that the scheme allows in half a millisecond.
fn single_burst(subject: Subject) -> u64 {
    let Capacity { ids_per_second, single_ids_per_second, .. } = subject.scheme.capacity();
    match single_ids_per_second {
        Some(rate) if subject.needs_node && Some(rate) < ids_per_second => {
            u64::try_from(rate / 2_000).unwrap_or(u64::MAX).max(1)
        }
        _ => burst(subject),
    }
}

/// Generates some ids and checks that they contain the current time and their data, and are distinct
/// even without the data. Returns how many ids were checked.
fn check(scheme: &Scheme, ids: &AnyIds) -> Result<usize, Failure> {
    let is_limited = Method::of(scheme).is_ok_and(Method::needs_lease);
    let rate = if is_limited { scheme.capacity().ids_per_second } else { None };

    // Check at most as many ids as the layout allows in 1/8 s.
    let count = rate.map_or(CHECKED, |rate| u64::try_from(rate / 8).unwrap_or(CHECKED));
    let count = usize::try_from(count.clamp(1, CHECKED)).unwrap_or(1);

    let mut words = vec![0; count];
    let failed = |fault: String| Failure::Data(format!("{}: {fault}", scheme.name));
    let data_mask = scheme.layout.data_mask();
    for (part, seed) in words.chunks_mut(count.div_ceil(CHECKED_BATCHES)).zip(1..) {
        let (ids, data) = ids.with_any_data(seed);
        ids.fill_words(part).map_err(|error| failed(error.error.to_string()))?;
        if let Some(word) = part.iter().find(|word| *word & data_mask != data) {
            return Err(failed(format!(
                "the id {word} does not contain the data that was requested"
            )));
        }
        part.iter_mut().for_each(|word| *word &= !data_mask);
    }

    let last = words[count - 1];
    if let Some(time) = scheme.time(last) {
        let millis = u64::try_from(time.as_millis()).unwrap_or(0);
        verify::present(millis).map_err(|fault| failed(fault.to_string()))?;
    }
    verify::distinct(&mut words).map_err(|fault| failed(fault.to_string()))?;
    Ok(count)
}

/// Measures the ids per second on this many threads, as the median of three runs of about `time`
/// each.
fn sustained(ids: &AnyIds, errors: &FirstError, threads: u32, time: Duration) -> f64 {
    let rate = |calls| {
        let took = timing::threads(ids, threads, calls, errors);
        (took, Figures::rate_of(calls, took))
    };

    // Find out how many calls it takes to fill `time`, by starting small and scaling up.
    let mut calls = 1_000;
    let first = loop {
        let (took, rate) = rate(calls);
        if took >= time / 2 || calls >= 1 << 32 {
            break rate;
        }
        let scale = time.as_secs_f64() / took.as_secs_f64().max(1e-6);
        calls = if scale < 8.0 { calls.saturating_mul(2) } else { calls.saturating_mul(8) };
    };

    median(vec![first, rate(calls).1, rate(calls).1])
}

/// Measures the text forms.
pub(super) fn forms(quick: bool, progress: &ProgressBar) -> Vec<FormResult> {
    progress.set_message("text forms");
    let mut contenders = timing::text_forms();
    let figures = compare(&mut contenders, &plan(quick), || progress.inc(1));
    let nanos: Vec<_> = figures.iter().map(Figures::nanos).collect();

    let (each, _) = nanos.as_chunks::<4>();
    let result = |(form, [write, read, wide_write, wide_read]): (Form, &[f64; 4])| FormResult {
        form,
        write: [*write, *wide_write],
        read: [*read, *wide_read],
    };
    Form::ALL.into_iter().zip(each).map(result).collect()
}
