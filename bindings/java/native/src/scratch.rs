//! `Scratch`: memory through which Java and this library pass what does not fit into a `long`.
//! Using it is much faster than a call to the JVM.

use idgen_binding::TextBuf;
use jni::objects::{JByteBuffer, JClass};
use jni::sys::{jint, jlong};
use jni::{EnvUnowned, jni_mangle};

use crate::call::run;

/// The address of a slot of the class `Scratch`, which has [`Self::BYTES`] bytes.
#[derive(Clone, Copy)]
#[repr(transparent)]
pub(crate) struct Scratch(jlong);

impl Scratch {
    const BYTES: usize = 64;

    #[inline(always)]
    pub(crate) fn read(self) -> [u8; Self::BYTES] {
        // SAFETY: as in `write`.
        unsafe { (self.0 as *const [u8; Self::BYTES]).read() }
    }

    #[inline(always)]
    pub(crate) fn write(self, bytes: &[u8]) {
        let length = bytes.len().min(Self::BYTES);
        // SAFETY: `scratch_address` has checked the size. This thread has locked the slot, and the
        // class keeps the buffer reachable.
        unsafe { (self.0 as *mut u8).copy_from_nonoverlapping(bytes.as_ptr(), length) };
    }

    /// Writes the text, and returns its length.
    #[inline(always)]
    pub(crate) fn write_text(self, text: &TextBuf) -> jint {
        self.write(text.as_bytes());
        text.as_bytes().len().try_into().unwrap_or_default()
    }
}

#[jni_mangle("idgen.Native")]
pub fn scratch_address(env: EnvUnowned<'_>, _: JClass<'_>, buffer: JByteBuffer<'_>) -> jlong {
    run(env, |env| {
        assert!(env.get_direct_buffer_capacity(&buffer)? >= Scratch::BYTES);
        Ok(env.get_direct_buffer_address(&buffer)? as jlong)
    })
}
