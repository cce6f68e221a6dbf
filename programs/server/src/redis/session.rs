//! Carries out the commands of one connection.

use std::net::SocketAddr;
use std::sync::Arc;

use idgen_metrics::{Outcome, Requests};
use idgen_range::{Kind, Run};
use tokio::time::Instant;
use tracing::info;

use super::command::{Command, OK};
use super::transaction::{Effect, Reads};
use super::wire;
use crate::access::{Caller, Provenance};
use crate::log::ACCESS;
use crate::memory::{Reservation, UNCOUNTED};
use crate::refusal::{Reason, Refusal};
use crate::service::Service;
use crate::taken::Form;

/// The version of Redis that the server reports. Clients choose their commands by the version, and
/// 6.0.0 is the first with `HELLO`.
const REDIS_VERSION: &str = "6.0.0";

/// The memory that is reserved for the reply to each queued command.
const REPLY_BYTES: usize = 256;

pub(super) struct Session<'a> {
    service: &'a Service,
    requests: &'a Requests,
    /// The client's address, if the access log is on.
    logged_peer: Option<SocketAddr>,
    /// When the server began to process the current batch (the commands that arrived together). The
    /// metrics are updated once for each batch.
    began: Instant,
    /// How many commands in the current batch have taken numbers from a sequence.
    served: u64,
    token: Option<Vec<u8>>,
    caller: Result<Arc<Caller>, Refusal>,
    /// The version of the protocol: 2, or 3 after `HELLO 3`.
    version: u64,
    /// The commands since `MULTI`.
    queue: Option<Queue>,
    /// What the latest command has done with its key. Only `EXEC` reads this.
    effect: Option<Effect>,
    is_over: bool,
}

/// The commands of a transaction, which are queued between `MULTI` and `EXEC`. The server must
/// support transactions because the Python client redis-py wraps each pipeline in one.
#[derive(Default)]
struct Queue {
    /// The commands, encoded in the Redis protocol.
    bytes: Vec<u8>,
    len: usize,
    has_failed: bool,
    /// The memory that is reserved for the queue and its replies, in chunks of `UNCOUNTED` bytes.
    memory: Vec<Reservation>,
}

/// Writes a refusal with the code that Redis has for the same case.
pub(super) fn refuse(out: &mut Vec<u8>, refusal: &Refusal) {
    // Parsed text: Redis clients match these codes, and all wording that is copied from Redis.
    let code = match refusal.reason {
        Reason::Unauthorized => "NOAUTH",
        Reason::Forbidden => "NOPERM",
        reason if reason.retry_after().is_some() => "TRYAGAIN",
        _ => "ERR",
    };
    wire::error(out, code, &refusal.message);
}

impl<'a> Session<'a> {
    pub(super) fn new(service: &'a Service, requests: &'a Requests, peer: SocketAddr) -> Self {
        let caller = service.caller(None, Provenance::Direct);
        Self {
            service,
            requests,
            logged_peer: service.arguments.access_log.then_some(peer),
            began: Instant::now(),
            served: 0,
            token: None,
            caller,
            version: 2,
            queue: None,
            effect: None,
            is_over: false,
        }
    }

    /// Prepares for the commands that arrived together.
    pub(super) fn begin_batch(&mut self) {
        // Check the client's token again. Since the last batch, the server may have reloaded its
        // configuration, and the token may have been changed or removed.
        self.caller = self.service.caller(self.token.as_deref(), Provenance::Direct);
        self.began = Instant::now();
        self.served = 0;
    }

    pub(super) fn end_batch(&self) {
        if self.served > 0 {
            self.requests.record_many(Outcome::Ok, self.served, self.began.elapsed());
        }
    }

    /// Whether the client may stay idle without a time limit. This is true if the client is
    /// authorised (with or without a token) and is not in the middle of a transaction.
    pub(super) fn may_stay_idle(&self) -> bool {
        self.caller.is_ok() && self.queue.is_none()
    }

    pub(super) fn is_over(&self) -> bool {
        self.is_over
    }

    /// Carries out or queues a command, and appends its reply to `out`.
    pub(super) async fn answer(&mut self, words: &[&[u8]], out: &mut Vec<u8>) {
        let start = out.len();
        if let Err(refusal) = self.try_answer(words, out).await {
            refuse(out, &refusal);
            self.requests.record(refusal.reason.outcome(), self.began.elapsed());
            if let Some(queue) = &mut self.queue {
                *queue = Queue { has_failed: true, ..Queue::default() };
            }
        }

        if let Some(peer) = self.logged_peer {
            self.log(peer, words, &out[start..]);
        }
    }

    /// Writes a line of the access log. It names only a valid command and its key, because any other
    /// word may be a secret.
    #[cold]
    fn log(&self, peer: SocketAddr, words: &[&[u8]], reply: &[u8]) {
        let [name, arguments @ ..] = words else { return };
        let parsed = Command::parse(name, arguments).ok();
        let command = parsed.map(|_| String::from_utf8_lossy(name).to_uppercase());
        let key = parsed.and_then(Command::key);

        let code =
            reply.strip_prefix(b"-").and_then(|text| text.split(|byte| *byte == b' ').next());
        let error = code.and_then(|code| str::from_utf8(code).ok());

        let token = self.caller.as_ref().ok().map(|caller| caller.name.as_str());
        info!(target: ACCESS, %peer, token, command, key, error, "redis");
    }

