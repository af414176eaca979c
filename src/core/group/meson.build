# SPDX-License-Identifier: Apache-2.0
# Only the master and mesos-marathon may depend on this, so that no other program needs libraft.
raft_dep = dependency('raft')
group_dep = declare_dependency(include_directories: inc, dependencies: [base_dep, raft_dep])
