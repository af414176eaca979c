# SPDX-License-Identifier: Apache-2.0
# Meson puts a program where the folder that declares it lies. This folder exists so that every
# program lands in build/bin; the rows stand in src/programs/meson.build.
program_targets = {}
user_programs = []
foreach name, parts : programs
  if get_option('static') and parts.get('install', true) and not parts.get('is_apart', false)
    continue
  endif
  program_targets += {name: executable(name, parts['sources'], dependencies: parts['dependencies'],
    include_directories: inc, c_args: parts.get('c_args', []), link_with: parts.get('link_with', []),
    link_args: parts.get('link_args', []), override_options: parts.get('override_options', []), install: parts.get('install', true),
    install_dir: parts.get('install_dir', get_option('bindir')))}
endforeach
foreach alias, name : get_option('static') ? {} : program_aliases
  user_programs += custom_target(alias, output: alias, depends: program_targets[name], build_by_default: true,
    command: ['ln', '-sfn', name, '@OUTPUT@'])
  install_symlink(alias, pointing_to: name,
    install_dir: programs[name].get('install_dir', get_option('bindir')))
endforeach
foreach name, target : program_targets
  if programs[name].get('install', true)
    user_programs += target
  endif
endforeach
subdir('slurm')
