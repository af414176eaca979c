# SPDX-License-Identifier: Apache-2.0
"""Small Compose files, each with a story that shows one rule at run time. stacks/test_like_compose.py tells each story twice.

A service gets the image `box` unless it names another. Its program writes its starts and ends into a journal, which is a directory of
this machine, and takes its orders from there. A story returns what it has seen.
"""

import dataclasses
from collections.abc import Callable

SERVE = """#!/bin/sh
note() { echo "$1 $NAME$V" >>/journal/events; }
trap 'note stop; exit 0' TERM
note start
test -n "$EXIT" && { note exit; exit "$EXIT"; }
until busybox mv "/journal/$NAME.exit" /dev/shm/exit 2>/dev/null; do sleep 1 & wait; done
note exit
exit "$(cat /dev/shm/exit)"
"""
# It fails while the journal has NAME.sick, or if only this container has /dev/shm/sick.
CHECK = """#!/bin/sh
test ! -e "/journal/$NAME.sick" -a ! -e /dev/shm/sick || { echo "$NAME" >>/journal/failures; exit 1; }
"""
IMAGES = {
    "box": {},
    "versioned": {"Env": ["PATH=/bin", "V=0"]},
    "data": {"Volumes": {"/data": {}}},
    "checked": {"Healthcheck": {"Test": ["CMD", "/check"], "Interval": 10**9, "Retries": 2}},
}
HEALTH = "healthcheck: {test: [CMD, /check], interval: 1s, retries: 2}"
VERSIONED = "environment: {V: '${V:-1}'}"


@dataclasses.dataclass
class Case:
    story: Callable
    services: dict[str, str]  # a name -> its keys, in YAML's flow style
    rest: str  # of the Compose file


CASES: dict[str, Case] = {}


def add(name, story, rest="", **services):
    CASES[name] = Case(story, services, rest)


def case(rest="", **services):
    """Names the case after its story."""
    return lambda story: add(story.__name__.replace("_", "-"), story, rest, **services)


# ---- restart ----

def exit_with(*codes):
    def story(stack):
        stack.up()
        seen = []
        for code in codes:
            stack.crash("a", code)
            seen.append(stack.count_running()["a"])
        return seen
    return story


add("restart-no", exit_with(1), a="restart: 'no'")
add("restart-always", exit_with(0, 1), a="restart: always")
add("restart-unless-stopped", exit_with(0), a="restart: unless-stopped")
add("restart-on-failure", exit_with(1, 1, 0), a="restart: on-failure")
add("restart-with-a-limit", exit_with(1, 1, 1), a="restart: 'on-failure:2'")
add("restart-policy-none", exit_with(0), a="deploy: {restart_policy: {condition: none}}")
add("restart-policy-attempts", exit_with(1, 1), a="deploy: {restart_policy: {condition: on-failure, max_attempts: 1}}")
add("restart-policy-wins", exit_with(1), a="restart: always, deploy: {restart_policy: {condition: none}}")
add("restart-one-replica", exit_with(0), a="restart: 'no', scale: 2")
add("restart-unsaid", exit_with(1), a="")


@case(seed="restart: 'no', environment: {EXIT: 0}", web="depends_on: [seed]")
def a_seed_runs_at_each_up(stack):
    return [stack.up(), sorted(stack.take_events()), stack.up(), stack.take_events()]


@case(a="restart: 'no', environment: {EXIT: 1}, " + HEALTH.replace("1s", "9s"))
def a_failed_service_fails_the_wait(stack):
    return [stack.up(waits=True), stack.take_events()]


@case(a="restart: 'no'")
def restart_starts_an_exited_service(stack):
    stack.up()
    stack.crash("a", 1)
    stack.restart("a")
    return stack.take_events()


def revive_with(verb):
    def story(stack):
        stack.up()
        stack.crash("a", 0)
        stack.command(verb)
        return stack.count_running()
    return story


add("start-of-a-stack-after-an-exit", revive_with("start"), a="restart: 'no'", b="")
add("restart-of-a-stack-after-an-exit", revive_with("restart"), a="restart: 'no'", b="")


# ---- up, and a second up ----

@case(a=VERSIONED, b="")
def only_changed_services_restart(stack):
    stack.up()
    stack.take_events()
    return [stack.up(), stack.take_events(), stack.up(V=2), sorted(stack.take_events())]


def update(stack):
    stack.up()
    stack.take_events()
    stack.up(V=2)
    return stack.take_events()


