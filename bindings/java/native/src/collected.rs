//! Frees the handles whose Java objects were collected.
//!
//! Java's `Cleaner` would hold an object of ours, and with it the class loader and all its static
//! fields. A handle in such a field would then keep its node id after each reload.

use std::sync::{Mutex, MutexGuard};
use std::thread;
use std::time::Duration;

use idgen_binding::{Error, Kind};
use idgen_fork::IgnorePoison;
use jni::objects::{JClass, JObject};
use jni::refs::Weak;
use jni::{EnvUnowned, JavaVM, jni_mangle, jni_sig, jni_str, sys};

use crate::call::run;
use crate::daemon;
use crate::handle::Address;

const PAUSE_MILLIS: sys::jlong = 1_000;

type Owners = Option<Vec<(Weak<JObject<'static>>, Address)>>;

/// Each Java object with the native handle that it owns. `None` until the watching thread starts.
static OWNERS: Mutex<Owners> = Mutex::new(None);

#[jni_mangle("idgen.Native")]
pub fn free_with(env: EnvUnowned<'_>, _: JClass<'_>, owner: JObject<'_>, address: Address) {
    run(env, |env| {
        let owner = env.new_weak_ref(owner)?;

        let mut owners = owners();
        if owners.is_none() {
            let started = daemon::spawn(c"idgen-free", watch);
            started.map_err(|error| Error::new(Kind::Unavailable, error))?;
        }
        owners.get_or_insert_default().push((owner, address));
        Ok(())
    });
}

/// Frees the handles of collected objects once per second, until the process exits.
fn watch(jvm: &JavaVM) {
    loop {
        pause(jvm);

        let gone: jni::errors::Result<Vec<_>> = jvm.attach_current_thread_for_scope(|env| {
            let mut owners = owners();
            let all = owners.get_or_insert_default();
            Ok(all
                .extract_if(.., |(owner, _)| owner.is_garbage_collected(env).unwrap_or(false))
                .collect())
        });
        for (_, address) in gone.unwrap_or_default() {
            // SAFETY: the owner is gone, and the address has left the list.
            unsafe { address.free() };
        }
    }
}

/// Sleeps in Java, because an exiting JVM waits 300 ms for a thread that is in native code.
fn pause(jvm: &JavaVM) {
    let slept = jvm.attach_current_thread_for_scope(|env| {
        let class = jni_str!("java/lang/Thread");
        let arguments = [PAUSE_MILLIS.into()];
        env.call_static_method(class, jni_str!("sleep"), jni_sig!((jlong) -> void), &arguments)
            .map(drop)
    });

    if slept.is_err() {
        #[allow(clippy::disallowed_methods, reason = "this is our own thread")]
        thread::park_timeout(Duration::from_millis(PAUSE_MILLIS.cast_unsigned()));
    }
}

fn owners() -> MutexGuard<'static, Owners> {
    OWNERS.lock().ignore_poison()
}
