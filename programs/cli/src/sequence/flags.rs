//! The flags that say where sequences are kept, and which numbers a sequence has.

use std::path::PathBuf;

use clap::Args;
use idgen::Place;
use idgen::sequence::{Error, MAX_NUMBER, Options, Sequences, Stride};

use crate::exit::Failure;
use crate::state::{self, State};

#[derive(Args, Debug)]
pub(super) struct Location {
    /// Server that keeps the sequences, such as postgres://app@db/shop [default: $IDGEN_STORE]
    #[arg(long, global = true, value_name = "URL", conflicts_with = "state")]
    store: Option<String>,
    /// Folder that keeps the sequences [default: $IDGEN_STATE, $XDG_STATE_HOME/idgen or
    /// ~/.local/state/idgen]
    #[arg(long, global = true, value_name = "DIR")]
    state: Option<PathBuf>,
}

impl Location {
    pub(super) fn place(&self) -> Result<Place, Failure> {
        // clap does not detect the conflict if one flag is before the subcommand and one after it.
        if self.store.is_some() && self.state.is_some() {
            return Err(Failure::Usage("give either --store or --state".into()));
        }
        let (store, state) = (self.store.clone(), self.state.clone());
        let state = State { store, state, replica: None, namespace: None };
        state.refuse_blank_variable()?;
        let place = state.place()?;
        // A command lasts only a moment, so it need not follow a move while it runs.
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
    /// Greatest number to issue, such as 2147483647 for a column of 32 bits
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(..=MAX_NUMBER))]
    pub(super) limit: Option<u64>,
    /// Allow a stride with numbers that the sequence's old stride left to other sites. The next
    /// number must be above all numbers of all sites
    #[arg(long, requires = "stride")]
    pub(super) change_stride: bool,
    /// Declare that a sequence of the same name in this machine's state folder has nothing to do
    /// with this one, so that their numbers may be equal
    #[arg(long)]
    pub(super) unrelated: bool,
}

impl Shape {
    pub(super) fn options(&self) -> Options {
        let options = self.stride.map_or(Options::new(), |stride| Options::new().stride(stride));
        self.limit.map_or(options, |limit| options.limit(limit))
    }

    /// Sets the next number, and changes the stride as far as the flags allow.
    pub(super) fn set(&self, sequences: &Sequences, name: &str, next: u64) -> Result<(), Error> {
        match self.change_stride {
            true => sequences.change_stride(name, next),
            false => sequences.set_next(name, next),
        }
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
