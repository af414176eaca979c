# SPDX-License-Identifier: Apache-2.0
if get_option('static')
  subdir('static')
endif
install_subdir('../catalogue', install_dir: get_option('datadir') / 'mesos')
install_subdir('monitoring', install_dir: get_option('datadir') / 'meseta')
install_data('secrets/secrets-from-files', 'secrets/secrets-from-vault', install_dir: get_option('datadir') / 'meseta',
  install_mode: 'rwxr-xr-x')
# `ninja programs` builds what users run, and `ninja installed` all that is installed.
alias_target('programs', user_programs)
alias_target('installed', user_programs, libmesos, libmesos_pages)
