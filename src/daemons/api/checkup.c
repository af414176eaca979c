// SPDX-License-Identifier: Apache-2.0

#include "api/checkup.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "api/router.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/repeated_keys.h"
#include "membership/membership.h"
#include "net/tls_dates.h"

#define LOOK_NS NS_PER_S
#define HANG_NS (15 * NS_PER_S)

enum { LIMIT_MAX = 200 };

struct look {
    struct env_work work;
    struct checkup *checkup;
    char *work_dir, *folder; // the latter may be NULL
    struct disk_room room;   // all zeros: not known
    int error;               // an errno of the disk, or 0
    bool lacks_door;
};

struct checkup {
    struct checkup_options options;
    char *work_dir;
    struct timer timer;
    struct look *look;  // under way, or NULL
    int64_t look_began; // on the listening clock
    struct disk_room room;
    int error;
    bool has_worked; // the disk; a daemon that never could use it does not need it
    bool hides_paths;
    bool lacks_door;
    int64_t first_end; // of the first certificate that this process has had
};

// ---- looking ----

struct disk_room checkup_room_of(const struct statvfs *fs)
{
    return (struct disk_room){
        .size = (uint64_t)fs->f_blocks * fs->f_frsize,
        .used = (uint64_t)(fs->f_blocks - fs->f_bfree) * fs->f_frsize,
        .free = (uint64_t)fs->f_bavail * fs->f_frsize,
        .files = fs->f_files,
        .free_files = fs->f_favail,
    };
}

// Whether no mesos-door listens. It goes by a descriptor, as the path may be too long for a socket.
static bool lacks_door(const char *folder)
{
    AUTO_CLOSE int directory = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (directory < 0 || fd < 0)
        return false;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    text_format(address.sun_path, sizeof(address.sun_path), "/proc/self/fd/%d/" MEMBERSHIP_DOOR,
                directory);
    if (connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0)
        return false;
    return errno == ENOENT || errno == ECONNREFUSED;
}

static void run_look(struct env_work *work)
{
    struct look *look = CONTAINER_OF(work, struct look, work);
    struct statvfs fs;
    if (statvfs(look->work_dir, &fs) == 0) {
        look->room = checkup_room_of(&fs);
        look->error = (fs.f_flag & ST_RDONLY) != 0 ? EROFS : 0;
    } else {
        look->error = errno;
    }
    look->lacks_door = look->folder != NULL && lacks_door(look->folder);
}

static void drop_look(struct env_work *work)
{
    struct look *look = CONTAINER_OF(work, struct look, work);
    mem_free(look->work_dir);
    mem_free(look->folder);
    mem_free(look);
}

static void on_looked(struct env_work *work)
{
    struct look *look = CONTAINER_OF(work, struct look, work);
    struct checkup *c = look->checkup;
    c->look = NULL;
    c->room = look->room;
    c->error = look->error;
    c->has_worked = c->has_worked || look->error == 0;
    c->lacks_door = look->lacks_door;
    drop_look(work);
    env_timer_set(c->options.env, &c->timer, LOOK_NS);
}

static void on_look_due(struct timer *timer, struct instant now)
{
    struct checkup *c = CONTAINER_OF(timer, struct checkup, timer);
    struct look *look = mem_zalloc(sizeof(*look));
    look->work = (struct env_work){.run = run_look, .done = on_looked, .drop = drop_look};
    look->checkup = c;
    look->work_dir = mem_strdup(c->work_dir);
    if (c->options.watches_door && !membership_is_removed())
        look->folder = mem_strdup(membership_folder());
    c->look = look;
    c->look_began = time_listened(now);
    env_work_start(c->options.env, ENV_POOL_DISKS, &look->work);
}

struct checkup *checkup_new(const struct checkup_options *options)
{
    struct checkup *c = mem_zalloc(sizeof(*c));
    c->options = *options;
    c->timer.run = on_look_due;
    if (options->work_dir != NULL && options->work_dir[0] != '\0') {
        c->work_dir = mem_strdup(options->work_dir);
        env_timer_set(options->env, &c->timer, 0);
    }
    struct tls_dates dates;
    if (tls_get_dates(&dates))
        c->first_end = dates.ends;
    return c;
}

struct checkup *checkup_free(struct checkup *c)
{
    if (c == NULL)
        return NULL;
    env_timer_cancel(c->options.env, &c->timer);
    env_work_forget(c->look != NULL ? &c->look->work : NULL);
    mem_free(c->work_dir);
    mem_free(c);
    return NULL;
}

void checkup_raise(struct checkup *c, struct troubles *set, const char *subject,
                   bool names_full_disk)
{
    struct instant now = env_now(c->options.env);
    struct machine_facts facts = {
        .subject = subject,
        .program = c->options.program,
        .unit = c->options.unit,
        .work_dir = c->hides_paths ? TROUBLE_ANY_WORK_DIR : c->work_dir,
        .disk = c->room.size > 0 ? &c->room : NULL,
        .disk_failure = c->has_worked && c->error != 0 ? strerror(c->error) : NULL,
        .disk_hangs = c->look != NULL && time_listened(now) - c->look_began > HANG_NS,
        .names_full_disk = names_full_disk,
        .lacks_door = c->lacks_door,
        .ambiguous_flag = repeated_keys_find_flag(),
    };
    struct tls_dates dates;
    if (tls_get_dates(&dates)) {
        facts.certificate_file = dates.file;
        if (dates.file != NULL && c->hides_paths)
            facts.certificate_file = TROUBLE_ANY_CERTIFICATE_FILE;
        facts.begins = dates.begins;
        facts.issued = dates.begins + (dates.file == NULL ? PKI_CLOCK_SLACK_S : 0);
        facts.expires = dates.ends;
        facts.was_renewed = dates.ends > c->first_end;
    }
    trouble_judge_machine(set, &facts, now);
}

