//! A lender as the store of sequences, through the routes under `/v1/sequences`.
//!
//! `idgen_range` has the buffers and the rules. This module only sends its requests, and turns the
//! answers into its types. A retry at another replica is safe: a lost answer only leaves a gap.

use core::time::Duration;
use std::sync::{Mutex, MutexGuard};

use idgen_core::UnixTime;
use idgen_core::clock::{Clock, SystemClock};
use idgen_fork::IgnorePoison;
use idgen_lease::PerProcess;
use idgen_range::server::{Change, Description, Server};
use idgen_range::{Entry, Error, Kind, Loss, Run, SequenceStore, Stride};
use percent_encoding::utf8_percent_encode;
use serde_json::{Value, json};
use ureq::http::Method;

use super::Lender;
use super::replicas::Miss;
use crate::ceiling::Ceiling;
use crate::error::printable;
use crate::source::ESCAPED;

/// The largest range to ask for, once the server has refused one as too large.
#[derive(Default)]
pub(super) struct RangeCeiling(PerProcess<Mutex<Option<Ceiling>>>);

/// The lender does not show the records of its store.
impl SequenceStore for Lender {
    fn read(&self, _key: &str) -> Result<Entry, Error> {
        Err(self.needs_store())
    }

    fn replace(&self, _read: &Entry, _text: &str) -> Result<bool, Error> {
        Err(self.needs_store())
    }

    fn entries(&self) -> Result<Vec<Entry>, Error> {
        Err(self.needs_store())
    }

    fn now(&self) -> Result<UnixTime, Error> {
        Err(self.needs_store())
    }

    fn server(&self) -> Option<&dyn Server> {
        Some(self)
    }
}

impl Server for Lender {
    fn describe(&self, name: &str) -> Result<Description, Error> {
        let read =
            |answer: &Value| read_description(answer).filter(|sequence| sequence.name == name);
        self.ask(&Method::GET, &path(name, ""), None, read).map_err(|misses| error(name, &misses))
    }

    fn list(&self) -> Result<Vec<Description>, Error> {
        let mut all: Vec<Description> = Vec::new();
        loop {
            let after = all.last().map_or("", |last| &last.name);
            let path = format!("/v1/sequences?after={}", utf8_percent_encode(after, ESCAPED));

            let answer = self.ask(&Method::GET, &path, None, |answer| read_page(answer, after));
            let (page, has_more) = answer.map_err(|misses| failure(&misses))?;
            all.extend(page);
            if !has_more {
                return Ok(all);
            }
        }
    }

    fn numbers(&self, name: &str, least: u64, most: u64) -> Result<Run, Error> {
        let mut count = most.min(self.ranges.most()).max(least);
        loop {
            let path = path(name, &format!("/numbers?count={count}"));
            let misses = match self.ask(&Method::POST, &path, None, |run| read_run(run, count)) {
                Ok(run) => {
                    self.ranges.note_answer(count);
                    return Ok(run);
                }
                Err(misses) => misses,
            };

            match misses.last().map(|miss| miss.code.as_str()) {
                Some("too_many_ids") if count > least => self.ranges.note_refusal(count),
                Some("exhausted") if count > least => {}
                _ => return Err(error(name, &misses)),
            }
            count = (count / 2).max(least);
        }
    }

    fn texts(&self, name: &str, count: u64) -> Result<Vec<String>, Error> {
        let path = path(name, &format!("/next?count={count}"));
        let answer = self.ask(&Method::POST, &path, None, |answer| read_texts(answer, count));
        answer.map_err(|misses| error(name, &misses))
    }

    fn put(&self, name: &str, change: Change<'_>) -> Result<Description, Error> {
        let (mut body, next) = match change {
            Change::CreatePlain(first) => (json!({ "only_new": true }), Some(first)),
            Change::Create(kind) => (parameters(kind), None),
            Change::Set(next, kind) => (kind.map_or(json!({}), parameters), Some(next)),
        };
        if let Some(next) = next {
            body["next"] = next.to_string().into();
            // The server requires a confirmation for a very large jump. No other store does.
            body["confirm_leap"] = true.into();
        }

        let answer = self.ask(&Method::PUT, &path(name, ""), Some(&body), read_description);
        answer.map_err(|misses| error(name, &misses))
    }
}

impl Lender {
    /// Asks the replicas in turn, until one answers or refuses for a reason that all would have.
    fn ask<T>(
        &self,
        method: &Method,
        path: &str,
        body: Option<&Value>,
        read: impl Fn(&Value) -> Option<T>,
    ) -> Result<T, Vec<Miss>> {
        self.replicas.round((method, path), body, read, is_final)
    }

    fn needs_store(&self) -> Error {
        let why = format!(
            "this needs the real store, but {self} is an idgen server; use the address of that \
             server's store"
        );
        Error::Refused { why }
    }
}

impl RangeCeiling {
    fn most(&self) -> u64 {
        self.lock().as_ref().map_or(u64::MAX, |ceiling| ceiling.count as u64)
    }

    fn note_refusal(&self, count: u64) {
        let mut ceiling = self.lock();
        ceiling.insert(Ceiling::new(1)).after_refusal(narrowed(count), SystemClock.monotonic());
    }

    fn note_answer(&self, count: u64) {
        if let Some(ceiling) = &mut *self.lock() {
            ceiling.after_quick_answer(narrowed(count), SystemClock.monotonic());
        }
    }

