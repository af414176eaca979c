// SPDX-License-Identifier: Apache-2.0

#include "container/order_write.h"

#include <string.h>

void order_put_data(struct buf *order, enum order_tag tag, const void *data, size_t size)
{
    uint32_t head[2] = {(uint32_t)tag, (uint32_t)size};
    buf_append(order, head, sizeof(head));
    buf_append(order, data, size);
    buf_append(order, "", 1);
}

void order_put_text(struct buf *order, enum order_tag tag, const char *text)
{
    order_put_data(order, tag, text, strlen(text));
}

void order_put_numbers(struct buf *order, enum order_tag tag, const int64_t *numbers, size_t count)
{
    order_put_data(order, tag, numbers, count * sizeof(numbers[0]));
}

void order_put_number(struct buf *order, enum order_tag tag, int64_t number)
{
    order_put_numbers(order, tag, &number, 1);
}

void order_put_command(struct buf *order, const Mesos__V1__CommandInfo *command)
{
    if (command->shell) {
        order_put_text(order, ORDER_FILE, "/bin/sh");
        order_put_text(order, ORDER_ARGUMENT, "sh");
        order_put_text(order, ORDER_ARGUMENT, "-c");
        order_put_text(order, ORDER_ARGUMENT, command->value);
        return;
    }
    order_put_text(order, ORDER_FILE, command->value);
    for (size_t i = 0; i < command->n_arguments; i++)
        order_put_text(order, ORDER_ARGUMENT, command->arguments[i]);
    if (command->n_arguments == 0)
        order_put_text(order, ORDER_ARGUMENT, command->value);
}

void order_put_user(struct buf *order, const struct user *user)
{
    if (user == NULL)
        return;
    order_put_number(order, ORDER_UID, user->uid);
    order_put_number(order, ORDER_GID, user->gid);
    for (size_t i = 0; i < user->group_count; i++)
        order_put_number(order, ORDER_GROUP, user->groups[i]);
}

void order_put_mount(struct buf *order, const char *base, const char *source, const char *sandbox,
                     const char *target, int options)
{
    order_put_text(order, ORDER_MOUNT_BASE, base);
    order_put_text(order, ORDER_MOUNT_SOURCE, source);
    order_put_text(order, ORDER_MOUNT_SANDBOX, sandbox);
    order_put_text(order, ORDER_MOUNT_TARGET, target);
    order_put_number(order, ORDER_MOUNT, options);
}
