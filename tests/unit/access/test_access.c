// SPDX-License-Identifier: Apache-2.0
//
// Who belongs to a secure cluster. After each call the core is built again from what it has stored,
// and a refused call must have stored nothing.

#include "cluster.h"

static void test_a_token_admits_its_kind_while_it_lasts(void **state)
{
    (void)state;
    REFUSED(join("wrong", "a2", "2", "a2", 0), "does not know the token");
    REFUSED(join("agents", "m2", "2", "m2", 5050), "admits only an agent");
    REFUSED(log_in("masters", "key"), "admits only a master");
    OK(add_token("once", "{'kind':'agent','uses':1}"));
    OK(join("once", "a2", "2", "a2", 0));
    assert_false(has_new_roster);
    OK(join("once", "a2", "2", "a2", 0));
    REFUSED(join("once", "a3", "3", "a3", 0), "used up");
    OK(add_token("0123456789abcdef", "{'kind':'agent'}"));
    REFUSED(access_withdraw_token(a, "0", &err), "No token");
    OK(access_withdraw_token(a, "0123456789ab", &err));
    REFUSED(join("0123456789abcdef", "a3", "3", "a3", 0), "withdrawn");
    tidy_at(START + DAY);
    REFUSED(join("agents", "a3", "3", "a3", 0), "has expired");
    tidy_at(START + 9 * DAY);
    assert_int_equal(access_table(a, ACCESS_TOKENS)->count, 0);
    REFUSED(add_token("x", "{'kind':'agent','uses':0}"), "at least one");
    REFUSED(add_token("x", "{'kind':'agent','ttl_seconds':0}"), "must last");
}

static void test_names_hosts_and_keys_belong_to_one_machine(void **state)
{
    (void)state;
    assert_string_equal(granted, "agent a1 a1.example 172.17.0.1 ::1");
    REFUSED(join("agents", "a1", "new", "elsewhere", 0), "mesos node remove a1");
    REFUSED(join("agents", "a2", "2", "M1", 0), "mesos node remove m1");
    REFUSED(join("agents", "a2", "a1", "a2", 0), "a new key");
    REFUSED(join("agents", "a:2", "2", "a2", 0), "cannot be the name");
    REFUSED(join("agents", "a2", "2", "*.example", 0), "neither a host name");
    OK(join("agents", "a2", "2", "a2", 0));
    assert_string_equal(granted, "agent a2 a2 ::1");
    OK(renew("agent-2", "m1"));
    assert_string_equal(granted, "agent a2 a2 ::1");
    OK(renew("agent-2", "moved"));
    assert_string_equal(granted, "agent a2 moved");
    OK(join("agents", "a3", "3", "a2", 0));
    OK(join("masters", "m2", "m2", "127.0.0.1", 1));
    REFUSED(join("masters", "m3", "m3", "127.0.0.1", 1), "mesos node remove m2");
    OK(join("masters", "m3", "m3", "127.0.0.1", 2));
    OK(join("masters", "m3", "m3", "127.0.0.1", 2));
    REFUSED(join("masters", "m3", "m3", "127.0.0.1", 3), "with its master at 127.0.0.1:2");
    assert_string_equal(roster_find_master(roster, "master-m3")->address, "127.0.0.1:2");
}

static void test_only_a_masters_key_changes_its_hosts(void **state)
{
    (void)state;
    OK(renew("agent-1", "other"));
    assert_string_equal(granted, "agent m1 m1");
    OK(renew("master-1", "m1"));
    assert_false(has_new_roster);
    uint64_t version = roster_message(roster)->version;
    OK(renew("master-1", "other"));
    assert_string_equal(granted, "master m1 other");
    assert_true(roster_message(roster)->version > version);
}

static void expect_master(const char *key, const char *seat, const char *address)
{
    const Meseta__Roster__Roster__Master *master = roster_find_master(roster, key);
    const struct roster_address present = roster_master_address(master);
    assert_string_equal(master->address, seat);
    assert_string_equal(present.text, address);
}