    async fn try_answer(&mut self, words: &[&[u8]], out: &mut Vec<u8>) -> Result<(), Refusal> {
        let [name, arguments @ ..] = words else { return Ok(()) };
        let command = Command::parse(name, arguments)?;
        if !command.is_public() {
            self.caller()?;
        }

        match (command, &mut self.queue) {
            (Command::Exec, Some(_)) => Box::pin(self.exec(out)).await,
            (Command::Discard, Some(_)) => {
                self.queue = None;
                out.extend_from_slice(OK);
            }
            (Command::Multi, Some(_)) => wire::error(out, "ERR", "MULTI calls can not be nested"),
            (Command::Quit | Command::Http, _) | (_, None) => self.carry_out(command, out).await?,
            (_, Some(queue)) => {
                queue.push(words, self.service)?;
                out.extend_from_slice(b"+QUEUED\r\n");
            }
        }
        Ok(())
    }

    /// Carries out the queued commands. Unlike in Redis, this is not atomic: other clients may take
    /// numbers between two of the commands.
    async fn exec(&mut self, out: &mut Vec<u8>) {
        let Some(queue) = self.queue.take().filter(|queue| !queue.has_failed) else {
            return wire::error(out, "EXECABORT", "a command of the transaction was refused");
        };
        wire::number(out, b'*', queue.len);

        let mut reads = Reads::default();
        let mut rest = queue.bytes.as_slice();
        while let Ok((words, after)) = wire::read(rest) {
            rest = after;
            let start = out.len();
            self.effect = None;
            self.answer(words.as_slice(), out).await;

            match self.effect.zip(key_of(words.as_slice())) {
                Some((Effect::Read { exists }, key)) => reads.read(key, start..out.len(), exists),
                Some((Effect::Increment(run), key)) => {
                    reads.increment(key, run, self.is_cycle(key))
                }
                Some((Effect::Creation, key)) => reads.create(key),
                None => {}
            }
        }
        reads.correct(out);
    }

    fn is_cycle(&self, key: &str) -> bool {
        let sequence = self.service.sequences().cached(key);
        sequence.is_some_and(|sequence| matches!(sequence.kind(), Kind::Cycle { .. }))
    }

    async fn carry_out(&mut self, command: Command<'_>, out: &mut Vec<u8>) -> Result<(), Refusal> {
        match command {
            Command::Increase { key, by } => wire::number(out, b':', self.increase(key, by).await?),
            Command::Get { key } => {
                let last = self.last(key).await?;
                self.effect = Some(Effect::Read { exists: last.is_some() });
                match last {
                    Some(last) => wire::string(out, last.to_string().as_bytes()),
                    None => self.null(out),
                }
            }
            Command::IncreaseExisting { key, by } => match self.exists(key).await? {
                true => wire::number(out, b':', self.increase(key, by).await?),
                false => self.null(out),
            },
            Command::Exists { key } => wire::number(out, b':', u8::from(self.exists(key).await?)),
            // In Redis, -1 means that the key never expires, and -2 that it does not exist.
            Command::TimeToLive { key } => {
                wire::number(out, b':', if self.exists(key).await? { -1 } else { -2 });
            }
            // In Redis, 0 means that the expiry was not set.
            Command::Expire { key } => {
                self.caller()?.check_namespace(key)?;
                self.service.failure_log.note_expiry(key);
                wire::number(out, b':', 0);
            }
            Command::Create { key, value, replies_ok } => {
                let is_new = self.service.create(self.caller()?, key, value + 1).await?;
                self.effect = is_new.then_some(Effect::Creation);
                match (replies_ok, is_new) {
                    (true, true) => out.extend_from_slice(OK),
                    (true, false) => self.null(out),
                    (false, _) => wire::number(out, b':', u8::from(is_new)),
                }
            }
            Command::Auth { token } => {
                if self.log_in(token, out) {
                    out.extend_from_slice(OK);
                }
            }
            Command::Hello { version, token } => self.hello(version, token, out)?,
            Command::CachedScript => {
                wire::error(out, "NOSCRIPT", "No matching script. Please use EVAL.")
            }
            Command::Echo(text) => wire::string(out, text),
            Command::Info => {
                let rest = "server_name:idgen\r\nredis_mode:standalone\r\nloading:0\r\nrole:master";
                let info = format!("# Server\r\nredis_version:{REDIS_VERSION}\r\n{rest}\r\n");
                wire::string(out, info.as_bytes());
            }
            Command::Multi => {
                self.queue = Some(Queue::default());
                out.extend_from_slice(OK);
            }
            Command::Exec => wire::error(out, "ERR", "EXEC without MULTI"),
            Command::Discard => wire::error(out, "ERR", "DISCARD without MULTI"),
            Command::Constant(reply) => out.extend_from_slice(reply),
            Command::Quit => {
                self.is_over = true;
                out.extend_from_slice(OK);
            }
            Command::Http => {
                self.is_over = true;
                wire::error(out, "ERR", "this port speaks the Redis protocol, not HTTP");
            }
        }
        Ok(())
    }

