//! Finds duplicates among the texts that are no ids of the scheme, in a further pass.

use std::sync::Arc;

use idgen_core::Scheme;

use crate::error::Error;
use crate::format::Format;
use crate::notation::AnyText;
use crate::options::Options;
use crate::report::Report;
use crate::source::Source;
use crate::work::{Typed, Watch, Work};

pub(crate) fn add_duplicates(
    report: &mut Report,
    scheme: Scheme,
    mut options: Options,
    mut sources: Vec<Source>,
    watch: Watch<'_>,
) -> Result<(), Error> {
    let mut files = report.files.iter();
    sources.retain(|it| {
        files.next().is_none_or(|file| file.bad > 0) && matches!(it.format, Format::Text(_))
    });
    let known = (scheme, options.notation.replace(Arc::new(AnyText)));
    options.list_bytes /= 4; // the lists of the first pass may have taken the rest
    let Ok(mut work) = Typed::<u128>::new(AnyText::SCHEME, &options) else { return Ok(()) };
    work.expected.except = Some(known);
    for (source, file) in sources.iter_mut().zip(1..) {
        let (name, format) = (source.name.clone(), source.format);
        work.read(&mut *source.reopen()?, format, &name, file, watch)?;
    }
    let (found, all) =
        (Box::new(work).finish(&mut sources, watch)?.duplicates, &mut report.duplicates);
    (all.ids, all.further) = (all.ids + found.ids, all.further + found.further);
    all.first.extend(found.first);
    all.first.truncate(options.listed);
    Ok(())
}
