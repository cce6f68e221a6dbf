//! Decodes a string as an id of one format, and rates how plausible the result is.

use std::cell::OnceCell;
use std::fmt::{self, Write};

use idgen_core::text::Form;
use idgen_core::{Scheme, UnixTime};

use crate::codec::media_and_user;
use crate::decoded::{Decoded, Tick, Value};
use crate::format::{Format, has_version};
use crate::habits::{Period, is_far_ahead, probability, values_of};
use crate::matcher::Matcher;
use crate::spelling::{Spelled, Spelling, Text, Words};
use crate::uuid;

/// No format has longer ids.
const MAX_ID_BYTES: usize = 256;

const ROUNDED: &str = "if a spreadsheet or JavaScript has rounded this id, its low bits are wrong";

/// The result of reading a text as an id of one format, including the id's time and fields.
#[derive(Clone, Debug)]
pub struct Reading<'f> {
    /// The format.
    pub format: &'f Format,
    /// How the id was written.
    pub spelling: Spelling,
    /// The id as an integer in the format's layout, with its bytes in the right order.
    pub word: Option<u128>,
    /// When the id was generated, if it contains a timestamp.
    pub time: Option<UnixTime>,
    /// Named parts of the id that are not fields of a layout, such as the counter of an ObjectId.
    pub fields: Vec<(&'static str, Value)>,
    /// What else a person should know about this id.
    pub note: Option<String>,
    /// The probability that this is the right format, in 0..=1.
    pub probability: f64,
    pub(crate) evidence: Evidence,
}

/// How well an id fits a format. A *cost* is -log2 of a probability, so a lower cost is a better
/// fit.
///
/// The parts are kept separate so that a whole set of ids can be rated. What the ids have in
/// common, such as their format, must count only once for the set.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Evidence {
    /// The cost of format and spelling. It counts only once for a whole set.
    pub(crate) prior: f64,
    /// The tick and its cost.
    pub(crate) tick: Option<(u64, f64)>,
    /// The node id and its probability.
    pub(crate) node: (u64, f64),
    /// The sequence and its probability.
    pub(crate) sequence: (u64, f64),
    /// The cost of all other bits.
    pub(crate) rest: f64,
    pub(crate) period: Option<Period>,
    /// Whether the user may have generated the id recently: see `Habits::is_ours`.
    pub(crate) is_recent: bool,
}

/// Reads a text as an id of a known format; `None` if it is not such an id, or has more than 256
/// bytes.
///
/// The format's own text form is preferred. If the text is not in that form, the function picks the
/// form that gives the most plausible id at the time `now`. It never tries swapped bytes, because
/// swapping can turn a UUID of one version into a valid UUID of another.
///
/// # Example
/// ```
/// use idgen_core::UnixTime;
/// use idgen_guess::{find, read};
///
/// let xid = read(find("xid").unwrap(), "9m4e2mr0ui3e8a215n4g".into(), UnixTime::EPOCH).unwrap();
/// assert_eq!(xid.time, Some(UnixTime::from_seconds(1_300_816_219)));
/// ```
#[must_use]
pub fn read<'f>(format: &'f Format, text: Text<'_>, now: UnixTime) -> Option<Reading<'f>> {
    let mut found = Candidate::new(text).all_readings(&Matcher::new(format), now);
    found.retain(|reading| !matches!(reading.spelling, Spelling::Swapped(..)));

    // Leading zeros suggest a fixed-width form such as hex, so decimal is the last choice for such
    // a text.
    let is_padded = |reading: &Reading<'_>| {
        reading.spelling.form() == Some(Form::Decimal) && text.id.starts_with('0')
    };
    let cost = |reading: &Reading<'_>| match (is_padded(reading), reading.is_native()) {
        (true, _) => f64::INFINITY,
        (false, true) => f64::NEG_INFINITY,
        (false, false) => reading.evidence.cost(),
    };
    let mut best = found.iter().min_by(|a, b| cost(a).total_cmp(&cost(b)))?.clone();

    if !best.is_native() && !is_padded(&best) && found.iter().any(is_padded) {
        let form = best.spelling.name();
        best.note =
            Some(format!("read as {form}; if it is decimal with leading zeros, specify the form"));
    }
    if best.note.is_none()
        && text.form.is_none()
        && let (Some(scheme), Spelling::Form(form)) = (&format.scheme, best.spelling)
    {
        best.note = doubt_about_form(scheme, text.id, form);
    }
    best.note_far_future(now);
    Some(best)
}

