//! Lets all class loaders of a JVM use one copy of this library.
//!
//! The JVM wants a file of its own for each loader, and unloads it with the loader. But our threads
//! last as long as the process. So the first copy stays for ever, and a later copy only points its
//! loader's methods to the first. It uses plain JNI, because the crate's wrappers leave thread-local
//! values behind, and those would keep the copy loaded.

use std::ffi::{CStr, CString, c_void};
use std::mem::ManuallyDrop;

use jni::sys::{JNIEnv, JNINativeMethod, jboolean, jbyteArray, jclass};

/// Points a method of `class` to the library with this path, which then stays loaded. Returns false
/// if that library is not loaded. The three arrays have texts in UTF-8.
///
/// # Safety
/// Only the JVM may call this, and the library must be a copy of this one.
#[unsafe(no_mangle)]
unsafe extern "system" fn Java_idgen_Library_bind(
    env: *mut JNIEnv,
    _: jclass,
    class: jclass,
    path: jbyteArray,
    name: jbyteArray,
    signature: jbyteArray,
) -> jboolean {
    // SAFETY: the JVM passes a valid environment, and `Library` passes no null. Each buffer has its
    // array's length. The function has the method's name, and so its signature.
    unsafe {
        let jni = &(**env).v1_1;
        let [path, name, signature] = [path, name, signature].map(|array| {
            let length = (jni.GetArrayLength)(env, array);
            let mut bytes = vec![0_u8; length.try_into().unwrap_or(0)];
            (jni.GetByteArrayRegion)(env, array, 0, length, bytes.as_mut_ptr().cast());
            CString::new(bytes).unwrap_or_default()
        });
        function(&path, &name).is_some_and(|address| {
            let (name, signature) = (name.as_ptr().cast_mut(), signature.as_ptr().cast_mut());
            (jni.RegisterNatives)(
                env,
                class,
                &JNINativeMethod { name, signature, fnPtr: address },
                1,
            ) == 0
        })
    }
}

fn function(path: &CStr, method: &CStr) -> Option<*mut c_void> {
    let (path, name) =
        (path.to_str().ok()?, format!("Java_idgen_Native_{}", method.to_str().ok()?));
    #[cfg(unix)]
    // SAFETY: with this flag nothing is loaded, so no code runs.
    let library = unsafe {
        libloading::os::unix::Library::open(Some(path), libc::RTLD_LAZY | libc::RTLD_NOLOAD)
    };
    #[cfg(windows)]
    let library = libloading::os::windows::Library::open_already_loaded(path);
    // SAFETY: any symbol can be read as an address.
    unsafe { ManuallyDrop::new(library.ok()?).get(name.as_str()).ok().map(|symbol| *symbol) }
}
