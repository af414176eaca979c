# SPDX-License-Identifier: Apache-2.0
access_lib = static_library('meseta-access', files('accounts.c', 'authority.c', 'groups.c', 'hold.c', 'machines.c', 'names.c', 'projects.c', 'removals.c', 'sessions.c', 'secrets.c', 'store.c', 'tokens.c'),
  include_directories: inc, dependencies: [auth_dep, rollout_dep])
access_dep = declare_dependency(link_with: access_lib, include_directories: inc, dependencies: [auth_dep, rollout_dep])
