//! Formats the error messages of sequences, according to what their reader is allowed to see.
//!
//! Such an error often suggests an `idgen` command. The command has to name the server's store, or it
//! would act on the operator's own state folder. Readers who must not learn the store's address get a
//! placeholder instead.

use idgen::Place;
use idgen::store::Source;
use idgen_range::Error;

use crate::refusal::{Reason, Refusal, SEE_LOG, store_failed};

/// The flag that selects the server's store in an `idgen` command.
#[derive(Clone, Debug)]
pub(crate) struct Advice {
    flag: &'static str,
    /// The flag's value without a password; `None` for a reader that must not learn it.
    place: Option<String>,
    /// Whether the reader may see the store's own errors, which name its address.
    pub(crate) shows_store: bool,
}

impl Advice {
    /// For the log, and for callers with the admin permission.
    pub(crate) fn full(place: &Place) -> Self {
        let value = match place.present() {
            Source::Server(store) => store.address_with_options(),
            folder => folder.place(),
        };
        Self { place: Some(value), shows_store: true, ..Self::anonymous(place) }
    }

    /// With placeholders instead of addresses and paths.
    pub(crate) fn anonymous(place: &Place) -> Self {
        let flag = if place.folder().is_some() { "--state" } else { "--store" };
        Self { flag, place: None, shows_store: false }
    }

    /// With placeholders in suggested commands. `shows_store` says whether the reader may still see
    /// the store's own errors.
    pub(crate) fn without_commands(place: &Place, shows_store: bool) -> Self {
        Self { shows_store, ..Self::anonymous(place) }
    }

    /// The store as an argument of a command.
    pub(crate) fn argument(&self) -> String {
        self.place.as_deref().map_or("URL".into(), idgen::lease::shell::quoted)
    }

    /// Returns the store's error, or a pointer to the log if the reader may not see it.
    pub(crate) fn cause(&self, error: impl ToString) -> String {
        if self.shows_store { error.to_string() } else { SEE_LOG.into() }
    }

    pub(crate) fn message(&self, error: &Error) -> String {
        let placeholder = if self.flag == "--state" { "DIR" } else { "URL" };
        match (&self.place, error.clone()) {
            (_, Error::Unavailable(error)) => self.cause(error),
            (Some(place), error) => error.message_for(self.flag, place),
            (None, Error::InFolder { name, next, .. }) => {
                Error::InFolder { name, folder: "DIR".into(), next }
                    .message_for(self.flag, placeholder)
            }
            (None, error) => error.message_for(self.flag, placeholder),
        }
    }

    pub(crate) fn refusal(&self, error: &Error) -> Refusal {
        let reason = match error {
            Error::BadName { .. } | Error::BadValue { .. } => Reason::BadRequest,
            Error::Unknown { .. } => Reason::NotFound,
            Error::Exhausted { .. } => Reason::Exhausted,
            Error::NoneFree { wait, .. } => Reason::NoneFree(*wait),
            Error::Stopped { .. } => Reason::Stopped,
            Error::Unavailable(cause) => return store_failed(cause).of_kind(error.kind()),
            Error::Moved => Reason::Unavailable,
            _ => Reason::Conflict,
        };

        let mut refusal = reason.because(self.message(error)).of_kind(error.kind());
        refusal.remedies = error.ways_out().into();
        refusal
    }
}
