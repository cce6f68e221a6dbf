//! Reads the statements of `forms.txt`, and the differences that the manual accepts.

use idgen_migrate::Phase;
use idgen_migrate::session::Engine;

/// A few statements that belong together.
#[derive(Clone)]
pub(super) struct Form {
    pub(super) lines: Vec<&'static str>,
    /// The name under which the manual may accept a difference.
    pub(super) difference: Option<&'static str>,
}

impl Form {
    pub(super) fn all(engine: Engine) -> Vec<Self> {
        let engine = format!("{engine:?}").to_lowercase();
        let lines = include_str!("forms.txt").lines().filter(|line| !line.starts_with('#'));
        let lines = Vec::from_iter(lines);

        let mut forms = Vec::new();
        for paragraph in lines.split(|line| line.is_empty()) {
            let Some((head, lines)) = paragraph.split_first() else { continue };
            if head.split(' ').any(|word| word == "all" || word == engine) {
                let difference = head.split_once(" = ").map(|(_, name)| name);
                forms.push(Self { lines: lines.into(), difference });
            }
        }
        forms
    }

    pub(super) fn needs_programs(&self) -> bool {
        self.lines.iter().any(|line| line.starts_with("shell: "))
    }
}

/// A row of the manual's table of differences.
pub(super) struct Accepted {
    pub(super) name: String,
    pub(super) from: Phase,
}

impl Accepted {
    pub(super) fn all(engine: Engine, widens: bool) -> Vec<Self> {
        let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/guides/migration/limits.md");
        let page = std::fs::read_to_string(page).unwrap();
        let (_, rest) = page.split_once("## Statements that behave differently").unwrap();
        let section = rest.lines().take_while(|line| !line.starts_with('#'));
        let engine = match engine {
            Engine::Postgres => "PostgreSQL",
            Engine::MariaDb => "MariaDB",
            Engine::Sqlite => "SQLite",
        };
        let method = if widens { format!("{engine} widening") } else { engine.into() };

        let mut accepted = Vec::new();
        for row in section.filter(|line| line.starts_with("| `")) {
            let cells = Vec::from_iter(row.split('|').map(|cell| cell.trim_matches([' ', '`'])));
            if cells[2].split(", ").any(|listed| listed == method) {
                accepted.push(Self { name: cells[1].into(), from: cells[3].parse().unwrap() });
            }
        }
        accepted
    }
}
