//! Measures one call of a generator. `Metered` and the handles of `idgen` both report through it.

use core::ops::Range;

use idgen_core::layout::Layout;
use idgen_core::{GenerateError, Stall};

use super::Meter;
use crate::clock::CallStart;

/// A call that is being timed. Without a meter, its methods record nothing.
pub struct Call<'a> {
    timing: Option<(&'a Meter, CallStart)>,
    has_stalled: bool,
}

impl<'a> Call<'a> {
    /// Starts timing a call.
    #[inline]
    #[must_use]
    pub fn begin(meter: Option<&'a Meter>) -> Self {
        Self { timing: meter.map(|meter| (meter, meter.0.clock.start())), has_stalled: false }
    }

    /// Makes an attempt that does not wait, so that the meter sees a stall that a waiting method
    /// would hide. After `None`, call that method.
    #[inline]
    pub fn attempt<T>(&mut self, attempt: impl FnOnce() -> Result<T, Stall>) -> Option<T> {
        let (meter, _) = self.timing?;
        let made = attempt().inspect_err(|stall| meter.stalled(stall));
        self.has_stalled |= made.is_err();
        made.ok()
    }

    /// Continues a batch after `filled` ids, for as long as `attempt` succeeds. Returns the part of
    /// `out` that the caller must then fill with a waiting method, which is empty at the end.
    #[inline]
    pub fn fill_without_waiting<I>(
        &self,
        out: &mut [I],
        mut filled: usize,
        layout: &Layout,
        attempt: impl Fn(&mut [I]) -> Result<usize, Stall>,
    ) -> Range<usize> {
        let Some((meter, _)) = self.timing else { return filled..out.len() };
        while filled < out.len() {
            match attempt(&mut out[filled..]) {
                Ok(len) => filled += len,
                Err(stall) => {
                    meter.stalled(&stall);
                    let len = ids_to_wait_for(&stall, layout).min(out.len() - filled);
                    return filled..filled + len;
                }
            }
        }
        filled..filled
    }

    /// Ends a call for one id.
    #[inline]
    pub fn end<I: Copy + Into<u128>>(self, made: &Result<I, GenerateError>) {
        match made {
            Ok(id) => self.end_with_id((*id).into()),
            Err(_) => self.end_batch::<I>(&[], false),
        }
    }

    /// Ends a call for one id that could not wait. A stall is not a failure.
    #[inline]
    pub fn end_attempt<I: Copy + Into<u128>>(self, made: &Result<I, Stall>) {
        match made {
            Ok(id) => self.end_with_id((*id).into()),
            Err(stall) => self.end_stalled(stall),
        }
    }

    /// Ends a call that has filled the front of `out` without waiting.
    #[inline]
    pub fn end_batch_attempt<I: Copy + Into<u128>>(self, out: &[I], made: &Result<usize, Stall>) {
        match made {
            Ok(len) => self.end_batch(&out[..*len], true),
            Err(stall) => self.end_stalled(stall),
        }
    }

    /// Ends a call that has generated these ids, and has then succeeded or failed.
    #[inline]
    pub fn end_batch<I: Copy + Into<u128>>(self, ids: &[I], is_complete: bool) {
        let Some((meter, start)) = self.timing else { return };
        let time = meter.0.clock.stop(start);
        meter.record(ids, time);
        if !is_complete {
            meter.record_failure(time, ids.is_empty());
        }
    }

    #[inline]
    fn end_with_id(self, id: u128) {
        if let Some((meter, start)) = self.timing {
            meter.record_sample(id, meter.0.clock.stop(start), self.has_stalled);
        }
    }

    fn end_stalled(self, stall: &Stall) {
        if let Some((meter, _)) = self.timing {
            meter.stalled(stall);
        }
    }
}

impl core::fmt::Debug for Call<'_> {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Call").finish_non_exhaustive()
    }
}

/// Returns how many ids a batch waits for after a stall.
///
/// A wait for more than one tick would hide an overflow from the meter. A wait for fewer ids would
/// lose the rest of the tick to other callers, which an unmeasured batch does not.
fn ids_to_wait_for(stall: &Stall, layout: &Layout) -> usize {
    match stall {
        Stall::SequenceExhausted { .. } => 2_usize.saturating_pow(layout.sequence_bits()),
        _ => 1,
    }
}