add("a-sole-replica-stops-first", update, a="container_name: beat, " + VERSIONED)
add("stop-first", update, a="x-ingress: stop.example.org, deploy: {update_config: {order: stop-first}}, " + VERSIONED)
add("start-first", update, a="deploy: {update_config: {order: start-first}}, " + VERSIONED)
add("a-routed-replica", update, a="x-ingress: 'routed.example.org:8000', " + VERSIONED
    + ", command: [sh, -c, 'busybox httpd -p 8000; exec /serve']")
add("a-label-restarts", update, a="labels: {release: '${V:-1}'}")


@case(a="")
def restart_stops_first(stack):
    stack.up()
    stack.restart("a")
    return stack.take_events()


@case(a="scale: '${V:-1}'")
def scaling_restarts_nothing(stack):
    stack.up()
    stack.up(V=3)
    return stack.take_events()


# ---- depends_on ----

@case(db=HEALTH, web="depends_on: {db: {condition: service_healthy}}")
def a_healthy_dependency(stack):
    return [stack.up(), stack.take_events()]


@case(db=HEALTH, web="depends_on: {db: {condition: service_healthy}}")
def an_unhealthy_dependency(stack):
    stack.order("db.sick")
    return [stack.up(), stack.take_events(), stack.find_health("db")]


@case(db=HEALTH, web="depends_on: [db]")
def a_started_dependency_need_not_be_healthy(stack):
    stack.order("db.sick")
    stack.start_up()
    stack.await_events(2)
    return stack.count_running()


@case(db=HEALTH.replace("}", ", start_period: 1h}"), web="depends_on: [db]")
def a_started_dependency_may_still_be_starting(stack):
    stack.order("db.sick")
    stack.start_up()
    stack.await_events(2)
    return stack.find_health("db")


@case(db=HEALTH, web="depends_on: [db]")
def an_unhealthy_started_dependency_fails_the_wait(stack):
    stack.order("db.sick")
    return stack.up(waits=True)


@case(db="", web="depends_on: [db]", proxy=HEALTH)
def an_unhealthy_stranger_holds_nobody(stack):
    stack.order("proxy.sick")
    stack.start_up()
    stack.await_events(3)
    return stack.count_running()


STEP = "depends_on: {step: {condition: service_completed_successfully}}"


@case(step="environment: {EXIT: 0}", web=STEP)
def a_step_runs_first(stack):
    return [stack.up(), stack.take_events()]


@case(step="environment: {EXIT: 3}", web=STEP)
def a_failed_step(stack):
    return [stack.up(), stack.take_events()]


add("an-unchanged-step", update, step="environment: {EXIT: 0}", web=STEP)
add("a-dependent-stays", update, db=VERSIONED, web="depends_on: [db]")
RESTARTS = "depends_on: {db: {condition: service_started, restart: true}}"
add("a-dependent-restarts", lambda stack: sorted(update(stack)), db=VERSIONED, web=RESTARTS)
add("a-link-restarts", lambda stack: sorted(update(stack)), db=VERSIONED, web="links: [db]")


@case(db="restart: always", web=RESTARTS)
def a_crash_restarts_no_dependent(stack):
    stack.up()
    stack.take_events()
    stack.crash("db", 1)
    return stack.take_events()


@case(db="", web=RESTARTS)
def restart_of_a_dependency(stack):
    stack.up()
    stack.take_events()
    stack.restart("db")
    return sorted(stack.take_events())


# ---- profiles ----

@case(web="depends_on: {debug: {condition: service_started, required: false}}", debug="profiles: [tools]")
def a_profile_is_off(stack):
    return [stack.up(), stack.take_events()]


@case(web="", debug="profiles: [tools], " + VERSIONED)
def an_inactive_service_stays(stack):
    stack.up(COMPOSE_PROFILES="tools")
    return [sorted(stack.take_events()), stack.up(V=2), stack.take_events(), stack.count_running()]


@case(db=VERSIONED, web="depends_on: [db], " + VERSIONED, proxy="depends_on: [web], " + VERSIONED)
def only_named_services_change(stack):
    stack.up("web")
    seen = [sorted(stack.take_events())]
    stack.up()
    stack.take_events()
    stack.up("db", V=2)
    return [*seen, stack.take_events(), stack.count_running()]


# ---- variables ----

@case(a="image: versioned, environment: {V: }", b="image: versioned")
def a_variable_without_a_value_is_unset(stack):
    return [stack.up(), sorted(stack.take_events()), stack.exec("a", "echo ${V-unset}")]


# ---- health checks ----

def fall_ill(stack):
    stack.up()
    stack.await_health("a", "healthy")
    stack.order("a.sick")
    stack.await_failures(8)
    seen = [stack.find_health("a")]
    stack.recall("a.sick")
    stack.await_health("a", "healthy")
    return seen + stack.take_events()


