//! Finds duplicates among the strings that are not ids of the scheme, in another pass.

use std::sync::Arc;

use idgen_core::Scheme;

use crate::error::Error;
use crate::format::Format;
use crate::notation::AnyText;
use crate::options::Options;
use crate::report::Report;
use crate::source::SavedInput;
use crate::work::{Typed, Watch, Work};

/// Adds the duplicates among the invalid records to `report`.
pub(crate) fn add_duplicates(
    report: &mut Report,
    scheme: Scheme,
    mut options: Options,
    mut sources: Vec<SavedInput>,
    watch: Watch<'_>,
) -> Result<(), Error> {
    // Only text files with invalid records need to be read again.
    let mut files = report.files.iter();
    sources.retain(|source| {
        let has_invalid_records = files.next().is_none_or(|file| file.bad > 0);
        has_invalid_records && matches!(source.format, Format::Text(_))
    });

    // Hash every string, except the valid ids, which the first pass has checked.
    let known = (scheme, options.notation.replace(Arc::new(AnyText)));
    options.list_bytes /= 4; // the lists of the first pass may have taken the rest
    let Ok(mut work) = Typed::<u128>::new(AnyText::SCHEME, &options) else { return Ok(()) };
    work.expected.except = Some(known);

    for (source, file) in sources.iter_mut().zip(1..) {
        let name = source.name.clone();
        let format = source.format;
        work.read(&mut *source.reopen()?, format, &name, file, watch)?;
    }
    let found = Box::new(work).finish(&mut sources, watch)?.duplicates;

    let all = &mut report.duplicates;
    all.ids += found.ids;
    all.further += found.further;
    all.first.extend(found.first);
    all.first.truncate(options.listed);
    Ok(())
}
