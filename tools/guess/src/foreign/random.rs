//! Decoders of ids without a time. Only length, alphabet and a few constant bits identify them.

use idgen_core::Scheme;
use idgen_core::text::Form;
use idgen_uuid::{UuidV1, UuidV6, UuidV7};

use crate::codec::{BASE57, BASE64URL, Codec, FLICKR58, SPOTIFY, YOUTUBE};
use crate::decoded::Decoded;
use crate::radix::{BASE36, BASE62, BASE64_URL, entropy};
use crate::uuid::{uuid_kind, version};

pub(super) fn nano_id(text: &str) -> Option<Decoded> {
    BASE64_URL.spells(text).then(|| characters(text, 64).unusual_if(text.len() != 21))
}

pub(super) fn cuid2(text: &str) -> Option<Decoded> {
    let fits = text.starts_with(|first: char| first.is_ascii_lowercase())
        && (2..=32).contains(&text.len())
        && BASE36.spells(text);
    fits.then(|| characters(text, 36).unusual_if(text.len() != 24))
}

fn characters(text: &str, base: usize) -> Decoded {
    Decoded::costing(entropy(base, text.len())).text("random", text)
}

pub(super) fn youtube(text: &str) -> Option<Decoded> {
    let (word, _) = YOUTUBE.parse(text)?;
    Some(Decoded::costing(64.0).text("hex", &format!("{word:016x}")))
}

/// Decodes a Spotify id, alone or in a URI such as `spotify:track:5sWHDYs0csV6RS48xBl0tH`.
pub(super) fn spotify(text: &str) -> Option<Decoded> {
    let uri = text.strip_prefix("spotify:").and_then(|rest| rest.split_once(':'));
    let (word, _) = SPOTIFY.parse(uri.map_or(text, |(_, id)| id))?;
    // Spotify's track ids encode version 4 UUIDs. If the decoded number has that version, the text
    // is more likely to be a Spotify id, so it gets a lower cost.
    let cost = if version(word) == Some(4) { 122.5 } else { 130.0 };
    let decoded = Decoded::costing(cost).text("hex", &Form::Hex.encode(word));
    Some(match uri {
        Some((object, _)) => decoded.text("object", object),
        None => decoded,
    })
}

/// Decodes a ShortUUID. The libraries for Python and JavaScript have different alphabets, so this
/// tries both. It prefers the alphabet that yields a UUID of a common version.
pub(super) fn short_uuid(text: &str) -> Option<Decoded> {
    let read = |(codec, base): (&Codec, u64)| Some((codec.parse(text)?.0, base));
    let mut words: Vec<_> = [(&BASE57, 57), (&FLICKR58, 58)].into_iter().filter_map(read).collect();
    words.sort_by_key(|&(word, _)| cost(word));
    let &(word, base) = words.first()?;

    let decoded = written_uuid(word).number("base", base);
    Some(match words.get(1).filter(|(other, _)| cost(*other) == cost(word)) {
        Some(&(other, base)) => {
            decoded.note(&format!("base {base} fits as well: {}", Form::Uuid.encode(other)))
        }
        None => decoded,
    })
}

pub(super) fn base64_uuid(text: &str) -> Option<Decoded> {
    BASE64URL.parse(text).map(|(word, _)| written_uuid(word))
}

/// A UUID in another notation, with its time if its version has one.
fn written_uuid(word: u128) -> Decoded {
    let decoded = Decoded::costing(cost(word).into())
        .text("uuid", &Form::Uuid.encode(word))
        .text("kind", uuid_kind(word));
    let timed = [Scheme::of::<UuidV1>(), Scheme::of::<UuidV6>(), Scheme::of::<UuidV7>()];
    let scheme = timed.iter().find(|scheme| scheme.layout.check(word).is_ok());
    match scheme.and_then(|scheme| scheme.time(word)) {
        Some(time) => decoded.text("made", &time.to_string()),
        None => decoded,
    }
}

/// How improbable the word is as a UUID, in bits.
fn cost(word: u128) -> u8 {
    match version(word) {
        Some(4) => 123,
        Some(1 | 5 | 7) => 128,
        _ => 135,
    }
}

pub(super) fn stripe(text: &str) -> Option<Decoded> {
    let (prefix, random) = text.rsplit_once('_')?;
    let is_prefix =
        (2..=16).contains(&prefix.len()) && prefix.bytes().all(|c| matches!(c, b'a'..=b'z' | b'_'));
    if !is_prefix || random.len() < 14 || !BASE62.spells(random) {
        return None;
    }

    let object = stripe_object(prefix.trim_end_matches("_test").trim_end_matches("_live"));
    let prefix_cost = if object.is_some() { 6.0 } else { 8.0 + entropy(26, prefix.len()) };
    // The random part usually has at most 24 characters. It is longer in Stripe's session ids and
    // API keys, so do not mark an id as unusual if it has one of Stripe's known prefixes.
    let is_typical = random.len() <= 24 && !BASE36.spells(random);
    let decoded =
        Decoded::costing(prefix_cost + entropy(62, random.len())).text("prefix", prefix).text(
            "object",
            object.unwrap_or(
                "unknown; other services use this style too, and so does `idgen public`",
            ),
        );
    Some(decoded.text("random", random).unusual_if(object.is_none() && !is_typical))
}

fn stripe_object(prefix: &str) -> Option<&'static str> {
    Some(match prefix {
        "acct" => "an account",
        "ba" => "a bank account",
        "card" => "a card",
        "ch" => "a charge",
        "cn" => "a credit note",
        "cs" => "a checkout session",
        "cus" => "a customer",
        "dp" => "a dispute",
        "evt" => "an event",
        "fee" => "an application fee",
        "file" => "a file",
        "ii" => "an invoice item",
        "il" => "an invoice line",
        "in" => "an invoice",
        "pi" => "a payment intent",
        "pk" => "a publishable key",
        "pm" => "a payment method",
        "po" => "a payout",
        "price" => "a price",
        "prod" => "a product",
        "re" => "a refund",
        "req" => "a request",
        "rk" | "sk" | "whsec" => "a secret key; do not share it",
        "seti" => "a setup intent",
        "si" => "a subscription item",
        "src" => "a source",
        "sub" => "a subscription",
        "tok" => "a token",
        "tr" => "a transfer",
        "txn" => "a balance transaction",
        _ => return None,
    })
}
