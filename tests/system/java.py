# SPDX-License-Identifier: Apache-2.0
"""Frameworks on Mesos' Java library: its jars, programs compiled against them, and a framework that a test tells what
to call (jvm/Framework.java)."""

import os
import queue
import re
import subprocess
import threading
import time
import zipfile

from harness import BUILD, PATIENCE

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "jvm")
JARS = os.path.join(HERE, "jars")
LIBRARY = os.path.join(BUILD, "src", "tools", "libmesos", "libmesos.so")
PROTOBUF = {"0.28.2": "2.5.0", "1.4.3": "3.3.0", "1.8.0": "3.5.0", "1.11.0": "3.5.0"}
NEWEST = "1.11.0"
DEBIANS = "/usr/lib/jvm/default-java"  # 17 on Debian 12, and 21 on Debian 13
NEW_OPTIONS = ["--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow"]  # as in docs/mesos/jvm.md


# What a JVM says with -Xcheck:jni.
COMPLAINTS = ("WARNING in native method", "WARNING: JNI", "FATAL ERROR", "handler modified")


def find_complaints(text):
    return [line for line in text.splitlines() if any(words in line for words in COMPLAINTS)]


def find_jars(version):
    return ["%s/mesos-%s.jar" % (JARS, version), "%s/protobuf-java-%s.jar" % (JARS, PROTOBUF[version])]


def mangle(text):
    """Part of a symbol's name, as the JVM looks for it."""
    special = {"_": "_1", ";": "_2", "[": "_3", "/": "_", ".": "_"}
    return "".join(special.get(c, c if c.isalnum() else "_0%04x" % ord(c)) for c in text)


def find_natives(version):
    """A jar's native methods, as "Class.method(Type)", each with the two symbols that the JVM looks for: a short and a long one."""
    jar = find_jars(version)[0]
    with zipfile.ZipFile(jar) as file:
        classes = [name[:-6].replace("/", ".") for name in file.namelist()
                   if name.endswith(".class") and "Protos" not in name and "package-info" not in name]
    text = subprocess.run(["javap", "-p", "-s", "-cp", ":".join(find_jars(version)), *classes], check=True,
                          capture_output=True, encoding="utf-8").stdout
    natives, name = [], None
    for line in text.splitlines():
        match = re.match(r"(?:.* )?(?:class|interface|enum) ([\w.$]+)", line) if not line.startswith(" ") else None
        if match:
            name = match.group(1)
        elif " native " in line:
            method, arguments = re.search(r"(\w+)\(([^)]*)", line).groups()
            title = "%s.%s(%s)" % (name.rpartition(".")[2], method, re.sub(r"[\w.]+[.$]", "", arguments))
        elif line.strip().startswith("descriptor:") and method:
            short = "Java_%s_%s" % (mangle(name), mangle(method))
            natives.append((title, short, short + "__" + mangle(re.search(r"\((.*)\)", line).group(1))))
        if "descriptor" in line or match:
            method = None
    return natives


class Programs:
    """All of jvm/*.java, compiled once for each version that is asked for."""

    def __init__(self, directory, options=(), is_old=False):
        """`options` are for every JVM. `is_old`: with Debian's JDK, in place of the one in PATH."""
        self.directory = directory
        self.options = options if is_old else [*NEW_OPTIONS, *options]
        self.tools = DEBIANS + "/bin/" if is_old else ""

    def class_path(self, version):
        classes = os.path.join(self.directory, version)
        if not os.path.isdir(classes):
            assert os.path.exists(find_jars(version)[0]), "Mesos' jars are missing; ./dev test-all fetches them"
            # What a later version of the library brought is in a folder of its own.
            folders = [HERE] + ([os.path.join(HERE, "v1")] if version != "0.28.2" else [])
            sources = [os.path.join(folder, name) for folder in folders if os.path.isdir(folder)
                       for name in sorted(os.listdir(folder)) if name.endswith(".java")]
            result = subprocess.run(
                [self.tools + "javac", "-J-XX:TieredStopAtLevel=1", "-nowarn", "-encoding", "UTF-8", "-d", classes, "-cp",
                 ":".join(find_jars(version)), *sources], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                encoding="utf-8", check=False)
            assert result.returncode == 0, result.stdout
        return ":".join([classes] + find_jars(version))

    def command(self, version, program, *arguments, options=()):
        """-Xcheck:jni has the JVM complain of each call that is not as it should be."""
        return [self.tools + "java", "-Xcheck:jni", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dfile.encoding=UTF-8",
                "-Dsun.stdout.encoding=UTF-8", *self.options, *options, "-cp", self.class_path(version), program, *arguments]


class Framework:
    """One running Framework.java. Each line that it writes is a list of words."""

    def __init__(self, cluster, programs, master, version=NEWEST, implicit=True, more=(), program="Framework", second=None):
        """`second`: the second argument, where it is not whether acknowledgements are implicit."""
        self.process = subprocess.Popen(
            programs.command(version, program, master, second or str(implicit).lower(), *more), stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", cwd=cluster.directory,
            env={**os.environ, "MESOS_NATIVE_JAVA_LIBRARY": LIBRARY})
        cluster.others.append(self.process)
        self.lines = []
        self.early = []  # callbacks that came before the last call had returned
        self.queue = queue.Queue()
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        for line in self.process.stdout:
            self.queue.put(line.rstrip("\n"))
        self.queue.put(None)

    def ask(self, *words):
        self.process.stdin.write(" ".join(words) + "\n")
        self.process.stdin.flush()

    def call(self, *words):
        """What the call returned: a status, or an exception."""
        while not self.queue.empty():
            self.lines.append(self.queue.get())
        count = len(self.lines)
        self.ask(*words)
        self.early = []
        answer = self.wait("= " + words[0])
        self.early = self.lines[count:-1]
        return answer[len("= " + words[0]):].strip()

    def wait(self, beginning, timeout=30.0):
        """The next line that begins so; those before it are kept in `lines`."""
        while self.early:
            line = self.early.pop(0)
            if line == beginning or line.startswith(beginning + " "):
                return line
        deadline = time.monotonic() + timeout * PATIENCE
        while True:
            try:
                line = self.queue.get(timeout=max(0.0, deadline - time.monotonic()))
            except queue.Empty:
                line = None
            assert line is not None, "no line '%s' came after:\n%s" % (beginning, "\n".join(self.lines[-60:]))
            self.lines.append(line)
            if line == beginning or line.startswith(beginning + " "):
                return line

    def end(self, timeout=30.0):
        """Ends the program, which must have met no complaint; returns all lines."""
        self.process.stdin.close()
        self.process.wait(timeout * PATIENCE)
        for line in iter(self.queue.get, None):
            self.lines.append(line)
        text = "\n".join(self.lines)
        assert self.process.returncode == 0, text
        assert not find_complaints(text) and "WRONG-DRIVER" not in text, text
        return self.lines
