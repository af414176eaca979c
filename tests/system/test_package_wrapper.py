# SPDX-License-Identifier: Apache-2.0
"""What mesos-init-wrapper makes of the files below /etc: its own copy of /etc, and a program that tells its arguments."""

import json
import os
import pty
import resource
import shutil
import stat
import subprocess

import pytest

from harness import ROOT
from lib.init_wrapper import PROGRAM, WRAPPER, Etc, install_anew


@pytest.fixture
def etc(tmp_path):
    return Etc(tmp_path)


def test_nothing_written(etc):
    told = etc.run("master")
    assert told["arguments"] == []
    assert told["name"] == os.path.join(etc.root, "usr/sbin/mesos-master")
    assert etc.run("slave")["name"] == os.path.join(etc.root, "usr/sbin/mesos-slave")
    assert etc.stdout == "a line to stdout\n"
    assert etc.stderr == "a line to stderr\n"


def test_variables_of_the_master(etc):
    etc.write("etc/default/mesos", 'LOGS=/var/log/mesos\nULIMIT="-n 123"\n')
    etc.write("etc/default/mesos-master", "ZK=`echo zk://h:2181/mesos`\nIP=10.1.2.3\nPORT=5055\nCLUSTER='my cluster'\n"
                                          "MASTER=no\nISOLATION=no\n")
    told = etc.run("master")
    assert told["arguments"] == ["--cluster=my cluster", "--ip=10.1.2.3", "--log_dir=/var/log/mesos", "--port=5055",
                                 "--zk=zk://h:2181/mesos"]
    assert told["files"] == 123


def test_variables_of_the_agent(etc):
    etc.write("etc/default/mesos", "LOGS=/var/log/mesos\n")
    etc.write("etc/default/mesos-slave", "MASTER=h:5050\nIP=10.1.2.3\nISOLATION=cgroups/cpu,cgroups/mem\n"
                                         "ZK=no\nPORT=1\nCLUSTER=no\n")
    expected = ["--ip=10.1.2.3", "--isolation=cgroups/cpu,cgroups/mem", "--log_dir=/var/log/mesos", "--master=h:5050"]
    assert etc.arguments("slave") == expected
    assert etc.arguments("agent") == expected


def test_services_have_their_state_in_zookeeper_or_a_folder(etc):
    etc.write("etc/mesos-marathon/?no-logger", "")
    etc.write("etc/mesos-marathon/http_port", "8081\n")
    etc.write("etc/default/mesos", "LOGS=/var/log/mesos\n")  # of the others
    with open(os.path.join(ROOT, "packaging", "etc", "default", "mesos-marathon"), encoding="utf-8") as file:
        etc.write("etc/default/mesos-marathon", file.read().replace("/etc/mesos/zk", etc.root + "/etc/mesos/zk"))
    etc.write("etc/mesos/zk", "zk://u:p@a:2181,b:2181/mesos\n")
    assert etc.arguments("marathon") == ["--http_port=8081", "--log_dir=/var/log/mesos", "--master=zk://u:p@a:2181,b:2181/mesos",
                                         "--zk=zk://u:p@a:2181,b:2181/mesos-marathon"]
    etc.write("etc/mesos-marathon/peers", "s1,s2,s3\n")
    assert {"--peers=s1,s2,s3", "--work_dir=%s/var/lib/mesos-marathon" % etc.root} <= set(etc.arguments("marathon"))
    etc.remove("etc/mesos-marathon/peers")
    etc.write("etc/mesos/zk", "10.0.0.1:5050\n")
    assert etc.arguments("marathon") == ["--http_port=8081", "--log_dir=/var/log/mesos", "--master=10.0.0.1:5050",
                                         "--work_dir=%s/var/lib/mesos-marathon" % etc.root]
    with open(os.path.join(etc.root, "etc/default/mesos-marathon"), "a", encoding="utf-8") as file:
        file.write("IP=10.1.2.3\nLOGS=/logs\n")
    assert etc.arguments("marathon")[:3] == ["--http_address=10.1.2.3", "--http_port=8081", "--log_dir=/logs"]
    etc.write("etc/mesos-marathon/work_dir", "/state\n")
    assert etc.arguments("marathon")[-1] == "--work_dir=/state"


def test_later_settings_win(etc):
    etc.write("etc/default/mesos", "LOGS=/one\nIP=10.0.0.1\n")
    etc.write("etc/default/mesos-slave", "LOGS=/two\n")
    assert etc.arguments("slave") == ["--ip=10.0.0.1", "--log_dir=/two"]
    etc.write("etc/default/mesos-agent", "LOGS=/three\n")
    assert etc.arguments("slave") == ["--ip=10.0.0.1", "--log_dir=/three"]
    assert etc.arguments("master") == ["--ip=10.0.0.1", "--log_dir=/one"]


def test_an_empty_variable_is_no_flag(etc):
    etc.write("etc/default/mesos-master", "ZK=\nPORT=5050\n")
    assert etc.arguments("master") == ["--port=5050"]


