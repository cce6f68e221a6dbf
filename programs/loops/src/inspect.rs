//! Writes what `idgen inspect` found out about one id as JSON.

use idgen::text::Form;
use idgen::{Scheme, UnixTime};
use idgen_guess::{Certainty, Format, Reading, Text, Value};
use idgen_input::is_plain;

use crate::batch::Quick;
use crate::timestamp;

/// What the command found out about one id.
#[derive(Debug)]
pub struct Answer<'a> {
    /// The id as it was given.
    pub given: Text<'a>,
    /// The id as decoded in each possible format, the most probable first. Never empty.
    pub readings: &'a [Reading<'a>],
    /// How sure the guess is; `None` if the user named the scheme.
    pub guess: Option<Certainty<'a>>,
}

/// Answers in JSON for ids of a known format.
#[derive(Debug)]
pub struct KnownJson<'a> {
    /// The format.
    pub format: &'a Format,
    /// The text form, if the user named it.
    pub form: Option<Form>,
    /// The current time.
    pub now: UnixTime,
}

impl Quick for KnownJson<'_> {
    fn answer(&self, id: &str, form: Option<Form>, out: &mut Vec<u8>) -> bool {
        let given = Text { id, form: form.or(self.form) };
        let reading = is_plain(id).then(|| idgen_guess::read(self.format, given, self.now));
        let Some(reading) = reading.flatten() else { return false };
        Answer { given, readings: std::slice::from_ref(&reading), guess: None }
            .append(&mut Json(out));
        true
    }
}

impl Answer<'_> {
    /// Formats the id in its format's own text form.
    #[must_use]
    pub fn id(&self, reading: &Reading<'_>) -> String {
        match word(reading) {
            Some((scheme, word)) => scheme.format(word).as_str().into(),
            // The user's text is safe to print without escaping. It was decoded successfully, and
            // decoders accept only printable ASCII.
            None => self.given.id.to_owned(),
        }
    }

    /// Formats the answer as one line of JSON.
    #[must_use]
    pub fn json(&self) -> String {
        let mut out = Vec::with_capacity(256 + 192 * self.readings.len());
        self.append(&mut Json(&mut out));
        // Cannot fail: only whole strings and ASCII are appended.
        String::from_utf8(out).unwrap_or_default()
    }

    fn append(&self, json: &mut Json<'_>) {
        let best = &self.readings[0];
        json.raw("{\"scheme\":").text(best.format.name()).raw(",\"id\":").text(&self.id(best));
        if let Some(prefix) = self.given.prefix() {
            json.raw(",\"prefix\":").text(prefix);
        }
        json.raw(",\"form\":").text(best.spelling.name()).raw(",\"time\":").time(best.time);
        match successor(best) {
            Some(Some(next)) => json.raw(",\"next\":").text(&next),
            Some(None) => json.raw(",\"next\":null"),
            None => json,
        };
        json.raw(",\"fields\":{").fields(best).close(b'}');
        if let Some(note) = &best.note {
            json.raw(",\"note\":").text(note);
        }

        if let Some(guess) = &self.guess {
            json.raw(",\"guess\":{\"certainty\":").text(guess.label());
            json.raw(",\"probability\":").probability(guess.probability);
            json.raw(",\"rivals\":").list(&guess.rivals).raw(",\"alike\":").list(&guess.alike);
            json.raw(",\"unknown\":").probability(guess.unknown).raw("},\"candidates\":[");
            for reading in self.readings {
                json.raw("{\"scheme\":\"").raw(reading.format.name());
                json.raw("\",\"form\":\"").raw(reading.spelling.name());
                json.raw("\",\"time\":").time(reading.time);
                // The reasons consist of fixed words and numbers, so they need no escaping.
                json.raw(",\"why\":\"").raw(&reading.why());
                json.raw("\",\"probability\":").probability(reading.probability).raw("},");
            }
            json.close(b']');
        }

        json.raw("}\n");
    }
}

/// Returns the id's scheme and integer value, if its format has a layout.
#[must_use]
pub fn word<'f>(reading: &Reading<'f>) -> Option<(&'f Scheme, u128)> {
    reading.format.scheme.as_ref().zip(reading.word)
}

/// Returns the id that follows this one in the same tick, or `Some(None)` if the tick is full.
/// Returns `None` if the scheme is not in the catalog or does not define a next id.
#[must_use]
pub fn successor(reading: &Reading<'_>) -> Option<Option<String>> {
    let (scheme, word) = word(reading)?;
    let known = idgen::catalog().iter().find(|known| known.scheme.name == scheme.name)?;
    // Most ids have no successor, and comparing schemes is slow, so that comes second.
    let next = known.successor(word)?;
    if known.scheme != *scheme {
        return None;
    }

    Some(next.map(|next| scheme.format(next).as_str().into()))
}

