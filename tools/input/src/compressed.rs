//! Decompresses gzip, Zstandard, xz and bzip2.
//!
//! **Invariant:** every member of a concatenated file is read, and a file that is cut off or damaged
//! is an error. Otherwise a duplicate could go unnoticed.

use std::io::{self, BufRead, BufReader, Chain, Cursor, Read};

use idgen_support::memory::FreeMemory;
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

type ByteStream<'a> = Box<dyn Read + 'a>;

/// The largest decompression window, in KiB. It is the Zstandard decoder's limit, and twice what
/// `xz -9` uses.
const MAX_WINDOW_KIB: u32 = 128 << 10;

/// The first bytes of each format. `None` stands for any byte.
const MAGIC: [(Compression, &[Option<u8>]); 5] = [
    (Compression::Gzip, &[Some(0x1F), Some(0x8B)]),
    (Compression::Zstandard, &[Some(0x28), Some(0xB5), Some(0x2F), Some(0xFD)]),
    // A skippable frame, which pzstd writes first.
    (Compression::Zstandard, &[Some(0x50), Some(0x2A), Some(0x4D), Some(0x18)]),
    (Compression::Xz, &[Some(0xFD), Some(b'7'), Some(b'z'), Some(b'X'), Some(b'Z')]),
    (
        Compression::Bzip2,
        &[Some(b'B'), Some(b'Z'), Some(b'h'), None, Some(b'1'), Some(b'A'), Some(b'Y')],
    ),
];

#[derive(Clone, Copy, Debug)]
enum Compression {
    Gzip,
    Zstandard,
    Xz,
    Bzip2,
}

/// Returns the source's bytes, decompressed if they are compressed.
pub(crate) fn decompressed(mut source: ByteStream<'_>) -> io::Result<ByteStream<'_>> {
    // Read no more than is needed to decide, because a pipe may send nothing more for a long time.
    let mut start = Vec::new();
    let format = loop {
        let begins = |magic: &[Option<u8>]| {
            magic
                .iter()
                .zip(&start)
                .all(|(wanted, byte)| wanted.is_none_or(|wanted| wanted == *byte))
        };
        match MAGIC.iter().find(|(_, magic)| begins(magic)) {
            Some(&(format, magic)) if start.len() == magic.len() => break format,
            Some(&(format, _)) if source.by_ref().take(1).read_to_end(&mut start)? == 0 => {
                // Let the decoder report a file that is cut off inside its first bytes.
                if start.len() >= 3 && !start.contains(&b'\n') {
                    break format;
                }
                return Ok(Box::new(Cursor::new(start)));
            }
            Some(_) => {}
            None => return Ok(Box::new(Cursor::new(start).chain(source))),
        }
    };

    let source = BufReader::with_capacity(1 << 16, Cursor::new(start).chain(source));

    let window_kib = greatest_window_kib();
    let (name, decoder): (_, ByteStream<'_>) = match format {
        Compression::Gzip => ("gzip", Box::new(flate2::bufread::MultiGzDecoder::new(source))),
        Compression::Zstandard => {
            ("Zstandard", Box::new(Frames { source, frame: None, window_kib }))
        }
        Compression::Xz => {
            ("xz", Box::new(lzma_rust2::XzReader::new_mem_limit(source, true, window_kib)))
        }
        Compression::Bzip2 => ("bzip2", Box::new(bzip2::bufread::MultiBzDecoder::new(source))),
    };
    Ok(Box::new(Named { name, decoder, window_kib }))
}

/// Returns the largest window that fits the process's memory limits, because the decoders crash if
/// an allocation fails. The caller may use half of the remaining memory, and a growing window needs
/// 1.5 times its size in address space.
fn greatest_window_kib() -> u32 {
    let FreeMemory { group, addresses, .. } = FreeMemory::below("/".as_ref());
    let bytes = [group.map(|room| room / 2), addresses.map(|room| room / 3)].into_iter().flatten();
    bytes.filter_map(|bytes| u32::try_from(bytes >> 10).ok()).fold(MAX_WINDOW_KIB, u32::min)
}

/// Names the format in the errors of its decoder.
struct Named<'a> {
    name: &'static str,
    decoder: ByteStream<'a>,
    window_kib: u32,
}

impl Read for Named<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.decoder.read(buffer).map_err(|error| {
            let name = self.name;
            let why = idgen_support::escape::excerpt(&error.to_string());
            let message = match error.kind() {
                io::ErrorKind::OutOfMemory => format!(
                    "its {name} window is above the memory limit of {} MiB; decompress it first",
                    self.window_kib >> 10
                ),
                _ => format!("its {name} data is cut off or damaged ({why})"),
            };
            io::Error::new(error.kind(), message)
        })
    }
}

/// Decodes all frames of a Zstandard file. The library's own reader stops after the first, and does
/// not compare checksums.
struct Frames<'a> {
    source: BufReader<Chain<Cursor<Vec<u8>>, ByteStream<'a>>>,
    frame: Option<FrameDecoder>,
    window_kib: u32,
}

impl Frames<'_> {
    /// Begins the next frame, or skips it if it has no data.
    fn begin(&mut self) -> io::Result<()> {
        let mut frame = FrameDecoder::new();
        frame.set_max_window_size(u64::from(self.window_kib) << 10);

        match frame.init(&mut self.source) {
            Ok(()) => self.frame = Some(frame),
            Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame {
                length,
                ..
            })) => {
                let mut skipped = self.source.by_ref().take(length.into());
                if io::copy(&mut skipped, &mut io::sink())? < length.into() {
                    return Err(io::ErrorKind::UnexpectedEof.into());
                }
            }
            Err(FrameDecoderError::WindowSizeTooBig { .. }) => {
                return Err(io::ErrorKind::OutOfMemory.into());
            }
            Err(error) => return Err(io::Error::other(error)),
        }
        Ok(())
    }
}

impl Read for Frames<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            match &mut self.frame {
                None if self.source.fill_buf()?.is_empty() => return Ok(0),
                None => self.begin()?,
                Some(frame) if frame.can_collect() > 0 => return frame.read(buffer),
                Some(frame) if frame.is_finished() => {
                    let stored = frame.get_checksum_from_data();
                    if stored.is_some() && stored != frame.get_calculated_checksum() {
                        return Err(io::Error::other("wrong checksum"));
                    }
                    self.frame = None;
                }
                Some(frame) => {
                    let one = BlockDecodingStrategy::UptoBlocks(1);
                    frame.decode_blocks(&mut self.source, one).map_err(io::Error::other)?;
                }
            }
        }
    }
}
