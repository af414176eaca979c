# SPDX-License-Identifier: Apache-2.0
test('env', executable('test_env', 'test_env.c', dependencies: [env_dep, cmocka_dep]), suite: 'unit')
test('work', executable('test_work', 'test_work.c', dependencies: [env_dep, cmocka_dep]), suite: 'unit')
test('program', executable('test_program', 'test_program.c', dependencies: [env_dep, cmocka_dep]), suite: 'unit')
test('become', executable('test_become', 'test_become.c', dependencies: [env_dep, cmocka_dep]), suite: 'unit')
test('own-address', executable('test_own_address', 'test_own_address.c', dependencies: [env_dep, cmocka_dep]), suite: 'unit')
