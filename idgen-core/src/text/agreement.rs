//! Tests that the SIMD code and the portable code give the same results.

use proptest::prelude::*;

use super::{base32, decimal, hex, uuid};

/// Checks that two parsers agree when any single byte of the text is replaced by any value.
fn check_readers<const N: usize>(
    text: &[u8],
    chosen: fn(&[u8]) -> Option<u128>,
    portable: fn(&[u8; N]) -> Option<u128>,
) {
    for place in 0..N {
        let mut text: [u8; N] = text.try_into().unwrap();
        for byte in 0..=u8::MAX {
            text[place] = byte;
            assert_eq!(chosen(&text), portable(&text), "{}", text.escape_ascii());
        }
    }
}

#[test]
fn readers_agree_on_every_byte_at_every_place() {
    for word in [0, u128::MAX, 0x0123_4567_89AB_CDEF_FEDC_BA98_7654_3210] {
        check_readers(hex::encode(word).as_bytes(), hex::decode, hex::read_portably);
        check_readers(uuid::encode(word).as_bytes(), uuid::decode, uuid::read_portably);
        check_readers(base32::encode(word).as_bytes(), base32::decode, base32::read_portably);
    }
}

#[test]
fn decimal_writers_agree_on_every_group_of_four_digits() {
    for value in 0..10_000 {
        let number = (value % 1_844) * 10_u64.pow(16) + value * 1_000_100_010_001;
        for number in [number, number >> (value % 64)] {
            assert_eq!(decimal::encode(number), decimal::write_portably(number));
        }
    }
}

/// Runs the other `text` and `random` tests again in a child process, with vector instructions
/// disabled by `IDGEN_CPU_MASK`. This covers the portable code paths.
#[test]
#[cfg(all(target_arch = "x86_64", not(miri)))] // an emulated program cannot start itself
fn tests_pass_under_masks() {
    for mask in ["avx2,vaes,aes", "all"] {
        let output = std::process::Command::new(std::env::current_exe().unwrap())
            .args(["text::", "random::", "--skip", "agreement"])
            .env("IDGEN_CPU_MASK", mask)
            .output()
            .unwrap();
        let report = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && !report.contains(" 0 passed"), "{mask}: {report}");
    }
}

proptest! {
    #[test]
    fn prop_writers_agree(word: u128) {
        assert_eq!(hex::encode(word).as_bytes(), hex::write_portably(word));
        assert_eq!(uuid::encode(word).as_bytes(), uuid::write_portably(word));
        assert_eq!(base32::encode(word), base32::RADIX.encode(word));
    }

    #[test]
    fn prop_readers_agree(
        of_uuid in "[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){4}[0-9a-fA-F]{8}",
        of_ulid in "[0-8ILOilo][0-9A-TV-Za-z]{25}",
    ) {
        let of_uuid = of_uuid.as_bytes();
        let of_ulid = of_ulid.as_bytes();
        assert_eq!(uuid::decode(of_uuid), uuid::read_portably(of_uuid.try_into().unwrap()));
        assert_eq!(base32::decode(of_ulid), base32::read_portably(of_ulid.try_into().unwrap()));
    }
}
