//! Fuzzes the reader of SQL dumps. It must never panic, and no text in another column may hide an id
//! or add one.
#![no_main]

use idgen::input::{Options, Reader};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| {
    let any = [b"INSERT INTO t (id, a) VALUES (1, 2);\n", data].concat();
    for options in [Options::ids(), Options::ids().column("*.2"), Options::names().column("t.a")] {
        let _ = Reader::new(&*any, &options).map(Iterator::count);
    }
    let text = String::from_utf8_lossy(data);
    let standard = text.replace('\'', "''");
    let mysql = text.replace('\\', "\\\\").replace('\'', "\\'");
    let copied =
        text.replace('\\', "\\\\").replace('\t', "\\t").replace('\n', "\\n").replace('\r', "\\r");
    for dump in [
        format!("PRAGMA a;\nINSERT INTO t (a, id) VALUES ('{standard}', 1), ('{standard}', 2);"),
        format!("/*!40101 a */;\nINSERT INTO t (a, id) VALUES ('{mysql}', 1), ('{mysql}', 2);"),
        format!("COPY t (a, id) FROM stdin;\n{copied}\t1\n{copied}\t2\n\\.\n"),
    ] {
        let reader = Reader::new(dump.as_bytes(), &Options::ids()).expect("it is a dump");
        let id =
            |record: Result<idgen::input::Record, _>| record.ok()?.value.ok().map(|it| it.text);
        assert_eq!(reader.map(id).collect::<Vec<_>>(), [Some("1".into()), Some("2".into())]);
    }
});
