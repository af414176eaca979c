// SPDX-License-Identifier: Apache-2.0
//
// A session with this program needs no file in the image: the helper that starts the session is the
// program (src/programs/contain_connect.c). `mesos:connect PORT` connects standard input and output
// to that TCP port of the container. Without PORT it only exits with 0. Its output is not saved in
// the sandbox.

#pragma once

#define CONNECT_PROGRAM "mesos:connect"
