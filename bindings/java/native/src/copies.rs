//! The native methods that serialise a handle, so that another process can reopen it.

use idgen_binding::Sequence;
use jni::objects::{JClass, JString};
use jni::sys::jboolean;
use jni::{EnvUnowned, jni_mangle};

use crate::call::{run, text, wait};
use crate::handle::{Address, Handle};
use crate::slot::Slot;

/// Returns null if the handle needs no store.
#[jni_mangle("idgen.Native")]
pub fn origin<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    handle: Address,
    with_password: jboolean,
) -> JString<'local> {
    run(env, |env| {
        let origin = match handle.ids() {
            Ok(ids) => wait(env, ids.get()?.origin(with_password))?,
            Err(_) => Some(wait(env, handle.sequence()?.get()?.origin(with_password))?),
        };
        Ok(origin.map(|origin| env.new_string(origin)).transpose()?.unwrap_or_default())
    })
}

#[jni_mangle("idgen.Native")]
pub fn is_local(env: EnvUnowned<'_>, _: JClass<'_>, ids: Address) -> jboolean {
    run(env, |_| Ok(ids.ids()?.get()?.is_local()))
}

/// Returns another handle on the same lease, or 0 if this one is closed.
#[jni_mangle("idgen.Native")]
pub fn share(env: EnvUnowned<'_>, _: JClass<'_>, ids: Address) -> Address {
    run(env, |_| {
        let shared = ids.ids()?.get().ok().and_then(|ids| ids.share());
        Ok(shared.map(|ids| Address::of(Handle::Ids(Slot::of_ids(ids)))).unwrap_or_default())
    })
}

#[jni_mangle("idgen.Native")]
pub fn copy_sequence(
    env: EnvUnowned<'_>,
    _: JClass<'_>,
    name: JString<'_>,
    origin: JString<'_>,
) -> Address {
    run(env, |env| {
        let call = Sequence::open_copy(text(env, &name)?, text(env, &origin)?);
        Ok(Address::of(Handle::Sequence(Slot::new(wait(env, call)?))))
    })
}
