//! Turns a string into a `&'static str`, so that errors that are `Copy` can contain it.

use once_cell::race::OnceBox;

/// An entry of an append-only list. The list uses no lock, because a forked child could inherit a
/// held lock and wait for it forever.
struct Entry {
    text: String,
    next: OnceBox<Entry>,
}

static FIRST: OnceBox<Entry> = OnceBox::new();

/// A copy of the text that is never freed. Equal texts share one copy. Use this function only for a
/// few different texts, such as one for each server.
pub(crate) fn interned(text: &str) -> &'static str {
    let mut place = &FIRST;
    loop {
        let entry =
            place.get_or_init(|| Box::new(Entry { text: text.into(), next: OnceBox::new() }));
        if entry.text == text {
            return &entry.text;
        }
        place = &entry.next;
    }
}
