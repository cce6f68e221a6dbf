//! How arguments, results and errors cross between C and Rust.

use std::ffi::{CStr, c_char, c_int};
use std::marker::PhantomData;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::ptr::NonNull;

use idgen_binding::{Error, Kind, Language, TextBuf, guard};

/// `idgen_status`.
pub(crate) type Status = c_int;

/// A pointer to an output, or null.
pub(crate) type Out<'a, T> = Option<Output<'a, T>>;

/// A pointer from the caller to an output, which may be uninitialised. Rust code cannot construct one.
///
/// It is no `&mut`, because the caller may pass the same memory as an input.
#[repr(transparent)]
pub(crate) struct Output<'a, T>(NonNull<T>, PhantomData<&'a mut T>);

impl<T> Output<'_, T> {
    /// Writes the output. Do not call this while an input is borrowed.
    #[inline(always)]
    pub(crate) fn write(&mut self, value: T) {
        // SAFETY: the header requires memory for a `T` that stays valid during the call.
        unsafe { self.0.write(value) }
    }
}

/// `IDGEN_MESSAGE_SIZE`.
const MESSAGE_SIZE: usize = 1024;

pub(crate) type Message = Chars<MESSAGE_SIZE>;

/// `IDGEN_TEXT_SIZE` bytes.
pub(crate) type IdText = Chars<40>;

/// `idgen_error`.
#[repr(C)]
pub(crate) struct Failure {
    status: Status,
    message: Message,
}

impl Failure {
    pub(crate) const fn status(&self) -> Status {
        self.status
    }
}

/// `idgen_id`.
#[repr(C)]
#[derive(Clone, Copy)]
pub(crate) struct Id {
    high: u64,
    low: u64,
}

impl From<u128> for Id {
    #[inline(always)]
    fn from(id: u128) -> Self {
        Self { high: low_half(id >> 64), low: low_half(id) }
    }
}

impl From<Id> for u128 {
    fn from(id: Id) -> Self {
        Self::from(id.high) << 64 | Self::from(id.low)
    }
}

#[inline(always)]
#[expect(clippy::cast_possible_truncation, reason = "it is the purpose")]
pub(crate) const fn low_half(id: u128) -> u64 {
    id as u64
}

/// A NUL-terminated array of `char`.
#[repr(transparent)]
pub(crate) struct Chars<const SIZE: usize>([u8; SIZE]);

impl<const SIZE: usize> Chars<SIZE> {
    /// Copies as many whole characters as fit.
    pub(crate) fn new(text: &str) -> Self {
        let len = (0..=text.len().min(SIZE - 1)).rfind(|&len| text.is_char_boundary(len));
        let bytes = &text.as_bytes()[..len.unwrap_or(0)];

        let mut chars = [0; SIZE];
        chars[..bytes.len()].copy_from_slice(bytes);
        Self(chars)
    }
}

impl From<TextBuf> for IdText {
    #[inline(always)]
    fn from(text: TextBuf) -> Self {
        Self(text.to_padded())
    }
}

/// A `const char *` from the caller. Rust code cannot construct one.
#[derive(Clone, Copy)]
#[repr(transparent)]
pub(crate) struct Text(*const c_char);

impl Text {
    pub(crate) const fn is_null(&self) -> bool {
        self.0.is_null()
    }

    /// Returns the bytes before the NUL, unless the pointer is null.
    #[inline(always)]
    pub(crate) fn bytes(&self) -> Option<&[u8]> {
        // SAFETY: the header requires a NUL-terminated string that stays valid during the call.
        (!self.is_null()).then(|| unsafe { CStr::from_ptr(self.0) }.to_bytes())
    }

    pub(crate) fn optional(&self, name: &str) -> Result<Option<&str>, Error> {
        let text = self.bytes().map(str::from_utf8).transpose();
        text.map_err(|_| Error::invalid(format_args!("{name} is not valid UTF-8")))
    }

    pub(crate) fn required(&self, name: &str) -> Result<&str, Error> {
        required(self.optional(name)?, name)
    }
}

