//! Sends requests to one server replica, without retries. Panics if an answer is wrong.

use std::io::{self, BufRead, BufReader, Write};
use std::net::TcpStream;
use std::ops::RangeInclusive;

use idgen::prelude::*;
use idgen_rig::PATIENCE;
use serde_json::Value;
use ureq::Agent;

use super::process::Server;

pub(crate) const SEQUENCE: &str = "order:id";

/// Kept-alive connections to both ports of a replica.
pub(crate) struct Wire {
    url: String,
    http: Agent,
    redis_port: u16,
    redis: Option<BufReader<TcpStream>>,
}

/// The two ways in which a request may fail.
#[derive(Debug)]
pub(crate) enum Miss {
    /// The replica asked the caller to try again later.
    TryAgain,
    /// The connection failed.
    Disconnected(String),
}

impl<E: std::error::Error> From<E> for Miss {
    fn from(error: E) -> Self {
        Self::Disconnected(error.to_string())
    }
}

impl Wire {
    pub(crate) fn to(replica: &Server) -> Self {
        let config = Agent::config_builder().proxy(None).http_status_as_error(false);
        let http = config.timeout_recv_response(Some(PATIENCE)).build().new_agent();
        Self { url: replica.url(), http, redis_port: replica.redis_port, redis: None }
    }

    pub(crate) fn reconnect(&mut self) {
        (self.http, self.redis) = (self.http.config().new_agent(), None);
    }

    pub(crate) fn is_ready(&self) -> bool {
        let mut answer = self.http.get(format!("{}/health/ready", self.url)).call().unwrap();
        let body = answer.body_mut().read_to_string().unwrap();
        assert!(matches!(answer.status().as_u16(), 200 | 503), "{body}");
        answer.status() == 200
    }

    pub(crate) fn health(&self) -> String {
        let mut answer = self.http.get(format!("{}/health", self.url)).call().unwrap();
        answer.body_mut().read_to_string().unwrap()
    }

    /// The status and the body of the answer to a POST.
    pub(crate) fn post(&self, path: &str) -> (u16, String) {
        let mut answer = self.http.post(format!("{}{path}", self.url)).send_empty().unwrap();
        (answer.status().as_u16(), answer.body_mut().read_to_string().unwrap())
    }

    pub(crate) fn ids(&self, count: usize) -> Result<Vec<Id<Snowflake>>, Miss> {
        let answer = self.get(&format!("/v1/ids/snowflake?count={count}"))?;
        let texts = answer["ids"].as_array().unwrap().iter();
        let ids: Vec<_> = texts.map(|text| text.as_str().unwrap().parse().unwrap()).collect();
        assert_eq!(ids.len(), count, "{answer}");
        Ok(ids)
    }

    pub(crate) fn numbers(&self, count: u64) -> Result<RangeInclusive<u64>, Miss> {
        let answer = self.get(&format!("/v1/sequences/{SEQUENCE}/numbers?count={count}"))?;
        let number = |key| answer[key].as_str().unwrap().parse::<u64>().unwrap();
        assert_eq!(number("last") + 1 - number("first"), count, "{answer}");
        Ok(number("first")..=number("last"))
    }

    pub(crate) fn leaf_number(&self) -> Result<RangeInclusive<u64>, Miss> {
        let number = self.get(&format!("/api/segment/get/{SEQUENCE}"))?.as_u64().unwrap();
        Ok(number..=number)
    }

    /// Sends one pipeline with an `INCRBY` for each count, and appends the ranges to `out`.
    pub(crate) fn incrby(
        &mut self,
        counts: &[u64],
        out: &mut Vec<RangeInclusive<u64>>,
    ) -> Result<(), Miss> {
        // After a failure the connection is dropped, together with its unread replies.
        let mut redis = match self.redis.take() {
            Some(redis) => redis,
            None => BufReader::new(TcpStream::connect(("127.0.0.1", self.redis_port))?),
        };
        redis.get_ref().set_read_timeout(Some(PATIENCE))?;
        let commands = counts.iter().map(|count| format!("INCRBY {SEQUENCE} {count}\r\n"));
        redis.get_mut().write_all(commands.collect::<String>().as_bytes())?;
        for count in counts {
            let mut line = String::new();
            redis.read_line(&mut line)?;
            let reply = line.strip_suffix("\r\n");
            let reply = reply.ok_or(io::Error::from(io::ErrorKind::UnexpectedEof))?;
            if reply.starts_with("-TRYAGAIN ") {
                return Err(Miss::TryAgain);
            }
            let last = reply.strip_prefix(':').and_then(|last| last.parse::<u64>().ok());
            let last = last.unwrap_or_else(|| panic!("INCRBY: {reply}"));
            out.push(last + 1 - count..=last);
        }
        self.redis = Some(redis);
        Ok(())
    }

    fn get(&self, path: &str) -> Result<Value, Miss> {
        let mut answer = self.http.get(format!("{}{path}", self.url)).call()?;
        let body = answer.body_mut().read_to_string()?;
        match answer.status().as_u16() {
            200 => Ok(serde_json::from_str(&body).unwrap()),
            503 if answer.headers().contains_key("retry-after") => Err(Miss::TryAgain),
            status => panic!("{path}: status {status}: {body}"),
        }
    }
}