add("unhealthy-with-a-volume", fall_ill, "volumes: {data: {}}", a="volumes: ['data:/data'], " + HEALTH)
add("unhealthy-without-a-volume", fall_ill, a="restart: always, " + HEALTH)
add("unhealthy-by-the-image", fall_ill, a="image: checked")
add("all-replicas-unhealthy", fall_ill, a="scale: 2, " + HEALTH)
add("failures-below-the-retries", fall_ill, a=HEALTH.replace("2}", "1000}"))


@case(a="scale: 2, " + HEALTH)
def one_replica_unhealthy(stack):
    stack.up()
    stack.await_health("a", "healthy")
    stack.take_events()
    stack.exec("a", ": >/dev/shm/sick")
    stack.await_failures(8, or_events=2)
    return stack.take_events()


@case(a=HEALTH)
def never_healthy_fails_the_wait(stack):
    stack.order("a.sick")
    return [stack.up(waits=True), stack.take_events()]


@case(a=HEALTH.replace("}", ", start_period: 1h}"))
def a_start_period(stack):
    stack.order("a.sick")
    stack.start_up()
    stack.await_failures(4)
    return stack.find_health("a")


@case(a="image: checked, healthcheck: {disable: true}")
def a_disabled_check(stack):
    stack.order("a.sick")
    return [stack.up(waits=True), stack.take_events()]


# ---- data ----

def keep_data(stack):
    """Each step adds a line."""
    stack.up()
    for step in lambda: stack.restart("a"), lambda: stack.crash("a", 1), lambda: stack.up(V=2), stack.take_events:
        stack.exec("a", "mkdir -p /data; echo kept >>/data/file")
        step()
    return stack.exec("a", "cat /data/file")


KEEPER = "restart: always, " + VERSIONED
add("a-named-volume", keep_data, "volumes: {data: {}}", a="volumes: ['data:/data'], " + KEEPER)
add("an-anonymous-volume", keep_data, a="volumes: [/data], " + KEEPER)
add("a-tmpfs", keep_data, a="image: data, tmpfs: /data, " + KEEPER)
add("an-images-volume", keep_data, a="image: data, " + KEEPER)
add("a-missing-directory", keep_data, a="volumes: ['./new:/data'], " + KEEPER)


@case("volumes: {empty: {}, filled: {}}", a="volumes: ['empty:/data:nocopy']", b="volumes: ['filled:/data']")
def nocopy(stack):
    return [stack.up(), stack.exec("a", ": >/data/own; ls /data"), stack.exec("b", "ls /data")]


@case(a="image: data")
def an_images_volume_restarts_nothing(stack):
    return [stack.up(), stack.up(), stack.take_events(), stack.exec("a", "cat /data/seed")]


@case(a="image: data, scale: 2")
def an_images_volume_of_replicas(stack):
    stack.up()
    for index in 0, 1:
        stack.exec("a", "echo kept >/data/file", index)
    stack.restart("a")
    return stack.exec("a", "cat /data/file")


@case(a="")
def the_containers_own_files(stack):
    stack.up()
    stack.exec("a", "echo kept >/file")
    stack.restart("a")
    return stack.exec("a", "cat /file")


@case(a="volumes: ['./state:/data'], " + KEEPER)
def a_writable_directory(stack):
    stack.write({"state/file": "uploaded\n"})
    return keep_data(stack)


@case(a="volumes: ['./state:/data']", reader="volumes: ['./state:/data:ro']")
def a_writable_directory_follows_its_files(stack):
    stack.write({"state/db": "empty\n", "state/conf/old": "old\n", "state/conf/main": "1\n"})
    stack.up()
    stack.exec("a", "echo rows >/data/db; echo own >/data/conf/own")
    stack.write({"state/conf/old": None, "state/conf/main": "2\n", "state/conf/new": "new\n"})
    stack.up()
    return [stack.exec("reader", "cd /data; ls -A . conf; cat db conf/*"), stack.exec("reader", "echo >/data/db && echo written")]


@case(a="volumes: ['./state:/data']")
def a_file_that_both_have_changed(stack):
    stack.write({"state/db": "empty\n"})
    stack.up()
    stack.exec("a", "echo rows >/data/db")
    stack.write({"state/db": "local\n"})
    stack.up()
    return stack.exec("a", "cat /data/db")


def write_upload(stack):
    stack.write({"state/file": "uploaded\n"})
    stack.up()
    return stack.exec("a", "echo written >>/data/file; cat /data/file")


add("a-read-only-directory", write_upload, a="volumes: ['./state:/data:ro']")
add("a-writable-file", write_upload, a="volumes: ['./state/file:/data/file']")
add("a-writable-directory-of-replicas", write_upload, a="volumes: ['./state:/data'], scale: 2")
