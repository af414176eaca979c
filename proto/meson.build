# SPDX-License-Identifier: Apache-2.0
# Not the program protoc-c, which is deprecated and says so for each file.
protoc_c = [find_program('protoc'), '--plugin=protoc-gen-c=' + find_program('protoc-gen-c').full_path()]
subdir('google/protobuf')
proto_sources = []
foreach name : ['mesos', 'allocator', 'quota', 'maintenance', 'scheduler', 'executor', 'master', 'agent',
                'resource_provider', 'module', 'overlay', 'port_guard', 'link', 'checkpoint', 'mesos_files', 'registry', 'roster', 'settings', 'access', 'usage', 'firewall', 'acls', 'libprocess', 'old_agent', 'old_registry', 'image', 'seccomp', 'docker', 'network',
                'marathon']
  proto_sources += custom_target(name + '-proto',
    input: name + '.proto', depend_files: {'marathon': ['shape.proto'], 'checkpoint': ['link.proto'], 'access': ['roster.proto', 'settings.proto']}.get(name, []),
    output: [name + '.pb-c.c', name + '.pb-c.h'],
    command: [protoc_c, '-I' + meson.current_source_dir(), '-I/usr/include',
              '--c_out=' + meson.current_build_dir(), name + '.proto'])
endforeach
proto_inc = [include_directories('.'), include_directories('..')]
proto_lib = static_library('proto', proto_sources, duration_sources, dependencies: protobuf_c_dep,
  include_directories: proto_inc, c_args: ['-w'])
# The rules of definitions. They call functions of src/core/marathon, so they are compiled there.
marathon_shapes = custom_target('marathon-shapes', input: ['shapes.py', 'marathon.proto'],
  output: ['marathon.shape.c', 'marathon.shape.h'], command: [python, '@INPUT@', '@OUTPUT@'])
# So are the messages that only describe its API.
marathon_api_sources = []
foreach name : ['marathon_requests', 'marathon_answers', 'marathon_job_answers']
  marathon_api_sources += custom_target(name + '-proto', input: name + '.proto',
    depend_files: ['shape.proto', 'marathon.proto'] + (name == 'marathon_job_answers' ? ['marathon_answers.proto'] : []),
    output: [name + '.pb-c.c', name + '.pb-c.h'],
    command: [protoc_c, '-I' + meson.current_source_dir(), '-I/usr/include', '--c_out=' + meson.current_build_dir(), name + '.proto'])
  marathon_api_sources += custom_target(name + '-shapes', input: ['shapes.py', name + '.proto'],
    output: [name + '.shape.c', name + '.shape.h'], command: [python, '@INPUT@', '@OUTPUT@'])
endforeach
marathon_api_headers = []
foreach t : marathon_api_sources
  marathon_api_headers += t[1]
endforeach
proto_headers = [marathon_shapes[1]]
foreach t : proto_sources
  proto_headers += t[1]
endforeach
proto_dep = declare_dependency(link_with: proto_lib, include_directories: proto_inc,
  sources: [proto_headers, duration_sources[1]], dependencies: protobuf_c_dep)
# What the HTTP API speaks, for clients in other languages: protoc -I/usr/include/mesos/proto.
install_headers('mesos.proto', 'allocator.proto', 'quota.proto', 'maintenance.proto', 'scheduler.proto',
  'executor.proto', 'master.proto', 'agent.proto', 'resource_provider.proto', subdir: 'mesos/proto')
