//! The `/v1/inspect` route, which decodes an id into its fields.

use idgen::clock::{Clock, SystemClock};
use idgen::input::{MAX_ID_BYTES, bare, excerpt};
use idgen::succession::Succession;
use idgen::{Recipe, Scheme, Timebase, UnixTime};
use idgen_guess::{Certainty, Format, Guesser, Reading, Text};
use serde_json::{Value, json};

use super::answer::{self, Answer};
use super::call::Call;
use crate::refusal::Reason;

/// The most candidate formats in an answer. They are listed with the likeliest first.
const MAX_READINGS: usize = 5;

/// How far ahead of this server's clock an id of another replica may be.
const CLOCKS_APART_MILLIS: i128 = 60_000;

/// A built-in scheme fits many ids of other systems. So it counts as served only for an id of the
/// last 90 days.
const RECENT_MILLIS: i128 = 90 * 86_400_000;

/// The probability that an id is from this server, if a guess fits it too.
const SERVED_SHARE: f64 = 0.9;

pub(super) async fn inspect(call: Call) -> Answer {
    let caller = call.caller()?;
    let [id, namespace] = call.parameters(["id", "namespace"])?;
    let id = id.filter(|id| (1..=MAX_ID_BYTES).contains(&id.len())).ok_or_else(|| {
        Reason::BadRequest.because(format!(
            "the parameter id is required, and must have 1 to {MAX_ID_BYTES} bytes"
        ))
    })?;
    let bare = bare(&id);
    let now = SystemClock.wall();
    let text = Text { id: bare.text, form: bare.form };

    let generators = &call.service.generators;
    let namespace = namespace.as_deref().map(|name| generators.own_name(name));
    let may_see = |name: &str| caller.check_monitor().or_else(|_| caller.check_namespace(name));

    let scheme = match &namespace {
        Some(namespace) => {
            may_see(namespace)?;
            scheme_of(&generators.present(namespace)?, text, now)
        }
        // The guesser knows no successor, and would read its ids by the old layout.
        None => {
            let names = generators.recipes().map(|recipe| recipe.scheme.name.as_str());
            let visible = names.filter(|name| may_see(name).is_ok());
            let recipes = visible.flat_map(|name| generators.present(name));
            let mut successions = recipes.filter_map(|recipe| recipe.succession);
            successions
                .find(|both| is_from_successor(both, text, now))
                .map(|both| *both.successor())
        }
    };

    let format = scheme.map(Format::of);
    let in_use = generators.in_use().filter(|recipe| may_see(recipe.scheme.name.as_str()).is_ok());
    let served: Vec<_> =
        in_use.filter_map(|recipe| scheme_of(&recipe, text, now)).map(Format::of).collect();
    let readings = match (&format, &namespace) {
        (None, None) => guesses(&served, text, now),
        _ => format.iter().filter_map(|format| idgen_guess::read(format, text, now)).collect(),
    };

    if readings.is_empty() {
        let id = excerpt(&id);
        let kind = namespace.unwrap_or("any known format");
        let since = namespace.and_then(|name| generators.present(name).ok());
        let since = since.and_then(|recipe| recipe.succession?.predecessor().since);
        let older = since.map(|since| {
            format!(" from {since} on; for an older id, run `idgen inspect` with the earlier scheme file")
        });
        let message = format!("'{id}' is not an id of {kind}{}", older.unwrap_or_default());
        return Err(Reason::BadRequest.because(message));
    }

    Ok(answer::json(&json!({
        "id": text.id,
        "certainty": namespace.is_none().then(|| Certainty::of(&readings).label()),
        "readings": readings.iter().take(MAX_READINGS).map(description).collect::<Vec<_>>(),
    })))
}

