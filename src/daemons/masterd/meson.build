# SPDX-License-Identifier: Apache-2.0
masterd_sources = files(
  'allocator.c', 'answers.c', 'driver_login.c', 'drivers.c', 'flags.c', 'import.c', 'leader.c', 'link.c', 'maintenance.c', 'metrics.c', 'move.c', 'old_agents.c', 'operations.c', 'owners.c', 'page.c', 'places.c', 'proxy.c', 'quota.c',
  'recall.c', 'registry.c', 'role_tree.c', 'roles.c', 'scheduler.c', 'server.c', 'sight.c', 'standby.c', 'state.c', 'summary.c', 'tasks.c', 'v0.c',
  'ended.c', 'usage.c', 'v1.c', 'v1_events.c', 'v1_state.c', 'walk.c', 'whitelist.c')
crypto_dep = dependency('libcrypto')
masterd_lib = static_library('meseta-masterd', masterd_sources, include_directories: inc, dependencies: [api_dep, libprocess_dep, crypto_dep, master_dep, members_dep])
masterd_dep = declare_dependency(link_with: masterd_lib, include_directories: inc, dependencies: [api_dep, libprocess_dep, crypto_dep, master_dep, members_dep])
