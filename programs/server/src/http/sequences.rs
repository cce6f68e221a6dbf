//! The routes under `/v1/sequences`. JSON answers give the numbers of a sequence as strings,
//! because JavaScript would round large integers.

use idgen_range::{Run, Sequences, Status};
use serde_json::{Value, json};

use super::answer::{self, Answer};
use super::call::{self, Call, Format, Name};
use crate::advice::Advice;
use crate::log::log;
use crate::refusal::Reason;

/// A number takes at most this many bytes as text: 19 digits and a separator.
pub(super) const MAX_NUMBER_BYTES: usize = 20;

/// The most sequences in one page of a list. Clients get the next page with the parameter `after`.
const PAGE: usize = 1_000;

/// Takes numbers from a sequence. JSON gives only the first and the last number. Text and binary
/// list every number.
pub(super) async fn take(Name(name): Name, call: Call) -> Answer {
    let caller = call.caller()?;
    let [count, format] = call.parameters(["count", "format"])?;
    let (count, format) =
        (call::count("count", count.as_deref())?, call.format(format.as_deref())?);
    if format == Format::Json {
        let run = call.service.take(&caller, &name, count).await?;
        let (name, first, last, step) = (Value::from(name), run.first, run.last(), run.step);
        let range = format!(r#""first":"{first}","last":"{last}","count":{count},"step":{step}"#);
        return Ok(answer::with_type(answer::JSON, format!("{{\"sequence\":{name},{range}}}\n")));
    }
    // Reserve memory before taking the numbers, so that a lack of memory wastes no numbers.
    let mut buffer = call.service.buffer(count, MAX_NUMBER_BYTES)?;
    let run = call.service.take(&caller, &name, count).await?;
    let content_type = if format == Format::Text {
        write_numbers(&run, b'\n', &mut buffer.bytes);
        answer::TEXT
    } else {
        buffer.bytes.extend(run.numbers().flat_map(u64::to_be_bytes));
        answer::BINARY
    };
    Ok(answer::from_buffer((content_type, buffer)))
}

pub(super) async fn list(call: Call) -> Answer {
    let caller = call.caller()?;
    let [after] = call.parameters(["after"])?;
    let after = after.unwrap_or_default().into_owned();
    let advice = call.service.advice(&caller);
    let is_wanted = move |status: &Status| status.name > after && caller.may_use(&status.name);
    let max_wait = call.service.config().limits.max_wait;
    let found = call.service.numbers.list(max_wait, PAGE + 1, is_wanted).await?;
    let page: Vec<_> = found.iter().take(PAGE).map(|status| description(status, &advice)).collect();
    let text = format!("{}\n", json!({ "sequences": page, "more": found.len() > PAGE }));
    let mut buffer = call.service.buffer(1, text.len())?;
    buffer.bytes.extend_from_slice(text.as_bytes());
    Ok(answer::from_buffer((answer::JSON, buffer)))
}

pub(super) async fn show(Name(name): Name, call: Call) -> Answer {
    let caller = call.caller()?;
    caller.check_namespace(&name)?;
    let status = call.service.ask(&caller, move |sequences| sequences.status(&name)).await?;
    Ok(answer::json(&description(&status, &call.service.advice(&caller))))
}

/// Creates a sequence, moves it forward, or starts it again after it was stopped.
pub(super) async fn set(Name(name): Name, call: Call) -> Answer {
    let caller = call.admin()?;
    caller.check_namespace(&name)?;
    let [next, change_stride] = call.parameters(["next", "change_stride"])?;
    let set_next = match change_stride.as_deref() {
        None | Some("false") => Sequences::set_next,
        Some("true") => Sequences::change_stride,
        Some(_) => return Err(Reason::BadRequest.because("change_stride is true or false")),
    };
    let next: u64 = next.and_then(|next| next.parse().ok()).ok_or_else(|| {
        Reason::BadRequest.because("give the parameter next, with the next number to issue")
    })?;
    let set = move |sequences: &Sequences| {
        set_next(sequences, &name, next)?;
        log(&format!("the sequence '{name}' is set to continue at {next}"));
        sequences.status(&name)
    };
    let status = call.service.ask(&caller, set).await?;
    Ok(answer::json(&description(&status, &call.service.advice(&caller))))
}

/// Writes each number in decimal, with the separator after it.
pub(super) fn write_numbers(run: &Run, separator: u8, out: &mut Vec<u8>) {
    for number in run.numbers() {
        out.extend_from_slice(itoa::Buffer::new().format(number).as_bytes());
        out.push(separator);
    }
}

fn description(status: &Status, advice: &Advice) -> Value {
    // An operator could take a stale number for a safe one, so it has a key of its own.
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
    })
}