    /// Takes `by` consecutive numbers, and returns the last of them.
    async fn increase(&mut self, key: &str, by: u64) -> Result<u64, Refusal> {
        if by == 0 {
            return Ok(self.last(key).await?.unwrap_or(0));
        }
        let form = if by > 1 { Form::Neighbours } else { Form::Numbers };
        let run: Run = self.service.take(self.caller()?, key, form, by).await?;
        self.served += 1;
        self.effect = Some(Effect::Increment(run));
        Ok(run.last())
    }

    async fn exists(&self, key: &str) -> Result<bool, Refusal> {
        match self.service.sequence(self.caller()?, key).await {
            Err(refusal) if refusal.reason == Reason::NotFound => Ok(false),
            opened => opened.map(|_| true),
        }
    }

    /// The last number that this server issued; `None` if there is no such sequence.
    async fn last(&self, key: &str) -> Result<Option<u64>, Refusal> {
        match self.service.sequence(self.caller()?, key).await {
            Ok(sequence) if matches!(sequence.kind(), Kind::Dated { .. }) => {
                let why = "this sequence issues strings, not numbers; use /v1/sequences/NAME/next";
                Err(Reason::BadRequest.because(why))
            }
            Ok(sequence) => match sequence.status().error {
                // The store may have lost writes, so higher numbers may have been issued. Return an
                // error, or a client could use this number to continue the counter elsewhere.
                Some(error @ idgen_range::Error::Stopped { .. }) => {
                    Err(self.service.advice(self.caller()?).refusal(&error))
                }
                _ => Ok(Some(sequence.last().unwrap_or(0))),
            },
            Err(refusal) if refusal.reason == Reason::NotFound => Ok(None),
            Err(refusal) => Err(refusal),
        }
    }

    fn hello(
        &mut self,
        version: Option<u64>,
        token: Option<&[u8]>,
        out: &mut Vec<u8>,
    ) -> Result<(), Refusal> {
        let version @ (2 | 3) = version.unwrap_or(self.version) else {
            wire::error(out, "NOPROTO", "unsupported protocol version");
            return Ok(());
        };
        if token.is_some_and(|token| !self.log_in(token, out)) {
            return Ok(());
        }
        self.caller()?;

        self.version = version;

        // The reply is a map of seven entries. Version 2 has no maps, and uses a flat array.
        out.extend_from_slice(if version == 3 { b"%7\r\n" } else { b"*14\r\n" });
        let texts =
            ["server", "idgen", "version", REDIS_VERSION, "mode", "standalone", "role", "master"];
        texts.iter().for_each(|text| wire::string(out, text.as_bytes()));
        for (key, marker, value) in
            [("proto", b':', version), ("id", b':', 1), ("modules", b'*', 0)]
        {
            wire::string(out, key.as_bytes());
            wire::number(out, marker, value);
        }
        Ok(())
    }

    /// Returns whether the token is valid. If it is not, writes the error.
    fn log_in(&mut self, token: &[u8], out: &mut Vec<u8>) -> bool {
        let caller = self.service.caller(Some(token), Provenance::Direct);
        if let Err(refusal) = caller {
            wire::error(out, "WRONGPASS", &refusal.message);
            self.requests.record(Outcome::Denied, self.began.elapsed());
            return false;
        }
        self.token = Some(token.into());
        self.caller = caller;
        true
    }

    fn caller(&self) -> Result<&Caller, Refusal> {
        self.caller.as_deref().map_err(Refusal::clone)
    }

    fn null(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(if self.version == 3 { b"_\r\n" } else { b"$-1\r\n" });
    }
}

fn key_of<'a>(words: &[&'a [u8]]) -> Option<&'a str> {
    let (name, arguments) = words.split_first()?;
    Command::parse(name, arguments).ok()?.key()
}

impl Queue {
    fn push(&mut self, words: &[&[u8]], service: &Service) -> Result<(), Refusal> {
        wire::number(&mut self.bytes, b'*', words.len());
        words.iter().for_each(|word| wire::string(&mut self.bytes, word));
        self.len += 1;

        let chunks = (self.bytes.capacity() + self.len * REPLY_BYTES) / UNCOUNTED;
        let limit = service.config().limits.answer_memory();
        if chunks * UNCOUNTED > limit {
            return Err(Reason::TooLarge.because(format!(
                "this transaction needs more than the {} MiB of memory for large responses \
                 (limits.answer-memory-mib); send fewer commands at once",
                limit >> 20
            )));
        }

        while self.memory.len() < chunks {
            self.memory.push(service.reserve(UNCOUNTED)?);
        }
        Ok(())
    }
}
