# SPDX-License-Identifier: Apache-2.0
"""Finds dead links in the Markdown files, and mentions of missing pages in the code."""

import functools
import os
import re

from linters import ROOT, git


@functools.cache
def read_prose(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return re.sub(r"^ *```.*?^ *```", "", file.read(), flags=re.M | re.S)


def list_anchors(path):
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in re.findall(r"^#+ (.*)", read_prose(path), re.M)}


def check_links():
    """Each relative link leads to a file and a heading, and each page that the code names exists."""
    found = []
    for page in git(ROOT, "ls-files", "-z", "*.md"):
        for path, anchor in re.findall(r"\]\(([^):#\s]*)(?:#([^)\s]+))?\)", re.sub(r"`[^`\n]+`", "", read_prose(page))):
            target = os.path.normpath(os.path.join(os.path.dirname(page), path)) if path else page
            if not os.path.exists(os.path.join(ROOT, target)):
                found.append("%s: there is no %s" % (page, target))
            elif anchor and target.endswith(".md") and anchor not in list_anchors(target):
                found.append("%s: %s has no heading #%s" % (page, target, anchor))
    mentions = git(ROOT, "grep", "-IoP", r"(?<!assets/)\bdocs/[a-z/.-]+\.md", "--", ":!*.md", ":!tests")[0]
    return found + [line + " is no page" for line in mentions.splitlines() if not os.path.exists(os.path.join(ROOT, line.split(":")[1]))]
