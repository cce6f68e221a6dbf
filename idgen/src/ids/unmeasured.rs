//! Stands in for `idgen_metrics::Call` without the `metrics` feature, so that `Handle` needs no `cfg`
//! in each call. It behaves like a call without a meter.

#![expect(clippy::unused_self, reason = "the methods have the signatures of the real ones")]

use std::marker::PhantomData;
use std::ops::Range;

use idgen_core::layout::Layout;

pub(super) struct Call<'a>(PhantomData<&'a ()>);

impl Call<'_> {
    pub(super) const fn begin() -> Self {
        Self(PhantomData)
    }

    pub(super) fn attempt<T, E>(&mut self, _: impl FnOnce() -> Result<T, E>) -> Option<T> {
        None
    }

    pub(super) fn fill_without_waiting<I, R>(
        &self,
        out: &[I],
        filled: usize,
        _: &Layout,
        _: impl Fn(&mut [I]) -> R,
    ) -> Range<usize> {
        filled..out.len()
    }

    pub(super) const fn end<R>(self, _: &R) {}

    pub(super) const fn end_attempt<R>(self, _: &R) {}

    pub(super) const fn end_batch_attempt<I, R>(self, _: &[I], _: &R) {}

    pub(super) const fn end_batch<I>(self, _: &[I], _: bool) {}
}
