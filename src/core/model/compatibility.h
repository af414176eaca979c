// SPDX-License-Identifier: Apache-2.0
//
// The compatibility level. Where releases 0.4.0 and 0.5.0 contradict each other, a cluster keeps
// the behavior of the release that it came from, until --compatibility_level chooses.
//
// mesos-marathon finds the level in its state, and each difference has a call of
// marathon_acts_as_0_4(). Commands and agents follow what the service sends them.
// docs/admin/upgrading.md lists the differences.

#pragma once

#define COMPATIBILITY_0_4 "0.4.0"
#define COMPATIBILITY_0_5 "0.5.0"
#define COMPATIBILITY_0_4_FEATURE "compatibility_level=" COMPATIBILITY_0_4 // in /v2/info

enum compatibility_level { COMPATIBILITY_OF_STATE, COMPATIBILITY_AS_0_4, COMPATIBILITY_AS_0_5 };
