# SPDX-License-Identifier: Apache-2.0
# -Dstatic=true: two static files hold all programs but those that say 'is_apart'. packaging/build-dist has the libraries.
# Executors start once for each task, so they do without the relocations that random addresses cost.
static_files = {'programs': '-static-pie', 'executors': '-static'}
static_args = ['-Wl,--gc-sections'] + static_accounts_args
foreach function : ['X509_get_default_cert_file', 'iconv_open', 'nl_langinfo', 'archive_read_support_format_xar']
  static_args += '-Wl,--wrap=' + function
endforeach

foreach file, how : static_files
  mains = []
  deps = [env_dep]
  rows = []
  names = []
  foreach name, parts : programs
    if parts.get('install', true) and not parts.get('is_apart', false) and name.endswith('executor') == (file == 'executors')
      function = 'main_of_' + name.underscorify()
      mains += static_library(name, parts['sources'], dependencies: parts['dependencies'], include_directories: inc,
        c_args: ['-Dmain=' + function, '-Wno-missing-prototypes'])
      deps += parts['dependencies']
      rows += 'X("@0@", @1@)'.format(name, function)
      names += parts.get('install_dir', get_option('bindir')) / name
    endif
  endforeach
  user_programs += executable('static-' + file, 'main.c', static_accounts, c_args: '-DSTATIC_PROGRAMS(X)=' + ' '.join(rows), link_with: mains,
    dependencies: deps, include_directories: inc, link_args: [how] + static_args, install: true, install_dir: helper_dir)
  meson.add_install_script('sh', '-ec',
    'cd "$MESON_INSTALL_DESTDIR_PREFIX"; for name; do mkdir -p "${name%/*}"; ln -f "$0" "$name"; done; rm "$0"',
    helper_dir / 'static-' + file, names)
endforeach
foreach alias, name : program_aliases
  meson.add_install_script('sh', '-ec', 'ln -sf "$0" "$MESON_INSTALL_DESTDIR_PREFIX/$1"', name,
    programs[name].get('install_dir', get_option('bindir')) / alias)
endforeach