static void test_a_master_keeps_its_seat_when_it_moves(void **state)
{
    (void)state;
    OK(join("masters", "m2", "m2", "m2", 5050));
    REFUSED(renew("master-1", "fd00::1"), "IPv4");
    REFUSED(access_move_master(a, "agent-1", "m2", &err), "No master");
    OK(renew("master-1", "m2"));
    assert_int_equal(access_move_master(a, "master-m2", "M1", &err), 1);
    OK(0);
    OK(access_move_master(a, "master-m2", "m1", &err));
    expect_master("master-1", "m1:5050", "m2:5050");
    expect_master("master-m2", "m2:5050", "m1:5050");
    REFUSED(join("agents", "a2", "2", "m2", 0), "mesos node remove m1");

    OK(renew("master-1", "a1.example"));
    OK(renew("agent-a1", NULL));
    assert_string_equal(granted, "agent a1 172.17.0.1 ::1");
    OK(renew("agent-a1", "a1.new"));
    OK(renew("master-1", "a1.new"));
    OK(renew("agent-a1", "a1.new"));
    assert_string_equal(granted, "agent a1");
    REFUSED(join("agents", "a2", "2", "a1.new", 0), "mesos node remove m1");
    OK(join("masters", "m3", "m3", "m2", 5050));
    OK(join("masters", "m3", "m3", "m2", 5050));
    expect_master("master-m3", "seat-master-m3:5050", "m2:5050");
}

static void test_a_removed_key_stays_revoked_while_its_certificates_last(void **state)
{
    (void)state;
    OK(access_change_settings(
        a, parse(&meseta__access__settings__descriptor, "{'lifetime_seconds':60}"), &err));
    OK(renew("agent-a1", NULL));
    OK(access_remove_machine(a, "a1", NULL, now, &err));
    REFUSED(renew("agent-a1", NULL), "was removed");
    REFUSED(join("agents", "a1", "a1", "a1.example", 0), "a new key");
    OK(join("agents", "a1", "new", "a1.example", 0));
    tidy_at(START + DAY);
    assert_true(roster_is_revoked(roster, "agent-a1"));
    tidy_at(START + 2 * DAY);
    assert_false(roster_is_revoked(roster, "agent-a1"));
    now += 300LL * DAY;
    OK(renew("agent-new", NULL));
}

static void test_an_old_authority_stays_while_it_is_needed(void **state)
{
    (void)state;
    OK(access_replace_authority(a, authority("second", false), false, now, &err));
    assert_string_equal(roster_message(roster)->authorities[0], "second");
    assert_null(access_cluster(a)->authorities[1]->key);
    REFUSED(join("agents", "a2", "2", "a2", 0), "older than the cluster's CA");
    OK(renew("master-1", NULL));
    OK(renew("agent-1", NULL));
    assert_int_equal(tidy_at(START + 1000), 2);
    OK(renew("agent-a1", NULL));
    assert_int_equal(tidy_at(START + 1001), 2);
    assert_int_equal(tidy_at(START + 1100), 1);
    OK(access_replace_authority(a, authority("third", false), false, now, &err));
    assert_int_equal(tidy_at(START + DAY + 999), 2);
    assert_int_equal(tidy_at(START + DAY + 1001), 1);
    assert_int_equal(roster_message(roster)->era, 0);
    OK(access_replace_authority(a, authority("fourth", false), true, now, &err));
    assert_int_equal(roster_message(roster)->era, now);
    assert_int_equal(roster_message(roster)->n_authorities, 1);
    assert_false(access_wants_authority(a, now + 2000LL * DAY));
    assert_true(access_wants_authority(a, now + 3000LL * DAY));
}

static void test_later_renewals_keep_no_old_authority(void **state)
{
    (void)state;
    OK(access_replace_authority(a, authority("second", false), false, now, &err));
    for (now = START + 1; now <= START + 401; now += 200) {
        OK(renew("master-1", NULL));
        OK(renew("agent-1", NULL));
        OK(renew("agent-a1", NULL));
    }
    assert_int_equal(tidy_at(START + 402), 1);
}

static void test_a_removed_master_takes_the_authority_with_it(void **state)
{
    (void)state;
    REFUSED(access_remove_machine(a, "m1", authority("second", false), now, &err), "last master");
    OK(join("masters", "m2", "2", "m2", 5050));
    OK(access_remove_machine(a, "m1", authority("second", false), now, &err));
    assert_null(roster_find_master(roster, "master-1"));
    assert_true(roster_is_revoked(roster, "master-1") && roster_is_revoked(roster, "agent-1"));
    assert_int_equal(roster_message(roster)->n_authorities, 1);
    assert_string_equal(roster_message(roster)->authorities[0], "second");

    OK(access_replace_authority(a, authority("site", true), false, now, &err));
    assert_false(access_wants_authority(a, now + 3600LL * DAY));
    OK(add_token("later", "{'kind':'master'}"));
    OK(join("later", "m3", "3", "m3", 5050));
    OK(access_remove_machine(a, "m2", authority("unused", false), now, &err));
    assert_true(access_signer(a)->is_of_site && access_signer(a)->is_exposed);
    REFUSED(add_token("x", "{'kind':'agent'}"), "could pose as a master");
    REFUSED(join("later", "m4", "4", "m4", 5050), "older than the removal");
    assert_int_equal(roster_message(roster)->era, now);
    REFUSED(access_replace_authority(a, authority("site", true), false, now, &err), "a new key");
    OK(access_replace_authority(a, authority("new site", true), false, now, &err));
    assert_int_equal(roster_message(roster)->era, now + 1);
    assert_int_equal(roster_message(roster)->n_authorities, 1);
}

