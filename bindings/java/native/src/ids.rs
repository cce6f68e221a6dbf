//! The methods behind the class `Ids`.
//!
//! A method whose name begins with `try_` uses only what is in memory. If it has no result, Java
//! starts the call that waits.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use idgen_binding::{Error, Ids, Options};
use jni::objects::{JClass, JLongArray, JString};
use jni::sys::{jboolean, jint, jlong};
use jni::{EnvUnowned, jni_mangle};

use crate::call::{Strings, halves, longs, optional_text, run, strings, text, whole};
use crate::handle::{Address, Handle};
use crate::pending::{Outcome, Started};
use crate::slot::Slot;

/// Stands for no id. As an id, it would be the very last one of a layout, which is then skipped.
const NO_ID: jlong = -1;

/// How many ids `try_fill` generates at a time. They fit in the CPU's L1 cache.
const CHUNK: usize = 1_024;

/// A negative `node` or `max_wait_nanos` means the default.
#[jni_mangle("idgen.Native")]
pub fn open_ids(
    env: EnvUnowned<'_>,
    _: JClass<'_>,
    scheme: JString<'_>,
    store: JString<'_>,
    node: jlong,
    max_wait_nanos: jlong,
    spread: jboolean,
    is_measured: jboolean,
    declines_reserve: jboolean,
    block_bits: jint,
    origin: JString<'_>,
) -> Started {
    run(env, |env| {
        let options = Options {
            store: optional_text(env, &store)?,
            node: node.try_into().ok(),
            max_wait: max_wait_nanos.try_into().ok().map(Duration::from_nanos),
            spread,
            declines_reserve,
            block_bits: block_bits.cast_unsigned(),
            origin: optional_text(env, &origin)?,
            ..Options::of(text(env, &scheme)?)
        };
        let call = Ids::open_measured(options, is_measured);
        Ok(Started::new(call, |ids| Outcome::Opened(Handle::Ids(Slot::of_ids(ids)))))
    })
}

#[jni_mangle("idgen.Native")]
pub fn ids_for_test(
    env: EnvUnowned<'_>,
    _: JClass<'_>,
    scheme: JString<'_>,
    seed: jlong,
) -> Address {
    run(env, |env| {
        let ids = Ids::for_test(&text(env, &scheme)?, seed.cast_unsigned())?;
        Ok(Address::of(Handle::Ids(Slot::of_ids(ids))))
    })
}

#[jni_mangle("idgen.Native")]
pub fn try_long(env: EnvUnowned<'_>, _: JClass<'_>, ids: Address) -> jlong {
    run(env, |_| Ok(ids.ids()?.with(Ids::try_generate)?.map_or(NO_ID, |id| halves(id)[1])))
}

#[jni_mangle("idgen.Native")]
pub fn try_halves<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    ids: Address,
) -> JLongArray<'local> {
    run(env, |env| match ids.ids()?.with(Ids::try_generate)? {
        Some(id) => longs(env, &halves(id)),
        None => Ok(JLongArray::null()),
    })
}

#[jni_mangle("idgen.Native")]
pub fn try_text<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    ids: Address,
) -> JString<'local> {
    run(env, |env| match ids.ids()?.with(|ids| ids.try_generate().map(|id| ids.text(id)))? {
        Some(text) => Ok(env.new_string(text.as_str())?),
        None => Ok(JString::null()),
    })
}

/// Starts a call whose result is the halves of an id.
#[jni_mangle("idgen.Native")]
pub fn generate(env: EnvUnowned<'_>, _: JClass<'_>, ids: Address) -> Started {
    run(env, |_| Ok(Started::new(ids.ids()?.get()?.generate(), Outcome::of_id)))
}

/// Starts a call whose result is the next 64-bit ids for an array that lacks `missing` ones.
#[jni_mangle("idgen.Native")]
pub fn generate_chunk(env: EnvUnowned<'_>, _: JClass<'_>, ids: Address, missing: jint) -> Started {
    run(env, |_| {
        // Busy threads would take the rest of the tick, so one id for each wait is too few.
        let count = usize::try_from(missing).map_err(Error::invalid)?.min(CHUNK);
        let call = ids.ids()?.get()?.generate_batch(count);
        Ok(Started::new(call, |ids| Outcome::Longs(ids.iter().map(|&id| halves(id)[1]).collect())))
    })
}

/// Fills the array from the index `start` towards `end`, and returns the index that it has reached.
#[jni_mangle("idgen.Native")]
pub fn try_fill(
    env: EnvUnowned<'_>,
    _: JClass<'_>,
    ids: Address,
    out: JLongArray<'_>,
    start: jint,
    end: jint,
) -> jint {
    let mut reached =
        if start == 0 { fill_at_once(&env, ids, &out, end).unwrap_or(0) } else { start };
    if end > 0 && reached == end {
        return end;
    }

    run(env, |env| {
        let ids = ids.ids()?.get()?;
        if ids.is_closed() {
            return Err(Error::closed().into());
        }

        let mut missing = usize::try_from(end - reached).map_err(Error::invalid)?;
        let mut words = vec![0; missing.min(CHUNK)];
        let mut chunk = Vec::new();
        while let made @ 1.. = ids.try_fill(&mut words[..missing.min(CHUNK)]) {
            chunk.clear();
            chunk.extend(words[..made].iter().map(|&id| halves(id)[1]));
            out.set_region(env, reached, &chunk)?;

            reached += jint::try_from(made).map_err(Error::invalid)?;
            missing -= made;
        }
        Ok(reached)
    })
}

