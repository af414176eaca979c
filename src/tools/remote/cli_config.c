// SPDX-License-Identifier: Apache-2.0
//
// Reads the configuration file.

#include "remote/cli_config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"

enum { AGENT_TIMEOUT_S = 5, TIMEOUT_S_MAX = 3600 };

const struct cli_config_key cli_config_keys[] = {
    {"master.address", TOML_TEXT,
     "The master's address, as for --master: HOST[:PORT], a comma-separated list of these, or "
     "zk://...",
     false},
    {"master.zookeeper.addresses", TOML_LIST,
     "The ZooKeeper servers (HOST:PORT each) that the masters use to elect a leader. Set this "
     "instead of master.address.",
     false},
    {"master.zookeeper.path", TOML_TEXT, "The masters' path in ZooKeeper, such as /mesos.", false},
    {"master.principal", TOML_TEXT, "The principal for logging in to the master (HTTP Basic).",
     false},
    {"master.secret", TOML_TEXT, "The secret of that principal.", true},
    {"agent.principal", TOML_TEXT, "The principal for logging in to agents.", false},
    {"agent.secret", TOML_TEXT, "The secret of that principal.", true},
    {"agent.timeout", TOML_NUMBER,
     "The timeout for connecting to an agent, in seconds. Default: 5.", false},
    {"agent.ssl", TOML_BOOL,
     "Whether to use TLS for masters and agents. LIBPROCESS_SSL_ENABLED overrides this.", false},
    {"agent.ssl_verify", TOML_BOOL,
     "Whether to verify their certificates. LIBPROCESS_SSL_VERIFY_SERVER_CERT overrides this.",
     false},
    {"agent.ssl_ca_file", TOML_TEXT,
     "The file of the CA that has signed the certificates of masters, agents and "
     "mesos-marathon. With it they are verified, unless agent.ssl_verify is false. "
     "LIBPROCESS_SSL_CA_FILE overrides this.",
     false},
    {"marathon.principal", TOML_TEXT,
     "The user for logging in to mesos-marathon. MARATHON_HTTP_CREDENTIALS overrides this.", false},
    {"marathon.secret", TOML_TEXT, "The password of that user.", true},
    {"core.output", TOML_TEXT, "The default output format of some commands: table or json.", false},
};
const size_t cli_config_key_count = ARRAY_COUNT(cli_config_keys);

const struct cli_config_key *cli_config_find_key(const char *name)
{
    for (size_t i = 0; i < cli_config_key_count; i++)
        if (strcmp(cli_config_keys[i].name, name) == 0)
            return &cli_config_keys[i];
    return NULL;
}

static const char *const type_names[] = {
    [TOML_TEXT] = "a string in quotes",
    [TOML_NUMBER] = "a whole number",
    [TOML_BOOL] = "true or false",
    [TOML_LIST] = "a list of strings",
};

static int check_entry(const struct toml_entry *entry, struct error *err)
{
    const struct cli_config_key *key = cli_config_find_key(entry->key);
    if (strcmp(entry->key, "plugins") == 0) {
        return entry->type == TOML_LIST && entry->item_count == 0
                   ? 0
                   : error_set(err, -EINVAL, "line %u: plugins are not supported", entry->line);
    }
    if (key == NULL) {
        return error_set(err, -EINVAL, "line %u: there is no setting '%s'", entry->line,
                         entry->key);
    }
    if (key->type != entry->type) {
        return error_set(err, -EINVAL, "line %u: '%s' must be %s", entry->line, entry->key,
                         type_names[key->type]);
    }
    return 0;
}

static const char *text_of(const struct toml *toml, const char *key)
{
    const struct toml_entry *entry = toml_get(toml, key);
    return entry != NULL ? entry->text : NULL;
}

// "zk://a:1,b:2/mesos"
static int read_zookeeper(const struct toml *toml, struct arena *arena, const char **ret_url,
                          struct error *err)
{
    const struct toml_entry *addresses = toml_get(toml, "master.zookeeper.addresses");
    const char *path = text_of(toml, "master.zookeeper.path");
    if (addresses == NULL || addresses->item_count == 0 || path == NULL) {
        return error_set(err, -EINVAL,
                         "master.zookeeper needs 'addresses', a list, and 'path', a string");
    }
    if (path[0] != '/' || path[1] == '\0')
        return error_set(err, -EINVAL, "master.zookeeper.path must begin with '/' and go on");
    const char *url = "zk://";
    for (size_t i = 0; i < addresses->item_count; i++)
        url = arena_printf(arena, "%s%s%s", url, i > 0 ? "," : "", addresses->items[i]);
    *ret_url = arena_printf(arena, "%s%s", url, path);
    return 0;
}

