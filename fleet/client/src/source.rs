//! Requests ids and numbers from a server, and checks the answers.

use core::time::Duration;
use std::sync::Weak;

use idgen_core::{Id, IdScheme, Scheme, Word};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use ureq::http::Method;

use crate::batch::Batch;
use crate::error::{Error, printable};
use crate::fallback::Fallback;
use crate::transport::{Failure, Transport};

/// The characters that are percent-encoded when a name is put into a URL path.
pub(crate) const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_');

type ReadIds = fn(&[u8], usize) -> Option<(Batch, u64)>;

/// A namespace or a sequence on the servers.
#[derive(Clone)]
pub(crate) struct Upstream {
    pub(crate) name: String,
    /// `None` for a sequence.
    ids: Option<ExpectedIds>,
}

#[derive(Clone)]
struct ExpectedIds {
    scheme: Scheme,
    /// A pointer to [`read_ids`], compiled for this scheme's type. It validates ids faster than
    /// code that has to look up the layout in `scheme` at run time.
    read: ReadIds,
    /// A weak reference, so that the fallback's lease ends when the last `Ids` is dropped, even if
    /// a request is still running.
    fallback: Weak<Fallback>,
}

impl Upstream {
    pub(crate) fn ids<S: IdScheme>(namespace: &str, fallback: Weak<Fallback>) -> Self {
        let ids = ExpectedIds { scheme: Scheme::of::<S>(), read: read_ids::<S>, fallback };
        Self { name: namespace.into(), ids: Some(ids) }
    }

    pub(crate) fn sequence(name: &str) -> Self {
        Self { name: name.into(), ids: None }
    }

    /// How many values a server with one node id can issue in `time`. A time shorter than a tick
    /// counts as one tick.
    pub(crate) fn capacity_within(&self, time: Duration) -> usize {
        let capacity = || {
            let Scheme { layout, timebase, .. } = self.ids.as_ref()?.scheme;
            // If the layout has a node id, only the sequence limits the rate; random bits add
            // nothing.
            let random_bits = if layout.node_bits() > 0 { 0 } else { layout.payload_bits() };
            let per_tick = 1_u64.checked_shl(layout.sequence_bits() + random_bits)?;
            usize::try_from(per_tick.checked_mul(timebase?.ticks_in(time).max(1))?).ok()
        };
        capacity().unwrap_or(usize::MAX)
    }

    /// Checks that the server's namespace has the expected layout, epoch and tick length.
    pub(crate) fn check_scheme(&self, transport: &Transport, server: usize) -> Result<(), Failure> {
        let Some(ids) = &self.ids else { return Ok(()) };
        let path = format!("/v1/generators/{}", utf8_percent_encode(&self.name, ESCAPED));
        let body = transport.request(server, Method::GET, &path, 0)?;
        Ok(compare_schemes(&transport.addresses[server], &body, &ids.scheme)?)
    }

    /// Fetches exactly `count` values. The request is a POST, so that an HTTP cache cannot replay
    /// an earlier answer.
    pub(crate) fn fetch(
        &self,
        transport: &Transport,
        server: usize,
        count: usize,
    ) -> Result<Batch, Failure> {
        let name = utf8_percent_encode(&self.name, ESCAPED);
        let wrong = |what| unexpected(&transport.addresses[server], &format!("{count} {what}"));

        let Some(ids) = &self.ids else {
            let path = format!("/v1/sequences/{name}/numbers?count={count}");
            let body = transport.request(server, Method::POST, &path, 0)?;
            return read_run(&body, count).ok_or_else(|| wrong("numbers").into());
        };

        let path = format!("/v1/ids/{name}?count={count}&format=binary");
        let body = transport.request(server, Method::POST, &path, count * size_of::<u128>())?;
        let (batch, node) = (ids.read)(&body, count).ok_or_else(|| wrong("valid ids"))?;
        if let Some(fallback) = ids.fallback.upgrade() {
            fallback.observe_server_node(node);
        }
        Ok(batch)
    }
}

fn unexpected(address: &str, expected: &str) -> Error {
    Error::Unavailable(format!("{address}: the answer is not {expected}"))
}

