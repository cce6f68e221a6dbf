//! Guesses the scheme for `idgen verify`. It guesses once from the first ids, and again from a
//! sample of the whole input.

use std::ops::RangeInclusive;

use idgen::Scheme;
use idgen::clock::{Clock, SystemClock};
use idgen::input::{Value, excerpt};
use idgen::text::Form;
use idgen::uuid::AnyUuid;
use idgen_guess::{Format, Guesser, Spelling};
use idgen_loops::notation::Written;
use idgen_verify::{Notation, Sample, id_of_line};
use serde::Serialize;

use super::files::{Input, is_missing};
use crate::exit::Failure;
use crate::input::plausible::{SetGuess, damage, guess_set};
use crate::input::times::in_full;
use crate::input::{InputFlags, refusal};

/// Greatest number of ids from which a guess is made.
const GUESS_IDS: usize = 1_000;

/// The number of leading ids that are added to the sample of a large input. The sampled ids are far
/// apart, and only consecutive ids reveal where the sequence field is.
const NEIGHBOURS: usize = 32;

/// An id's text, with its form if that is known.
type Text = (String, Option<Form>);

/// A guessed scheme.
#[derive(Debug, Serialize)]
pub(super) struct Guess {
    #[serde(skip)]
    pub(super) scheme: Scheme,
    #[serde(skip)]
    pub(super) form: Option<Form>,
    /// Whether the ids are UUIDs that were stored with their bytes swapped, and not in the standard
    /// order.
    #[serde(skip)]
    pub(super) is_swapped: bool,
    /// The notation of the ids, if they are not in a text form.
    #[serde(skip)]
    pub(super) notation: Option<Written>,
    probability: f64,
    /// A message for the user that names the guessed scheme and says how certain it is.
    pub(super) text: String,
}

impl Guess {
    /// Returns whether the scheme is too unlikely to name in the title.
    pub(super) fn is_doubtful(&self) -> bool {
        self.probability < 0.4
    }

    /// Returns whether the scheme is more probable than all others together.
    pub(super) fn is_probable(&self) -> bool {
        self.probability > 0.5
    }

    /// Returns whether no scheme fits, so that the ids are compared as strings.
    pub(super) fn is_text(&self) -> bool {
        matches!(self.notation, Some(Written::Codes))
    }

    /// Returns whether both guesses read each record in the same way.
    pub(super) fn reads_as(&self, other: &Self) -> bool {
        self.scheme == other.scheme
            && self.notation.as_ref().map(Written::name)
                == other.notation.as_ref().map(Written::name)
    }

    /// Returns whether the id is valid in the guessed scheme or notation.
    fn reads(&self, (id, _): &Text) -> bool {
        let text = idgen_guess::Text { id, form: self.form };
        match self.notation {
            Some(notation) => notation.word(id).is_some(),
            None => idgen_guess::read(&Format::of(self.scheme), text, SystemClock.wall()).is_some(),
        }
    }

    fn of_ids(ids: &[Text], form: Option<Form>) -> Option<Self> {
        let now = SystemClock.wall();
        let guess = guess_set(&spread(ids, GUESS_IDS), form, now)?;
        let texts: Vec<_> = ids.iter().map(|(text, _)| &**text).collect();
        let notation = guess.scheme.is_none().then(|| Written::choose(guess.name, &texts, now));
        let guess = Self::from_set(guess, notation.flatten())?;
        (!guess.fits_by_chance(ids, form)).then_some(guess)
    }

    /// Returns whether the ids are codes that fit the guessed format only by chance. For example,
    /// A0001 is a Sqid, and 8 hex digits can all be decimal. `form` is the user's choice.
    fn fits_by_chance(&self, ids: &[Text], form: Option<Form>) -> bool {
        if let Some(Written::Hashed(_)) = self.notation {
            return most(ids, |id| !self.reads(id) || damage(&id.0).is_some());
        }
        if self.notation.is_some() || form.is_some() {
            return false;
        }

        // Reject the guess only if at most a tenth of the values fit it, and most values are codes
        // of the same length as those. Otherwise the values that do not fit are more likely damaged
        // ids.
        let fitting: Vec<_> = ids.iter().filter(|id| self.reads(id)).collect();
        if 10 * fitting.len() > ids.len() {
            return false;
        }
        let longest = fitting.iter().map(|(text, _)| text.len()).max();
        most(ids, |(text, _)| is_code(text) && longest.is_none_or(|length| text.len() == length))
    }

