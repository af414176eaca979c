# SPDX-License-Identifier: Apache-2.0
# A program of plain libc: under a sanitizer it would count the sanitizer's memory.
hog = executable('hog', 'hog.c', override_options: ['b_sanitize=none'])
foreach name, program : {'containerizer': 'containerizer', 'containerizer-limits': 'containerizer_limits', 'containers_nested': 'nested',
                          'containers_recovered': 'recovery', 'isolators': 'isolators'}
  test(name, executable('test_' + program, 'test_' + program + '.c', 'harness.c',
      c_args: ['-DHOG="\'' + hog.full_path() + '\'"'], include_directories: inc, dependencies: [container_dep, cmocka_dep]),
    suite: 'unit', env: ['MESETA_BIN_DIR=' + meson.project_build_root() / 'bin'],
    depends: [hog, program_targets['mesos-containerizer']], timeout: 240)
endforeach
executable('container_driver', 'driver.c', include_directories: inc, dependencies: [container_dep])
test('container_parts', executable('test_container_parts', 'test_parts.c', include_directories: inc,
    dependencies: [container_dep, order_dep, cmocka_dep]), suite: 'unit')
test('network', executable('test_network', 'test_network.c', include_directories: inc,
    dependencies: [container_dep, network_dep, cmocka_dep]), suite: 'unit')
hop = executable('hop', 'hop.c', override_options: ['b_sanitize=none'])
test('session', executable('test_session', 'test_session.c', c_args: ['-DHOP="' + hop.full_path() + '"'],
    include_directories: inc, dependencies: [container_dep, cmocka_dep]), suite: 'unit', depends: [hop])
test('container_docker', executable('test_container_docker', 'test_docker.c', include_directories: inc,
    dependencies: [docker_dep, cmocka_dep]), suite: 'unit')
test('container_image', executable('test_container_image', 'test_image.c', include_directories: inc,
    dependencies: [image_dep, cmocka_dep]), suite: 'unit')
