# SPDX-License-Identifier: Apache-2.0
check_lib = static_library('meseta-check', files(
    'check.c',
    'checker.c',
    'command.c',
    'network.c',
    'probe_command.c',
    'probe_http.c',
    'probe_http_here.c',
    'probes.c',
    'task_checks.c',
  ), include_directories: inc, dependencies: [env_dep, model_dep, dependency('openssl')])
check_dep = declare_dependency(link_with: check_lib, include_directories: inc,
  dependencies: [env_dep, model_dep, dependency('openssl')])
