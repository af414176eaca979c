# SPDX-License-Identifier: Apache-2.0
cli_lib = static_library('meseta-cli', files('execute.c', 'execute_flags.c', 'execute_offers.c', 'execute_task.c'), include_directories: inc, dependencies: [scheduler_dep, model_dep, check_dep])
cli_dep = declare_dependency(link_with: cli_lib, include_directories: inc, dependencies: [scheduler_dep, model_dep, check_dep])

# The command `mesos`. What reads its configuration is a part of its own, for the fuzz target.
toml_lib = static_library('meseta-toml', files('cli_toml.c'), include_directories: inc, dependencies: [base_dep])
toml_dep = declare_dependency(link_with: toml_lib, include_directories: inc, dependencies: [base_dep])
# So is what reads the catalogue.
package_lib = static_library('meseta-package', files('package.c'), include_directories: inc, dependencies: [wire_dep])
package_dep = declare_dependency(link_with: package_lib, include_directories: inc, dependencies: [wire_dep])
command_deps = [toml_dep, package_dep, client_dep, election_dep, auth_dep, env_dep, curl_dep, cc.find_library('m')]
command_lib = static_library('meseta-command', files(
    'cli_agents.c', 'cli_app_deploy.c', 'cli_app_rollback.c', 'cli_app_wait.c', 'cli_app_warnings.c', 'cli_apps.c', 'cli_auth.c', 'cli_cluster.c', 'cli_commands.c', 'cli_completion.c', 'cli_config.c', 'cli_events.c', 'cli_find.c', 'cli_jobs.c',
    'cli_frameworks.c', 'cli_group.c', 'cli_help.c', 'cli_http.c', 'cli_images.c', 'cli_installed.c', 'cli_io.c', 'cli_main.c', 'cli_maintenance.c',
    'cli_master.c', 'cli_output.c', 'cli_package_changes.c', 'cli_package_needs.c', 'cli_package_remove.c', 'cli_package_update.c',
    'cli_packages.c', 'cli_pods.c', 'cli_race.c', 'cli_roles.c', 'cli_run_submit.c', 'cli_runs.c', 'cli_sandbox.c', 'cli_task_files.c', 'cli_task_io.c', 'cli_tasks.c',
    'cli_text.c', 'cli_usage.c', 'cli_walk.c',
    'cli_move.c', 'cli_move_flags.c', 'cli_move_look.c', 'cli_move_plan.c', 'cli_move_rights.c', 'cli_move_settings.c', 'cli_move_tasks.c',
  ), include_directories: inc, dependencies: command_deps)
command_dep = declare_dependency(link_with: command_lib, include_directories: inc, dependencies: command_deps)
