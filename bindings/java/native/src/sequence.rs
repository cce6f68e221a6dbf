//! The methods behind the class `Sequence`.

use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicI64};
use std::thread::{self, Thread};
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen_binding::{Run, SequenceHandle, batch_size, guard};
use jni::objects::{JByteBuffer, JClass, JLongArray, JString};
use jni::sys::{jint, jlong};
use jni::{EnvUnowned, jni_mangle};
use once_cell::race::OnceBox;

use crate::call::{Strings, longs, optional_text, run, strings, text};
use crate::handle::Address;
use crate::pending::{Outcome, Started};

/// Java takes a *run* of numbers, and may issue them without a native call until this value changes.
/// It is incremented a millisecond after a run was taken. Java then calls the library again, so a
/// restored snapshot is noticed as quickly for numbers as for ids.
static EPOCH: AtomicI64 = AtomicI64::new(0);

/// If `create_at` is negative, a missing sequence is an error.
#[jni_mangle("idgen.Native")]
pub fn open_sequence(
    env: EnvUnowned<'_>,
    _: JClass<'_>,
    name: JString<'_>,
    store: JString<'_>,
    create_at: jlong,
) -> Started {
    run(env, |env| {
        let name = text(env, &name)?;
        let store = optional_text(env, &store)?;
        let call = SequenceHandle::open(name, store, create_at.try_into().ok());
        Ok(Started::new(call, Outcome::of_sequence))
    })
}

/// Returns -1 if no number is in memory.
#[jni_mangle("idgen.Native")]
pub fn try_number(_: EnvUnowned<'_>, _: JClass<'_>, sequence: Address) -> jlong {
    let taken = guard(|| sequence.sequence()?.with(|sequence| sequence.try_take(1)));
    taken.ok().flatten().map_or(-1, |taken| taken.first.cast_signed())
}

/// Returns null if the numbers are not in memory.
#[jni_mangle("idgen.Native")]
pub fn try_numbers<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    sequence: Address,
    count: jint,
) -> JLongArray<'local> {
    run(env, |env| {
        let count = batch_size(count.into())? as u64;
        match sequence.sequence()?.get()?.try_take(count) {
            Some(taken) => longs(env, &numbers(taken)),
            None => Ok(JLongArray::null()),
        }
    })
}

/// Returns null if the numbers are not in memory.
#[jni_mangle("idgen.Native")]
pub fn try_texts<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    sequence: Address,
    count: jint,
) -> Strings<'local> {
    run(env, |env| match sequence.sequence()?.get()?.try_take_texts(batch_size(count.into())?) {
        Some(texts) => strings(env, texts.into_iter().map(Some).collect()),
        None => Ok(Strings::null()),
    })
}

#[jni_mangle("idgen.Native")]
pub fn take_numbers(env: EnvUnowned<'_>, _: JClass<'_>, sequence: Address, count: jint) -> Started {
    run(env, |_| {
        let call = sequence.sequence()?.get()?.take(batch_size(count.into())? as u64);
        Ok(Started::new(call, |taken| Outcome::Longs(numbers(taken))))
    })
}

#[jni_mangle("idgen.Native")]
pub fn take_texts(env: EnvUnowned<'_>, _: JClass<'_>, sequence: Address, count: jint) -> Started {
    run(env, |_| {
        let call = sequence.sequence()?.get()?.take_texts(batch_size(count.into())?);
        Ok(Started::new(call, |texts| Outcome::Texts(texts.into_iter().map(Some).collect())))
    })
}

/// Returns a buffer whose first `long` is the epoch.
#[jni_mangle("idgen.Native")]
pub fn epoch<'local>(env: EnvUnowned<'local>, _: JClass<'local>) -> JByteBuffer<'local> {
    // SAFETY: the library is never unloaded, and Java only reads the word, atomically.
    run(env, |env| Ok(unsafe { env.new_direct_byte_buffer(EPOCH.as_ptr().cast(), 8) }?))
}

/// Returns the first number, the count, the step and the epoch of a new run, or an empty array.
#[jni_mangle("idgen.Native")]
pub fn exchange<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    sequence: Address,
    unused: jlong,
    count: jlong,
) -> JLongArray<'local> {
    run(env, |env| {
        let epoch = EPOCH.load(SeqCst).cast_unsigned();
        let count = if count > 0 && end_epoch_soon() { count.cast_unsigned() } else { 0 };

        let lent =
            sequence.sequence()?.with(|sequence| sequence.exchange(unused.cast_unsigned(), count));
        let parts =
            lent.ok().flatten().into_iter().flat_map(|run| [run.first, run.count, run.step, epoch]);
        longs(env, &parts.map(u64::cast_signed).collect::<Vec<_>>())
    })
}

#[jni_mangle("idgen.Native")]
pub fn after_restore(env: EnvUnowned<'_>, _: JClass<'_>) {
    run(env, |_| {
        idgen_binding::after_restore();
        EPOCH.fetch_add(1, SeqCst);
        Ok(())
    });
}

/// Asks a background thread to increment [`EPOCH`] in a millisecond. Returns `false` if the thread
/// cannot be started.
fn end_epoch_soon() -> bool {
    static IS_DUE: AtomicBool = AtomicBool::new(false);
    static THREAD: OnceBox<Option<Thread>> = OnceBox::new();

    let end_epochs = || loop {
        #[allow(clippy::disallowed_methods, reason = "this is our own thread")]
        thread::park();
        SystemClock.wait(Duration::from_millis(1));
        // Clear the flag first. A caller that still found it set did not wake this thread, but it
        // read the epoch before the increment below.
        IS_DUE.store(false, SeqCst);
        EPOCH.fetch_add(1, SeqCst);
    };
    let start = || {
        let thread = thread::Builder::new().name("idgen-epoch".into());
        idgen_binding::without_signals(|| thread.spawn::<_, ()>(end_epochs)).ok()
    };
    let Some(thread) =
        THREAD.get_or_init(|| Box::new(start().map(|handle| handle.thread().clone())))
    else {
        return false;
    };

    if !IS_DUE.swap(true, SeqCst) {
        thread.unpark();
    }
    true
}

fn numbers(taken: Run) -> Vec<jlong> {
    taken.numbers().map(u64::cast_signed).collect()
}
