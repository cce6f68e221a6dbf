//! Fuzzes the readers of links and of other systems' ids. They must never panic. A codec must read
//! back what it writes, and no decoder may return a control character.
#![no_main]

use std::time::Duration;

use idgen::UnixTime;
use idgen::input::bare;
use idgen_guess::{Codec, Dated, Guesser, fit};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    let (id, now) = (bare(text).text, UnixTime::from_seconds(1_790_000_000));
    for codec in Codec::all() {
        let Some((word, tail)) = codec.parse(id) else { continue };
        assert!(codec.scheme.layout.check(word).is_ok(), "{}", codec.name);
        assert_eq!(codec.parse(&codec.write(word, tail)), Some((word, tail)), "{}", codec.name);
    }
    for reading in Guesser::at(now).rank(id.into()) {
        let fields: String = reading.fields.iter().map(|(_, value)| value.to_string()).collect();
        assert!(!(fields + &reading.why()).contains(char::is_control));
    }
    let dated = Dated { text: id.into(), time: now, precision: Duration::ZERO, is_local: false };
    assert!(fit(&[dated], now).iter().map(|it| it.probability).sum::<f64>() < 1.0);
});
