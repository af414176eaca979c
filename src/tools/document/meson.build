# SPDX-License-Identifier: Apache-2.0
# marathon_dep has the shapes of the fields.
document_deps = [dependency('yaml-0.1'), marathon_dep]
document_lib = static_library('meseta-document', files('document.c', 'document_types.c', 'document_yaml.c'),
  include_directories: inc, dependencies: document_deps)
document_dep = declare_dependency(link_with: document_lib, include_directories: inc, dependencies: document_deps)
