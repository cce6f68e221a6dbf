//! Reads a scheme and settings from a TOML document, and collects all errors.

use std::fmt::Display;
use std::str::FromStr;
use std::time::Duration;

use idgen_core::catalog::Settings;
use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{Name, Scheme, Timebase, UnixTime};
use toml::{Table, Value};

use super::{EPOCH_EXAMPLE, Fault, parse_duration, parse_epoch};

type Faults = Vec<Fault>;

/// A key with an example of a correct line.
pub(super) type Key = (&'static str, &'static str);

const SECTIONS: &[Key] = &[
    ("scheme", SCHEME_EXAMPLE),
    ("generator", "[generator]\nnode = 7"),
    ("predecessor", "[predecessor]\nlike = \"snowflake\""),
];
const SCHEME_KEYS: &[Key] = &[
    ("name", "name = \"orders\""),
    ("like", "like = \"snowflake\""),
    ("layout", LAYOUT_EXAMPLE),
    ("fields", FIELDS_EXAMPLE),
    ("epoch", EPOCH_EXAMPLE),
    ("tick", "tick = \"1ms\""),
    ("text", "text = \"decimal\""),
];
const GENERATOR_KEYS: &[Key] = &[
    ("node", "node = 7"),
    ("block-bits", "block-bits = 5"),
    ("max-drift", "max-drift = \"10ms\""),
    ("max-wait", "max-wait = \"1s\""),
    ("spread", "spread = true"),
];
const FIELD_KEYS: &[Key] = &[
    ("name", FIELD_EXAMPLE),
    ("kind", FIELD_EXAMPLE),
    ("bits", FIELD_EXAMPLE),
    ("value", "{ name = \"mark\", value = 5, bits = 3 }"),
];
const SCHEME_EXAMPLE: &str = "[scheme]\nlike = \"snowflake\"";
const FIELD_EXAMPLE: &str = "{ name = \"worker\", kind = \"node\", bits = 5 }";
const LAYOUT_EXAMPLE: &str = "layout = \"41:5:5:12\"";
const FIELDS_EXAMPLE: &str = "fields = [{ name = \"tick\", bits = 41 }, \
     { name = \"worker\", kind = \"node\", bits = 10 }, { name = \"sequence\", bits = 12 }]";

pub(super) fn document(text: &str, faults: &mut Faults) -> Option<Table> {
    match text.parse::<Table>() {
        Ok(document) => Some(document),
        Err(error) => {
            // Displaying `error` would quote the line. The file may be the wrong one, with a secret.
            let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
            let start = before.rfind('\n').map_or(0, |end| end + 1);
            let line = before.matches('\n').count() + 1;
            let column = before[start..].chars().count() + 1;

            // Text that is copied from a web page often has such spaces, which look like ordinary ones.
            let after = text.get(before.len()..).unwrap_or_default();
            let is_special = |space: char| space.is_whitespace() && !space.is_ascii();
            let word = after.split([' ', '\t', '\n', '"', '\'', '#']).next().unwrap_or_default();
            let cause = match word.contains(is_special) || before.ends_with(is_special) {
                true => "a no-break space or another special space; replace it with a plain one",
                false => error.message(),
            };
            let message = format!("invalid TOML at line {line}, column {column}: {cause}");
            faults.push(Fault::new("", message, SCHEME_EXAMPLE));
            None
        }
    }
}

/// A partly read scheme. Parts with an error are `None`.
pub(super) struct Draft {
    pub(super) name: Name,
    pub(super) layout: Option<Layout>,
    pub(super) timebase: Option<Timebase>,
    /// Whether the scheme needs a timebase, or was given one.
    has_time: bool,
    pub(super) text: Form,
}

impl Draft {
    pub(super) fn finished(&self) -> Option<Scheme> {
        let Self { name, layout, timebase, has_time, text } = *self;
        let timebase = if has_time { Some(timebase?) } else { None };
        Some(Scheme { name, layout: layout?, timebase, text })
    }
}

/// Returns the built-in scheme that the document selects, if the document changes nothing about it.
/// That is the case if `[scheme]` has only the key `like`, as in `like = "snowflake"`.
pub(super) fn unchanged_scheme(document: &Table) -> Option<Scheme> {
    let table = document.get("scheme")?.as_table().filter(|table| table.len() == 1)?;
    crate::find(table.get("like")?.as_str()?).map(|entry| entry.scheme)
}

