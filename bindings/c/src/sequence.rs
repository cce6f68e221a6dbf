//! The functions of `idgen_sequence`.

use idgen_binding::SequenceHandle;

use crate::boundary::{
    Chars, Failure, Out, Status, Text, answer, deep, free, handle, required, status,
};

/// `IDGEN_NUMBER_TEXT_SIZE` bytes. A format has at most 64 bytes. The number adds at most 16, and
/// each `{date}` adds 2.
type NumberText = Chars<128>;

/// `idgen_run`.
#[repr(C)]
struct Run {
    first: u64,
    count: u64,
    step: u64,
}

#[unsafe(no_mangle)]
extern "C" fn idgen_sequence_open(
    name: Text,
    store: Text,
    create_at: Option<&u64>,
    sequence: Out<'_, Option<Box<SequenceHandle>>>,
    error: Out<'_, Failure>,
) -> Status {
    handle(sequence, error, || {
        let name = name.required("name")?;
        let store = store.optional("store")?;
        SequenceHandle::open(name.into(), store.map(String::from), create_at.copied()).block()
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_sequence_take(
    sequence: Option<&SequenceHandle>,
    count: u64,
    run: Out<'_, Run>,
    error: Out<'_, Failure>,
) -> Status {
    answer(run, error, || {
        let sequence = required(sequence, "sequence")?;
        let run = match sequence.try_take(count) {
            Some(run) => run,
            None => deep(|| sequence.take(count).block())?,
        };
        Ok(Run { first: run.first, count: run.count, step: run.step })
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_sequence_take_text(
    sequence: Option<&SequenceHandle>,
    text: Out<'_, NumberText>,
    error: Out<'_, Failure>,
) -> Status {
    answer(text, error, || {
        let texts = deep(|| required(sequence, "sequence")?.take_texts(1).block())?;
        Ok(NumberText::new(&texts.concat()))
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_sequence_close(
    sequence: Option<&SequenceHandle>,
    error: Out<'_, Failure>,
) -> Status {
    status(error, || deep(|| sequence.map_or(Ok(()), SequenceHandle::close)))
}

#[unsafe(no_mangle)]
extern "C" fn idgen_sequence_free(sequence: Option<Box<SequenceHandle>>) {
    free(sequence);
}
