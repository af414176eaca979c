# SPDX-License-Identifier: Apache-2.0
test('access', executable('test_access', 'test_access.c', dependencies: [access_dep, cmocka_dep]), suite: 'unit')
