#pragma once
// The table of settings as text, for `serve --check` and for the log of a start. Secrets are hidden. Pure functions.

#include <span>
#include <string>
#include <string_view>

#include "server/config/flag_parser.h"

namespace quorate::server {

/// One line for each setting, as in "--name=n1  # ETCD_NAME": the defaults, the flags that were given, and then
/// `of_products`, whose names have no dashes.
[[nodiscard]] std::string settings_table(std::span<const Flag> flags, const ParsedFlags& parsed,
                                         std::span<const Setting> of_products);

/// The given settings that differ from the defaults, on one line: "name=n1; data-dir=/data".
[[nodiscard]] std::string changed_settings(std::span<const Flag> flags, const ParsedFlags& parsed,
                                           std::span<const Setting> of_products);

/// The operator call that returns shareable_settings().
inline constexpr std::string_view kSettingsCall = "node/settings";

/// One line NAME=VALUE for each setting, for a bug report. It shows only numbers, booleans, durations, choices, and the
/// texts of a fixed list of settings. Any other value is "(omitted)", so a new setting cannot reveal a secret.
[[nodiscard]] std::string shareable_settings(std::span<const Flag> flags, const ParsedFlags& parsed,
                                             std::span<const Setting> of_products);

/// True if the text has only letters, digits and common punctuation. That excludes a URL with a password or a query,
/// and a key as messages quote it.
[[nodiscard]] bool is_plain_text(std::string_view text);

}  // namespace quorate::server
