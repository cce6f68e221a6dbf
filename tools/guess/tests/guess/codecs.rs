//! Tests that the codecs read and write the ids of other systems.

use idgen_guess::Codec;
use proptest::prelude::*;

#[test]
fn reference_ids_in_hex() {
    for (name, id, hex) in [
        ("objectid", "6592008029c8c3e4dc76256c", "6592008029c8c3e4dc76256c"),
        ("ksuid", "aWgEPTl1tmebfsQzFP4bxwgy80V", "ffffffffffffffffffffffffffffffffffffffff"),
        ("ksuid", "383qZ3iVRGXsOTMC5M6HFAvT6Zt", "15efd2fdeb7145226b374d14ac09486af37fc471"),
        ("youtube", "dQw4w9WgXcQ", "750c38c3d5a05dc4"),
        ("shortcode", "B1LbfVPlwIA", "1d4b6df54f970200"),
        ("base64", "QGfDWE7iR/ialOPoq3Nzjw==", "4067c3584ee247f89a94e3e8ab73738f"),
        ("base64url", "QGfDWE7iR_ialOPoq3Nzjw", "4067c3584ee247f89a94e3e8ab73738f"),
        ("flickr58", "mhvXdrZT4jP5T8vBxuvm75", "a44521d00fb84ade80023385545c3318"),
    ] {
        let codec = Codec::find(name).unwrap();
        let (word, tail) = codec.parse(id).unwrap();
        assert_eq!((&*codec.in_hex().write(word, tail), &*codec.write(word, tail)), (hex, id));
    }
}

proptest! {
    #[test]
    fn prop_each_codec_reads_what_it_writes(bits: u128, tail: u32, zeros in 0..128_u32) {
        for codec in Codec::all().flat_map(|codec| [*codec, codec.in_hex()]) {
            let word = (bits >> zeros) & (u128::MAX >> (128 - codec.scheme.layout.significant_bits()));
            let tail = if codec.has_tail() { tail } else { 0 };
            prop_assert_eq!(codec.parse(&codec.write(word, tail)), Some((word, tail)), "{}", codec.name);
        }
    }
}
