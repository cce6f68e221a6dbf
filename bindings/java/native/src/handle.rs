//! What a Java object owns in native memory.

use idgen_binding::{Error, Ids, Kind, Scheme, Sequence};
use jni::objects::JClass;
use jni::sys::jlong;
use jni::{EnvUnowned, jni_mangle};

use crate::call::run;
use crate::slot::Slot;

pub(crate) enum Handle {
    Ids(Slot<Ids>),
    Scheme(Box<Scheme>),
    Sequence(Slot<Sequence>),
}

/// The address of a [`Handle`], as Java passes it.
///
/// The class `Handle` frees it only after it has become unreachable, and each caller keeps that
/// object reachable during the call. So closing never frees memory that another thread uses.
#[derive(Clone, Copy, Default)]
#[repr(transparent)]
pub(crate) struct Address(jlong);

impl Address {
    pub(crate) fn of(handle: Handle) -> Self {
        Self(Box::into_raw(Box::new(handle)) as jlong)
    }

    #[inline(always)]
    pub(crate) fn pinned_ids(&self) -> Option<&Ids> {
        let Handle::Ids(ids) = self.handle() else { return None };
        ids.pinned()
    }

    #[inline(always)]
    pub(crate) fn ids(&self) -> Result<&Slot<Ids>, Error> {
        match self.handle() {
            Handle::Ids(ids) => Ok(ids),
            _ => Err(wrong_type()),
        }
    }

    #[inline(always)]
    pub(crate) fn sequence(&self) -> Result<&Slot<Sequence>, Error> {
        match self.handle() {
            Handle::Sequence(sequence) => Ok(sequence),
            _ => Err(wrong_type()),
        }
    }

    pub(crate) fn scheme(&self) -> Result<Scheme, Error> {
        match self.handle() {
            Handle::Scheme(scheme) => Ok(**scheme),
            _ => Ok(self.ids()?.get()?.scheme()),
        }
    }

    #[inline(always)]
    fn handle(&self) -> &Handle {
        // SAFETY: the address is from `of`, and is not freed during the call: see the type.
        unsafe { &*(self.0 as *const Handle) }
    }
}

#[jni_mangle("idgen.Native")]
pub fn close(env: EnvUnowned<'_>, _: JClass<'_>, address: Address) {
    run(env, |_| match address.handle() {
        Handle::Ids(ids) => Ok(ids.take().map_or(Ok(()), |ids| ids.close())?),
        Handle::Sequence(sequence) => Ok(sequence.take().map_or(Ok(()), |it| it.close())?),
        Handle::Scheme(_) => Ok(()),
    });
}

#[jni_mangle("idgen.Native")]
pub fn free(env: EnvUnowned<'_>, _: JClass<'_>, address: Address) {
    run(env, |_| {
        // SAFETY: the address is from `of`. The cleaner calls this once, after the last other call.
        drop(unsafe { Box::from_raw(address.0 as *mut Handle) });
        Ok(())
    });
}

#[cold]
fn wrong_type() -> Error {
    Error::new(Kind::Internal, "the handle has another type")
}
