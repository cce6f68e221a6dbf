//! Tests what a configuration means, and that all of its errors are reported at once.

use std::time::Duration;

use idgen::config::{Validated, validate_config};

fn good(text: &str) -> Validated {
    validate_config(text).unwrap_or_else(|error| panic!("{text}\n{error}"))
}

/// The paths and messages of all faults.
fn faults(text: &str) -> Vec<(String, String)> {
    let Err(error) = validate_config(text) else { panic!("no fault in\n{text}") };
    error.faults().iter().map(|fault| (fault.path.clone(), fault.message.clone())).collect()
}

#[test]
fn a_known_scheme_with_another_epoch() {
    let config = good(
        "[scheme]\nlike = 'baidu'\nname = 'tills'\nepoch = 2024-01-01T00:00:00Z\ntext = 'base32'\n\
         [generator]\nnode = 4194303\nmax-drift = '2s'\nmax-wait = '5s'\n",
    );
    assert_eq!(config.scheme.name.as_str(), "tills");
    assert_eq!(config.scheme.layout, idgen::find("baidu").unwrap().scheme.layout);
    assert_eq!(config.settings.max_drift, Some(Duration::from_secs(2)));
    let word = config.generator().unwrap().generate_word().unwrap();
    assert_eq!(config.scheme.layout.unpack(word).node, 4_194_303);
    assert_eq!(config.scheme.format(word).len(), 13);
}

#[test]
fn fields_as_tables_equal_the_layout_as_text() {
    let tables = good(
        "[scheme]\nepoch = '2020-01-01'\ntick = '10ms'\nfields = [\n\
         { name = 'tick', bits = 48 },\n{ name = 'mark', value = 5, bits = 3 },\n\
         { name = 'region', kind = 'node', bits = 3 },\n{ name = 'sequence', bits = 10 },\n]",
    );
    let text = good(
        "[scheme]\nlayout = 'tick=48:mark(=5)=3:region(node)=3:sequence=10'\n\
         epoch = '2020-01-01T00:00:00Z'\ntick = '10 ms'",
    );
    assert_eq!(tables, text);
}

#[test]
fn all_errors_are_found_at_once() {
    let found = faults(
        "[scheme]\nnmae = 'x'\nname = 'Orders'\nlayout = '41:10:12'\ntick = '1 fortnight'\n\
         text = 'base64'\n[generator]\nnode = 1025\nmax-drift = 10\nmax-wait = '-1s'\n[extra]\n",
    );
    let paths: Vec<_> = found.iter().map(|(path, _)| path.as_str()).collect();
    assert_eq!(
        paths,
        [
            "scheme.name",
            "scheme.tick",
            "scheme.text",
            "scheme.epoch",
            "generator.max-drift",
            "generator.max-wait",
            "extra",
            "scheme.nmae",
            "generator.node",
        ]
    );
    assert_eq!(found[8].1, "node id 1025 is not in 0..=1023 for the custom layout");
}

