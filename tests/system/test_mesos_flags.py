# SPDX-License-Identifier: Apache-2.0
"""Mesos logs all its flags when it starts ("Flags at startup"), and people give that line back. These are the flags with a default
in Mesos 1.11, built with all its options, and `hadoop_home`, which had one in older versions."""

import os
import subprocess

import pytest

from harness import BIN

BOTH = """authenticate_http_readonly=false authenticate_http_readwrite=false help=false hostname_lookup=true
initialize_driver_logging=true logbufsecs=0 logging_level=INFO memory_profiling=false quiet=false version=false zk_session_timeout=10secs"""
MASTER = """agent_ping_timeout=15secs agent_reregister_timeout=10mins allocation_interval=1secs allocator=hierarchical
allocator_agent_recovery_factor=0.8 allocator_recovery_timeout=10mins authenticate_agents=false authenticate_frameworks=false
authenticate_http_frameworks=false authentication_v0_timeout=15secs authenticators=crammd5 authorizers=local filter_gpu_resources=true
framework_sorter=drf http_authenticators=basic log_auto_initialize=true max_agent_ping_timeouts=5 max_completed_frameworks=50
max_completed_tasks_per_framework=1000 max_operator_event_stream_subscribers=1000 max_unreachable_tasks_per_framework=1000
min_allocatable_resources=cpus:0.01|mem:32 offer_constraints_re2_max_mem=4KB offer_constraints_re2_max_program_size=100
publish_per_framework_metrics=true recovery_agent_removal_limit=100% registry=replicated_log registry_fetch_timeout=1mins
registry_gc_interval=15mins registry_max_agent_age=2weeks registry_max_agent_count=102400 registry_store_timeout=20secs
registry_strict=false require_agent_domain=false role_sorter=drf root_submissions=true webui_dir=/usr/local/share/mesos/webui"""
# Without the port, the launcher and the folders that the agent uses at once: the harness sets its own.
AGENT = """appc_simple_discovery_uri_prefix=http:// appc_store_dir=/tmp/mesos/store/appc authenticate_http_executors=false
authenticatee=crammd5 authentication_backoff_factor=1secs authentication_timeout_max=1mins authentication_timeout_min=5secs
authorizer=local cgroups_cpu_enable_pids_and_tids_count=false cgroups_destroy_timeout=1mins cgroups_enable_cfs=false
cgroups_hierarchy=/sys/fs/cgroup cgroups_limit_swap=false cgroups_root=mesos check_agent_port_range_only=false
container_disk_watch_interval=15secs container_ports_watch_interval=30secs containerizers=mesos default_role=*
disallow_sharing_agent_ipc_namespace=false disallow_sharing_agent_pid_namespace=false disk_watch_interval=1mins docker=docker
docker_ignore_runtime=false docker_kill_orphans=true docker_registry=https://registry-1.docker.io docker_remove_delay=6hrs
docker_socket=/var/run/docker.sock docker_stop_timeout=0ns docker_store_dir=/tmp/mesos/store/docker
docker_volume_checkpoint_dir=/var/run/mesos/isolators/docker/volume docker_volume_chown=false egress_flow_classifier_parent=root
egress_unique_flow_per_container=false enforce_container_disk_quota=false enforce_container_ports=false
ephemeral_ports_per_container=1024 executor_registration_timeout=1mins executor_reregistration_timeout=2secs
executor_shutdown_grace_period=5secs fetcher_cache_size=2GB fetcher_stall_timeout=1mins frameworks_home= gc_delay=1weeks
gc_disk_headroom=0.1 gc_non_executor_container_sandboxes=false hadoop_home= http_command_executor=false
http_executor_domain_sockets=false http_heartbeat_interval=30secs isolation=posix/cpu,posix/mem
max_completed_executors_per_framework=150 network_cni_metrics=true network_cni_root_dir_persist=false
network_enable_snmp_statistics=false network_enable_socket_statistics_details=false network_enable_socket_statistics_summary=false
oversubscribed_resources_interval=15secs perf_duration=10secs perf_interval=1mins qos_correction_interval_min=0ns
reconfiguration_policy=equal recover=reconnect recovery_timeout=15mins registration_backoff_factor=1secs
revocable_cpu_low_priority=true sandbox_directory=/mnt/mesos/sandbox strict=true switch_user=true systemd_enable_support=true
systemd_runtime_directory=/run/systemd/system xfs_kill_containers=false xfs_project_range=[5000-10000]"""


def flags(text):
    return dict(word.split("=", 1) for word in (BOTH + " " + text).split())


def test_the_logged_flags_run_a_task(cluster):
    master = cluster.start_master(**flags(MASTER))
    cluster.start_agent(master, **{**flags(AGENT), "cgroups_root": cluster.cgroups_root, "docker_store_dir": cluster.path("store")})
    assert cluster.scheduler(master).run("true")[1]["state"] == "TASK_FINISHED"
    assert master.get("/").status == 200  # the built-in page stands in for that of Mesos


@pytest.mark.parametrize("words, status, text", [
    (["--help=true"], 0, "Usage: "), (["--no-help", "--version=1"], 0, "1.11"), (["--help=maybe"], 1, "Failed to load flag 'help'")])
def test_help_and_version_are_booleans(words, status, text):
    done = subprocess.run([os.path.join(BIN, "mesos-agent"), *words], capture_output=True, text=True, timeout=30, check=False)
    assert done.returncode == status and text in done.stdout + done.stderr
