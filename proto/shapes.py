# SPDX-License-Identifier: Apache-2.0
"""Writes the tables of src/wire/shape.h for a .proto file: shapes.py PROTO OUT.c OUT.h

protoc-c checks the options of shape.proto, but leaves them out of its descriptors. Each option becomes the member
of `struct shape_field` or `struct shape` that has its name. Messages must not be nested. They may use those of
an imported file with the same package.
"""

import json
import os
import re
import sys

STRING = r'"(?:\\.|[^"\\])*"'


def snake(name):
    return re.sub(r"(?<!^)([A-Z])", r"_\1", name).lower()


def find_options(text):
    return dict(re.findall(r"\(?(\w+)\)?\s*=\s*(%s|[^,\]\s]+)" % STRING, text))


def find_notes(text: str) -> dict[tuple[str, str], str]:
    """The comments as C strings, by message and field. A message's own has the field ""."""
    notes = {}
    for above, name, body in re.findall(r"^((?://.*\n)*)message (\w+) \{\n((?:.*\n)*?)\}", text, re.M):
        notes[name, ""] = " ".join(line[2:].strip() for line in above.splitlines())
        for field, note in re.findall(r'^ *\w+ \w+ (\w+) = (?:%s|[^";\n])*; *// (.*)' % STRING, body, re.M):
            notes[name, field] = note
    return {place: json.dumps(note) for place, note in notes.items() if note}


def write_field(kind, name, options):
    key = options.pop("json_name", '"%s"' % re.sub(r"_(.)", lambda m: m[1].upper(), name))
    options.pop("default", None)  # the descriptor has it
    if kind[0].isupper():
        options["shape"] = "&shape_" + snake(kind)
    if kind.endswith("Entry"):
        options["is_map"] = "true"
    return "    {.key = %s%s},\n" % (key, "".join(", .%s = %s" % pair for pair in options.items()))


def write_message(package, name, body, notes, checks):
    rows, reserved, members = {}, [], ", .note = %s" % notes.get((name, ""), "NULL")
    for statement in re.findall(r'\s*((?:%s|[^";])+);' % STRING, body):
        if statement.startswith("reserved"):
            reserved += re.findall(STRING, statement)
        elif statement.startswith("option (base)"):
            members += ", .base = &shape_" + snake(find_options(statement)["base"].strip('"'))
        elif statement.startswith("option "):
            members += "".join(", .%s = %s" % pair for pair in find_options(statement).items())
        else:
            kind, field, number, rest = re.fullmatch(r"\w+ (\w+) (\w+) = (\d+)(.*)", statement, re.S).groups()
            options = find_options(rest)
            if "verify" in options:
                options["verify"] = options["verify"].strip('"')
                checks.add(options["verify"])
            if (name, field) in notes:
                options["note"] = notes[name, field]
            rows[int(number)] = write_field(kind, field, options)
    own = snake(name)
    return ("static const struct shape_field %s_fields[] = {\n%s    {0},\n};\n"
            % (own, "".join(rows[number] for number in sorted(rows)))
            + "static const char *const %s_reserved[] = {%s};\n" % (own, ", ".join(reserved + ["NULL"]))
            + "const struct shape shape_%s = {.type = &%s__%s__descriptor, .fields = %s_fields, .reserved = %s_reserved%s};\n\n"
            % (own, package, own, own, own, members))


def main(proto, source, header):
    with open(proto, encoding="utf-8") as file:
        text = file.read()
    notes = find_notes(text)
    text = re.sub(r"(%s)|//.*" % STRING, lambda m: m[1] or "", text)
    package = re.search(r"^package (\w+);", text, re.M)[1]
    messages = dict(re.findall(r'\bmessage (\w+) \{((?:%s|[^"}])*)\}' % STRING, text))
    checks = set()
    tables = [write_message(package, name, body, notes, checks) for name, body in messages.items()]
    head = "// Generated from %s.\n" % os.path.basename(proto)
    with open(source, "w", encoding="utf-8") as file:
        file.write('%s#include "proto/%s"\n\n%s' % (head, os.path.basename(header), "".join(tables)))
    with open(header, "w", encoding="utf-8") as file:
        file.write('%s#pragma once\n#include "proto/%s.pb-c.h"\n#include "wire/shape.h"\n' % (head, os.path.basename(proto).removesuffix(".proto")))
        imported = re.findall(r'^import "(\w+)\.proto";', text, re.M)
        file.writelines('#include "proto/%s.shape.h"\n' % name for name in imported if name != "shape")
        file.writelines("extern const struct shape shape_%s;\n" % snake(name) for name in messages)
        file.writelines("shape_check_fn %s;\n" % name for name in sorted(checks))


if __name__ == "__main__":
    main(*sys.argv[1:])