void checkup_hide_paths(struct checkup *c, bool hides)
{
    c->hides_paths = hides;
}

bool checkup_are_flags_open(const struct api_router *router)
{
    const struct entry *flags = map_get(&router->entries, "/flags");
    return flags != NULL && !flags->is_disabled &&
           !api_router_is_closed(router, API_REALM_READONLY) &&
           acls_allow(router->acls, NULL, ACTION_VIEW_FLAGS, NULL, NULL);
}

// ---- views ----

static void put_counts(const struct troubles *set, struct api_metric_sink *sink)
{
    size_t sums[TROUBLE_IS_UNKNOWN + 1] = {0};
    char name[128];
    for (size_t kind = 0; kind < TROUBLE_KIND_COUNT; kind++) {
        const struct trouble_row *row = trouble_row(kind);
        size_t count = troubles_count(set, kind);
        if (count == 0 || row->severity == TROUBLE_IS_NOTE)
            continue;
        sums[row->severity] += count;
        text_format(name, sizeof(name), "troubles/%s/%s/%s", trouble_severity_name(row->severity),
                    row->part, row->name);
        api_metric(sink, name, (double)count);
    }
    for (size_t severity = 0; severity < ARRAY_COUNT(sums); severity++) {
        text_format(name, sizeof(name), "troubles/%s", trouble_severity_name(severity));
        api_metric(sink, name, (double)sums[severity]);
    }
}

void checkup_put_metrics(const struct checkup *c, const struct troubles *set,
                         struct api_metric_sink *sink)
{
    put_counts(set, sink);
    if (c->room.size > 0) {
        api_metric(sink, "disk/size_bytes", (double)c->room.size);
        api_metric(sink, "disk/free_bytes", (double)c->room.free);
    }
    if (c->room.files > 0) {
        api_metric(sink, "disk/files", (double)c->room.files);
        api_metric(sink, "disk/free_files", (double)c->room.free_files);
    }
    struct tls_dates dates;
    if (tls_get_dates(&dates))
        api_metric(sink, "tls/certificate_end_secs", (double)dates.ends);
}

static bool sees_all_work(const struct principal *who)
{
    return acls_allow_all(who->acls, who->name, ACTION_VIEW_FRAMEWORK) &&
           acls_allow_all(who->acls, who->name, ACTION_VIEW_TASK);
}

static bool is_visible(void *ctx, const struct trouble *trouble)
{
    const struct principal *who = ctx;
    const char *part = trouble_row(trouble->kind)->part;
    if (trouble->user != NULL)
        return principal_sees(who, ACTION_VIEW_FRAMEWORK, trouble->user) &&
               principal_sees(who, ACTION_VIEW_TASK, trouble->user);
    if (trouble->kind == TROUBLE_MAINTENANCE_OVERDUE || trouble->kind == TROUBLE_MAINTENANCE_MISSED)
        return principal_sees(who, ACTION_GET_MAINTENANCE_SCHEDULE, NULL);
    if (trouble->kind == TROUBLE_SERVICE_DISCONNECTED || trouble->kind == TROUBLE_SERVICE_SILENT ||
        trouble->kind == TROUBLE_SERVICE_UNREPORTED || trouble->kind == TROUBLE_SERVICE_REPLACED)
        return principal_sees(who, ACTION_VIEW_FRAMEWORK, trouble->values[1]);
    if (strcmp(part, "service") == 0 || trouble->kind == TROUBLE_AGENT_RESTS)
        return acls_allow_all(who->acls, who->name, ACTION_VIEW_FRAMEWORK);
    // Work without an owner may run as anybody. A kind of a later release may be about work.
    if (trouble_is_of_any_work(trouble->kind) || strcmp(part, "other") == 0)
        return sees_all_work(who);
    if (strcmp(part, "backup") == 0) // it names the files that hold the cluster's secrets
        return principal_sees(who, ACTION_VIEW_FLAGS, NULL);
    return true;
}

int checkup_read_limit(struct http_request *r, size_t *ret_limit, struct error *err)
{
    const char *limit = http_query(r, "limit");
    uint64_t number = 0;
    if (limit != NULL &&
        (text_parse_u64(limit, &number, NULL) < 0 || number == 0 || number > LIMIT_MAX))
        return error_set(err, -EINVAL, "Parameter 'limit' must be a number from 1 to %d",
                         LIMIT_MAX);
    *ret_limit = (size_t)number;
    return 0;
}

void checkup_respond(struct http_request *r, const struct troubles *set)
{
    struct principal who = *api_principal(r);
    struct trouble_view view = {.is_visible = who.acls != NULL ? is_visible : NULL, .ctx = &who};
    struct error why;
    if (checkup_read_limit(r, &view.listed_max, &why) < 0) {
        http_respond_text(r, 400, "%s", why.text);
        return;
    }
    AUTO_BUF struct buf out = BUF_INIT;
    view.hides_work = who.acls != NULL && !sees_all_work(&who);
    troubles_put_json(set, &view, &out);
    api_respond_json(r, &out);
}
