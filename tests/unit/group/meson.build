# SPDX-License-Identifier: Apache-2.0
test('group', executable('test_group', 'test_group.c', dependencies: [sim_group_dep, cmocka_dep]), suite: 'unit', timeout: 120)
test('group-rules', executable('test_group_rules', 'test_rules.c', dependencies: [sim_group_dep, cmocka_dep]), suite: 'unit', timeout: 120)
test('group-bytes', executable('test_group_bytes', 'test_bytes.c', dependencies: [sim_group_dep, cmocka_dep]), suite: 'unit', timeout: 120)
test('group-guards', executable('test_group_guards', 'test_guards.c', dependencies: [sim_group_dep, cmocka_dep]), suite: 'unit', timeout: 120)
test('group-trust', executable('test_group_trust', 'test_trust.c', dependencies: [sim_group_dep, cmocka_dep]), suite: 'unit', timeout: 120)
