# SPDX-License-Identifier: Apache-2.0
"""Replaces the values that differ between two runs or two machines by placeholders. Keys, types and formats stay visible."""

import json
import re
import time

from lib.transcripts.compare import is_object_list

# These patterns apply to each text and key. Dates from 2080 on stay, because the steps have set them.
IN_TEXT = [(re.compile(pattern), placeholder) for pattern, placeholder in [
    (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "<uuid>"),
    (r"20[2-7]\d-\d\d-\d\d([T ])\d\d:\d\d:\d\d\.\d{3}", r"<date>\1<time.ms>"),
    (r"20[2-7]\d-\d\d-\d\d([T ])\d\d:\d\d:\d\d", r"<date>\1<time>"),
    (r"20[2-7]\d-\d\d-\d\d", "<date>"),
    (r"20[2-7]\d{11}[a-zA-Z0-9]{5}", "<run id>"),
    (r"meseta1-[\w-]+", "<token>"),
    (r"(?<=@)[0-9a-f]{12}\b", "<copy id>"),
    (r"(Run(\.\d+){3})\.[0-9a-f]+\.", r"\1.<hex>."),
    (r"^[0-9a-f]{16}:\d+:[0-9a-f]{16}:", "<stamp>:"),
    (r"sha256//[\w+/]{43}=", "sha256//<digest>"),
    (r"\(in (\d+[dhms])+\)", "(in <duration>)"),
]]

# Each rule has a pattern for the end of "STEP @ PATH", a pattern for the volatile part of the value, and its replacement.
BY_PLACE = [(re.compile("(?:%s)$" % place), re.compile(pattern, re.S), placeholder) for place, pattern, placeholder in [
    (r"\.(message|warnings|details|errors|WHY)|queue list @ .*\.REASON", r".{2,}", "<prose>"),
    (r"\.(id|ID|LAPTOPS)", r"^[0-9a-f]{12}\b", "<id>"),
    (r"\.instance", r"^[0-9a-f]{8}\b", "<id>"),
    (r"\.(status_update_)?uuid", r"^[\w+/]{22}==$", "<base64 uuid>"),
    (r"\.fingerprint", r"^[0-9a-f]{64}$", "<digest>"),
    (r"\.MESOS_SLURM_ORDER_0", r"^[\w+/]+=*$", "<base64>"),
    (r"\.executor_pid", r"^\d+$", "<pid>"),
    (r"\.(agent_info\.port|slaves\.port|http_port|ports|range\.begin|range\.end)", r"\d{4,5}", "<port>"),
    (r"\.(meseta_version|buildref)", r"\d+\.\d+\.\d+", "<version>"),
    (r"\.(build_time|authorities\.expires)", r"^\d{10}(\.0)?$", "<time in s>"),
    (r"\.SLURM_JOB_(START|END)_TIME", r"^\d{10}$", "<time in s>"),
    (r"\.(AGE|SINCE|TIME)", r"^(\d+[hms])+$", "<duration>"),
    (r"job 3 @ .*\.RunTime", r"^\d\d:\d\d:\d\d$", "<duration>"),
    (r"squeue \| sort @ \.lines", r" R \d+:\d\d ", " R <duration> "),
    (r"\.((elements|examples|rows|use)\.maxMem|meanMem|maxSeconds|cpuSeconds|usage|used)", r"^[\d.e-]+$", "<measured>"),
    (r"\.(USAGE|USED|PEAK-MEM)", r"^[\d.]+(%|[KM]?B)?$", "<measured>"),
    (r"queue partitions @ .*\.NODES", r".+", lambda found: ",".join(sorted(found[0].split(",")))),
    (r"\.timeLeftSeconds", r"^\d{4}$", "<measured>"),
    (r"\.OFFERS", r"^\d+$", "<measured>"),
]]

# These lists of names have no defined order.
UNORDERED = (".currentNodes", ".volumes")

# These values are emptied, because they depend on the moments at which offers were sent.
OF_OFFERS = (".offered_resources", ".offered_resources_full", ".processedOffersSummary")

# A job has this field only if it ran for long enough.
LEFT_OUT = ("meanCpus",)

TIME_UNITS = {"s": 1, "ms": 1e3, "ns": 1e9}
NEAR_NOW = 100 * 86400


class Normalizer:
    """`names` maps the paths and addresses of one cluster to their placeholders."""

    def __init__(self, names: dict[str, str]):
        self.names = names

    def normalize(self, value, place: str):
        if place.endswith(OF_OFFERS):
            return type(value)()
        if isinstance(value, dict):
            members = {self.normalize_text(key): self.normalize(one, f"{place}.{key}") for key, one in value.items() if key not in LEFT_OUT}
            return dict(sorted(members.items()))
        if isinstance(value, list):
            items = [self.normalize(one, place) for one in value]
            return sorted(items, key=json.dumps) if is_object_list(items) or place.endswith(UNORDERED) else items
        if isinstance(value, str):
            return replace_by_place(self.normalize_text(value), place)
        return value if value is None or isinstance(value, bool) else normalize_number(value, place)

    def normalize_text(self, text: str) -> str:
        for name, placeholder in self.names.items():
            text = text.replace(name, placeholder)
        for pattern, placeholder in IN_TEXT:
            text = pattern.sub(placeholder, text)
        return text


def replace_by_place(text: str, place: str) -> str:
    for where, pattern, placeholder in BY_PLACE:
        if pattern.search(text) and where.search(place):
            text = pattern.sub(placeholder, text)
    return text


def normalize_number(number: float, place: str):
    """A number's placeholder begins with #, so that it differs from that of a text."""
    for unit, factor in TIME_UNITS.items():
        if abs(number / factor - time.time()) < NEAR_NOW:
            return f"#<time in {unit}>"
    text = replace_by_place(str(number), place)
    return number if text == str(number) else "#" + text
