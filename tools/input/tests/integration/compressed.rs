//! Tests that compressed input is read whole, or refused.

use idgen_input::{Error, Options, Reader};

/// The lines `id`, `1763493252823306247` and `1763493252823306248`, compressed by each program.
const FILES: [(&str, &[u8]); 4] = [
    ("gzip", include_bytes!("compressed/ids.gz")),
    ("Zstandard", include_bytes!("compressed/ids.zst")),
    ("xz", include_bytes!("compressed/ids.xz")),
    ("bzip2", include_bytes!("compressed/ids.bz2")),
];

fn ids(bytes: &[u8]) -> Result<Vec<String>, Error> {
    Reader::new(bytes, &Options::ids())?.map(|record| Ok(record?.value.unwrap().text)).collect()
}

#[test]
fn every_member_of_a_concatenated_file_is_read() {
    for (name, bytes) in FILES {
        let expected = ["1763493252823306247", "1763493252823306248"].repeat(2);
        assert_eq!(ids(&bytes.repeat(2)).unwrap(), expected, "{name}");
    }
}

#[test]
fn a_file_that_is_cut_off_is_an_error_that_names_its_format() {
    for (name, bytes) in FILES {
        for length in (3..bytes.len()).chain(bytes.len() + 10..2 * bytes.len()) {
            let error = ids(&bytes.repeat(2)[..length]).expect_err(&format!("{name} {length}"));
            assert!(error.to_string().contains(name), "{name} {length}: {error}");
        }
    }
}

#[test]
fn a_wrong_checksum_of_zstandard_is_an_error() {
    let mut bytes = FILES[1].1.to_vec();
    *bytes.last_mut().unwrap() ^= 1;
    assert!(ids(&bytes).unwrap_err().to_string().contains("wrong checksum"));
}

#[test]
fn an_id_may_begin_like_bzip2() {
    assert_eq!(ids(b"BZh91Xq7_Z5jdHi6B-myT\n").unwrap(), ["BZh91Xq7_Z5jdHi6B-myT"]);
}
