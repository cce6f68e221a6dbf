//! Formats the result of `idgen inspect` as JSON.

use idgen_guess::{Reading, Value};
use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};

use super::answer::{Answer, successor, word};
use crate::input;

pub(super) fn line(answer: &Answer<'_>) -> String {
    let best = &answer.readings[0];
    let candidates = if answer.guess.is_some() { answer.readings } else { &[] };
    input::json_line(&Record {
        scheme: best.format.name(),
        id: answer.id(best),
        prefix: answer.given.prefix(),
        form: best.spelling.name(),
        time: best.time.map(|time| time.to_string()),
        next: successor(best),
        fields: Fields(best),
        note: best.note.as_deref(),
        guess: answer.guess.as_ref().map(|guess| Guess {
            certainty: guess.label(),
            probability: rounded(guess.probability),
            rivals: &guess.rivals,
        }),
        candidates: candidates.iter().map(Candidate::new).collect(),
    })
}

/// An id as a JSON object.
#[derive(Serialize)]
struct Record<'a> {
    scheme: &'a str,
    /// The id in the scheme's own form.
    id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    prefix: Option<&'a str>,
    /// The form of the given text.
    form: &'static str,
    time: Option<String>,
    /// The next id in the same tick. It is `null` if the tick is full, and is omitted if the scheme
    /// does not define a next id.
    #[serde(skip_serializing_if = "Option::is_none")]
    next: Option<Option<String>>,
    fields: Fields<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    guess: Option<Guess<'a>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    candidates: Vec<Candidate<'a>>,
}

/// Serialises the fields of an id by name, starting with the most significant.
///
/// Programs rely on the keys `tick`, `node` and `sequence`. So if the layout splits or renames one
/// of those fields, its usual key is added at the end. A field that is too wide for a JavaScript
/// number is written as a string.
struct Fields<'a>(&'a Reading<'a>);

impl Serialize for Fields<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        for (name, value) in &self.0.fields {
            match value {
                Value::Number(number) => map.serialize_entry(name, number)?,
                Value::Text(text) => map.serialize_entry(name, text)?,
            }
        }
        let Some((scheme, word)) = word(self.0) else { return map.end() };
        let layout = &scheme.layout;
        let parts = layout.unpack(word);
        let whole = [
            ("tick", layout.tick_bits(), parts.tick),
            ("node", layout.node_bits(), parts.node),
            ("sequence", layout.sequence_bits(), parts.sequence),
        ];
        let missing =
            whole.iter().filter(|(name, bits, _)| *bits > 0 && layout.field(name).is_none());
        for (field, value) in scheme.fields(word) {
            if u32::from(field.bits()) <= f64::MANTISSA_DIGITS {
                map.serialize_entry(field.name().as_str(), &value)?;
            } else {
                map.serialize_entry(field.name().as_str(), &value.to_string())?;
            }
        }
        for (name, bits, value) in missing {
            if *bits <= f64::MANTISSA_DIGITS {
                map.serialize_entry(name, value)?;
            } else {
                map.serialize_entry(name, &value.to_string())?;
            }
        }
        map.end()
    }
}

/// How sure the first answer is.
#[derive(Serialize)]
struct Guess<'a> {
    certainty: &'static str,
    probability: f64,
    rivals: &'a [&'a str],
}

/// A format that fits the id.
#[derive(Serialize)]
struct Candidate<'a> {
    scheme: &'a str,
    form: &'static str,
    time: Option<String>,
    why: String,
    probability: f64,
}

impl<'a> Candidate<'a> {
    fn new(reading: &Reading<'a>) -> Self {
        Self {
            scheme: reading.format.name(),
            form: reading.spelling.name(),
            time: reading.time.map(|time| time.to_string()),
            why: reading.why(),
            probability: rounded(reading.probability),
        }
    }
}

fn rounded(probability: f64) -> f64 {
    (probability * 1_000.0).round() / 1_000.0
}