/// A pointer from the caller to an array whose length is another argument. Rust code cannot
/// construct one.
#[repr(transparent)]
pub(crate) struct Array<T>(*mut T);

impl<T> Array<T> {
    /// Returns the start of the array, after checking that it can be used as a slice.
    pub(crate) fn start(&self, count: usize, name: &str) -> Result<*mut T, Error> {
        if count == 0 {
            return Ok(std::ptr::dangling_mut());
        }
        if std::alloc::Layout::array::<T>(count).is_err() {
            return Err(Error::invalid(format_args!("count {count} is too large for {name}")));
        }
        required((!self.0.is_null()).then_some(self.0), name)
    }
}

#[inline(always)]
pub(crate) fn required<T>(pointer: Option<T>, name: &str) -> Result<T, Error> {
    pointer.ok_or_else(|| null(name))
}

#[cold]
fn null(name: &str) -> Error {
    Error::invalid(format_args!("{name} is NULL"))
}

/// Runs a call that needs a large stack, because it reads a file or queries a store. If the
/// thread's stack is small, as with musl, the call runs on a new one.
pub(crate) fn deep<T>(call: impl FnOnce() -> T) -> T {
    const ENOUGH: usize = 1 << 20;
    stacker::maybe_grow(ENOUGH, 2 * ENOUGH, call)
}

/// Runs a call, and reports its error or its panic.
#[inline(always)]
pub(crate) fn status(error: Out<'_, Failure>, call: impl FnOnce() -> Result<(), Error>) -> Status {
    guard(call).map_or_else(|failure| report(failure, error), |()| 0)
}

/// Like [`status`], and writes the result. If `out` is null, the call does not run.
#[inline(always)]
pub(crate) fn answer<T>(
    out: Out<'_, T>,
    error: Out<'_, Failure>,
    call: impl FnOnce() -> Result<T, Error>,
) -> Status {
    status(error, || {
        required(out, "the pointer for the result")?.write(call()?);
        Ok(())
    })
}

/// Like [`answer`], for a call that can only fail on an invalid argument. `attempt` writes the result,
/// and builds no error. `explain` repeats it only if the caller wants the message.
#[inline(always)]
pub(crate) fn answer_quickly<T>(
    mut out: Out<'_, T>,
    error: Out<'_, Failure>,
    attempt: impl FnOnce(&mut Output<'_, T>) -> Option<()>,
    explain: impl FnOnce() -> Result<T, Error>,
) -> Status {
    match catch_unwind(AssertUnwindSafe(|| attempt(out.as_mut()?))) {
        Ok(Some(())) => 0,
        Ok(None) if error.is_none() => number(Kind::Invalid).into(),
        _ => answer_slowly(out, error, explain),
    }
}

#[cold]
#[inline(never)]
fn answer_slowly<T>(
    out: Out<'_, T>,
    error: Out<'_, Failure>,
    call: impl FnOnce() -> Result<T, Error>,
) -> Status {
    answer(out, error, call)
}

/// Like [`answer`], for a call that creates a handle. After a failure, the handle is null.
pub(crate) fn handle<T>(
    mut out: Out<'_, Option<Box<T>>>,
    error: Out<'_, Failure>,
    call: impl FnOnce() -> Result<T, Error>,
) -> Status {
    if let Some(out) = &mut out {
        out.write(None);
    }
    answer(out, error, || deep(|| call().map(|handle| Some(Box::new(handle)))))
}

/// Frees a handle.
pub(crate) fn free<T>(handle: Option<Box<T>>) {
    status(None, || {
        deep(|| drop(handle));
        Ok(())
    });
}

#[cold]
#[inline(never)]
fn report(failure: Error, error: Out<'_, Failure>) -> Status {
    let status = number(failure.kind);
    if let Some(mut error) = error {
        let message = Message::new(&failure.message_in(Language::C));
        error.write(Failure { status: status.into(), message });
    }
    status.into()
}

const fn number(kind: Kind) -> u8 {
    match kind {
        Kind::Invalid => 1,
        Kind::Unavailable => 2,
        Kind::Refused => 3,
        Kind::Closed => 4,
        Kind::Internal => 5,
    }
}