static void test_who_vouches_for_whom(void **state)
{
    (void)state;
    REFUSED(pass("master:m1", "ann"), "mesos user add ann");
    OK(put_account("{'name':'ann'}"));
    OK(pass("master:m1", "ann"));
    assert_string_equal(granted, "person ann by master-1");
    REFUSED(pass("agent:a1", "ann"), "mesos machine vouch a1");
    REFUSED(pass("master:a1", "ann"), "that of agent:a1");
    REFUSED(pass("agent:m1", "ann"), "that of agent:a1");
    REFUSED(pass("ann", "ann"), "Only a machine");
    OK(access_set_vouching(a, "a1", true, now, &err));
    REFUSED(pass_for((struct access_pass_wish){"agent:a1", "forged", "ann", NULL, false}),
            "does not list");
    REFUSED(pass_for((struct access_pass_wish){"agent:a1", "agent-a1", "ann", "agent-a1", false}),
            "a new key");
    OK(access_set_vouching(a, "a1", false, now, &err));
    assert_true(roster_refuses_voucher(roster, "agent-a1"));
    assert_false(roster_is_revoked(roster, "agent-a1"));
    OK(renew("agent-a1", NULL));
    OK(access_set_vouching(a, "a1", true, now, &err));
    assert_false(roster_refuses_voucher(roster, "agent-a1"));
    OK(put_account("{'name':'ann','role':'admin'}"));
    OK(put_account("{'name':'ann'}"));
    REFUSED(pass("agent:a1", "ann"), "is an admin");
    OK(pass_for((struct access_pass_wish){"master:m1", "master-1", "ann", "fresh", true}));
    assert_string_equal(granted, "person ann:member by agent-1");
    OK(put_account("{'name':'ci','is_login':true,'user':'builder'}"));
    REFUSED(pass("master:m1", "ci"), "service account");
    REFUSED(put_account("{'name':'ci'}"), "service account");
    REFUSED(put_account("{'name':'root'}"), "root cannot");
    REFUSED(put_account("{'name':'ci','is_login':true,'user':'root'}"), "Only an admin");
    REFUSED(put_account("{'name':'bob','user':'ann'}"), "as herself");
    REFUSED(put_account("{'name':'master:m1'}"), "cannot be the name");
    REFUSED(put_account("{'name':'bob','role':'none'}"), "no role");
}

static void test_a_demoted_admin_loses_her_tokens(void **state)
{
    (void)state;
    OK(put_account("{'name':'ops','role':'admin'}")); // She has made all tokens.
    OK(put_account("{'name':'ada','role':'admin'}"));
    OK(put_account("{'name':'ada','role':'member'}"));
    OK(put_account("{'name':'ops','role':'admin'}"));
    OK(join("agents", "a2", "2", "a2", 0));
    OK(put_account("{'name':'ops','role':'member'}"));
    REFUSED(join("agents", "a3", "3", "a3", 0), "withdrawn");
    REFUSED(join("masters", "m2", "4", "m2", 5050), "withdrawn");
}

static void test_a_removed_person_keeps_nothing(void **state)
{
    (void)state;
    REFUSED(add_token("one", "{'kind':'person','user':'ops'}"), "mesos user add ops");
    OK(put_account("{'name':'ops','role':'admin'}"));
    OK(add_token("one", "{'kind':'person','user':'ops'}"));
    OK(add_token("two", "{'kind':'person','user':'ops'}"));
    OK(log_in("one", "0123456789abcdef"));
    OK(log_in("one", "0123456789abcdef"));
    REFUSED(log_in("one", "second"), "mesos user token ops");
    OK(log_in("two", "second"));
    OK(access_remove_laptop(a, "ops", "0123456789ab", now, &err));
    REFUSED(renew("0123456789abcdef", NULL), "was removed");
    OK(renew("second", "ignored"));
    assert_string_equal(granted, "person ops by second");
    OK(access_remove_account(a, "ops", false, now, &err));
    assert_int_equal(roster_find_standing(roster, "ops").rank, RANK_NONE);
    assert_true(roster_is_revoked(roster, "second"));
    REFUSED(join("masters", "m2", "2", "m2", 5050), "withdrawn");
    OK(put_account("{'name':'ops'}"));
    assert_int_equal(roster_find_standing(roster, "ops").rank, RANK_MEMBER);
    REFUSED(renew("second", NULL), "was removed");
}