    /// Returns whether the id is a UUID, but not of the guessed version.
    fn is_other_version(&self, (text, _): &Text) -> bool {
        let word = Scheme::of::<AnyUuid>().parse_as(text, self.form.unwrap_or(Form::Uuid));
        word.is_ok_and(|word| self.scheme.layout.check(word).is_err())
    }

    /// Returns the fallback for input that no scheme fits: its values are compared as strings.
    fn of_texts() -> Self {
        let scheme = Written::Codes.scheme();
        let notation = Some(Written::Codes);
        let text = "no scheme fits, so the ids are compared as text; if you know their scheme, \
            pass --scheme"
            .into();
        Self { scheme, form: None, is_swapped: false, notation, probability: 0.0, text }
    }

    /// Converts a guess. Returns `None` if it has no scheme, or a probability below 1%.
    fn from_set(guess: SetGuess, notation: Option<Written>) -> Option<Self> {
        let SetGuess { name, scheme, form, probability, sentence: text, .. } = guess;
        let is_swapped = name.starts_with("uuid-v") && scheme == Some(Scheme::of::<AnyUuid>());
        let scheme = notation.map(Written::scheme).or(scheme)?;
        (probability >= 0.01).then_some(Self {
            scheme,
            form,
            is_swapped,
            notation,
            probability,
            text,
        })
    }
}

/// Returns the name of a format if all of the first records have it, as links and the output of
/// `generate --json` do.
pub(super) fn named(inputs: &[Input]) -> Option<&'static Format> {
    let name = values(inputs).next()?.scheme.as_deref()?;
    let is_unanimous = values(inputs).all(|value| value.scheme.as_deref() == Some(name));
    if is_unanimous { idgen_guess::find(name) } else { None }
}

/// Returns whether the ids certainly come from a public site. For most sites, the layout alone does
/// not prove that, because other programs copy it.
pub(super) fn is_public(inputs: &[Input], scheme: &Scheme, notation: Option<Written>) -> bool {
    values(inputs).any(|value| value.is_from_link)
        || matches!(notation, Some(Written::Instagram(..)))
        || ["tiktok", "linkedin"].contains(&scheme.name.as_str())
}

/// Returns the notation of the first records, if they have this format and no text form can read
/// them.
pub(super) fn notation(name: &str, inputs: &[Input]) -> Option<Written> {
    let first: Vec<_> = values(inputs).map(|value| &*value.text).collect();
    Written::choose(name, &first, SystemClock.wall())
}

/// Guesses from the first records of all files.
pub(super) fn first_guess(
    inputs: &[Input],
    source: &InputFlags,
    form: Option<Form>,
) -> Result<Guess, Failure> {
    let ids: Vec<_> = values(inputs).map(without_prefix).collect();
    if let Some(guess) = Guess::of_ids(&ids, form) {
        Ok(guess)
    } else if most(&ids, |(text, _)| is_code(text)) {
        Ok(Guess::of_texts())
    } else {
        Err(why_no_scheme_fits(inputs, source))
    }
}

/// Returns the digits of a typed id such as `user_01h455vb4pex5vsknk084sn02q`, and any other value
/// as it is.
fn without_prefix(value: &Value) -> Text {
    match id_of_line(&value.text) {
        Some((digits, Some(form))) if matches!(digits.len(), 13 | 26) => (digits, Some(form)),
        _ => (value.text.clone(), value.form),
    }
}

/// Builds the error for input whose first records are neither ids nor codes.
fn why_no_scheme_fits(inputs: &[Input], source: &InputFlags) -> Failure {
    // A missing value explains a failure only if there is no other record.
    let records =
        inputs.iter().flat_map(|input| input.first.iter().map(|record| (&input.name, record)));
    let first = records.min_by_key(|(_, record)| is_missing(record));

    match first {
        Some((_, Ok(id))) => Failure::data(format!(
            "no scheme fits the first lines, such as '{}'",
            excerpt(&id.text)
        ))
        .tip(if source.selects() {
            "check that you selected the ids; to compare other values as strings, pass --scheme text"
        } else {
            "if the id is only part of each line, select it with --column or --key, or cut off \
             the rest; to compare whole lines as strings, pass --scheme text"
        }),
        Some((file, Err(invalid))) => Failure::data(format!(
            "{file} does not begin with an id: {}",
            in_full(&refusal(invalid, source.selects()))
        )),
        None => Failure::data("there are no ids in the input")
            .tip("to accept empty input, pass --allow-empty"),
    }
}

