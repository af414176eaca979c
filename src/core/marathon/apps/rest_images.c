// SPDX-License-Identifier: Apache-2.0
//
// /v2/images/APP: has a node ask the registry what the app's tag stands for now (prepull.h).

#include "base/ascii.h"
#include "base/codes.h"
#include "marathon/apps/prepull.h"
#include "marathon/apps/rest_change.h"
#include "marathon/apps/rest_rights.h"
#include "marathon/definition/runtime.h"
#include "marathon/instances/digests.h"
#include "marathon/state/asker.h"

enum { IMAGE_SIZE_MAX = 512 };

static void show_lookup(struct rest_call *c, const struct app *app, const char *image)
{
    const struct tag_lookup *lookup = &deployed(app)->lookup;
    const char *digest = app_digest(app, lookup->configured_at);
    struct json_writer w;
    if (!prepull_has_lookup(app, image)) {
        marathon_answer_error(
            c->answer, 404,
            "Nobody has asked for the image of '%s' since its last change. POST does", app->id);
        return;
    }
    answer_open(c->answer, 200, &w);
    JSON_KEY_STRING(&w, "image",
                    image != NULL ? image : app->current.definition->container->docker->image);
    DOC_KEY_OPTIONAL(&w, "digest", digest);
    if (digest != NULL && app_has_left_digest(app, digest))
        JSON_KEY_BOOL(&w, "wasRolledBack", true);
    DOC_KEY_OPTIONAL(&w, "failure", digest == NULL ? lookup->failure : NULL);
    DOC_KEY_OPTIONAL(&w, "code", digest == NULL ? code_name(lookup->cause) : NULL);
    json_object_close(&w);
}

// The task has the app's login for the registry, so it needs the rights of a restart.
static bool may_look_up(struct rest_call *c, const struct app *app, const char *image)
{
    if (image != NULL && !ascii_is_word(image, ASCII_ALNUM "._-:/", IMAGE_SIZE_MAX)) {
        marathon_answer_error(c->answer, 422, "'image' must be an image's name, without a digest");
        return false;
    }
    struct change change = {.id = app->id,
                            .definition = definition_copy(c->arena, app->current.definition),
                            .is_restart = true};
    if (!rights_check_changes(c, &change, 1))
        return false;
    if (runtime_has_tag(app->current.definition->container))
        return true;
    marathon_answer_error(c->answer, 422, "'%s' has no image with a tag and the runtime oci",
                          app->id);
    return false;
}

void rest_images(struct rest_call *c)
{
    if (!rest_is_get(c) && strcmp(c->request->method, "POST") != 0) {
        rest_refuse_method(c, "GET, POST");
        return;
    }
    const char *image = rest_query(c, "image");
    struct app *app = rest_find_app(c, c->id);
    if (app == NULL)
        return;
    if (rest_is_get(c) && !asker_reads(c, app_user(app))) {
        asker_refuse(c, "read the image of '%s'", app->id);
        return;
    }
    if (!rest_is_get(c)) {
        if (!may_look_up(c, app, image))
            return;
        prepull_look_up(app, image);
    }
    show_lookup(c, app, image);
}
