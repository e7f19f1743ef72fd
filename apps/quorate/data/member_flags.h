#pragma once
// The flags of `quorate serve` that identify a member, for commands that make its data directory.

#include <CLI/CLI.hpp>

#include "base/result.h"
#include "server/config/options.h"

namespace quorate {

/// Adds them with the names and checks that `quorate serve` has.
void add_member_flags(CLI::App& command, server::MemberOptions& member);
/// Fills in what was not given, after all flags were read.
[[nodiscard]] Status complete_member(server::MemberOptions& member);

}  // namespace quorate