static int enroll(const char *user, const char *first, const char *second)
{
    int r = access_enroll(a, user, (const char *[]){first, second}, second != NULL ? 2 : 1, &err);
    return r < 0 ? r : 0;
}

static void test_accounts_follow_their_groups(void **state)
{
    (void)state;
    REFUSED(access_put_group(a, "a:b", NULL, &err), "cannot be the name");
    REFUSED(access_put_group(a, "staff", "boss", &err), "is no role");
    OK(access_put_group(a, "domain users", NULL, &err));
    OK(access_put_group(a, "staff", "admin", &err));
    REFUSED(enroll("eve", "others", NULL), "none of its groups");
    OK(enroll("ann", "domain users", "staff"));
    OK(enroll("bob", "domain users", NULL));
    OK(enroll("cem", "domain users", NULL));
    OK(enroll("dan", "domain users", NULL));
    assert_int_equal(roster_find_standing(roster, "ann").rank, RANK_ADMIN);
    REFUSED(add_token("one", "{'kind':'person','user':'bob'}"), "only through a group");
    OK(access_remove_group(a, "staff", &err));
    assert_int_equal(roster_find_standing(roster, "ann").rank, RANK_MEMBER);
    OK(put_account("{'name':'cem'}"));
    OK(access_remove_account(a, "dan", false, now, &err));
    OK(access_remove_group(a, "domain users", &err));
    assert_int_equal(roster_find_standing(roster, "bob").rank, RANK_NONE);
    assert_int_equal(roster_find_standing(roster, "cem").rank, RANK_MEMBER);
    OK(access_put_group(a, "domain users", "viewer", &err));
    assert_int_equal(roster_find_standing(roster, "bob").rank, RANK_NONE);
    OK(enroll("bob", "domain users", NULL));
    OK(enroll("dan", "domain users", NULL));
    assert_int_equal(roster_find_standing(roster, "bob").rank, RANK_VIEWER);
    assert_int_equal(roster_find_standing(roster, "dan").rank, RANK_NONE);
}

static void test_a_groups_role_is_not_kept(void **state)
{
    (void)state;
    OK(access_put_group(a, "ops", "admin", &err));
    OK(enroll("ann", "ops", NULL));
    REFUSED(enroll("ann", "others", NULL), "none of its groups");
    OK(put_account("{'name':'ann'}"));
    assert_int_equal(roster_find_standing(roster, "ann").rank, RANK_MEMBER);
}

// Returns her rank after a review that finds her in that group, or with NULL in none.
static enum rank review(const char *user, const char *group, int minutes)
{
    access_review(a, user, &group, group != NULL, START + minutes * 60);
    OK(0);
    return roster_find_standing(roster, user).rank;
}

static void test_a_user_who_has_left_loses_her_role_without_a_login(void **state)
{
    (void)state;
    OK(access_put_group(a, "admins", "admin", &err));
    OK(enroll("ops", "admins", NULL));
    OK(add_token("hers", "{'kind':'master'}"));
    assert_int_equal(review("ops", "admins", 0), RANK_ADMIN);
    assert_int_equal(change_count, 0);
    assert_int_equal(review("ops", NULL, 5), RANK_MEMBER);
    REFUSED(join("hers", "m2", "2", "m2", 5050), "withdrawn");
    OK(access_put_group(a, "others", NULL, &err));
    assert_int_equal(roster_find_standing(roster, "ops").rank, RANK_MEMBER);
    assert_int_equal(review("ops", NULL, 50), RANK_MEMBER);
    assert_int_equal(change_count, 0);
    assert_int_equal(review("ops", NULL, 55), RANK_NONE);
    // The directory was only away.
    assert_int_equal(review("ops", "admins", 60), RANK_ADMIN);
    assert_int_equal(review("ops", NULL, 65), RANK_MEMBER);
    assert_int_equal(review("ops", NULL, 120), RANK_NONE);
    OK(access_remove_account(a, "ops", false, now, &err));
    assert_int_equal(review("ops", "admins", 125), RANK_NONE);
}

