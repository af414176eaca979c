# SPDX-License-Identifier: Apache-2.0
test('access-secrets', executable('test_secrets', 'test_secrets.c', dependencies: [access_dep, cmocka_dep]), suite: 'unit')
test('access', executable('test_access', 'test_access.c', dependencies: [access_dep, cmocka_dep]), suite: 'unit')