/// Ranks the formats that fit the id. The served ones come first if they could have generated it.
fn guesses<'f>(served: &'f [Format], text: Text<'_>, now: UnixTime) -> Vec<Reading<'f>> {
    let mut guessed = Guesser::at(now).rank(text);
    idgen_guess::put_layout_first(&mut guessed);

    let readings = served.iter().filter_map(|format| idgen_guess::read(format, text, now));
    let mut own: Vec<_> = readings.filter(|reading| can_be_served(reading, now)).collect();
    // The id is likelier to be new than old. Readings without a timestamp come last.
    own.sort_by_key(|reading| {
        reading.time.map_or(i128::MAX, |time| (now.as_millis() - time.as_millis()).abs())
    });

    let first = |readings: &[Reading<'_>]| readings.first().map(|reading| reading.format.scheme);
    if own.is_empty() || (own.len() == 1 && first(&own) == first(&guessed)) {
        return guessed;
    }

    guessed.retain(|guess| own.iter().all(|reading| reading.format.scheme != guess.format.scheme));

    // Split `share` evenly among the served formats, and leave the rest to the other guesses.
    let share = if guessed.is_empty() { 1.0 } else { SERVED_SHARE };
    let each = share / own.len() as f64;
    guessed.iter_mut().for_each(|guess| guess.probability *= 1.0 - share);
    for reading in &mut own {
        reading.probability = each;
        reading.note.get_or_insert_with(|| "this server generates such ids".into());
    }

    own.extend(guessed);
    own
}

/// Whether the id has the text form of the reading's scheme, and a time at which a replica could
/// have generated it.
fn can_be_served(reading: &Reading<'_>, now: UnixTime) -> bool {
    let Some(scheme) = reading.format.scheme else { return false };
    let is_built_in = idgen::find(scheme.name.as_str()).is_some_and(|entry| entry.scheme == scheme);
    let oldest = if is_built_in { RECENT_MILLIS } else { i128::MAX };
    let is_recent = |time: UnixTime| {
        (-CLOCKS_APART_MILLIS..=oldest).contains(&(now.as_millis() - time.as_millis()))
    };

    let has_right_time = match (reading.time, reading.word) {
        (Some(time), _) => is_recent(time),
        // A Lamport counter begins at the microseconds since 1970.
        (None, Some(word)) if is_built_in => {
            is_recent(Timebase::UNIX_MICROS.time_of(scheme.layout.unpack(word).tick))
        }
        (None, _) => true,
    };
    has_right_time && reading.spelling.form() == Some(scheme.text)
}

/// The recipe's scheme, or the one that it has replaced if the id is that old.
fn scheme_of(recipe: &Recipe, text: Text<'_>, now: UnixTime) -> Option<Scheme> {
    recipe.succession.map_or(Some(recipe.scheme), |both| both.scheme_of(word(&both, text, now)?))
}

/// Whether the successor could have generated this id by now.
fn is_from_successor(both: &Succession, text: Text<'_>, now: UnixTime) -> bool {
    let word = word(both, text, now).filter(|word| both.successor_ids().contains(word));
    let time = word.and_then(|word| both.time(word));
    time.is_some_and(|time| time.as_millis() <= now.as_millis() + CLOCKS_APART_MILLIS)
}

fn word(both: &Succession, text: Text<'_>, now: UnixTime) -> Option<u128> {
    idgen_guess::read(&Format::of(both.any_word()), text, now)?.word
}

fn description(reading: &Reading<'_>) -> Value {
    let field = |name: &str, bits: Option<u8>, value: String| json!({ "name": name, "bits": bits, "value": value });
    let mut fields: Vec<_> =
        reading.fields.iter().map(|(name, value)| field(name, None, value.to_string())).collect();
    if let (Some(scheme), Some(word)) = (&reading.format.scheme, reading.word) {
        for (part, value) in scheme.fields(word) {
            fields.push(field(part.name().as_str(), Some(part.bits()), value.to_string()));
        }
    }

    json!({
        "scheme": reading.format.name(),
        "form": reading.spelling.name(),
        "time": reading.time.map(|time| time.to_string()),
        "fields": fields,
        "probability": reading.probability,
        "why": reading.why(),
        "note": reading.note,
    })
}
