//! `idgen convert`: converts ids to another scheme or text form without loss.

use clap::builder::PossibleValue;
use clap::{Args, ValueEnum};
use idgen::input::excerpt;
use idgen::layout::WordError;
use idgen::text::Form;
use idgen::uuid::{AnyUuid, Carrier, CarrierError, UuidV1, UuidV6};
use idgen::{Id, Scheme, UnixTime};
use idgen_guess::{Format, Swap, Text};
use serde::Serialize;

use crate::arguments::{form, form_names, names};
use crate::choice::scheme;
use crate::exit::{Failure, note};
use crate::input::{self, Source};
use crate::plausible::swap_advice;

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen convert uuid-v1 uuid-v6 c232ab00-9414-11ec-b3c8-9f6bdeced846
  idgen convert snowflake uuid-v8 --namespace orders 1541815603606036480
  idgen generate discord -n 3 | idgen convert discord uuid-v8 | idgen convert uuid-v8 discord
  idgen convert uuid hex 018f94d4-3fb2-7123-8123-4567890abcde
  idgen convert ulid uuid --upper --braces 01ARZ3NDEKTSV4RRFFQ69G5FAV
  idgen convert hex uuid --from-bytes mysql 11ECFB5702D6C9809AB60242C0A80A0B

Every 128-bit id converts to uuid and back with the same bits. If FROM or TO is a text form, only \
the way the id is written changes.

UUIDs of versions 1 and 6 have the same fields in a different order. A UUID of version 8 can hold \
any 64-bit id, together with a 58-bit tag of its namespace. Converting it back checks the tag. The \
converted ids sort like the originals.

Exit codes:
  0  success
  1  data: a bad id, or a tag of another namespace
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    /// Scheme or text form to convert from
    #[arg(value_parser = schemes_and_forms())]
    pub(crate) from: String,
    /// Scheme or text form to convert to
    #[arg(value_parser = schemes_and_forms())]
    pub(crate) to: String,
    /// Ids to convert; without any, reads them from standard input
    #[arg(allow_negative_numbers = true)]
    pub(crate) ids: Vec<String>,
    /// For uuid-v8: the namespace of the 64-bit ids, such as their table's name [default: the name
    /// of their scheme]
    #[arg(long, value_name = "TEXT")]
    pub(crate) namespace: Option<String>,
    /// Text form of the converted ids; native is the scheme's own form
    #[arg(long, value_name = "FORM", default_value = "native", value_parser = form_names())]
    pub(crate) form: String,
    /// Print hex digits and UUIDs in upper case
    #[arg(long)]
    pub(crate) upper: bool,
    /// Print the converted ids in braces, as Windows does
    #[arg(long)]
    pub(crate) braces: bool,
    /// Read the given ids with their bytes in this order
    #[arg(long, value_name = "ORDER")]
    pub(crate) from_bytes: Option<ByteOrder>,
    /// Print the converted ids with their bytes in this order
    #[arg(long, value_name = "ORDER")]
    pub(crate) to_bytes: Option<ByteOrder>,
    #[command(flatten)]
    pub(crate) source: Source,
    /// Print one JSON object per line: both schemes and both ids
    #[arg(long)]
    pub(crate) json: bool,
}

/// An order in which programs store the bytes of a UUID.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum ByteOrder {
    /// SQL Server and .NET: the bytes in each of the first three groups are reversed
    Microsoft,
    /// UUID_TO_BIN(id, 1): the third group first
    Mysql,
}

