# SPDX-License-Identifier: Apache-2.0
"""The site in Portuguese: each text that it may show stands in a table, and no text is outside of them."""

import glob
import os
import re

from harness import ROOT

ASSETS = os.path.join(ROOT, "web", "assets")
WORDS = os.path.join(ASSETS, "words")
ALIKE = {"Meseta", "nginx:1.27", "shop.example.org", "Ctrl+C", "(Apache Mesos)", "/slave/log"}  # in every language
FOR_MACHINES = {"Enter", "Escape", "Esc", "End", "Home End", "Arrow", "Infinity", "Português", "English", "Home", "↓ ↑ or j k",
                "mesos task exec -it $ sh", "No words in $ for “$”", "The service lost its framework", "Not started"}
# A call of t or tn up to the end of its texts: "t('…'" or "tn(count, '…', '…'".
TEXT = r"'((?:[^'\\]|\\.)*)'"
ONE = re.compile(r"(?<![\w.$])t\(\s*" + TEXT)
TWO = re.compile(r"(?<![\w.$])tn\([^',]+,\s*" + TEXT + r",\s*" + TEXT)


def read(path):
    """Without comments that have lines of their own."""
    with open(path, encoding="utf-8") as file:
        return re.sub(r"(?m)^\s*//.*$", "", file.read())


def find_sources():
    """What the site loads: from both entries, all imports."""
    found, waiting = {}, [os.path.join(ASSETS, "app.js"), os.path.join(ASSETS, "services", "app.js")]
    while waiting:
        path = waiting.pop()
        if path in found or "/vendor/" in path:
            continue
        found[path] = read(path)
        for name in re.findall(r"""(?:from|import|import\()\s*'(\.[^']+)'""", found[path]):
            waiting.append(os.path.normpath(os.path.join(os.path.dirname(path), name)))
    return found


def find_texts(source):
    texts = ONE.findall(source)
    for pair in TWO.findall(source):
        texts += pair
    return {text.replace("\\'", "'") for text in texts}


def read_table(name):
    pairs = re.findall(r"^  " + TEXT + r":\s*" + TEXT + ",$", read(os.path.join(WORDS, name)), re.M)
    return {key.replace("\\'", "'"): value for key, value in pairs}


def places(text):
    return sorted(re.findall(r"\{\d\}", text))


def test_every_text_has_its_words():
    table = read_table("pt_cluster.js") | read_table("pt.js")
    texts = set().union(*map(find_texts, find_sources().values()))
    assert len(texts) > 700
    assert sorted(texts - set(table)) == [], "texts without words"
    assert sorted(set(table) - texts) == [], "words that nobody uses"
    for text, words in table.items():
        assert places(text) == places(words), text


def read_c(path):
    """With the pieces of each string joined."""
    with open(path, encoding="utf-8") as file:
        return re.sub(r'(?<!\\)"\s+"', "", file.read().replace("\\\n", "\n"))


def test_every_kind_of_trouble_has_its_words():
    text = r'\s*"((?:[^"\\]|\\.)*)"'
    source = "".join(read_c(os.path.join(ROOT, "src", "core", "model", name)) for name in ("trouble_kinds.h", "trouble_kinds_service.h"))
    rows = re.findall(r"\bK\(\w+," + text + r",\s*\w+," + ",".join([text] * 3), source)
    assert len(rows) == len(re.findall(r"^ +K\(", source, re.M))
    kinds = {name: [places(one) for one in texts] for name, _, *texts in rows}
    words = re.findall(r"^  (\w+): \[\s*" + TEXT + r",\s*" + TEXT + r"\],$", read(os.path.join(WORDS, "pt_troubles.js")), re.M)
    table = {name: [places(one) for one in texts] for name, *texts in words}
    assert sorted(set(kinds) - set(table)) == [], "kinds without words in web/assets/words/pt_troubles.js"
    assert table == kinds


def test_page_and_commands_have_words_for_each_reason_of_the_queue():
    source = read_c(os.path.join(ROOT, "src", "core", "marathon", "batch", "queue", "forecast.c"))
    of_queue = set(re.findall(r'"([A-Z][a-z]\w+)"', source))
    source = read_c(os.path.join(ROOT, "src", "tools", "cli", "frame", "shared", "cli_run_words.c"))
    of_commands = dict(re.findall(r'^    \{"(\w+)", "(.*)"\},$', source, re.M))
    source = read(os.path.join(ASSETS, "services", "run_words.js"))
    assert "Resources" in of_queue and of_queue <= set(of_commands)
    assert {name: text.lower() for name, text in re.findall(r"(\w+): t\(" + TEXT, source)} == of_commands


