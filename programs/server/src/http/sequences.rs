//! The routes under `/v1/sequences`. JSON answers give the numbers of a sequence as strings,
//! because JavaScript would round large integers.

use idgen_range::{Error, Kind, Period, Run, Sequences, Status, Texts};
use serde_json::{Value, json};
use tracing::info;

use super::answer::{self, Answer};
use super::call::{self, Call, Format, Name, is_true};
use crate::advice::Advice;
use crate::leap::check_leap;
use crate::numbers::Subject;
use crate::refusal::{Reason, Refusal};
use crate::taken::Form;

/// A number takes at most this many bytes as text: 19 digits and a separator.
pub(super) const MAX_NUMBER_BYTES: usize = 20;

/// The maximum size of a formatted number in JSON. It allows for a fully escaped 64-byte format, plus
/// the date, the counter, two quotes and a separator.
const MAX_TEXT_BYTES: usize = 160;

/// The most sequences in one page of a list. Clients get the next page with the parameter `after`.
const PAGE: usize = 1_000;

/// Takes numbers from a sequence. JSON gives only the first and the last number. Text and binary
/// list every number.
pub(super) async fn take(Name(name): Name, call: Call) -> Answer {
    let caller = call.caller()?;
    let [count, format] = call.parameters(["count", "format"])?;
    let count = call::count("count", count.as_deref())?;
    let format = call.format(format.as_deref())?;

    if format == Format::Json {
        let Some(run) = call.take::<Run>(&caller, &name, Form::Lasting, count).await? else {
            return Ok(answer::empty(answer::JSON));
        };
        let name = Value::from(name);
        let first = run.first;
        let last = run.last();
        let step = run.step;
        let range = format!(r#""first":"{first}","last":"{last}","count":{count},"step":{step}"#);
        return Ok(answer::with_type(answer::JSON, format!("{{\"sequence\":{name},{range}}}\n")));
    }

    // Reserve memory before taking the numbers, so that a lack of memory wastes no numbers.
    let mut buffer = call.service.buffer(count, MAX_NUMBER_BYTES)?;
    let content_type = if format == Format::Text { answer::TEXT } else { answer::BINARY };
    match call.take::<Run>(&caller, &name, Form::Lasting, count).await? {
        Some(run) if format == Format::Text => write_numbers(&run, b'\n', &mut buffer.bytes),
        Some(run) => buffer.bytes.extend(run.numbers().flat_map(u64::to_be_bytes)),
        None => {}
    }
    Ok(answer::from_buffer(content_type, buffer))
}

/// Takes numbers of any kind of sequence, and lists each as the text that the caller should use.
pub(super) async fn next(Name(name): Name, call: Call) -> Answer {
    let caller = call.caller()?;
    let [count, format] = call.parameters(["count", "format"])?;
    let count = call::count("count", count.as_deref())?;
    let format = call.format(format.as_deref())?;
    if format == Format::Binary {
        return Err(Reason::BadRequest
            .because("this route returns strings, which have no binary format; use json or text"));
    }

    let mut buffer = call.service.buffer(count, MAX_TEXT_BYTES)?;
    let Some(texts) = call.take::<Texts>(&caller, &name, Form::Texts, count).await? else {
        return Ok(answer::empty(if format == Format::Text { answer::TEXT } else { answer::JSON }));
    };

    let out = &mut buffer.bytes;
    if format == Format::Text {
        texts.iter().for_each(|text| out.extend(text.bytes().chain(*b"\n")));
        return Ok(answer::from_buffer(answer::TEXT, buffer));
    }

    out.extend_from_slice(b"{\"values\":[");
    texts.iter().for_each(|text| out.extend(Value::from(text).to_string().bytes().chain(*b",")));
    out.pop(); // the comma after the last text
    out.extend_from_slice(b"]}\n");
    Ok(answer::from_buffer(answer::JSON, buffer))
}

pub(super) async fn list(call: Call) -> Answer {
    let caller = call.caller()?;
    let [after] = call.parameters(["after"])?;
    let after = after.unwrap_or_default().into_owned();
    let advice = call.service.advice(&caller);

    let found = call.service.list(&caller, after, PAGE + 1).await?;
    let page: Vec<_> = found.iter().take(PAGE).map(|status| description(status, &advice)).collect();
    let text = format!("{}\n", json!({ "sequences": page, "more": found.len() > PAGE }));

    let mut buffer = call.service.buffer(1, text.len())?;
    buffer.bytes.extend_from_slice(text.as_bytes());
    Ok(answer::from_buffer(answer::JSON, buffer))
}

pub(super) async fn show(Name(name): Name, call: Call) -> Answer {
    let caller = call.caller()?;
    caller.check_namespace(&name)?;
    let subject = Subject::Sequence(name.clone());
    let status = call.service.ask(&caller, subject, move |all| all.status(&name)).await?;
    Ok(answer::json(&description(&status, &call.service.advice(&caller))))
}

/// Creates a sequence, moves it forward, or starts it again after it was stopped.
pub(super) async fn set(Name(name): Name, call: Call) -> Answer {
    let caller = call.admin()?;
    caller.check_namespace(&name)?;
    let [next, only_new, confirm_leap, change_stride, kind @ ..] = call.parameters([
        "next",
        "only_new",
        "confirm_leap",
        "change_stride",
        "cycle",
        "reuse_after",
        "format",
        "per",
        "zone",
        "ordered",
    ])?;

    let kind = read_kind(kind.each_ref().map(Option::as_deref))?;
    let changes_stride = is_true("change_stride", change_stride.as_deref())?;
    let set_next = match (changes_stride, &kind) {
        (false, _) => Sequences::set_next,
        (true, None) => Sequences::change_stride,
        (true, Some(_)) => {
            let why = "change_stride cannot change the sequence's kind; omit cycle, reuse_after, \
                 format, per, zone and ordered";
            return Err(Reason::BadRequest.because(why));
        }
    };

    let next = match next.map(|next| next.parse::<u64>()) {
        Some(Ok(next)) => Some(next),
        None if kind.is_some() => None,
        _ => {
            let why = "the parameter next must be set to the next number to issue";
            return Err(Reason::BadRequest.because(why));
        }
    };

    let only_new = is_true("only_new", only_new.as_deref())?;
    if only_new && (changes_stride || next.is_some() && kind.is_some()) {
        let why = "only_new can only be combined with next; to create another kind of sequence without \
             moving an existing one, omit only_new and next";
        return Err(Reason::BadRequest.because(why));
    }

    let is_confirmed = is_true("confirm_leap", confirm_leap.as_deref())?;
    if let Some(next) = next
        && !is_confirmed
    {
        let name = name.clone();
        let old =
            call.service.ask(&caller, Subject::Operator, move |all| found(all, &name)).await?;
        check_leap(old.as_ref(), next)?;
    }

    let set = move |sequences: &Sequences| {
        match (&kind, next) {
            (Some(kind), Some(next)) => sequences.set_next_with(&name, kind, next)?,
            (None, Some(first)) if only_new => {
                if sequences.create_if_new(&name, first)? {
                    info!("the sequence '{name}' was created, starting from {first}");
                }
                return sequences.status(&name);
            }
            (None, Some(next)) => set_next(sequences, &name, next)?,
            (kind, None) => return create(sequences, &name, &kind.clone().unwrap_or_default()),
        }
        let next = next.unwrap_or_default();
        info!("the sequence '{name}' was set to continue at {next}");
        sequences.status(&name)
    };
    let status = call.service.ask(&caller, Subject::Operator, set).await?;

    call.service.failure_log.forget();
    Ok(answer::json(&description(&status, &call.service.advice(&caller))))
}

/// Writes each number in decimal, with the separator after it.
pub(super) fn write_numbers(run: &Run, separator: u8, out: &mut Vec<u8>) {
    for number in run.numbers() {
        out.extend_from_slice(itoa::Buffer::new().format(number).as_bytes());
        out.push(separator);
    }
}

/// Returns the status of a sequence, or `None` if the store has no usable record of it.
fn found(sequences: &Sequences, name: &str) -> Result<Option<Status>, Error> {
    match sequences.status(name) {
        // The record may exist, and have a limit.
        Err(error @ Error::Unavailable(_)) => Err(error),
        status => Ok(status.ok()),
    }
}

/// Creates a sequence, unless it exists with this kind.
fn create(sequences: &Sequences, name: &str, kind: &Kind) -> Result<Status, Error> {
    match sequences.create_with(name, kind, None) {
        Ok(_) => info!("the sequence '{name}' was created as {kind}"),
        Err(Error::Exists { .. }) if sequences.status(name)?.kind == *kind => {}
        Err(error) => return Err(error),
    }
    sequences.status(name)
}

/// The kind that the parameters name, if they name one.
fn read_kind(parameters: [Option<&str>; 6]) -> Result<Option<Kind>, Refusal> {
    let [cycle, reuse_after, format, per, zone, ordered] = parameters;
    let is_ordered = is_true("ordered", ordered)?;
    let bad = Reason::BadRequest;
    match ([cycle, reuse_after], [format, per, zone]) {
        ([None, None], [None, None, None]) => Ok(is_ordered.then_some(Kind::Ordered)),
        ([Some(numbers), Some(wait)], [None, None, None]) if !is_ordered => {
            let wait = idgen::config::parse_duration(wait).map_err(|error| bad.because(error))?;
            Kind::cycle(numbers, wait).map(Some).map_err(|error| bad.because(error))
        }
        ([None, None], [Some(format), per, Some(zone)]) => {
            let period =
                per.map_or(Ok(Period::Day), str::parse).map_err(|error| bad.because(error))?;
            Ok(Some(Kind::Dated { format: format.into(), period, zone: zone.into(), is_ordered }))
        }
        _ => Err(bad.because(
            "these parameters do not describe a kind of sequence; pass either cycle and \
             reuse_after, or format and zone with optional per and ordered",
        )),
    }
}

pub(super) fn description(status: &Status, advice: &Advice) -> Value {
    // An operator could mistake a stale number for a safe one, so it has a separate key.
    let (next, stale_next) =
        if status.is_stale() { (0, Some(status.next)) } else { (status.next, None) };

    json!({
        "name": status.name,
        "state": status.state.name(),
        "problem": status.error.as_ref().map(|error| advice.message(error)),
        "next": next.to_string(),
        "stale_next": stale_next.map(|next| next.to_string()),
        "limit": status.limit.to_string(),
        "buffered": status.buffered.to_string(),
        "step": status.stride.step(),
        "offset": status.stride.offset(),
        "kind": status.kind.to_string(),
        "period": status.period,
        "free_at": status.free_at.map(|time| time.to_string()),
    })
}