/// Returns whether [`read`] accepts a string in a format that has no layout, such as NanoID. It is much
/// faster, because it neither tries the text forms of numbers nor rates the id.
#[must_use]
pub fn is_foreign_id(format: &Format, id: &str) -> bool {
    let words = Words::Any(Vec::new());
    let candidate = Candidate { id, words, form: None, is_decodable: OnceCell::new() };
    (1..=MAX_ID_BYTES).contains(&id.len()) && candidate.decoded(format).is_some()
}

/// Returns a warning if a text is valid in this guessed form, but probably is no id of the scheme.
///
/// A scheme such as ULID has no constant bits, so a row number is a valid id in decimal, and an id that
/// has lost four characters is one in base 62.
#[doc(hidden)]
#[must_use]
pub fn doubt_about_form(scheme: &Scheme, text: &str, form: Form) -> Option<String> {
    if form == scheme.text || scheme.layout.width() != 128 {
        return None;
    }

    // Only one word in 300 million is this short, and one in 50,000 has only one letter case.
    let has_both_cases = text.contains(char::is_uppercase) && text.contains(char::is_lowercase);
    let suspicion = match form {
        Form::Decimal if text.len() <= 30 => "a plain number",
        Form::Base58 | Form::Base62 if !has_both_cases => "a truncated id",
        _ => return None,
    };
    Some(format!(
        "read as {form}, although {} ids are written in {}, so it may be {suspicion}; if the form \
         is right, specify it",
        scheme.name, scheme.text
    ))
}

/// A text that may be an id, with the integers that it may encode.
pub(crate) struct Candidate<'t> {
    pub(crate) id: &'t str,
    pub(crate) words: Words,
    form: Option<Form>,
    /// Whether the formats without a layout may decode it. Most ids of a large set never meet one.
    is_decodable: OnceCell<bool>,
}

impl<'t> Candidate<'t> {
    pub(crate) fn new(text: Text<'t>) -> Self {
        let Text { id, form } = text;
        if !(1..=MAX_ID_BYTES).contains(&id.len()) {
            return Self { id, words: Words::Any(Vec::new()), form, is_decodable: false.into() };
        }
        Self { id, words: text.words(), form, is_decodable: OnceCell::new() }
    }

    /// Returns every way to read the text as an id of one format, even the unusual ones.
    fn all_readings<'f>(&self, matcher: &Matcher<'f>, now: UnixTime) -> Vec<Reading<'f>> {
        let format = matcher.format;
        let mut found = Vec::with_capacity(1);
        for spelled in self.words.iter() {
            if matcher.fits(spelled.word, spelled.width) {
                found.extend(self.reading_of(matcher, spelled, now));
            }
        }
        found.extend(self.decoded(format).map(|decoded| Reading::new(format, decoded, now)));
        found
    }

    /// Appends the readings in one format that count in a guess: one for each spelling that fits.
    #[inline]
    pub(crate) fn add_readings<'f>(
        &self,
        matcher: &Matcher<'f>,
        now: UnixTime,
        found: &mut Vec<Reading<'f>>,
    ) {
        for spelled in self.words.iter() {
            if matcher.accepts(spelled) {
                found.extend(self.reading_of(matcher, spelled, now));
            }
        }
        if let Some(decoded) = self.decoded(matcher.format).filter(|decoded| !decoded.is_unusual) {
            found.push(Reading::new(matcher.format, decoded, now));
        }
    }

    /// Whether [`add_readings`](Self::add_readings) finds a reading in any of these formats.
    pub(crate) fn has_readings(&self, matchers: &[Matcher<'_>]) -> bool {
        for spelled in self.words.iter() {
            if matchers.iter().any(|matcher| matcher.accepts(spelled)) {
                return true;
            }
        }
        let mut decoded = matchers.iter().filter_map(|matcher| self.decoded(matcher.format));
        decoded.any(|decoded| !decoded.is_unusual)
    }

    /// Returns the integer that the text encodes in this spelling, if the format accepts it.
    pub(crate) fn word_in(&self, matcher: &Matcher<'_>, spelling: Spelling) -> Option<u128> {
        let mut words = self.words.iter().filter(|spelled| spelled.spelling == spelling);
        words.find(|spelled| matcher.accepts(spelled)).map(|spelled| spelled.word)
    }

    /// Whether the text may be a recent id of this format. It is much quicker than a reading.
    pub(crate) fn may_be_recent(&self, matcher: &Matcher<'_>, now: UnixTime) -> bool {
        let words = self.words.iter().filter(|spelled| matcher.accepts(spelled));
        let mut times = words.filter_map(|spelled| matcher.time(spelled.word));
        times.any(|time| matcher.format.habits.is_recent(time, now))
    }

    fn reading_of<'f>(
        &self,
        matcher: &Matcher<'f>,
        spelled: &Spelled,
        now: UnixTime,
    ) -> Option<Reading<'f>> {
        let mut reading = Reading::of_word(matcher, spelled, now)?;
        if spelled.spelling == Spelling::WithUser {
            let user = media_and_user(self.id).map(|(_, user)| ("user", Value::Number(user)));
            reading.fields.extend(user);
        }
        Some(reading)
    }

    /// Decodes the text in a format without a layout.
    #[inline]
    fn decoded(&self, format: &Format) -> Option<Decoded> {
        let decode = format.decoder?;
        if format.scheme.is_none() && self.is_decodable() { decode(self.id) } else { None }
    }

    fn is_decodable(&self) -> bool {
        *self.is_decodable.get_or_init(|| {
            self.id.bytes().all(|byte| match self.form {
                None => byte.is_ascii_graphic(),
                Some(Form::Hex) => byte.is_ascii_hexdigit() && self.words.is_empty(),
                Some(Form::Decimal) => byte.is_ascii_digit(),
                Some(_) => false,
            })
        })
    }
}

