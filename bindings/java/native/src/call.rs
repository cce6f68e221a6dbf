//! What all native methods share: exceptions, and the conversion of values.

use idgen_binding::{Error, Language, guard};
use jni::errors::ThrowRuntimeExAndDefault;
use jni::objects::{JClass, JLongArray, JObjectArray, JString};
use jni::sys::jlong;
use jni::{Env, EnvUnowned, jni_sig, jni_str};

pub(crate) type Strings<'local> = JObjectArray<'local, JString<'local>>;

pub(crate) enum Failure {
    Idgen(Error),
    Jvm(jni::errors::Error),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Idgen(error)
    }
}

impl From<jni::errors::Error> for Failure {
    fn from(error: jni::errors::Error) -> Self {
        Self::Jvm(error)
    }
}

/// Runs the body of a native method. Its error or its panic becomes an exception.
#[inline(never)]
pub(crate) fn run<'local, T: Default>(
    mut env: EnvUnowned<'local>,
    body: impl FnOnce(&mut Env<'local>) -> Result<T, Failure>,
) -> T {
    let outcome = env.with_env(|env| match guard(|| body(env)) {
        Ok(value) => Ok(value),
        Err(Failure::Jvm(error)) => Err(error),
        Err(Failure::Idgen(error)) => {
            let kind = env.new_string(error.kind.name())?;
            let message = env.new_string(error.message_in(Language::Java))?;
            let arguments = [(&kind).into(), (&message).into()];

            let class = own_class(env)?;
            let signature = jni_sig!((JString, JString) -> void);
            env.call_static_method(class, jni_str!("fail"), signature, &arguments)?;
            Ok(T::default())
        }
    });
    // This leaves an exception in place if one was thrown.
    outcome.resolve::<ThrowRuntimeExAndDefault>()
}

/// Returns the class whose native method is running. The thread's context class loader cannot be
/// used for this, because it may have a different `Native` class, or none.
fn own_class<'local>(env: &mut Env<'local>) -> jni::errors::Result<JClass<'local>> {
    env.find_class(jni_str!("idgen/Native"))
}

/// Converts a string to UTF-8. The `jni` crate would replace an unpaired surrogate, so two names
/// could lead to one sequence or one folder.
pub(crate) fn text(env: &Env<'_>, text: &JString<'_>) -> Result<String, Failure> {
    if text.is_null() {
        return Err(jni::errors::Error::NullPtr("a string").into());
    }

    let env = env.get_raw();
    // SAFETY: the environment and the string are valid, and the buffer has the string's length.
    let units = unsafe {
        let length = ((**env).v1_2.GetStringLength)(env, text.as_raw());
        let mut units = vec![0; length.try_into().unwrap_or(0)];
        ((**env).v1_2.GetStringRegion)(env, text.as_raw(), 0, length, units.as_mut_ptr());
        units
    };

    String::from_utf16(&units).map_err(|_| {
        Error::invalid("a string has an unpaired surrogate, so it cannot be encoded as UTF-8")
            .into()
    })
}

pub(crate) fn optional_text(
    env: &Env<'_>,
    string: &JString<'_>,
) -> Result<Option<String>, Failure> {
    (!string.is_null()).then(|| text(env, string)).transpose()
}

/// Creates a `String[]`, with `null` for each `None`.
pub(crate) fn strings<'local>(
    env: &mut Env<'local>,
    texts: Vec<Option<String>>,
) -> Result<Strings<'local>, Failure> {
    let array = Strings::new(env, texts.len(), JString::null())?;
    for (index, text) in texts.into_iter().enumerate() {
        let Some(text) = text else { continue };
        let text = env.new_string(text)?;
        array.set_element(env, index, &text)?;
        env.delete_local_ref(text);
    }
    Ok(array)
}

pub(crate) fn longs<'local>(
    env: &mut Env<'local>,
    values: &[jlong],
) -> Result<JLongArray<'local>, Failure> {
    let array = JLongArray::new(env, values.len())?;
    array.set_region(env, 0, values)?;
    Ok(array)
}

#[inline(always)]
#[expect(clippy::cast_possible_truncation, reason = "it takes the halves")]
pub(crate) fn halves(id: u128) -> [jlong; 2] {
    [(id >> 64) as jlong, id as jlong]
}

pub(crate) fn whole(high: jlong, low: jlong) -> u128 {
    u128::from(high.cast_unsigned()) << 64 | u128::from(low.cast_unsigned())
}
