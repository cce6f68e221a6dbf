//! Parses the Redis commands that the server supports. These are the commands for counters, and the
//! commands that clients send automatically when they connect.

use idgen::clock::{Clock, SystemClock};
use idgen::input::excerpt;

use crate::refusal::{Reason, Refusal};

#[derive(Clone, Copy, Debug)]
pub(super) enum Command<'a> {
    /// `INCR` and `INCRBY`.
    Increase {
        key: &'a str,
        by: u64,
    },
    /// `INCRBY` on a sequence that exists. For an unknown name, the reply is null.
    IncreaseExisting {
        key: &'a str,
        by: u64,
    },
    Get {
        key: &'a str,
    },
    Exists {
        key: &'a str,
    },
    /// `TTL` and `PTTL`.
    TimeToLive {
        key: &'a str,
    },
    /// `EXPIRE`, `PEXPIRE`, `EXPIREAT` and `PEXPIREAT` with a future time. They have no effect.
    Expire {
        key: &'a str,
    },
    /// `SETNX` and `SET … NX`, which differ only in their reply.
    Create {
        key: &'a str,
        value: u64,
        replies_ok: bool,
    },
    /// `EVALSHA`. After any error other than `NOSCRIPT`, Redisson resends it forever.
    CachedScript,
    Auth {
        token: &'a [u8],
    },
    Hello {
        version: Option<u64>,
        token: Option<&'a [u8]>,
    },
    Echo(&'a [u8]),
    Info,
    Multi,
    Exec,
    Discard,
    Quit,
    /// A command that does nothing on this server, and always gets the given reply.
    Constant(&'static [u8]),
    /// A line of an HTTP request. The server closes the connection when it sees one. Otherwise a
    /// malicious web page could send an HTTP request to this port, and have its body run as Redis
    /// commands.
    Http,
}

pub(super) const OK: &[u8] = b"+OK\r\n";

/// If one of these commands cannot be parsed, the error is "wrong number of arguments" instead of
/// "unknown command".
const KNOWN: &[&str] =
    &["INCR", "INCRBY", "GET", "EXISTS", "SETNX", "AUTH", "ECHO", "SELECT", "TTL", "PTTL"];

/// The scripts with which django-redis increases a counter, without their white space. If the server
/// refused them, the library would try `GET` and `SET` instead.
const INCREASE: &[u8] = b"returnredis.call('INCRBY',KEYS[1],ARGV[1])";
const INCREASE_EXISTING: &[u8] = b"localexists=redis.call('EXISTS',KEYS[1])if(exists==1)then\
                                   returnredis.call('INCRBY',KEYS[1],ARGV[1])elsereturnfalseend";

impl<'a> Command<'a> {
    pub(super) fn parse(name: &[u8], arguments: &[&'a [u8]]) -> Result<Self, Refusal> {
        let mut buffer = [0; 16];
        let upper = buffer.get_mut(..name.len()).unwrap_or_default();
        upper.iter_mut().zip(name).for_each(|(place, byte)| *place = byte.to_ascii_uppercase());

        Ok(match (&*upper, arguments) {
            (b"INCR", [key]) => Self::Increase { key: text(key)?, by: 1 },
            (b"INCRBY", [key, by]) => Self::Increase { key: text(key)?, by: number(by)? },
            (b"GET", [key]) => Self::Get { key: text(key)? },
            (b"EXISTS", [key]) => Self::Exists { key: text(key)? },
            (b"TTL" | b"PTTL", [key]) => Self::TimeToLive { key: text(key)? },
            (b"EXPIRE" | b"PEXPIRE", [key, time, ..]) if number(time)? > 0 => {
                Self::Expire { key: text(key)? }
            }
            (b"EXPIREAT", [key, time, ..]) if is_future(number(time)?.saturating_mul(1_000)) => {
                Self::Expire { key: text(key)? }
            }
            (b"PEXPIREAT", [key, time, ..]) if is_future(number(time)?) => {
                Self::Expire { key: text(key)? }
            }
            (b"EVAL", [script, b"1", key, by]) if is_script(script, INCREASE) => {
                Self::Increase { key: text(key)?, by: number(by)? }
            }
            (b"EVAL", [script, b"1", key, by]) if is_script(script, INCREASE_EXISTING) => {
                Self::IncreaseExisting { key: text(key)?, by: number(by)? }
            }
            (b"EVALSHA" | b"EVALSHA_RO", _) => Self::CachedScript,
            (b"SETNX", [key, value]) => {
                Self::Create { key: text(key)?, value: number(value)?, replies_ok: false }
            }
            (b"SET", [key, value, option]) if option.eq_ignore_ascii_case(b"NX") => {
                Self::Create { key: text(key)?, value: number(value)?, replies_ok: true }
            }
            (b"AUTH", [token] | [_, token]) => Self::Auth { token },
            (b"HELLO", _) => Self::hello(arguments)?,
            (b"PING", []) => Self::Constant(b"+PONG\r\n"),
            (b"PING" | b"ECHO", [text]) => Self::Echo(text),
            (b"INFO", _) => Self::Info,
            (b"MULTI", []) => Self::Multi,
            (b"EXEC", []) => Self::Exec,
            (b"DISCARD", []) => Self::Discard,
            (b"QUIT", _) => Self::Quit,
            (b"SELECT", [_]) => Self::Constant(OK),
            (b"CLIENT", [action, ..]) if is_any(action, &["SETNAME", "SETINFO"]) => {
                Self::Constant(OK)
            }
            (b"POST" | b"HOST:", _) => Self::Http,
            (b"SET" | b"GETSET" | b"DEL" | b"UNLINK" | b"DECR" | b"DECRBY", _)
            | (b"EXPIRE" | b"PEXPIRE" | b"EXPIREAT" | b"PEXPIREAT", _) => {
                return Err(bad("a sequence never goes back, and never expires; \
                                `idgen sequence set NAME N --store URL` moves it forward"));
            }
            _ => return Err(unknown(name)),
        })
    }

    /// Whether a client may send the command before it has shown a token.
    pub(super) const fn is_public(self) -> bool {
        matches!(self, Self::Auth { .. } | Self::Hello { .. } | Self::Quit | Self::Http)
    }

    /// The sequence that the command is about.
    pub(super) const fn key(self) -> Option<&'a str> {
        match self {
            Self::Increase { key, .. }
            | Self::IncreaseExisting { key, .. }
            | Self::Get { key }
            | Self::Exists { key }
            | Self::TimeToLive { key }
            | Self::Expire { key }
            | Self::Create { key, .. } => Some(key),
            _ => None,
        }
    }

    fn hello(arguments: &[&'a [u8]]) -> Result<Self, Refusal> {
        let version = arguments.first().map(|version| number(version)).transpose()?;
        let mut options = arguments.get(1..).unwrap_or_default();
        let mut token = None;

        loop {
            options = match options {
                [] => return Ok(Self::Hello { version, token }),
                [option, _user, password, rest @ ..] if is_any(option, &["AUTH"]) => {
                    token = Some(*password);
                    rest
                }
                [option, _name, rest @ ..] if is_any(option, &["SETNAME"]) => rest,
                _ => return Err(bad("syntax error in the options of HELLO")),
            };
        }
    }
}

fn unknown(name: &[u8]) -> Refusal {
    let shown = excerpt(&String::from_utf8_lossy(name));
    match is_any(name, KNOWN) {
        true => bad(&format!("wrong number of arguments for '{}' command", shown.to_lowercase())),
        false => bad(&format!(
            "unknown command '{shown}'; idgen supports counter commands such as INCR, INCRBY and \
             GET"
        )),
    }
}

fn is_future(unix_millis: u64) -> bool {
    i128::from(unix_millis) > SystemClock.wall().as_millis()
}

fn is_script(script: &[u8], known: &[u8]) -> bool {
    script.iter().filter(|byte| !byte.is_ascii_whitespace()).eq(known)
}

fn is_any(word: &[u8], names: &[&str]) -> bool {
    names.iter().any(|name| word.eq_ignore_ascii_case(name.as_bytes()))
}

fn text(key: &[u8]) -> Result<&str, Refusal> {
    str::from_utf8(key).map_err(|_| bad("a key must be valid UTF-8"))
}

fn number(word: &[u8]) -> Result<u64, Refusal> {
    let signed = str::from_utf8(word).ok().and_then(|text| text.parse::<i64>().ok());
    let signed = signed.ok_or_else(|| bad("value is not an integer or out of range"))?;
    signed.try_into().map_err(|_| bad("value is negative, and a sequence never goes back"))
}

fn bad(message: &str) -> Refusal {
    Reason::BadRequest.because(message)
}
