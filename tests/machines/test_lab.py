# SPDX-License-Identifier: Apache-2.0
"""The test machines themselves, and that a page which lies is noticed."""

import pytest

import pages


def test_a_reboot_keeps_files_and_a_power_cut_loses_them(lab):
    m1, m2 = lab.boot("m1"), lab.boot("m2")
    assert m1.check("getent hosts m1 m2").split() == ["127.0.1.1", "m1", m2.address, "m2"]
    m2.wait_until_up()
    assert m1.check("ssh m2 'hostname; id -un; loginctl list-users --no-legend'", user="ann").split()[:4] == ["m2", "ann", "1000", "ann"]
    boot_id = m1.check("echo kept >kept; cat /proc/sys/kernel/random/boot_id")
    m1.reboot()
    assert m1.check("cat /proc/sys/kernel/random/boot_id") != boot_id
    m1.check("echo synced >synced; sync synced; echo lost >lost")
    m1.cut_power()
    m1.start()
    assert m1.run("cat kept synced lost 2>/dev/null")[1].split() == ["kept", "synced"]


def test_a_page_that_lies(lab, tmp_path):
    page = tmp_path / "page.md"
    page.write_text("""
# True
```sh
# no heading
x=1
```
```sh as=root
echo "x is $x, really"
```
```text
x is 1…
```
# A command fails
```sh
false
true
```
# Another output
```sh
echo one; echo two
```
```text
two
one
```
# Forgotten
```sh
true
```
""")
    lab.boot("m1")
    reader = pages.Reader(lab, str(page))
    reader.follow("True")
    with pytest.raises(AssertionError, match="failed with status 1: false"):
        reader.follow("A command fails")
    with pytest.raises(AssertionError, match="but not: one"):
        reader.follow("Another output")
    with pytest.raises(AssertionError, match="no test runs these steps"):
        reader.check_all_ran()
