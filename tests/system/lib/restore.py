# SPDX-License-Identifier: Apache-2.0
"""The loss of a secure cluster's masters, and the machine on which its backup is restored."""

import os

import harness
from secure import Machine, Masters


class Target(Machine):
    """A bare machine."""

    def __init__(self, secure, name="r1", place=None):
        super().__init__(secure, name)
        self.work_dir = os.path.join(place or secure.cluster.directory, name + "-work")
        self.service_dir = secure.cluster.path(name + "-service-work")

    def restore(self, path, *flags):
        return self.secure.run("admin", "mesos", "cluster", "restore", path, *self.flags(), "--work-dir=" + self.work_dir,
                               "--service-work-dir=" + self.service_dir, *flags)

    def refusal(self, path, flags=("--yes",)):
        done = self.restore(path, *flags)
        assert done.returncode != 0 and not any(map(os.path.exists, (self.folder, self.work_dir, self.service_dir))), done.stderr
        return done.stderr

    def take_over(self):
        self.secure.machines.insert(0, self)
        self.secure.masters = Masters(None)
        harness.tls_context = self.secure.context("admin")
        self.start_door()
        self.start_master(work_dir=self.work_dir)
        self.secure.masters.wait_leader()


def lose(*machines):
    for machine in machines:
        machine.master.kill()
        machine.service.kill()
        machine.door.stop()
