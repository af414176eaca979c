# SPDX-License-Identifier: Apache-2.0
foreach name : ['acls', 'credentials', 'privileges', 'ranks', 'roster', 'token']
  test('auth-' + name, executable('test_auth_' + name, 'test_' + name + '.c', dependencies: [auth_dep, cmocka_dep, ssl_dep]),
    suite: 'unit')
endforeach
