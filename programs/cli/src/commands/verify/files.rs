//! Opens the inputs of `idgen verify`, and reads their first ids, from which the scheme is guessed.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Cursor, Read};
use std::path::{Path, PathBuf};

use idgen::input::{Error, Fault, Invalid, Options, Reader, Record, Value};
use idgen_verify::{Checker, Format};

use crate::exit::Failure;
use crate::input::unreadable;

/// How many records are read from the start of each file to guess the scheme and text form of the
/// ids. Missing values do not count. The scheme is guessed again later, from a sample of all ids.
const FIRST_RECORDS: usize = 200;

/// The size limit of the buffer for a pipe's first records. They are buffered because a pipe cannot
/// be read twice.
const MAX_HELD_BYTES: u64 = 1 << 24;

/// A file or standard input.
pub(super) struct Input {
    path: PathBuf,
    pub(super) name: String,
    /// The input stream, if it cannot be opened a second time.
    pipe: Option<Box<dyn Read>>,
    /// The length of a regular file.
    pub(super) bytes: Option<u64>,
    pub(super) first: Vec<Result<Value, Invalid>>,
}

/// Opens the files, or standard input if `files` is empty. If the input is text, `text` has the
/// options for parsing it, and the first records of each input are read at once.
pub(super) fn open(files: &[PathBuf], text: Option<&Options>) -> Result<Vec<Input>, Failure> {
    if files.iter().filter(|path| path.as_os_str() == "-").count() > 1 {
        return Err(Failure::Usage(
            "standard input can be read only once, but - was passed more than once".into(),
        ));
    }
    let open = |path: &Path| {
        let name =
            if path == Path::new("-") { "standard input".into() } else { path.to_string_lossy() };
        Input::open(path, &name, text).map_err(|error| unreadable(&name, &error))
    };
    match files {
        [] => Ok(vec![open(Path::new("-"))?]),
        files => files.iter().map(|path| open(path)).collect(),
    }
}

impl Input {
    fn open(path: &Path, name: &str, text: Option<&Options>) -> Result<Self, Error> {
        let (source, bytes): (Box<dyn Read>, _) = if path == Path::new("-") {
            (Box::new(io::stdin()), None)
        } else {
            // Windows would only say "access denied" when we open a folder.
            if path.is_dir() {
                return Err(io::Error::other("it is a folder").into());
            }
            let file = File::open(path)?;
            let found = file.metadata()?;
            (Box::new(file), found.is_file().then_some(found.len()))
        };

        let mut source =
            Recording { source, held: bytes.is_none().then(Vec::new), has_ended: false };
        let first = match text {
            Some(options) => first_records(&mut source, options, bytes.is_none())?,
            None => Vec::new(),
        };

        // A pipe cannot be opened again, so replay what was read from it before reading on.
        let pipe = source.held.take().map(|held| Box::new(Cursor::new(held).chain(source)) as _);
        Ok(Self { path: path.into(), name: name.into(), pipe, bytes, first })
    }

    pub(super) fn check(
        &mut self,
        checker: &mut Checker,
        format: Format,
    ) -> Result<(), idgen_verify::Error> {
        match self.pipe.take() {
            Some(pipe) => checker.check_reader(&self.name, pipe, format),
            None => checker.check_file(&self.path, format),
        }
    }
}

/// Reads the first records of an input. From a pipe, it reads only as much as may be buffered.
fn first_records(
    source: &mut Recording,
    options: &Options,
    is_pipe: bool,
) -> Result<Vec<Result<Value, Invalid>>, Error> {
    let mut reader = Reader::new(source, options)?;
    let max_bytes = if is_pipe { MAX_HELD_BYTES } else { u64::MAX };

    let mut first = Vec::new();
    let mut records = VecDeque::new();
    let mut has_more = true;
    while has_more && first.len() < FIRST_RECORDS {
        has_more = reader.read(&mut records)? && reader.bytes_read() < max_bytes;

        // Missing values say nothing about the scheme. Keep a leading one anyway, to explain the
        // failure if the input has nothing else.
        for Record { value, .. } in records.drain(..) {
            if first.is_empty() || !is_missing(&value) {
                first.push(value);
            }
        }
    }

    first.truncate(FIRST_RECORDS);
    Ok(first)
}

/// Whether the record is an empty cell, a null, or an object without the key.
pub(super) fn is_missing(record: &Result<Value, Invalid>) -> bool {
    record.as_ref().is_err_and(|invalid| matches!(invalid.fault, Fault::Empty | Fault::NoKey(_)))
}

/// A reader that also keeps a copy of the bytes if `held` is set.
struct Recording {
    source: Box<dyn Read>,
    held: Option<Vec<u8>>,
    /// Whether the input has ended. It must be remembered, because a terminal reports its end only
    /// once.
    has_ended: bool,
}

impl Read for Recording {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let got = if self.has_ended { 0 } else { self.source.read(buffer)? };
        self.has_ended |= got == 0 && !buffer.is_empty();
        if let Some(held) = &mut self.held {
            held.extend_from_slice(&buffer[..got]);
        }
        Ok(got)
    }
}
