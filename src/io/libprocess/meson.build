# SPDX-License-Identifier: Apache-2.0
libprocess_lib = static_library('meseta-libprocess', files(
    'address.c', 'agent.c', 'executor.c', 'message.c', 'out.c', 'scheduler.c',
  ), include_directories: inc, dependencies: [model_dep, net_dep, wire_dep])
libprocess_dep = declare_dependency(link_with: libprocess_lib, include_directories: inc, dependencies: [model_dep, net_dep, wire_dep])
