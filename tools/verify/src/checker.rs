//! The entry point of the crate: takes files of ids, checks them, and returns a report.

use std::fmt;
use std::fs::File;
use std::io::Read;
use std::path::Path;

use idgen_core::Scheme;
use idgen_core::succession::Succession;

use crate::error::Error;
use crate::format::Format;
use crate::layouts::Layouts;
use crate::options::{Options, Progress};
use crate::others::add_duplicates;
use crate::report::Report;
use crate::sample::Sample;
use crate::source::{Copying, Reread, SavedInput};
use crate::work::{Typed, Work};

/// Finds duplicates and other faults across files of ids of one scheme. See [the crate](crate).
///
/// # Example
/// ```no_run
/// use idgen_core::Scheme;
/// use idgen_snowflake::Snowflake;
/// use idgen_verify::{Checker, Format, Options};
///
/// let mut checker = Checker::new(Scheme::of::<Snowflake>(), Options::default());
/// for process in 0..8 {
///     checker.check_file(format!("ids-of-{process}"), Format::U128_LE)?;
/// }
/// assert!(checker.finish()?.is_clean());
/// # Ok::<(), idgen_verify::Error>(())
/// ```
pub struct Checker {
    scheme: Scheme,
    options: Options,
    work: Box<dyn Work>,
    sources: Vec<SavedInput>,
    watch: Box<dyn FnMut(Progress) + Send>,
}

impl Checker {
    /// Starts a check of ids of this scheme.
    ///
    /// # Panics
    /// Never: every layout has 64 or 128 bits.
    #[must_use]
    #[expect(clippy::expect_used, reason = "a layout is as wide as its words")]
    pub fn new(scheme: Scheme, options: Options) -> Self {
        let work: Box<dyn Work> = if scheme.layout.width() == 64 {
            Box::new(Typed::<u64>::new(scheme, &options).expect("the layout has 64 bits"))
        } else {
            Box::new(Typed::<u128>::new(scheme, &options).expect("the layout has 128 bits"))
        };
        Self { scheme, options, work, sources: Vec::new(), watch: Box::new(|_| {}) }
    }

    /// Starts a check of a set with the ids of an old scheme and of its successor. Each id is
    /// decoded with its own scheme: see [`Report::layouts`].
    ///
    /// # Panics
    /// Never: both layouts have 64 bits.
    #[must_use]
    #[expect(clippy::expect_used, reason = "a succession has only 64-bit layouts")]
    pub fn of_succession(both: &Succession, options: Options) -> Self {
        let work = Box::new(Layouts::new(both, &options).expect("the layouts have 64 bits"));
        Self {
            scheme: both.any_word(),
            options,
            work,
            sources: Vec::new(),
            watch: Box::new(|_| {}),
        }
    }

    /// Sets a callback that receives the progress. It is called about once per million bytes read,
    /// and once per million ids merged.
    #[must_use]
    pub fn watched(mut self, watch: impl FnMut(Progress) + Send + 'static) -> Self {
        self.watch = Box::new(watch);
        self
    }

    /// Reads a file. The file must not change until [`finish`](Self::finish), which reads it again
    /// if there are duplicates.
    ///
    /// # Errors
    /// If the file cannot be read, or the temporary folder has no room. The check cannot be
    /// continued then.
    pub fn check_file(&mut self, path: impl AsRef<Path>, format: Format) -> Result<(), Error> {
        let path = path.as_ref();
        let name = path.display().to_string();
        let failed = |source| Error::Read { name: name.clone(), source };
        let mut file = File::open(path).map_err(failed)?;
        if !file.metadata().map_err(failed)?.is_file() {
            return self.check_reader(&name, file, format);
        }

        self.read(&mut file, &name, format)?;
        self.sources.push(SavedInput { name, format, reread: Reread::Open(path.to_owned()) });
        Ok(())
    }

    /// Reads ids from a reader, and keeps a copy in the temporary folder. If there are duplicates,
    /// the copy is read again to find out where they occur.
    ///
    /// # Errors
    /// As for [`check_file`](Self::check_file).
    pub fn check_reader(
        &mut self,
        name: &str,
        reader: impl Read,
        format: Format,
    ) -> Result<(), Error> {
        let mut copying = Copying::new(reader, &self.options.folder)?;
        self.read(&mut copying, name, format)?;

        let folder = || self.options.folder.display().to_string();
        let copy =
            copying.into_copy().map_err(|source| Error::Temporary { folder: folder(), source })?;
        self.sources.push(SavedInput { name: name.into(), format, reread: Reread::Copy(copy) });
        Ok(())
    }

    fn read(&mut self, reader: &mut dyn Read, name: &str, format: Format) -> Result<(), Error> {
        let file = u32::try_from(self.sources.len() + 1);
        let file = file.map_err(|_| Error::Files { max: u32::MAX })?;
        self.work.read(reader, format, name, file, &mut *self.watch)
    }

    /// Returns a sample of all records read so far. If the scheme was guessed, use the sample to
    /// check that the guess fits the whole input.
    #[must_use]
    pub fn sample(&self) -> Sample {
        self.work.sample(&self.sources)
    }

    /// Reads all input again, as ids of another scheme. `formats` has the new format of each file,
    /// in the order in which the files were checked. A file without an entry keeps its format.
    ///
    /// # Errors
    /// As for [`check_file`](Self::check_file).
    pub fn restart(&mut self, scheme: Scheme, formats: &[Format]) -> Result<(), Error> {
        self.restart_with(scheme, self.options.clone(), formats)
    }

    /// Like [`restart`](Self::restart), but also with other options, such as another notation.
    ///
    /// # Errors
    /// As for [`check_file`](Self::check_file).
    pub fn restart_with(
        &mut self,
        scheme: Scheme,
        options: Options,
        formats: &[Format],
    ) -> Result<(), Error> {
        Self { scheme: self.scheme, options: self.options, work: self.work, .. } =
            Self::new(scheme, options);

        for (i, mut source) in std::mem::take(&mut self.sources).into_iter().enumerate() {
            source.format = formats.get(i).copied().unwrap_or(source.format);
            let name = source.name.clone();
            let format = source.format;
            self.read(&mut *source.reopen()?, &name, format)?;
            self.sources.push(source);
        }
        Ok(())
    }

    /// Ends the check and returns its results.
    ///
    /// # Errors
    /// If the temporary files, or a file with a duplicate, cannot be read again.
    pub fn finish(mut self) -> Result<Report, Error> {
        let watch = &mut *self.watch;
        let mut report = self.work.finish(&mut self.sources, watch)?;
        if self.options.compares_invalid && report.bad.records > 1 {
            add_duplicates(&mut report, self.scheme, self.options, self.sources, watch)?;
        }
        Ok(report)
    }
}

impl fmt::Debug for Checker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Checker").field("options", &self.options).finish_non_exhaustive()
    }
}
