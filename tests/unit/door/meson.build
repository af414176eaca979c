# SPDX-License-Identifier: Apache-2.0
test('door-callers', executable('test_door_callers', 'test_callers.c', dependencies: [door_dep, cmocka_dep]), suite: 'unit')
