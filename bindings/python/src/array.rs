//! Writes ids into a NumPy array, or any other writable buffer.

use idgen_binding::Ids;
use pyo3::buffer::PyUntypedBuffer;
use pyo3::prelude::*;

use crate::call::{Result, helper, invalid, wait};

pub(crate) fn fill(ids: &Ids, array: &Bound<'_, PyAny>) -> Result<()> {
    let py = array.py();
    let (view, count, is_signed): (Bound<'_, PyAny>, usize, bool) =
        helper(py, "memory_of")?.call1((array, ids.bits()))?.extract()?;
    let buffer = PyUntypedBuffer::get(&view)?;

    let mut next = buffer.buf_ptr().cast::<u8>();
    let write = |made: &[u128]| -> Result<()> {
        // SAFETY: the buffer is writable and has room for `count` ids, and `fill` passes exactly
        // that many. While `buffer` lives, its memory is neither moved nor freed.
        let all_bits = unsafe { write(made, ids.bits(), &mut next) };
        if is_signed && all_bits >> 63 != 0 {
            return Err(invalid("these ids do not fit a signed integer; use an array of uint64"));
        }
        Ok(py.check_signals()?)
    };
    ids.fill(count, write, |pending| wait(py, pending))
}

/// Writes 64-bit ids as native integers and others as 16 bytes, highest first, and moves `next` on.
/// Returns the bitwise or of the 64-bit ids.
///
/// # Safety
/// `next` must point to room for the ids. It need not be aligned.
#[expect(clippy::cast_possible_truncation, reason = "the upper half of a 64-bit id is 0")]
unsafe fn write(ids: &[u128], bits: u8, next: &mut *mut u8) -> u64 {
    let start = *next;
    let mut all_bits = 0;

    // SAFETY: the caller promises the room.
    unsafe {
        if bits == 64 {
            for (index, &id) in ids.iter().enumerate() {
                all_bits |= id as u64;
                start.cast::<u64>().add(index).write_unaligned(id as u64);
            }
        } else {
            for (index, id) in ids.iter().enumerate() {
                start.cast::<[u8; 16]>().add(index).write(id.to_be_bytes());
            }
        }
        *next = start.add(ids.len() * usize::from(bits / 8));
    }
    all_bits
}
