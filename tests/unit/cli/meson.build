# SPDX-License-Identifier: Apache-2.0
foreach name : ['app', 'compose', 'config', 'document', 'founding', 'installed', 'parse', 'output', 'progress', 'runs']
  test('cli-' + name, executable('test_cli_' + name, 'test_' + name + '.c', dependencies: [command_dep, cmocka_dep]), suite: 'unit')
endforeach
# Each system of the catalogue is read with its defaults.
test('cli-package', executable('test_cli_package', 'test_package.c', dependencies: [package_dep, cmocka_dep]),
  args: meson.project_source_root() / 'catalogue', suite: 'unit')
