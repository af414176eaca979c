# SPDX-License-Identifier: Apache-2.0
# The public library: its headers are all that it shows, and the only symbols are mesos_*.
libmesos_inc = include_directories('.')
libmesos_map = meson.current_source_dir() / 'libmesos.map'
libmesos_sources = files('executor.c', 'host.c', 'message.c', 'scheduler.c')
libmesos_deps = [scheduler_dep, client_dep, wire_dep]
subdir('jvm')
libmesos = shared_library('mesos', libmesos_sources, include_directories: [inc, libmesos_inc],
  # nodelete: a thread that asks a name server may still be in it when a program lets go of it.
  dependencies: libmesos_deps, link_args: ['-Wl,--version-script=' + libmesos_map, '-Wl,-z,nodelete'], link_depends: 'libmesos.map',
  version: '1.0.0', soversion: '1', install: true,
  # The archive brings the libraries that few machines have.
  install_rpath: get_option('static') ? '$ORIGIN/meseta' : '')
libmesos_dep = declare_dependency(link_with: libmesos, include_directories: libmesos_inc)
install_headers('mesos/executor.h', 'mesos/message.h', 'mesos/scheduler.h', subdir: 'mesos')
import('pkgconfig').generate(libmesos, name: 'mesos', filebase: 'mesos',
  description: 'Schedulers and executors of frameworks on a Mesos cluster', libraries_private: [])
libmesos_pages = []
foreach name : ['executor', 'message', 'scheduler']
  libmesos_pages += custom_target('man-' + name, input: 'mesos/' + name + '.h', output: 'mesos_' + name + '.3', capture: true,
    command: [python, files('header_to_man.py'), '@INPUT@'], install: true,
    install_dir: get_option('mandir') / 'man3')
endforeach

foreach name : ['framework', 'executor']
  executable('example-' + name, 'examples/' + name + '.c', dependencies: libmesos_dep)
endforeach
install_data('examples/framework.c', 'examples/executor.c',
  install_dir: get_option('datadir') / 'doc' / 'meseta' / 'examples')