/// Reads the scheme that the table with this name describes.
pub(super) fn scheme(document: &Table, table: &str, faults: &mut Faults) -> Option<Draft> {
    let section = Section::open(document, table, faults);
    if section.table.is_none() {
        section.require(document.contains_key(table), "", "like = \"snowflake\"", faults);
        return None;
    }

    let like = section.text("like", "like = \"snowflake\"", faults, known_scheme);
    let name = section.text("name", "name = \"orders\"", faults, Name::from_str);
    let mut layout = layout(&section, faults);
    let mut epoch = section.text("epoch", EPOCH_EXAMPLE, faults, parse_epoch);
    let mut tick = section.text("tick", "tick = \"1ms\"", faults, parse_duration);
    let text = section.text("text", "text = \"decimal\"", faults, Form::from_str);

    // `like` supplies defaults only for absent keys. A key with an invalid value has already been
    // reported, and gets no default.
    let absent = |keys: &[&str]| keys.iter().all(|key| section.get(key).is_none());
    let base = like.and_then(|scheme| scheme.timebase);
    if absent(&["layout", "fields"]) {
        layout = like.map(|scheme| scheme.layout);
    }
    if absent(&["epoch"]) {
        epoch = base.map(|base| base.epoch());
    }
    if absent(&["tick"]) {
        tick = base.map(|base| base.tick());
    }
    section.require(layout.is_some(), "layout", LAYOUT_EXAMPLE, faults);

    // Ticks measure time, unless `like` names a scheme whose ticks count events, such as `lamport`.
    let counts_events =
        like.is_some_and(|like| like.timebase.is_none() && like.layout.tick_bits() > 0);
    let has_ticks = layout.is_none_or(|layout| layout.tick_bits() > 0);
    let has_time = (has_ticks && !counts_events) || !absent(&["epoch", "tick"]);
    if has_time {
        section.require(epoch.is_some(), "epoch", EPOCH_EXAMPLE, faults);
        section.require(tick.is_some(), "tick", "tick = \"1ms\"", faults);
    }

    Some(Draft {
        name: name.or_else(|| like.map(|scheme| scheme.name)).unwrap_or(Name::new("custom")),
        layout,
        timebase: epoch.zip(tick).and_then(|(epoch, tick)| timebase(&section, epoch, tick, faults)),
        has_time,
        text: text.or_else(|| like.map(|scheme| scheme.text)).unwrap_or(Form::Decimal),
    })
}

fn timebase(
    section: &Section<'_>,
    epoch: UnixTime,
    tick: Duration,
    faults: &mut Faults,
) -> Option<Timebase> {
    section.report(Timebase::try_new(epoch, tick), "tick", "tick = \"1ms\"", faults)
}

fn known_scheme(name: &str) -> Result<Scheme, String> {
    if let Some(entry) = crate::find(name) {
        return Ok(entry.scheme);
    }

    let known = crate::schemes::built_in().map(|entry| entry.scheme.name.as_str());
    let remedy = crate::schemes::missing_feature(name).unwrap_or_else(|| suggestion(name, known));
    Err(format!("'{name}' is not a known scheme; {remedy}"))
}

/// Reads the layout from the `layout` or `fields` key. Returns `None` if neither is set, or after
/// an error.
fn layout(section: &Section<'_>, faults: &mut Faults) -> Option<Layout> {
    let text = section.text("layout", LAYOUT_EXAMPLE, faults, Layout::from_str);
    let Some(value) = section.get("fields") else { return text };

    if section.get("layout").is_some() {
        let message = "both layout and fields are set; remove one of them";
        faults.push(Fault::new(&section.key("fields"), message, LAYOUT_EXAMPLE));
        return None;
    }
    let Some(items) = value.as_array() else {
        let message = format!("expected a list of fields, found {}", value.type_str());
        faults.push(Fault::new(&section.key("fields"), message, FIELDS_EXAMPLE));
        return None;
    };

    let before = faults.len();
    let fields: Vec<Field> = items
        .iter()
        .enumerate()
        .filter_map(|(i, item)| field(item, &section.key(&format!("fields[{i}]")), faults))
        .collect();
    if faults.len() > before {
        return None;
    }

    let text: Vec<String> = fields.iter().map(ToString::to_string).collect();
    let layout = text.join(":").parse::<Layout>();
    section.report(layout, "fields", FIELDS_EXAMPLE, faults)
}

