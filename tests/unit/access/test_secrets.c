// SPDX-License-Identifier: Apache-2.0
//
// The names and limits of stored secrets.

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "access/internal.h"
#include "access/secrets.h"
#include "base/mem.h"
#include "model/stored_secret.h"

static struct access *found(void)
{
    struct access *a = access_new();
    const Meseta__Access__Cluster cluster = MESETA__ACCESS__CLUSTER__INIT;
    access_put(a, ACCESS_CLUSTER, "", &cluster.base);
    return a;
}

static int put(struct access *a, const char *owner, const char *name, size_t size)
{
    static uint8_t zeros[STORED_SECRET_SIZE_MAX + 1];
    Meseta__Access__Secret secret = MESETA__ACCESS__SECRET__INIT;
    secret.owner = secret.updated_by = (char *)owner;
    secret.name = (char *)name;
    secret.value = (ProtobufCBinaryData){size, zeros};
    return access_put_secret(a, &secret, NULL);
}

static int fill(struct access *a, const char *owner, size_t size)
{
    for (int count = 0;; count++) {
        AUTO_FREE char *name = mem_printf("s%d", count);
        if (put(a, owner, name, size) < 0)
            return count;
    }
}

static void a_full_owner_can_replace_and_remove(void **state)
{
    (void)state;
    struct access *a = found();
    assert_int_equal(put(a, "ann", "s0", STORED_SECRET_SIZE_MAX + 1), -EINVAL);
    assert_int_equal(fill(a, "ann", STORED_SECRET_SIZE_MAX), 32);
    assert_int_equal(fill(a, "bob", 0), 999);
    assert_int_equal(put(a, "bob", "s0", 0), 1);
    assert_int_equal(put(a, "bob", "s0", 7), 0);
    assert_int_equal(put(a, "bob", "more", 0), -EPERM);
    assert_int_equal(access_remove_secret(a, "bob", "s0", NULL), 0);
    assert_int_equal(access_remove_secret(a, "bob", "s0", NULL), -ENOENT);
    assert_int_equal(put(a, "bob", "more", 0), 0);
    assert_int_equal(access_find_secret(a, "ann", "s0")->value.len, STORED_SECRET_SIZE_MAX);
    access_free(a);
}

static void full_owners_leave_room_for_others(void **state)
{
    (void)state;
    struct access *a = found();
    for (char owner[] = "a"; owner[0] <= 'j'; owner[0]++)
        assert_true(fill(a, owner, STORED_SECRET_SIZE_MAX) > 0);
    assert_int_equal(put(a, "ann", "key", STORED_SECRET_SIZE_MAX), 0);
    assert_int_equal(put(a, "a", "more", 1), -EPERM);
    assert_int_equal(put(a, "a", "s0", 7), 0); // although its share has shrunk
    access_free(a);
}

static void bad_names_are_refused(void **state)
{
    (void)state;
    static const char *const names[] = {"",
                                        "..",
                                        "-x",
                                        "a/b",
                                        "a b",
                                        "a\n",
                                        "registry:",
                                        "registry:ghcr",
                                        "registry:GHCR.io",
                                        "registry:ghcr.io/a",
                                        "registry:index.docker.io"};
    struct access *a = found();
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        assert_int_equal(put(a, "ann", names[i], 1), -EINVAL);
    assert_int_equal(put(a, "ann/a", "b", 1), -EINVAL);
    assert_int_equal(put(a, "", "b", 1), -EINVAL);
    access_free(a);
}

static void an_image_gets_only_its_registrys_login(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"postgres:17.1", "registry:docker.io"},
        {"ann/web", "registry:docker.io"},
        {"index.docker.io/ann/web", "registry:docker.io"},
        {"GHCR.io/ann/web:1", "registry:ghcr.io"},
        {"localhost/web", "registry:localhost"},
        {"store:5000/web", "registry:store:5000"},
    };
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        assert_string_equal(stored_login_name(arena, rows[i][0]), rows[i][1]);
        assert_true(stored_login_is_name(rows[i][1]));
        assert_false(stored_secret_is_name(rows[i][1])); // So no task can name it.
    }
}

static void set_at(struct access *a, const char *name, int64_t time)
{
    Meseta__Access__Secret secret = MESETA__ACCESS__SECRET__INIT;
    secret.owner = secret.updated_by = (char *)"ann";
    secret.name = (char *)name;
    secret.updated = time;
    assert_int_equal(access_put_secret(a, &secret, NULL), 0);
}

static void a_restore_keeps_no_value_that_was_removed_and_set_again(void **state)
{
    (void)state;
    struct access *lost = found(), *restored = found();
    const char *const names[] = {"old", "new"};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        set_at(lost, names[i], 1);
        assert_int_equal(access_remove_secret(lost, "ann", names[i], NULL), 0);
        set_at(lost, names[i], 2);
        set_at(restored, names[i], 1 + (int64_t)i);
    }
    Meseta__Roster__Roster roster = MESETA__ROSTER__ROSTER__INIT;
    roster.version = 1;
    roster.changes = access_cluster(lost)->changes;
    roster.n_changes = access_cluster(lost)->n_changes;
    access_repeat_removals(restored, &roster, 3, NULL, NULL);
    assert_null(access_get(restored, ACCESS_SECRETS, "ann/old"));
    assert_non_null(access_get(restored, ACCESS_SECRETS, "ann/new"));
    access_free(lost);
    access_free(restored);
}

static void deleted_secrets_push_no_other_change_out_of_the_roster(void **state)
{
    (void)state;
    struct access *a = found();
    access_note_secret(a, "ann", "leaked", true);
    access_note_group(a, "staff", "none");
    for (int i = 0; i < 600; i++) {
        AUTO_FREE char *name = mem_printf("s%d", i);
        access_note_secret(a, "bob", name, true);
    }
    const Meseta__Access__Cluster *cluster = access_cluster(a);
    assert_int_equal(cluster->n_changes, 500);
    assert_string_equal(cluster->changes[0]->name, "ann");
    assert_string_equal(cluster->changes[1]->name, "staff");
    access_free(a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_owner_can_replace_and_remove),
        cmocka_unit_test(full_owners_leave_room_for_others),
        cmocka_unit_test(bad_names_are_refused),
        cmocka_unit_test(a_restore_keeps_no_value_that_was_removed_and_set_again),
        cmocka_unit_test(deleted_secrets_push_no_other_change_out_of_the_roster),
        cmocka_unit_test(an_image_gets_only_its_registrys_login),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
