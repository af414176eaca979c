// SPDX-License-Identifier: Apache-2.0
//
// The notation Key=value, in which scontrol and sacctmgr take settings, and scontrol shows records.

#include <errno.h>
#include <string.h>
#include <strings.h>

#include "slurm/views.h"

enum { KEY_SIZE_MIN = 3 };

bool slurm_is(const char *word, const char *name)
{
    return strlen(word) >= KEY_SIZE_MIN && strncasecmp(word, name, strlen(word)) == 0;
}

// Finds a key by its whole name, or else the first key that begins with the word.
static const char *find_key(const struct words *keys, const char *word, size_t size)
{
    const char *found = NULL;
    WORDS_FOREACH (keys, key) {
        if (strncasecmp(key, word, size) != 0)
            continue;
        if (key[size] == '\0')
            return key;
        if (found == NULL && size >= KEY_SIZE_MIN)
            found = key;
    }
    return found;
}

int slurm_settings_parse(const struct words *given, const char *keys, const char *with_steps,
                         struct words *ret_settings, struct error *err)
{
    struct words names = words_split(given->arena, keys, ' '), settings = {.arena = given->arena};
    struct words stepping = words_split(given->arena, with_steps, ' ');
    for (size_t i = 0; i < given->count; i++) {
        const char *word = given->items[i];
        size_t size = strcspn(word, "+-=");
        const char *key = find_key(&names, word, size), *rest = word + size;
        if (key == NULL)
            return error_set(err, -EINVAL, "'%s' is not supported. These are: %s", word,
                             words_join(&names, ", "));
        if (words_get(&settings, key) != NULL)
            return error_set(err, -EINVAL, "%s is given twice", key);
        bool has_next = i + 1 < given->count && strchr(given->items[i + 1], '=') == NULL;
        bool is_step = rest[0] != '\0' && rest[0] != '=' && rest[1] == '=';
        if (is_step && !words_has(&stepping, key))
            return error_set(err, -EINVAL, "%s takes no %.2s: give its new value, as in %s=VALUE",
                             key, rest, key);
        if (rest[0] == '=')
            words_addf(&settings, "%s%s", key, rest);
        else if (is_step)
            words_addf(&settings, "%s=%c%s", key, rest[0], rest + 2);
        else if (rest[0] == '\0' && key == names.items[0] && has_next)
            words_addf(&settings, "%s=%s", key, given->items[++i]);
        else
            return error_set(err, -EINVAL, "'%s' needs a value, as in %s=VALUE", word, key);
    }
    *ret_settings = settings;
    return 0;
}

// Clients split a record of one line at its blanks, so values have none there.
void slurm_print_record(const struct slurm *s, const struct words *pairs)
{
    bool is_one_line = slurm_has(&s->options, "oneliner");
    for (size_t i = 0; i < pairs->count; i++) {
        const char *pair = pairs->items[i];
        bool begins_line = pair[0] == '\n';
        char *shown = arena_strdup(pairs->arena, cli_clean(pairs->arena, pair + begins_line));
        for (char *at = shown; is_one_line && (at = strchr(at, ' ')) != NULL;)
            *at = '_';
        if (i > 0)
            cli_print(begins_line && !is_one_line ? "\n   " : " ");
        cli_print("%s%s", shown, strchr(shown, '=')[1] == '\0' ? "(null)" : "");
    }
    cli_print(is_one_line ? "\n" : "\n\n");
}
