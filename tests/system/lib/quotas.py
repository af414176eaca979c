# SPDX-License-Identifier: Apache-2.0
"""Sets quotas by the master's operator API."""



def config(role, guarantees=None, limits=None):
    made = {"role": role}
    for key, amounts in (("guarantees", guarantees), ("limits", limits)):
        if amounts:
            made[key] = {name: {"value": value} for name, value in amounts.items()}
    return made


def update_quota(master, *configs, force=False):
    response = master.post("/api/v1", {"type": "UPDATE_QUOTA", "update_quota": {"force": force,
                                                                               "quota_configs": configs}})
    return response.status, response.text
