# SPDX-License-Identifier: Apache-2.0
test('group', executable('test_group', 'test_group.c', dependencies: [sim_group_dep, cmocka_dep]), suite: 'unit', timeout: 120)
