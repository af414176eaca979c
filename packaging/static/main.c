// SPDX-License-Identifier: Apache-2.0
//
// main() of the static build: one file holds many programs, and its name selects one. The names are
// hard links, so /proc shows each process under its own.
//
// The C library would load modules of the machine for users, hosts and character sets. They belong
// to another version of it and crash a static program, so this file keeps it from loading any.
// src/programs/static_accounts.c does that for users, and reaches them in another way.

#include <errno.h>
#include <iconv.h>
#include <langinfo.h>
#include <limits.h>
#include <nss.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "env/machine.h"

// meson.build defines STATIC_PROGRAMS.
#define DECLARE(name, function) int function(int argc, char **argv);
STATIC_PROGRAMS(DECLARE)

#define ROW(name, function) {name, function},
static const struct program {
    const char *name;
    int (*run)(int argc, char **argv);
} programs[] = {STATIC_PROGRAMS(ROW)};

// ---- replacements for functions of libraries (the linker's --wrap) ----

// NOLINTBEGIN(bugprone-reserved-identifier)
const char *__wrap_X509_get_default_cert_file(void);
iconv_t __wrap_iconv_open(const char *to, const char *from);
iconv_t __real_iconv_open(const char *to, const char *from);
const char *__wrap_nl_langinfo(nl_item item);
const char *__real_nl_langinfo(nl_item item);
int __wrap_archive_read_support_format_xar(void *reader);

// OpenSSL knows only Debian's place. libcurl asks OpenSSL.
const char *__wrap_X509_get_default_cert_file(void)
{
    const char *file = machine_find_authorities();
    return file != NULL ? file : "/etc/ssl/certs/ca-certificates.crt";
}

// base/text_file.c gets UCS-2, which is built in: UTF-16 without the characters above U+FFFF.
// libarchive spells UTF-16 with a dash, and converts it by itself.
iconv_t __wrap_iconv_open(const char *to, const char *from)
{
    if (strcmp(from, "UTF16LE") == 0)
        return __real_iconv_open(to, "UCS-2LE");
    if (strcmp(from, "UTF16BE") == 0)
        return __real_iconv_open(to, "UCS-2BE");
    errno = EINVAL;
    return (iconv_t)-1;
}

// libarchive drops names that do not fit the locale, and a machine may have no locale with UTF-8.
const char *__wrap_nl_langinfo(nl_item item)
{
    return item == CODESET ? "UTF-8" : __real_nl_langinfo(item);
}

// This format would bring libxml2 and 30 MB of ICU with it.
int __wrap_archive_read_support_format_xar(void *reader)
{
    (void)reader;
    return 0;
}
// NOLINTEND(bugprone-reserved-identifier)

// ---- the start ----

static void use_built_in_name_services(void)
{
    __nss_configure_lookup("services", "files");
    __nss_configure_lookup("protocols", "files");
    __nss_configure_lookup("hosts", "files dns");
}

static const struct program *find_program(const char *path)
{
    for (size_t i = 0; i < ARRAY_COUNT(programs); i++)
        if (strcmp(basename(path), programs[i].name) == 0)
            return &programs[i];
    return NULL;
}

int main(int argc, char **argv)
{
    const struct program *program = argc > 0 ? find_program(argv[0]) : NULL;
    // A symbolic link may have any name. The file that it points to has a program's.
    char own[PATH_MAX] = "";
    if (program == NULL && readlink("/proc/self/exe", own, sizeof(own) - 1) > 0)
        program = find_program(own);
    if (program == NULL) {
        fputs("This file holds many programs of Meseta, and its name selects one. Keep the name, "
              "such as mesos or mesos-local; a symbolic link to it may have any other.\n",
              stderr);
        return 2;
    }
    use_built_in_name_services();
    return program->run(argc, argv);
}
