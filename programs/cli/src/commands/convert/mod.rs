//! `idgen convert`: converts ids to another scheme or text form without loss.

mod sides;

pub(crate) use sides::obstacle;

use std::cell::{Cell, RefCell};
use std::error::Error;

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use idgen::Scheme;
use idgen::clock::{Clock, SystemClock};
use idgen::input::excerpt;
use idgen::text::Form;
use idgen::uuid::AnyUuid;
use idgen_guess::{Codec, Guesser, Swap, is_usual_uuid};
use idgen_loops::Quick;
use idgen_loops::convert::{Conversion, Converter, Side};
use idgen_loops::doubts::Doubts;
use serde::Serialize;

use self::sides::{SHORT_UUID, conversion, own_scheme, side_names, sides, target_names, usage};
use crate::exit::Failure;
use crate::input::plausible::swap_advice;
use crate::input::rows::{NewColumn, Rows};
use crate::input::spelling::{Unread, word_of};
use crate::input::{self, Id, InputFlags};
use crate::scheme::arguments::{Custom, SchemeNames, form, form_names};

/// The number of ids at the start of the input that are examined to tell their alphabet.
const FIRST_IDS: usize = 100;

/// Only this many errors get a guess at their cause. Guessing is slow, and few errors are printed.
const EXPLAINED_ERRORS: u32 = 100;

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen convert uuid-v1 uuid-v6 c232ab00-9414-11ec-b3c8-9f6bdeced846
  idgen convert snowflake uuid-v8 --namespace orders 1541815603606036480
  idgen generate discord -n 3 | idgen convert discord uuid-v8 | idgen convert uuid-v8 discord
  idgen convert uuid hex 018f94d4-3fb2-7123-8123-4567890abcde
  idgen convert ulid uuid --upper --braces 01ARZ3NDEKTSV4RRFFQ69G5FAV
  idgen convert base64url uuid QGfDWE7iR_ialOPoq3Nzjw
  idgen convert instagram shortcode 3093067492212155469
  idgen convert hex uuid --from-bytes mysql 11ECFB5702D6C9809AB60242C0A80A0B

Every 128-bit id converts to uuid and back with the same bits. If FROM or TO is an encoding, only \
the representation changes. To use the scheme from --config or --layout, pass custom.

UUIDv1 and UUIDv6 have the same fields in a different order. A UUIDv8 can hold \
any 64-bit id, together with a 58-bit tag of its namespace. Converting it back checks the tag. The \
converted ids sort like the originals.

Exit codes:
  0  success
  1  data: a bad id, or a tag from another namespace
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    /// Scheme or encoding to convert from
    #[arg(value_parser = SchemeNames(side_names))]
    pub(crate) from: String,
    /// Scheme or encoding to convert to
    #[arg(value_parser = SchemeNames(target_names))]
    pub(crate) to: String,
    /// Ids or files to convert; defaults to standard input
    #[arg(allow_negative_numbers = true)]
    pub(crate) ids: Vec<String>,
    /// For uuid-v8: the namespace of the 64-bit ids, such as their table's name [default: the name
    /// of their scheme]
    #[arg(long, value_name = "TEXT")]
    pub(crate) namespace: Option<String>,
    /// Text form of the converted ids; native is the scheme's default
    #[arg(long, value_name = "FORM", default_value = "native", value_parser = form_names())]
    pub(crate) form: String,
    /// Print hex digits and UUIDs in upper case
    #[arg(long)]
    pub(crate) upper: bool,
    /// Print the converted ids in braces, as Windows does
    #[arg(long)]
    pub(crate) braces: bool,
    /// Read the given ids with their bytes in this order
    #[arg(long, value_name = "ORDER", value_parser = byte_orders())]
    pub(crate) from_bytes: Option<Swap>,
    /// Print the converted ids with their bytes in this order
    #[arg(long, value_name = "ORDER", value_parser = byte_orders())]
    pub(crate) to_bytes: Option<Swap>,
    #[command(flatten)]
    pub(crate) custom: Custom,
    #[command(flatten)]
    pub(crate) source: InputFlags,
    #[command(flatten)]
    pub(crate) new_column: NewColumn,
    /// Declare that the ids are intact and written as FROM says, even if they look rounded or swapped
    #[arg(long)]
    pub(crate) exact: bool,
    /// Print one JSON object per line: both schemes, both ids, and the input line
    #[arg(long)]
    pub(crate) json: bool,
}

