# SPDX-License-Identifier: Apache-2.0
"""Lists the sections of the built site with their text, for search.js."""

import json
from html.parser import HTMLParser
from pathlib import Path

HEADINGS = {"h1", "h2", "h3", "h4", "h5", "h6"}


class SectionReader(HTMLParser):
    """A section's text ends where its first subsection begins."""

    def __init__(self) -> None:
        super().__init__()
        self.sections: list[dict[str, str]] = []
        self.field = ""  # of the last section, which takes the next text

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        attributes = dict(attrs)
        if tag == "section":
            self.sections.append({"anchor": attributes.get("id") or "", "heading": "", "text": ""})
            self.field = "heading"
        elif attributes.get("class") == "headerlink":
            self.field = ""

    def handle_endtag(self, tag: str) -> None:
        if tag in HEADINGS and self.sections:
            self.field = "text"
        elif tag == "section":
            self.field = ""
        elif tag == "dt":
            self.handle_data(" ")

    def handle_data(self, data: str) -> None:
        if self.field:
            self.sections[-1][self.field] += data


def write_index(site: Path) -> None:
    """Replaces Sphinx's index. The result is a script, because a page that is opened as a file may not fetch JSON."""
    sections = []
    for page in sorted(site.rglob("*.html")):
        reader = SectionReader()
        reader.feed(page.read_text("utf-8"))
        found = [{name: " ".join(value.split()) for name, value in section.items()} for section in reader.sections]
        sections += [{"page": str(page.relative_to(site)), "title": found[0]["heading"], **section} for section in found]
    (site / "searchindex.js").write_text(f"const SECTIONS = {json.dumps(sections)};\n", "utf-8")
