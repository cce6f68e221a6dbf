//! Requests in HTTP and in the Redis protocol, and how to read the ids from their replies.

use std::net::SocketAddr;

use serde::Deserialize;

use crate::sample::Result;

const KEY: &str = "throughput";

/// A request, or a pipeline of requests. Each connection repeats it once all replies have arrived.
pub(crate) struct Job {
    pub(crate) address: SocketAddr,
    pub(crate) request: String,
    pub(crate) replies: usize,
    ids_per_reply: usize,
    format: Format,
}

enum Format {
    Json,
    Binary,
    /// An integer in the Redis protocol: the last of the numbers that the command took.
    Integer,
}

#[derive(Deserialize)]
struct OneId<'a> {
    #[serde(borrow)]
    ids: [&'a str; 1],
}

impl Job {
    pub(crate) fn json_id(address: SocketAddr) -> Self {
        let request = get(address, "/v1/ids/snowflake");
        Self { address, request, replies: 1, ids_per_reply: 1, format: Format::Json }
    }

    pub(crate) fn binary_ids(address: SocketAddr, namespace: &str, count: usize) -> Self {
        let request = get(address, &format!("/v1/ids/{namespace}?count={count}&format=binary"));
        Self { address, request, replies: 1, ids_per_reply: count, format: Format::Binary }
    }

    pub(crate) fn incr(address: SocketAddr, pipeline: usize) -> Self {
        let request = command(&["INCR", KEY]).repeat(pipeline);
        Self { address, request, replies: pipeline, ids_per_reply: 1, format: Format::Integer }
    }

    pub(crate) fn incrby(address: SocketAddr, count: usize) -> Self {
        let request = command(&["INCRBY", KEY, &count.to_string()]);
        Self { address, request, replies: 1, ids_per_reply: count, format: Format::Integer }
    }

    /// Appends the ids of the first reply in `bytes`. Returns the reply's length, or `None` if the
    /// reply is not complete yet.
    pub(crate) fn read_reply(&self, bytes: &[u8], ids: &mut Vec<u64>) -> Result<Option<usize>> {
        let reply = match self.format {
            Format::Integer => integer_reply(bytes)?,
            Format::Json | Format::Binary => http_reply(bytes)?,
        };
        let Some((body, length)) = reply else { return Ok(None) };

        match self.format {
            Format::Json => ids.push(serde_json::from_slice::<OneId<'_>>(body)?.ids[0].parse()?),
            Format::Binary if body.len() == self.ids_per_reply * 8 => {
                ids.extend(body.as_chunks().0.iter().copied().map(u64::from_be_bytes));
            }
            Format::Binary => return Err(format!("a batch has {} bytes", body.len()).into()),
            Format::Integer => {
                let end = str::from_utf8(body)?.parse::<u64>()? + 1;
                ids.extend(end - self.ids_per_reply as u64..end);
            }
        }
        Ok(Some(length))
    }
}

fn get(address: SocketAddr, path: &str) -> String {
    format!("GET {path} HTTP/1.1\r\nHost: {address}\r\n\r\n")
}

fn command(words: &[&str]) -> String {
    let strings = words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len()));
    format!("*{}\r\n{}", words.len(), strings.collect::<String>())
}

/// Returns the digits of an integer reply and the reply's total length, or `None` if the reply is
/// incomplete.
fn integer_reply(bytes: &[u8]) -> Result<Option<(&[u8], usize)>> {
    let Some(end) = bytes.iter().position(|&byte| byte == b'\n') else { return Ok(None) };
    match &bytes[..end] {
        [b':', digits @ .., b'\r'] => Ok(Some((digits, end + 1))),
        other => Err(String::from_utf8_lossy(other).into()),
    }
}

/// Returns the body of an HTTP reply and the reply's total length, or `None` if the reply is
/// incomplete.
fn http_reply(bytes: &[u8]) -> Result<Option<(&[u8], usize)>> {
    let mut headers = [httparse::EMPTY_HEADER; 16];
    let mut head = httparse::Response::new(&mut headers);
    let httparse::Status::Complete(start) = head.parse(bytes)? else { return Ok(None) };

    let length = head.headers.iter().find(|line| line.name.eq_ignore_ascii_case("content-length"));
    let (Some(200), Some(length)) = (head.code, length) else {
        return Err(String::from_utf8_lossy(bytes).into());
    };
    let end = start + str::from_utf8(length.value)?.parse::<usize>()?;
    Ok(bytes.get(start..end).map(|body| (body, end)))
}
