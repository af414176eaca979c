# SPDX-License-Identifier: Apache-2.0
pcre2_dep = dependency('libpcre2-8')
allocator_lib = static_library('meseta-allocator',
  files('agent.c', 'allocator.c', 'amounts.c', 'constraints.c', 'member.c', 'minimum.c', 'numbers.c', 'offer.c', 'order.c', 'pattern.c',
    'quota.c', 'round.c', 'why.c'),
  include_directories: inc, dependencies: [model_dep, pcre2_dep])
allocator_dep = declare_dependency(link_with: allocator_lib, include_directories: inc, dependencies: [model_dep, pcre2_dep])
