//! `Slot`: the handle behind a JavaScript object.

use std::cell::RefCell;
use std::rc::Rc;

use idgen_binding::{Error, Pending};
use napi::Env;
use napi::bindgen_prelude::{Object, ToNapiValue};

use crate::background::{discard, promise};
use crate::value::rejection;

/// Holds a handle until it is closed. Closing frees the handle's memory and connection, and
/// does not leave them to the garbage collector.
pub(crate) struct Slot<T: Send + 'static> {
    pub(crate) handle: RefCell<Option<T>>,
    /// The slot that owns the lease. It is dropped later, so dropping this handle never waits.
    owner: Option<Rc<Self>>,
}

impl<T: Clone + Send + 'static> Slot<T> {
    pub(crate) fn new(handle: T) -> Self {
        Self { handle: Some(handle).into(), owner: None }
    }

    /// Creates a slot for a handle that shares the lease of `source`. This must be cheap, because a
    /// program may create one per id.
    pub(crate) fn derived(handle: T, source: &Rc<Self>) -> Self {
        let owner = source.owner.as_ref().unwrap_or(source);
        Self { handle: Some(handle).into(), owner: Some(Rc::clone(owner)) }
    }

    pub(crate) fn get(&self) -> Result<T, Error> {
        self.handle.borrow().clone().ok_or_else(Error::closed)
    }

    /// Like [`get`](Self::get), without a clone. `call` must not run JavaScript, which could close
    /// the slot.
    #[inline(always)]
    pub(crate) fn with<R>(&self, call: impl FnOnce(&T) -> R) -> Result<R, Error> {
        self.handle.borrow().as_ref().map(call).ok_or_else(Error::closed)
    }

    /// Starts a call on the handle, as [`promise`] does.
    pub(crate) fn promise<'env, R: Send + 'static, V: ToNapiValue + 'static>(
        &self,
        env: &'env Env,
        call: impl FnOnce(&T) -> Result<Pending<R>, Error>,
        convert: impl FnOnce(R) -> V + Send + 'static,
    ) -> napi::Result<Object<'env>> {
        let call = self.get().and_then(|handle| call(&handle));
        promise(env, call.map_err(|error| rejection(*env, error))?, convert)
    }

    pub(crate) fn close<'env>(
        &self,
        env: &'env Env,
        close: fn(&T) -> Result<(), Error>,
    ) -> napi::Result<Object<'env>> {
        let handle = self.handle.take();
        promise(env, Pending::blocking(move || handle.as_ref().map_or(Ok(()), close)), |()| ())
    }
}

impl<T: Send + 'static> Drop for Slot<T> {
    fn drop(&mut self) {
        // Only the slot that owns the lease can wait for the store when its handle is dropped.
        if let Some(handle) = self.handle.take()
            && self.owner.is_none()
        {
            discard(handle);
        }
    }
}
