// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/id.h"

#include <errno.h>
#include <string.h>

#include "base/buf.h"
#include "base/path.h"

// Words of a-z, 0-9 and hyphens, joined by dots; no hyphen at either end of a word.
static bool is_segment(const char *s, size_t size)
{
    char before = '.';
    for (size_t i = 0; i < size; i++) {
        char c = s[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
        if (!is_letter && c != '-' && c != '.')
            return false;
        if ((c == '-' && before == '.') || (c == '.' && (before == '.' || before == '-')))
            return false;
        before = c;
    }
    return before != '.' && before != '-';
}

enum { SUGGESTION_SIZE_MAX = 60 };

// Names the rule, and a valid name that is near to `s`.
static int refuse_segment(const char *s, size_t size, struct error *err)
{
    char near[SUGGESTION_SIZE_MAX + 1];
    size_t used = 0;
    bool has_gap = false, is_ascii = true;
    for (size_t i = 0; i < size && used + 2 <= SUGGESTION_SIZE_MAX; i++) {
        int c = s[i] >= 'A' && s[i] <= 'Z' ? s[i] - 'A' + 'a' : (unsigned char)s[i];
        is_ascii = is_ascii && c < 128;
        if ((c < 'a' || c > 'z') && (c < '0' || c > '9')) {
            has_gap = used > 0;
            continue;
        }
        if (has_gap)
            near[used++] = '-';
        has_gap = false;
        near[used++] = (char)c;
    }
    near[used] = '\0';
    return error_set(err, -EINVAL,
                     "must be made of the small letters a to z, digits, hyphens and dots, with a "
                     "letter or digit at each end and around each dot, such as '%s'",
                     used > 0 && is_ascii ? near : "my-app");
}

int id_resolve(struct arena *arena, const char *base, const char *text, const char **ret_id,
               struct error *err)
{
    AUTO_BUF struct buf path = BUF_INIT;
    if (text[0] != '/' && strcmp(base, "/") != 0)
        buf_puts(&path, base);
    for (const char *at = text; *at != '\0';) {
        size_t size = strcspn(at, "/");
        if (size == 2 && memcmp(at, "..", 2) == 0) {
            char *slash = path.size > 0 ? strrchr(path.data, '/') : NULL;
            if (slash != NULL) {
                *slash = '\0';
                path.size = (size_t)(slash - path.data);
            }
        } else if (size > 0 && !(size == 1 && at[0] == '.')) {
            if (!is_segment(at, size))
                return refuse_segment(at, size, err);
            buf_putc(&path, '/');
            buf_append(&path, at, size);
        }
        at += size;
        at += strspn(at, "/");
    }
    if (path.size > ID_SIZE_MAX)
        return error_set(err, -EINVAL, "must not have more than %d characters", ID_SIZE_MAX);
    *ret_id = path.size > 0 ? arena_strdup(arena, path.data) : "/";
    return 0;
}

const char *id_parent(struct arena *arena, const char *id)
{
    const char *slash = strrchr(id, '/');
    return slash == NULL || slash == id ? "/" : arena_strndup(arena, id, (size_t)(slash - id));
}

const char *id_top(struct arena *arena, const char *id)
{
    return arena_strndup(arena, id, 1 + strcspn(id + 1, "/"));
}

bool id_is_in(const char *id, const char *group)
{
    return strlen(group) == 1 || path_is_within(id, group); // the root has all
}

char *id_join(struct arena *arena, const char *id, char sign)
{
    char *joined = arena_strdup(arena, id + 1);
    for (char *at = joined; *at != '\0'; at++)
        if (*at == '/')
            *at = sign;
    return joined;
}

char *id_reverse(struct arena *arena, const char *id)
{
    AUTO_BUF struct buf out = BUF_INIT;
    for (size_t end = strlen(id); end > 0;) {
        size_t begin = end;
        while (id[begin - 1] != '/')
            begin--;
        if (out.size > 0)
            buf_putc(&out, '.');
        buf_append(&out, id + begin, end - begin);
        end = begin - 1;
    }
    return arena_strdup(arena, out.size > 0 ? out.data : "");
}

const char *id_of_task(struct arena *arena, const char *task_id, const char **ret_instance_id)
{
    const char *end = strstr(task_id, ".instance-");
    if (end == NULL)
        return NULL;
    // App ids have no underscores, so each was a slash.
    char *app = arena_printf(arena, "/%.*s", (int)(end - task_id), task_id);
    for (char *at = app; *at != '\0'; at++)
        *at = *at == '_' ? '/' : *at;
    size_t size = (size_t)(end - task_id) + 1;
    *ret_instance_id = arena_strndup(arena, task_id, size + strcspn(task_id + size, "."));
    return app;
}

const char *id_of_label(struct arena *arena, const char *label)
{
    const char *instance_id, *dot = strrchr(label, '.');
    if (dot != NULL && strstr(label, ".instance-") == NULL)
        label = arena_printf(arena, "%.*s.instance-", (int)(dot - label), label);
    return id_of_task(arena, label, &instance_id);
}