def test_the_caller_s_environment_is_no_setting(etc):
    assert etc.arguments("master", PORT="1", ZK="zk://x/y", IP="1.2.3.4", LOGS="/tmp", ULIMIT="-n 3") == []


def test_every_variable_reaches_the_program(etc):
    etc.write("etc/default/mesos", "MESOS_ROLES=a,b\n")
    etc.write("etc/default/mesos-master", "MESOS_WORK_DIR='/a b'\nLIBPROCESS_IP=127.0.0.1\nexport MESOS_QUIET=true\n")
    environment = etc.run("master", MESOS_HOSTNAME="h")["environment"]
    assert environment["MESOS_ROLES"] == "a,b"
    assert environment["MESOS_WORK_DIR"] == "/a b"
    assert environment["LIBPROCESS_IP"] == "127.0.0.1"
    assert environment["MESOS_QUIET"] == "true"
    assert environment["MESOS_HOSTNAME"] == "h"


def test_executors_of_the_jvm_find_the_library(etc):
    assert "MESOS_NATIVE_JAVA_LIBRARY" not in etc.run("slave")["environment"]
    library = etc.write("usr/lib/libmesos.so", "")
    assert etc.run("slave")["environment"]["MESOS_NATIVE_JAVA_LIBRARY"] == library
    etc.write("etc/default/mesos-slave", "MESOS_NATIVE_JAVA_LIBRARY=/opt/mine.so\n")
    assert etc.run("slave")["environment"]["MESOS_NATIVE_JAVA_LIBRARY"] == "/opt/mine.so"


def test_a_file_per_flag(etc):
    etc.write("etc/mesos-master/quorum", "1\n")
    etc.write("etc/mesos-master/work_dir", "/var/lib/mesos")
    etc.write("etc/mesos-master/weights", "a=2,b=3\n\n")
    etc.write("etc/mesos-master/acls", '{"a": "$HOME `x` *"}\n')
    etc.write("etc/mesos-slave/resources", "cpus:1\n")
    assert etc.arguments("master") == ['--acls={"a": "$HOME `x` *"}', "--quorum=1", "--weights=a=2,b=3",
                                       "--work_dir=/var/lib/mesos"]
    assert etc.arguments("slave") == ["--resources=cpus:1"]


def test_files_that_begin_with_a_question_mark(etc):
    etc.write("etc/mesos-master/?no-hostname_lookup", "")
    etc.write("etc/mesos-master/?registry_strict", "content is of no matter\n")
    assert etc.arguments("master") == ["--no-hostname_lookup", "--registry_strict"]


def test_a_file_replaces_a_variable(etc):
    etc.write("etc/default/mesos-master", "PORT=5050\nIP=10.0.0.1\n")
    etc.write("etc/mesos-master/port", "5055\n")
    assert etc.arguments("master") == ["--ip=10.0.0.1", "--port=5055"]


def test_folders_of_attributes_and_resources(etc):
    etc.write("etc/mesos-slave/attributes/rack", "r2\n")
    etc.write("etc/mesos-slave/attributes/level", "10\n")
    etc.write("etc/mesos-slave/resources/cpus", "4")
    etc.write("etc/mesos-slave/resources/mem(prod)", "512\n")
    etc.write("etc/mesos-slave/resources/ports", "[31000-32000]\n")
    assert etc.arguments("slave") == ["--attributes=level:10;rack:r2",
                                      "--resources=cpus:4;mem(prod):512;ports:[31000-32000]"]


@pytest.mark.parametrize("text, is_named", [
    ("a # old; see b\n", False), ("a\nb\n", True), ("a;b\n", True), ("a\n\n# b\n", False), ("a\nother:b\n", False)])
def test_a_file_with_two_values_is_named(etc, text, is_named):
    path = etc.write("etc/mesos-slave/attributes/rack", text)
    etc.arguments("slave")
    assert (path + " has more than one value" in etc.stderr) == is_named


def test_what_editors_leave_is_no_attribute(etc):
    etc.write("etc/mesos-slave/attributes/rack", "r2\n")
    for name in ("rack~", "rack.swp", "rack.dpkg-old", "rack.dpkg-dist", "rack.rpmnew", "rack.bak", "#rack#"):
        etc.write("etc/mesos-slave/attributes/" + name, "old\n")
    etc.write("etc/mesos-slave/attributes/empty", "\n")
    assert etc.arguments("slave") == ["--attributes=rack:r2"]
    assert "skipped %s/etc/mesos-slave/attributes/empty: it is empty" % etc.root in etc.stderr


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_files_as_windows_saves_them(etc, encoding):
    for path, text in (("mesos-slave/attributes/rack", " r\u00e9 2 \r\n\r\n"), ("mesos-slave/port", "5051\r\n"),
                       ("mesos/zk", "zk://h:2181/mesos\r\n"),
                       ("default/mesos", "LOGS=/var/log/mesos\r\nMASTER=`cat %s/etc/mesos/zk`\r\n" % etc.root)):
        with open(etc.write("etc/" + path, ""), "w", encoding="utf-8" if "zk" in path else encoding, newline="") as file:
            file.write(text)
    assert etc.arguments("slave") == ["--attributes=rack:r\u00e9 2", "--log_dir=/var/log/mesos",
                                      "--master=zk://h:2181/mesos", "--port=5051"]


