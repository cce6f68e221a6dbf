//! Calls that may wait. Java starts such a call, and then polls it, parking its thread in between.
//!
//! **Invariant:** no native method waits for a store or for the clock. A virtual thread cannot leave
//! its carrier thread while it is in a native frame, so a few such calls would stop all others.

use std::pin::Pin;
use std::task::{Context, Poll};

use idgen_binding::{Error, Pending, SequenceHandle};
use jni::objects::{JClass, JObject};
use jni::sys::jlong;
use jni::{EnvUnowned, jni_mangle};

use crate::call::{halves, longs, run, strings};
use crate::handle::{Address, Handle};
use crate::slot::Slot;
use crate::wake::Waiter;

/// The result of a call. Java receives it as a `long[]` or a `String[]`.
pub(crate) enum Outcome {
    Longs(Vec<jlong>),
    Texts(Vec<Option<String>>),
    /// Java receives its address. If the caller has given up, the handle is dropped.
    Opened(Handle),
}

impl Outcome {
    pub(crate) const NOTHING: Self = Self::Longs(Vec::new());

    pub(crate) fn of_id(id: u128) -> Self {
        Self::Longs(halves(id).into())
    }

    pub(crate) fn of_sequence(sequence: SequenceHandle) -> Self {
        Self::Opened(Handle::Sequence(Slot::new(sequence)))
    }
}

struct Call {
    outcome: Pending<Outcome>,
    /// `None` until the first poll.
    waiter: Option<Waiter>,
}

/// The address of a [`Call`], as Java passes it. Only the thread that has started the call uses it,
/// and that thread releases it once.
#[derive(Default)]
#[repr(transparent)]
pub(crate) struct Started(jlong);

impl Started {
    /// Tells Java that there is nothing to wait for.
    pub(crate) const DONE: Self = Self(0);

    pub(crate) fn new<T>(
        call: impl Future<Output = Result<T, Error>> + Send + 'static,
        convert: impl FnOnce(T) -> Outcome + Send + 'static,
    ) -> Self {
        let outcome = Pending::new(async move { call.await.map(convert) });
        Self(Box::into_raw(Box::new(Call { outcome, waiter: None })) as jlong)
    }
}

/// Starts to close a handle.
#[jni_mangle("idgen.Native")]
pub fn close(env: EnvUnowned<'_>, _: JClass<'_>, handle: Address) -> Started {
    run(env, |_| match handle.close()? {
        Some(call) => Ok(Started::new(call, |()| Outcome::NOTHING)),
        None => Ok(Started::DONE),
    })
}

/// Returns the call's result. If it returns null instead, `thread` is unparked when it should poll
/// again.
#[jni_mangle("idgen.Native")]
pub fn poll<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    call: Started,
    thread: JObject<'local>,
) -> JObject<'local> {
    // SAFETY: the address is from `Started::new`, and no other thread uses it: see the type.
    let call = unsafe { &mut *(call.0 as *mut Call) };

    run(env, |env| {
        let waiter = match &call.waiter {
            Some(waiter) => waiter,
            None => call.waiter.insert(Waiter::new(env.new_global_ref(thread)?)),
        };
        let mut context = Context::from_waker(waiter.waker());
        let Poll::Ready(outcome) = Pin::new(&mut call.outcome).poll(&mut context) else {
            return Ok(JObject::null());
        };

        Ok(match outcome? {
            Outcome::Longs(values) => longs(env, &values)?.into(),
            Outcome::Texts(texts) => strings(env, texts)?.into(),
            Outcome::Opened(handle) => longs(env, &[Address::of(handle).into()])?.into(),
        })
    })
}

/// Frees a call, and cancels it if it has not ended.
#[jni_mangle("idgen.Native")]
pub fn release(env: EnvUnowned<'_>, _: JClass<'_>, call: Started) {
    run(env, |_| {
        // SAFETY: the address is from `Started::new`, and this is its last use: see the type.
        drop(unsafe { Box::from_raw(call.0 as *mut Call) });
        Ok(())
    });
}