impl ByteOrder {
    fn swap(self) -> Swap {
        match self {
            Self::Microsoft => Swap::Microsoft,
            Self::Mysql => Swap::Mysql,
        }
    }
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let [from, to] = schemes(arguments)?;
    let conversion = Conversion::between(&from, &to, arguments.namespace.as_deref())?;
    let convert = |given: u128| -> Result<u128, Fault> {
        let word = arguments.from_bytes.map_or(given, |order| order.swap().undo(given));
        from.layout.check(word)?;
        let converted = conversion.apply(word)?;
        to.layout.check(converted)?;
        Ok(arguments.to_bytes.map_or(converted, |order| order.swap().apply(converted)))
    };
    // With `--from-bytes`, the version bits of a given UUID are not in their usual place. So parse
    // it as a UUID of any version. `convert` checks the version after it has undone the swap.
    let layout = arguments.from_bytes.map_or(from.layout, |_| Scheme::of::<AnyUuid>().layout);
    let stored = Scheme { layout, ..from };
    let answer = |id: &input::Id| {
        let word = convert(read(&stored, id, arguments.from == "decimal")?);
        let word = word.map_err(|error| format!("'{}': {error}", excerpt(&id.text)))?;
        let mut converted = to.format(word).to_string();
        if arguments.upper {
            converted.make_ascii_uppercase();
        }
        if arguments.braces {
            converted = format!("{{{converted}}}");
        }
        if !arguments.json {
            return Ok(converted + "\n");
        }
        let (from, to) = (from.name.as_str(), to.name.as_str());
        Ok(input::json_line(&Record { from, id: &id.text, to, converted: &converted }))
    };
    // The user may have forgotten `--from-bytes`. A scheme such as `uuid-v7` then reports a wrong
    // version, but the scheme `uuid` accepts any bits. So for `uuid`, remember the first ids, and
    // warn at the end if their bytes look swapped.
    let may_be_swapped = from.name.as_str() == "uuid" && arguments.from_bytes.is_none();
    let mut first = Vec::new();
    let done = input::each_id(&arguments.ids, &arguments.source, |id| {
        if may_be_swapped && first.len() < 100 {
            first.push(id.text.clone());
        }
        answer(id)
    });
    let first: Vec<_> = first.iter().map(|id| id.as_str().into()).collect();
    if let Some(advice) = swap_advice(&first) {
        note(&advice);
    }
    done
}

fn schemes_and_forms() -> Vec<PossibleValue> {
    let mut values = names(|_| true, |format| format.scheme.is_some());
    let forms = Form::ALL.into_iter().filter(|form| *form != Form::Uuid);
    values.extend(forms.map(|form| PossibleValue::new(form.name()).help("a text form")));
    values
}

/// The schemes to convert from and to, each with the text form to use.
fn schemes(arguments: &Arguments) -> Result<[Scheme; 2], Failure> {
    let usage = |message: &str| Err(Failure::Usage(message.into()));
    let as_form = |name: &str| form(name).filter(|form| *form != Form::Uuid);
    let (from, to) = (&arguments.from, &arguments.to);
    let [from, mut to] = match (as_form(from), as_form(to)) {
        (None, None) => [scheme(from)?, scheme(to)?],
        (None, Some(text)) => [scheme(from)?, Scheme { text, ..scheme(from)? }],
        (Some(text), None) => [Scheme { text, ..scheme(to)? }, scheme(to)?],
        (Some(_), Some(_)) => {
            return usage("name a scheme on one side, such as uuid or number, and add --form");
        }
    };
    to.text = form(&arguments.form).unwrap_or(to.text);
    if arguments.upper && matches!(to.text, Form::Base58 | Form::Base62) {
        return usage("--upper would change the value of base58 and base62 ids; leave it out");
    }
    let orders = [(arguments.from_bytes, &from), (arguments.to_bytes, &to)];
    if orders.iter().any(|(order, scheme)| order.is_some() && scheme.layout.width() != 128) {
        return usage("--from-bytes and --to-bytes work only with 128-bit ids");
    }
    Ok([from, to])
}

