# SPDX-License-Identifier: Apache-2.0
"""Generated Compose files: each gives the model of `docker compose config`, and none of their keys is ignored in silence.

MESETA_SEED is the first seed, and MESETA_SEEDS their number.
"""

import json
import os
import pathlib
import random
import re
import subprocess

import pytest

import harness
from lib.compose_models import ACCEPTED, FILES, OTHERS, REFUSED, REFUSED_TOP, TOP, compare, generate, list_names, simplify

COMPOSE = os.path.join(harness.ROOT, "build-compose/bin/docker-compose")
FIRST = int(os.environ.get("MESETA_SEED", "0"))
SEEDS = range(FIRST, FIRST + int(os.environ.get("MESETA_SEEDS", "40")))


@pytest.fixture(name="folder")
def make_folder(tmp_path):
    for name, text in FILES.items():
        (tmp_path / "shop" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "shop" / name).write_text(text)
    return tmp_path / "shop"


def run(folder, files, *words):
    for name, content in files.items():
        (folder / name).write_text(json.dumps(content, indent=1))
    return subprocess.run(words, cwd=folder, env={"HOME": str(folder), "PWD": str(folder)}, capture_output=True, text=True, check=False)


def check(folder, files, *words):
    return run(folder, files, os.path.join(harness.BIN, "mesos"), "app", "check", *words)


def test_the_grammar_has_each_key():
    table = pathlib.Path(harness.ROOT, "src/tools/compose/keys.c").read_text(encoding="utf-8")
    known = set(re.findall(r'^    \{"([a-z][\w-]*)"', table, re.M))
    of_files = {"services", "image", "profiles", "extends", "service", "include", "project_directory", "version"}
    assert known - of_files - list_names([ACCEPTED, REFUSED, TOP, REFUSED_TOP]) == set()


# ---- the model ----

# Docker spells or completes these hints and refused keys in its own way, and cannot merge extensions.
UNLIKE = re.compile("blkio_config|cpu_rt_.*|label_file|models|pre_start|provider|pull_refresh_after|x-.*")
# Docker copies `scale` to `replicas`, and drops an optional dependency that is not selected.
HARMLESS = re.compile(r"/services/web/(deploy/replicas: Ellipsis,|depends_on(/tool: .*|: \{'tool': \{[^}]*}}), but Docker has Ellipsis)")


def generate_command(rng):
    """Returns files, the flags that merge them, and the named services."""
    def service():
        keys = generate(rng, ACCEPTED, 0.06) | (generate(rng, REFUSED, 0) if rng.random() < 0.2 else {})
        return {"image": "box:${TAG}"} | {key: value for key, value in keys.items() if not UNLIKE.fullmatch(key)}
    first = {"services": {"web": service()}, "include": ["others.yaml"], **generate(rng, TOP)}
    files = {"a.yaml": first, "others.yaml": {"services": OTHERS}}
    if rng.random() < 0.3:
        files["base.yaml"] = {"services": {"base": service()}}
        first["services"]["web"]["extends"] = {"file": "base.yaml", "service": "base"}
    if rng.random() < 0.7:  # it has the same keys with other values, and some more
        again = {key: generate(rng, ACCEPTED[key]) for key in first["services"]["web"] if key in ACCEPTED}
        files["b.yaml"] = {"services": {"web": {**service(), **again}}}
    flags = ["-f", "a.yaml"] + ["-f", "b.yaml"] * ("b.yaml" in files)
    return files, flags + rng.choice([[], [], [], ["--profile=full"], ["--profile=*"]]), rng.choice([[], [], ["web"], ["db", "web"]])


@pytest.mark.skipif(not os.path.exists(COMPOSE), reason="needs `make build-compose/.ready`")
def test_the_model_is_dockers(folder):
    differences, valid = [], 0
    for seed in SEEDS:
        files, flags, named = generate_command(random.Random(seed))
        ours = check(folder, files, *flags, "-o", "json", *named)
        theirs = run(folder, {}, COMPOSE, *flags, "config", "--format=json", *named)
        models = json.loads(ours.stdout or "null"), json.loads(theirs.stdout.replace("$$", "$") or "null")
        valid += None not in models
        if ours.stdout and "can't set" in theirs.stderr:
            continue  # Docker denies replicas a name, and takes a missing amount in `deploy` for a contradiction
        if (models[0] is None) != (models[1] is None):
            differences.append(f"seed {seed}: only one has a model: {theirs.stderr if ours.stdout else re.findall('Error.*', ours.stderr)}")
        else:
            differences += [f"seed {seed}: {one}" for one in compare(*map(simplify, models)) if not HARMLESS.match(one)]
    assert not differences, "\n".join(differences)
    assert valid > len(SEEDS) / 2


# ---- effects ----

def find_leaves(value, path=()):
    if isinstance(value, dict) and value:
        return [leaf for key, inner in value.items() for leaf in find_leaves(inner, (*path, key))]
    if isinstance(value, list) and value:
        return [leaf for index, inner in enumerate(value) for leaf in find_leaves(inner, (*path, index))]
    return [path]


