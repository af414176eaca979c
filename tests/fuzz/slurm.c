// SPDX-License-Identifier: Apache-2.0
//
// Any text as a batch script, as each of Slurm's small notations, and as what a stranger sends to a
// node: it is refused with a reason, or what comes of it makes sense.

#include <string.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "env/program.h"
#include "model/job_mail.h"
#include "mpirun/mpirun.h"
#include "slurm/container.h"
#include "slurm/pmi.h"
#include "slurm/submit.h"
#include "slurm/views.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_script(struct arena *arena, const char *text)
{
    struct slurm_options o = slurm_options_make(arena, "sbatch", slurm_job_options);
    struct slurm_needs needs;
    struct error err = {0};
    struct words warnings = {.arena = arena};
    struct slurm_size size;
    if (slurm_options_parse_script(&o, text, &warnings, &err) < 0 ||
        slurm_options_parse_foreign(&o, text, &warnings, &err) < 0 ||
        slurm_read_needs(&o, 1800000000, &needs, &err) < 0 ||
        slurm_size_make(arena, &needs, &size, &err) < 0) {
        CHECK(err.text[0] != '\0');
        return;
    }
    CHECK(needs.limit % 60 == 0 && needs.tasks >= 0 && needs.memory >= 0);
    CHECK(needs.memory == 0 || needs.memory_per_cpu == 0);
    const struct slurm_node nodes[] = {{.name = "a", .cpus = 4, .memory = 4096},
                                       {.name = "b", .cpus = 8, .memory = 2048, .gpus = 2}};
    slurm_size_fit(&needs, nodes, 2, &size);
    CHECK(size.nodes > 0 && size.tasks >= size.nodes && size.cpus > 0 && size.memory >= 0);
}

static void try_step(struct arena *arena, const char *text)
{
    struct slurm_binding binding;
    const char *script, *program;
    struct error err = {0};
    if (slurm_parse_binding(arena, text, &binding))
        CHECK((slurm_bind(&binding, 0x2d, 7) & ~UINT64_C(0x2d)) == 0);
    if (slurm_parse_programs(arena, text, 5, &script, &program, &err) < 0)
        CHECK(err.text[0] != '\0');
    slurm_is_limit_list(arena, text);
}

static const char *keep_password(const void *ctx, const char *machine, const char *password)
{
    (void)ctx;
    (void)machine;
    return password;
}

static void try_container(struct slurm_options *o, const char *text, const struct words *parts)
{
    struct arena *arena = parts->arena;
    struct words request = {.arena = arena}, config = {.arena = arena};
    struct container_source source;
    struct container_mount mount;
    (void)slurm_container_read_options(o, parts, &request, NULL);
    if (container_parse_image(arena, text, &source, NULL) == 0)
        CHECK(source.path != NULL || (source.reference[0] != '\0' && source.reference[0] != '-'));
    if (container_parse_mount(arena, text, &mount, NULL) == 0)
        CHECK(mount.target[0] == '/' && mount.target[1] != '\0');
    container_parse_config(text, text, &config);
    container_parse_credentials(arena, text, NULL, keep_password, NULL);
    CHECK(strstr(container_put_account(arena, text, "ann:x:7:"), "ann:x:7:\n") != NULL);
    struct words variables = container_make_environment(&request, &config, parts);
    CHECK(words_get(&variables, "PATH") != NULL);
}

static void try_hosts(struct arena *arena, const char *text)
{
    struct words hosts, again;
    if (slurm_hosts_parse(arena, text, &hosts, NULL) < 0)
        return;
    CHECK(slurm_hosts_parse(arena, slurm_hosts_fold(&hosts), &again, NULL) == 0);
    CHECK(strcmp(words_join(&hosts, ","), words_join(&again, ",")) == 0);
}

static const char *value_of(const void *ctx, int what)
{
    (void)what;
    return ctx;
}

static void try_columns(struct arena *arena, const char *text, enum slurm_style style)
{
    static const struct slurm_field fields[] = {{"JobID", 'i', .width = -12}, {0}};
    struct slurm_columns columns;
    AUTO_BUF struct buf out = BUF_INIT;
    if (slurm_columns_parse(arena, text, style, fields, &columns, NULL) == 0)
        slurm_columns_put(&columns, value_of, text, &out);
}

