# SPDX-License-Identifier: Apache-2.0
# The parsers are libraries of their own, for the fuzz targets.
toml_lib = static_library('meseta-toml', files('cli_toml.c'), include_directories: inc, dependencies: [base_dep])
toml_dep = declare_dependency(link_with: toml_lib, include_directories: inc, dependencies: [base_dep])
config_lib = static_library('meseta-config', files('cli_config.c'), include_directories: inc, dependencies: [toml_dep])
config_dep = declare_dependency(link_with: config_lib, include_directories: inc, dependencies: [toml_dep])
notes_lib = static_library('meseta-notes', files('cli_notes.c', 'cli_times.c'), include_directories: inc, dependencies: [base_dep])
notes_dep = declare_dependency(link_with: notes_lib, include_directories: inc, dependencies: [base_dep])
remote_deps = [config_dep, notes_dep, client_dep, election_dep, membership_dep, auth_dep, env_dep, curl_dep, cc.find_library('m')]
remote_lib = static_library('meseta-remote', files(
  'cli_access.c', 'cli_definition.c', 'cli_find.c', 'cli_http.c', 'cli_installed.c', 'cli_locksmith.c', 'cli_log.c', 'cli_login_token.c',
  'cli_lookup.c', 'cli_master.c', 'cli_membership.c', 'cli_progress.c', 'cli_race.c', 'cli_refusal.c', 'cli_sandbox.c', 'cli_service.c',
  'cli_stdout.c', 'cli_text.c', 'cli_timed_log.c', 'cli_walk.c', 'cli_warning_codes.c', 'node_survey.c', 'secret_ask.c'),
  include_directories: inc, dependencies: remote_deps)
remote_dep = declare_dependency(link_with: remote_lib, include_directories: inc, dependencies: remote_deps)
