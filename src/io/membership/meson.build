# SPDX-License-Identifier: Apache-2.0
membership_lib = static_library('meseta-membership', files(
  'door_pass.c', 'laptop.c', 'locking.c', 'locking_daemon.c', 'masters_ask.c', 'membership.c', 'membership_client.c', 'membership_daemon.c',
  'membership_files.c', 'roster_feed.c'), include_directories: inc, dependencies: net_dep)
membership_dep = declare_dependency(link_with: membership_lib, dependencies: net_dep)
