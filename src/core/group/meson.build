# SPDX-License-Identifier: Apache-2.0
# Only the master and mesos-marathon may depend on this, so that no other program needs libraft.
raft_dep = dependency('raft')
group_lib = static_library('meseta-group',
  files('codec.c', 'engine.c', 'group.c', 'lead.c', 'log.c', 'members.c', 'snapshot.c', 'state.c'),
  include_directories: inc, dependencies: [base_dep, raft_dep])
group_dep = declare_dependency(link_with: group_lib, include_directories: inc, dependencies: [base_dep, raft_dep])
