//! The store that a subcommand acts on. Every confirmation and every suggested command names it.

use std::path::PathBuf;
use std::sync::Arc;

use idgen::Place;
use idgen::lease::shell::quoted;
use idgen::lease::{ErrorKind, Remedy};
use idgen::sequence::{Error, FileSequences, Options, SequenceStore, Sequences};
use idgen::store::Source;

use crate::exit::{Failure, note};

pub(crate) struct Site {
    pub(crate) store: Arc<dyn SequenceStore>,
    /// The flag that selects this store, and the flag's value without a password.
    flag: &'static str,
    pub(crate) place: String,
    /// This machine's state folder, if the store is a server. The folder may have a sequence of the
    /// same name, whose numbers the server's sequence would repeat.
    folder: Option<PathBuf>,
}

/// What a command does with the sequences.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Takes numbers, or creates a sequence without a first number. In a blank folder, the operator
    /// declares by the latter that the folder is new.
    Use,
    /// Creates a sequence at a given number, which says nothing about other sequences.
    Continue,
    /// Looks at records or repairs them, also on a server that may be a copy.
    Repair,
}

impl Site {
    pub(crate) fn new(place: &Place, purpose: Purpose) -> Self {
        if place.is_lender() {
            return Self {
                store: place.sequence_store(),
                flag: "--store",
                place: place.to_string(),
                folder: idgen::state_folder(),
            };
        }
        match place.present() {
            Source::Folder(store) => {
                let files = FileSequences::new(store.folder());
                let store = Arc::new(files.new_if_blank(purpose == Purpose::Use));
                Self { store, flag: "--state", place: place.to_string(), folder: None }
            }
            Source::Server(store) => Self {
                store: match purpose {
                    Purpose::Repair => Arc::new(store.clone().for_repairs()),
                    _ => Arc::new(store.clone()),
                },
                flag: "--store",
                place: store.address_with_options(),
                folder: idgen::state_folder(),
            },
        }
    }

    /// Returns whether the store is an idgen server, which does not expose the records of its own
    /// store.
    pub(crate) fn is_lender(&self) -> bool {
        self.store.server().is_some()
    }

    /// Opens the store's sequences. Unless `is_unrelated`, they are checked against sequences of
    /// the same name in this machine's state folder.
    pub(crate) fn sequences(&self, options: Options, is_unrelated: bool) -> Sequences {
        let store = Arc::clone(&self.store);
        match &self.folder {
            Some(folder) if !is_unrelated => Sequences::after_folder(folder, store, options),
            _ => Sequences::new(store, options),
        }
    }

    pub(crate) fn message(&self, error: &Error) -> String {
        error.message_for(self.flag, &self.place)
    }

    /// Formats a remedy as a command that acts on this store.
    pub(crate) fn command(&self, remedy: &Remedy) -> String {
        remedy.text(&self.argument())
    }

    /// Returns the flag that selects this store, with its value quoted for a shell.
    fn argument(&self) -> String {
        format!("{} {}", self.flag, quoted(&self.place))
    }

    pub(crate) fn note_write(&self) {
        note(&format!("written to {}", self.place));
    }

    /// Converts an error of this store into the command's failure.
    pub(crate) fn checked<T>(&self, result: Result<T, Error>) -> Result<T, Failure> {
        result.map_err(|error| match error {
            // Scripts rely on the exit code 1 for an unknown name.
            Error::Unknown { .. } => Failure::Data(self.message(&error)).tip(format!(
                "to check the spelling, run `idgen sequence list {}`",
                self.argument()
            )),
            _ if error.kind() == ErrorKind::Invalid => Failure::Usage(self.message(&error)),
            _ => Failure::Data(self.message(&error)),
        })
    }
}
