// SPDX-License-Identifier: Apache-2.0

#include "masterd/access/secret_routes.h"

#include "access/secrets.h"
#include "api/understood.h"
#include "masterd/access/shell.h"
#include "model/project.h"
#include "model/stack_label.h"
#include "model/stored_secret.h"

const ProtobufCBinaryData *master_access_find_secret(void *ctx, const char *owner, const char *name)
{
    const struct master_server *server = ctx;
    const Meseta__Access__Secret *secret = access_find_secret(server->access->core, owner, name);
    return secret != NULL ? &secret->value : NULL;
}

// `owner` is NULL for all owners that the client acts for.
static void list_secrets(struct master_access *s, struct http_request *r, struct standing standing,
                         const char *owner)
{
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    json_key(&w, "secrets");
    json_array_open(&w);
    MAP_FOREACH (access_table(s->core, ACCESS_SECRETS), entry) {
        const Meseta__Access__Secret *one = entry->value;
        if (owner != NULL ? strcmp(owner, one->owner) != 0
                          : !standing_acts_for(standing, one->owner))
            continue;
        json_object_open(&w);
        json_key_string(&w, "owner", one->owner);
        json_key_string(&w, "name", one->name);
        json_key_i64(&w, "updated", one->updated);
        json_key_string(&w, "updated_by", one->updated_by);
        json_object_close(&w);
    }
    json_array_close(&w);
    json_object_close(&w);
    access_respond(s, r, &out);
}

// The request's body is the value.
static int set_secret(struct master_access *s, struct http_request *r, const char *owner,
                      const char *name, struct error *err)
{
    const struct roster *roster = membership_roster();
    if (owner_is_project(owner) && !roster_has_project(roster, owner) &&
        roster_find_member_by_user(roster, owner) == NULL)
        return error_set(err, -ENOENT, "There is no project '%s'", project_from_owner(owner));
    Meseta__Access__Secret secret = MESETA__ACCESS__SECRET__INIT;
    secret.owner = (char *)owner;
    secret.name = (char *)name;
    secret.value.data = (uint8_t *)http_body(r, &secret.value.len);
    secret.updated = access_now(s);
    secret.updated_by = (char *)api_principal(r)->name;
    return access_put_secret(s->core, &secret, err);
}

static void change_secret(struct master_access *s, struct http_request *r, const char *owner)
{
    const char *name = http_query(r, "name");
    if (name == NULL) {
        http_respond_text(r, 400, "Parameter 'name' is missing");
        return;
    }
    bool is_removal = strcmp(http_method(r), "DELETE") == 0;
    const char *what = arena_printf(http_arena(r), "%s the secret %s of %s",
                                    is_removal ? "remove" : "set", name, owner);
    struct error err;
    int result = is_removal ? access_remove_secret(s->core, owner, name, &err)
                            : set_secret(s, r, owner, name, &err);
    if (result < 0) {
        access_refuse(r, what, &err);
        return;
    }
    log_info("%s has asked to %s", api_principal(r)->name, what);
    api_audit(r, what, NULL);
    AUTO_BUF struct buf out = BUF_INIT;
    buf_printf(&out, "{\"is_changed\":%s}", result == 0 ? "true" : "false");
    access_respond(s, r, &out);
}

// Responds with the name that the upload in the body has, or else with a random name, and stores
// nothing. A hash as the name would let each reader of a log or a preview guess the content.
static void name_upload(struct master_access *s, struct http_request *r, const char *owner,
                        const char *stem)
{
    if (!stored_secret_is_name(stem) || !text_starts_with(stem, STACK_UPLOAD_PREFIX) ||
        strcmp(http_method(r), "POST") != 0 || http_query(r, "name") != NULL) {
        http_respond_text(
            r, 400,
            "Parameter 'stem' is for a POST without 'name', and begins with '" STACK_UPLOAD_PREFIX
            "'");
        return;
    }
    char digits[JOIN_SECRET_SIZE];
    ProtobufCBinaryData value;
    value.data = (uint8_t *)http_body(r, &value.len);
    const Meseta__Access__Secret *known = access_match_secret(s->core, owner, stem, value);
    pki_make_secret(digits);
    AUTO_BUF struct buf out = BUF_INIT;
    buf_printf(&out, "{\"name\":\"%s\"}",
               known != NULL ? known->name : arena_printf(http_arena(r), "%s%.12s", stem, digits));
    access_respond(s, r, &out);
}

static void serve_secrets(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    if (!access_require_leader(s, r) ||
        !api_require_understood(r, api_is_get(r) ? "owner" : "owner name stem"))
        return;
    struct standing standing = roster_find_standing(membership_roster(), api_principal(r)->name);
    const char *named = http_query(r, "owner"), *owner = named != NULL ? named : standing.user;
    if (!standing_acts_for(standing, owner)) {
        api_audit(r, owner, "it does not act for that owner");
        http_respond_text(r, 403,
                          "You may not use these secrets. A member has her own, and those of her "
                          "projects. See `mesos whoami`");
    } else if (api_is_get(r)) {
        list_secrets(s, r, standing, named);
    } else if (http_query(r, "stem") != NULL) {
        name_upload(s, r, owner != NULL ? owner : "root", http_query(r, "stem"));
    } else {
        change_secret(s, r, owner != NULL ? owner : "root");
    }
}

// Whether the client has a master's key. Such a client could read the registry's file anyway.
static bool is_master(const struct http_request *r)
{
    const char *principal = api_principal(r)->name;
    return principal != NULL && text_starts_with(principal, PRINCIPAL_MASTER_PREFIX) &&
           http_get_header(r, API_FOR_HEADER) == NULL &&
           roster_find_master(membership_roster(), access_client_key(r)) != NULL;
}

static void serve_value(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    if (!is_master(r)) {
        api_audit(r, NULL, "it is for masters' keys");
        http_respond_text(r, 403, "Only mesos-marathon reads a secret, with a master's key");
        return;
    }
    if (!access_require_leader(s, r) || !api_require_understood(r, "owner name"))
        return;
    const char *owner = http_query(r, "owner"), *name = http_query(r, "name");
    if (owner == NULL || name == NULL) {
        http_respond_text(r, 400, "Parameter 'owner' or 'name' is missing");
        return;
    }
    const Meseta__Access__Secret *secret = access_find_secret(s->core, owner, name);
    if (secret == NULL) {
        http_respond_text(r, 404, "There is no such secret");
        return;
    }
    AUTO_BUF struct buf out = BUF_INIT;
    if (secret->value.len > 0)
        buf_append(&out, secret->value.data, secret->value.len);
    http_respond_buf(r, 200, "application/octet-stream", &out, NULL, 0);
}

const struct api_route access_secret_routes[] = {
    {"/meseta/secrets", ACTION_ANY_RANK, "GET,POST,DELETE", serve_secrets,
     "Lists, sets and removes the stored secrets of a secure cluster. It shows no value."},
    {"/meseta/secrets/value", ACTION_ANY_RANK, "GET", serve_value,
     "Gives mesos-marathon a stored secret, such as a certificate for the ingress."},
    {0},
};
