//! Presents a plan to people, as terminal text or as an HTML page.

mod advice;
mod document;
mod html;
mod limits;
mod running;
mod successor;
mod text;

use crate::planner::Plan;
use crate::successor_plan::SuccessorPlan;
use document::Section;

/// A plan in a form that people can read. It gives the answer first, then the figures behind it.
#[derive(Clone, Debug)]
pub struct Report {
    sections: Vec<Section>,
}

impl Plan {
    /// The plan in words and pictures.
    #[must_use]
    pub fn report(&self) -> Report {
        let sections = [
            Some(advice::answer(self)),
            running::case_study(self),
            advice::setup(self),
            Some(limits::capacity(self)),
            Some(limits::collisions(self)),
            limits::fleet(self),
            Some(running::architectures(self)),
            Some(running::cost(self)),
        ];
        Report { sections: sections.into_iter().flatten().collect() }
    }
}

impl SuccessorPlan {
    /// The plan in words.
    #[must_use]
    pub fn report(&self) -> Report {
        let sections = [
            Some(successor::answer(self)),
            successor::risk(self),
            Some(successor::conditions(self)),
            Some(successor::setup(self)),
        ];
        Report { sections: sections.into_iter().flatten().collect() }
    }
}

impl Report {
    /// Renders the report as plain text. Lines are wrapped at `columns`, which is clamped to the
    /// range from 60 to 100. Code and the picture of the bits are not wrapped.
    #[must_use]
    pub fn text(&self, columns: usize) -> String {
        text::render(&self.sections, columns, false)
    }

    /// The same text with the ANSI codes for bold headings and coloured bits.
    #[must_use]
    pub fn colored_text(&self, columns: usize) -> String {
        text::render(&self.sections, columns, true)
    }

    /// Renders the report as a self-contained HTML page without scripts.
    #[must_use]
    pub fn html(&self) -> String {
        html::render(&self.sections)
    }
}