def test_comments_in_files(etc):
    etc.write("etc/mesos-slave/work_dir", "# the large disk\n/srv/mesos\n  #/var/lib/mesos\n")
    etc.write("etc/mesos-slave/hostname", "#1\n")
    etc.write("etc/mesos-slave/attributes/a", "1 # first\n")
    etc.write("etc/mesos-slave/attributes/b", "# second\n#fff\n2\n")
    assert etc.arguments("slave") == ["--attributes=a:1;b:2", "--hostname=#1", "--work_dir=/srv/mesos"]


def test_the_other_name_of_the_agent_s_folder(etc):
    etc.write("etc/mesos-slave/work_dir", "/var/lib/mesos\n")
    etc.write("etc/mesos-slave/port", "5051\n")
    etc.write("etc/mesos-agent/work_dir", "/data\n")
    etc.write("etc/mesos-agent/?no-switch_user", "")
    etc.write("etc/mesos-agent/attributes/rack", "a\n")
    assert etc.arguments("slave") == ["--attributes=rack:a", "--port=5051", "--work_dir=/data", "--no-switch_user"]


def test_what_is_no_flag_is_skipped_and_named(etc):
    etc.write("etc/mesos-master/quorum", "1\n")
    for name in ("quorum.dpkg-old", "quorum~", "quorum.bak", ".hidden"):
        etc.write("etc/mesos-master/" + name, "2\n")
    etc.write("etc/mesos-master/attributes/rack", "a\n")
    os.symlink("/nowhere", os.path.join(etc.root, "etc/mesos-master/roles.old"))
    assert etc.arguments("master") == ["--quorum=1"]
    for name in ("quorum.dpkg-old", "quorum~", "quorum.bak", "attributes"):
        assert "mesos-init-wrapper: skipped %s/etc/mesos-master/%s: " % (etc.root, name) in etc.stderr


@pytest.mark.parametrize("role, path", [
    ("marathon", "mesos-marathon/http_credentials"), ("slave", "mesos-slave/?authenticate_http_readonly"), ("slave", "mesos-agent"),
    ("slave", "mesos-slave/resources/cpus"), ("slave", "mesos-slave/attributes/os.version"),
    ("master", "default/mesos"), ("master", "mesos/masters")])
def test_a_link_to_a_missing_setting_stops_the_start(etc, role, path):
    link = etc.write("etc/" + path, "")
    os.unlink(link)
    os.symlink("/nowhere", link)
    process = etc.start(role)
    assert link + " is a link to /nowhere, which is missing" in process.communicate(timeout=20)[1]
    assert process.returncode == 1 and not os.path.exists(etc.told)


def refuse(etc, role):
    process = etc.start(role)
    said = process.communicate(timeout=20)[1]
    assert process.returncode == 1 and not os.path.exists(etc.told), said
    return said


@pytest.mark.parametrize("role, path, meant", [
    ("master", "acls.json", "acls"), ("master", "ACLS", "acls"),
    ("master", "acl.json", "acls"), ("master", "acls ", "acls"), ("master", "acls/rules", "acls"),
    ("master", "acls.d/rules", "acls"), ("master", ".acls", "acls"), ("master", "ip.txt", "ip"),
    ("slave", "--authenticate_http_readonly", "authenticate_http_readonly"), ("slave", "ssl-enabled", "ssl_enabled"),
    ("marathon", "HTTP_CREDENTIALS", "http_credentials"), ("marathon", "conf/http_credentials", "http_credentials"),
    ("marathon", "MARATHON_HTTP_USERS", "http_users")])
def test_a_lock_that_would_be_skipped_stops_the_start(etc, role, path, meant):
    folder = "etc/mesos-%s/" % role
    etc.write(folder + path, "true\n")
    said = refuse(etc, role)
    assert folder + path.partition("/")[0] in said and "--" + meant in said
    etc.write("etc/default/mesos-" + role, "%s_%s=true\n" % ("MARATHON" if role == "marathon" else "MESOS", meant.upper()))
    etc.run(role)


def test_a_lock_in_the_file_of_the_others_stops_the_start(etc):
    etc.write("etc/default/mesos", "export MARATHON_HTTP_USERS=/etc/users\n")
    assert "Move it to /etc/default/mesos-marathon" in refuse(etc, "marathon")


def test_a_lock_that_is_no_file_stops_the_start(etc):
    os.symlink("/dev/null", etc.root + "/etc/mesos-master/acls")
    assert "--acls" in refuse(etc, "master")


def test_what_is_put_aside_or_pointed_to_stops_nothing(etc):
    for name in "acls.off", "acls.json.bak", "acls~", "ip.disabled", "acls.20240101", "ip.j2", "old/acls", "credentials.json", "README.txt":
        etc.write("etc/mesos-master/" + name, "x\n")
    etc.write("etc/mesos-master/group_credential", "file://%s/etc/mesos-master/credentials.json\n" % etc.root)
    assert len(etc.arguments("master")) == 1


