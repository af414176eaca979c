# SPDX-License-Identifier: Apache-2.0
"""embed_suffixes.py LIST OUTPUT: writes the rules of the Public Suffix List as three sorted tables in C, for domains.c."""

import pathlib
import sys


def encode(rule: str) -> str:
    return ".".join(label if label.isascii() else "xn--" + label.encode("punycode").decode() for label in rule.split("."))


def main(source: str, output: str) -> None:
    lines = pathlib.Path(source).read_text(encoding="utf-8").splitlines()
    rules = [line.split()[0] for line in lines if line.strip() and not line.startswith("//")]
    tables = {"suffixes": [rule.removeprefix("*.") for rule in rules if rule[0] != "!"],
              "wildcard_suffixes": [rule[2:] for rule in rules if rule[0] == "*"],
              "exceptions": [rule[1:] for rule in rules if rule[0] == "!"]}
    with open(output, "w", encoding="ascii") as file:
        for name, domains in tables.items():
            rows = "".join(f'    "{domain}",\n' for domain in sorted(set(map(encode, domains))))
            file.write(f"static const char *const {name}[] = {{\n{rows}}};\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
