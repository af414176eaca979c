#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Builds the manual's site from docs/ and the programs of a build, and prints its directory.

The site goes to BUILD/share/doc/meseta/html, where the masters of that build serve it.
Sphinx runs only if a page, a table of the code or a setting has changed.
"""

import argparse
import fcntl
import hashlib
import importlib.util
import os
import posixpath
import re
import shutil
import subprocess
import sys
from pathlib import Path

import reference
import sections

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
DOCS = ROOT / "docs"
LINK = re.compile(r"\[([^\[\]]+)\]\(([^):#\s]+)(?:#[^)\s]*)?\)")
# The Debian packages whose scripts and styles are copied into the site.
BUNDLED = ["sphinx-common", "furo", "libjs-jquery", "libjs-underscore", "node-normalize.css", "libjs-lunr"]
LUNR = Path("/usr/share/javascript/lunr/lunr.min.js")


def adapt_links(page: str, text: str) -> str:
    """Replaces each link to a file outside docs/, which the site lacks, with that file's path."""
    def adapt(link: re.Match[str]) -> str:
        target = posixpath.normpath(posixpath.join("docs", posixpath.dirname(page), link[2]))
        if target.startswith("docs/") or not (ROOT / target).exists():  # Sphinx reports a dead link.
            return link[0]
        return f"`{target}`" if link[1].strip("`/") in target else f"{link[1]} (`{target}` in the source)"
    return LINK.sub(adapt, text)


def add_navigation(contents: str, pages: list[str]) -> str:
    """Makes the sidebar from the lists of docs/index.md. A page that no list has goes last in its directory's section."""
    unplaced = list(pages)
    lists = {section.partition("\n")[0]: re.findall(r"^- \[[^]]+\]\(([\w/-]+\.md)\)", section, re.M)
             for section in contents.split("\n## ")[1:]}
    for listed in lists.values():
        unplaced = [page for page in unplaced if page not in listed]
    for caption, listed in lists.items():
        others = [page for page in unplaced if listed and posixpath.dirname(page) == posixpath.dirname(listed[0])]
        contents += reference.toctree(listed + others, ":hidden:", ":caption: " + caption)
    return contents


def collect_sources(prefix: Path) -> dict[str, bytes]:
    pages = {str(path.relative_to(DOCS)): path.read_text("utf-8") for path in sorted(DOCS.rglob("*.md"))}
    pages = {page: adapt_links(page, text) for page, text in pages.items()}
    contents = pages.pop("index.md")
    pages["index.md"] = add_navigation(contents, list(pages))
    for name, text in reference.generate(prefix):
        page = f"reference/{name}.md"
        pages[page] = pages.get(page, "") + "\n" + text
    images = {"images/" + path.name: path.read_bytes() for path in sorted((DOCS / "images").iterdir())}
    return {page: text.encode() for page, text in pages.items()} | images


def move_inline_scripts(site: Path) -> None:
    """Gives each inline script of the theme a file, because the masters' content security policy allows only files."""
    for page in site.rglob("*.html"):
        text = page.read_text("utf-8")
        for script in re.findall(r"<script>(.*?)</script>", text, re.S):
            name = f"_static/inline-{hashlib.sha256(script.encode()).hexdigest()[:12]}.js"
            (site / name).write_text(script, "utf-8")
            up = "../" * (len(page.relative_to(site).parts) - 1)
            text = text.replace(f"<script>{script}</script>", f'<script src="{up}{name}"></script>')
        page.write_text(text, "utf-8")


def bundle_theme(static: Path) -> None:
    """Resolves the imports in Debian's Furo, which expects a web server with /javascript/ and has an unbundled script."""
    style, script = static / "styles/furo.css", static / "scripts/furo.js"
    style.write_text(re.sub(r"""@import (?:url\()?["']?/javascript/([\w./-]+)["']?\)?;""",
                            lambda found: Path("/usr/share/javascript", found[1]).read_text("utf-8"), style.read_text("utf-8")), "utf-8")
    script.write_text(re.sub(r'^import (?:\* as )?Gumshoe from "(.*)";',
                             lambda found: (script.parent / found[1]).read_text("utf-8"), script.read_text("utf-8")), "utf-8")


def run_sphinx(sources: dict[str, bytes], work: Path, site: Path) -> None:
    for name, data in sources.items():
        (work / "docs" / name).parent.mkdir(parents=True, exist_ok=True)
        (work / "docs" / name).write_bytes(data)
    done = subprocess.run([sys.executable, "-m", "sphinx", "-q", "--no-color", "-c", str(HERE), "-d", "doctrees", "docs", "html"],
                          cwd=work, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode != 0:
        sys.exit(done.stdout)
    (work / "warnings").write_text(done.stdout.replace(f"{work}/", ""), "utf-8")
    move_inline_scripts(work / "html")
    bundle_theme(work / "html/_static")
    sections.write_index(work / "html")
    shutil.copy(LUNR, work / "html/_static")
    for package in BUNDLED:
        notice = Path("/usr/share/doc", package, "copyright")
        if notice.exists():
            shutil.copyfile(notice, work / f"html/_static/{package}-copyright.txt")
    shutil.rmtree(site, ignore_errors=True)
    site.parent.mkdir(parents=True, exist_ok=True)
    (work / "html").rename(site)


def update(build: Path, prefix: Path, site: Path) -> str:
    """Brings the site up to date, and returns Sphinx's warnings."""
    sources = collect_sources(prefix)
    settings = [path.read_bytes() for path in sorted([*HERE.iterdir(), *HERE.glob("templates/*")]) if path.is_file()]
    work = build / "manual"
    stamp = work / hashlib.sha256(repr((sources, settings)).encode()).hexdigest()
    with open(build / "manual.lock", "a", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not stamp.exists() or not site.exists():
            shutil.rmtree(work, ignore_errors=True)
            run_sphinx(sources, work, site)
            stamp.touch()
            if os.geteuid() == 0:  # After `sudo make install`, the owner of the build must still be able to rebuild.
                subprocess.run(["chown", "-Rh", f"--reference={build}", work, build / "share", lock.name], check=True)
        return (work / "warnings").read_text("utf-8")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", metavar="BUILD", type=Path, help="a build directory with its programs")
    parser.add_argument("--programs", metavar="PREFIX", type=Path, help="ask the programs of this installation instead")
    parser.add_argument("--optional", action="store_true", help="succeed despite warnings, and build nothing without Sphinx")
    arguments = parser.parse_args()
    if not LUNR.exists() or not all(importlib.util.find_spec(module) for module in ("sphinx", "myst_parser", "furo")):
        print("The manual's site is not built, because Sphinx, MyST, Furo or lunr is missing. `./dev docs` installs them.", file=sys.stderr)
        return 0 if arguments.optional else 1
    build = arguments.build.resolve()
    site = build / "share/doc/meseta/html"
    warnings = update(build, arguments.programs or build, site)
    sys.stderr.write(warnings)
    print(site)
    return 1 if warnings and not arguments.optional else 0


if __name__ == "__main__":
    sys.exit(main())