@pytest.mark.parametrize("role, name", [("master", "ip"), ("slave", "ip"), ("marathon", "http_address"), ("marathon", "ssl_keystore_path")])
def test_an_empty_file_opens_no_door(etc, role, name):
    path = etc.write("etc/mesos-%s/%s" % (role, name), "\n")
    assert path + " is empty" in refuse(etc, role)


@pytest.mark.parametrize("role, line, flag", [
    ("master", "MESOS_ACLS= /etc/passwd", "acls"), ("slave", "MESOS_AUTHENTICATE_HTTP_READONLY= true", "authenticate_http_readonly"),
    ("marathon", "MARATHON_HTTP_CREDENTIALS=ann:xy&z=7", "http_credentials"), ("master", "IP=$(cat /nowhere)", "ip"),
    ("marathon", "MESOSPHERE_HTTP_CREDENTIALS=a:b&c=7", "http_credentials"), ("master", "if true; then :; fi\nIP=$NOPE", "ip"),
    ("master", "if true; then :; fi # note\nIP=$NOPE\n# or unset IP", "ip"), ("master", "case a in\n a) : ;; esac\nIP=$NOPE", "ip"),
    ("marathon", "export IP=$NOPE", "http_address"), ("slave", "LIBPROCESS_SSL_ENABLED=$NOPE", "ssl_enabled")])
def test_a_lock_that_comes_out_empty_stops_the_start(etc, role, line, flag):
    etc.write("etc/default/mesos-" + role, line + "\n")
    assert "nothing sets --" + flag in refuse(etc, role)
    etc.write("etc/mesos-%s/%s" % (role, flag), "true\n")
    etc.run(role)


@pytest.mark.parametrize("line", ["IP=", 'IP="" # all', "IP=${OWN:-}", "if false; then\n  IP=1\nfi", "set -ef", "nowhere && IP=1",
                                  "IP=${OWN-}", "if false; then\nIP=1\nfi", "MESOS_IP=1\nunset MESOS_IP"])
def test_harmless_lines_stop_nothing(etc, line):
    etc.write("etc/default/mesos", line + "\n")
    etc.write("etc/mesos-master/quorum", "1\n")
    assert etc.arguments("master") == ["--quorum=1"]


@pytest.mark.parametrize("text", ["/state\n/state\n", '"/state"'])
def test_a_work_dir_is_one_plain_name(etc, text):
    etc.write("etc/mesos-master/work_dir", text)
    assert "one folder's name" in refuse(etc, "master")


def test_a_comment_is_no_part_of_a_new_work_dir(etc):
    folder = etc.root + "/state # the large disk"
    etc.write("etc/mesos-master/work_dir", folder + "\n")
    assert "on a line of its own" in refuse(etc, "master")
    os.mkdir(folder)  # an earlier release has its state there
    assert etc.arguments("master") == ["--work_dir=" + folder]


@pytest.mark.parametrize("role", ["master", "marathon"])
def test_a_zookeeper_that_nothing_reads_is_named(etc, role):
    etc.write("etc/mesos-marathon/?no-logger", "")
    etc.write("etc/mesos/zk", "zk://h:2181/mesos\n")
    etc.run(role)
    assert "nothing sets ZK" in etc.stderr
    etc.write("etc/default/mesos-" + role, "ZK=\n")
    etc.run(role)
    assert "nothing sets ZK" not in etc.stderr


@pytest.mark.parametrize("line, complaint", [
    ("MARATHON_HTTP_CREDENTIALS=ops:a(b", "see its line 2"), ("MARATHON_HTTP_CREDENTIALS=ops:it's", "see its line 2"),
    ("MARATHON_HTTP_CREDENTIALS=ops:a&nowhere", "not found"), ("MARATHON_HTTP_CREDENTIALS = ops:a", "not found"),
    ("MARATHON_HTTP_CREDENTIALS= ops:a", "not found, in line 2"), ("export MARATHON_HTTP_CREDENTIALS = a", "export that is refused"),
    ("D=/nowhere; . $D/secrets", "reads /nowhere/secrets"), (". nowhere.env", "reads nowhere.env"),
    (". /nowhere/secrets.env", "reads /nowhere/secrets.env")])
def test_a_line_that_the_shell_cannot_carry_out_stops_the_start(etc, line, complaint):
    path = etc.write("etc/default/mesos-marathon", "IP=127.0.0.1\n%s\nLOGS=\n" % line)
    process = etc.start("marathon")
    said = process.communicate(timeout=20)[1]
    assert path in said and complaint in said and "ops:" not in said
    assert process.returncode == 1 and not os.path.exists(etc.told)


def test_lines_that_only_test_something_stop_nothing(etc):
    other = etc.write("etc/other", "PORT=5055\n[ -f /nowhere ] && IP=1\n")
    etc.write("etc/default/mesos-master", "ZK=`cat /nowhere`\n[ -f /nowhere ] && . /nowhere\n. %s\n" % other)
    assert etc.arguments("master") == ["--port=5055"]