/// Appends JSON. It takes a fraction of the time of serde and `Display`.
struct Json<'a>(&'a mut Vec<u8>);

impl Json<'_> {
    fn raw(&mut self, text: &str) -> &mut Self {
        self.0.extend_from_slice(text.as_bytes());
        self
    }

    /// Ends an object or a list whose items end with commas.
    fn close(&mut self, bracket: u8) -> &mut Self {
        self.0.pop_if(|last| *last == b',');
        self.0.push(bracket);
        self
    }

    /// Appends a string. It must not contain control characters; no decoder returns any.
    fn text(&mut self, text: &str) -> &mut Self {
        if text.bytes().fold(false, |any, byte| any | (byte == b'"') | (byte == b'\\')) {
            return self.raw("\"").raw(&text.replace('\\', "\\\\").replace('"', "\\\"")).raw("\"");
        }
        self.raw("\"").raw(text).raw("\"")
    }

    fn list(&mut self, texts: &[&str]) -> &mut Self {
        self.raw("[");
        for text in texts {
            self.text(text).raw(",");
        }
        self.close(b']')
    }

    /// Appends the last `N` digits of a number.
    fn digits<const N: usize>(&mut self, mut number: u64) -> &mut Self {
        let mut digits = [0; N];
        for digit in digits.iter_mut().rev() {
            *digit = b'0' + (number % 10) as u8;
            number /= 10;
        }
        self.0.extend_from_slice(&digits);
        self
    }

    /// Appends a probability, rounded to three decimals.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it is in 0..=1")]
    fn probability(&mut self, probability: f64) -> &mut Self {
        let thousandths = (probability * 1_000.0 + 0.5) as u64;
        self.digits::<1>(thousandths / 1_000).raw(".").digits::<3>(thousandths);
        self.0.pop_if(|last| *last == b'0');
        self.0.pop_if(|last| *last == b'0');
        self
    }

    /// Appends a time as its `Display` does, or null.
    fn time(&mut self, time: Option<UnixTime>) -> &mut Self {
        let Some(time) = time else { return self.raw("null") };
        self.raw("\"");
        timestamp::append(time, self.0);
        self.raw("\"")
    }

    /// Appends the fields of an id by name, starting with the most significant.
    ///
    /// Programs rely on the keys `tick`, `node` and `sequence`. So if the layout splits or renames
    /// one of those fields, its usual key is added at the end.
    fn fields(&mut self, reading: &Reading<'_>) -> &mut Self {
        for (name, value) in &reading.fields {
            match value {
                Value::Number(number) => self.field(name, 0, *number),
                Value::Text(text) => self.text(name).raw(":").text(text).raw(","),
            };
        }

        let Some((scheme, word)) = word(reading) else { return self };
        let layout = &scheme.layout;
        let parts = layout.unpack(word);

        // The usual keys, with their widths and values. A width of 0 means that the key is not
        // added.
        let mut whole = [
            ("tick", layout.tick_bits(), parts.tick),
            ("node", layout.node_bits(), parts.node),
            ("sequence", layout.sequence_bits(), parts.sequence),
        ];
        for (field, value) in scheme.fields(word) {
            let name = field.name();
            let name = name.as_str();
            whole.iter_mut().filter(|(key, ..)| *key == name).for_each(|(_, bits, _)| *bits = 0);
            self.field(name, field.bits().into(), value);
        }
        for (name, bits, value) in whole.into_iter().filter(|(_, bits, _)| *bits > 0) {
            self.field(name, bits, value);
        }
        self
    }

    /// Appends a field. One that is too wide for a JavaScript number is written as a string.
    fn field(&mut self, name: &str, bits: u32, value: u64) -> &mut Self {
        let mut digits = itoa::Buffer::new();
        self.raw("\"").raw(name).raw("\":");
        match digits.format(value) {
            digits if bits <= f64::MANTISSA_DIGITS => self.raw(digits).raw(","),
            digits => self.text(digits).raw(","),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_written_as_its_display_writes_it() {
        for (day, out_of_four) in (-2..220_000_i128).zip((0..4).cycle()) {
            let within =
                day * 7_919 % 86_400 * 1_000_000_000 + [0, 1, 1_000, 1_000_000][out_of_four];
            let time = UnixTime::from_nanos(day * 86_400_000_000_000 + within);
            let mut out = Vec::new();
            Json(&mut out).time(Some(time));
            assert_eq!(String::from_utf8(out).unwrap(), format!("\"{time}\""));
        }
    }

    #[test]
    fn strings_and_probabilities_are_valid_json() {
        let mut out = Vec::new();
        Json(&mut out).text("a\"\\").probability(0.0).probability(0.9996).probability(0.0504);
        assert_eq!(out, br#""a\"\\"0.01.00.05"#);
    }
}
