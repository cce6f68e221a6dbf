//! The format of records: a line of JSON, and its checksum.

use core::time::Duration;

use idgen_core::UnixTime;
use serde::{Deserialize, Serialize};

use crate::Block;
use crate::rules::stored_scheme::StoredScheme;

/// Version of the format.
const FORMAT: u32 = 1;

/// The format of a namespace's record if the folder has a range of node ids or a vote, or if its fleet
/// has moved away. The fields are the same. If the notes that hold these facts are lost, this format
/// reveals that.
const FENCED: u32 = 2;

/// A value that is stored as the contents of a file.
pub(super) trait Stored: for<'a> Deserialize<'a> {
    /// The newest format that this program reads.
    const NEWEST: u32 = FORMAT;
}

/// The subfolder for *notes*, the short strings about the whole fleet. No namespace has this name,
/// because their names contain no dot.
pub(super) const NOTES: &str = "fleet.d";

/// The contents of a note's file.
#[derive(Deserialize, Serialize)]
pub(super) struct Note {
    pub(super) format: u32,
    pub(super) text: String,
    /// Grows with each write, so that of two copies the later one is known.
    #[serde(default)]
    pub(super) version: u64,
}

impl Stored for Note {}

impl Stored for Record {}

impl Stored for NamespaceRecord {
    const NEWEST: u32 = FENCED;
}

/// The record of a namespace: when its folder was created, and how long its windows are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct NamespaceRecord {
    format: u32,
    #[serde(flatten)]
    pub(super) stored_scheme: StoredScheme,
    /// When the folder was created, in Unix milliseconds, by the clock of the process that created
    /// it. `founded_nanos` has the remaining nanoseconds, for ticks shorter than a millisecond.
    founded_unix_ms: i64,
    #[serde(default)]
    founded_nanos: u32,
    /// The greatest `longest_window` setting that any process has ever used with this folder, in
    /// nanoseconds. It is read as 0 if the record lacks the field.
    #[serde(default)]
    longest_window_ns: u64,
    /// The node id that is tried first when a process accepts any node id. The value is 0 in
    /// records without this field.
    #[serde(default)]
    pub(super) first_node: u64,
}

impl NamespaceRecord {
    pub(super) fn new(
        stored_scheme: StoredScheme,
        now: UnixTime,
        longest: Duration,
        first_node: u64,
    ) -> Self {
        let founded_unix_ms = millis(now);
        let rest = now.as_nanos() - UnixTime::from_millis(founded_unix_ms).as_nanos();
        let founded_nanos = u32::try_from(rest.clamp(0, 999_999)).unwrap_or(0);

        Self {
            format: FORMAT,
            stored_scheme,
            founded_unix_ms,
            founded_nanos,
            longest_window_ns: 0,
            first_node,
        }
        .with_windows_up_to(longest)
    }

    pub(super) const fn fenced(mut self, is_fenced: bool) -> Self {
        self.format = if is_fenced { FENCED } else { FORMAT };
        self
    }

    pub(super) const fn is_fenced(&self) -> bool {
        self.format == FENCED
    }

    /// Returns this record with its longest window raised to at least `longest`.
    pub(super) fn with_windows_up_to(mut self, longest: Duration) -> Self {
        let longest = u64::try_from(longest.as_nanos()).unwrap_or(u64::MAX);
        self.longest_window_ns = self.longest_window_ns.max(longest);
        self
    }

    pub(super) fn longest_window(&self) -> Duration {
        Duration::from_nanos(self.longest_window_ns)
    }

    /// When the folder was created.
    pub(super) fn created(&self) -> UnixTime {
        let millis = UnixTime::from_millis(self.founded_unix_ms).as_nanos();
        UnixTime::from_nanos(millis + i128::from(self.founded_nanos))
    }
}

/// The record of a block of node ids.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Record {
    format: u32,
    #[serde(flatten)]
    pub(super) stored_scheme: StoredScheme,
    /// First node id of the block.
    pub(super) node: u64,
    /// Size of the block, as a power of two.
    pub(super) block_bits: u32,
    /// How often the block was taken.
    pub(super) term: u64,
    /// End of the last window granted: the earliest tick at which the next window can begin.
    pub(super) mark: u64,
    /// When the record was written, in milliseconds of Unix time.
    written_unix_ms: i64,
    /// Identifies this write of the record. It is the time of the write in nanoseconds, so it
    /// almost surely differs even between two clones of a virtual machine.
    #[serde(default)]
    pub(super) stamp: u64,
}

