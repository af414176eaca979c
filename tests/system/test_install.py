# SPDX-License-Identifier: Apache-2.0
"""`make install`, programs that find their files in any prefix, and what the static build relies on."""

import collections
import glob
import os
import shutil
import signal
import subprocess

import pytest

from harness import BIN, BUILD, PATIENCE, ROOT, wait_for_text

IS_SANITIZED = "asan" in os.path.basename(BUILD)


def run(*command, **options):
    result = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8",
                            timeout=60 * PATIENCE, check=False, **options)
    assert result.returncode == 0, result.stdout
    return result.stdout


def install(*variables):
    # -o: the build is complete, and other tests are using it. tests/web/test_manual.py installs the site.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("MAKE")}
    run("make", "-C", ROOT, "-o", "installed", "install", "BUILD=" + BUILD, "MANUAL=none", *variables, env=environment)


@pytest.fixture(scope="module")
def prefix(tmp_path_factory):
    """An installation below DESTDIR, so not where its PREFIX says."""
    top = tmp_path_factory.mktemp("install")
    install("DESTDIR=%s/a stage" % top, "PREFIX=/opt/meseta")
    assert os.listdir(top / "a stage") == ["opt"]
    yield top / "a stage" / "opt" / "meseta"
    shutil.rmtree(top)


def test_the_prefix_holds_all(prefix):
    for path in ("bin/mesos", "sbin/mesos-slave", "libexec/mesos/mesos-executor", "lib/libmesos.so", "include/mesos/scheduler.h",
                 "share/man/man1/mesos.1.gz", "share/man/man8/mesos-slave.8.gz", "share/man/man3/mesos_scheduler.3.gz",
                 "share/man/man1/sbatch.1meseta.gz",
                 "share/bash-completion/completions/mesos", "share/doc/meseta/docs/start/install.md", "share/meseta/monitoring/alerts.yml"):
        assert (prefix / path).is_file(), path
    assert run(prefix / "libexec/mesos/slurm/sbatch", "-V").startswith("slurm ") and not (prefix / "bin/sbatch").exists()
    assert sorted(os.listdir(prefix / "libexec/mesos/slurm")) == sorted(os.listdir(os.path.join(BIN, "slurm")))
    assert (prefix / "libexec/mesos/mesos-slurm-node").is_file()
    assert os.access(prefix / "share/meseta/secrets-from-files", os.X_OK)
    pc, = prefix.glob("lib*/**/mesos.pc")
    assert [line for line in pc.read_text().splitlines() if line.startswith("prefix=")] == ["prefix=/opt/meseta"]


def test_a_release_has_its_licence_and_its_version(prefix):
    assert "Apache License" in (prefix / "share/doc/meseta/LICENSE").read_text()
    assert "The Meseta authors" in (prefix / "share/doc/meseta/NOTICE").read_text()
    version = run(os.path.join(ROOT, "packaging/version")).partition("+")[0]
    assert version != "0.1.0"
    assert run(prefix / "sbin/mesos-master", "--version") == "mesos 1.11.0 (Meseta %s)\n" % version


def test_the_build_of_the_packages_says_how_far_it_is(cluster):
    log = cluster.path("build-deb.log")
    with open(log, "w", encoding="utf-8") as file:
        build = cluster.popen(["env", "-u", "NINJA_STATUS", "BUILD_DEB=" + cluster.path("build-deb"),
                               os.path.join(ROOT, "packaging/build-deb")], stdout=file, stderr=subprocess.STDOUT, start_new_session=True)
    try:
        wait_for_text(log, "build-deb: configuring")
        wait_for_text(log, "\n[1/", 120)  # Ninja's count of steps
    finally:
        os.killpg(build.pid, signal.SIGTERM)
        build.wait(30 * PATIENCE)


