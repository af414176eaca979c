# SPDX-License-Identifier: Apache-2.0
"""Generates the manual's reference, as Markdown, from the programs' own descriptions and the tables in the code.

Each generator yields (name, text) for pages below docs/reference/. If such a page exists there, the text is appended to it.
"""

import json
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent.parent
Pages = Iterator[tuple[str, str]]

PROGRAMS = ["mesos-master", "mesos-agent", "mesos-marathon", "mesos-door", "mesos-local", "mesos-execute", "mesos-mpirun"]
DEFINITIONS = {"App": "App fields", "Pod": "Pod fields", "Group": "Group fields", "Submission": "Batch job fields",
               "Job": "Cron job fields", "ChronosJob": "Chronos job fields"}
STRING = r'\s*"((?:[^"\\]|\\.)*)"\s*'  # a string literal of C


# ---- Markdown ----

def prose(text: str) -> str:
    """Escapes a help text. What stands between backticks stays code, and the path of a page becomes a link."""
    pieces = re.split(r"(`[^`]+`)", " ".join(text.split()))
    for i in range(0, len(pieces), 2):
        pieces[i] = re.sub(r"docs(/[a-z/-]+\.md)", r"[](\1)", re.sub(r"[\\*_<\[\]&{]", r"\\\g<0>", pieces[i]))
    return "".join(pieces)


def code(text: str) -> str:
    return f"`{text}`" if text else ""


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = ["| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |\n" for row in [head, ["---"] * len(head), *rows]]
    return "\n" + "".join(lines) if len(lines) > 2 else ""


def block(language: str, *lines: str) -> str:
    return "\n".join(["\n```" + language, *lines, "```\n"])


def toctree(pages: Iterable[str], *options: str) -> str:
    return block("{toctree}", ":maxdepth: 1", *options, "", *pages)


def chapter(name: str, pages: dict[str, str]) -> Pages:
    """Yields pages in a directory, and their list for the page of the same name."""
    yield name, toctree(f"{name}/{page}" for page in pages)
    for page, text in pages.items():
        yield f"{name}/{page}", text


# ---- sources ----

def find(prefix: Path, name: str) -> Path:
    """Finds a program in a build directory or an installation."""
    for directory in "bin", "sbin", "libexec/mesos":
        if (prefix / directory / name).exists():
            return prefix / directory / name
    sys.exit(f"{prefix} has no {name}. `./dev docs` builds the programs first.")


def ask(prefix: Path, program: str, *arguments: str) -> str:
    return subprocess.check_output([find(prefix, program), *arguments], stdin=subprocess.DEVNULL, encoding="utf-8", env={})


def read_rows(path: str, pattern: str, use: str = "") -> list[list[str]]:
    """Returns the rows of a table in C, with the file's own macros expanded. `use` is appended to the file."""
    source = re.sub(r"^#(include|pragma) .*", "", (ROOT / "src" / path).read_text("utf-8"), flags=re.M) + use
    expanded = subprocess.check_output([shutil.which("cc") or "clang-22", "-E", "-P", "-"], input=source, encoding="utf-8")
    rows = re.findall(pattern, re.sub(r'(?<!\\)"\s+"', "", expanded))
    if not rows:
        sys.exit(f"src/{path} no longer has the table that {__file__} reads.")
    return [[re.sub(r"\\(.)", r"\1", cell) for cell in row] for row in rows]


# ---- commands and flags ----

def flag_table(flags: Iterable[dict[str, Any]]) -> str:
    def row(flag: dict[str, Any]) -> list[str]:
        letter = f"-{flag['letter']}, " if "letter" in flag else ""
        value = "=" + flag["value"] if "value" in flag else ""
        choices = " One of: " + ", ".join(map(code, flag["choices"].split())) + "." if "choices" in flag else ""
        return [code(f"{letter}--{flag['name']}{value}"), prose(flag["help"]) + choices]
    return table(["flag", "meaning"], map(row, flags))


def commands(prefix: Path) -> Pages:
    pages: dict[str, str] = {}
    shared: dict[str, dict[str, Any]] = {}
    for command in json.loads(ask(prefix, "mesos", "help", "-o", "json")):
        noun, _, verb = command["name"].partition(" ")
        page = noun if verb else "general"
        pages.setdefault(page, f"# mesos {noun}\n" if verb else "# mesos status, login and others\n")
        shared |= {flag["name"]: flag for flag in command["flags"] if flag["global"]}
        pages[page] += (f"\n## mesos {command['name']}\n\n{prose(command['summary'])} {prose(command['help'])}\n"
                        + block("text", command["usage"])
                        + flag_table(flag for flag in command["flags"] if not flag["global"])
                        + table(["key", "meaning"], ([code(key), prose(text)] for key, text in command.get("keys", {}).items()))
                        + block("sh", *(f"# {example['what']}\nmesos {example['command']}" for example in command["examples"])))
    yield from chapter("commands", dict(sorted(pages.items())))
    yield "commands", "## Global flags\n" + flag_table(shared.values())


