//! The flags that say where sequences are stored, and which numbers a sequence issues.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use idgen::Place;
use idgen::sequence::{Error, Kind, MAX_NUMBER, Options, Period, Sequences, Stride};

use crate::exit::{Failure, note};
use crate::leases::state::{self, StoreFlags};

#[derive(Args, Debug)]
pub(crate) struct Location {
    /// Server that keeps the sequences, such as postgres://app@db/shop [default: $IDGEN_STORE]
    #[arg(long, global = true, value_name = "URL", conflicts_with = "state")]
    store: Option<String>,
    /// Folder that keeps the sequences [default: $IDGEN_STATE, $XDG_STATE_HOME/idgen or
    /// ~/.local/state/idgen]
    #[arg(long, global = true, value_name = "DIR")]
    state: Option<PathBuf>,
}

impl Location {
    /// Fails unless the store is a server, or a folder with an absolute path in `--state`. Any other
    /// folder depends on who runs the command, and where.
    pub(super) fn check_named(&self) -> Result<(), Failure> {
        let is_named = match (&self.store, &self.state) {
            (Some(address), _) => state::is_server(address),
            (None, Some(folder)) => folder.is_absolute(),
            (None, None) => state::default_server().is_some(),
        };
        if is_named {
            return Ok(());
        }

        Err(Failure::usage(
            "a takeover needs the store of the service that will issue the numbers, and this \
             command's own folder may be another one",
        )
        .tip("pass the service's --store URL, or --state with the absolute path of its folder"))
    }

    /// Returns the store or the folder that holds the sequences.
    /// `issues` says whether the command creates a sequence or takes numbers.
    pub(crate) fn place(&self, issues: bool) -> Result<Place, Failure> {
        // clap does not detect the conflict if one flag is before the subcommand and one after it.
        if self.store.is_some() && self.state.is_some() {
            return Err(Failure::Usage("pass either --store or --state, not both".into()));
        }

        let state = StoreFlags {
            store: self.store.clone(),
            state: self.state.clone(),
            replica: None,
            namespace: None,
        };
        let place = if issues { state.issuing_place(false)? } else { state.place()? };

        // Check once whether the fleet has moved. The command is too short-lived to keep watching.
        match state::following(place.clone())?.next() {
            Some(next) if next.follow().map_err(|error| state::failure(&error))? => {
                Ok(next.next_store().clone().into())
            }
            _ => Ok(place),
        }
    }
}

#[derive(Args, Debug)]
pub(super) struct Shape {
    /// Which numbers this store issues: odd, even or OFFSET/STEP, such as 2/3 for 2, 5, 8; 1/1
    /// means every number
    #[arg(long)]
    pub(super) stride: Option<Stride>,
    /// Maximum number to issue, such as 2147483647 for a 32-bit column
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(..=MAX_NUMBER))]
    pub(super) limit: Option<u64>,
    /// Allow a stride with numbers that the sequence's old stride left to other sites. The next
    /// number must be above all numbers of all sites
    #[arg(long, requires = "stride")]
    pub(super) change_stride: bool,
    /// Declare that a sequence of the same name in this machine's state folder is unrelated, so
    /// their numbers may overlap
    #[arg(long)]
    pub(super) unrelated: bool,
}

impl Shape {
    pub(super) fn options(&self) -> Options {
        let options = self.stride.map_or(Options::new(), |stride| Options::new().stride(stride));
        self.limit.map_or(options, |limit| options.limit(limit))
    }

    /// Sets the next number. Changes the stride too, if `--change-stride` was passed.
    pub(super) fn set(&self, sequences: &Sequences, name: &str, next: u64) -> Result<(), Error> {
        match self.change_stride {
            true => sequences.change_stride(name, next),
            false => sequences.set_next(name, next),
        }
    }
}

/// The flags that choose a kind. Without any of them, a sequence is plain.
#[derive(Args, Debug)]
#[command(next_help_heading = "Kind of sequence")]
pub(crate) struct KindFlags {
    /// Issue the numbers from LOW to HIGH and then wrap around, such as 1..9999
    #[arg(long, value_name = "LOW..HIGH", requires = "reuse_after")]
    #[arg(conflicts_with_all = ["format", "ordered"])]
    cycle: Option<String>,
    /// Minimum time before a number is reused, such as 12h
    #[arg(long, value_name = "DURATION", requires = "cycle")]
    #[arg(value_parser = idgen::config::parse_duration)]
    reuse_after: Option<Duration>,
    /// Reset the counter each period and format it with this template, such as 'INV-{date}-{n:05}'
    #[arg(long, value_name = "TEXT", requires = "zone")]
    format: Option<String>,
    /// How often the counter resets: day, month or year [default: day]
    #[arg(long, value_name = "PERIOD", requires = "format")]
    per: Option<Period>,
    /// Time zone of the periods, such as Europe/Berlin or UTC
    #[arg(long, value_name = "NAME", requires = "format")]
    zone: Option<String>,
    /// Make the numbers increase across all processes; each request then writes to the store
    #[arg(long)]
    ordered: bool,
}

impl KindFlags {
    pub(crate) fn kind(&self) -> Result<Option<Kind>, Failure> {
        let cycle = self.cycle.as_ref();
        let dated = self.format.clone().zip(self.zone.clone());
        let has_dated_flag = self.per.is_some() || self.zone.is_some();
        Ok(match (cycle.zip(self.reuse_after), dated) {
            (Some((numbers, wait)), _) if !has_dated_flag => Some(Kind::cycle(numbers, wait)?),
            (None, Some((format, zone))) if self.reuse_after.is_none() => {
                let period = self.per.unwrap_or(Period::Day);
                let kind = Kind::Dated { format, period, zone, is_ordered: self.ordered };
                if kind.has_local_zone() {
                    note(
                        "the zone localtime differs between machines, so they could disagree \
                         about the date; name a zone, such as Europe/Berlin",
                    );
                }
                Some(kind)
            }
            (None, None) if !has_dated_flag && self.reuse_after.is_none() => {
                self.ordered.then_some(Kind::Ordered)
            }
            // clap skips a `requires` rule if the required flag would conflict with another one.
            _ => {
                let why = "--reuse-after works only with --cycle, and --per and --zone only with --format";
                return Err(Failure::Usage(format!(
                    "{why}; pass the flags of only one kind of sequence"
                )));
            }
        })
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        match error {
            Error::BadName { .. } | Error::BadValue { .. } => Self::Usage(error.to_string()),
            _ => Self::Data(error.to_string()),
        }
    }
}
