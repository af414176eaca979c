# SPDX-License-Identifier: Apache-2.0
compose_deps = [document_dep, dependency('libcrypto')]
compose_lib = static_library('meseta-compose', files(
  'app_lifecycle.c', 'app_mounts.c', 'app_network.c', 'apps.c', 'compose.c', 'disk.c',
  'keys.c', 'merge.c', 'model.c', 'nodes.c', 'normalize.c', 'short_forms.c',
  'uploads.c', 'values.c', 'variables.c'), include_directories: inc, dependencies: compose_deps)
compose_dep = declare_dependency(link_with: compose_lib, include_directories: inc, dependencies: compose_deps)
