# SPDX-License-Identifier: Apache-2.0
"""The form gives a new image the runtime oci, and an app's page shows its pull and its digest."""

import pytest

import imaged
from harness import wait_for
from lib.private_registry import PrivateRegistry
from marathon_service import Marathon
from test_services import definition, fill, press


@pytest.mark.root
def test_an_image_from_the_form_to_its_rollback(cluster, master, pages):
    with PrivateRegistry() as registry:
        imaged.start_agent(cluster, master, "http://" + registry.address, docker_config=registry.login)
        marathon = Marathon(cluster, master, min_ready_time="0secs").start()
        marathon.change("POST", "/v2/apps", {"id": "/e", "cmd": "exec sleep 1000", "cpus": 0.1, "instances": 0}, status=201)
        first = registry.push("one")
        registry.gate.clear()
        page = pages(marathon, "/#/edit/e")
        fill(page, "#field-container-docker-image", "app")
        fill(page, "#field-container-user", "70")
        fill(page, "#field-container-runtime", "engine")
        wait_for(lambda: definition(page)["container"] == {"type": "DOCKER", "docker": {"image": "app"}}, what="the engine's form")
        fill(page, "#field-container-runtime", "oci")
        fill(page, "#field-container-user", "0")
        fill(page, "#field-instances", "1")
        press(page, "See what will change")
        press(page, "Change it")
        page.wait_text("Pulling layer 1 of 2", "document.querySelector('main')")
        registry.gate.set()
        page.wait_text(first[:19], "document.querySelector('main')")
        wait_for(lambda: not marathon.get("/v2/deployments"), 30, "the deployment")

        version = marathon.get("/v2/apps/e")["app"]["version"]
        second = registry.push("two")
        marathon.change("POST", "/v2/apps/e/restart")
        page.wait_text(second[:19], "document.querySelector('main')")
        page.run(f"location.hash = '#/edit/e?version={version}'")
        press(page, "See what will change")
        press(page, "Change it")
        wait_for(lambda: marathon.get("/v2/apps/e")["app"]["versionInfo"].get("imageDigest") == first, 30, "the first digest")
