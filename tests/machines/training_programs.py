# SPDX-License-Identifier: Apache-2.0
"""What a lab has installed on its file server: PyTorch, Nextflow, and the Python clients of Slurm. Each function returns a folder."""

import os
import pathlib
import shutil

import disks
from lib import cache

PYTORCH, NEXTFLOW, CLIENTS = "/opt/pytorch", "/opt/nextflow", "/opt/clients"  # on the machines
PINNED_CLIENTS = os.path.join(disks.ROOT, ".venv-slurm")

# The generic build uses OpenBLAS, which is far smaller than MKL. The proxy is JupyterHub's default one.
FROM_CONDA = ["python=3.13", "pytorch-cpu=2.10.0=cpu_generic*", "libblas=*=*openblas", "numpy", "pytorch-lightning=2.6.6",
              "configurable-http-proxy=5.2.0"]

POM = """<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>meseta</groupId><artifactId>nextflow-of-the-tests</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>io.nextflow</groupId><artifactId>nextflow</artifactId><version>24.10.0</version></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin><artifactId>maven-dependency-plugin</artifactId><version>3.11.0</version></plugin>
      <plugin>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>3.7.0</version>
        <configuration>
          <rules>
            <requireJavaVersion><version>25</version></requireJavaVersion>
            <requireMavenVersion><version>3.10</version></requireMavenVersion>
          </rules>
        </configuration>
        <executions><execution><goals><goal>enforce</goal></goals></execution></executions>
      </plugin>
    </plugins>
  </build>
</project>
"""
# Nextflow's own launcher would download these libraries. Its serializer needs access to the JDK's collections and files.
LAUNCHER = f"""#!/bin/sh
packages='java.lang java.io java.net java.nio java.util java.util.concurrent.atomic sun.nio.fs'
opened=$(printf ' --add-opens=java.base/%s=ALL-UNNAMED' $packages)
exec java -XX:TieredStopAtLevel=1 $opened -cp '{NEXTFLOW}/lib/*' nextflow.cli.Launcher "$@"
"""


def make_pytorch():
    """Returns None without micromamba."""
    def make(entry):
        disks.run("micromamba", "create", "--quiet", "--yes", "--root-prefix", entry + "/download", "--prefix", entry + "/files",
                  "--relocate-prefix", PYTORCH, "--override-channels", "--channel", "conda-forge", *FROM_CONDA)
        for unused in "download", "files/include":
            cache.remove(os.path.join(entry, unused))
    return cache.keep("pytorch", [PYTORCH, FROM_CONDA], make) + "/files" if shutil.which("micromamba") else None


def make_nextflow():
    def make(entry):
        pathlib.Path(entry, "pom.xml").write_text(POM, encoding="ascii")
        disks.run("mvn", "-q", "-B", "-C", "-f", entry + "/pom.xml", "validate", "dependency:copy-dependencies", "-DincludeScope=runtime",
                  f"-DoutputDirectory={entry}/lib")
        launcher = pathlib.Path(entry, "bin", "nextflow")
        launcher.parent.mkdir()
        launcher.write_text(LAUNCHER, encoding="ascii")
        launcher.chmod(0o755)
    return cache.keep("nextflow", [POM, LAUNCHER], make)


def make_clients(folder):
    """A copy of .venv-slurm whose scripts name CLIENTS. Its folder `lib` is empty, for a mount of the original."""
    assert os.path.exists(PINNED_CLIENTS), "`make .venv-slurm/.ready` fetches the clients"
    shutil.copytree(PINNED_CLIENTS + "/bin", folder / "bin", symlinks=True, ignore=shutil.ignore_patterns("uv"))
    shutil.copy(PINNED_CLIENTS + "/pyvenv.cfg", folder)
    for name in "etc", "share":
        shutil.copytree(os.path.join(PINNED_CLIENTS, name), folder / name)
    (folder / "lib").mkdir()
    for script in (folder / "bin").iterdir():
        if script.is_file() and not script.is_symlink():
            script.write_bytes(script.read_bytes().replace(os.fsencode(PINNED_CLIENTS), CLIENTS.encode()))
    return str(folder)