/// Reads one field: `{ name = "worker", kind = "node", bits = 5 }`, or with `value = 7` for a
/// constant.
fn field(item: &Value, path: &str, faults: &mut Faults) -> Option<Field> {
    const EXAMPLE: &str = FIELD_EXAMPLE;
    let Some(table) = item.as_table() else {
        let message = format!("expected a table, found {}", item.type_str());
        faults.push(Fault::new(path, message, EXAMPLE));
        return None;
    };

    let before = faults.len();
    let section = Section { table: Some(table), path };
    section.unknown(FIELD_KEYS, &[], faults);
    let name = section.text("name", EXAMPLE, faults, Name::from_str);
    let bits = section.integer("bits", EXAMPLE, 1..=64, faults);
    let value = section.integer("value", EXAMPLE, 0..=u64::MAX, faults);
    let kind = section.text("kind", EXAMPLE, faults, Kind::from_str);
    section.require(name.is_some(), "name", EXAMPLE, faults);
    section.require(bits.is_some(), "bits", EXAMPLE, faults);

    let name = name?;
    let bits = u8::try_from(bits?).ok()?; // at most 64
    let kind = match value {
        Some(value) => Some(Kind::Version(value)),
        // A name such as `tick` implies its kind. Any other name needs the key.
        None => kind.or_else(|| name.as_str().parse().ok()),
    };
    section.require(kind.is_some(), "kind", EXAMPLE, faults);

    if faults.len() > before {
        return None;
    }
    Some(Field::new(kind?, bits).with_name(name))
}

pub(super) fn settings(document: &Table, faults: &mut Faults) -> Settings {
    let section = Section::open(document, "generator", faults);
    let mut settings = Settings::default();
    settings.node = section.integer("node", "node = 7", 0..=u64::MAX, faults);
    let block = section.integer("block-bits", "block-bits = 5", 0..=63, faults);
    settings.block_bits = block.and_then(|bits| u32::try_from(bits).ok()).unwrap_or(0);
    settings.max_drift = section.text("max-drift", "max-drift = \"10ms\"", faults, parse_duration);
    settings.max_wait = section.text("max-wait", "max-wait = \"1s\"", faults, parse_duration);

    match section.get("spread") {
        Some(Value::Boolean(spread)) => settings.spread = *spread,
        Some(other) => {
            let message = format!("expected true or false, found {}", other.type_str());
            faults.push(Fault::new("generator.spread", message, "spread = true"));
        }
        None => {}
    }
    settings
}

/// Reports unknown keys, which are usually misspelt or in the wrong table.
pub(super) fn unknown_keys(document: &Table, predecessor_keys: &[Key], faults: &mut Faults) {
    let old = [SCHEME_KEYS, predecessor_keys].concat();
    let tables = [("scheme", SCHEME_KEYS), ("generator", GENERATOR_KEYS), ("predecessor", &old)];
    Section { table: Some(document), path: "" }.unknown(SECTIONS, &tables, faults);
    for (path, known) in tables {
        // If the value is not a table, that has already been reported, so discard the error here.
        Section::open(document, path, &mut Vec::new()).unknown(known, &tables, faults);
    }
}

/// Returns the example of the key `wanted`, or else that of the first key.
fn example_for(wanted: &str, keys: &[Key]) -> &'static str {
    let key = keys.iter().find(|(key, _)| *key == wanted).or(keys.first());
    key.map_or("", |(_, example)| example)
}

/// Lists the known words. If one of them is similar, it comes first as a suggestion.
fn suggestion<'a>(word: &str, known: impl Iterator<Item = &'a str>) -> String {
    let known: Vec<_> = known.collect();
    match nearest(word, &known) {
        None => format!("choose one of {}", known.join(", ")),
        Some(near) => {
            let others: Vec<_> = known.into_iter().filter(|&other| other != near).collect();
            format!("did you mean {near}? the other choices are {}", others.join(", "))
        }
    }
}

/// Returns the known word that is most similar to `word`, or `None` if none is similar enough. Two
/// words are similar if they differ by a few letters, or if one contains the other.
fn nearest<'a>(word: &str, known: &[&'a str]) -> Option<&'a str> {
    let word = word.to_lowercase().replace('_', "-");
    let words = known.iter().map(|known| (similarity(&word, known), *known));
    let nearest = words.max_by(|one, other| one.0.total_cmp(&other.0));
    nearest.filter(|(similarity, _)| *similarity >= SIMILAR).map(|(_, known)| known)
}

