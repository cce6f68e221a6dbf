//! Lets all class loaders of a JVM use one copy of this library.
//!
//! The JVM requires a separate library file for each class loader, and unloads the file with the
//! loader. But our threads run until the process exits, so their code must stay loaded. The first
//! copy is therefore never unloaded, and each later copy only redirects its loader's native methods
//! to the first.
//!
//! This module uses raw JNI. The `jni` crate's wrappers leave thread-local values behind, which would
//! keep the later copy loaded.

use std::ffi::{CStr, CString, c_void};
use std::mem::ManuallyDrop;

use jni::sys::{JNIEnv, JNINativeMethod, jboolean, jbyteArray, jclass};

/// Points a method of `class` to the library with this path, which then stays loaded. Returns false
/// if that library is not loaded. The three arrays contain UTF-8 strings.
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

        let Some(address) = find_function(&path, &name) else { return false };
        let method = JNINativeMethod {
            name: name.as_ptr().cast_mut(),
            signature: signature.as_ptr().cast_mut(),
            fnPtr: address,
        };
        (jni.RegisterNatives)(env, class, &method, 1) == 0
    }
}

/// Returns the address of a native method in the library at `path`, if that library is loaded.
fn find_function(path: &CStr, method: &CStr) -> Option<*mut c_void> {
    let path = path.to_str().ok()?;
    let name = format!("Java_idgen_Native_{}", method.to_str().ok()?);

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
