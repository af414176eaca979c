# SPDX-License-Identifier: Apache-2.0
# The life of a container of the Docker engine: for its executor, and in parts for the agent.
docker_lib = static_library('meseta-docker', files(
    'docker/call.c',
    'docker/inspect.c',
    'docker/options.c',
    'docker/run.c',
    'docker/words.c',
    'process.c',
  ), include_directories: inc, dependencies: [check_dep, env_dep, model_dep])
docker_dep = declare_dependency(link_with: docker_lib, include_directories: inc, dependencies: [check_dep, env_dep, model_dep])

seccomp_dep = dependency('libseccomp', version: '>= 2.5')
container_lib = static_library('meseta-container', files(
    'cgroup.c',
    'cgroup_former.c',
    'cgroup_mounts.c',
    'cgroup_rejoin.c',
    'cgroup_tree.c',
    'cgroup_v1.c',
    'cgroup_v2.c',
    'container_destroy.c',
    'container_early.c',
    'container_images.c',
    'container_io.c',
    'container_launch.c',
    'container_nested.c',
    'container_recover.c',
    'container_usage.c',
    'container_volumes.c',
    'containerizer.c',
    'default_limits.c',
    'delegation.c',
    'disk_marks.c',
    'docker/cgroup.c',
    'docker/engine.c',
    'docker/isolator.c',
    'docker/orphans.c',
    'docker/pulls.c',
    'features/bridge.c',
    'features/features.c',
    'features/resolver.c',
    'fetch_cache.c',
    'fetcher.c',
    'image_tally.c',
    'image_use.c',
    'user_stores.c',
    'images.c',
    'inherited.c',
    'isolation.c',
    'lease.c',
    'isolators/cgroups_blkio.c',
    'isolators/cgroups_cpu.c',
    'isolators/cgroups_devices.c',
    'isolators/cgroups_mem.c',
    'isolators/cgroups_net_cls.c',
    'isolators/cgroups_others.c',
    'isolators/cgroups_perf_event.c',
    'isolators/cgroups_pids.c',
    'isolators/devices.c',
    'isolators/disk.c',
    'isolators/disk_du.c',
    'isolators/disk_xfs.c',
    'isolators/docker_runtime.c',
    'isolators/docker_volume.c',
    'isolators/environment_secret.c',
    'isolators/filesystem_linux.c',
    'isolators/filesystem_posix.c',
    'isolators/gpu_numbers.c',
    'isolators/gpu_nvidia.c',
    'isolators/job_shm.c',
    'isolators/linux_affinity.c',
    'isolators/linux_capabilities.c',
    'isolators/linux_devices.c',
    'isolators/linux_nnp.c',
    'isolators/linux_seccomp.c',
    'isolators/namespaces_ipc.c',
    'isolators/namespaces_pid.c',
    'isolators/network_cni.c',
    'isolators/network_ports.c',
    'isolators/posix_rlimits.c',
    'isolators/posix_usage.c',
    'isolators/volume_image.c',
    'isolators/volume_secret.c',
    'logger.c',
    'lookup.c',
    'machine.c',
    'network/mtu.c',
    'network/networks.c',
    'network/port_aliases.c',
    'network/port_hold.c',
    'network/repair_timer.c',
    'probe/prober.c',
    'oci/filter.c',
    'oci/isolator.c',
    'order_write.c',
    'overlay/callers.c',
    'overlay/members.c',
    'parent_acl.c',
    'parts.c',
    'pause.c',
    'places.c',
    'processors.c',
    'run_file.c',
    'scope.c',
    'seccomp_profile.c',
    'secrets.c',
    'session.c',
    'uri.c',
    'user.c',
    'id_overlap.c',
    'volume_gids.c', 'volume_record.c', 'volume_staging.c',
  ), include_directories: inc, dependencies: [docker_dep, env_dep, model_dep, seccomp_dep])
container_dep = declare_dependency(link_with: container_lib, include_directories: inc, dependencies: [docker_dep, env_dep, model_dep])

# The helper programs' own parts. mesos-containerizer compiles them anew, for its own C library.
port_hold_source = files('network/port_hold.c')
order_source = files('gpu_driver.c', 'oci/accounts.c', 'order.c', 'user_namespace.c')
order_write_source = files('order_write.c') # the command executor writes orders too
order_lib = static_library('meseta-order', order_source, include_directories: inc)
order_dep = declare_dependency(link_with: order_lib, include_directories: inc)

# mesos-fetcher's; libcurl and libarchive stay out of the agent.
archive_dep = dependency('libarchive')
curl_dep = dependency('libcurl', version: '>= 7.81')
fetch_lib = static_library('meseta-fetch', files('fetch_download.c', 'fetch_extract.c', 'fetch_place.c', 'uri.c'),
  include_directories: inc, dependencies: [base_dep, archive_dep, curl_dep])
fetch_dep = declare_dependency(link_with: [fetch_lib, order_lib], include_directories: inc,
  dependencies: [base_dep, archive_dep, curl_dep])

# mesos-volume-archive's and mesos-job-files'.
volume_archive_deps = [container_dep, archive_dep, dependency('zlib')]
volume_archive_lib = static_library('meseta-volume-archive', files('archive/owner.c', 'archive/pack.c', 'archive/unpack.c',
    'archive/moment.c', 'archive/staging.c', 'archive/job_copy.c', 'archive/job_results.c', 'archive/job_store.c'),
  include_directories: inc, dependencies: volume_archive_deps)
volume_archive_dep = declare_dependency(link_with: volume_archive_lib, include_directories: inc, dependencies: volume_archive_deps)

# mesos-image's.
image_crypto_dep = dependency('libcrypto')
image_lib = static_library('meseta-image', files(
    'image/archive.c',
    'image/challenge.c',
    'image/digest.c',
    'image/layer.c',
    'image/login.c',
    'image/manifest.c',
    'image/platform.c',
    'image/pull.c',
    'image/reference.c',
    'image/registry.c',
    'image/stack.c',
    'image/store.c',
    'image/transfer.c',
    'image_tally.c',
    'image_use.c',
    'user_stores.c',
  ), include_directories: inc, dependencies: [check_dep, wire_dep, fetch_dep, image_crypto_dep])
image_dep = declare_dependency(link_with: image_lib, include_directories: inc,
  dependencies: [check_dep, wire_dep, fetch_dep, image_crypto_dep])

# mesos-network's.
network_lib = static_library('meseta-network', files(
    'network/cni_config.c',
    'network/cni_result.c',
    'network/cni_run.c',
    'network/firewall.c',
    'network/guard.c',
    'network/mtu.c',
    'network/network.c',
    'network/network_files.c',
    'network/network_reach.c',
    'network/port_set.c',
    'network/remount.c',
    'overlay/name_server.c',
    'overlay/plan.c',
    'overlay/rules.c',
    'overlay/tunnel.c',
    'network/repair.c',
    'probe/beacons.c',
    'probe/bridge_probe.c',
  ) + port_hold_source, include_directories: inc, dependencies: [env_dep, model_dep, wire_dep])
network_dep = declare_dependency(link_with: network_lib, include_directories: inc, dependencies: [env_dep, model_dep])
