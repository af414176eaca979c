# SPDX-License-Identifier: Apache-2.0
"""The source needs nothing that libcurl 7.81 lacks, which Ubuntu 22.04 has."""

import pathlib
import re
import subprocess

from harness import ROOT

LAST_OPTION = 315  # CURLOPT_MIME_OPTIONS
LATER_FUNCTIONS = ["curl_easy_header", "curl_easy_nextheader", "curl_multi_get_handles", "curl_global_trace"]


def list_later_options():
    """libcurl numbers its options in the order in which they were added."""
    header = subprocess.run(["cc", "-E", "-P", "-x", "c", "-"], input="#include <curl/curl.h>", capture_output=True, text=True,
                            check=True).stdout
    numbers = {name: int(number) for name, number in re.findall(r"(CURLOPT_\w+)[^,;]*?= *\d+ *\+ *(\d+)", header)}
    assert numbers["CURLOPT_MIME_OPTIONS"] == LAST_OPTION
    return [name for name, number in numbers.items() if number > LAST_OPTION]


def test_only_one_header_uses_what_came_later():
    later = re.compile(r"\b(%s)\b" % "|".join(list_later_options() + LATER_FUNCTIONS))
    source = pathlib.Path(ROOT, "src")
    assert {path.name for path in source.rglob("*.[ch]") if later.search(path.read_text(encoding="utf-8"))} <= {"libcurl.h"}
    builds = "".join(path.read_text(encoding="utf-8") for path in source.rglob("meson.build"))
    assert set(re.findall(r"dependency\('libcurl', version: '>= ([\d.]+)'", builds)) == {"7.81"}
