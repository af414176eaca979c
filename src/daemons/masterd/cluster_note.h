// SPDX-License-Identifier: Apache-2.0
//
// The file registry.zookeeper in the work_dir of a master whose registry is in ZooKeeper. It has
// the cluster's id, and the servers and path of --zk. So the id outlives ZooKeeper's data, and a
// master that gets another --zk begins another cluster.

#pragma once

#include "env/env.h"

struct cluster_note;

// Reads the note, or writes an empty note. Call it before replica_open, which leaves a file that
// cluster_note_is_missing would count. It blocks. Returns NULL for a bad URL.
struct cluster_note *cluster_note_open(struct env *env, const char *work_dir, const char *zk);
struct cluster_note *cluster_note_free(struct cluster_note *note); // NULL is fine; returns NULL

const char *cluster_note_id(const struct cluster_note *note); // "": none, or `note` is NULL
// Whether an earlier release has used ZooKeeper from this work_dir, and so has left no id.
bool cluster_note_is_missing(const struct cluster_note *note);
// Writes the id on a thread, unless the note has it. After a failure, the next call tries again.
void cluster_note_write(struct cluster_note *note, const char *id);