def flags(prefix: Path) -> Pages:
    def describe(program: str) -> str:
        rows = re.findall(r"^  (-.*)\n((?: {6}.*\n)*)", ask(prefix, program, "--help"), re.M)
        return f"# {program} flags\n" + "".join(f"\n{code(names)}\n: {prose(text)}\n" for names, text in rows)
    yield from chapter("flags", {program: describe(program) for program in PROGRAMS})


def slurm(prefix: Path) -> Pages:
    def describe(command: str) -> str:
        usage, _, rest = ask(prefix, "slurm/" + command, "--help").partition("\n\nMeseta's ")
        rows = re.findall(r"^ +((?:-., )?--\S+) +(.*)", rest, re.M)
        return (f"# {command}\n" + block("text", usage.removeprefix("Usage: "))
                + table(["option", "meaning"], ([code(names), prose(text)] for names, text in rows)))
    yield from chapter("slurm", {path.name: describe(path.name) for path in sorted(find(prefix, "slurm").iterdir())})


# ---- fields and the REST API ----

def name_type(schema: dict[str, Any], used: list[str], page: str = "") -> str:
    """Describes a type. The objects that it refers to become links to `page` or within this page, and are added to `used`."""
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        if name not in used:
            used.append(name)
        return f"[{name}]({page}#{name.lower()})"
    if alternatives := schema.get("allOf") or schema.get("oneOf") or schema.get("anyOf"):
        return " or ".join(name_type(one, used, page) for one in alternatives)
    if "enum" in schema:
        return ", ".join(code(json.dumps(word)) for word in schema["enum"])
    if "items" in schema:
        return "list of " + name_type(schema["items"], used, page)
    if isinstance(schema.get("additionalProperties"), dict):
        return "map of " + name_type(schema["additionalProperties"], used, page)
    limits = [f"{word} {schema[key]:,}" for word, key in (("from", "minimum"), ("up to", "maximum")) if key in schema]
    return " ".join([schema.get("type", "any"), *limits])


def describe_objects(api: dict[str, Any], names: list[str]) -> str:
    text = ""
    for name in names:  # The list grows by the objects that these objects contain.
        schema = api["components"]["schemas"][name]
        rows = [[code(key), name_type(field, names), prose(field.get("description", ""))]
                for key, field in schema.get("properties", {}).items()]
        text += f"\n## {name}\n\n{prose(schema.get('description', ''))}\n" + table(["field", "type", "meaning"], rows)
    return text


def fields(api: dict[str, Any]) -> Pages:
    yield from chapter("fields", {name.lower(): f"# {title}\n" + describe_objects(api, [name]) for name, title in DEFINITIONS.items()})


def rest_api(api: dict[str, Any]) -> Pages:
    def json_of(message: dict[str, Any]) -> Any:
        return message.get("content", {}).get("application/json", {})

    def describe_parameter(one: dict[str, Any]) -> list[str]:
        meaning = one["schema"].get("description") or one.get("description", "")  # Only the schema's text has the default.
        return [code(one["name"]), name_type(one["schema"], objects, "objects.md"), prose(meaning)]

    pages: dict[str, str] = {}
    objects: list[str] = []
    for path, operations in api["paths"].items():
        for method, operation in operations.items():
            tag = operation["tags"][0]
            body = json_of(operation.get("requestBody", {}))
            contents = {"Body": body} | {f"Response {status}": json_of(one) for status, one in operation["responses"].items()}
            types = [f"{what}: {name_type(one['schema'], objects, 'objects.md')}." for what, one in contents.items() if one]
            rows = [describe_parameter(one) for one in operation.get("parameters", [])]
            pages.setdefault(tag, f"# REST API: {tag}\n")
            pages[tag] += (f"\n## {method.upper()} {prose(path)}\n\n{' '.join([prose(operation['summary']), *types])}\n"
                           + table(["parameter", "type", "meaning"], rows)
                           + (block("json", json.dumps(body["example"])) if body.get("example") else ""))
    pages["objects"] = "# REST API: bodies and responses\n" + describe_objects(api, objects)
    yield from chapter("rest-api", pages)


# ---- problems, metrics and packages ----

def problems() -> Pages:
    def fill(text: str) -> str:
        return re.sub(r"\{\d\}", "…", text.replace("{0}", "NAME"))

    lines = (ROOT / "src/core/model/trouble_conditions.tsv").read_text("utf-8").splitlines()
    conditions = {kind: text for kinds, text in (line.split("\t") for line in lines if not line.startswith("#")) for kind in kinds.split()}
    row = rf"\bK\(\w+,{STRING},\s*(\w+),{STRING},{STRING},{STRING},{STRING}\)"
    rows = read_rows("core/model/trouble_kinds.h", row, "TROUBLE_KINDS(K)")
    rows += read_rows("core/model/trouble_kinds_service.h", row, "TROUBLE_KINDS_OF_SERVICE(K)")
    for kind, severity, part, text, remedy, command in sorted(rows):
        yield "problems", (f"## {kind}\n\n> {prose(fill(text))}\n\nSeverity: {severity.lower()}. Part: {part}.\n\n"
                           f"**When.** {prose(conditions.get(kind, ''))}\n\n**Fix.** {prose(fill(remedy))}\n"
                           + (block("sh", fill(command)) if command else ""))


