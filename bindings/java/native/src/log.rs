//! Passes idgen's events to `System.Logger`.

use std::sync::{Mutex, PoisonError};

use idgen_binding::log::{self, Level};
use jni::objects::JClass;
use jni::refs::Global;
use jni::{EnvUnowned, JavaVM, jni_mangle, jni_sig, jni_str};

use crate::call::run;

/// The class `Native`. A thread that Java did not start cannot find it by its name.
static CLASS: Mutex<Option<Global<JClass<'static>>>> = Mutex::new(None);

#[jni_mangle("idgen.Native")]
pub fn connect_log(env: EnvUnowned<'_>, class: JClass<'_>) {
    run(env, |env| {
        *CLASS.lock().unwrap_or_else(PoisonError::into_inner) = Some(env.new_global_ref(class)?);
        log::connect(Level::Info, deliver);
        Ok(())
    });
}

#[jni_mangle("idgen.Native")]
pub fn disconnect_log(env: EnvUnowned<'_>, _: JClass<'_>) {
    run(env, |_| {
        log::flush();
        log::disconnect();
        Ok(())
    });
}

fn deliver(level: Level, message: &str) {
    // The names of the constants of `System.Logger.Level`. Usual steps stay off the console, where
    // Java prints INFO by default.
    let level = match level {
        Level::Debug | Level::Info => "DEBUG",
        Level::Warning => "WARNING",
        Level::Error => "ERROR",
    };
    let class = CLASS.lock().unwrap_or_else(PoisonError::into_inner);
    let (Some(class), Ok(jvm)) = (&*class, JavaVM::singleton()) else { return };
    // If the logger throws, only this event is lost.
    let _: jni::errors::Result<()> = jvm.attach_current_thread_for_scope(|env| {
        let (level, message) = (env.new_string(level)?, env.new_string(message)?);
        let (signature, arguments) =
            (jni_sig!((JString, JString) -> void), [(&level).into(), (&message).into()]);
        env.call_static_method(class, jni_str!("log"), signature, &arguments).map(drop)
    });
}
