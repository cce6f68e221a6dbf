//! The commands that stop a counter of another system, and continue its numbers in a sequence.
//!
//! A takeover runs all its checks, then stops the old counter, and only then writes the new
//! sequence. If it is interrupted, both may be unusable, but they never issue the same number.

use clap::{Args, Subcommand};
use idgen::input::escaped;
use idgen::sequence::{Error, Options, Sequences, Status, Stride};
use idgen::store::takeover::{Counter, Report, Source};

use super::flags::Shape;
use super::show::{continues, print};
use super::site::Site;
use crate::exit::{Failure, note};
use crate::leases::state::failure;

#[derive(Debug, Subcommand)]
pub(super) enum Action {
    /// Disable a PostgreSQL or MariaDB sequence and take over from it
    ///
    /// This lowers the old sequence's maximum, so that nextval fails once the headroom is used up.
    /// The new sequence gets the old one's increment as its stride, and the old one's original
    /// maximum as its limit. It continues above the greatest value in each column whose default is
    /// the old sequence.
    #[command(name = "from-database")]
    Database {
        /// Address of the database, such as postgres://owner@db/shop
        url: String,
        /// Name of the database's sequence
        sequence: String,
        /// Name of the new sequence [default: the old sequence's name]
        #[arg(long)]
        name: Option<String>,
        /// How many more numbers old clients may take while you switch them over
        #[arg(long, value_name = "N", default_value_t = 0)]
        headroom: u64,
        /// A further column that has ids from the sequence; can be repeated
        #[arg(long, value_name = "TABLE.COLUMN", conflicts_with = "greatest")]
        column: Vec<String>,
        /// Declare that no stored or reserved id is greater than this, instead of searching columns
        #[arg(long, value_name = "N", value_parser = crate::scheme::arguments::grouped)]
        greatest: Option<u64>,
        #[command(flatten)]
        settings: Settings,
    },
    /// Disable a Redis counter and take over from it
    ///
    /// This replaces the key's number with a string, so that INCR fails.
    #[command(name = "from-redis")]
    Redis {
        /// Address of the server, such as redis://cache
        url: String,
        /// Key of the counter
        key: String,
        /// Name of the new sequence [default: the key]
        #[arg(long)]
        name: Option<String>,
        #[command(flatten)]
        settings: Settings,
    },
    /// Disable Leaf's counters and create a sequence for each tag
    ///
    /// This renames Leaf's table. Leaf's servers still issue the numbers that they have in memory,
    /// and fail when they need more.
    #[command(name = "from-leaf")]
    Leaf {
        /// Address of the database, such as mysql://owner@db/leaf
        url: String,
        /// Name of the table
        #[arg(long, default_value = "leaf_alloc")]
        table: String,
        #[command(flatten)]
        settings: Settings,
    },
}

#[derive(Args, Debug)]
pub(super) struct Settings {
    /// Show what would happen, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Finish an interrupted takeover, or allow a target sequence that already exists
    #[arg(long)]
    force: bool,
    /// Declare that clients take the counter's numbers only from this server, although it is
    /// read-only or replicates another
    #[arg(long)]
    primary: bool,
    #[command(flatten)]
    shape: Shape,
}

pub(super) fn run(action: &Action, site: &Site) -> Result<(), Failure> {
    let (source, name, settings) = match action {
        Action::Database { url, sequence, name, headroom, column, greatest, settings } => {
            let source = Source::database_sequence(url, sequence, *headroom);
            let source = column.iter().fold(source, |source, column| source.feeding(column));
            (greatest.iter().copied().fold(source, Source::above), name, settings)
        }
        Action::Redis { url, key, name, settings } => {
            (Source::redis_counter(url, key), name, settings)
        }
        Action::Leaf { url, table, settings } => (Source::leaf_table(url, table), &None, settings),
    };
    let source = if settings.primary { source.on_primary() } else { source };
    let target = Target { site, name: name.as_deref(), settings };
    source.warnings().iter().for_each(|warning| note(warning));

    let report = source.inspect().map_err(|error| failure(&error))?;
    report.warnings.iter().for_each(|warning| note(warning));
    report.counters.iter().try_for_each(|counter| target.check_stride(counter))?;
    let report = site.checked(target.adjusted(report))?;
    let checked = report.counters.iter().map(|counter| target.check(counter, report.was_stopped));
    let lines = checked.collect::<Result<Vec<_>, _>>()?;

    if settings.dry_run {
        note(&format!("nothing has changed; this would be the result in {}", site.place));
        return print_result(&report, &lines);
    }

    // Stop the old counter only now that all checks have passed.
    site.checked(target.sequences(Options::new()).check_writable())?;
    let report = source.stop().map_err(|error| failure(&error))?;
    let lines: Result<Vec<_>, _> = target
        .adjusted(report.clone())
        .and_then(|report| report.counters.iter().map(|counter| target.write(counter)).collect());
    let lines = lines.map_err(|error| {
        Failure::data(format!("{}\n{}", site.message(&error), report.effect))
            .tip("to finish, repeat the command with --force")
    })?;

    site.note_write();
    print_result(&report, &lines)
}

fn print_result(report: &Report, lines: &[String]) -> Result<(), Failure> {
    print(&format!("{}\n{}", escaped(&report.effect), lines.join("\n")))
}

/// The store that receives the new sequences, and the flags that apply to them.
struct Target<'a> {
    site: &'a Site,
    name: Option<&'a str>,
    settings: &'a Settings,
}

