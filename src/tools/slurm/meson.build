# SPDX-License-Identifier: Apache-2.0
# mesos-slurm-node starts once for each job and node, so it is linked statically (src/programs). It must look up no host names.
slurm_node_deps = [net_dep]
slurm_node_lib = static_library('meseta-slurm-node',
  files('columns.c', 'hosts.c', 'node.c', 'node_firewall.c', 'node_memory.c', 'node_names.c', 'node_signals.c', 'node_steps.c', 'node_variables.c',
    'step_link.c', 'step_place.c', 'step_process.c', 'pmi_relay.c', 'values.c', 'words.c'),
  include_directories: inc, dependencies: slurm_node_deps)
slurm_node_dep = declare_dependency(link_with: slurm_node_lib, include_directories: inc, dependencies: slurm_node_deps)

slurm_container_deps = [slurm_node_dep, membership_dep, order_dep, wire_dep]
slurm_container_lib = static_library('meseta-slurm-container',
  files('container_commands.c', 'container_image.c', 'container_root.c', 'container_task.c', 'container_texts.c'),
  include_directories: inc, dependencies: slurm_container_deps)
slurm_container_dep = declare_dependency(link_with: slurm_container_lib, include_directories: inc, dependencies: slurm_container_deps)

slurm_deps = [slurm_container_dep, remote_dep, mpirun_dep]
slurm_lib = static_library('meseta-slurm',
  files('filters.c', 'job_options.c', 'jobs.c', 'main.c', 'options.c', 'sacct.c', 'sbatch.c', 'scancel.c', 'scontrol.c', 'sinfo.c', 'squeue.c',
    'srun.c', 'srun_tasks.c', 'submit.c'),
  files('callback.c', 'foreign_lines.c', 'job_needs.c', 'job_script.c', 'job_size.c', 'salloc.c', 'srun_command.c', 'srun_mpi.c', 'srun_room.c', 'submit_trial.c'),
  files('cluster.c', 'container_options.c', 'pmi_server.c', 'sacct_json.c', 'submit_mail.c', 'submit_options.c'),
  files('job_values.c', 'sacctmgr.c', 'scontrol_partition.c', 'scontrol_reservation.c', 'scontrol_update.c', 'seff.c', 'settings.c', 'sprio.c', 'sshare.c', 'sstat.c', 'tables.c'),
  include_directories: inc, dependencies: slurm_deps)
slurm_dep = declare_dependency(link_with: slurm_lib, include_directories: inc, dependencies: slurm_deps)