fn byte_orders() -> impl TypedValueParser<Value = Swap> {
    let names = Swap::ALL.map(|swap| PossibleValue::new(swap.name()).help(swap.explanation()));
    PossibleValuesParser::new(names)
        .try_map(|name| Swap::ALL.into_iter().find(|swap| swap.name() == name).ok_or("unknown"))
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    // Short UUIDs have two alphabets. Prepare a converter for each, and let the first ids decide.
    let names = match &*arguments.from {
        SHORT_UUID => Codec::of_short_uuids(&[]).map(|(codec, _)| codec.name).into(),
        name => vec![name],
    };
    let own = own_scheme([&arguments.from, &arguments.to], &arguments.custom)?;
    let all =
        names.iter().map(|from| converter(arguments, from, own)).collect::<Result<Vec<_>, _>>()?;
    let chosen = Chosen(Cell::new(if let [only] = &*all { Some(only) } else { None }));
    let quick: &dyn Quick = if all.len() == 1 { &all[0] } else { &chosen };
    let quick = (!arguments.json).then_some(quick);

    let first = RefCell::new(Vec::new());
    let check = |ids: &[&Id]| {
        let mut first = first.borrow_mut();
        let new = &ids[..ids.len().min(FIRST_IDS - first.len())];
        first.extend(new.iter().map(|id| id.text.clone()));
        if arguments.exact || new.is_empty() {
            return Ok(());
        }
        check_alphabet(&all[0].from, &texts(&first))
    };

    let output = arguments.new_column.output(arguments.json, !arguments.ids.is_empty())?;
    let rows = Rows {
        output,
        scheme: all[0].from.codec.is_none().then_some(all[0].from.scheme),
        check: Some(&check),
        doubts: Some(&|has_ended| chosen.0.get()?.doubts.find(has_ended)),
        quick,
        advice: "check the source scheme, and the column or key that you selected",
        ..Rows::default()
    };
    let source =
        arguments.source.with_byte_order(arguments.exact || arguments.from_bytes.is_some());
    let hints = Hints(Cell::new(EXPLAINED_ERRORS));
    rows.each_id(&arguments.ids, &source, |ids| {
        if chosen.0.get().is_none() {
            let [(best, best_count), (_, other_count)] =
                Codec::of_short_uuids(&texts(&first.borrow()));
            let is_best = |converter: &&Converter| {
                converter.from.codec.is_some_and(|codec| codec.name == best.name)
            };

            // On a tie, choose nothing yet. The ids of this batch then get an error.
            if best_count > other_count {
                chosen.0.set(all.iter().find(is_best));
            }
        }
        ids.iter().map(|id| answer(arguments, chosen.0.get(), id, &hints)).collect()
    })
}

fn texts(ids: &[String]) -> Vec<&str> {
    ids.iter().map(String::as_str).collect()
}

/// The converter to use. For short UUIDs, it is `None` until the first ids have revealed their
/// alphabet.
struct Chosen<'a>(Cell<Option<&'a Converter>>);

impl Quick for Chosen<'_> {
    fn answer(&self, text: &str, form: Option<Form>, out: &mut Vec<u8>) -> bool {
        self.0.get().is_some_and(|converter| converter.answer(text, form, out))
    }
}

fn converter(arguments: &Arguments, from: &str, own: Option<Scheme>) -> Result<Converter, Failure> {
    let [mut from, mut to] = sides(from, &arguments.to, form(&arguments.form), own)?;
    let has_cases = matches!(to.scheme.text, Form::Base58 | Form::Base62);
    if arguments.upper && to.codec.map_or(has_cases, |codec| codec.has_cases()) {
        return Err(usage(
            "--upper would change the value of these ids, because their encoding is case-sensitive",
        )
        .tip("omit --upper"));
    }

    for (flag, order, side) in [
        ("--from-bytes", arguments.from_bytes, &mut from),
        ("--to-bytes", arguments.to_bytes, &mut to),
    ] {
        let is_other = side.codec.is_some_and(|codec| !codec.is_form());
        if order.is_some() && (side.scheme.layout.width() != 128 || is_other) {
            return Err(usage(&format!("{flag} works only with 128-bit ids")));
        }
        side.swap = order;
    }

    let conversion = conversion(&from.scheme, &to.scheme, arguments.namespace.as_deref())?;
    let doubts = doubts(arguments, &from);
    Ok(Converter { from, to, conversion, upper: arguments.upper, braces: arguments.braces, doubts })
}

/// Chooses what may be wrong with ids that convert without an error.
fn doubts(arguments: &Arguments, from: &Side) -> Doubts {
    let mut doubts = Doubts::default();
    if arguments.exact {
        return doubts;
    }
    if from.codec.is_none() {
        doubts = doubts.about_rounding(from.scheme.layout);
    }

    // These two schemes accept any bits. If FROM is only an encoding, its scheme is that of TO.
    let may_be_uuid = match from.scheme.name.as_str() {
        "uuid" => true,
        "ulid" => arguments.from != "ulid",
        _ => false,
    };
    match from.swap {
        _ if !may_be_uuid => doubts,
        Some(order) => doubts.about_given_order(order, SystemClock.wall()),
        None => doubts.about_byte_order(SystemClock.wall()),
    }
}

