//! Fuzzes the layout parser. Any text must give a layout or an error. Printing and parsing a layout
//! gives the same layout. Packing fields into an id and unpacking it gives the same fields.
#![no_main]

use idgen_core::layout::Layout;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    let Ok(layout) = text.parse::<Layout>() else { return };
    assert_eq!(layout.to_string().parse(), Ok(layout));
    let parts = layout.unpack(u128::MAX);
    let word = layout.pack(parts).expect("parts of a word fit");
    assert_eq!(layout.unpack(word), parts);
    assert_eq!(layout.check(word), Ok(()));
});
