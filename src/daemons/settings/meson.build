# SPDX-License-Identifier: Apache-2.0
settings_deps = [rollout_dep, membership_dep]
settings_lib = static_library('meseta-settings', files('ask.c', 'check.c', 'compare.c', 'folder.c', 'follow.c', 'own.c'),
  include_directories: inc, dependencies: settings_deps)
settings_dep = declare_dependency(link_with: settings_lib, include_directories: inc, dependencies: settings_deps)