static void test_no_user_is_named_like_the_role_of_the_apps(void **state)
{
    (void)state;
    Meseta__Settings__Setting role = MESETA__SETTINGS__SETTING__INIT, *all[] = {&role};
    role.daemon = (char *)"marathon";
    role.name = (char *)"mesos_role";
    role.value = (char *)"services";
    Meseta__Settings__Stored settings = MESETA__SETTINGS__STORED__INIT;
    settings.settings = all;
    settings.n_settings = 1;
    access_put_settings(a, &settings);
    OK(access_put_group(a, "staff", NULL, &err));
    REFUSED(put_account("{'name':'services'}"), "the role of the apps");
    REFUSED(enroll("services", "staff", NULL), "the role of the apps");
}

static void test_a_user_of_an_earlier_release_is_no_group(void **state)
{
    (void)state;
    OK(put_account("{'name':'@students'}"));
    assert_false(access_needs_groups(
        a, &(struct access_pass_wish){"master:m1", "master-1", "ann", NULL, false}));
    REFUSED(access_put_group(a, "students", NULL, &err), "mesos user remove @students");
}

static void test_advice_quotes_the_name_of_a_domains_user(void **state)
{
    (void)state;
    const char *wish = "{'kind':'person','user':'CORP\\\\bob'}";
    REFUSED(add_token("one", wish), "`mesos user add 'CORP\\bob'`");
    OK(access_put_group(a, "staff", NULL, &err));
    REFUSED(enroll("CORP\\bob", "others", NULL), "`mesos user add 'CORP\\bob'`");
    OK(enroll("CORP\\bob", "staff", NULL));
    REFUSED(add_token("one", wish), "`mesos user add 'CORP\\bob'`");
    REFUSED(enroll("ann", "others", NULL), "`mesos user add ann`");
}

static void test_a_removed_master_can_learn_it_years_later(void **state)
{
    (void)state;
    OK(join("masters", "m2", "2", "m2", 5050));
    OK(access_remove_machine(a, "m1", authority("second", false), now, &err));
    tidy_at(START + 1000LL * DAY);
    assert_true(roster_is_revoked(roster, "master-1"));
}

static void test_a_forgotten_master_is_removed_by_its_key(void **state)
{
    (void)state;
    const char *key = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
    const Meseta__Access__Authority *second = authority("second", false);
    REFUSED(access_remove_forgotten_master(a, "master-1", second, now, &err), "remove m1");
    REFUSED(access_remove_forgotten_master(a, key + 1, second, now, &err), "64 hexadecimal");
    OK(access_remove_forgotten_master(a, key, authority("second", false), now, &err));
    assert_int_equal(access_remove_forgotten_master(a, key, authority("third", false), now, &err),
                     1);
    assert_int_equal(tidy_at(START + 1000LL * DAY), 1);
    assert_true(roster_is_revoked(roster, key));
    assert_string_equal(roster_message(roster)->authorities[0], "second");
}

static int change_settings(const char *text)
{
    return access_change_settings(a, parse(&meseta__access__settings__descriptor, text), &err);
}

static void test_the_lock_needs_the_pause(void **state)
{
    (void)state;
    Meseta__Access__Cluster cluster = *access_cluster(a);
    cluster.has_is_locking = cluster.is_locking = true;
    access_put(a, ACCESS_CLUSTER, "", &cluster.base);
    OK(change_settings("{'is_closing':true}"));
    OK(change_settings("{}")); // a colleague's check
    REFUSED(change_settings("{'is_locking':false}"), "pause");
    OK(change_settings("{'is_closing':true}"));
    OK(change_settings("{'is_locking':false}"));
    assert_false(roster_message(roster)->is_locking);
    OK(change_settings("{'is_locking':false}"));
}

static int invite_to(const char *url, const char *code, const char *fields)
{
    const Meseta__Access__Session *made;
    const char *wish = arena_printf(arena, "{'url':'%s',%s}", url, fields);
    return access_invite(a, parse(&meseta__access__new_invitation__descriptor, wish), code, "ops",
                         now, &made, &err);
}

static int invite(const char *code, const char *fields)
{
    return invite_to("https://Dash.example:443/", code, fields);
}

static int redeem(const char *code, const char *cookie)
{
    const Meseta__Access__Session *session;
    return access_redeem(a, (struct access_proof){code, "dash.example"}, cookie, now, &session,
                         &err);
}

