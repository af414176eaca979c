# SPDX-License-Identifier: Apache-2.0
"""Today's programs open what each release has stored, and show all that the release showed. states/README.md explains the archives."""

import tarfile

import pytest

import released
from harness import BIN
from lib import new_cluster
from lib.states import archives, records
from lib.transcripts import compare

# states/README.md says why no archive has these.
WITHOUT_ARCHIVE = {"registry": {"mesos", "access/grants"}, "agent": set(), "group": set(), "service": {"backup", "release", "stack"}}
# The numbers of the formats, and what only migrations read.
OF_MIGRATIONS = {"format", "known", "origin", "stack-past"}
STORES = {"registry.db": "registry", "marathon.db": "service", "agent.db": "agent", "*group.db": "group"}


def check_report(release, part, way):
    archive = archives.find_archive(release)
    before, after = archives.read_json(archive, f"{part}-report.json"), archives.make_report(archive, way, BIN)
    differences = archives.find_differences(before, after)
    journal = {int(key.split("/")[-1]) for key in before.get("service", {}).get("records", {}) if key.startswith("stack-past/")}
    if journal:
        assert journal <= {one["version"] for key, one in after["service"]["records"].items() if key.startswith("release/")}
    if problems := compare.find_problems(differences, archives.read_known_differences(release, part)):
        pytest.fail("\n".join(["The differences are not those of states/differences.toml:", *problems]), pytrace=False)


@new_cluster.NEEDS_NAMESPACES
@pytest.mark.parametrize("release, part", [(release, part) for release in released.RELEASES for part in archives.list_parts(release)])
def test_it_opens_whole(release, part):
    check_report(release, part, part)


@new_cluster.NEEDS_NAMESPACES
@pytest.mark.parametrize("release", released.RELEASES)
def test_it_opens_whole_after_a_kill_at_each_step(release):
    check_report(release, "state", "killed")


def test_the_archives_have_every_kind_of_record(tmp_path):
    for release in released.RELEASES:
        with tarfile.open(archives.find_archive(release)) as tar:
            tar.extractall(tmp_path / release, [one for one in tar if ".db" in one.name or one.name.endswith(".tar")], filter="data")
    for backup in list(tmp_path.rglob("cluster.tar")):
        with tarfile.open(backup) as tar:
            tar.extractall(backup.parent, [tar.getmember("registry.db"), tar.getmember("marathon.db")], filter="data")
    kinds, found = records.list_kinds(), {store: set() for store in STORES.values()}
    for name, store in STORES.items():
        for key in (key for path in tmp_path.rglob(name) for key in records.read_file(path)):
            matching = {kind for kind in kinds[store] if (key + "/").startswith(kind + "/")}
            assert matching or key.split("/")[0] in OF_MIGRATIONS, f"The source names no kind for the key '{key}' of {name}"
            found[store] |= matching
    assert {store: kinds[store] - found[store] for store in kinds} == WITHOUT_ARCHIVE
