//! Recognises decimal ids that lost their last digits in a spreadsheet or in a double.
//!
//! Rounded ids often end in decimal zeros, but any single id may do so by chance. So this module
//! counts how many ids end in zeros, both among the duplicates and in a sample of all ids.
//!
//! Rounding to a double also leaves zero bits at the end. But so does a sequence number of 0, which
//! is common. So an id whose whole sequence is 0 is no sign of rounding. Other zero bits can suggest
//! rounding, but never prove it.

#![expect(clippy::cast_precision_loss, reason = "this module is about that loss")]

use idgen_core::layout::Layout;

use crate::report::{Rounded, Rounding};

/// Rounding counts as certain if the probability of seeing so many trailing zeros by chance is
/// below this value.
const CERTAIN: f64 = 1e-6;

const CAUSES: [Rounding; 2] = [Rounding::Spreadsheet, Rounding::Double];

/// The evidence for each cause of rounding, from a set of distinct ids.
#[derive(Debug)]
pub(crate) struct Evidence {
    /// An id with this many trailing zero bits may just be the first of its tick.
    natural_zeros: u32,
    ids: u64,
    causes: [Signs; 2],
}

/// The evidence for one cause of rounding.
#[derive(Clone, Copy, Debug, Default)]
struct Signs {
    /// Number of ids that could be the result of this rounding.
    fitting: u64,
    /// Number of those ids that are not just the first of their tick.
    unexplained: u64,
    /// The first id that could be the result of this rounding.
    example: Option<u64>,
    /// `with_zeros` counts the ids that end in as many decimal zeros as this rounding leaves.
    /// `expected` is how many would do so by chance.
    with_zeros: f64,
    expected: f64,
}

impl Evidence {
    pub(crate) fn new(layout: &Layout) -> Self {
        let bits = layout.sequence_bits();
        let natural_zeros = if bits == 0 { 12 } else { bits.clamp(8, 12) };
        Self { natural_zeros, ids: 0, causes: Default::default() }
    }

    /// Records an id. Ids with fewer than 16 digits are ignored, because neither cause changes
    /// them.
    pub(crate) fn see(&mut self, word: u128) {
        let Ok(word @ 1_000_000_000_000_000..) = u64::try_from(word) else { return };
        self.ids += 1;

        for (cause, signs) in CAUSES.into_iter().zip(&mut self.causes) {
            let kept_digits = if cause == Rounding::Spreadsheet { 15 } else { 17 };
            let zeros = (word.ilog10() + 1).saturating_sub(kept_digits);
            let has_zeros = word.is_multiple_of(10_u64.pow(zeros));
            let fits = match cause {
                Rounding::Spreadsheet => has_zeros,
                Rounding::Double if word >> f64::MANTISSA_DIGITS == 0 => false,
                // A program prints a double in one of two ways. It may print the exact value, which
                // has at most 53 significant bits. Or it prints the fewest digits that identify the
                // double, and fills the rest with zeros.
                Rounding::Double => {
                    word.ilog2() - word.trailing_zeros() < f64::MANTISSA_DIGITS
                        || (has_zeros && (word as f64).to_string().parse() == Ok(word))
                }
            };

            signs.fitting += u64::from(fits);
            signs.unexplained += u64::from(fits && word.trailing_zeros() < self.natural_zeros);
            signs.example = signs.example.or(fits.then_some(word));

            // Leave the first ids of a tick out of the statistics. Such an id may come from a round
            // time or a coarse clock, and can then end in decimal zeros although it is intact.
            //
            // For the other ids, add up how likely they are to end in zeros by chance. To end in
            // three zeros, for example, an id must be divisible by both 8 and 125. Real ids are
            // often divisible by powers of 2, so we take the 8 for granted, and use a probability
            // of 1/125 instead of 1/1000.
            if word.trailing_zeros() < self.natural_zeros {
                signs.with_zeros += f64::from(fits && has_zeros);
                signs.expected += 1.0 / f64::from(5_u32.pow(zeros));
            }
        }
    }
}

impl Signs {
    /// Returns an upper bound (Chernoff's) on the probability that at least `with_zeros` ids end in
    /// zeros by chance.
    fn chance(&self) -> f64 {
        let Self { with_zeros, expected, .. } = *self;
        if with_zeros <= 2.0 * expected {
            return 1.0;
        }
        (with_zeros - expected + with_zeros * (expected / with_zeros).ln()).exp()
    }
}

impl Rounded {
    /// Looks at some decimal ids of this layout, for a program that does not check them all. It
    /// returns only a rounding that is certain.
    #[must_use]
    pub fn among(layout: &Layout, words: Vec<u128>) -> Option<Self> {
        rounded(words, &Evidence::new(layout))
    }
}

/// Decides whether the ids were rounded, and if so, whether by a spreadsheet or by a double.
/// `words` is a sample of all ids, and `duplicates` is the evidence from the repeated ids.
pub(crate) fn rounded(mut words: Vec<u128>, duplicates: &Evidence) -> Option<Rounded> {
    words.sort_unstable();
    words.dedup();
    let mut sample = Evidence { ids: 0, causes: Default::default(), ..*duplicates };
    words.into_iter().for_each(|word| sample.see(word));

    // Without statistical proof, a cause is still suspected if it fits every sampled id, or if it
    // fits every duplicate and the probability of that by chance is below 1 %.
    let explain = |i: usize| {
        let all = sample.causes[i];
        let repeated = duplicates.causes[i];
        let is_certain = all.chance().min(repeated.chance()) < CERTAIN;
        let is_suspected = repeated.fitting > 0
            && ((all.fitting == sample.ids && all.unexplained + repeated.unexplained > 0)
                || (repeated.fitting == duplicates.ids && repeated.chance() < 0.01));
        if !is_certain && !is_suspected {
            return None;
        }

        let example = repeated.example.or(all.example)?.to_string();
        Some(Rounded { by: CAUSES[i], is_certain, duplicates: repeated.fitting, example })
    };

    // Both causes can fit, because an id that a spreadsheet has cut to 15 digits also looks like a
    // printed double. In that case, report the spreadsheet.
    //
    // There is one exception. Some doubles have only 15 significant digits by chance. So report the
    // double if every sampled id looks like one, and fewer than half look cut to 15 digits.
    let [few_digits, doubles] = sample.causes.map(|signs| signs.fitting);
    match (explain(0), explain(1)) {
        (Some(_), Some(double)) if doubles == sample.ids && 2 * few_digits < doubles => {
            Some(double)
        }
        (spreadsheet, double) => spreadsheet.or(double),
    }
}