/// Returns whether a string of unknown format may be compared as a whole. An error message in place
/// of an export must not pass as a clean set, and a label as in grep's `FILE:ID` would make equal
/// ids differ.
fn is_code(text: &str) -> bool {
    text.contains(char::is_numeric) && !text.contains(' ') && !is_id_with_label(text)
}

fn is_id_with_label(text: &str) -> bool {
    const SEPARATORS: [char; 3] = [':', '#', '@'];
    text.contains(SEPARATORS)
        && text.split(SEPARATORS).any(|part| part.len() >= 16 && part.contains(char::is_numeric))
}

/// Examines strings that no scheme fits. Returns a warning, or an error if they suggest a failed
/// export.
pub(super) fn judge_texts(sample: &Sample) -> Result<String, Failure> {
    let texts = &sample.written;
    let remedy = "export the ids again, or pass --scheme text to compare them as plain strings";

    let damaged: Vec<_> = texts.iter().filter_map(|text| Some((text, damage(text)?))).collect();
    if 2 * damaged.len() > texts.len()
        && let Some((text, fault)) = damaged.first()
    {
        let text = excerpt(text);
        return Err(
            Failure::data(format!("the ids look damaged, such as '{text}': {fault}")).tip(remedy)
        );
    }

    // Oracle's client writes its errors to standard output.
    if let [only] = &**texts
        && only.strip_prefix("ORA-").is_some_and(|code| code.len() == 5)
    {
        let only = excerpt(only);
        return Err(
            Failure::data(format!("'{only}' looks like an Oracle error message")).tip(remedy)
        );
    }

    let example = excerpt(texts.first().map_or("", |text| text));
    Ok(format!(
        "no scheme fits values such as '{example}', so only duplicates were checked. If these are \
         the right values, pass --scheme text"
    ))
}

/// Guesses the scheme again, this time from a sample of the whole input.
///
/// The input was parsed with the scheme of the `first` guess. So the sample has two parts: the
/// records that were valid in that scheme, and the others. Each part is used in proportion to its
/// share of the input.
pub(super) fn second_guess(
    first: &Guess,
    inputs: &[Input],
    sample: &Sample,
    form: Option<Form>,
) -> Option<Guess> {
    let written: Vec<_> = sample.written.iter().map(|text| (text.clone(), None)).collect();
    let valid = if first.notation.is_some() { &written } else { &sample.ids };
    let mut ids = spread(valid, share_of_guess(sample.all_ids, sample)?);
    // Forget the text form. It came from the first guess, and would bias this one.
    ids.iter_mut().for_each(|(_, form)| *form = None);
    ids.extend(spread(&sample.others, share_of_guess(sample.all_others, sample)?));
    if first.notation.is_none() && sample.all_ids > GUESS_IDS as u64 {
        let neighbours = values(inputs).take(NEIGHBOURS).map(|value| (value.text.clone(), None));
        ids.extend(neighbours.filter(|id| first.reads(id)));
    }

    let guess = Guess::of_ids(&ids, form)?;
    // A different format needs a majority, so that one UUID cannot make a file of codes invalid.
    let is_outvoted = match (first.notation, guess.notation) {
        (None, None) => false,
        (None, Some(_)) if sample.all_others < sample.all_ids => true,
        _ => !most(&ids, |id| guess.reads(id)),
    };
    if is_outvoted {
        return None;
    }

    // The guess may name one UUID version, such as 7. If even one UUID in the sample has another
    // version, fall back to the scheme that accepts all versions.
    let any = Scheme::of::<AnyUuid>();
    let is_mixed = first.scheme == any
        || valid.iter().chain(&sample.others).any(|id| guess.is_other_version(id));
    if is_mixed
        && guess.notation.is_none()
        && guess.scheme.text == Form::Uuid
        && guess.scheme != any
    {
        let text = "guessed: uuid, because there are several versions".into();
        return Some(Guess { scheme: any, text, ..guess });
    }
    Some(guess)
}

/// Returns how many of the [`GUESS_IDS`] stand for `records` of the input's records.
fn share_of_guess(records: u64, sample: &Sample) -> Option<usize> {
    let all = u128::from(sample.all_ids + sample.all_others).max(1);
    usize::try_from(GUESS_IDS as u128 * u128::from(records) / all).ok()
}

/// Checks whether the records that are invalid in `scheme` look like ids of other formats, and
/// returns the names of those formats.
pub(super) fn other_kinds(scheme: &Scheme, sample: &Sample) -> Vec<&'static str> {
    let ids: Vec<_> =
        sample.others.iter().filter(|(text, _)| is_distinctive(text)).cloned().collect();
    let guess = guess_set(&spread(&ids, GUESS_IDS), None, SystemClock.wall());
    let Some(SetGuess { name, others, .. }) = guess else { return Vec::new() };
    let names = [name].into_iter().chain(others.into_iter().map(|(name, _)| name));
    names.filter(|&name| name != scheme.name.as_str()).collect()
}