def test_a_limit_that_cannot_be_set_stops_nothing(etc):
    etc.write("etc/default/mesos", "ULIMIT='-n 1000000000000'\n")
    etc.run("master")
    assert "the limit '-n 1000000000000' cannot be set" in etc.stderr


@pytest.mark.parametrize("role, tag", [("master", "mesos-master"), ("slave", "mesos-slave")])
def test_output_goes_to_the_logger(etc, role, tag):
    etc.remove("etc/mesos-%s/?no-logger" % role)
    etc.make_system_log()
    told = etc.run(role)  # the loggers end before communicate() does: they hold the pipes
    assert (etc.stdout, etc.stderr) == ("", "")
    with open(etc.logged, encoding="utf-8") as file:
        assert sorted(file.read().splitlines()) == ["--prio-prefix -p user.err -t %s[%d] a line to stderr" % (tag, told["pid"]),
                                                    "-p user.info -t %s[%d] a line to stdout" % (tag, told["pid"])]
    assert told["arguments"] == []


def test_output_stays_where_there_is_no_system_log(etc):
    etc.remove("etc/mesos-master/?no-logger")
    etc.run("master")
    assert (etc.stdout, etc.stderr) == ("a line to stdout\n", "a line to stderr\n")
    assert not os.path.exists(etc.logged)


def test_output_stays_on_a_terminal(etc):
    etc.remove("etc/mesos-master/?no-logger")
    etc.make_system_log()
    terminal, end = pty.openpty()
    process = subprocess.Popen([WRAPPER, "--root=" + etc.root, "master"], stdin=end, stdout=end, stderr=end)
    assert process.wait(60) == 0
    os.close(end)
    assert os.read(terminal, 1000) == b"a line to stdout\r\na line to stderr\r\n"
    os.close(terminal)
    assert not os.path.exists(etc.logged)


@pytest.mark.parametrize("variable", ["MESOS_DRY_RUN", "MESOS_GIVE_BACK"])
def test_a_report_is_shown_without_a_terminal(etc, variable):
    etc.remove("etc/mesos-slave/?no-logger")
    etc.make_system_log()
    etc.run("slave", **{variable: "true"})
    assert (etc.stdout, etc.stderr) == ("a line to stdout\n", "a line to stderr\n")
    assert not os.path.exists(etc.logged)


def test_output_stays_where_the_file_says_so(etc):
    etc.make_system_log()
    assert etc.arguments("master") == []
    assert (etc.stdout, etc.stderr) == ("a line to stdout\n", "a line to stderr\n")


def test_exit_status_is_the_program_s(etc):
    etc.write_script("usr/sbin/mesos-master", "#!/bin/sh\nexit 7\n")
    process = etc.start("master")
    process.communicate(timeout=20)
    assert process.returncode == 7


def test_a_program_that_is_not_there(etc):
    etc.remove("usr/sbin/mesos-master")
    process = etc.start("master")
    assert process.communicate(timeout=20)[1] == \
        "mesos-init-wrapper: there is no program %s/usr/sbin/mesos-master\n" % etc.root
    assert process.returncode == 1


@pytest.mark.parametrize("arguments", [[], ["scheduler"], ["master", "slave"], ["--help"]])
def test_usage(etc, arguments):
    process = etc.start(*arguments)
    assert process.communicate(timeout=20)[1].startswith("usage: ")
    assert process.returncode == 2


def test_the_package_s_own_settings(etc):
    """The files that the package brings, taken as they are but for the place of /etc."""
    shutil.copytree(os.path.join(ROOT, "packaging/etc"), os.path.join(etc.root, "etc"), dirs_exist_ok=True)
    for name in ("mesos-master", "mesos-slave"):
        path = os.path.join(etc.root, "etc/default", name)
        with open(path, encoding="utf-8") as file:
            text = file.read()
        etc.write("etc/default/" + name, text.replace("/etc/mesos/zk", etc.root + "/etc/mesos/zk"))
    # A new installation needs no ZooKeeper.
    etc.write("etc/mesos/zk", "")
    assert etc.arguments("master") == ["--log_dir=/var/log/mesos", "--port=5050", "--quorum=1", "--work_dir=/var/lib/mesos"]
    assert "--master=localhost:5050" in etc.arguments("slave")
    # An upgraded one keeps its own.
    etc.write("etc/mesos/zk", "zk://localhost:2181/mesos\n")
    told = etc.run("master")
    assert told["arguments"] == ["--log_dir=/var/log/mesos", "--port=5050", "--quorum=1", "--work_dir=/var/lib/mesos",
                                 "--zk=zk://localhost:2181/mesos"]
    assert told["files_hard"] >= 8192  # the master raises its soft limit to that
    assert etc.arguments("slave") == ["--log_dir=/var/log/mesos", "--master=zk://localhost:2181/mesos",
                                      "--work_dir=/var/lib/mesos"]
    # A group, which is announced there.
    etc.write("etc/mesos/masters", "# ours\r\nm1, m2,\r\nm3:5055 # new\r\n")
    assert {"--masters=m1,m2,m3:5055", "--zk=zk://localhost:2181/mesos"} <= set(etc.arguments("master"))
    assert "--master=m1,m2,m3:5055" in etc.arguments("slave")
    etc.write("etc/mesos/masters", "m1\n")
    assert "--master=m1:5050" in etc.arguments("slave")
    # A file of the flag wins.
    etc.write("etc/mesos/zk", "")
    etc.write("etc/mesos-slave/master", "localhost:5050\n")
    assert "--zk" not in " ".join(etc.arguments("master"))
    assert "--master=localhost:5050" in etc.arguments("slave")


