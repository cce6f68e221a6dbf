//! What a Java object owns in native memory.

use idgen_binding::{Error, Ids, Kind, Pending, PublicIds, Scheme, SequenceHandle};
use jni::objects::{JClass, JString};
use jni::sys::jlong;
use jni::{EnvUnowned, jni_mangle};

use crate::call::run;
use crate::slot::Slot;

pub(crate) enum Handle {
    Ids(Slot<Ids>),
    Public(Box<PublicIds>),
    Scheme(Scheme),
    Sequence(Slot<SequenceHandle>),
}

/// The address of a [`Handle`], as Java passes it.
///
/// It is freed only after its Java object has become unreachable, and each caller keeps that
/// object reachable during the call. So closing never frees memory that another thread uses.
#[derive(Clone, Copy, Default)]
#[repr(transparent)]
pub(crate) struct Address(jlong);

impl Address {
    pub(crate) fn of(handle: Handle) -> Self {
        Self(Box::into_raw(Box::new(handle)) as jlong)
    }

    /// # Safety
    /// No other call may use the address, now or later.
    pub(crate) unsafe fn free(self) {
        // SAFETY: the address is from `of`.
        drop(unsafe { Box::from_raw(self.0 as *mut Handle) });
    }

    /// Closes the handle at once if that needs no store, and otherwise returns the call that does.
    pub(crate) fn close(&self) -> Result<Option<Pending<()>>, Error> {
        match self.handle() {
            Handle::Ids(slot) => {
                let Some(ids) = slot.take() else { return Ok(None) };

                // Programs may close a handle from `withField` in each request. It has no lease to end.
                let is_derived = !std::ptr::eq(ids.owner(), &raw const ids);
                if is_derived {
                    return ids.close().map(|()| None);
                }
                Ok(Some(Pending::blocking(move || ids.close())))
            }
            Handle::Sequence(slot) => {
                Ok(slot.take().map(|sequence| Pending::blocking(move || sequence.close())))
            }
            Handle::Public(_) | Handle::Scheme(_) => Ok(None),
        }
    }

    /// See [`Slot::if_busy`].
    #[inline(always)]
    pub(crate) fn if_busy_ids<R>(&self, call: impl FnOnce(&Ids) -> Option<R>) -> Option<R> {
        let Handle::Ids(ids) = self.handle() else { return None };
        ids.if_busy(call)
    }

    #[inline(always)]
    pub(crate) fn ids(&self) -> Result<&Slot<Ids>, Error> {
        match self.handle() {
            Handle::Ids(ids) => Ok(ids),
            _ => Err(wrong_type()),
        }
    }

    #[inline(always)]
    pub(crate) fn sequence(&self) -> Result<&Slot<SequenceHandle>, Error> {
        match self.handle() {
            Handle::Sequence(sequence) => Ok(sequence),
            _ => Err(wrong_type()),
        }
    }

    pub(crate) fn public(&self) -> Result<&PublicIds, Error> {
        let Handle::Public(ids) = self.handle() else { return Err(wrong_type()) };
        Ok(ids)
    }

    pub(crate) fn scheme(&self) -> Result<Scheme, Error> {
        match self.handle() {
            Handle::Scheme(scheme) => Ok(scheme.clone()),
            Handle::Public(ids) => Ok(ids.scheme.clone()),
            _ => Ok(self.ids()?.get()?.scheme()),
        }
    }

    /// Runs a call on the scheme, unless that needs a lock.
    #[inline(always)]
    pub(crate) fn if_scheme_is_ready<R>(
        &self,
        call: impl FnOnce(&Scheme) -> Option<R>,
    ) -> Option<R> {
        let of_ids;
        let scheme = match self.handle() {
            Handle::Scheme(scheme) => scheme,
            Handle::Public(ids) => &ids.scheme,
            _ => {
                of_ids = self.if_busy_ids(|ids| Some(ids.scheme()))?;
                &of_ids
            }
        };
        call(scheme)
    }

    #[inline(always)]
    fn handle(&self) -> &Handle {
        // SAFETY: the address is from `of`, and is not freed during the call: see the type.
        unsafe { &*(self.0 as *const Handle) }
    }
}

impl From<Address> for jlong {
    fn from(address: Address) -> Self {
        address.0
    }
}

#[jni_mangle("idgen.Native")]
pub fn metrics<'local>(env: EnvUnowned<'local>, _: JClass<'local>, of: Address) -> JString<'local> {
    run(env, |env| match of.handle() {
        Handle::Ids(ids) => Ok(env.new_string(ids.get()?.metrics())?),
        _ => Ok(env.new_string(of.sequence()?.get()?.metrics())?),
    })
}

#[jni_mangle("idgen.Native")]
pub fn all_metrics<'local>(env: EnvUnowned<'local>, _: JClass<'local>) -> JString<'local> {
    run(env, |env| Ok(env.new_string(idgen_binding::metrics())?))
}

#[jni_mangle("idgen.Native")]
pub fn prometheus_metrics<'local>(env: EnvUnowned<'local>, _: JClass<'local>) -> JString<'local> {
    run(env, |env| Ok(env.new_string(idgen_binding::prometheus_metrics())?))
}

/// Returns an empty string for a test handle.
#[jni_mangle("idgen.Native")]
pub fn metrics_label<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    ids: Address,
) -> JString<'local> {
    run(env, |env| Ok(env.new_string(ids.ids()?.get()?.metrics_label().unwrap_or_default())?))
}

#[cold]
fn wrong_type() -> Error {
    Error::new(Kind::Internal, "the handle has another type")
}
