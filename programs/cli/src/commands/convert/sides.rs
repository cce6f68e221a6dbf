//! Resolves the FROM and TO arguments of `idgen convert`.

use clap::builder::PossibleValue;
use idgen::Scheme;
use idgen::text::Form;
use idgen::uuid::Carrier;
use idgen_guess::Codec;
use idgen_loops::convert::{Conversion, Side};

use crate::exit::Failure;
use crate::scheme::arguments::{Custom, codec_names, form, names};
use crate::scheme::choice::{CUSTOM, described, scheme};

/// The name for short UUIDs in either alphabet.
pub(super) const SHORT_UUID: &str = "shortuuid";

/// What a name stands for.
#[derive(Clone, Copy)]
enum Named<'a> {
    /// A scheme, or a codec that implies one.
    Ids(&'a str),
    /// The scheme of `--config` or `--layout`.
    Own(&'a Scheme),
    Form(Form),
    /// A codec that is only an encoding, and does not imply a scheme.
    Codec(&'static Codec),
}

pub(super) fn side_names() -> Vec<PossibleValue> {
    let mut values =
        names(|_| true, |format| format.scheme.is_some() || format.name() == SHORT_UUID);
    values.extend(codec_names(|_| true));
    let forms = Form::ALL.into_iter().filter(|form| *form != Form::Uuid);
    values.extend(forms.map(|form| PossibleValue::new(form.name()).help("a text form")));
    values.push(PossibleValue::new(CUSTOM.as_str()).help("the scheme of --config or --layout"));
    values
}

/// Returns the names for TO. The parser still accepts `shortuuid`, so that [`sides`] can explain
/// its two alphabets.
pub(super) fn target_names() -> Vec<PossibleValue> {
    let hide_short_uuid = |value: PossibleValue| {
        let is_short_uuid = value.get_name() == SHORT_UUID;
        if is_short_uuid { value.hide(true) } else { value }
    };
    side_names().into_iter().map(hide_short_uuid).collect()
}

/// Returns the scheme that `--config` or `--layout` defines. Fails unless FROM or TO refers to it.
pub(super) fn own_scheme(names: [&str; 2], custom: &Custom) -> Result<Option<Scheme>, Failure> {
    match (names.contains(&CUSTOM.as_str()), custom.has_scheme()) {
        (true, true) => described(None, custom),
        (true, false) => Err(usage("the scheme custom needs --config or --layout")),
        (false, true) => {
            let flag = if custom.config.is_some() { "--config" } else { "--layout" };
            Err(usage(&format!(
                "{flag} defines a custom scheme, but neither side of the conversion uses it"
            ))
            .tip("write custom as the source or the target scheme"))
        }
        _ if custom.sets_time() => Err(usage("a conversion never changes an id's timestamp")
            .tip(format!("omit {}", custom.time_flags()))),
        _ => Ok(None),
    }
}

/// Resolves both sides of a conversion. `to_form` is the value of `--form`.
pub(super) fn sides(
    from: &str,
    to: &str,
    to_form: Option<Form>,
    own: Option<Scheme>,
) -> Result<[Side; 2], Failure> {
    if to == SHORT_UUID {
        return Err(usage("short UUIDs have two alphabets, so shortuuid is ambiguous as a target")
            .tip("convert to base57 for Python's shortuuid, or to flickr58 for npm's short-uuid"));
    }

    let names = [from, to].map(|name| match (form(name), Codec::find(name), &own) {
        (.., Some(own)) if name == CUSTOM.as_str() => Named::Own(own),
        (Some(form), ..) if form != Form::Uuid => Named::Form(form),
        (_, Some(codec), _) if codec.is_form() => Named::Codec(codec),
        _ => Named::Ids(name),
    });

    // A side that is only an encoding takes its scheme from the other side.
    let common = match names {
        [Named::Own(own), _] | [_, Named::Own(own)] => plain(*own),
        [Named::Ids(name), _] | [_, Named::Ids(name)] => ids(name)?,
        [Named::Codec(codec), _] | [_, Named::Codec(codec)] => plain(codec.scheme),
        _ => {
            return Err(usage(&format!(
                "{from} and {to} are both encodings, so the width of the ids is unknown"
            ))
            .tip(format!(
                "name a scheme instead, as in `idgen convert {} uuid` or `idgen convert {} \
                 number`, and choose the output with --form",
                from, from
            )));
        }
    };

    let from = written(common, names[0])?;
    let to = written(common, names[1])?;
    let to = to_form.map_or(Ok(to), |form| written(to, Named::Form(form)))?;

    // A configuration file can change a built-in scheme's layout and keep its name.
    let [one, other] = [&from, &to].map(|side| (side.scheme.layout, side.scheme.timebase));
    if own.is_some() && from.scheme.name == to.scheme.name && one != other {
        let name = from.scheme.name;
        return Err(usage(&format!(
            "your scheme has a different layout or epoch than the built-in {name}, so its ids \
             cannot be converted"
        )));
    }

    let [from_tail, to_tail] =
        [&from, &to].map(|side| side.codec.is_some_and(|codec| codec.has_tail()));
    if from_tail != to_tail {
        return Err(usage("a KSUID has 160 bits, so it can be converted only to hex and back"));
    }
    Ok([from, to])
}

fn ids(name: &str) -> Result<Side, Failure> {
    match Codec::find(name) {
        Some(codec) => Ok(Side { codec: Some(*codec), ..plain(codec.scheme) }),
        None => scheme(name).map(plain),
    }
}

fn plain(scheme: Scheme) -> Side {
    Side { scheme, codec: None, swap: None }
}

/// Applies the scheme or encoding in `how` to `side`.
fn written(side: Side, how: Named<'_>) -> Result<Side, Failure> {
    match (how, side.codec) {
        (Named::Ids(name), _) => ids(name),
        (Named::Own(own), _) => Ok(plain(*own)),
        (Named::Form(Form::Hex), Some(codec)) if !codec.is_form() => {
            Ok(Side { codec: Some(codec.in_hex()), ..side })
        }
        (Named::Form(text), _) => Ok(plain(Scheme { text, ..side.scheme })),
        (Named::Codec(codec), _) => {
            let has = side.scheme.layout.width();
            let needs = codec.scheme.layout.width();
            let name = side.scheme.name;
            let codec_name = codec.name;
            if has != needs {
                return Err(usage(&format!(
                    "{codec_name} encodes {needs} bits, but {name} ids have {has}"
                )));
            }
            Ok(Side { codec: Some(*codec), ..side })
        }
    }
}

pub(super) fn conversion(
    from: &Scheme,
    to: &Scheme,
    namespace: Option<&str>,
) -> Result<Conversion, Failure> {
    let carrier = |narrow: &Scheme| Carrier::of(namespace.unwrap_or(narrow.name.as_str()));

    // The first matching arm wins, so the special conversions come before those that keep the bits.
    let conversion = match (from.name.as_str(), to.name.as_str()) {
        ("uuid-v1", "uuid-v6") => Conversion::V1ToV6,
        ("uuid-v6", "uuid-v1") => Conversion::V6ToV1,
        (_, "uuid-v8") if from.layout.width() == 64 => Conversion::Wrap(carrier(from)),
        ("uuid-v8", _) if to.layout.width() == 64 => Conversion::Unwrap(carrier(to)),
        (from, to) if from == to => Conversion::SameBits,
        ("uuid-v7", "ulid") | ("ulid", "uuid-v7") => Conversion::SameBits,
        ("uuid", _) | (_, "uuid") if from.layout.width() == to.layout.width() => {
            Conversion::SameBits
        }
        (from, to) => {
            return Err(Failure::usage(format!("{from} ids do not convert to {to} ids")).tip(
                "the possible conversions, in both directions, are uuid-v1 to uuid-v6, any 64-bit \
                 scheme to uuid-v8, and any 128-bit scheme to uuid",
            ));
        }
    };

    if namespace.is_some() && !matches!(conversion, Conversion::Wrap(_) | Conversion::Unwrap(_)) {
        return Err(Failure::Usage(
            "--namespace works only for conversions between uuid-v8 and a 64-bit scheme".into(),
        ));
    }
    Ok(conversion)
}

/// Explains why ids cannot be converted between two built-in schemes, or returns `None` if they can.
pub(crate) fn obstacle(from: &str, to: &str) -> Option<String> {
    if [from, to].contains(&CUSTOM.as_str()) {
        return None;
    }
    let converted = sides(from, to, None, None)
        .and_then(|[from, to]| conversion(&from.scheme, &to.scheme, None));
    converted.err()?.one_line()
}

pub(super) fn usage(message: &str) -> Failure {
    Failure::Usage(message.into())
}
