//! A forked child that generates ids when its parent asks, so that it can take turns with the parent.

use std::io::{self, Read, Write};
use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use idgen::generator::{Generator, Shared};
use idgen::lease::Leased;
use idgen_bench::{look, timed};

use crate::case::SAMPLE;
use crate::snowflake::Wide;

/// The request for a sample. Any other number asks for the time of that many calls.
const SEND_SAMPLE: u64 = 0;

pub(crate) struct Child {
    socket: UnixStream,
    pid: libc::pid_t,
    /// Keeps the folder of the lease.
    _ids: Leased<Shared<Wide>>,
}

impl Child {
    /// Forks a child that uses its copy of `ids`.
    pub(crate) fn with(ids: Leased<Shared<Wide>>) -> Self {
        let (socket, of_child) = UnixStream::pair().expect("two sockets");
        // SAFETY: the child uses only its socket, the allocator and a lease, which all work after
        // a fork. It leaves by `_exit`.
        let pid = unsafe { libc::fork() };
        assert!(pid >= 0, "no child");
        if pid == 0 {
            drop(socket);
            _ = answer(&of_child, &ids);
            // SAFETY: the call has no preconditions.
            unsafe { libc::_exit(0) };
        }
        Self { socket, pid, _ids: ids }
    }

    /// How long the child takes for this many ids.
    pub(crate) fn time(&self, calls: u64) -> Duration {
        send(&self.socket, &[calls]).expect("a child");
        Duration::from_nanos(receive(&self.socket, 1).expect("a time")[0])
    }

    /// `SAMPLE` ids from the child.
    pub(crate) fn sample(&self) -> Vec<u128> {
        send(&self.socket, &[SEND_SAMPLE]).expect("a child");
        receive(&self.socket, SAMPLE).expect("ids").into_iter().map(Into::into).collect()
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        _ = self.socket.shutdown(Shutdown::Both);
        // SAFETY: a null pointer asks for no status.
        unsafe { libc::waitpid(self.pid, std::ptr::null_mut(), 0) };
    }
}

/// Answers requests until the parent closes its socket.
fn answer(socket: &UnixStream, ids: &Leased<Shared<Wide>>) -> io::Result<()> {
    let next = || ids.generate().expect("an id");
    loop {
        let answer = match receive(socket, 1)?[0] {
            SEND_SAMPLE => (0..SAMPLE).map(|_| next().word()).collect(),
            calls => {
                let time = timed(|| (0..calls).for_each(|_| look(&next())));
                vec![u64::try_from(time.as_nanos()).expect("a short time")]
            }
        };
        send(socket, &answer)?;
    }
}

fn send(mut socket: &UnixStream, numbers: &[u64]) -> io::Result<()> {
    socket.write_all(&Vec::from_iter(numbers.iter().flat_map(|number| number.to_ne_bytes())))
}

fn receive(mut socket: &UnixStream, count: usize) -> io::Result<Vec<u64>> {
    let mut bytes = vec![[0; 8]; count];
    socket.read_exact(bytes.as_flattened_mut())?;
    Ok(bytes.into_iter().map(u64::from_ne_bytes).collect())
}