/// Fills the front of a short array without a lock or an allocation, and returns the number of ids.
fn fill_at_once(
    env: &EnvUnowned<'_>,
    ids: Address,
    out: &JLongArray<'_>,
    count: jint,
) -> Option<jint> {
    let mut words = [0; 128];
    let wanted = words.get_mut(..usize::try_from(count).ok()?)?;
    let made = catch_unwind(AssertUnwindSafe(|| ids.if_busy_ids(|ids| Some(ids.try_fill(wanted)))));
    let made = made.ok()??.try_into().ok()?;

    let env = env.as_raw();
    let longs = words.map(|id| halves(id)[1]);
    // SAFETY: the JVM has passed `env` and `out`, and checks the array's bounds. `longs` has `made` ids.
    unsafe { ((**env).v1_1.SetLongArrayRegion)(env, out.as_raw(), 0, made, longs.as_ptr()) };
    Some(made)
}

#[jni_mangle("idgen.Native")]
pub fn try_long_for(env: EnvUnowned<'_>, _: JClass<'_>, ids: Address, shard: jlong) -> jlong {
    let attempt = |ids: &Ids| ids.try_generate_for(shard.cast_unsigned());
    let id = catch_unwind(AssertUnwindSafe(|| ids.if_busy_ids(attempt))).ok().flatten();
    let id = id.or_else(|| run(env, |_| Ok(ids.ids()?.with(attempt)?)));
    id.map_or(NO_ID, |id| halves(id)[1])
}

#[jni_mangle("idgen.Native")]
pub fn try_halves_for<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    ids: Address,
    shard: jlong,
) -> JLongArray<'local> {
    run(env, |env| match ids.ids()?.with(|ids| ids.try_generate_for(shard.cast_unsigned()))? {
        Some(id) => longs(env, &halves(id)),
        None => Ok(JLongArray::null()),
    })
}

/// Starts a call whose result is the halves of an id.
#[jni_mangle("idgen.Native")]
pub fn generate_for(env: EnvUnowned<'_>, _: JClass<'_>, ids: Address, shard: jlong) -> Started {
    run(env, |_| {
        let call = ids.ids()?.get()?.generate_for(shard.cast_unsigned());
        let call = async move { call.await.map_err(|error| with_sign(error, shard)) };
        Ok(Started::new(call, Outcome::of_id))
    })
}

#[jni_mangle("idgen.Native")]
pub fn with_field(
    env: EnvUnowned<'_>,
    _: JClass<'_>,
    ids: Address,
    name: JString<'_>,
    value: jlong,
) -> Address {
    run(env, |env| {
        let ids = ids.ids()?.get()?.with_field(&text(env, &name)?, value.cast_unsigned());
        let ids = ids.map_err(|error| with_sign(error, value))?;
        Ok(Address::of(Handle::Ids(Slot::of_ids(ids))))
    })
}

/// Rewrites an error so that it shows a rejected `long` with its sign, as the caller wrote it.
fn with_sign(mut error: Error, value: jlong) -> Error {
    // Parsed text: the message must show the value in plain decimal digits.
    error.message =
        error.message.replace(&value.cast_unsigned().to_string(), &value.to_string()).into();
    error
}

/// Observes an id at once if that needs no store, and otherwise starts a call.
#[jni_mangle("idgen.Native")]
pub fn observe(
    env: EnvUnowned<'_>,
    _: JClass<'_>,
    ids: Address,
    high: jlong,
    low: jlong,
) -> Started {
    run(env, |_| {
        let id = whole(high, low);
        if ids.ids()?.with(|ids| ids.try_observe(id))?? {
            return Ok(Started::DONE);
        }
        Ok(Started::new(ids.ids()?.get()?.observe(id), |()| Outcome::NOTHING))
    })
}

#[jni_mangle("idgen.Native")]
pub fn check_batch(env: EnvUnowned<'_>, _: JClass<'_>, count: jint) {
    run(env, |_| Ok(idgen_binding::batch_size(count.into()).map(drop)?));
}

/// Returns the state, the message, the node id, and the reserve in milliseconds.
#[jni_mangle("idgen.Native")]
pub fn health<'local>(env: EnvUnowned<'local>, _: JClass<'local>, ids: Address) -> Strings<'local> {
    run(env, |env| {
        let health = ids.ids()?.get()?.health()?;
        let node = health.node.map(|node| node.to_string());
        let reserve = health.reserve.map(|left| left.as_millis().to_string());
        strings(env, vec![Some(health.state.name().into()), Some(health.message), node, reserve])
    })
}

#[jni_mangle("idgen.Native")]
pub fn can_generate(env: EnvUnowned<'_>, _: JClass<'_>, ids: Address) -> jboolean {
    run(env, |_| Ok(ids.ids()?.get().is_ok_and(|ids| ids.can_generate())))
}

#[jni_mangle("idgen.Native")]
pub fn clock_gap_millis(env: EnvUnowned<'_>, _: JClass<'_>, ids: Address) -> jlong {
    run(env, |_| Ok(ids.ids()?.get()?.clock_gap_millis()?))
}
