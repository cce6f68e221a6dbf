//! `idgen public`.

use crate::program::{self, Ended, Run};

fn public(keys: &str, arguments: &str, input: &str) -> Ended {
    let mut command = program::command();
    command.env("IDGEN_PUBLIC_KEYS", keys).arg("public").args(arguments.split(' '));
    command.write_stdin(input).run()
}

#[test]
fn a_new_key_converts_a_file_and_back() {
    let [key, other] = [(); 2].map(|()| public("", "key", "").ok());
    let texts = public(&key, "encode order --column id", "item,id\ntea,1\nmilk,2\n").ok();
    assert_eq!(public(&format!("{other},{key}"), "decode order", &texts).exits(0).stdout, "1\n2\n");
    assert_eq!(public(&other, "decode order", &texts).exits(1).stdout, "\n\n");
    let holes = public(&key, "encode order --column id", "item,id\na,1\nb,\nc,x\nd,2\n");
    assert_eq!(holes.exits(1).stdout, texts.replacen('\n', "\n\n\n", 1));
    let error = public("", "encode order 1", "").exits(2).stderr;
    assert!(
        error.contains("IDGEN_PUBLIC_KEYS is empty") && error.contains("`idgen public key`"),
        "{error}"
    );
}

#[test]
fn errors_name_the_keys_but_never_show_them() {
    let key = "5e".repeat(32);
    for (keys, arguments) in [
        (&*key, "encode order --key"),
        ("", "encode order --key"),
        (&key, "encode order --column"),
        (&key, "encode order --scheme"),
        (&key, "decode order"),
        (&key, "encode"),
    ] {
        let shown = public(keys, &format!("{arguments} {key}"), "42\n").exits(2).stderr;
        assert!(shown.contains("IDGEN_PUBLIC_KEYS") && !shown.contains("5e5e"), "{shown}");
    }
    let text = public(&key, "encode order 42", "").ok();
    let shown = public(&key, "decode user", &text).exits(1).stderr;
    assert!(shown.contains("the prefix 'user', the keys in IDGEN_PUBLIC_KEYS"), "{shown}");
}

#[test]
fn reference_texts() {
    let file = std::fs::read("../../bindings/vectors.json").unwrap();
    let vectors: serde_json::Value = serde_json::from_slice(&file).unwrap();
    for case in vectors["public"].as_array().unwrap() {
        let [keys, prefix, scheme, id, text] =
            ["keys", "prefix", "scheme", "id", "text"].map(|name| case[name].as_str().unwrap());
        for (verb, from, to) in [("encode", id, text), ("decode", text, id)] {
            assert_eq!(
                public(keys, &format!("{verb} {prefix} --scheme {scheme}"), from).stdout,
                format!("{to}\n")
            );
        }
    }
}

#[test]
fn encode_reads_the_notations_that_convert_reads() {
    let key = "5e".repeat(32);
    for (scheme, plain, notations) in [
        (
            "number",
            "925803180261056512",
            "925803180261056512.0 0925803180261056512 925803180261056512L",
        ),
        ("twitter", "925803180261056512", "925,803,180,261,056,512 0xcd91d165b632000"),
        ("discord", "10765081853159430247", "-7681662220550121369"),
        ("uuid-v7", "017f22e2-79b0-7cc3-98c4-dc0c0c07398f", "017f22e279b07cc398c4dc0c0c07398f"),
    ] {
        let encode = format!("encode order --scheme {scheme}");
        let expected = public(&key, &encode, plain).ok();
        for id in notations.split(' ') {
            assert_eq!(public(&key, &encode, id).ok(), expected, "{id}");
            assert_eq!(public(&key, &format!("{encode} {id}"), "").ok(), expected, "{id}");
        }
    }
    let unclear = public(&key, "encode order 0583405129001000", "").exits(1);
    assert!(unclear.stderr.contains("may be hex"));
}
