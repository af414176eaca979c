// SPDX-License-Identifier: Apache-2.0
//
// Which registry an image's name means, and which login goes to it. Nothing is contacted.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "container/image/registry.h"

#define HUB "registry-1.docker.io"

static void test_names(void **state)
{
    (void)state;
    static const char *const rows[][3] = {
        {"busybox", HUB, "library/busybox"},
        {"docker.io/busybox", HUB, "library/busybox"},
        {"index.docker.io/team/app", HUB, "team/app"},
        {"corp-docker.io/team/app", "corp-docker.io", "team/app"},
        {"registry.mydocker.io/x", "registry.mydocker.io", "x"},
        {"docker.io.example/x", "docker.io.example", "x"},
    };
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct image_reference image;
        assert_int_equal(image_reference_parse(rows[i][0], "https://" HUB, arena, &image, NULL), 0);
        assert_string_equal(image.registry, rows[i][1]);
        assert_string_equal(image.repository, rows[i][2]);
    }
}

static void test_logins(void **state)
{
    (void)state;
    // The configuration, the registry, and the login that it gets.
    static const char *const rows[][3] = {
        {"{\"auths\":{\"https://index.docker.io/v1/\":{\"auth\":\"a\"}}}", HUB, "a"},
        {"{\"auths\":{\"docker.io\":{\"auth\":\"a\"}}}", HUB, "a"},
        {"{\"auths\":{\"corp-docker.io\":{\"auth\":\"a\"}}}", HUB, "none"},
        {"{\"auths\":{\"corp-docker.io\":{\"auth\":\"a\"}}}", "corp-docker.io", "a"},
        {"{\"auths\":{\"corp-docker.io\":{\"auth\":\"a\"}}}", "registry.mydocker.io", "none"},
        {"{\"auths\":{\"docker.io\":{\"auth\":\"a\"}}}", "corp-docker.io", "none"},
        {"{\"auths\":{\"r.example\":{\"auth\":\"a\"}}}", "r.example:5000", "none"},
        {"{\"auths\":{\"r.example\":{},\"auth\":{\"auth\":\"a\"}}}", "r.example", "none"},
        {"{\"r.example\":{\"email\":\"e\",\"auth\":\"a\"}}", "r.example", "a"},
        {"{\"auths\":[{\"auth\":\"a\"}]}", "r.example", "none"},
    };
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *login;
        assert_int_equal(registry_find_login(rows[i][0], rows[i][1], arena, &login, NULL), 0);
        assert_string_equal(login != NULL ? login : "none", rows[i][2]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_names), cmocka_unit_test(test_logins)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
