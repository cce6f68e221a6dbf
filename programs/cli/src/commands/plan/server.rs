//! Measures the latency of a request to a ticket server (a central server that hands out ids). If
//! the user passes no URL of a running `idgen serve`, we start a minimal counter server on the
//! loopback interface and measure that instead.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream, ToSocketAddrs};
use std::thread;
use std::time::Duration;

use idgen::input::excerpt;
use idgen::plan::{Architecture, Plan};

use super::timing::{TIMEOUT, median};
use crate::exit::Failure;

/// The most bytes to read from one HTTP response. A response with one id is much shorter.
const MAX_ANSWER_BYTES: u64 = 16 * 1_024;

pub(super) fn measure(plan: &mut Plan, url: Option<&str>) -> Result<(), Failure> {
    let (time, method) = match url {
        Some(url) => (time_server(url)?, "GET /v1/ids of your server, on one connection"),
        None => (
            time_loopback()?,
            "a bare counter over loopback TCP, as a lower bound; pass --server-url to measure a \
             real server",
        ),
    };
    plan.set_latency(Architecture::TicketServer, time, method);
    Ok(())
}

fn time_server(url: &str) -> Result<Duration, Failure> {
    let host = url.strip_prefix("http://").unwrap_or(url).trim_end_matches('/');
    let is_plain =
        host.chars().all(|letter| letter.is_ascii_alphanumeric() || ".-_:[]".contains(letter));
    if !is_plain || !host.contains(':') {
        return Err(Failure::Usage("--server-url must have the form http://HOST:PORT".into()));
    }

    let mut connection = BufReader::new(connect(host).map_err(failed)?);
    let request = format!("GET /v1/ids HTTP/1.1\r\nHost: {host}\r\n\r\n");
    median(Duration::ZERO, &mut || {
        connection.get_mut().write_all(request.as_bytes()).map_err(failed)?;
        read_answer(&mut connection.by_ref().take(MAX_ANSWER_BYTES)).map_err(failed)
    })
}

fn read_answer(answer: &mut dyn BufRead) -> io::Result<()> {
    let mut line = String::new();
    if answer.read_line(&mut line)? == 0 {
        return Err(io::Error::other("it closed the connection without an answer"));
    }
    if !line.starts_with("HTTP/1.1 200") {
        return Err(io::Error::other(format!("it answered '{}'", excerpt(line.trim()))));
    }

    let mut length: Option<u16> = None;
    while !line.trim().is_empty() {
        line.clear();
        answer.read_line(&mut line)?;
        if let Some(value) = line.to_ascii_lowercase().strip_prefix("content-length:") {
            length = value.trim().parse().ok();
        }
    }

    let length =
        length.ok_or_else(|| io::Error::other("it does not respond like `idgen serve`"))?;
    answer.read_exact(&mut vec![0; length.into()])
}

fn time_loopback() -> Result<Duration, Failure> {
    let mut client = start_counter().map_err(failed)?;
    median(Duration::ZERO, &mut || {
        client.write_all(&[0]).and_then(|()| client.read_exact(&mut [0; 8])).map_err(failed)
    })
}

/// Starts a server thread that replies to each byte with the next number. Returns a connection to
/// it. The thread ends when that connection is closed.
fn start_counter() -> io::Result<TcpStream> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let client = connect(&listener.local_addr()?.to_string())?;
    let (mut server, _) = listener.accept()?;

    thread::Builder::new().spawn(move || {
        (1_u64..).try_for_each(|number| {
            server.read_exact(&mut [0])?;
            server.write_all(&number.to_be_bytes())
        })
    })?;
    Ok(client)
}

fn connect(host: &str) -> io::Result<TcpStream> {
    let mut stream = Err(io::Error::other("its host name does not resolve to an address"));
    for address in host.to_socket_addrs()? {
        stream = stream.or_else(|_| TcpStream::connect_timeout(&address, TIMEOUT));
    }
    let stream = stream?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    Ok(stream)
}

fn failed(error: io::Error) -> Failure {
    let why = match error.kind() {
        io::ErrorKind::WouldBlock => format!("no answer in {TIMEOUT:?}"),
        _ => error.to_string(),
    };
    Failure::Data(format!("cannot measure the ticket server: {why}"))
}
