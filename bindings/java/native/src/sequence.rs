//! The methods behind the class `Sequence`.

use idgen_binding::{Run, Sequence, batch_size, guard};
use jni::objects::{JClass, JLongArray, JString};
use jni::sys::{jint, jlong};
use jni::{Env, EnvUnowned, jni_mangle};

use crate::call::{Failure, Strings, longs, optional_text, run, strings, text, wait};
use crate::handle::{Address, Handle};
use crate::slot::Slot;

/// If `create_at` is negative, a missing sequence is an error.
#[jni_mangle("idgen.Native")]
pub fn open_sequence(
    env: EnvUnowned<'_>,
    _: JClass<'_>,
    name: JString<'_>,
    store: JString<'_>,
    create_at: jlong,
) -> Address {
    run(env, |env| {
        let (name, store) = (text(env, &name)?, optional_text(env, &store)?);
        let call = Sequence::open(name, store, create_at.try_into().ok());
        Ok(Address::of(Handle::Sequence(Slot::new(wait(env, call)?))))
    })
}

#[jni_mangle("idgen.Native")]
pub fn next_number(env: EnvUnowned<'_>, _: JClass<'_>, sequence: Address) -> jlong {
    match guard(|| sequence.sequence()?.with(|sequence| sequence.try_take(1))) {
        Ok(Some(taken)) => taken.first.cast_signed(),
        Ok(None) => run(env, |env| Ok(take(env, sequence, 1)?.first.cast_signed())),
        Err(error) => run(env, |_| Err(error.into())),
    }
}

#[jni_mangle("idgen.Native")]
pub fn next_numbers<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    sequence: Address,
    count: jint,
) -> JLongArray<'local> {
    run(env, |env| {
        let taken = take(env, sequence, batch_size(count.into())? as u64)?;
        longs(env, &taken.numbers().map(u64::cast_signed).collect::<Vec<_>>())
    })
}

#[jni_mangle("idgen.Native")]
pub fn next_texts<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    sequence: Address,
    count: jint,
) -> Strings<'local> {
    run(env, |env| {
        let texts = wait(env, sequence.sequence()?.get()?.take_texts(batch_size(count.into())?))?;
        strings(env, texts.into_iter().map(Some).collect())
    })
}

fn take(env: &mut Env<'_>, sequence: Address, count: u64) -> Result<Run, Failure> {
    let sequence = sequence.sequence()?.get()?;
    sequence.try_take(count).map_or_else(|| wait(env, sequence.take(count)), Ok)
}