def test_scripts_parse(tmp_path):
    with open(os.path.join(ROOT, "packaging/init.in"), encoding="utf-8") as file:
        script = tmp_path / "init"
        script.write_text(file.read())
    for shell, path in (("bash", WRAPPER), ("sh", script), ("sh", os.path.join(ROOT, "packaging/build-deb")),
                        *(("sh", os.path.join(ROOT, "packaging/debian", name)) for name in ("preinst", "postinst", "prerm", "postrm"))):
        subprocess.run([shell, "-n", path], check=True, stdin=subprocess.DEVNULL)
    assert os.stat(WRAPPER).st_mode & stat.S_IXUSR


def test_another_program(etc):
    etc.write_script("usr/lib/other", PROGRAM % etc.told)
    process = etc.start("--program=%s/usr/lib/other" % etc.root, "slave")
    assert process.communicate(timeout=20)[0] == "a line to stdout\n"
    with open(etc.told, encoding="utf-8") as file:
        assert json.load(file)["name"] == etc.root + "/usr/lib/other"


def test_the_packaged_limit_on_files_is_for_tasks(etc):
    with open(os.path.join(ROOT, "packaging/etc/default/mesos"), encoding="utf-8") as file:
        etc.write("etc/default/mesos", file.read())
    etc.write_script("usr/sbin/mesos-master", "#!/bin/bash\nulimit -Hn\n")
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if hard <= 8192:
        pytest.skip("needs a hard limit above 8192 open files")
    assert int(etc.start("master").communicate(timeout=20)[0]) >= hard
    assert etc.run("slave")["files"] == etc.run("slave")["files_hard"] == 8192
    etc.write("etc/systemd/system/mesos-slave.service.d/00-task-limits.conf", "")  # as `mesos cluster init` does
    assert etc.run("slave")["files_hard"] == hard
    etc.write("etc/default/mesos-slave", 'ULIMIT="-n 8192"\n')
    assert etc.run("slave")["files_hard"] == 8192
    etc.write("etc/default/mesos-master", 'ULIMIT="-n 8192"\n')
    assert etc.start("master").communicate(timeout=20)[0] == "8192\n"


# ---- the boot of a new installation ----

def starts_at_boot(etc, role):
    shutil.rmtree(etc.root + "/run", ignore_errors=True)
    os.mkdir(etc.root + "/run")
    return may_start(etc, role)


def may_start(etc, role):
    process = etc.start("--may-start", role, RUNLEVEL="2")
    complaint = process.communicate(timeout=20)[1]
    assert process.returncode == 0 or "stays off" in complaint
    assert not os.path.exists(etc.told)
    return process.returncode == 0


@pytest.mark.parametrize("path, text, started", [
    ("mesos/masters", "# none\n\n", []), ("mesos-slave/hostname", "n1", []), ("mesos/masters", "m1,m2,m3", ["master", "slave"]),
    ("default/mesos", "ZK=zk://localhost:2181/mesos\nMASTER=$ZK\n", []), ("default/mesos", "ZK=zk://z1:2181/mesos\nMASTER=$ZK\n", ["master", "slave"]),
    ("mesos-master/ip", "127.0.0.1", ["master"]), ("mesos-agent/master", "m1:5050", ["slave"]), ("mesos-slave/membership", "/m", ["slave"]),
    ("systemd/system/mesos-master.service.d/own.conf", "[Service]\nExecStart=\nExecStart=/own\n", ["master"])])
def test_a_boot_starts_only_what_is_configured(etc, path, text, started):
    etc.write("etc/mesos/masters", "")
    etc.write("etc/" + path, text)
    for role in "master", "slave":
        etc.write(f"var/lib/meseta/{role}-never-started", "")
        assert starts_at_boot(etc, role) == (role in started)


def test_a_boot_starts_what_somebody_has_started(etc):
    assert starts_at_boot(etc, "master")  # an upgraded installation has no mark
    etc.write("var/lib/meseta/master-never-started", "")
    assert not starts_at_boot(etc, "master")
    assert may_start(etc, "master")  # as a script does later in the same boot
    assert not starts_at_boot(etc, "master")
    etc.start("--started", "master").communicate(timeout=20)
    assert starts_at_boot(etc, "master")


# ---- a daemon that nobody has set up, beside a locked one ----