impl Target<'_> {
    /// Sets the name, stride and limit with which each counter will continue.
    ///
    /// The flags take precedence. Without them, a sequence that already exists keeps its stride,
    /// unless that is 1/1. It gets the lower of its own limit and the old counter's limit.
    fn adjusted(&self, mut report: Report) -> Result<Report, Error> {
        for counter in &mut report.counters {
            counter.name = self.name.unwrap_or(&counter.name).into();
            if let Some(existing) = self.existing(&counter.name)? {
                counter.limit = counter.limit.min(existing.limit);
                if existing.stride != Stride::ALL {
                    counter.stride = existing.stride;
                }
            }

            counter.stride = self.settings.shape.stride.unwrap_or(counter.stride);
            counter.limit = self.settings.shape.limit.unwrap_or(counter.limit);
            counter.next = counter.stride.round_up(counter.next);
        }
        Ok(report)
    }

    /// Fails if `--stride` has numbers that the old counter skipped, unless that is declared.
    fn check_stride(&self, counter: &Counter) -> Result<(), Failure> {
        let Counter { name, stride: old, .. } = counter;
        match self.settings.shape {
            Shape { stride: Some(wanted), change_stride: false, .. } if !old.contains(wanted) => {
                Err(Failure::data(format!(
                    "'{}' has the stride {old}, and another site may issue numbers of {wanted}",
                    escaped(name)
                ))
                .tip("omit --stride; only if no site issues those numbers, add --change-stride"))
            }
            _ => Ok(()),
        }
    }

    /// Checks before the old counter is stopped that the store will accept the new sequence.
    fn check_numbers(&self, counter: &Counter, existing: Option<&Status>) -> Result<(), Error> {
        let Counter { name, next, stride, .. } = counter;
        let checked = match existing.map(|status| status.stride) {
            Some(old) if old.contains(*stride) => Ok(()),
            Some(old) => Err(Error::WiderStride { name: name.clone(), old, wanted: *stride }),
            None => self.sequences(Options::new().stride(*stride)).check_folder(name, Some(*next)),
        };
        match checked {
            Err(Error::WiderStride { .. }) if self.settings.shape.change_stride => Ok(()),
            checked => checked,
        }
    }

    /// Checks that the counter can be continued, and returns the message for a dry run.
    fn check(&self, counter: &Counter, was_stopped: bool) -> Result<String, Failure> {
        let Counter { name, next, limit, .. } = counter;
        let place = &self.site.place;
        let existing = self.site.checked(self.existing(name))?;
        self.site.checked(self.check_numbers(counter, existing.as_ref()))?;

        let existing = existing.map(|status| status.next);

        // Two situations need no `--force`. An earlier takeover has finished: the old counter is
        // disabled, and the sequence exists and has reached its number (`None` is less than any
        // `Some`). Or none has begun: the counter still runs, and there is no sequence.
        let is_done = was_stopped && existing >= Some(*next);
        let is_fresh = !was_stopped && existing.is_none();

        if next > limit && !is_done {
            return Err(Failure::data(format!(
                "'{name}' would continue at {next}, past its limit {limit}"
            ))
            .tip("pass a higher --limit"));
        }
        if is_done || is_fresh || self.settings.force {
            return Ok(continues(name, existing.unwrap_or(0).max(*next)));
        }
        if existing.is_some() {
            return Err(Failure::data(format!("{place} already has a sequence '{name}'")).tip(
                "stop the processes that use it, because their buffers may hold numbers of the \
                 old counter; then add --force",
            ));
        }
        Err(Failure::data(format!(
            "an earlier takeover already disabled this counter, but {place} has no sequence \
             '{name}'"
        ))
        .tip(format!("add --force only if no store has issued the numbers from {next} on")))
    }

    /// Creates the sequence or moves it forwards, and returns the message to print.
    fn write(&self, counter: &Counter) -> Result<String, Error> {
        let Counter { name, next, stride, limit, .. } = counter;
        let existing = self.existing(name)?.map(|status| status.next);
        if let Some(later) = existing
            && later >= *next
            && !self.settings.force
        {
            return Ok(continues(name, later));
        }

        // Call `set_next` even if the next number does not change. It stops running processes from
        // giving their buffered numbers back to the store. The old counter may have issued some of
        // those numbers, so the store must not hand them out again.
        let next = stride.round_up(existing.unwrap_or(0).max(*next));
        let sequences = self.sequences(Options::new().stride(*stride).limit(*limit));
        self.settings.shape.set(&sequences, name, next)?;
        Ok(continues(name, next))
    }

    /// Returns the status of the sequence, or `None` if it does not exist.
    ///
    /// Fails if the sequence was stopped because its store may have lost writes. We then do not
    /// know which numbers the sequence has already issued, and the old counter cannot tell us.
    fn existing(&self, name: &str) -> Result<Option<Status>, Error> {
        match self.sequences(Options::new()).status(name) {
            Err(Error::Unknown { .. }) => Ok(None),
            Err(error) | Ok(Status { error: Some(error), .. }) => Err(error),
            Ok(Status { kind, .. }) if kind.reuses_numbers() => Err(Error::BadValue {
                why: format!(
                    "the sequence '{name}' is {kind}, and cannot continue a counter; choose another \
                     --name or store"
                ),
            }),
            Ok(status) => Ok(Some(status)),
        }
    }

    fn sequences(&self, options: Options) -> Sequences {
        self.site.sequences(options, self.settings.shape.unrelated)
    }
}
