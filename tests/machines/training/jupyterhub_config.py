# SPDX-License-Identifier: Apache-2.0
"""A hub that starts each user's server as a job with a GPU. The story acts for the users, with a service's token."""

import os

import batchspawner  # noqa: F401 (it adds a call to the hub's API)

c = get_config()  # noqa: F821
c.JupyterHub.update(spawner_class="batchspawner.SlurmSpawner", hub_ip=os.environ["ADDRESS"],
                    services=[{"name": "story", "api_token": os.environ["TOKEN"]}],
                    load_roles=[{"name": "story", "scopes": ["admin:users", "admin:servers", "access:servers"], "services": ["story"]}])
c.Authenticator.allowed_users = {"ann"}
c.Spawner.update(start_timeout=600, http_timeout=600)  # for a busy host
c.SlurmSpawner.update(req_gres="gpu:1", req_prologue="PATH=/opt/clients/bin:$PATH")
