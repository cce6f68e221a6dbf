//! The functions of `idgen_public`.

use idgen_binding::PublicIds;

use crate::boundary::{Chars, Failure, Id, Out, Status, Text, answer, free, handle, required};

/// `IDGEN_PUBLIC_TEXT_SIZE` bytes: a prefix of up to 63, `_`, 33 digits and the end.
type PublicText = Chars<98>;

#[unsafe(no_mangle)]
extern "C" fn idgen_public_open(
    prefix: Text,
    scheme: Text,
    keys: Text,
    ids: Out<'_, Option<Box<PublicIds>>>,
    error: Out<'_, Failure>,
) -> Status {
    handle(ids, error, || {
        PublicIds::open(
            prefix.required("prefix")?,
            scheme.required("scheme")?,
            keys.optional("keys")?,
        )
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_public_encode(
    ids: Option<&PublicIds>,
    id: Id,
    text: Out<'_, PublicText>,
    error: Out<'_, Failure>,
) -> Status {
    answer(text, error, || Ok(PublicText::new(&required(ids, "ids")?.encode(id.into())?)))
}

#[unsafe(no_mangle)]
extern "C" fn idgen_public_decode(
    ids: Option<&PublicIds>,
    text: Text,
    id: Out<'_, Id>,
    error: Out<'_, Failure>,
) -> Status {
    // Invalid UTF-8 gets the same error as any other invalid public id.
    answer(id, error, || {
        Ok(required(ids, "ids")?.decode(text.required("text").unwrap_or(""))?.into())
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_public_free(ids: Option<Box<PublicIds>>) {
    free(ids);
}
