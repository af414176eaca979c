# SPDX-License-Identifier: Apache-2.0
"""The table of `make bench` reads what the benchmarks have left."""

import json
import pathlib
import subprocess
import sys

SCRIPT = """import json, sys, summary
summary.stamp(sys.argv[1] + "/round.json", False)
print(json.dumps({row["figure"]: row["measured"] for row in summary.collect(sys.argv[1], ["round"])}))
"""


def test_a_stamp_is_no_scene(tmp_path):
    scenes = {"alike": {"round_ms": 3, "worst_ms": 4}, "picky": {"round_ms": 11, "worst_ms": 18}}
    (tmp_path / "round.json").write_text(json.dumps(scenes))
    bench = pathlib.Path(__file__).parents[3] / "bench"
    printed = subprocess.check_output([sys.executable, "-B", "-c", SCRIPT, tmp_path], cwd=bench)
    assert json.loads(printed)["the worst round of all scenes, ms"] == 18
