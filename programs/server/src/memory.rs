//! Limits the total memory that all connections together may use for large answers.
//!
//! Without this limit, clients that ask for large batches and never read them could use
//! `max-connections` times the size of a batch.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use crate::refusal::{Reason, Refusal};

/// Answers of up to this many bytes do not count towards the limit. Requests for single ids
/// therefore still succeed when the limit is reached.
pub(crate) const UNCOUNTED: usize = 16 * 1_024;

/// Counts the bytes that are reserved.
#[derive(Debug, Default)]
pub(crate) struct Memory(Arc<AtomicUsize>);

/// Reserved bytes. Dropping the reservation frees them.
#[derive(Debug)]
pub(crate) struct Reservation {
    reserved: Arc<AtomicUsize>,
    bytes: usize,
}

impl Memory {
    /// An empty buffer with room for this many bytes.
    pub(crate) fn buffer(&self, bytes: usize, limit: usize) -> Result<Buffer, Refusal> {
        let reservation = (bytes > UNCOUNTED).then(|| self.reserve(bytes, limit)).transpose()?;
        Ok(Buffer { bytes: Vec::with_capacity(bytes), _reservation: reservation })
    }

    /// Copies a finished answer into a buffer. One that exceeds `limit` takes all of it, because
    /// its client cannot ask for less.
    pub(crate) fn copy(&self, answer: &[u8], limit: usize) -> Result<Buffer, Refusal> {
        let reservation = self.reserve(answer.len().min(limit), limit)?;
        Ok(Buffer { bytes: answer.into(), _reservation: Some(reservation) })
    }

    /// Reserves bytes, unless all reservations together would exceed `limit`.
    pub(crate) fn reserve(&self, bytes: usize, limit: usize) -> Result<Reservation, Refusal> {
        let add = |reserved: usize| reserved.checked_add(bytes).filter(|sum| *sum <= limit);
        match self.0.try_update(Relaxed, Relaxed, add) {
            Ok(_) => Ok(Reservation { reserved: Arc::clone(&self.0), bytes }),
            Err(_) => Err(Reason::Busy.because(format!(
                "all {} MiB of memory for large responses are in use; retry, or ask for fewer ids at once",
                limit >> 20
            ))),
        }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.reserved.fetch_sub(self.bytes, Relaxed);
    }
}

/// The bytes of an answer. Their memory stays reserved until the client has read them.
#[derive(Debug)]
pub(crate) struct Buffer {
    pub(crate) bytes: Vec<u8>,
    _reservation: Option<Reservation>,
}

impl AsRef<[u8]> for Buffer {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}
