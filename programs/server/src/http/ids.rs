//! The routes `/v1/ids` and `/v1/generators`.

use axum::extract::Request;
use axum::http::Method;
use idgen::clock::{Clock, SystemClock};
use idgen::text::Form;
use idgen::{Recipe, Scheme};
use serde_json::{Value, json};

use super::answer::{self, Answer};
use super::call::{self, Call, Format, Name};
use crate::config::MAX_ID_BYTES;
use crate::data::{self, USUAL_PARAMETERS};
use crate::refusal::Reason;

/// What precedes a namespace in the path.
const NAMED: &str = "/v1/ids/";

/// Whether this is a `GET` or `POST` for ids whose path needs no decoding.
pub(super) fn is_plain_request(request: &Request) -> bool {
    let is_plain = |name: &str| !name.is_empty() && !name.contains(['/', '%']);
    let path = request.uri().path();
    matches!(*request.method(), Method::GET | Method::POST)
        && (path == "/v1/ids" || path.strip_prefix(NAMED).is_some_and(is_plain))
}

/// Answers a [plain request](is_plain_request).
pub(super) async fn plain(call: &Call) -> Answer {
    let named = call.path().strip_prefix(NAMED);
    batch(call, named.unwrap_or_else(|| call.service.generators.default_namespace())).await
}

pub(super) async fn by_default(call: Call) -> Answer {
    batch(&call, call.service.generators.default_namespace()).await
}

pub(super) async fn by_name(Name(namespace): Name, call: Call) -> Answer {
    batch(&call, &namespace).await
}

pub(super) async fn list(call: Call) -> Answer {
    let caller = call.caller()?;
    let generators = &call.service.generators;

    let names = generators.listed().map(|recipe| recipe.scheme.name.as_str());
    let allowed =
        names.filter(|name| caller.may_use(name)).flat_map(|name| generators.present(name));
    let usable = allowed.filter(|recipe| !recipe.scheme.has_ended(SystemClock.wall()));
    let allowed: Vec<_> = usable.map(|recipe| description(&recipe)).collect();
    Ok(answer::json(&json!({ "generators": allowed })))
}

pub(super) async fn describe(Name(namespace): Name, call: Call) -> Answer {
    let namespace = call.service.generators.own_name(&namespace);
    call.caller()?.check_namespace(namespace)?;
    Ok(answer::json(&description(&call.service.generators.present(namespace)?)))
}

/// Generates the ids that a request asks for.
async fn batch(call: &Call, namespace: &str) -> Answer {
    let caller = call.caller()?;

    let mut data = Vec::new();
    let [count, format, form] = call.parameters_and(USUAL_PARAMETERS, |parameter| {
        let generators = &call.service.generators;
        let name = generators.own_name(namespace);
        // If the namespace is unknown or forbidden, accept every parameter. `order` refuses the
        // request later, without revealing the namespace's fields.
        let is_accepted = match generators.recipe(name) {
            Ok(recipe) if caller.may_use(name) => data::has_field(&recipe.scheme, &parameter.0),
            _ => true,
        };
        data.push(parameter);
        is_accepted
    })?;

    let count = call::count("count", count.as_deref())?;
    let format = call.format(format.as_deref())?;
    let form = form.map(|form| form.parse::<Form>()).transpose();
    let form = form.map_err(|error| Reason::BadRequest.because(format!("form: {error}")))?;

    // A `HEAD` request only checks that the generator works, and one id is enough for that.
    let count = if call.is_probe() { count.min(1) } else { count };
    let order = call.service.order(&caller, namespace, count, &data).await?;
    let scheme = order.scheme();
    let writer = Writer { scheme, format, form: form.unwrap_or(scheme.text) };

    let mut buffer = call.service.buffer(count, writer.id_bytes())?;
    writer.begin(&mut buffer.bytes);
    order.fill(|words| writer.append(words, &mut buffer.bytes)).await?;
    writer.end(&mut buffer.bytes);

    let content_type = match format {
        Format::Json => answer::JSON,
        Format::Text => answer::TEXT,
        Format::Binary => answer::BINARY,
    };
    Ok(answer::from_buffer(content_type, buffer))
}

/// Writes a batch of ids into a response body. No JSON escaping is needed, because ids and scheme
/// names contain no special characters.
struct Writer<'a> {
    scheme: &'a Scheme,
    format: Format,
    form: Form,
}

impl Writer<'_> {
    /// The most bytes that one id takes.
    fn id_bytes(&self) -> usize {
        match self.format {
            Format::Binary if self.scheme.layout.width() == 64 => 8,
            Format::Binary => 16,
            Format::Json | Format::Text => MAX_ID_BYTES,
        }
    }

    fn begin(&self, out: &mut Vec<u8>) {
        if self.format == Format::Json {
            for part in ["{\"scheme\":\"", self.scheme.name.as_str(), "\",\"ids\":["] {
                out.extend_from_slice(part.as_bytes());
            }
        }
    }

    fn append(&self, words: &[u128], out: &mut Vec<u8>) {
        let texts = words.iter().map(|word| self.scheme.format_as(*word, self.form));
        match self.format {
            #[expect(clippy::cast_possible_truncation, reason = "the layout has 64 bits")]
            Format::Binary if self.id_bytes() == 8 => {
                out.extend(words.iter().flat_map(|word| (*word as u64).to_be_bytes()));
            }
            Format::Binary => out.extend(words.iter().flat_map(|word| word.to_be_bytes())),
            Format::Json => texts.for_each(|text| {
                out.push(b'"');
                out.extend_from_slice(text.as_bytes());
                out.extend_from_slice(b"\",");
            }),
            Format::Text => texts.for_each(|text| {
                out.extend_from_slice(text.as_bytes());
                out.push(b'\n');
            }),
        }
    }

    fn end(&self, out: &mut Vec<u8>) {
        if self.format == Format::Json {
            out.pop(); // the comma after the last id
            out.extend_from_slice(b"]}\n");
        }
    }
}

fn description(recipe: &Recipe) -> Value {
    let Scheme { name, layout, timebase, text } = recipe.scheme;
    json!({
        "namespace": recipe.scheme.name.as_str(),
        "scheme": name.as_str(),
        "bits": layout.width(),
        "layout": layout.to_string(),
        "data": layout.data_fields().map(|field| field.name().to_string()).collect::<Vec<_>>(),
        "form": text.name(),
        "epoch_unix_nanos": timebase.map(|base| base.epoch().as_nanos().to_string()),
        "tick_nanos": timebase.map(|base| base.tick_nanos()),
    })
}
