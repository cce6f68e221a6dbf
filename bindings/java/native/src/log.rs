//! Passes idgen's events to `System.Logger`.

use std::sync::Mutex;

use idgen_binding::log::{self, Level};
use idgen_fork::IgnorePoison;
use jni::objects::JClass;
use jni::refs::Weak;
use jni::{EnvUnowned, JavaVM, jni_mangle, jni_sig, jni_str};

use crate::call::run;

/// The `Native` class of each class loader, newest last. We keep references to them, because a
/// thread that Java did not start cannot look the class up by name.
static CLASSES: Mutex<Vec<Weak<JClass<'static>>>> = Mutex::new(Vec::new());

#[jni_mangle("idgen.Native")]
pub fn connect_log(env: EnvUnowned<'_>, class: JClass<'_>) {
    run(env, |env| {
        let mut classes = CLASSES.lock().ignore_poison();
        classes.retain(|class| class.is_garbage_collected(env).is_ok_and(|is_gone| !is_gone));
        classes.push(env.new_weak_ref(class)?);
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
    // The names of the constants of `System.Logger.Level`.
    let level = match level {
        Level::Debug => "DEBUG",
        Level::Info => "INFO",
        Level::Warning => "WARNING",
        Level::Error => "ERROR",
    };
    let Ok(jvm) = JavaVM::singleton() else { return };

    // If the logger throws, only this event is lost.
    let _: jni::errors::Result<()> = jvm.attach_current_thread_for_scope(|env| {
        let classes = CLASSES.lock().ignore_poison();
        let newest = classes.iter().rev().find_map(|class| class.upgrade_local(env).ok()?);
        drop(classes);
        let Some(class) = newest else { return Ok(()) };

        let level = env.new_string(level)?;
        let message = env.new_string(message)?;
        let signature = jni_sig!((JString, JString) -> void);
        let arguments = [(&level).into(), (&message).into()];
        env.call_static_method(class, jni_str!("log"), signature, &arguments).map(drop)
    });
}
