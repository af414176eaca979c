// SPDX-License-Identifier: Apache-2.0

#include "model/figures.h"

#include "base/check.h"
#include "base/text.h"

#define MEMBER(type, row, offset) (*(type *)(void *)((char *)(row) + (offset)))

enum { FIRST = 1 }; // the field before it is `keys`

size_t figures_count(void)
{
    return meseta__usage__report__row__descriptor.n_fields - FIRST;
}

static const ProtobufCFieldDescriptor *field_of(size_t index)
{
    CHECK(index < figures_count());
    return &meseta__usage__report__row__descriptor.fields[FIRST + index];
}

static enum figure_unit unit_of(const ProtobufCFieldDescriptor *field)
{
    CHECK(field->label != PROTOBUF_C_LABEL_REPEATED);
    if (field->type == PROTOBUF_C_TYPE_UINT64)
        return FIGURE_COUNT;
    CHECK(field->type == PROTOBUF_C_TYPE_DOUBLE);
    if (text_ends_with(field->name, "_mb"))
        return FIGURE_MEGABYTES;
    CHECK(text_ends_with(field->name, "_hours"));
    return FIGURE_HOURS;
}

struct figure figures_get(const Meseta__Usage__Report__Row *row, size_t index)
{
    const ProtobufCFieldDescriptor *field = field_of(index);
    struct figure figure = {.name = field->name, .unit = unit_of(field)};
    figure.is_set = row != NULL && (field->label == PROTOBUF_C_LABEL_REQUIRED ||
                                    MEMBER(protobuf_c_boolean, row, field->quantifier_offset));
    if (figure.is_set && figure.unit == FIGURE_COUNT)
        figure.count = MEMBER(uint64_t, row, field->offset);
    else if (figure.is_set)
        figure.amount = MEMBER(double, row, field->offset);
    return figure;
}

void figures_add(Meseta__Usage__Report__Row *sum, const Meseta__Usage__Report__Row *part)
{
    for (size_t i = 0; i < figures_count(); i++) {
        const ProtobufCFieldDescriptor *field = field_of(i);
        const struct figure had = figures_get(sum, i), more = figures_get(part, i);
        if (!more.is_set)
            continue;
        struct figure all = {.count = had.count + more.count, .amount = had.amount + more.amount};
        if (text_starts_with(field->name, "peak_"))
            all = more.count > had.count || more.amount > had.amount ? more : had;
        if (more.unit == FIGURE_COUNT)
            MEMBER(uint64_t, sum, field->offset) = all.count;
        else
            MEMBER(double, sum, field->offset) = all.amount;
        if (field->label == PROTOBUF_C_LABEL_OPTIONAL)
            MEMBER(protobuf_c_boolean, sum, field->quantifier_offset) = true;
    }
}
