# SPDX-License-Identifier: Apache-2.0
# One row per program; bin/meson.build turns the rows into executables in build/bin:
#   programs += {'mesos-x': {'sources': files('mesos_x.c'), 'dependencies': [a_dep, b_dep]}}
# 'install_dir': where it is installed, if not among the users' commands.
# 'is_apart': a static build does not join it with the others (packaging/static).
programs = {}
helper_dir = get_option('libexecdir') / 'mesos'
# Other names of a program (symbolic links beside it).
program_aliases = {}
# A static program that looks up users is linked with these.
static_accounts = files('static_accounts.c')
static_accounts_args = []
foreach function : ['getpwnam', 'getpwnam_r', 'getpwuid', 'getpwuid_r', 'getgrnam', 'getgrnam_r', 'getgrgid', 'getgrgid_r', 'getgrouplist']
  static_accounts_args += '-Wl,--wrap=' + function
endforeach
# Started once for each command task: linked statically it starts in half the time and touches a third of the
# pages. That needs the libraries as archives; without them, and under a sanitizer, it is linked as the others are.
executor_sources = files('mesos_executor.c', 'executor_flags.c', 'early_task.c', 'oci_task.c', 'one_task.c', 'port_watch.c') + order_write_source
executor_deps = [check_dep, client_dep, model_dep, env_dep]
executor_row = {'sources': executor_sources, 'dependencies': executor_deps}
# The executor of task groups is linked the same way.
pod_sources = files('mesos_default_executor.c', 'executor_flags.c')
pod_row = {'sources': pod_sources, 'dependencies': [executor_dep, client_dep, model_dep, env_dep]}
# So is the task of each of Slurm's jobs. Most jobs never use TLS, and loading OpenSSL would be most of its start.
slurm_node_row = {'sources': files('mesos_slurm_node.c'), 'dependencies': [slurm_node_dep]}
executor_static = get_option('static_executor').disable_auto_if(get_option('b_sanitize') != 'none' or get_option('static'))
executor_archives = [
  dependency('libuv-static', required: executor_static),
  dependency('libprotobuf-c', static: true, required: executor_static),
  dependency('zlib', static: true, required: executor_static),
  dependency('openssl', static: true, required: executor_static),
  cc.find_library('m', static: true, required: executor_static),
]
# OpenSSL's archive in Debian 13 wants this one as well.
executor_zstd = cc.find_library('zstd', static: true, required: false)
executor_objects = []
foreach lib : [slurm_node_lib, check_lib, executor_lib, client_lib, net_lib, env_lib, model_lib, wire_lib, proto_lib, base_lib]
  executor_objects += lib.extract_all_objects(recursive: false)
endforeach
executor_is_static = executor_static.allowed()
foreach archive : executor_archives
  executor_is_static = executor_is_static and archive.found()
endforeach
if executor_is_static
  executor_archives += executor_zstd.found() ? [executor_zstd] : []
  # Its archive may want more than is there.
  executor_is_static = cc.links(
    '#include <openssl/ssl.h>\nint main(void) { return SSL_CTX_new(TLS_method()) == 0; }',
    dependencies: executor_archives, args: '-static', name: 'OpenSSL linked statically')
endif
if executor_is_static and is_variable('llhttp_lib')
  executor_objects += llhttp_lib.extract_all_objects(recursive: false)
elif executor_is_static
  llhttp_archive = cc.find_library('llhttp', static: true, required: false)
  executor_archives += llhttp_archive
  executor_is_static = llhttp_archive.found()
endif
if executor_is_static
  foreach dep : executor_deps
    executor_archives += dep.partial_dependency(compile_args: true, includes: true, sources: true)
  endforeach
  executor_common = {
    # An archive, so that only what is needed is linked.
    'link_with': static_library('executor-parts', objects: executor_objects),
    'dependencies': executor_archives,
    # The warnings are about looking up names of hosts and users, for which these programs load no modules.
    'link_args': ['-static'] + cc.get_supported_link_arguments('-Wl,--no-warnings'),
  }
  executor_row = {'sources': executor_sources} + executor_common
  pod_row = {'sources': pod_sources} + executor_common
  slurm_node_row += executor_common + {
    'sources': slurm_node_row['sources'] + static_accounts,
    'link_args': executor_common['link_args'] + static_accounts_args,
  }