fn similarity(word: &str, known: &str) -> f64 {
    let is_part = word.len() > 2 && (known.contains(word) || word.contains(known));
    strsim::jaro_winkler(word, known).max(if is_part { SIMILAR } else { 0.0 })
}

/// A word counts as a misspelling of another at this similarity or above, on a scale of 0 to 1.
const SIMILAR: f64 = 0.8;

/// A table of the document, with its name.
pub(super) struct Section<'a> {
    table: Option<&'a Table>,
    path: &'a str,
}

impl<'a> Section<'a> {
    pub(super) fn open(document: &'a Table, path: &'a str, faults: &mut Faults) -> Self {
        let value = document.get(path);
        let table = value.and_then(Value::as_table);
        if let (Some(value), None) = (value, table) {
            let message = format!("expected a table, found {}", value.type_str());
            faults.push(Fault::new(path, message, SCHEME_EXAMPLE));
        }
        Self { table, path }
    }

    pub(super) fn get(&self, key: &str) -> Option<&'a Value> {
        self.table?.get(key)
    }

    /// Returns the key prefixed with its table's name, such as `scheme.layout`.
    fn key(&self, key: &str) -> String {
        let dot = if self.path.is_empty() || key.is_empty() { "" } else { "." };
        format!("{}{dot}{key}", self.path)
    }

    /// Reads a string and parses it. A TOML date-time also counts as a string.
    pub(super) fn text<T, E: Display>(
        &self,
        key: &str,
        example: &'static str,
        faults: &mut Faults,
        parse: impl Fn(&str) -> Result<T, E>,
    ) -> Option<T> {
        let parsed = match self.get(key)? {
            Value::String(text) => parse(text).map_err(|error| error.to_string()),
            Value::Datetime(time) => parse(&time.to_string()).map_err(|error| error.to_string()),
            other => Err(format!("expected a string, found {}", other.type_str())),
        };
        self.report(parsed, key, example, faults)
    }

    fn integer(
        &self,
        key: &str,
        example: &'static str,
        range: std::ops::RangeInclusive<u64>,
        faults: &mut Faults,
    ) -> Option<u64> {
        let parsed = match self.get(key)? {
            Value::Integer(number) => u64::try_from(*number)
                .ok()
                .filter(|number| range.contains(number))
                .ok_or_else(|| {
                    let (min, max) = range.clone().into_inner();
                    format!("{number} is out of range; use a value from {min} to {max}")
                }),
            other => Err(format!("expected an integer, found {}", other.type_str())),
        };
        self.report(parsed, key, example, faults)
    }

    /// Returns the value, or else reports its error under this key. An empty key means the whole table.
    pub(super) fn report<T>(
        &self,
        result: Result<T, impl Display>,
        key: &str,
        example: &'static str,
        faults: &mut Faults,
    ) -> Option<T> {
        match result {
            Ok(value) => Some(value),
            Err(error) => {
                faults.push(Fault::new(&self.key(key), error, example));
                None
            }
        }
    }

    /// Reports a missing key, unless there is already an error for it.
    pub(super) fn require(
        &self,
        present: bool,
        key: &str,
        example: &'static str,
        faults: &mut Faults,
    ) {
        let path = self.key(key);
        let is_reported =
            |fault: &Fault| fault.path.starts_with(&path) || fault.path == self.key("like");
        let by_fields = key == "layout" && self.get("fields").is_some();
        if !present && !by_fields && !faults.iter().any(is_reported) {
            faults.push(Fault::new(&path, "required but missing", example));
        }
    }

    /// Reports unknown keys. If a key belongs in another of the `tables`, the error says so.
    fn unknown(&self, known: &[Key], tables: &[(&str, &[Key])], faults: &mut Faults) {
        for key in self.table.into_iter().flat_map(Table::keys) {
            if known.iter().any(|(known, _)| known == key) {
                continue;
            }

            let right_table =
                tables.iter().find(|(_, keys)| keys.iter().any(|(known, _)| known == key));
            let (message, example) = if let Some((table, keys)) = right_table {
                (format!("this key belongs in the [{table}] table"), example_for(key, keys))
            } else {
                let names: Vec<_> = known.iter().map(|(known, _)| *known).collect();
                let near = nearest(key, &names).unwrap_or_default();
                let message = suggestion(key, names.into_iter());
                (format!("unknown key; {message}"), example_for(near, known))
            };
            faults.push(Fault::new(&self.key(key), message, example));
        }
    }
}
