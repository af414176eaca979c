# SPDX-License-Identifier: Apache-2.0
# One program per folder under test, tests/unit/test_<folder>.c (or several), on cmocka. Each folder's
# rows stand in a file of its own, tests/unit/<folder>/meson.build.
# A file that many programs share is a library, so that it is compiled once. They link it whole: else a
# constructor, such as the one that turns TLS on in net/certificates.c, would be left out.
# The tests themselves are not optimized, which halves their compile time.
cmocka_dep = declare_dependency(dependencies: dependency('cmocka'), compile_args: ['-O0', '-U_FORTIFY_SOURCE'])
foreach folder : ['base', 'wire', 'model', 'auth', 'access', 'allocator', 'master', 'agent', 'marathon', 'group', 'env', 'net', 'libprocess', 'store', 'replica', 'check', 'container', 'api', 'agentd', 'masterd', 'door', 'dashboard', 'client', 'executor', 'cli', 'mpirun', 'slurm', 'libmesos', 'swarm', 'sim', 'marathond', 'account', 'settings']
  subdir(folder)
endforeach
