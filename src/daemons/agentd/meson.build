# SPDX-License-Identifier: Apache-2.0
agentd_sources = files(
  'address.c', 'authorize.c', 'containers.c', 'core_ops.c', 'daemon.c', 'disk.c', 'disks.c', 'door_feed.c', 'duplicate.c', 'effects.c', 'ending.c', 'flags.c', 'held.c', 'only_executors.c',
  'identity.c', 'images.c', 'leftovers.c', 'locking.c', 'master_probe.c', 'measured.c', 'metrics.c', 'modules.c', 'name_servers.c', 'overlay.c', 'oversubscribe.c', 'port_guard.c', 'privacy.c', 'published_ports.c', 'readiness.c',
  'recovery.c', 'sandbox.c', 'settings.c', 'setup.c', 'state.c', 'troubles.c', 'volumes.c',
  'executors/caller.c', 'executors/contacts.c', 'executors/domain_socket.c', 'executors/drivers.c', 'executors/executor.c',
  'executors/survivors.c', 'executors/tokens.c',
  'floor/closed.c', 'floor/defence.c', 'floor/holders.c', 'floor/measure.c', 'floor/results.c',
  'health/gpus.c', 'health/gpus_show.c', 'health/health.c', 'health/mounts.c',
  'takeover/dry_run.c', 'takeover/give_back.c', 'takeover/handover.c', 'takeover/keeper.c', 'takeover/mesos_read.c',
  'takeover/mesos_tasks.c', 'takeover/mesos_write.c', 'takeover/predecessor.c', 'takeover/takeover.c',
  'uploads/fill.c', 'uploads/routes.c',
  'volumes/archive.c', 'volumes/copy.c', 'volumes/moment.c', 'volumes/records.c', 'volumes/routes.c', 'volumes/transfer.c',
  'v1/v1.c', 'v1/v1_clusterd.c', 'v1/v1_containers.c', 'v1/v1_id.c', 'v1/v1_input.c', 'v1/v1_look.c', 'v1/v1_refuse.c',
  'v1/v1_session.c')
ssl_dep = dependency('libcrypto')
agentd_lib = static_library('meseta-agentd', agentd_sources, include_directories: inc, dependencies: [api_dep, libprocess_dep, agent_dep, store_dep, election_dep, own_login_dep, container_dep, network_dep, ssl_dep])
agentd_dep = declare_dependency(link_with: agentd_lib, include_directories: inc, dependencies: [api_dep, libprocess_dep, agent_dep, store_dep, election_dep, own_login_dep, container_dep, network_dep, ssl_dep])
