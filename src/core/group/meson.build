# SPDX-License-Identifier: Apache-2.0
# Only the master and mesos-marathon may depend on this, so that no other program needs libraft.
raft_dep = dependency('raft')
raft_version = raft_dep.version()
if not (raft_version.startswith('0.15.') or raft_version.startswith('0.22.'))
  error('Meseta works with libraft 0.15 (Debian 12) and 0.22 (Debian 13), but this is @0@. '.format(raft_version) +
    './dev dist fetches the libraries of Debian 12, and makes packages for any Debian or Ubuntu.')
endif
group_lib = static_library('meseta-group',
  files('codec.c', 'engine.c', 'group.c', 'lead.c', 'log.c', 'members.c', 'snapshot.c', 'state.c', 'status.c', 'trust.c'),
  include_directories: inc, dependencies: [base_dep, raft_dep])
group_dep = declare_dependency(link_with: group_lib, include_directories: inc, dependencies: [base_dep, raft_dep])