endif
programs += {'mesos-executor': executor_row + {'install_dir': helper_dir}}
programs += {'mesos-default-executor': pod_row + {'install_dir': helper_dir}}
programs += {
  'mesos-docker-executor': {
    'sources': files('mesos_docker_executor.c', 'one_task.c'),
    'dependencies': [docker_dep, check_dep, client_dep, model_dep, env_dep],
    'install_dir': helper_dir,
  },
}
programs += {
  'mesos-execute': {'sources': files('mesos_execute.c'), 'dependencies': [execute_dep, config_dep]},
}
programs += {
  'mesos-mpirun': {'sources': files('mesos_mpirun.c'), 'dependencies': [mpirun_dep, config_dep]},
}
# Slurm's commands are links to the first of these (bin/slurm).
programs += {
  'mesos-slurm': {'sources': files('mesos_slurm.c'), 'dependencies': [slurm_dep], 'install_dir': helper_dir},
  'mesos-slurm-container': {'sources': files('mesos_slurm_container.c'), 'dependencies': [slurm_container_dep], 'install_dir': helper_dir},
  'mesos-slurm-node': slurm_node_row + {'install_dir': helper_dir},
}
programs += {
  'mesos': {'sources': files('mesos.c'), 'dependencies': [command_dep]},
}
programs += {
  'mesos-local': {
    'sources': files('mesos_local.c', 'local_flags.c', 'local_process.c'),
    'dependencies': [net_dep, env_dep, wire_dep],
  },
}
# Started once for each container, and therefore linked statically with musl, which starts in a fraction of the time that
# the other programs' C library takes. Its headers come first; those of the kernel are found after them.
musl = host_machine.cpu_family() + '-linux-musl'
musl_lib = root + '/usr/lib' / musl
if not import('fs').exists(musl_lib / 'libc.a')
  error('The C library musl is missing. \'./dev all\' installs it (Debian\'s package musl-dev).')
endif
containerizer_row = {
  'sources': files('mesos_containerizer.c', 'supervise.c', 'supervise_lease.c', 'contain_acl.c', 'contain_cgroups.c', 'contain_copy.c', 'contain_disk.c', 'contain_executor.c', 'contain_mount.c', 'contain_network.c',
    'contain_connect.c', 'contain_oci.c', 'contain_oci_files.c', 'contain_oci_mounts.c', 'contain_oci_owner.c', 'contain_oci_upload.c', 'contain_root.c', 'contain_space.c', 'contain_task.c', 'contain_user.c', 'contain_volumes.c', 'output_copy.c', 'output_rotate.c') + order_source + port_hold_source,
  'dependencies': [declare_dependency(include_directories: inc)],
  'c_args': ['-isystem', root + '/usr/include' / musl, '-fno-sanitize=all'],
  'link_args': ['-static', '-nostdlib', musl_lib / 'crt1.o', musl_lib / 'libc.a', '-lgcc'],
  'override_options': ['b_sanitize=none', 'b_coverage=false', 'b_lto=false'],
}
programs += {'mesos-containerizer': containerizer_row + {'install_dir': helper_dir, 'is_apart': true}}
programs += {
  'mesos-fetcher': {'sources': files('mesos_fetcher.c'), 'dependencies': [fetch_dep], 'install_dir': helper_dir},
  'mesos-logrotate-logger': {'sources': files('mesos_logrotate_logger.c'), 'dependencies': [base_dep], 'install_dir': helper_dir},
}
programs += {
  'mesos-image': {'sources': files('mesos_image.c'), 'dependencies': [image_dep], 'install_dir': helper_dir},
  'mesos-volume-archive': {'sources': files('mesos_volume_archive.c'), 'dependencies': [volume_archive_dep], 'install_dir': helper_dir},
  'mesos-job-files': {'sources': files('mesos_job_files.c'), 'dependencies': [volume_archive_dep], 'install_dir': helper_dir},
}
programs += {
  'mesos-network': {'sources': files('mesos_network.c'), 'dependencies': [network_dep], 'install_dir': helper_dir},
  'mesos-gpus': {'sources': files('mesos_gpus.c'), 'dependencies': [base_dep, cc.find_library('dl', required: false)], 'install_dir': helper_dir,
    'is_apart': true},
}
programs += {
  'mesos-http-check': {'sources': files('mesos_http_check.c'), 'dependencies': [curl_dep], 'install_dir': helper_dir},
  'mesos-alert': {'sources': files('mesos_alert.c'), 'dependencies': [curl_dep, env_dep, model_dep], 'install_dir': helper_dir},
  'mesos-tcp-connect': {'sources': files('mesos_tcp_connect.c'), 'dependencies': [], 'install_dir': helper_dir},
}
programs += {
  'mesos-agent': {'sources': files('mesos_agent.c', 'daemon_main.c', 'flag_check.c', 'first_process.c'), 'dependencies': [agentd_dep], 'install_dir': get_option('sbindir')},
}
program_aliases += {'mesos-slave': 'mesos-agent'}
programs += {
  'mesos-master': {
    'sources': files('mesos_master.c', 'daemon_main.c', 'flag_check.c', 'first_process.c'),
    'dependencies': [account_dep, dashboard_dep],
    'install_dir': get_option('sbindir'),
  },
}
programs += {
  'mesos-marathon': {
    'sources': files('mesos_marathon.c', 'daemon_main.c', 'flag_check.c', 'first_process.c'),
    'dependencies': [account_dep, marathond_dep],
    'install_dir': get_option('sbindir'),
  },
}
programs += {
  'mesos-door': {'sources': files('mesos_door.c'), 'dependencies': [door_dep], 'install_dir': get_option('sbindir')},
}
programs += {
  'mesos-resolve': {'sources': files('mesos_resolve.c'), 'dependencies': [client_dep, election_dep, env_dep]},
}