def test_mesos_finds_the_catalogue_of_its_prefix(prefix, tmp_path):
    catalogue = prefix / "share/mesos/catalogue"
    assert sorted(os.listdir(catalogue)) == sorted(os.listdir(os.path.join(ROOT, "catalogue")))
    shutil.rmtree(catalogue / "spark")  # no other catalogue lacks it
    try:
        (tmp_path / "mesos").symlink_to(prefix / "bin/mesos")
        names = run(tmp_path / "mesos", "package", "list", "-q").split()
        assert "zookeeper" in names and "spark" not in names
    finally:
        shutil.copytree(os.path.join(ROOT, "catalogue", "spark"), catalogue / "spark")


def run_local_task(cluster, folder, wrapper=()):
    """Runs a task on the mesos-local of `folder`, and returns its output."""
    log = cluster.path("local.log")
    with open(log, "w", encoding="utf-8") as file:
        local = cluster.popen([*wrapper, os.path.join(folder, "mesos-local"), "--port=0", "--launcher=posix",
                               "--work_dir=" + cluster.path("local")], stdout=file, stderr=subprocess.STDOUT)
    try:
        wait_for_text(log, "Ready", timeout=30)
        with open(log, encoding="utf-8") as file:
            master = next(word for word in file.read().split() if word.startswith("http://"))[len("http://"):]
        run(*wrapper, os.path.join(folder, "mesos-execute"), "--master=" + master, "--name=t", "--command=readlink /proc/$PPID/exe")
    finally:
        local.terminate()
        local.wait(30 * PATIENCE)
    output, = glob.glob(cluster.path("local/*/slaves/*/frameworks/*/executors/t/runs/latest/stdout"))
    with open(output, encoding="utf-8") as file:
        return file.read()


def test_the_programs_find_each_other(cluster, prefix):
    assert str(prefix / "libexec/mesos/mesos-executor") in run_local_task(cluster, prefix / "bin")


@pytest.mark.root
def test_the_own_user_needs_no_entry(cluster):
    nsswitch = cluster.path("nsswitch.conf")
    with open(nsswitch, "w", encoding="utf-8") as file:
        file.write("passwd: files\ngroup: files\nhosts: files\n")
    hide = 'mount --bind /dev/null /etc/passwd && mount --bind "$0" /etc/nsswitch.conf && exec "$@"'
    assert "mesos-executor" in run_local_task(cluster, BIN, ["unshare", "--mount", "sh", "-c", hide, nsswitch])


@pytest.mark.skipif(shutil.which("javac") is None or IS_SANITIZED, reason="needs a JDK, and a library without sanitizers")
def test_a_library_without_the_binding_says_so(tmp_path):
    library = os.path.join(BUILD, "src/tools/libmesos/jvm/libleft-out.so")
    if not os.path.exists(library):
        library = os.path.join(BUILD, "src/tools/libmesos/libmesos.so")
    (tmp_path / "Load.java").write_text("class Load { public static void main(String[] a) { try { System.load(a[0]); }"
                                        " catch (UnsatisfiedLinkError e) { System.out.println(e.getMessage()); } } }")
    assert "built without a JDK" in run("java", "-Xshare:auto", "-XX:-UsePerfData", tmp_path / "Load.java", library)


@pytest.mark.skipif(IS_SANITIZED, reason="sanitizers add symbols")
def test_no_two_libraries_define_the_same_name():
    """The static build links all of them into one file, where the first definition would win without a word."""
    libraries = [path for folder in ("src", "bench") for path in glob.glob(folder + "/**/libmeseta-*.a", root_dir=BUILD, recursive=True)]
    assert len(libraries) > 20
    places = collections.defaultdict(set)
    for line in run("nm", "--print-file-name", "--extern-only", "--defined-only", *libraries, cwd=BUILD).splitlines():
        if line.split()[-2:-1] in (["T"], ["D"], ["B"], ["R"]):
            places[line.split()[-1]].add(os.path.basename(line.split(":")[1]))
    assert {name: files for name, files in places.items() if len(files) > 1} == {}
