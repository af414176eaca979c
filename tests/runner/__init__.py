# SPDX-License-Identifier: Apache-2.0
"""The code of tests/run. ../README.md explains the table of costs, the gate and the shards."""

import os
from pathlib import Path

ROOT = Path(__file__).absolute().parents[2]
OUT = ROOT / "build" / "test"


def read_settings() -> dict[str, str]:
    """Returns the environment variables that tests read."""
    return {name: value for name, value in sorted(os.environ.items())
            if name.startswith("MESETA_") or name in ("KUBERNETES_BIN", "MIRROR", "NEWER_ETCD_BINS")}
