//! Checks that the manual's lists say what the table says.

use std::fmt::Write as _;

use super::{Effect, Level, Row};
use crate::escapes::letters;
use crate::kind::Kind;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/addresses.md");

/// The lists stand between this line and the end of the page.
const MARK: &str =
    "<!-- A test in fleet/connect/src/table/manual.rs writes the rest of this page. -->\n";

const LISTS: [(Kind, &str); 6] = [
    (Kind::Postgres, "PostgreSQL"),
    (Kind::MySql, "MariaDB and MySQL"),
    (Kind::Redis, "Redis and Valkey"),
    (Kind::Etcd, "etcd and Kubernetes"),
    (Kind::ZooKeeper, "ZooKeeper"),
    (Kind::Sqlite, "SQLite"),
];

fn spans<'a>(words: impl Iterator<Item = &'a str>) -> String {
    let spans = words.filter(|word| !word.is_empty()).map(|word| format!("`{word}`"));
    spans.collect::<Vec<_>>().join(", ")
}

fn verdict(kind: Kind, effect: Effect) -> String {
    let text = match effect {
        Effect::Host | Effect::Port if kind == Kind::MySql => {
            "refused if it would lead to another server"
        }
        Effect::Host | Effect::Port | Effect::Socket | Effect::Database => "honoured",
        Effect::User | Effect::Password | Effect::Driver => "honoured",
        Effect::Certificate | Effect::Key => "honoured",
        Effect::HostAddress => "honoured; the certificate must have the name in `host`",
        Effect::Arguments => "honoured, also as `options[NAME]`; the variable applies in addition",
        Effect::OfSocket => {
            "honoured for a socket. A takeover always follows `db`. Otherwise a warning"
        }
        Effect::Login => "honoured, unless a login stands before the host",
        Effect::AppData => "honoured by takeovers and migrations; a warning for a store",
        Effect::Passfile => "honoured; the default is `~/.pgpass`",
        Effect::Service => "honoured, unless [it would move a store](#how-addresses-are-resolved)",
        Effect::Mode => "honoured; an unknown mode is refused",
        Effect::Switch => {
            "honoured: a mode, or `true`, which verifies the server unless a mode is given"
        }
        Effect::Demands(Level::VerifiedName) => "honoured: verifies the server's name",
        Effect::Demands(Level::VerifiedAuthority) => "honoured: verifies the certificate",
        Effect::Demands(_) => "honoured: requires TLS",
        Effect::ChannelBinding => {
            "`require` verifies the server's name instead, and is refused on a socket"
        }
        Effect::Verification => {
            "honoured; with an authority, `none` gives a warning, and idgen verifies"
        }
        Effect::Authority | Effect::RevocationFile | Effect::RevocationFolder => {
            "honoured; see [Encryption](#encryption)"
        }
        Effect::OtherAuthority => "refused, unless `ssl-ca` names the authority as well",
        Effect::OldestVersion if kind == Kind::Postgres => "honoured",
        Effect::OldestVersion => "refused if TLS is required and this rules out TLS 1.2",
        Effect::Ciphers => {
            "requires TLS, and gives a warning, because idgen has a fixed list of ciphers"
        }
        Effect::ServerKey => "refused, unless TLS is required",
        Effect::Peer => "refused on a socket, and harmless elsewhere",
        Effect::Unsupported("") => "refused",
        Effect::Unsupported(values) => {
            return format!("refused, except for {}", spans(values.split(' ')));
        }
        Effect::Role(values) => {
            return format!("a warning, except for {}", spans(values.split(' ')));
        }
        Effect::ConnectTimeout => "[lengthens a store's first wait](stores.md#connections)",
        Effect::Unread => "not followed; a warning",
        Effect::Harmless => "harmless, and ignored",
    };
    text.into()
}

/// One line for each verdict.
fn list(kind: Kind) -> String {
    let mut lines: Vec<(String, Vec<&Row>)> = Vec::new();
    for row in Row::all(Some(kind)) {
        let verdict = verdict(kind, row.effect);
        match lines.iter_mut().find(|(known, _)| *known == verdict) {
            Some((_, rows)) => rows.push(row),
            None => lines.push((verdict, vec![row])),
        }
    }
    let mut list = String::from("| options | variables | in idgen |\n|---|---|---|\n");
    for (verdict, rows) in lines {
        let options = spans(rows.iter().flat_map(|row| row.names()));
        let variables = spans(rows.iter().map(|row| row.variable));
        writeln!(list, "| {options} | {variables} | {verdict} |").unwrap();
    }
    list
}

#[test]
fn the_manual_lists_every_row() {
    let page = std::fs::read_to_string(PAGE).unwrap();
    let mut expected = format!("{}{MARK}", page.split_once(MARK).unwrap().0);
    for (kind, title) in LISTS {
        write!(expected, "\n### {title}\n\n{}", list(kind)).unwrap();
    }
    if std::env::var_os("IDGEN_WRITE_DOCS").is_some() {
        return std::fs::write(PAGE, expected).unwrap();
    }
    assert!(page == expected, "{PAGE} is out of date; run this test with IDGEN_WRITE_DOCS=1");
}

#[test]
fn no_spelling_of_a_name_finds_another_row() {
    for (kind, _) in LISTS {
        for row in Row::all(Some(kind)) {
            for name in row.names() {
                assert_eq!(
                    Row::find(Some(kind), &letters(name).to_uppercase()),
                    Some(row),
                    "{name}"
                );
            }
        }
    }
}
