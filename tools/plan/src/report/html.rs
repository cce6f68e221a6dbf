//! Renders a report as a page.

use idgen_support::html::{Page, escaped};

use super::document::{Block, Role, Section, Span};

const STYLE: &str = include_str!("page.css");

pub(super) fn render(sections: &[Section]) -> String {
    let mut main = String::new();
    for (i, section) in sections.iter().enumerate() {
        let (part, level) = if i == 0 { ("header", "h1") } else { ("section", "h2") };
        let blocks: Vec<_> = section.blocks.iter().map(block).collect();
        let heading = element(level, &section.heading);
        main += &format!("<{part}>\n{heading}\n{}\n</{part}>\n", blocks.join("\n"));
    }
    let title = format!("idgen plan: {}", sections[0].heading);
    Page { title: &title, style: STYLE, main: &main, has_style_attributes: false }.html()
}

fn block(block: &Block) -> String {
    match block {
        Block::Paragraph(text) => element("p", text),
        Block::Facts(facts) => {
            let facts =
                facts.iter().map(|(label, text)| element("dt", label) + &element("dd", text));
            format!("<dl>{}</dl>", facts.collect::<String>())
        }
        Block::Code(caption, code) => element("h3", caption) + &element("pre", code),
        Block::Table(rows) => table(&rows[0], &rows[1..]),
        Block::Bits(spans) => bits(spans),
    }
}

/// Renders a table. Each cell carries its column's name, because a narrow screen hides the header
/// row and shows the names in the cells.
fn table(head: &[String], rows: &[Vec<String>]) -> String {
    let names: String = head.iter().map(|name| element("th", name)).collect();
    let mut table = format!("<table><thead><tr>{names}</tr></thead><tbody>\n");
    for row in rows {
        table += &format!("<tr><th scope=\"row\">{}</th>", escaped(&row[0]));
        for (name, cell) in head.iter().zip(row).skip(1) {
            table += &format!("<td data-column=\"{}\">{}</td>", escaped(name), escaped(cell));
        }
        table += "</tr>\n";
    }
    table + "</tbody></table>"
}

fn bits(spans: &[Span]) -> String {
    let mut cells = String::new();
    let mut legend = String::new();
    for Span { name, role, bits, used } in spans {
        let class = match role {
            Role::Fixed => "fixed",
            Role::Time => "time",
            Role::Node => "node",
            Role::Sequence => "sequence",
            Role::Random => "random",
        };
        let full = format!("<i class=\"{class}\"></i>");
        let spare = format!("<i class=\"{class} spare\"></i>");
        cells += &(spare.repeat(bits - used) + &full.repeat(*used));
        legend += &format!("<span>{full}{} {bits}</span> ", escaped(name));
    }
    format!(
        "<div class=\"bits\" role=\"img\" aria-label=\"The bits of an id\">{cells}</div>\n\
         <p class=\"legend\">{legend}<span>Hollow bits are spare.</span></p>"
    )
}

fn element(tag: &str, text: &str) -> String {
    format!("<{tag}>{}</{tag}>", escaped(text))
}