#[test]
fn each_error_names_the_value_and_the_way_out() {
    let minimal = |rest: &str| format!("[scheme]\nlike = 'snowflake'\n{rest}");
    for (text, path, message) in [
        ("[scheme".to_owned(), "", "invalid TOML at line"),
        (minimal("tick =\u{a0}'1ms'"), "", "invalid TOML at line 3, column 7: a no-break space"),
        (String::new(), "scheme", "required but missing"),
        ("scheme = 5".to_owned(), "scheme", "expected a table, found integer"),
        ("[scheme]\nlike = 'twiter'".to_owned(), "scheme.like", "'twiter' is not a known scheme"),
        (minimal("layout = '41:5:5:99'"), "scheme.layout", "invalid layout at offset 7"),
        (minimal("layout = 'a(data)=64'"), "scheme.layout", "'a' of the snowflake layout holds"),
        (minimal("fields = 5"), "scheme.fields", "expected a list of fields"),
        (minimal("fields = [5]"), "scheme.fields[0]", "expected a table"),
        (
            minimal("fields = [{ name = 'region', bits = 65, kind = 'node' }]"),
            "scheme.fields[0].bits",
            "65 is out of range; use a value from 1 to 64",
        ),
        (
            minimal("fields = [{ name = 'region', bits = 5 }]"),
            "scheme.fields[0].kind",
            "required but missing",
        ),
        (minimal("layout = '41:10:12'\nfields = []"), "scheme.fields", "both layout and fields"),
        (minimal("tick = '48h'"), "scheme.tick", "tick length 172800s is not in"),
        (minimal("epoch = 'soon'"), "scheme.epoch", "'soon' is not a date or time"),
        (minimal("epoch = '9000-01-01'"), "scheme.epoch", "it is before the epoch 9000"),
        (minimal("epoch = '1900-01-01'"), "scheme.epoch", "before now"),
        (
            minimal("[generator]\nnode = -1"),
            "generator.node",
            "-1 is out of range; use a value from 0 to",
        ),
        (minimal("[generator]\nnode = 'seven'"), "generator.node", "expected an integer"),
        (
            minimal("[generator]\nnode = 33\nblock-bits = 5"),
            "generator.block-bits",
            "cannot start at node id 33",
        ),
        (
            minimal("[generator]\nblock-bits = 64"),
            "generator.block-bits",
            "64 is out of range; use a value from 0 to 63",
        ),
    ] {
        let found = faults(&text);
        assert_eq!(found.len(), 1, "{text}\n{found:?}");
        assert_eq!(found[0].0, path, "{text}\n{found:?}");
        assert!(found[0].1.contains(message), "{text}\n{found:?}");
    }
}

/// For a misspelt key, the error begins with the most similar valid key. It also shows an example
/// of a correct line.
#[test]
fn a_misspelt_key_gets_a_suggestion() {
    for (line, message, example) in [
        (
            "tik = '1ms'",
            "did you mean tick? the other choices are name, like, layout",
            "tick = \"1ms\"",
        ),
        ("Epoch = '2024-01-01'", "did you mean epoch?", "epoch = \"2020-01-01T00:00:00Z\""),
        ("nmae = 'x'", "did you mean name?", "name = \"orders\""),
        ("field = []", "did you mean fields?", "fields = [{"),
        ("zone = 5", "choose one of name, like, layout", "name = \"orders\""),
        ("node = 5", "this key belongs in the [generator] table", "node = 7"),
        ("[generator]\nblock_bits = 5", "did you mean block-bits?", "block-bits = 5"),
        ("[generator]\ndrift = '1s'", "did you mean max-drift?", "max-drift = \"10ms\""),
        ("[generator]\nepoch = '2024'", "belongs in the [scheme] table", "epoch = \"2020"),
        ("[generators]\nnode = 5", "did you mean generator?", "[generator]\nnode = 7"),
    ] {
        let text = format!("[scheme]\nlike = 'snowflake'\n{line}");
        let Err(error) = validate_config(&text) else { panic!("no fault in\n{text}") };
        let [fault] = error.faults() else { panic!("{text}\n{error}") };
        assert!(fault.message.contains(message) && fault.example.starts_with(example), "{error}");
    }
    let field = "{ nam = 'region', name = 'region', bits = 5, kind = 'node' }";
    for (text, message) in [
        (format!("[scheme]\nlike = 'snowflake'\nfields = [{field}]"), "did you mean name?"),
        ("node = 5\n[scheme]\nlike = 'snowflake'".into(), "belongs in the [generator] table"),
        (
            "[scheme]\nlike = 'twiter'".into(),
            "did you mean twitter? the other choices are snowflake",
        ),
    ] {
        let found = faults(&text);
        assert!(found.len() == 1 && found[0].1.contains(message), "{text}\n{found:?}");
    }
}

#[test]
fn each_setting_that_a_scheme_lacks_is_listed_without_an_example() {
    for scheme in ["like = 'uuid-v7'", "like = 'uuid-v7'\nname = 'own'"] {
        let text = format!("[scheme]\n{scheme}\n[generator]\nnode = 8\nblock-bits = 2");
        let error = validate_config(&text).unwrap_err();

        let [node, block] = error.faults() else { panic!("{error}") };
        assert!(node.message.contains("no node id") && block.message.contains("block"), "{error}");
        assert!(!error.to_string().contains("for example"), "{error}");
    }
}