impl<'f> Reading<'f> {
    /// The reasons for and against this reading, in words.
    #[must_use]
    pub fn why(&self) -> String {
        let mut why = String::with_capacity(96);
        // Writing to a string cannot fail.
        let _ = self.write_why(&mut why);
        why
    }

    /// Whether the note says that the id may have been rounded. About one intact id in a few hundred
    /// looks so by chance, and rounding does not change its time by more than a tick.
    #[must_use]
    pub fn looks_rounded(&self) -> bool {
        self.note.as_deref() == Some(ROUNDED)
    }

    fn write_why(&self, why: &mut String) -> fmt::Result {
        let Evidence { node, sequence, period, .. } = self.evidence;
        let habits = &self.format.habits;

        match self.time.and(period) {
            None => *why += "has no time",
            Some(Period::Future) => *why += "time in the future",
            Some(Period::LastDay) => *why += "time within the last 24 hours",
            Some(Period::InUse) => *why += "plausible time",
            Some(Period::TooEarly) => write!(why, "time before {}", habits.first_year())?,
        }

        match &self.format.scheme {
            None => *why += "; length and alphabet fit",
            Some(Scheme { layout, text, .. }) => {
                for (name, usual, (value, probability), bits) in [
                    ("; sequence ", habits.sequences, sequence, layout.sequence_bits()),
                    ("; node ", habits.nodes, node, layout.node_bits()),
                ] {
                    let verdict = match probability * values_of(bits) {
                        _ if usual.is_empty() => continue,
                        1.0.. => " is common",
                        ..0.5 => " is rare",
                        _ => continue,
                    };
                    why.extend([name, &Form::Decimal.encode(value), verdict]);
                }
                if layout.width() == 128 && has_version(layout) {
                    *why += "; version and variant bits match";
                }
                match self.spelling {
                    Spelling::Swapped(swap, _) => write!(why, "; {}", swap.explanation())?,
                    Spelling::Base64 => *why += "; written as in URLs",
                    Spelling::WithUser => *why += "; followed by a user id",
                    Spelling::Form(form) if form != *text => {
                        why.extend(["; usually written in ", text.name(), ", not ", form.name()]);
                    }
                    _ => {}
                }
            }
        }

        if habits.weight < 1.0 {
            *why += "; rarely seen in public";
        }
        Ok(())
    }

    pub(crate) fn is_in_future(&self) -> bool {
        self.evidence.period == Some(Period::Future)
    }

    /// Adds a note if the time is too far in the future to be real, unless there is a note already.
    pub(crate) fn note_far_future(&mut self, now: UnixTime) {
        if self.note.is_none() && self.time.is_some_and(|time| is_far_ahead(time, now)) {
            let note = "the time is in the future, so it is not from a correct clock; the bits \
                may be random, or count from another epoch";
            self.note = Some(note.into());
        }
    }

    /// Whether the id could equally well come from a copy of this format's system with another
    /// epoch. That is unlikely if its time is within the last day, or if it is a small number.
    pub(crate) fn may_be_of_copy(&self) -> bool {
        self.format.habits.is_copied
            && self.spelling.form().is_some()
            && self.evidence.period != Some(Period::LastDay)
            && self.word.is_some_and(|word| word >> 40 > 0)
    }

