//! Writes the HTML pages of reports.

/// Escapes a string for HTML or SVG, as the content of an element or of an attribute in double
/// quotes.
#[must_use]
pub fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

/// A page in one file.
///
/// Its Content Security Policy allows the page's own style sheet. A browser runs no script in the
/// page and loads nothing for it, even if some text in it was not escaped.
#[cfg(feature = "report")]
#[derive(Clone, Copy, Debug)]
pub struct Page<'a> {
    /// The title, as plain text.
    pub title: &'a str,
    /// The style sheet.
    pub style: &'a str,
    /// The content, as HTML.
    pub main: &'a str,
    /// Whether the policy also allows `style` attributes.
    pub has_style_attributes: bool,
}

#[cfg(feature = "report")]
impl Page<'_> {
    /// The whole document.
    #[must_use]
    pub fn html(&self) -> String {
        use base64::prelude::{BASE64_STANDARD, Engine};
        use sha2::{Digest, Sha256};

        let title = escaped(self.title);
        let main = self.main;

        // Browsers hash the style sheet after they have normalised Windows line endings.
        let style = self.style.replace("\r\n", "\n");
        let hash = BASE64_STANDARD.encode(Sha256::digest(&style));
        let attributes =
            if self.has_style_attributes { "; style-src-attr 'unsafe-inline'" } else { "" };
        format!(
            "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
             <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; \
             base-uri 'none'; form-action 'none'; style-src 'sha256-{hash}'{attributes}\">\n\
             <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
             <meta name=\"color-scheme\" content=\"light dark\">\n\
             <title>{title}</title>\n<style>{style}</style>\n<main>\n{main}</main>\n</html>\n"
        )
    }
}

#[cfg(all(test, feature = "report"))]
mod tests {
    use super::*;

    const PAGE: Page<'_> = Page { title: "", style: "abc", main: "", has_style_attributes: false };

    #[test]
    fn text_stays_text() {
        let page = Page { title: "</title><b a=\"&lt;\">", ..PAGE }.html();
        assert!(page.contains("<title>&lt;/title&gt;&lt;b a=&quot;&amp;lt;&quot;&gt;</title>"));
    }

    #[test]
    fn the_policy_allows_only_the_style_sheet() {
        let policy = "content=\"default-src 'none'; base-uri 'none'; form-action 'none'; \
                      style-src 'sha256-ungWv48Bz+pBQUDeXa4iI7ADYaOWF3qctBD/YfIAFa0='";
        let page = PAGE.html();
        assert!(page.contains(&format!("{policy}\">")) && page.contains("<style>abc</style>"));
        let page = Page { has_style_attributes: true, ..PAGE }.html();
        assert!(page.contains(&format!("{policy}; style-src-attr 'unsafe-inline'\">")));
    }

    #[test]
    fn line_ends_do_not_change_the_hash() {
        assert_eq!(Page { style: "a\r\nb", ..PAGE }.html(), Page { style: "a\nb", ..PAGE }.html());
    }
}