impl Record {
    pub(super) fn new(
        stored_scheme: StoredScheme,
        block: Block,
        term: u64,
        mark: u64,
        now: UnixTime,
        stamp: u64,
    ) -> Self {
        Self {
            format: FORMAT,
            stored_scheme,
            node: block.first(),
            block_bits: block.bits(),
            term,
            mark,
            written_unix_ms: millis(now),
            stamp,
        }
    }

    pub(super) fn written(&self) -> UnixTime {
        UnixTime::from_millis(self.written_unix_ms)
    }
}

/// Encodes a value as the contents of a file: a line of JSON, and a line with its checksum.
pub(super) fn encode<T: Serialize>(value: &T) -> Vec<u8> {
    // Serializing cannot fail: JSON can express every value of a struct of numbers and strings.
    let mut bytes = serde_json::to_vec(value).unwrap_or_default();
    let checksum = crc32fast::hash(&bytes);
    bytes.extend_from_slice(format!("\ncrc32 {checksum:08x}\n").as_bytes());
    bytes
}

/// Decodes the contents of a file. The error says what is wrong with them.
pub(super) fn decode<T: Stored>(bytes: &[u8]) -> Result<T, String> {
    let text = std::str::from_utf8(bytes).map_err(|_| "it is not text".to_owned())?;
    let (json, rest) = text.split_once('\n').ok_or("it has no second line")?;

    let stated = rest.strip_prefix("crc32 ").and_then(|rest| rest.strip_suffix('\n'));
    let stated = stated.ok_or("its second line is not a checksum")?;
    let found = format!("{:08x}", crc32fast::hash(json.as_bytes()));
    if stated != found {
        return Err(format!("its checksum is {found}, and should be {stated}"));
    }

    // Check the format first, because a newer one may have other fields.
    let Format { format } = serde_json::from_str(json).map_err(|error| error.to_string())?;
    if !(FORMAT..=T::NEWEST).contains(&format) {
        return Err(format!("it has format {format}, and this program reads {}", T::NEWEST));
    }
    serde_json::from_str(json).map_err(|error| error.to_string())
}

#[derive(Deserialize)]
struct Format {
    format: u32,
}

/// The time in milliseconds, or the nearest number that 64 bits can hold.
fn millis(time: UnixTime) -> i64 {
    let millis = time.as_millis();
    i64::try_from(millis).unwrap_or(if millis < 0 { i64::MIN } else { i64::MAX })
}

#[cfg(test)]
mod tests {
    use idgen_core::Scheme;
    use idgen_snowflake::Snowflake;
    use proptest::prelude::*;

    use super::*;
    use crate::Realm;

    fn record() -> Record {
        let realm = Realm::of(Scheme::of::<Snowflake>());
        let block = realm.block(7, 0).unwrap();
        Record::new(realm.stored_scheme(), block, 3, 99, UnixTime::from_millis(5), 17)
    }

    #[test]
    fn a_record_is_a_line_that_people_can_read() {
        let text = String::from_utf8(encode(&record())).unwrap();
        assert_eq!(
            text,
            "{\"format\":1,\"namespace\":\"snowflake\",\"scheme\":\"snowflake\",\
             \"layout\":\"unused=1:tick=41:datacenter(node)=5:worker(node)=5:sequence=12\",\
             \"epoch\":\"2020-01-01T00:00:00Z\",\"tick\":\"1ms\",\"node\":7,\"block_bits\":0,\
             \"term\":3,\"mark\":99,\"written_unix_ms\":5,\"stamp\":17}\ncrc32 "
                .to_owned()
                + &text[text.len() - 9..]
        );
    }

    #[test]
    fn another_format_is_refused() {
        let bytes = encode(&Record { format: 2, ..record() });
        assert!(decode::<Record>(&bytes).unwrap_err().contains("format 2"));
    }

    proptest! {
        /// A corrupted or truncated record is never read as a different valid record.
        #[test]
        fn prop_damage_is_detected(
            at in any::<prop::sample::Index>(), bits in 1..=255_u8, cut: bool,
        ) {
            let whole = encode(&record());
            let mut bytes = whole.clone();
            let at = at.index(bytes.len());
            if cut { bytes.truncate(at) } else { bytes[at] ^= bits }
            prop_assert!(decode::<Record>(&bytes).is_err());
            prop_assert_eq!(decode::<Record>(&whole), Ok(record()));
        }

        #[test]
        fn prop_no_bytes_cause_a_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = decode::<Record>(&bytes);
            let _ = decode::<NamespaceRecord>(&bytes);
        }
    }
}
