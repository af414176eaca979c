// SPDX-License-Identifier: Apache-2.0
//
// Which registry an image's name means, which login goes to it, what its challenges say, and which
// platform fits. Nothing is contacted.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "container/image/challenge.h"
#include "container/image/login.h"
#include "container/image/platform.h"

#define HUB "registry-1.docker.io"

static const char *shown(const char *text)
{
    return text != NULL ? text : "none";
}

static struct login find(const char *config, const char *registry, struct arena *arena)
{
    const struct image_reference image = {.registry = registry, .repository = "team/app"};
    struct login login;
    assert_int_equal(login_find(config, &image, arena, &login, NULL), 0);
    return login;
}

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

static bool is_plain(const char *name, const char *registry)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct image_reference image;
    assert_int_equal(image_reference_parse(name, registry, arena, &image, NULL), 0);
    return image.is_plain;
}

static void test_a_name_may_repeat_a_registry_without_tls(void **state)
{
    (void)state;
    assert_true(is_plain("lab:5000/app", "http://lab:5000"));
    assert_true(is_plain("lab:5000/app", "http://lab:5000/"));
    assert_false(is_plain("lab:5000/app", "https://lab:5000"));
    assert_false(is_plain("lab:500/app", "http://lab:5000"));
    assert_false(is_plain("lab.test/app", "http://lab.test")); // That name means port 443.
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
        {"{\"auths\":{\"R.Example\":{\"username\":\"u\",\"password\":\"p\"}}}", "r.example",
         "dTpw"},
        {"{\"auths\":{\"r.example\":{\"auth\":\"\"}}}", "r.example", "none"},
        {"{\"auths\":{\"r.example/team\":{\"auth\":\"a\"},\"r.example\":{\"auth\":\"b\"}}}",
         "r.example", "a"},
        {"{\"auths\":{\"r.example\":{\"auth\":\"a\"},\"r.example/te\":{\"auth\":\"b\"}}}",
         "r.example", "a"},
        {"{\"auths\":{\"docker.io/v1/\":{\"auth\":\"a\"},\"docker.io/v1/"
         "access-token\":{\"auth\":\"b\"}}}",
         HUB, "a"},
    };
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        assert_string_equal(shown(find(rows[i][0], rows[i][1], arena).basic), rows[i][2]);
}

static void test_helpers(void **state)
{
    (void)state;
    // The configuration, the registry, the helper, and the name that it is asked for.
    static const char *const rows[][4] = {
        {"{\"credsStore\":\"a\"}", "r.example", "a", "r.example"},
        {"{\"credsStore\":\"a\"}", HUB, "a", "https://index.docker.io/v1/"},
        {"{\"credsStore\":\"a\",\"auths\":{\"https://r.example\":{}}}", "r.example", "a",
         "https://r.example"},
        {"{\"credsStore\":\"a\",\"credHelpers\":{\"r.example\":\"b\"}}", "r.example", "b",
         "r.example"},
        {"{\"credsStore\":\"a\",\"credHelpers\":{\"r.example\":\"\"}}", "r.example", "none",
         "r.example"},
        {"{\"credHelpers\":{\"r.example\":\"b\"}}", "s.example", "none", "s.example"},
    };
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct login login = find(rows[i][0], rows[i][1], arena);
        assert_string_equal(shown(login.helper), rows[i][2]);
        assert_string_equal(login.server, rows[i][3]);
    }
}

static void test_challenges(void **state)
{
    (void)state;
    // The header; then whether it offers Basic, and the realm, service and scope of Bearer.
    static const char *const rows[][2] = {
        {"Bearer realm=\"r\",service=\"s\",scope=\"repository:x:pull,push\"",
         "0 r s repository:x:pull,push"},
        {"BEARER Service = s , REALM=https://r/t?a=b", "0 https://r/t?a=b s none"},
        {"Basic realm=\"b\", Bearer realm=\"r\"", "1 r none none"},
        {"Bearer realm=\"r\", basic realm=\"b\",service=\"b\"", "1 r none none"},
        {"Basic realm=\"a, \\\"Bearer realm=x\"", "1 none none none"},
        {"Negotiate YWJj==, Bearer scope=\"x\", Bearer realm=\"r\", Bearer realm=\"2\"",
         "0 r none none"},
        {"=,\"\\", "0 none none none"},
    };
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct challenges c = {0};
        challenges_read(rows[i][0], arena, &c);
        assert_string_equal(arena_printf(arena, "%d %s %s %s", c.has_basic, shown(c.realm),
                                         shown(c.service), shown(c.scope)),
                            rows[i][1]);
    }
}

static int rank(const char *architecture, const char *features, const char *variant)
{
    Meseta__ImagePlatform wanted = MESETA__IMAGE_PLATFORM__INIT;
    wanted.os = (char *)"linux";
    wanted.architecture = (char *)(uintptr_t)architecture;
    wanted.variant = (char *)(uintptr_t)variant;
    return platform_rank(&(struct platform){architecture, features}, &wanted);
}

static void test_variants(void **state)
{
    (void)state;
    static const char v2[] = "cx16 lahf_lm pni popcnt sse4_1 sse4_2 ssse3 avx";
    assert_true(rank("amd64", v2, "v2") > rank("amd64", v2, NULL));
    assert_int_equal(rank("amd64", v2, "v1"), rank("amd64", v2, NULL));
    assert_int_equal(rank("amd64", v2, "v3"), 0);
    assert_int_equal(rank("amd64", "avx512bw avx512cd avx512dq avx512f avx512vl", "v4"), 0);
    assert_int_equal(rank("arm64", "fp", "v8"), rank("arm64", "fp", NULL));
    assert_int_equal(rank("arm64", "fp", "v9"), 0);
    assert_int_equal(rank("arm", "vfp", "v7"), 0);
    assert_true(rank("arm", "vfp vfpv3", "v7") > rank("arm", "vfp vfpv3", "v6"));
    assert_in_range(rank("ppc64le", "", "power9"), PLATFORM_UNNAMED + 1,
                    rank("ppc64le", "", NULL) - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_a_name_may_repeat_a_registry_without_tls),
        cmocka_unit_test(test_logins),
        cmocka_unit_test(test_helpers),
        cmocka_unit_test(test_challenges),
        cmocka_unit_test(test_variants),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