def test_the_servers_still_say_each_translated_message():
    """A message that was reworded in C would silently be English again."""
    source = "".join(read_c(path) for path in glob.glob(os.path.join(ROOT, "src", "**", "*.[ch]"), recursive=True))
    source += ": connection refused"  # libuv's
    source += read(os.path.join(ROOT, "catalogue", "haproxy", "hosts.py"))
    table = read_table("pt_messages.js")
    assert len(table) > 80
    assert [text for text in table if not all(piece.strip(" .;") in source for piece in re.split(r"\{\d\}", text))] == []
    for text, words in table.items():
        assert re.findall(r"\{(\d)\}", text) == [str(i) for i in range(len(places(text)))] and places(text) == places(words), text


def templates(source):
    """The markup of html`…`, each ${…} in it as one “$”."""
    for match in re.finditer(r"html`", source):
        at, depth, text = match.end(), 0, ""
        stack = []  # of templates within ${…}
        while at < len(source):
            if depth == 0 and source[at] == "`" and not stack:
                break
            if source.startswith("${", at) and depth == 0:
                depth, at, text = 1, at + 2, text + "$"
                continue
            if depth > 0:
                if source[at] == "`":  # a template of its own: it is another match
                    at = skip_template(source, at + 1)
                    continue
                depth += {"{": 1, "}": -1}.get(source[at], 0)
            else:
                text += source[at]
            at += 1
        yield text


def skip_template(source, at):
    depth = 0
    while at < len(source):
        if depth == 0 and source[at] == "`":
            return at + 1
        if source.startswith("${", at):
            depth, at = depth + 1, at + 2
            continue
        if depth > 0 and source[at] == "`":
            at = skip_template(source, at + 1)
            continue
        if depth > 0:
            depth += {"{": 1, "}": -1}.get(source[at], 0)
        at += 1
    return at


def test_no_text_is_outside_of_the_table():
    """Nothing that people read stands in the markup itself: neither between tags nor in the attributes that are read out."""
    found = []
    for path, source in find_sources().items():
        for markup in templates(source):
            pieces = re.findall(r"(?:aria-label|title|placeholder|alt|label|text|submit|note|empty|emptyNote)=\"([^\"$]*)\"", markup)
            pieces += re.split(r"<[^<>]*>", re.sub(r"=>|<code>.*?</code>", "", markup))
            for piece in pieces:
                if re.search(r"[A-Za-z]{3}", piece) and piece.strip("$ ") not in ALIKE:
                    found.append((os.path.relpath(path, ASSETS), piece.strip()[:80]))
    assert found == []


def test_no_string_is_outside_of_the_table():
    """Nor does it stand in a plain string: one with a capital at its start, or with three words in a row."""
    found = []
    for path, source in find_sources().items():
        source = re.sub(r"(?s)/\*.*?\*/|(?<=[;,{]) // [^\n]*|part: '\w+'|<code>.*?</code>|class=(\"[^\"]*\"|\$\{`[^`]*`\})", "", source)
        source = TWO.sub("", ONE.sub("", source))
        for text in re.findall(r"(?<![\w\\])'([^'\n]*)'", source) + re.findall(r"(?<=[(\[:?=,] )`([^`\n]*)`|(?<=[({])`([^`\n]*)`", source):
            text = re.sub(r"\$\{[^}]*\}", "$", "".join(text))
            if re.search(r"^[A-Z][a-z]+( |$)|[a-z]+ [a-z]+ [a-z]+", text) and text not in ALIKE | FOR_MACHINES:
                found.append((os.path.relpath(path, ASSETS), text[:80]))
    assert found == []


def test_page_and_commands_have_the_same_states_of_apps():
    source = read_c(os.path.join(ROOT, "src", "tools", "remote", "cli_definition.c"))
    source += read_c(os.path.join(ROOT, "src", "tools", "cli", "app", "cli_apps.c"))
    source += read_c(os.path.join(ROOT, "src", "core", "marathon", "apps", "once.c"))  # the commands print its states as they come
    table = re.search(r"(?s)const STATES = \{.*?\};", read(os.path.join(ASSETS, "services", "bits.js")))[0]
    assert [text for text in find_texts(table) if '"%s"' % text.lower() not in source] == []
