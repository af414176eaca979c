# SPDX-License-Identifier: Apache-2.0
mpirun_lib = static_library('meseta-mpirun', files('begin.c', 'copy.c', 'hostfile.c', 'launcher.c', 'libraries.c', 'main.c', 'mpi.c', 'options.c', 'places.c', 'run.c', 'serve.c'),
  include_directories: inc, dependencies: [execute_dep, scheduler_dep, net_dep, model_dep])
mpirun_dep = declare_dependency(link_with: mpirun_lib, include_directories: inc, dependencies: [execute_dep, scheduler_dep, net_dep, model_dep])
