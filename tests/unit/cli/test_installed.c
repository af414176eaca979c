// SPDX-License-Identifier: Apache-2.0
//
// Which of the daemons' files names the master.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/fd.h"
#include "base/mem.h"
#include "remote/cli_installed.h"

// Each row adds or replaces a file.
static void test_the_order_of_files(void **state)
{
    (void)state;
    static const struct {
        const char *folder, *name, *content, *master;
    } rows[] = {
        {"mesos", "zk", "\n", NULL},
        {"default", "mesos-master", "PORT=5050\nZK=`cat /etc/mesos/zk`\n", "localhost:5050"},
        {"mesos-master", "ip", "10.0.0.1\n", "10.0.0.1:5050"},
        {"mesos-master", "port", "5055\r\n", "10.0.0.1:5055"},
        {"mesos", "zk", "\xef\xbb\xbf# ours\r\nzk://a:2181,b:2181/mesos\r\n",
         "zk://a:2181,b:2181/mesos"},
        {"default", "mesos-slave", "MASTER=\"$(cat /etc/mesos/zk)\"\n", "zk://a:2181,b:2181/mesos"},
        {"mesos-master", "zk", "zk://c/mesos", "zk://c/mesos"},
        {"default", "mesos-slave", "MASTER=d\nexport MASTER='e:1' # new\n#MASTER=f\n", "e:1"},
        {"mesos", "masters", "# none\n", "e:1"},
        {"mesos", "masters", "# ours\nm1,m2\r\nm3:5051 # new\n", "m1,m2,m3:5051"},
        {"mesos-slave", "master", "g:1\n", "g:1"},
        {"mesos-agent", "master", "", "g:1"},
        {"mesos-agent", "master", "[::1]:5050\n", "[::1]:5050"},
    };
    char etc[] = "/tmp/meseta-etc-XXXXXX";
    assert_non_null(mkdtemp(etc));
    struct arena *arena = arena_new(0, 0);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *folder = arena_printf(arena, "%s/%s", etc, rows[i].folder);
        const char *master = "none", *path;
        assert_int_equal(path_make_directories(folder, 0700, NULL), 0);
        assert_int_equal(file_replace(arena_printf(arena, "%s/%s", folder, rows[i].name),
                                      rows[i].content, strlen(rows[i].content), 0600, NULL),
                         0);
        assert_int_equal(cli_installed_master(arena, etc, &master, &path), rows[i].master != NULL);
        assert_string_equal(master, rows[i].master != NULL ? rows[i].master : "none");
    }
    arena_free(arena);
    assert_int_equal(path_remove_tree(etc, NULL), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_order_of_files)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
