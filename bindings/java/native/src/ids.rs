//! The methods behind the class `Ids`.

use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use idgen_binding::{Error, Ids, Options};
use jni::objects::{JClass, JLongArray, JString};
use jni::sys::{jboolean, jint, jlong};
use jni::{Env, EnvUnowned, jni_mangle};

use crate::call::{
    Failure, Strings, halves, longs, optional_text, run, strings, text, wait, whole,
};
use crate::handle::{Address, Handle};
use crate::slot::Slot;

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
) -> Address {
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
        let ids = wait(env, Ids::open_measured(options, is_measured))?;
        Ok(Address::of(Handle::Ids(Slot::of_ids(ids))))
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
pub fn next_long(env: EnvUnowned<'_>, _: JClass<'_>, ids: Address) -> jlong {
    run(env, |env| Ok(halves(next(env, &ids.ids()?.get()?)?)[1]))
}

#[jni_mangle("idgen.Native")]
pub fn next_halves<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    ids: Address,
) -> JLongArray<'local> {
    run(env, |env| {
        let id = next(env, &ids.ids()?.get()?)?;
        longs(env, &halves(id))
    })
}

#[jni_mangle("idgen.Native")]
pub fn next_text<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    ids: Address,
) -> JString<'local> {
    run(env, |env| {
        let ids = ids.ids()?.get()?;
        let id = next(env, &ids)?;
        Ok(env.new_string(ids.text(id).as_str())?)
    })
}

fn next(env: &mut Env<'_>, ids: &Ids) -> Result<u128, Failure> {
    ids.try_generate().map_or_else(|| wait(env, ids.generate()), Ok)
}

#[jni_mangle("idgen.Native")]
pub fn fill(env: EnvUnowned<'_>, _: JClass<'_>, ids: Address, out: JLongArray<'_>, count: jint) {
    let mut filled = fill_at_once(&env, ids, &out, count).unwrap_or(0);
    if count > 0 && filled == count {
        return;
    }

    run(env, |env| {
        let count = usize::try_from(count - filled).map_err(Error::invalid)?;
        // Both closures need the environment, but they never run at the same time.
        let env = RefCell::new(env);
        let mut chunk = Vec::new();
        let write = |words: &[u128]| -> Result<(), Failure> {
            chunk.clear();
            chunk.extend(words.iter().map(|&id| halves(id)[1]));
            out.set_region(&env.borrow(), filled, &chunk)?;
            filled += jint::try_from(words.len()).map_err(Error::invalid)?;
            Ok(())
        };
        ids.ids()?.get()?.fill(count, write, |call| wait(&mut env.borrow_mut(), call))
    });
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
pub fn next_long_for(env: EnvUnowned<'_>, _: JClass<'_>, ids: Address, shard: jlong) -> jlong {
    let at_once = || ids.if_busy_ids(|ids| ids.try_generate_for(shard.cast_unsigned()));
    let id = catch_unwind(AssertUnwindSafe(at_once)).ok().flatten();
    halves(id.unwrap_or_else(|| run(env, |env| next_for(env, ids, shard))))[1]
}

#[jni_mangle("idgen.Native")]
pub fn next_halves_for<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    ids: Address,
    shard: jlong,
) -> JLongArray<'local> {
    run(env, |env| {
        let id = next_for(env, ids, shard)?;
        longs(env, &halves(id))
    })
}

fn next_for(env: &mut Env<'_>, ids: Address, shard: jlong) -> Result<u128, Failure> {
    let ids = ids.ids()?.get()?;
    let unsigned = shard.cast_unsigned();
    let Some(id) = ids.try_generate_for(unsigned) else {
        return wait(env, ids.generate_for(unsigned)).map_err(|failure| with_sign(failure, shard));
    };
    Ok(id)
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
        let ids = ids.map_err(|error| with_sign(error.into(), value))?;
        Ok(Address::of(Handle::Ids(Slot::of_ids(ids))))
    })
}

/// Rewrites an error so that it shows a rejected `long` with its sign, as the caller wrote it.
fn with_sign(mut failure: Failure, value: jlong) -> Failure {
    // Parsed text: the message must show the value in plain decimal digits.
    if let Failure::Idgen(error) = &mut failure {
        error.message =
            error.message.replace(&value.cast_unsigned().to_string(), &value.to_string()).into();
    }
    failure
}

#[jni_mangle("idgen.Native")]
pub fn observe(env: EnvUnowned<'_>, _: JClass<'_>, ids: Address, high: jlong, low: jlong) {
    run(env, |env| {
        let id = whole(high, low);
        match ids.ids()?.with(|ids| ids.try_observe(id))?? {
            true => Ok(()),
            false => wait(env, ids.ids()?.get()?.observe(id)),
        }
    });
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
