//! Notices that the ids in an input were rounded, with the same wording in every subcommand.
//!
//! JavaScript numbers keep 53 bits, and spreadsheets keep 15 digits. A 64-bit id that has passed
//! through either may have lost its last digits.

use idgen::Scheme;
use idgen::text::Form;
use idgen_verify::{Rounded, Rounding};

use crate::exit::note;
use crate::input::Id;

/// The number of ids to examine, which is ample evidence.
const SAMPLE: usize = 100;

/// The advice for ids that were certainly rounded.
pub(crate) const REMEDY: &str =
    "export the ids again as text; only if they are intact, pass --exact";

/// Collects the first decimal ids of an input, for a command that only prints a note.
#[derive(Default)]
pub(crate) struct Watch(Vec<u128>);

impl Watch {
    pub(crate) fn see(&mut self, ids: &[&Id]) {
        let decimal = ids.iter().filter(|id| id.form.is_none_or(|form| form == Form::Decimal));
        let words = decimal.filter_map(|id| id.text.parse::<u64>().ok()).map(u128::from);
        self.0.extend(words.take(SAMPLE - self.0.len()));
    }

    /// Returns whether further ids of this scheme could change the note.
    pub(crate) fn needs_more(&self, scheme: &Scheme) -> bool {
        scheme.text == Form::Decimal && self.0.len() < SAMPLE
    }

    fn rounded(&self, scheme: &Scheme) -> Option<Rounded> {
        (scheme.text == Form::Decimal).then(|| Rounded::among(&scheme.layout, self.0.clone()))?
    }

    /// Prints a note if the ids were certainly rounded.
    pub(crate) fn note(self, scheme: &Scheme) {
        if let Some(rounded) = self.rounded(scheme) {
            let sentence = sentence(&rounded);
            note(&format!("{sentence}. Their last digits are lost; export them again as text"));
        }
    }
}

/// Describes what rounded the ids, with an example.
pub(crate) fn sentence(Rounded { by, is_certain, example, .. }: &Rounded) -> String {
    let were = if *is_certain { "were" } else { "may have been" };
    let cause = match by {
        Rounding::Spreadsheet => {
            let zeros = example.get(15..).unwrap_or_default();
            format!("ids ending in {zeros} {were} rounded by a spreadsheet, which keeps 15 digits")
        }
        _ => format!("ids {were} rounded to 53-bit floating-point numbers, as in JavaScript"),
    };
    format!("{cause}: {example}")
}