FORGOTTEN = [("slave", "etc/mesos-master/?authenticate_agents", ""), ("slave", "etc/mesos-master/authenticate_slaves", "true\n"),
             ("slave", "etc/default/mesos-master", "MESOS_AUTHENTICATE_AGENTS=true\n"),
             ("master", "etc/mesos-agent/credential", "/etc/mesos/credential\n"), ("master", "etc/mesos-slave/credential.txt", "x"),
             ("slave", "etc/mesos-master/authenticate_agents", "yes"), ("slave", "etc/mesos-master/authenticate_agents", ""),
             ("slave", "etc/mesos-master/?authenticate-agent", ""), ("master", "etc/default/mesos", "export MESOS_CREDENTIAL=/x\n"),
             ("slave", "etc/systemd/system/mesos-master.service.d/lock.conf", "Environment=MESOS_AUTHENTICATE_AGENTS=true\n")]


@pytest.mark.parametrize("role, path, text", FORGOTTEN)
def test_a_forgotten_daemon_does_not_start_open(etc, role, path, text):
    install_anew(etc)
    etc.write(path, text)
    process = etc.start(role)
    complaint = process.communicate(timeout=20)[1]
    assert process.returncode == 78 and not os.path.exists(etc.told)
    assert "systemctl disable mesos-" + role in complaint
    os.unlink(complaint.split("remove ")[1].rstrip(".\n"))
    etc.run(role)


@pytest.mark.parametrize("role, path, text", FORGOTTEN)
def test_a_daemon_that_has_run_is_not_forgotten(etc, role, path, text):
    install_anew(etc)
    assert etc.start("--started", role).communicate(timeout=20) == ("", "")
    etc.write(path, text)
    etc.run(role)


@pytest.mark.parametrize("role, path, text", FORGOTTEN)
def test_a_daemon_that_never_came_up_has_not_run(etc, role, path, text):
    install_anew(etc)
    etc.run(role)
    etc.write(path, text)
    etc.start("--started", role).communicate(timeout=20)  # as a unit of Type=simple does
    process = etc.start(role)
    assert "would let anybody in" in process.communicate(timeout=20)[1] and process.returncode == 78


def test_daemons_that_are_both_set_up_start(etc):
    install_anew(etc)
    etc.write("etc/mesos-master/?authenticate_agents", "")
    etc.write("etc/mesos-master/credentials", "/etc/mesos/credentials")
    etc.write("etc/mesos-slave/credential", "/etc/mesos/credential")
    etc.run("slave")
    etc.run("master")


@pytest.mark.parametrize("role, path, text", [
    ("slave", "etc/mesos-master/authenticate_agents", "false\n"), ("slave", "etc/mesos-master/?no-authenticate_agents", ""),
    ("slave", "etc/mesos-master/authenticate_agents.off", "true"), ("slave", "etc/mesos-master/?authenticate_frameworks", ""),
    ("slave", "etc/default/mesos-master", "MESOS_AUTHENTICATE_AGENTS='false'\n# MESOS_AUTHENTICATE_AGENTS=true\n"),
    ("slave", "etc/mesos-master/authenticate_agents", "# later\nfalse\n"),
    ("slave", "etc/systemd/system/mesos-master.service.d/lock.conf.off", "Environment=MESOS_AUTHENTICATE_AGENTS=true\n"),
    ("slave", "etc/systemd/system/mesos-master.service.d/lock.conf", "; Environment=MESOS_AUTHENTICATE_AGENTS=true\n"),
    ("master", "etc/mesos-slave/credential", ""), ("master", "etc/mesos-slave/credential~", "x"),
    ("master", "etc/mesos-slave/http_credentials", "x"), ("master", "etc/default/mesos", 'MESOS_CREDENTIAL=""\n'),
    ("master", "etc/default/mesos", "MESOS_GROUP_CREDENTIAL=x\n")])
def test_an_open_daemon_starts_where_agents_do_not_log_in(etc, role, path, text):
    install_anew(etc)
    shutil.copytree(os.path.join(ROOT, "packaging", "etc"), os.path.join(etc.root, "etc"), dirs_exist_ok=True)
    etc.write(path, text)
    etc.run(role)


def test_a_lock_that_is_a_broken_link_counts(etc):
    install_anew(etc)
    os.symlink("/missing", os.path.join(etc.root, "etc/mesos-slave/credential"))
    process = etc.start("master")
    assert "would let anybody in" in process.communicate(timeout=20)[1] and process.returncode == 78


def test_a_shared_list_of_logins_does_not_set_up_an_agent(etc):
    install_anew(etc)
    etc.write("etc/default/mesos", "MESOS_AUTHENTICATE_AGENTS=true\nMESOS_HTTP_CREDENTIALS=/etc/mesos/credentials\n")
    process = etc.start("slave")
    assert "would let anybody in" in process.communicate(timeout=20)[1] and process.returncode == 78


@pytest.mark.parametrize("daemon, name", [("master", "default/mesos-master"), ("master", "mesos-master/firewall_rules"),
                                          ("master", "mesos/user"), ("slave", "mesos-slave/attributes/os.Version")])