static bool is_signed_in(const char *cookie)
{
    return access_find_session(a, (struct access_proof){cookie, "dash.example"}, now) != NULL;
}

static void test_an_invitation_becomes_one_session_that_expires(void **state)
{
    (void)state;
    OK(invite("replaced", "'name':'carla'"));
    OK(invite("code", "'name':'carla'"));
    assert_false(is_signed_in("code"));
    REFUSED(redeem("replaced", "cookie"), "was used");
    OK(redeem("code", "cookie"));
    assert_false(has_new_roster);
    REFUSED(redeem("code", "second"), "was used");
    REFUSED(redeem("cookie", "second"), "was used");
    OK(invite_to("https://dash.example:8443", "elsewhere", "'name':'carla'"));
    REFUSED(redeem("elsewhere", "second"), "is wrong");
    OK(invite("late", "'name':'carla'"));
    now = START + 7 * DAY;
    REFUSED(redeem("late", "second"), "has expired");
    tidy_at(START + 30 * DAY - 1);
    assert_true(is_signed_in("cookie"));
    now++;
    assert_false(is_signed_in("cookie"));
    tidy_at(now);
    assert_int_equal(access_table(a, ACCESS_SESSIONS)->count, 0);
}

static void test_a_guest_is_not_the_unix_user_of_her_name(void **state)
{
    (void)state;
    OK(put_account("{'name':'ann'}"));
    OK(invite("one", "'name':'ann'"));
    OK(pass("master:m1", "ann"));
    OK(invite("two", "'name':'carla','role':'viewer'"));
    OK(put_account("{'name':'carla','role':'member'}"));
    assert_false(standing_acts_for(roster_find_standing(roster, "carla"), "carla"));
    REFUSED(pass("master:m1", "carla"), "without a Unix account");
}

static void test_a_bad_invitation_makes_no_account(void **state)
{
    (void)state;
    static const char *const urls[] = {"http://a.example",    "https://",
                                       "https://10.0.0.1",    "https://[::1]",
                                       "https://a.localhost", "https://a.example/b",
                                       "https://a.example:0", "https://a.example:65536"};
    for (size_t i = 0; i < ARRAY_COUNT(urls); i++)
        REFUSED(invite_to(urls[i], "code", "'name':'carla'"), "a DNS name");
    REFUSED(invite("code", "'name':'carla','session_seconds':0"), "366 days");
    REFUSED(invite("code", "'name':'carla','role':'boss'"), "is no role");
    REFUSED(invite("code", "'name':'@staff'"), "not for a group");
    REFUSED(invite("code", "'name':'root'"), "root cannot");
    OK(put_account("{'name':'ci','is_login':true}"));
    REFUSED(invite("code", "'name':'ci'"), "service account");
}

static void test_sessions_end_with_what_they_rely_on(void **state)
{
    (void)state;
    OK(put_account("{'name':'ops','role':'admin'}"));
    OK(invite("code", "'name':'carla'"));
    OK(redeem("code", "before-removal"));
    OK(access_remove_account(a, "carla", false, now, &err));
    REFUSED(invite("code", "'name':'carla'"), "--reuse");
    OK(invite("code", "'name':'carla','reuse':true"));
    assert_false(is_signed_in("before-removal"));
    OK(redeem("code", "cookie"));
    OK(invite("kept-by-ops", "'name':'carla'"));
    OK(put_account("{'name':'ops','role':'member'}"));
    REFUSED(redeem("kept-by-ops", "second"), "is wrong");
    OK(invite_to("https://dash.ex:8443", "elsewhere", "'name':'carla'"));
    assert_int_equal(access_end_sessions_at(a, "Dash.ex"), 1);
    OK(access_replace_authority(a, authority("second", false), false, now, &err));
    assert_true(is_signed_in("cookie"));
    OK(access_replace_authority(a, authority("third", false), true, now, &err));
    assert_false(is_signed_in("cookie"));
}

// A user who leaves her Unix group keeps her projects, since she may return.
static void test_a_guest_or_login_inherits_no_projects_with_its_name(void **state)
{
    (void)state;
    OK(put_account("{'name':'ann'}"));
    OK(put_account("{'name':'bob'}"));
    const char *shop = "{'name':'shop','create':true,'add':['ann','bob']}";
    OK(access_change_project(a, parse(&meseta__access__project_change__descriptor, shop), &err));
    access_close_account(a, "ann");
    access_close_account(a, "bob");
    OK(invite("code", "'name':'ann','reuse':true"));
    OK(put_account("{'name':'bob','is_login':true,'user':'www'}"));
    assert_int_equal(roster_find_project(roster, "project:shop")->n_accounts, 0);
}