static void try_order(const char *text)
{
    static const struct slurm_field fields[] = {{"JobID", .letter = 'i'}, {.name = "Name"}, {0}};
    struct slurm_order order;
    if (slurm_order_parse(text, fields, &order, NULL) == 0)
        CHECK(order.count <= SLURM_SORT_KEYS_MAX && strspn(text, "i,+-") == strlen(text));
}

static void try_settings(struct arena *arena, const char *text)
{
    struct words given = words_split(arena, text, ' '), settings;
    if (slurm_settings_parse(&given, "JobId TimeLimit", "TimeLimit", &settings, NULL) < 0)
        return;
    size_t count = (size_t)(words_get(&settings, "JobId") != NULL) +
                   (size_t)(words_get(&settings, "TimeLimit") != NULL);
    CHECK(count == settings.count);
}

static void try_link(const uint8_t *data, size_t size)
{
    struct slurm_link link;
    struct slurm_frame frame;
    struct slurm_terms terms = {.key = "key", .context = "1 0"};
    for (int side = 0; side < 2; side++) {
        terms.is_node = side == 1;
        slurm_link_open(&link, -1, &terms);
        buf_append(&link.in, data, size);
        CHECK(slurm_link_next(&link, &frame) <= 0 && !link.is_trusted);
        slurm_link_close(&link);
    }
    // The same as frames that TLS has decrypted.
    slurm_link_open(&link, -1, &terms);
    buf_append(&link.in, data, size);
    link.is_trusted = true;
    while (slurm_link_next(&link, &frame) > 0)
        CHECK(frame.data + frame.size <= link.in.data + link.in.size);
    slurm_link_close(&link);
}

static void check_response(void *ctx, size_t task, const char *lines)
{
    (void)ctx;
    CHECK(task < 2 && strlen(lines) < PMI_LINE_SIZE_MAX && lines[strlen(lines) - 1] == '\n');
}

static void try_pmi(const struct words *requests)
{
    struct pmi_server *server = pmi_server_new((int64_t[]){1, 1}, 2, check_response, NULL);
    for (size_t i = 0; i < requests->count; i++)
        pmi_server_handle(server, i % 2, requests->items[i], strlen(requests->items[i]), NULL);
    pmi_server_note_exit(server, 0, NULL);
    pmi_server_free(server);
}

static void try_program(const uint8_t *data, size_t size)
{
    AUTO_CLOSE int fd = -1;
    CHECK(program_open_memory(data, size, &fd, NULL) == 0);
    mem_free(mpirun_read_loader(fd));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct words parts = words_unpack(arena, (const char *)data, size);
    const char *text = parts.count > 0 ? parts.items[0] : "";
    struct slurm_options o = slurm_options_make(arena, "srun", slurm_job_options);
    struct slurm_indices indices;
    struct slurm_id id;
    int64_t time;
    slurm_options_parse(&o, parts.items, NULL);
    try_script(arena, text);
    try_step(arena, text);
    try_container(&o, text, &parts);
    try_hosts(arena, text);
    try_columns(arena, text, SLURM_LETTERS);
    try_columns(arena, text, SLURM_NAMES);
    try_columns(arena, text, SLURM_SACCT);
    try_order(text);
    job_mail_parse_types(text, &(unsigned){0});
    CHECK(!job_mail_is_recipient(text) || (text[0] != '-' && strpbrk(text, " \n|/") == NULL));
    try_settings(arena, text);
    try_link(data, size);
    try_pmi(&parts);
    try_program(data, size);
    if (slurm_parse_id(arena, text, &id) && id.indices != NULL)
        CHECK(slurm_parse_indices(id.indices, 0, &indices) && indices.min <= indices.max);
    slurm_parse_time(text, 1800000000, &time);
    slurm_parse_begin(text, 1800000000, &time);
    slurm_parse_dependency(arena, text, json_tree_new(arena, JSON_TREE_OBJECT, NULL), NULL);
    slurm_export(text, &parts);
    slurm_put_mpi_ports(text, &parts);
    struct words values = slurm_pattern_values(&parts, "0");
    slurm_expand(&values, text);
    return 0;
}
