#pragma once
// The table of settings as text, for `serve --check` and for the log of a start. Secrets are hidden. Pure functions.

#include <span>
#include <string>

#include "server/config/flag_parser.h"

namespace quorate::server {

/// One line for each setting, as in "--name=n1  # ETCD_NAME": the defaults, the flags that were given, and then
/// `of_products`, whose names have no dashes.
[[nodiscard]] std::string settings_table(std::span<const Flag> flags, const ParsedFlags& parsed,
                                         std::span<const Setting> of_products);

/// The given settings that differ from the defaults, on one line: "name=n1; data-dir=/data".
[[nodiscard]] std::string changed_settings(std::span<const Flag> flags, const ParsedFlags& parsed,
                                           std::span<const Setting> of_products);

}  // namespace quorate::server
