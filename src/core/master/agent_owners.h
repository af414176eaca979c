// SPDX-License-Identifier: Apache-2.0

#pragma once

// The field of the registry's entries "agents/ID" and "unreachable/ID" that names the agent's node.
enum { AGENT_OWNER_FIELD = 1000 };