fn answer(
    arguments: &Arguments,
    converter: Option<&Converter>,
    id: &Id,
    hints: &Hints,
) -> Result<String, String> {
    let converter = converter.ok_or_else(|| {
        let shown = excerpt(&id.text);
        format!(
            "cannot tell which alphabet '{shown}' uses; instead of shortuuid, convert from base57 \
             (Python) or flickr58 (npm)"
        )
    })?;

    let (word, tail) = read(&converter.from, id, arguments.from == "decimal", hints)?;
    let mut out = Vec::new();
    let done = converter.append(word, tail, &mut out);
    done.map_err(|error| conversion_error(converter, word, id, &*error))?;
    let converted = String::from_utf8_lossy(&out);

    if !arguments.json {
        return Ok(converted.into_owned() + "\n");
    }
    let [from, to] = [&converter.from, &converter.to].map(|side| side.scheme.name.as_str());
    Ok(input::json_line(&Record { from, id: &id.text, to, converted: &converted }))
}

/// Explains why an id that was read cannot be converted.
fn conversion_error(converter: &Converter, word: u128, id: &Id, error: &dyn Error) -> String {
    let Converter { from, to, conversion, .. } = converter;
    let shown = excerpt(&id.text);
    let lacks_version = matches!(conversion, Conversion::SameBits)
        && from.swap.is_none()
        && to.scheme.layout.check(word).is_err();

    match to.scheme.name.as_str().strip_prefix("uuid-v") {
        Some(version) if lacks_version => {
            let from = from.scheme.name;
            format!(
                "'{shown}' does not have the version bits of a UUIDv{version}; to write the same \
                 bits as a UUID, run `idgen convert {from} uuid`"
            )
        }
        _ => format!("'{shown}' cannot be converted: {error}"),
    }
}

/// Fails if the first ids seem to have another alphabet than FROM says. The scheme `uuid` accepts any
/// bits, so it would convert them without an error.
fn check_alphabet(from: &Side, ids: &[&str]) -> Result<(), Failure> {
    if from.scheme.text == Form::Base58 && from.scheme.name.as_str().starts_with("uuid") {
        let [(other, count), _] = Codec::of_short_uuids(ids);
        let own = ids.iter().filter(|id| Form::Base58.decode(id).is_ok_and(is_usual_uuid));
        if 2 * count > ids.len() && count >= own.count() {
            let Codec { name, about, .. } = other;
            let problem =
                format!("base58 means Bitcoin's alphabet, but these ids look like {about}");
            let tip = format!("convert from {name}; only if the alphabet is right, pass --exact");
            return Err(Failure::data(problem).tip(tip));
        }
    }
    Ok(())
}

/// Parses an id in the source's notation. Returns its word, and the tail that only a KSUID has.
fn read(
    side: &Side,
    id: &Id,
    is_explicitly_decimal: bool,
    hints: &Hints,
) -> Result<(u128, u32), String> {
    // With `--from-bytes`, the version bits of a given UUID are not in their usual place. So parse
    // it as a UUID of any version. The converter checks the version after it has undone the swap.
    let layout = side.swap.map_or(side.scheme.layout, |_| Scheme::of::<AnyUuid>().layout);
    let scheme = Scheme { layout, ..side.scheme };
    let name = scheme.name.as_str();

    let is_other = |recorded: &&str| *recorded != name && idgen_guess::find(recorded).is_some();
    if let Some(recorded) = id.scheme.as_deref().filter(is_other)
        && !matches!(name, "uuid" | "number")
    {
        return Err(format!(
            "the record's scheme is {recorded}, not {name}; convert from {recorded} instead"
        ));
    }

    let shown = || excerpt(&id.text);
    if let Some(codec) = &side.codec {
        let refusal = || {
            let hint = hints.next(|| other_codec(id));
            format!("'{}' is not a valid {} id{hint}", shown(), codec.name)
        };
        return codec.parse(&id.text).ok_or_else(refusal);
    }

    let word = word_of(id, &scheme, is_explicitly_decimal).map_err(|why| match why {
        Unread::MayBeHex => {
            format!("'{}' may be hex or decimal; pass hex or decimal as the source scheme", shown())
        }
        Unread::Invalid(error) => {
            let advice = hints.next(|| match swap_advice(&[id.text.as_str().into()]) {
                Some(advice) => format!("; {advice}"),
                None => other_codec(id),
            });
            format!("'{}' is not a valid {name} id: {error}{advice}", shown())
        }
    })?;
    Ok((word, 0))
}

/// The number of errors that may still get a hint.
struct Hints(Cell<u32>);

impl Hints {
    /// Returns the hint for the next error, or an empty string if too many have had one.
    fn next(&self, hint: impl FnOnce() -> String) -> String {
        let Some(left) = self.0.get().checked_sub(1) else { return String::new() };
        self.0.set(left);
        hint()
    }
}

/// Returns a hint to append to an error, if another source encoding would accept this id.
fn other_codec(id: &Id) -> String {
    let ranked = Guesser::at(SystemClock.wall()).rank(id.text.as_str().into());
    let name = ranked.first().map(|best| best.format.name());
    let name = name.filter(|&name| name == SHORT_UUID || Codec::find(name).is_some());
    name.map(|name| format!("; it may be {name}, so try converting from that")).unwrap_or_default()
}

/// A conversion as a JSON object.
#[derive(Serialize)]
struct Record<'a> {
    from: &'a str,
    id: &'a str,
    to: &'a str,
    converted: &'a str,
}