/// Returns `false` for values that often fit some format by chance: short ones, words (fewer than
/// two digits), and numbers with a typo (one or two characters that are not digits).
fn is_distinctive(text: &str) -> bool {
    let digits = text.bytes().filter(u8::is_ascii_digit).count();
    let is_mistyped_number = (1..=2).contains(&(text.len() - digits));
    text.len() >= 13 && digits >= 2 && !is_mistyped_number
}

/// Returns whether the ids are partly small numbers and partly large ones, as in a column that once
/// had auto-increment keys.
pub(super) fn has_serial_part(sample: &Sample) -> bool {
    let decimal = sample.ids.iter().filter(|(_, form)| *form == Some(Form::Decimal));
    let digits: Vec<_> = decimal.map(|(text, _)| text.len()).collect();
    digits.iter().any(|&digits| digits <= 9) && digits.iter().any(|&digits| digits >= 16)
}

/// Describes the doubt if most of the first records of a file fit the scheme only in an unlikely text form.
pub(super) fn doubt_about_form(
    scheme: &Scheme,
    format: idgen_verify::Format,
    input: &Input,
) -> Option<String> {
    let idgen_verify::Format::Text(form) = format else { return None };
    let first = input.first.iter().flatten();
    let valid: Vec<_> = first.filter(|id| scheme.parse_as(&id.text, form).is_ok()).collect();

    let mut doubts = Vec::new();
    for id in &valid {
        if let Some(doubt) = idgen_guess::doubt_about_form(scheme, &id.text, form) {
            doubts.push(format!("'{}' was {doubt}", excerpt(&id.text)));
        }
    }

    // Among many ids, a few look odd by chance.
    if 2 * doubts.len() < valid.len() {
        return None;
    }
    doubts.into_iter().next()
}

/// Returns the smallest and the largest id, if the ids are plain numbers and the sample has all of
/// them.
pub(super) fn number_range(scheme: &Scheme, sample: &Sample) -> Option<RangeInclusive<u64>> {
    let is_complete = sample.ids.len() as u64 == sample.all_ids;
    if !is_plain_number(scheme) || !is_complete {
        return None;
    }

    let mut numbers = Vec::new();
    for (text, form) in &sample.ids {
        numbers.push(form.unwrap_or(scheme.text).decode::<u64>(text).ok()?);
    }
    Some(*numbers.iter().min()?..=*numbers.iter().max()?)
}

/// Whether the ids are plain numbers, such as auto-increment keys.
pub(super) fn is_plain_number(scheme: &Scheme) -> bool {
    scheme.name.as_str() == "number" && scheme.timebase.is_none()
}

/// Returns a warning if some UUIDs of the sample seem to have their bytes in another order.
pub(super) fn swapped_part(sample: &Sample) -> Option<String> {
    let guesser = Guesser::at(SystemClock.wall()).only(Format::is_uuid);
    let ids = spread(&sample.ids, GUESS_IDS);

    let mut swapped = Vec::new();
    for (id, form) in &ids {
        let ranked = guesser.rank(idgen_guess::Text { id, form: *form });
        if let Some(best) = ranked.first()
            && best.probability > 0.9
            && let Spelling::Swapped(swap, _) = best.spelling
        {
            swapped.push((swap, id));
        }
    }

    // One random UUID in many thousands looks swapped by chance, so require one in 200.
    if 200 * swapped.len() < ids.len() {
        return None;
    }
    let (swap, example) = swapped.first()?;
    Some(format!(
        "some ids look swapped, such as {example}: {}. An id that occurs in both byte orders is \
         not reported as a duplicate; restore them with `idgen convert --from-bytes`",
        swap.explanation()
    ))
}

/// Returns whether more than half of the ids satisfy a condition.
fn most(ids: &[Text], are: impl Fn(&Text) -> bool) -> bool {
    2 * ids.iter().filter(|id| are(id)).count() > ids.len()
}

fn values(inputs: &[Input]) -> impl Iterator<Item = &Value> {
    inputs.iter().flat_map(|input| input.first.iter().flatten())
}

/// Picks up to `count` of the texts, evenly spaced.
fn spread(texts: &[Text], count: usize) -> Vec<Text> {
    let count = count.min(texts.len());
    (0..count).map(|i| texts[i * texts.len() / count].clone()).collect()
}