def test_a_zeroed_file_stops_the_start(etc, daemon, name):
    path = etc.write("etc/" + name, "\0" * 40)
    process = etc.start(daemon)
    assert path + " has only null bytes" in process.communicate(timeout=20)[1] and process.returncode == 1


def test_null_bytes_in_a_setting_are_named(etc):
    path = etc.write("etc/mesos-master/cluster", "lab\n\0\0")
    assert etc.arguments("master") == ["--cluster=lab"]
    assert path + " has null bytes" in etc.stderr and "warning" not in etc.stderr


def test_a_start_with_logins_does_not_use_up_the_guard(etc):
    install_anew(etc)
    etc.write("etc/mesos-master/?authenticate_agents", "")
    etc.write("etc/mesos-slave/credential", "/missing")
    etc.start("--started", "slave").communicate(timeout=20)
    etc.remove("etc/mesos-slave/credential")
    process = etc.start("slave")
    assert "would let anybody in" in process.communicate(timeout=20)[1] and process.returncode == 78


@pytest.mark.parametrize("node, own, is_warned", [("mesos", None, False), ("two", None, True), ("two", "mesos-marathon", False)])
def test_a_service_whose_node_another_cluster_may_use(etc, node, own, is_warned):
    etc.write("etc/default/mesos-marathon", "MASTER=zk://z:2181/%s\nZK=zk://z:2181/mesos-marathon\n" % node)
    if own:
        etc.write("etc/mesos-marathon/zk", "zk://z:2181/" + own)
    assert "--zk=zk://z:2181/mesos-marathon" in etc.arguments("marathon")
    assert ("If another cluster uses that too" in etc.stderr) == is_warned


SHARED_TLS = 'IP=10.0.0.1\nULIMIT="-n 8192"\nLIBPROCESS_SSL_ENABLED=true\nLIBPROCESS_SSL_SUPPORT_DOWNGRADE=true\n'


def list_tls(told):
    return {name.removeprefix("LIBPROCESS_SSL_"): value for name, value in told["environment"].items() if "SSL_" in name}


def test_only_a_new_service_reads_the_shared_defaults(etc):
    etc.write("etc/default/mesos", SHARED_TLS)
    before = etc.run("marathon")
    assert list_tls(before) == {} and "--http_address=10.0.0.1" not in before["arguments"]
    assert "touch /etc/mesos/shared-defaults" in etc.stderr
    install_anew(etc)
    etc.write("etc/default/mesos", SHARED_TLS + "MARATHON_HTTP_USERS=/etc/users\n")
    told = etc.run("marathon")
    assert list_tls(told) == {"ENABLED": "true", "SUPPORT_DOWNGRADE": "true"} and "--http_address=10.0.0.1" not in told["arguments"]
    assert told["environment"]["MARATHON_HTTP_USERS"] == "/etc/users"
    assert told["files_hard"] == etc.run("master")["files_hard"]


def test_a_service_with_its_own_tls_takes_no_other(etc):
    install_anew(etc)
    etc.write("etc/default/mesos", SHARED_TLS)
    assert list_tls(etc.run("marathon", LIBPROCESS_SSL_ENABLED="1")) == {"ENABLED": "1"}
    etc.write("etc/default/mesos-marathon", "LIBPROCESS_SSL_ENABLED=true\n")
    assert list_tls(etc.run("marathon")) == {"ENABLED": "true"}
    etc.remove("etc/default/mesos-marathon")
    etc.write("etc/mesos-marathon/?ssl_enabled", "")
    assert list_tls(etc.run("marathon")) == {}


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_the_user_of_master_and_service(etc):
    def list_users():
        return [etc.run(role)["environment"].get("MESETA_USER") for role in ("master", "slave", "marathon")]
    assert list_users() == [None] * 3
    install_anew(etc)
    assert list_users() == ["mesos", None, "mesos"]
    etc.write("etc/default/mesos-master", "MESETA_USER=root\n")
    assert list_users() == ["root", None, "mesos"]
    for of_the_site in "mesos\n", "two words\n", "":
        etc.write("etc/mesos/user", of_the_site)
        assert list_users() == ["root", None, None]
    etc.write("etc/mesos/user", "MESETA_USER=\n")
    process = etc.start("marathon")
    assert "To run as root, remove the file" in process.communicate(timeout=20)[1] and process.returncode == 1


@pytest.mark.parametrize("uid, shell, is_taken", [(110, "/bin/false", True), (999, "/sbin/nologin", True), (110, "/bin/bash", False),
                                                  (110, "", False), (1000, "/sbin/nologin", False), (0, "/sbin/nologin", False)])
def test_only_a_system_account_without_a_shell_is_taken(etc, uid, shell, is_taken):
    etc.write("etc/passwd", "mesos:x:%d:110::/nonexistent:%s\n" % (uid, shell))
    install_anew(etc)
    assert os.path.exists(etc.root + "/etc/mesos/user") == is_taken
