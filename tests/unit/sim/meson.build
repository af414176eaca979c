# SPDX-License-Identifier: Apache-2.0
test('sim-jobs', executable('test_sim_jobs', 'test_jobs.c', dependencies: [sim_dep, cmocka_dep]), suite: 'unit')
# Fixed seeds, so that each build is tried on the same clusters; `make sim SEEDS=100000` runs any number.
sanitized = get_option('b_sanitize') != 'none'
test('sim-seeds', program_targets['mesos-sim'], suite: 'unit', timeout: 600,
  args: ['--first=1', sanitized ? '--seeds=20' : '--seeds=40'])
test('sim-services', program_targets['mesos-sim'], suite: 'unit', timeout: 600, args: ['--services', '--seeds=3'])
test('sim-scavengers', program_targets['mesos-sim'], suite: 'unit', timeout: 600, args: ['--scavengers', '--seeds=6'])
test('sim-pools', program_targets['mesos-sim'], suite: 'unit', timeout: 600, args: ['--pools', '--seeds=6'])
test('sim-outages', program_targets['mesos-sim'], suite: 'unit', timeout: 600, args: ['--outages', '--seeds=6'])
test('sim-restores', program_targets['mesos-sim'], suite: 'unit', timeout: 600, args: ['--restores', sanitized ? '--seeds=4' : '--seeds=20'])
test('sim-stacks', program_targets['mesos-sim'], suite: 'unit', timeout: 600, args: ['--stacks', sanitized ? '--seeds=6' : '--seeds=30'])
test('sim-more-seeds', program_targets['mesos-sim'], suite: 'long', timeout: 600, args: ['--first=41', '--seeds=160'])
# Seeds that once failed. The part `sim` of tests/run adds some that follow from the commit.
foreach seed : [516, 552, 605, 911, 924, 936, 1046, 1123, 1214, 1295, 1341, 1436, 1456, 1468, 1584, 1634, 1658, 1790, 1791, 2559, 4873,
  6306, 7391, 16900, 29293, 71483, 90171, 93291, 205812, 213028, 310422, 307389135, 336485039, 385476004]
  test('sim-seed-@0@'.format(seed), program_targets['mesos-sim'], suite: 'long', timeout: 600, args: ['--seed=@0@'.format(seed)])
endforeach
foreach seed : [159, 1093, 2827, 3811]
  test('sim-services-@0@'.format(seed), program_targets['mesos-sim'], suite: 'long', timeout: 600,
    args: ['--services', '--seed=@0@'.format(seed)])
endforeach
foreach seed : [5, 171, 204, 207, 446, 1367, 2248, 2863, 4718, 4987, 5912, 6671, 8440, 8704, 9631, 12463]
  test('sim-restores-@0@'.format(seed), program_targets['mesos-sim'], suite: 'long', timeout: 600,
    args: ['--restores', '--seed=@0@'.format(seed)])
endforeach
foreach seed : [22, 66, 121, 152, 203, 219, 431, 443, 453, 462, 548, 633, 653, 749, 936, 1087, 1211, 1316, 1344, 2577]
  test('sim-stacks-@0@'.format(seed), program_targets['mesos-sim'], suite: 'long', timeout: 600,
    args: ['--stacks', '--seed=@0@'.format(seed)])
endforeach
test('sim-replay', program_targets['mesos-sim'], suite: 'unit', timeout: 600,
  args: ['--first=2001', sanitized ? '--seeds=2' : '--seeds=10', '--replay'])
test('sim-groups', program_targets['mesos-sim'], suite: 'unit', timeout: 600,
  args: ['--groups', sanitized ? '--seeds=100' : '--seeds=300'])
test('sim-groups-replay', program_targets['mesos-sim'], suite: 'unit', timeout: 600,
  args: ['--groups', '--first=2001', '--seeds=10', '--replay'])
