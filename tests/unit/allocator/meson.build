# SPDX-License-Identifier: Apache-2.0
foreach name, more : {'cases': [], 'constraints': [], 'order': [], 'patterns': [], 'random': ['plain.c'], 'recorded': [], 'reservations': []}
  program = executable('test_allocator_' + name, 'test_' + name + '.c', 'fixture.c', more,
    c_args: '-DCASES="' + meson.current_source_dir() / 'cases' + '"', dependencies: [allocator_dep, cmocka_dep])
  test('allocator-' + name, program, suite: 'unit', timeout: 120)
  if name == 'random'
    test('allocator-more-traces', program, suite: 'long', timeout: 120, env: ['SEED=61', 'ALLOCATOR_TRACES=1000'])
  endif
endforeach
