# SPDX-License-Identifier: Apache-2.0
rollout_lib = static_library('meseta-rollout', files('retired.c', 'rollout.c', 'stored.c'), include_directories: inc, dependencies: [wire_dep])
rollout_dep = declare_dependency(link_with: rollout_lib, include_directories: inc, dependencies: [wire_dep])
