# SPDX-License-Identifier: Apache-2.0
marathond_deps = [marathon_dep, assets_dep, api_dep, scheduler_dep, members_dep, curl_dep]
marathond_lib = static_library('meseta-marathond', files('asker.c', 'callbacks.c', 'events.c', 'flags.c', 'former.c', 'forward.c', 'framework.c', 'http.c', 'look.c', 'packages.c', 'page.c', 'pieces.c', 'predecessor.c', 'probe.c', 'sandbox.c', 'server.c', 'shell.c', 'users.c', 'zones.c'),
  files('again.c', 'agents.c', 'description.c', 'dns_socket.c', 'locking.c', 'mailer.c', 'metrics.c', 'name_server.c', 'nodes.c', 'query.c', 'ranks.c', 'repeats.c', 'secret_names.c', 'settings.c', 'task_list.c', 'troubles.c', 'fellows.c', 'unix_groups.c'), include_directories: inc, dependencies: marathond_deps)
marathond_dep = declare_dependency(link_with: marathond_lib, include_directories: inc, dependencies: marathond_deps)
