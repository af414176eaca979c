# SPDX-License-Identifier: Apache-2.0
project('meseta', 'c',
  version: '0.7.0',
  license: 'Apache-2.0',
  meson_version: '>= 1.0',
  default_options: ['warning_level=3', 'buildtype=debugoptimized', 'b_ndebug=false'])

cc = meson.get_compiler('c')
if cc.version().version_compare(cc.get_id() == 'gcc' ? '< 16' : '< 22')
  error('Meseta needs GCC 16 or clang 22, and this build was set up for @0@ @1@. Run \'./dev clean\', and build again.'.format(cc.get_id(), cc.version()))
endif
# Debian 12's Meson has no value of c_std for C23.
add_project_arguments('-std=gnu23', '-D_GNU_SOURCE', '-Wno-pedantic', '-Wshadow', '-Wstrict-prototypes', '-Wmissing-prototypes',
  '-Wvla', '-Wwrite-strings', '-Wundef', '-fno-strict-aliasing', '-DPROTOBUF_C__NO_DEPRECATED', language: 'c')
if get_option('steps')
  add_project_arguments('-include', meson.current_source_dir() / 'tests' / 'sim' / 'steps.h', language: 'c')
endif
if get_option('fuzz')
  # Coverage for the fuzzer in every object; the targets alone get its main().
  add_project_arguments('-fsanitize=fuzzer-no-link', language: 'c')
endif

if host_machine.cpu_family() != 'x86_64'
  # Fused multiplications round differently: a seed of the simulator would give another world.
  add_project_arguments('-ffp-contract=off', language: 'c')
endif
# Where the libraries' packages are unpacked, in a cross build.
root = meson.get_external_property('root', '')

if get_option('b_sanitize') != 'none'
  # protobuf-c calls the function that initialises one type of message through a pointer for all of them.
  # clang counts that as undefined.
  add_project_arguments(cc.get_supported_arguments('-fno-sanitize=function'), language: 'c')
endif
protobuf_c_dep = dependency('libprotobuf-c')
uv_dep = dependency('libuv')
# The system's comes first, since pyenv's python3 fails here if it lacks the version of .python-version.
python = find_program('/usr/bin/python3', 'python3')

subdir('proto')
# Includes name the room alone ("master/master.h"), not the folder above it.
inc = include_directories('src', 'src/core', 'src/io', 'src/daemons', 'src/tools')

# The order is that of the arrows: a folder may use only folders above it.
subdir('src/base')
subdir('src/wire')
subdir('src/core/model')
subdir('src/core/auth')
subdir('src/core/rollout')
subdir('src/core/access')
subdir('src/core/allocator')
subdir('src/core/master')
subdir('src/core/agent')
subdir('src/core/marathon')
subdir('src/core/group')
subdir('src/io/env')
subdir('src/io/net')
subdir('src/io/membership')
subdir('src/io/libprocess')
subdir('src/io/store')
subdir('src/io/replica')
subdir('src/io/check')
subdir('src/io/container')
subdir('src/daemons/settings')
subdir('src/daemons/api')
subdir('src/daemons/account')
subdir('src/daemons/agentd')
subdir('src/daemons/masterd')
subdir('src/daemons/door')
subdir('web')
subdir('src/daemons/dashboard')
subdir('src/tools/client')
subdir('src/daemons/marathond')
subdir('src/tools/executor')
subdir('src/tools/remote')
subdir('src/tools/execute')
subdir('src/tools/mpirun')
subdir('src/tools/slurm')
subdir('src/tools/document')
subdir('src/tools/compose')
subdir('src/tools/cli')
subdir('src/tools/libmesos')
subdir('src/programs')
# No part of the product, but their programs land in build/bin, too.
subdir('tests/sim')
subdir('bench/swarm')
subdir('bin')
subdir('packaging')
if not get_option('static')
  subdir('tests')
  subdir('bench')
endif
