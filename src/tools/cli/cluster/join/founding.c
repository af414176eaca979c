// SPDX-License-Identifier: Apache-2.0
//
// Makes the first CA, certificates and roster of a secure cluster.

#include "cli/cluster/join/founding.h"

#include <errno.h>

#include "access/access.h"
#include "base/mem.h"
#include "cli/cluster/join/defaults.h"
#include "wire/wire.h"

int founding_certify(const struct pki_authority *authority, const char *key, struct pki_order order,
                     char **ret_certificate, struct error *err)
{
    AUTO_FREE char *request = NULL;
    int r = pki_make_request(key, NULL, 0, &request, err);
    order.request = request;
    if (r == 0)
        r = pki_issue(authority->certificate, authority->key, &order, ret_certificate, err);
    if (r == 0 && (r = pki_verify(*ret_certificate, authority->certificate, order.now, err)) < 0)
        return error_wrap(err, r, "the CA cannot sign for this machine's names");
    return r;
}

static int certify_machine(const struct founding_options *options,
                           const struct pki_authority *authority,
                           const Meseta__Access__Founding *message, struct founding *made,
                           struct error *err)
{
    struct pki_order order = {.kind = MEMBER_KIND_MASTER,
                              .name = options->name,
                              .hosts = (const char *const *)message->machine->hosts,
                              .host_count = message->machine->n_hosts,
                              .now = options->now,
                              .lifetime_s = message->cluster->lifetime_seconds};
    int r = founding_certify(authority, options->master_key, order, &made->master_certificate, err);
    order.kind = MEMBER_KIND_AGENT;
    return r < 0 ? r
                 : founding_certify(authority, options->agent_key, order, &made->agent_certificate,
                                    err);
}

static int draft_machine(struct arena *arena, const struct founding_options *options,
                         Meseta__Access__Founding *message, struct error *err)
{
    char *master = arena_alloc(arena, PKI_FINGERPRINT_SIZE);
    char *agent = arena_alloc(arena, PKI_FINGERPRINT_SIZE);
    const struct access_newcomer self = {
        .name = options->name,
        .hosts = options->hosts,
        .host_count = options->host_count,
        .keys = {[MEMBER_KIND_MASTER] = master, [MEMBER_KIND_AGENT] = agent},
        .port = options->port,
        .service_port = options->service_port,
    };
    int r = access_check_lifetime(message->cluster->lifetime_seconds, err);
    if (r == 0)
        r = pki_fingerprint(options->master_key, master, err);
    if (r == 0)
        r = pki_fingerprint(options->agent_key, agent, err);
    if (r < 0)
        return r;
    return access_draft_machine(arena, &self, message->cluster, options->now, &message->machine,
                                err);
}

static int put_texts(const Meseta__Access__Founding *message, struct founding *made,
                     struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct access *a = access_new();
    int r = access_found(a, message, err);
    if (r == 0) {
        access_put_roster(a, &text);
        made->roster = buf_take(&text);
        wire_json_encode(&message->base, &text);
        made->json = buf_take(&text);
    }
    access_free(a);
    return r;
}

static void add_defaults(struct arena *arena, const struct founding_options *options,
                         Meseta__Access__Founding *message)
{
    message->settings = arena_calloc(arena, cluster_default_count, sizeof(*message->settings));
    for (size_t i = 0; i < cluster_default_count; i++) {
        const struct cluster_default *row = &cluster_defaults[i];
        const char *value = options->is_unstarted ? row->unstarted : row->value;
        if (value == NULL || (row->risk == DEFAULT_TAKES_DNS_PORT && !options->has_dns))
            continue;
        Meseta__Settings__Setting *setting =
            WIRE_NEW(arena, Meseta__Settings__Setting, meseta__settings__setting);
        setting->daemon = arena_strdup(arena, row->daemon);
        setting->name = arena_strdup(arena, row->name);
        setting->value = arena_strdup(arena, value);
        message->settings[message->n_settings++] = setting;
    }
}

static int found_with(const struct founding_options *options, struct pki_authority *authority,
                      struct founding *made, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Meseta__Access__Authority signer = MESETA__ACCESS__AUTHORITY__INIT, *signers = &signer;
    signer.certificate = authority->certificate;
    signer.key = authority->key;
    signer.fingerprint = authority->fingerprint;
    signer.expires = authority->expires;
    signer.has_is_of_site = signer.is_of_site = options->authority_certificate != NULL;
    Meseta__Access__Cluster cluster = MESETA__ACCESS__CLUSTER__INIT;
    cluster.version = (uint64_t)options->now * 1000;
    cluster.authorities = &signers;
    cluster.n_authorities = 1;
    cluster.lifetime_seconds = options->lifetime_s != 0 ? options->lifetime_s : ACCESS_LIFETIME_S;
    cluster.has_is_locking = cluster.is_locking = options->is_locking;
    Meseta__Access__Founding message = MESETA__ACCESS__FOUNDING__INIT;
    message.cluster = &cluster;
    if (options->has_defaults)
        add_defaults(arena, options, &message);
    made->authority_certificate = mem_strdup(authority->certificate);
    int r = draft_machine(arena, options, &message, err);
    if (r == 0)
        r = certify_machine(options, authority, &message, made, err);
    return r < 0 ? r : put_texts(&message, made, err);
}

int founding_make(const struct founding_options *options, struct founding *ret_founding,
                  struct error *err)
{
    const char *certificate = options->authority_certificate, *key = options->authority_key;
    if ((certificate == NULL) != (key == NULL))
        return error_set(err, -EINVAL, "a site's CA needs its certificate and its key");
    struct pki_authority authority;
    int r = key != NULL ? pki_check_authority(certificate, key, options->now, &authority, err)
                        : pki_make_authority(options->now, &authority, err);
    if (r < 0)
        return r;
    struct founding made = {0};
    r = found_with(options, &authority, &made, err);
    pki_authority_free(&authority);
    if (r < 0)
        founding_free(&made);
    else
        *ret_founding = made;
    return r;
}

void founding_free(struct founding *founding)
{
    mem_free(founding->json);
    mem_free(founding->roster);
    mem_free(founding->authority_certificate);
    mem_free(founding->master_certificate);
    mem_free(founding->agent_certificate);
    *founding = (struct founding){0};
}
