//! The native methods that serialise a handle, so that another process can reopen it.

use idgen_binding::SequenceHandle;
use jni::objects::{JClass, JString};
use jni::sys::jboolean;
use jni::{EnvUnowned, jni_mangle};

use crate::call::{run, text};
use crate::handle::{Address, Handle};
use crate::pending::{Outcome, Started};
use crate::slot::Slot;

/// Starts a call whose result is one string, which is null if the handle needs no store.
#[jni_mangle("idgen.Native")]
pub fn origin(
    env: EnvUnowned<'_>,
    _: JClass<'_>,
    handle: Address,
    with_password: jboolean,
) -> Started {
    run(env, |_| match handle.ids() {
        Ok(ids) => {
            let call = ids.get()?.origin(with_password);
            Ok(Started::new(call, |origin| Outcome::Texts(vec![origin])))
        }
        Err(_) => {
            let call = handle.sequence()?.get()?.origin(with_password);
            Ok(Started::new(call, |origin| Outcome::Texts(vec![Some(origin)])))
        }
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
) -> Started {
    run(env, |env| {
        let call = SequenceHandle::open_copy(text(env, &name)?, text(env, &origin)?);
        Ok(Started::new(call, Outcome::of_sequence))
    })
}