/// Parses an id in the scheme's text form. For a 128-bit id, it also tries the UUID form and hex,
/// because those cannot be mistaken for another form. It tries no other forms.
fn read(scheme: &Scheme, id: &input::Id, is_explicitly_decimal: bool) -> Result<u128, String> {
    let (name, form) = (scheme.name.as_str(), id.form.unwrap_or(scheme.text));
    let is_other = |recorded: &&str| *recorded != name && idgen_guess::find(recorded).is_some();
    if let Some(recorded) = id.scheme.as_deref().filter(is_other)
        && !matches!(name, "uuid" | "number")
    {
        return Err(format!("the record's scheme is {recorded}, not {name}; use that as FROM"));
    }
    scheme.parse_as(&id.text, form).or_else(|error| {
        let shown = excerpt(&id.text);
        if form == Form::Decimal
            && !is_explicitly_decimal
            && Form::Hex.decode::<u64>(&id.text).is_ok()
        {
            return Err(format!("'{shown}' may be hex; use hex or decimal as FROM"));
        }
        let (format, forms) = (Format::of(*scheme), [form, Form::Uuid, Form::Hex]);
        let forms = if scheme.layout.width() == 128 { &forms[..] } else { &forms[..1] };
        let text = |form| Text { id: &id.text, form };
        let read =
            |form: &Form| idgen_guess::read(&format, text(Some(*form)), UnixTime::EPOCH)?.word;
        forms.iter().find_map(read).ok_or_else(|| {
            let advice = swap_advice(&[text(None)]).map(|it| format!("; {it}")).unwrap_or_default();
            format!("'{shown}' is not a valid {name} id: {error}{advice}")
        })
    })
}

/// A conversion as a JSON object.
#[derive(Serialize)]
struct Record<'a> {
    from: &'a str,
    id: &'a str,
    to: &'a str,
    converted: &'a str,
}

enum Conversion {
    SameBits,
    V1ToV6,
    V6ToV1,
    Wrap(Carrier),
    Unwrap(Carrier),
}

impl Conversion {
    fn between(from: &Scheme, to: &Scheme, namespace: Option<&str>) -> Result<Self, Failure> {
        let carrier = |narrow: &Scheme| Carrier::of(namespace.unwrap_or(narrow.name.as_str()));
        let conversion = match (from.name.as_str(), to.name.as_str()) {
            ("uuid-v1", "uuid-v6") => Self::V1ToV6,
            ("uuid-v6", "uuid-v1") => Self::V6ToV1,
            (_, "uuid-v8") if from.layout.width() == 64 => Self::Wrap(carrier(from)),
            ("uuid-v8", _) if to.layout.width() == 64 => Self::Unwrap(carrier(to)),
            (from, to) if from == to => Self::SameBits,
            ("uuid-v7", "ulid") | ("ulid", "uuid-v7") => Self::SameBits,
            ("uuid", _) | (_, "uuid") if from.layout.width() == to.layout.width() => Self::SameBits,
            (from, to) => {
                return Err(Failure::Usage(format!(
                    "{from} ids do not convert to {to} ids; uuid-v1 converts to uuid-v6 and back, \
                     every 64-bit scheme to uuid-v8 and back, and every 128-bit scheme to uuid \
                     and back"
                )));
            }
        };
        if namespace.is_some() && !matches!(conversion, Self::Wrap(_) | Self::Unwrap(_)) {
            return Err(Failure::Usage("--namespace works only with uuid-v8".into()));
        }
        Ok(conversion)
    }

    fn apply(&self, word: u128) -> Result<u128, Fault> {
        Ok(match self {
            Self::SameBits => word,
            Self::V1ToV6 => UuidV6::from_v1(Id::<UuidV1>::from_word(word)?).word(),
            Self::V6ToV1 => UuidV1::from_v6(Id::<UuidV6>::from_word(word)?).word(),
            Self::Wrap(carrier) => {
                let narrow = u64::try_from(word).map_err(|_| Fault::Wide)?;
                carrier.wrap(narrow).word()
            }
            Self::Unwrap(carrier) => carrier.unwrap(Id::from_word(word)?)?.into(),
        })
    }
}

/// Why an id cannot be converted.
#[derive(Debug, thiserror::Error)]
enum Fault {
    #[error(transparent)]
    Word(#[from] WordError),
    #[error(transparent)]
    Carrier(#[from] CarrierError),
    #[error("it has more than 64 bits")]
    Wide,
}
