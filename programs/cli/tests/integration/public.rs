//! `idgen public`.

use assert_cmd::assert::Assert;

use crate::program;

fn public(keys: &str, arguments: &str, input: &str) -> Assert {
    let mut command = program::command();
    command.env("IDGEN_PUBLIC_KEYS", keys).arg("public").args(arguments.split(' '));
    command.write_stdin(input).assert()
}

fn printed(done: Assert) -> String {
    String::from_utf8(done.success().get_output().stdout.clone()).unwrap()
}

#[test]
fn a_new_key_converts_a_file_and_back() {
    let [key, other] = [(); 2].map(|()| printed(public("", "key", "")));
    let texts = printed(public(&key, "encode order --column id", "item,id\ntea,1\nmilk,2\n"));
    public(&format!("{other},{key}"), "decode order", &texts).success().stdout("1\n2\n");
    public(&other, "decode order", &texts).code(1).stdout("\n\n");
    let holes = public(&key, "encode order --column id", "item,id\na,1\nb,\nc,x\nd,2\n");
    holes.code(1).stdout(texts.replacen('\n', "\n\n\n", 1));
    public("", "encode order 1", "").code(2);
}

#[test]
fn errors_name_the_keys_but_never_show_them() {
    let errors = |done: Assert| String::from_utf8(done.get_output().stderr.clone()).unwrap();
    let key = "5e".repeat(32);
    for (keys, arguments) in [
        (&*key, "encode order --key"),
        ("", "encode order --key"),
        (&key, "encode order --column"),
        (&key, "encode order --scheme"),
        (&key, "decode order"),
        (&key, "encode"),
    ] {
        let shown = errors(public(keys, &format!("{arguments} {key}"), "42\n").code(2));
        assert!(shown.contains("IDGEN_PUBLIC_KEYS") && !shown.contains("5e5e"), "{shown}");
    }
    let text = printed(public(&key, "encode order 42", ""));
    let shown = errors(public(&key, "decode user", &text).code(1));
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
            public(keys, &format!("{verb} {prefix} --scheme {scheme}"), from)
                .stdout(format!("{to}\n"));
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
        let expected = printed(public(&key, &encode, plain));
        for id in notations.split(' ') {
            assert_eq!(printed(public(&key, &encode, id)), expected, "{id}");
            assert_eq!(printed(public(&key, &format!("{encode} {id}"), "")), expected, "{id}");
        }
    }
    let unclear = public(&key, "encode order 0583405129001000", "").code(1);
    assert!(String::from_utf8_lossy(&unclear.get_output().stderr).contains("may be hex"));
}