fn compare_schemes(address: &str, body: &[u8], scheme: &Scheme) -> Result<(), Error> {
    let served: Value = serde_json::from_slice(body).unwrap_or_default();
    if !served["layout"].is_string() {
        return Err(unexpected(address, "the description of a generator"));
    }

    let epoch = scheme.timebase.map(|base| base.epoch().as_nanos().to_string());
    let properties = [
        ("layout", json!(scheme.layout.to_string())),
        ("epoch_unix_nanos", json!(epoch)),
        ("tick_nanos", json!(scheme.timebase.map(|base| base.tick_nanos()))),
    ];

    match properties.into_iter().find(|(key, expected)| served[key] != *expected) {
        None => Ok(()),
        Some((key, expected)) => Err(Error::OtherScheme {
            server: address.into(),
            served: printable(&format!("{key} {}", served[key])),
            expected: format!("{key} {expected}"),
        }),
    }
}

/// Reads `count` big-endian words. Returns them with the node id of the first.
fn read_ids<S: IdScheme>(body: &[u8], count: usize) -> Option<(Batch, u64)> {
    if body.len() != count * size_of::<S::Word>() {
        return None;
    }
    if S::Word::BITS == 64 {
        let words: Vec<_> = body.as_chunks().0.iter().copied().map(u64::from_be_bytes).collect();
        node_if_valid::<S>(&words).map(|node| (Batch::Narrow(words.into_iter()), node))
    } else {
        let words: Vec<_> = body.as_chunks().0.iter().copied().map(u128::from_be_bytes).collect();
        node_if_valid::<S>(&words).map(|node| (Batch::Wide(words.into_iter()), node))
    }
}

/// Checks that all `words` are valid ids of the scheme. If so, returns the first id's node id.
fn node_if_valid<S: IdScheme>(words: &[impl Word]) -> Option<u64> {
    let id = |word| Id::<S>::from_word(S::Word::from_u128(word)?).ok();
    let mut ids = words.iter().map(|&word| id(word.into()));
    let first = ids.next()??;
    ids.all(|id| id.is_some()).then(|| first.node())
}

fn read_run(body: &[u8], count: usize) -> Option<Batch> {
    let run: Value = serde_json::from_slice(body).ok()?;
    let number = |key| u64::try_from(run[key].as_str()?.parse::<i64>().ok()?).ok();
    let first = number("first")?;
    let step = run["step"].as_u64().filter(|&step| step > 0)?;
    let last = step.checked_mul(count as u64 - 1)?.checked_add(first)?;
    (last == number("last")?).then_some(Batch::Run { first, step, count })
}

#[cfg(test)]
mod tests {
    use idgen_snowflake::Snowflake;

    use super::*;

    #[test]
    fn a_batch_that_is_cut_short_or_has_an_invalid_id_is_rejected() {
        let body = [5 << 12, 6, u64::MAX].map(u64::to_be_bytes).concat();
        let node = |bytes, count| read_ids::<Snowflake>(&body[..bytes], count).map(|read| read.1);
        assert_eq!(node(16, 2), Some(5));
        assert_eq!([node(15, 2), node(16, 3), node(24, 3)], [None; 3]);
    }

    #[test]
    fn a_run_must_end_where_the_server_says() {
        let read = |last: &str, step: u64| {
            let body = json!({ "first": "3", "last": last, "step": step }).to_string();
            let mut numbers = [0; 4];
            read_run(body.as_bytes(), 3)?.take(&mut numbers);
            Some(numbers)
        };
        assert_eq!(read("7", 2), Some([3, 5, 7, 0]));
        assert_eq!([read("5", 2), read("3", 0), read("1", u64::MAX)], [None; 3]);
    }

    #[test]
    fn the_same_layout_with_another_epoch_is_another_scheme() {
        let scheme = Scheme::of::<Snowflake>();
        let body = json!({ "layout": scheme.layout.to_string(), "epoch_unix_nanos": "7" });
        let error = compare_schemes("a", body.to_string().as_bytes(), &scheme).unwrap_err();
        assert!(error.to_string().starts_with(r#"a issues ids with epoch_unix_nanos "7", but"#));
    }
}
