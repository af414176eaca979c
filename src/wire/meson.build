# SPDX-License-Identifier: Apache-2.0
# clang calls trunc() where gcc writes the instruction.
m_dep = meson.get_compiler('c').find_library('m', required: false)
wire_lib = static_library('meseta-wire', files('content.c', 'field.c', 'json_reader.c', 'json_repeats.c', 'json_scan.c', 'json_tree.c', 'json_writer.c', 'members.c', 'message.c',
  'recordio.c', 'parameters.c', 'plan.c', 'problems.c', 'raw.c', 'shape.c', 'shape_read.c', 'wire_decode.c', 'wire_encode.c', 'wire_json_decode.c', 'wire_json_encode.c'),
  include_directories: inc, dependencies: [base_dep, proto_dep, m_dep])
wire_dep = declare_dependency(link_with: wire_lib, include_directories: inc, dependencies: [base_dep, proto_dep, m_dep])