static int change_project(const char *json)
{
    return access_change_project(a, parse(&meseta__access__project_change__descriptor, json), &err);
}

static void test_node_access_lasts_as_long_as_its_owner(void **state)
{
    (void)state;
    OK(put_account("{'name':'ann'}"));
    OK(invite("code", "'name':'carla'"));
    OK(change_project("{'name':'shop','create':true}"));
    OK(change_project("{'name':'wiki','create':true}"));
    OK(change_project("{'name':'shop','node_access':true}"));
    OK(change_project("{'name':'@carla','node_access':true}"));
    assert_int_equal(change_project("{'name':'@ann','node_access':true}"), -ENOENT);
    OK(change_project("{'name':'shop','add':['ann']}"));
    OK(put_account("{'name':'carla','role':'member'}"));
    assert_true(roster_allows_node_access(roster, "project:shop"));
    assert_false(roster_allows_node_access(roster, "project:wiki"));
    assert_true(roster_find_account(roster, "carla")->node_access);
    OK(access_delete_project(a, "shop", &err));
    access_close_account(a, "carla");
    OK(change_project("{'name':'shop','create':true,'reuse':true}"));
    OK(invite("other", "'name':'carla','reuse':true"));
    assert_false(roster_find_project(roster, "project:shop")->node_access);
    assert_false(roster_find_account(roster, "carla")->node_access);
}

static void put_login(const char *name, const char *role, const char *hash)
{
    Meseta__Access__NewAccount wish = MESETA__ACCESS__NEW_ACCOUNT__INIT;
    wish.name = (char *)name;
    wish.role = (char *)role;
    wish.has_is_login = wish.is_login = true;
    OK(access_put_account(a, &wish, hash, &err));
}

static const Meseta__Roster__Roster *copy_roster(void)
{
    return (const void *)wire_copy(arena, &roster_message(roster)->base);
}

// The present records count as the backup.
static void restore(const char *name)
{
    const struct access_newcomer self = {
        NULL, name, &name, 1, {arena_printf(arena, "master-%s", name), name}, 5050, 8080};
    OK(access_replace_masters(a, &self, copy_roster(), authority(name, false), now, &err));
}

// A node returns with a roster that the masters of `saved` have made after it.
static void return_with(const Meseta__Roster__Roster *saved, const char *lists)
{
    Meseta__Roster__Roster *lost = parse(
        &meseta__roster__roster__descriptor,
        arena_printf(arena, "{'version':%llu,%s}", (unsigned long long)saved->version + 1, lists));
    lost->masters = saved->masters;
    lost->n_masters = saved->n_masters;
    assert_true(access_take_lost_roster(a, lost));
    access_repeat_removals(a, lost, now, NULL, NULL);
    settle(0);
}

static void expect_account(const char *name, const char *role, const char *hash)
{
    const Meseta__Roster__Roster__Account *account = access_get(a, ACCESS_ACCOUNTS, name);
    assert_string_equal(account->role, role);
    assert_string_equal(account->secret_hash != NULL ? account->secret_hash : "", hash);
}

static void test_grants_since_a_restore_outlast_a_lost_roster(void **state)
{
    (void)state;
    put_login("ci", "admin", "old");
    OK(put_account("{'name':'carol'}"));
    OK(put_account("{'name':'dave'}"));
    OK(put_account("{'name':'eve'}"));
    OK(put_account("{'name':'fred'}"));
    OK(change_project("{'name':'shop','create':true,'add':['eve'],'node_access':false}"));
    const Meseta__Roster__Roster *saved = copy_roster();
    restore("m2");
    put_login("ci", NULL, "new");
    OK(put_account("{'name':'carol','role':'admin'}"));
    OK(put_account("{'name':'dave'}"));
    put_login("gina", NULL, "hers");
    OK(change_project("{'name':'shop','add':['carol'],'node_access':true}"));
    OK(access_set_vouching(a, "a1", true, now, &err));
    return_with(saved, "'accounts':[{'name':'ci','role':'member','secret_hash':'old'},"
                       "{'name':'carol','role':'member'},{'name':'dave','role':'none'},"
                       "{'name':'eve','role':'member'},{'name':'fred','role':'none'},"
                       "{'name':'gina','role':'none'}],"
                       "'projects':[{'name':'shop','node_access':false}],"
                       "'revoked':[{'key':'agent-a1','until':1,'only_as_voucher':true}]");
    expect_account("ci", "member", "new"); // nobody has given it its role again
    expect_account("carol", "admin", "");
    expect_account("dave", "member", "");
    expect_account("fred", "none", "");
    expect_account("gina", "member", "hers");
    const Meseta__Roster__Roster__Project *shop = roster_find_project(roster, "project:shop");
    assert_int_equal(shop->n_accounts, 1);
    assert_string_equal(shop->accounts[0], "carol");
    assert_true(shop->node_access);
    assert_true(((const Meseta__Access__Machine *)access_get(a, ACCESS_MACHINES, "a1"))->may_vouch);
}