    /// Whether the id was written in its format's own text form.
    pub(crate) fn is_native(&self) -> bool {
        self.format
            .scheme
            .as_ref()
            .is_none_or(|scheme| self.spelling == Spelling::Form(scheme.text))
    }

    /// Whether both readings have the same format and spelling.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        std::ptr::eq(self.format, other.format) && self.spelling == other.spelling
    }

    fn new(format: &'f Format, decoded: Decoded, now: UnixTime) -> Self {
        let Decoded { tick, fields, note, cost, setting_cost, .. } = decoded;
        let habits = &format.habits;
        let time = tick.and_then(|tick| tick.time).map(|(time, _)| time);
        let evidence = Evidence {
            prior: setting_cost - habits.weight.log2(),
            tick: tick.map(|tick| (tick.value, habits.tick_cost(tick, now))),
            node: (0, 1.0),
            sequence: (0, 1.0),
            rest: cost,
            period: time.map(|time| habits.period(time, now)),
            is_recent: time.is_some_and(|time| habits.is_recent(time, now)),
        };
        let spelling = Spelling::Native;
        Self { format, spelling, word: None, time, fields, note, probability: 1.0, evidence }
    }

    /// Reads an integer that fits the format. Returns `None` if the format never has its spelling.
    fn of_word(matcher: &Matcher<'f>, spelled: &Spelled, now: UnixTime) -> Option<Self> {
        let &Spelled { word, spelling, is_form_known, cost, looks_rounded, .. } = spelled;
        let format = matcher.format;
        let scheme = format.scheme.as_ref()?;
        let habits = &format.habits;

        let spelling_cost = match spelling {
            // If the caller named the text form, that form is usually no hint at the format, so it
            // adds no cost. Hex and UUID text are exceptions. Databases print UUIDs in these forms,
            // so they always make a UUID format more likely.
            Spelling::Form(Form::Hex | Form::Uuid) => format.spelling_cost(spelling)?,
            Spelling::Form(_) if is_form_known => 0.0,
            _ => format.spelling_cost(spelling)?,
        };

        let roles = matcher.roles.as_ref()?;
        let parts = roles.unpack(word);
        let mut decoded = match matcher.is_any_uuid {
            true => uuid::any(word, matches!(spelling.form(), Some(Form::Hex | Form::Uuid))),
            false => Decoded::costing(roles.payload_bits.into()),
        };
        let value = parts.tick;
        let bits = roles.tick_bits;
        let time = scheme.timebase.map(|base| (base.time_of(value), base.tick_nanos()));
        decoded.tick = (bits > 0).then_some(Tick { value, bits, time });

        // Add the notes and caveats of particular spellings and formats.
        if let Spelling::Swapped(swap, _) = spelling {
            decoded = decoded.note(swap.explanation());
        }
        if let Some(note) = matcher.other_layout_note(word) {
            decoded = decoded.note(note);
        }
        if let Some(counter) = habits.counter_of(word) {
            decoded = Decoded::costing(64.0).note(counter.note);
        }

        let mut reading = Self { spelling, word: Some(word), ..Self::new(format, decoded, now) };
        let usual = habits.usual(word);
        let judge = |usual, value, bits| (value, probability(usual, value, bits));
        let evidence = &mut reading.evidence;
        evidence.prior += spelling_cost + cost;
        evidence.node = judge(usual.nodes, parts.node, roles.node_bits);
        evidence.sequence = judge(usual.sequences, parts.sequence, roles.sequence_bits);

        // Penalise a logical clock whose counter is 2^48 or more. It would need nine years at a
        // million ids per second to count that far.
        if time.is_none() && habits.ticks.is_empty() && roles.node_bits > 0 && value >> 48 > 0 {
            evidence.rest += 16.0;
        }

        // Rounding changes the low bits, so an unusual sequence number counts less against the
        // format.
        if looks_rounded {
            let any = probability(&[], 0, roles.sequence_bits);
            evidence.sequence.1 = evidence.sequence.1.midpoint(any);
            reading.note = Some(ROUNDED.into());
        }
        Some(reading)
    }
}

impl Evidence {
    /// How improbable the id is in this format, in bits, without regard to other ids.
    pub(crate) fn cost(&self) -> f64 {
        let tick = self.tick.map_or(0.0, |(_, cost)| cost);
        self.prior + tick - (self.node.1 * self.sequence.1).log2() + self.rest
    }

    pub(crate) fn is_plausible(&self) -> bool {
        !matches!(self.period, Some(Period::Future | Period::TooEarly))
    }
}
