//! Opens the sequences of a `Place`, for `Sequence` and for the language packages.

use idgen_range::{Error, Options, Sequences};

use super::Place;
use crate::state::state_folder;

impl Place {
    /// Returns the sequences of this place, without contacting it.
    ///
    /// This machine's state folder may hold sequences from before the program used a server. The
    /// result refuses to create one on the server that would repeat their numbers.
    #[must_use]
    pub fn sequences(&self, options: Options) -> Sequences {
        match state_folder() {
            Some(folder) if self.folder().is_none() => {
                Sequences::after_folder(folder, self.sequence_store(), options)
            }
            _ => Sequences::new(self.sequence_store(), options),
        }
    }

    /// Returns the error's message, with this place in each command that it advises.
    #[doc(hidden)]
    #[must_use]
    pub fn explain(&self, error: &Error) -> String {
        // Without options such as `fleet=`, the command would skip the checks that they ask for.
        #[cfg(feature = "store")]
        if let Some(store) = self.remote() {
            return error.message_for("--store", &store.address_with_options());
        }

        let flag = if self.folder().is_some() { "--state" } else { "--store" };
        error.message_for(flag, &self.to_string())
    }
}