def without(value, path):
    rest = dict(value) if isinstance(value, dict) else list(value)
    if len(path) > 1:
        rest[path[0]] = without(value[path[0]], path[1:])
    else:
        del rest[path[0]]
    return rest


# A path, and what else the service must match, as JSON with sorted keys. Each group says why the value rightly changes no app.
EXCUSES = [
    # It has no effect in Docker Compose either.
    (r"expose\..*|ports\.\d+\.mode|back\.attachable|(key|inline)\.name|depends_on\.tool\..*", ""),
    (r"healthcheck\..*", r'"disable": true|"NONE"'),
    (r"restart|deploy\.restart_policy\.condition", r'"restart_policy": \{"condition".*"restart":'),
    (r"volumes\.\d+\.bind\.create_host_path", r'"\./site"'),
    # Another key says the same, or it is the default there.
    (r"cpus|mem_limit|mem_reservation|deploy\.resources\.\w+\.(cpus|memory)", r'"resources".*"mem_|"cpus".*"resources"'),
    (r"front\.external", ""),  # its `name` shares it too
    (r"scale|deploy\.replicas", r'"replicas".*"scale"'),
    (r"depends_on\.(\d+|db\.restart)|links\.0", r'"depends_on".*"links"'),
    (r"deploy\.update_config\.order", ""),
    (r"restart|deploy\.restart_policy\.condition|depends_on\.db\.restart", r'"x-(once|cron)"'),
    (r"environment\.(\d+|A)|env_file(\.\d+)?", r'"env_file".*"environment"'),
    (r"env_file\.\d+\.path", r'"none\.env"'),
    (r".*\.capabilities\.\d+", ""),
    # The warning about another key explains it.
    (r"healthcheck\..*", r'"healthcheck": \{(?![^}]*"test")'),
    (r"(secrets|configs)\.\d+\.mode", r'"[ug]id"'),
    # It is a part of the request; tests/unit/cli/test_compose.c looks at it.
    (r"deploy\.update_config\.failure_action", r'"rollback"'),
]


def is_excused(model, path):
    name = ".".join(map(str, path[2:] if path[0] == "services" else path[1:]))
    service = json.dumps(model["services"]["web"], sort_keys=True)
    return any(re.fullmatch(pattern, name) and re.search(context, service) for pattern, context in EXCUSES)


def find_ignored(folder, model, paths):
    """Returns the values below `paths` that no warning names, and that change no app or finding. A refused model gives None."""
    def translate(one):
        done = check(folder, {"compose.yaml": one}, "--apps")
        return done.stdout, sorted(re.sub(r":\d+:", "", done.stderr).splitlines())
    whole = translate(model)
    if not whole[0]:
        return None
    named = set(re.findall(r"'([\w-]+)[^']*' ha(?:s|ve) no effect", "\n".join(whole[1])))
    return [".".join(map(str, path)) for path in find_leaves(model)
            if any(path[:len(start)] == start for start in paths) and not named & set(path[2:]) and not is_excused(model, path)
            and translate(without(model, path)) == whole]


def make_model(rng, service):
    return {"services": {"web": {"image": "box", **service}, **OTHERS}, **generate(rng, TOP)}


def test_each_key_has_an_effect_or_a_warning(folder):
    ignored, accepted = [], 0
    for seed in SEEDS:
        rng = random.Random(seed)
        keys = [*list(ACCEPTED)[seed % 20::20], *rng.sample(list(ACCEPTED), 2)]
        keys += rng.sample(["deploy", "volumes", "healthcheck", "x-once"], 1)
        model = make_model(rng, {key: generate(rng, ACCEPTED[key]) for key in keys})
        paths = find_ignored(folder, model, [("services", "web")])
        accepted += paths is not None
        ignored += [f"seed {seed}: {path} of {json.dumps(model['services']['web'])}" for path in paths or []]
    assert not ignored, "\n".join(ignored)
    assert accepted > len(SEEDS) / 2


USER = {"networks": ["front", "back"], "volumes": ["data:/data", "logs:/logs"],
        "secrets": ["stored", "key"], "configs": ["inline", "filed"]}


def test_each_declaration_has_an_effect_or_a_warning(folder):
    models = [make_model(random.Random(seed), USER) for seed in SEEDS[::8]]
    assert {path for model in models for path in find_ignored(folder, model, [(kind,) for kind in USER])} == set()


def test_the_other_keys_are_refused(folder):
    rng = random.Random(FIRST)
    models = [make_model(rng, {key: generate(rng, rule)}) for key, rule in REFUSED.items()]
    for kind, rule in REFUSED_TOP.items():
        models.append(make_model(rng, USER))
        models[-1][kind] |= generate(rng, rule)
    assert [model for model in models if "not supported" not in check(folder, {"compose.yaml": model}).stderr] == []
