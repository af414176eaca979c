# SPDX-License-Identifier: Apache-2.0
agentd_sources = files(
  'address.c', 'ending.c',
  'authorize.c', 'caller.c', 'contacts.c', 'containers.c', 'daemon.c', 'disk.c', 'disks.c', 'domain_socket.c', 'drivers.c', 'effects.c',
  'executor.c', 'flags.c', 'held.c', 'identity.c', 'images.c', 'leftovers.c',
  'give_back.c', 'handover.c', 'keeper.c', 'dry_run.c', 'mesos_read.c', 'mesos_tasks.c', 'mesos_write.c', 'takeover.c',
  'link.c', 'metrics.c', 'modules.c', 'oversubscribe.c', 'predecessor.c', 'readiness.c', 'recovery.c', 'sandbox.c', 'setup.c', 'state.c', 'survivors.c', 'tokens.c', 'usage.c', 'v1.c',
  'v1_clusterd.c', 'v1_containers.c', 'v1_id.c', 'v1_input.c', 'v1_look.c', 'v1_refuse.c', 'v1_session.c', 'volumes.c')
ssl_dep = dependency('libcrypto')
agentd_lib = static_library('meseta-agentd', agentd_sources, include_directories: inc, dependencies: [api_dep, libprocess_dep, agent_dep, store_dep, election_dep, own_login_dep, container_dep, network_dep, ssl_dep])
agentd_dep = declare_dependency(link_with: agentd_lib, include_directories: inc, dependencies: [api_dep, libprocess_dep, agent_dep, store_dep, election_dep, own_login_dep, container_dep, network_dep, ssl_dep])
