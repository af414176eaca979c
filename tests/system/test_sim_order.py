# SPDX-License-Identifier: Apache-2.0
"""A seed gives the same world with every compiler and processor.

C leaves open in which order the arguments of a call, the operands of most operators and the members of an initializer are
evaluated. Two random draws in such places swap their numbers from one compiler to the next. This file reads the sources for them.
"""

import glob
import os
import re

import pytest

from harness import ROOT

SOURCES = ["tests/sim/*.[ch]", "tests/unit/marathon/*.[ch]"]
GENERATORS = {"prng_u64", "prng_below", "prng_unit", "uuid_random"}
TOKEN = re.compile(r'''//[^\n]*|/\*.*?\*/|^#(?:\\\n|[^\n])*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\w+|&&|\|\||\S''', re.S | re.M)
CLOSERS = {"(": ")", "[": "]", "{": "}"}
KEYWORDS = {"if", "while", "for", "switch", "return"}


class Group(list):
    """What stands between two brackets: tokens and further groups."""

    def __init__(self, opener, line):
        super().__init__()
        self.opener, self.line = opener, line


def parse(text):
    stack, line, at = [Group("{", 1)], 1, 0
    for match in TOKEN.finditer(text):
        token = match.group()
        line, at = line + text.count("\n", at, match.start()), match.start()
        if token in CLOSERS:
            stack[-1].append(Group(token, line))
            stack.append(stack[-1][-1])
        elif token in CLOSERS.values():
            stack.pop()
        elif not token.startswith(("//", "/*", "#")):
            stack[-1].append(token)
    return stack[0]


def is_group(item, opener):
    return isinstance(item, Group) and item.opener == opener


def list_calls(items):
    """The names of the functions that are called in `items`, at any depth."""
    names = set()
    for before, item in zip([None] + items, items):
        if isinstance(item, Group):
            names |= list_calls(item) | ({before} if item.opener == "(" and isinstance(before, str) else set())
    return names


def list_functions(tree):
    return [(name, body) for name, parameters, body in zip(tree, tree[1:], tree[2:])
            if isinstance(name, str) and is_group(parameters, "(") and is_group(body, "{")]


def split(items, separators):
    parts = [[]]
    for item in items:
        if isinstance(item, str) and item in separators:
            parts.append([])
        else:
            parts[-1].append(item)
    return parts


def check_expression(items, drawers):
    """Yields the lines of draws whose order is open."""
    for part in split(items, {"&&", "||", "?", ":"}):
        drawing = [item for before, item in zip([None] + part, part)
                   if isinstance(item, Group) and list_calls([before, item]) & drawers]
        if len(drawing) > 1:
            yield drawing[0].line
        for group in (item for item in part if isinstance(item, Group)):
            members = split(group, {","})
            if sum(bool(list_calls(member) & drawers) for member in members) > 1:
                yield group.line
            for member in members:
                yield from check_expression(member, drawers)


def check_block(items, drawers):
    for statement in split(items, {";"}):
        while statement:
            first = statement[0]
            if is_group(first, "{"):
                yield from check_block(first, drawers)
                statement = statement[1:]
            elif first in ("else", "do", "return"):
                statement = statement[1:]
            elif first in ("case", "default"):
                statement = statement[statement.index(":") + 1:]
            elif isinstance(first, str) and len(statement) > 1 and is_group(statement[1], "(") and (first in KEYWORDS or "FOREACH" in first):
                yield from check_block(statement[1], drawers)
                statement = statement[2:]
            else:
                for declarator in split(statement, {","}):
                    yield from check_expression(declarator, drawers)
                break


def find_open_orders(texts):
    """"FILE:LINE" of each expression with two draws in no fixed order. A function draws if it calls one that does."""
    functions = [(path, name, body, list_calls(body)) for path, text in texts.items() for name, body in list_functions(parse(text))]
    drawers = set(GENERATORS)
    while more := {name for _, name, _, calls in functions if calls & drawers} - drawers:
        drawers |= more
    return sorted({"%s:%d" % (path, line) for path, _, body, _ in functions for line in check_block(body, drawers)})


@pytest.mark.parametrize("pattern", SOURCES)
def test_no_two_draws_have_an_open_order(pattern):
    texts = {}
    for path in glob.glob(pattern, root_dir=ROOT):
        with open(os.path.join(ROOT, path), encoding="utf-8") as file:
            texts[path] = file.read()
    assert texts and find_open_orders(texts) == []


@pytest.mark.parametrize("code, is_open", [
    ("f(draw(), draw());", True), ("x = draw() - 2 * draw();", True), ("a[draw()] = draw();", True),
    ("struct s s = {.a = draw(), .b = g(draw())};", True), ("if (x) { return f(x ? draw() : 0, draw()); }", True),
    ("x = draw() ? draw() : draw();", False), ("if (draw() && draw()) f(draw());", False),
    ("int a = draw(), b = draw();", False), ("for (int i = draw(); i < draw(); i++) { draw(); }", False),
])
def test_the_reader_tells_them_apart(code, is_open):
    assert bool(find_open_orders({"x.c": "int draw(void) { return prng_u64(p); }\nvoid user(void) { %s }" % code})) == is_open
