//! Starts native threads that can call Java, and do not keep the JVM from exiting.

use std::ffi::CStr;
use std::{io, ptr, thread};

use jni::{JavaVM, sys};

/// Runs `work` on a new thread, which the JVM knows as a daemon with this name.
pub(crate) fn spawn(name: &'static CStr, work: fn(&JavaVM)) -> io::Result<()> {
    let jvm = JavaVM::singleton().map_err(io::Error::other)?;
    let thread = thread::Builder::new().name(name.to_string_lossy().into());
    idgen_binding::without_signals(|| thread.spawn(move || run_attached(&jvm, name, work)))?;
    Ok(())
}

/// Uses raw JNI, because the `jni` crate cannot attach a daemon.
fn run_attached(jvm: &JavaVM, name: &CStr, work: fn(&JavaVM)) {
    let raw = jvm.get_raw();
    let mut env = ptr::null_mut();
    let mut how = sys::JavaVMAttachArgs {
        version: sys::JNI_VERSION_1_4,
        name: name.as_ptr().cast_mut(),
        group: ptr::null_mut(),
    };
    // SAFETY: the pointers are valid. Once the JVM has ended, it blocks the calls of a daemon.
    unsafe { ((**raw).v1_4.AttachCurrentThreadAsDaemon)(raw, &raw mut env, (&raw mut how).cast()) };

    work(jvm);

    // SAFETY: the thread has no Java frame, and makes no further call. If it could not be attached,
    // this does nothing.
    unsafe { ((**raw).v1_4.DetachCurrentThread)(raw) };
}