static int read_values(const struct toml *toml, struct arena *arena, struct cli_config *config,
                       struct error *err)
{
    config->principal = text_of(toml, "master.principal");
    config->secret = text_of(toml, "master.secret");
    config->agent_principal = text_of(toml, "agent.principal");
    config->agent_secret = text_of(toml, "agent.secret");
    config->service_principal = text_of(toml, "marathon.principal");
    config->service_secret = text_of(toml, "marathon.secret");
    config->master = text_of(toml, "master.address");
    bool has_zookeeper = toml_get(toml, "master.zookeeper.addresses") != NULL ||
                         toml_get(toml, "master.zookeeper.path") != NULL;
    if (has_zookeeper && config->master != NULL) {
        return error_set(err, -EINVAL,
                         "master.address and master.zookeeper are set both: which one counts?");
    }
    if (has_zookeeper) {
        int r = read_zookeeper(toml, arena, &config->master, err);
        if (r != 0)
            return r;
    }
    const char *output = text_of(toml, "core.output");
    if (output != NULL && strcmp(output, "json") != 0 && strcmp(output, "table") != 0)
        return error_set(err, -EINVAL, "core.output is 'table' or 'json', not '%s'", output);
    config->is_json = text_is_equal(output, "json");
    const char *timeout = text_of(toml, "agent.timeout");
    if (timeout != NULL &&
        (text_parse_i64(timeout, &config->agent_timeout_s, NULL) < 0 ||
         config->agent_timeout_s < 1 || config->agent_timeout_s > TIMEOUT_S_MAX)) {
        return error_set(err, -EINVAL, "agent.timeout must be from 1 to %d seconds", TIMEOUT_S_MAX);
    }
    config->ssl = text_of(toml, "agent.ssl");
    config->ssl_verify = text_of(toml, "agent.ssl_verify");
    config->ssl_ca_file = text_of(toml, "agent.ssl_ca_file");
    if (config->ssl_ca_file != NULL && config->ssl_ca_file[0] != '/')
        return error_set(err, -EINVAL, "agent.ssl_ca_file must be a path that begins with '/'");
    return 0;
}

int cli_config_read_text(struct arena *arena, const char *text, size_t size,
                         struct cli_config *config, struct error *err)
{
    *config = (struct cli_config){.path = config->path, .agent_timeout_s = AGENT_TIMEOUT_S};
    struct toml toml;
    int r = toml_parse(arena, text, size, &toml, err);
    for (size_t i = 0; r == 0 && i < toml.count; i++)
        r = check_entry(&toml.entries[i], err);
    return r < 0 ? r : read_values(&toml, arena, config, err);
}

int cli_config_read_file(struct arena *arena, const char *path, const char **ret_text,
                         bool *ret_exists, struct error *err)
{
    *ret_text = "";
    *ret_exists = false;
    if (path == NULL)
        return 0;
    AUTO_FREE char *data = NULL;
    int r = text_file_read_whole(path, TOML_SIZE_MAX, &data, err);
    if (r == -ENOENT || r == -ENOTDIR)
        return 0;
    if (r < 0) {
        error_wrap(err, r, "Cannot read the configuration");
        return err->code = -EINVAL;
    }
    *ret_text = arena_strdup(arena, data);
    *ret_exists = true;
    return 0;
}

int cli_config_read(struct arena *arena, struct cli_config *ret_config, struct error *err)
{
    const char *path = getenv("MESOS_CLI_CONFIG"), *home = getenv("HOME");
    // Under `sudo -E`, HOME is another user's.
    bool has_home = home != NULL && home[0] != '\0' && (access(home, X_OK) == 0 || errno != EACCES);
    if (path == NULL || path[0] == '\0')
        path = has_home ? arena_printf(arena, "%s/.mesos/config.toml", home) : NULL;
    *ret_config = (struct cli_config){.path = path, .agent_timeout_s = AGENT_TIMEOUT_S};
    const char *text;
    bool exists;
    int r = cli_config_read_file(arena, ret_config->path, &text, &exists, err);
    if (r != 0)
        return r;
    r = cli_config_read_text(arena, text, strlen(text), ret_config, err);
    ret_config->exists = exists;
    if (r >= 0)
        return 0;
    error_wrap(err, r, "Bad configuration in %s", ret_config->path);
    return err->code = -EINVAL;
}

// ---- TLS ----

#define ON_VARIABLE "LIBPROCESS_SSL_ENABLED"
#define VERIFY_VARIABLE "LIBPROCESS_SSL_VERIFY_SERVER_CERT"
#define AUTHORITY_VARIABLE "LIBPROCESS_SSL_CA_FILE"

static bool is_tls_decided(void)
{
    return getenv(ON_VARIABLE) != NULL || getenv("SSL_ENABLED") != NULL;
}

void cli_config_apply_tls(const struct cli_config *config)
{
    if (config->ssl != NULL)
        setenv(ON_VARIABLE, config->ssl, false);
    if (config->ssl != NULL && config->ssl_verify != NULL)
        setenv(VERIFY_VARIABLE, config->ssl_verify, false);
    if (config->ssl_ca_file == NULL)
        return;
    setenv(AUTHORITY_VARIABLE, config->ssl_ca_file, false);
    setenv(VERIFY_VARIABLE, config->ssl_verify != NULL ? config->ssl_verify : "true", false);
    if (!is_tls_decided())
        setenv(ON_VARIABLE, "false", false); // the authority is for addresses with https://
}

// A mistake elsewhere in the file does not concern these programs, unless it names an authority.
static bool may_name_authority(struct arena *arena, const char *path)
{
    const char *text;
    bool exists;
    struct error ignored;
    (void)cli_config_read_file(arena, path, &text, &exists, &ignored);
    return strstr(text, "ssl_ca") != NULL;
}

bool cli_config_lend_tls(void)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct cli_config config;
    struct error err;
    if (is_tls_decided())
        return true;
    if (cli_config_read(arena, &config, &err) != 0) {
        if (!may_name_authority(arena, config.path))
            return true;
        fprintf(stderr, "%s: %s. Mend that file, since it says whether to use TLS\n",
                program_invocation_short_name, err.text);
        return false;
    }
    if (config.ssl_ca_file != NULL)
        cli_config_apply_tls(&config);
    return true;
}