static void test_a_grant_yields_to_a_later_removal(void **state)
{
    (void)state;
    restore("m2");
    OK(put_account("{'name':'carol','role':'admin'}"));
    OK(put_account("{'name':'dave'}"));
    Meseta__Roster__Roster later = *copy_roster();
    later.accounts = (Meseta__Roster__Roster__Account *[]){
        parse(&meseta__roster__roster__account__descriptor, "{'name':'dave','role':'none'}")};
    later.n_accounts = 1;
    access_repeat_removals(a, &later, now, NULL, NULL);
    settle(0);
    expect_account("dave", "none", "");
    const Meseta__Roster__Roster *saved = copy_roster();
    restore("m3");
    return_with(saved, "'accounts':[{'name':'carol','role':'none'}]");
    expect_account("carol", "none", "");
}

static void test_a_lost_roster_with_the_restored_version_counts(void **state)
{
    (void)state;
    OK(access_put_group(a, "staff", "admin", &err));
    const Meseta__Roster__Roster *saved = copy_roster();
    restore("m2");
    assert_int_equal(access_cluster(a)->version, saved->version + 1);
    return_with(saved, "'changes':[{'name':'staff','role':'none'}]");
    assert_null(access_get(a, ACCESS_GROUPS, "staff"));
}

static bool is_held(const char *name)
{
    return access_is_held(a, access_get(a, ACCESS_ACCOUNTS, name));
}

static void test_no_roster_ends_a_hold(void **state)
{
    (void)state;
    put_login("ci", NULL, "old");
    const Meseta__Roster__Roster *saved = copy_roster();
    restore("m2");
    assert_false(access_take_lost_roster(a, saved));
    assert_int_equal(access_repeat_removals(a, copy_roster(), now, NULL, NULL), 0);
    assert_true(is_held("ci"));
    expect_account("ci", "member", "old");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_token_admits_its_kind_while_it_lasts),
        TEST(test_names_hosts_and_keys_belong_to_one_machine),
        TEST(test_only_a_masters_key_changes_its_hosts),
        TEST(test_a_master_keeps_its_seat_when_it_moves),
        TEST(test_a_removed_key_stays_revoked_while_its_certificates_last),
        TEST(test_an_old_authority_stays_while_it_is_needed),
        TEST(test_later_renewals_keep_no_old_authority),
        TEST(test_a_removed_master_takes_the_authority_with_it),
        TEST(test_a_removed_master_can_learn_it_years_later),
        TEST(test_a_forgotten_master_is_removed_by_its_key),
        TEST(test_the_lock_needs_the_pause),
        TEST(test_who_vouches_for_whom),
        TEST(test_a_demoted_admin_loses_her_tokens),
        TEST(test_a_removed_person_keeps_nothing),
        TEST(test_an_invitation_becomes_one_session_that_expires),
        TEST(test_a_guest_is_not_the_unix_user_of_her_name),
        TEST(test_a_bad_invitation_makes_no_account),
        TEST(test_sessions_end_with_what_they_rely_on),
        TEST(test_a_guest_or_login_inherits_no_projects_with_its_name),
        TEST(test_node_access_lasts_as_long_as_its_owner),
        TEST(test_accounts_follow_their_groups),
        TEST(test_a_groups_role_is_not_kept),
        TEST(test_a_user_who_has_left_loses_her_role_without_a_login),
        TEST(test_no_user_is_named_like_the_role_of_the_apps),
        TEST(test_a_user_of_an_earlier_release_is_no_group),
        TEST(test_advice_quotes_the_name_of_a_domains_user),
        TEST(test_grants_since_a_restore_outlast_a_lost_roster),
        TEST(test_a_grant_yields_to_a_later_removal),
        TEST(test_a_lost_roster_with_the_restored_version_counts),
        TEST(test_no_roster_ends_a_hold),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
