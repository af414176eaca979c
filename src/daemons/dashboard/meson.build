# SPDX-License-Identifier: Apache-2.0
dashboard_sources = files(
  'agents.c', 'assets.c', 'dashboard.c', 'frameworks.c', 'heat.c', 'history.c', 'offers.c', 'query.c',
  'roles.c', 'sums.c', 'task.c', 'tasks.c', 'measured.c',
  'portal/invitations.c', 'portal/portal.c', 'portal/relays.c')
# The pages' files as a table in C, for the master and for mesos-marathon.
web_assets = custom_target('web-assets', input: ['embed_assets.py', web_vendor], output: 'web_assets.c',
  depfile: 'web_assets.c.d',
  command: [python, '@INPUT0@', '@OUTPUT@', meson.project_source_root() / 'web',
    meson.project_build_root() / 'web', meson.project_source_root() / 'docs'])
assets_lib = static_library('meseta-assets', files('built_in.c'), web_assets, include_directories: inc, dependencies: [net_dep])
assets_dep = declare_dependency(link_with: assets_lib, include_directories: inc, dependencies: [net_dep])
dashboard_lib = static_library('meseta-dashboard', dashboard_sources, include_directories: inc, dependencies: [assets_dep, masterd_dep])
dashboard_dep = declare_dependency(link_with: dashboard_lib, include_directories: inc, dependencies: [assets_dep, masterd_dep])
