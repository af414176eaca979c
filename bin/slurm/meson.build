# SPDX-License-Identifier: Apache-2.0
# Slurm's commands have a folder of their own, so that they hide a real Slurm only from those who put it on their PATH.
slurm_commands = []
foreach name : ['sacct', 'sacctmgr', 'salloc', 'sbatch', 'scancel', 'scontrol', 'seff', 'sinfo', 'sprio', 'squeue', 'srun', 'sshare', 'sstat']
  slurm_commands += custom_target(name, output: name, build_by_default: true, command: ['ln', '-sfn', '../mesos-slurm', '@OUTPUT@'],
    depends: get_option('static') ? [] : [program_targets['mesos-slurm'], program_targets['mesos-slurm-node'], program_targets['mesos-slurm-container']])
  meson.add_install_script('sh', '-ec', 'cd "$MESON_INSTALL_DESTDIR_PREFIX"; mkdir -p "$0"; ln -sf ../mesos-slurm "$0/$1"',
    helper_dir / 'slurm', name)
endforeach
user_programs += slurm_commands