    fn lock(&self) -> MutexGuard<'_, Option<Ceiling>> {
        self.0.here().lock().ignore_poison()
    }
}

/// Converts a count to a `usize` that a [`Ceiling`] can double without overflow.
fn narrowed(count: u64) -> usize {
    usize::try_from(count).unwrap_or(usize::MAX).min(usize::MAX / 2)
}

fn path(name: &str, rest: &str) -> String {
    format!("/v1/sequences/{}{rest}", utf8_percent_encode(name, ESCAPED))
}

/// The parameters that name a kind. A plain sequence has none.
fn parameters(kind: &Kind) -> Value {
    match kind {
        Kind::Ordered => json!({ "ordered": true }),
        Kind::Cycle { low, high, reuse_after } => json!({
            "cycle": format!("{low}..{high}"),
            "reuse_after": format!("{}s", reuse_after.as_secs()),
        }),
        Kind::Dated { format, period, zone, is_ordered } => {
            json!({ "format": format, "per": period.to_string(), "zone": zone, "ordered": is_ordered })
        }
        _ => json!({}),
    }
}

/// Whether the refusal is about the request or the sequence, and not about the replica.
fn is_final(miss: &Miss) -> bool {
    ["bad_request", "too_many_ids", "not_found", "conflict", "stopped", "exhausted", "none_free"]
        .contains(&miss.code.as_str())
}

/// The error for a request about one sequence.
fn error(name: &str, misses: &[Miss]) -> Error {
    let Some(last) = misses.last() else { return failure(misses) };
    let name = name.to_owned();
    match last.code.as_str() {
        "bad_request" | "too_many_ids" => Error::BadValue { why: last.to_string() },
        "not_found" => Error::Unknown { name },
        "stopped" => Error::Stopped { name, loss: Loss::Reported },
        "exhausted" => Error::Exhausted { name, limit: 0 },
        "none_free" => {
            // The bound keeps a wrong header from overflowing a time.
            let wait = last.retry_after.min(Duration::from_secs(u32::MAX.into()));
            let now = SystemClock.wall_or_estimate().as_millis() / 1_000;
            let until = UnixTime::from_nanos((now + i128::from(wait.as_secs())) * 1_000_000_000);
            Error::NoneFree { name, until, wait }
        }
        _ => failure(misses),
    }
}

/// The error if no replica has answered as asked. A retry may help, unless all have refused.
fn failure(misses: &[Miss]) -> Error {
    let is_refusal = |miss: &Miss| miss.is_refusal() || miss.kind == "refused";
    match misses.last() {
        Some(last) if is_final(last) || misses.iter().all(is_refusal) => {
            Error::Refused { why: last.to_string() }
        }
        _ => Error::unavailable(misses.iter().map(Miss::to_string).collect::<Vec<_>>().join("; ")),
    }
}

/// Reads a page of the sequences that follow the name `after`, and whether there are more pages.
fn read_page(answer: &Value, after: &str) -> Option<(Vec<Description>, bool)> {
    let page = answer["sequences"].as_array()?.iter().map(read_description);
    let page = page.collect::<Option<Vec<_>>>()?;
    let has_more = answer["more"].as_bool()?;
    let advances = page.last().is_some_and(|last| last.name.as_str() > after);
    (advances || !has_more).then_some((page, has_more))
}

fn read_texts(answer: &Value, count: u64) -> Option<Vec<String>> {
    let values = answer["values"].as_array().filter(|all| all.len() as u64 == count)?;
    values.iter().map(|text| text.as_str().map(String::from)).collect()
}

fn read_run(answer: &Value, count: u64) -> Option<Run> {
    let number = |key| u64::try_from(answer[key].as_str()?.parse::<i64>().ok()?).ok();
    let first = number("first")?;
    let step = Stride::new(1, answer["step"].as_u64()?).ok()?.step();
    let last = step.checked_mul(count - 1)?.checked_add(first)?;
    (last == number("last")?).then_some(Run { first, count, step })
}

fn read_description(answer: &Value) -> Option<Description> {
    let number = |key| answer[key].as_str()?.parse::<u64>().ok();
    let name = answer["name"].as_str()?.to_owned();
    let stale_next = number("stale_next");
    let error = answer["problem"].as_str().map(printable).map(|why| match stale_next {
        Some(_) => Error::Stopped { name: name.clone(), loss: Loss::Reported },
        None if answer["state"] == "unavailable" => Error::unavailable(why),
        None => Error::Refused { why },
    });

    // A later server may have a new kind. That must not hide the other sequences of a list.
    let (kind, limit, error) = match answer["kind"].as_str()?.parse::<Kind>() {
        Ok(kind) => (kind, number("limit")?, error),
        Err(unknown) => (
            Kind::Plain,
            0,
            Some(Error::Refused { why: format!("{unknown}; update this program") }),
        ),
    };

    let free_at = answer["free_at"].as_str().and_then(|time| time.parse::<jiff::Timestamp>().ok());
    Some(Description {
        name,
        error,
        next: stale_next.or(number("next"))?,
        limit,
        stride: Stride::new(answer["offset"].as_u64()?, answer["step"].as_u64()?).ok()?,
        buffered: number("buffered")?,
        kind,
        period: answer["period"].as_str().map(String::from),
        free_at: free_at.map(|time| UnixTime::from_nanos(time.as_nanosecond())),
    })
}
