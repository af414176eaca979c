# SPDX-License-Identifier: Apache-2.0
masterd_sources = files(
  'cluster_note.c', 'identity.c',
  'driver_login.c', 'drivers.c', 'flags.c', 'guarded_ports.c', 'labels.c', 'leader.c', 'link.c', 'maintenance.c', 'operations.c', 'owners.c', 'places.c',
  'proxy.c', 'public_agents.c', 'quota.c', 'registry.c', 'scheduler.c', 'server.c', 'v1.c', 'whitelist.c',
  'access/admin.c', 'access/issue.c', 'access/jobs.c', 'access/locking.c', 'access/last_quorum.c', 'access/masters.c', 'access/roster.c', 'access/seats.c', 'access/shell.c',
  'access/groups.c', 'access/logins.c', 'access/permits.c', 'access/removals.c',
  'access/secret_routes.c', 'access/settings.c', 'access/settings_change.c', 'access/settings_service.c', 'access/site.c',
  'move/import.c', 'move/move.c', 'move/old_agents.c', 'move/recall.c', 'move/standby.c',
  'troubles/agent_ports.c', 'troubles/alerts.c', 'troubles/cluster.c', 'troubles/masters.c', 'troubles/peers.c', 'troubles/survey.c',
  'usage/backup.c', 'usage/ended.c', 'usage/journal.c', 'usage/usage.c',
  'views/allocator.c', 'views/answers.c', 'views/metrics.c', 'views/page.c', 'views/role_tree.c', 'views/roles.c',
  'views/sight.c', 'views/scheduled_nodes.c', 'views/state.c', 'views/summary.c', 'views/targets.c', 'views/tasks.c', 'views/v0.c', 'views/v1_events.c', 'views/v1_state.c',
  'views/walk.c')
crypto_dep = dependency('libcrypto')
masterd_lib = static_library('meseta-masterd', masterd_sources, include_directories: inc, dependencies: [access_dep, api_dep, libprocess_dep, crypto_dep, master_dep, members_dep])
masterd_dep = declare_dependency(link_with: masterd_lib, include_directories: inc, dependencies: [access_dep, api_dep, libprocess_dep, crypto_dep, master_dep, members_dep])