def list_metrics() -> Iterator[tuple[str, str, list[str], str]]:
    """Yields name, type, labels and help. A test compares the names with those that running daemons serve."""
    kind = r"\s*PROMETHEUS_(GAUGE|COUNTER)"
    row = rf"\{{{STRING},{STRING},{kind},[^,]+,(?:\s*NULL|{STRING}),{STRING}\}}"
    for pattern, name, type_, labels, text in read_rows("daemons/api/prometheus_rows.c", row):
        yield name, type_, re.findall(r"(\w+)[}=]", pattern + " " + labels), text
        if pattern.startswith("members/"):
            yield f"marathon_{pattern.replace('/', '_')}_{type_.lower()}", type_, [], text
    for _, name, type_, text in read_rows("daemons/agentd/metrics.c", rf"\{{{STRING},{STRING},{kind},{STRING}\}}"):
        yield name, type_, ["framework_id", "executor_id", "container_id"], text
    for name, text in read_rows("daemons/agentd/health/gpus_show.c", rf"\{{{STRING},{STRING}\}}"):
        yield name, "GAUGE", ["gpu", "model"], text
    for path in "daemons/agentd/metrics.c", "daemons/masterd/views/metrics.c":
        for name, type_, text in read_rows(path, rf"prometheus_put_head\([^,]+,{STRING},{kind},{STRING}\)"):
            yield name, type_, [], text
    for name, is_counter, text in read_rows("daemons/marathond/metrics.c", rf"\{{{STRING}, (true|false),[^,]+,{STRING}\}}"):
        yield name.replace(".", "_"), "COUNTER" if is_counter == "true" else "GAUGE", [], text
    for old, name in read_rows("daemons/marathond/metrics.c", rf"\{{{STRING},{STRING}\}}"):
        yield name, "COUNTER" if old.endswith("counter") else "GAUGE", [], f"The same as `{old.replace('.', '_')}`."
    for name, text in read_rows("daemons/marathond/troubles.c", rf"put_gauge\(out,{STRING},{STRING},"):
        yield "marathon_" + name, "GAUGE", [], text


def alerts() -> str:
    def row(rule: str) -> list[str]:
        keys = dict(re.findall(r"^ +(for|severity|summary): '?(.*?)'?$", rule, re.M))
        summary = re.sub(r"\{\{ if .*?\{\{ end \}\}", "", keys["summary"]).replace("{{ $value }}", "N")
        summary = re.sub(r"\{\{.*?\$labels\.(?:mesos_)?(\w+).*?\}\}", lambda label: label[1].upper(), summary)
        return [code(rule.split()[0]), keys.get("severity", "the problem's"), keys.get("for", ""), prose(summary)]

    rules = (ROOT / "packaging/monitoring/alerts.yml").read_text("utf-8").split("- alert: ")[1:]
    return table(["alert", "severity", "fires after", "summary"], map(row, rules))


def metrics() -> Pages:
    yield "metrics", alerts()
    headings = {"mesos_master_": "Masters", "mesos_allocator_": "Masters", "mesos_registrar_": "Masters", "mesos_agent_": "Agents",
                "marathon_": "mesos-marathon", "": "Other metrics"}
    sections: dict[str, dict[str, str]] = {heading: {} for heading in headings.values()}
    for name, type_, labels, text in list_metrics():
        heading = next(heading for start, heading in headings.items() if name.startswith(start))
        by = " by " + ", ".join(map(code, labels)) if labels else ""
        sections[heading].setdefault(name, f"\n`{name}`\n: {prose(text)} {type_.capitalize()}{by}.\n")
    for heading, entries in sections.items():
        yield "metrics", f"## {heading}\n" + "".join(entries.values())


def packages() -> Pages:
    def row(name: str, option: dict[str, Any]) -> list[str]:
        notes = [option["help"]]
        if "choices" in option:
            notes.append("One of: " + ", ".join(code(json.dumps(choice)) for choice in option["choices"]) + ".")
        if option.get("fixed"):
            notes.append("It cannot be changed after the installation.")
        if "secure" in option:
            notes.append("A secure cluster requires it. " + option["secure"])
        return [code(name), code(json.dumps(option["default"])) if "default" in option else "", prose(" ".join(notes))]

    pages = {}
    for path in sorted(ROOT.glob("catalogue/*/package.json")):
        package = json.loads(path.read_text("utf-8"))
        pages[package["name"]] = (f"# {package['name']} options\n\n{prose(package['description'])}\n"
                                  + table(["option", "default", "meaning"], (row(*item) for item in package["options"].items())))
    yield from chapter("packages", pages)


def generate(prefix: Path) -> Pages:
    api = json.loads(ask(prefix, "mesos-marathon", "--describe=openapi"))
    for pages in commands(prefix), flags(prefix), slurm(prefix), fields(api), rest_api(api), problems(), metrics(), packages():
        yield from pages
