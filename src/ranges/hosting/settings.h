#pragma once
// The flags of the key space in ranges, and the options that they set.

#include <optional>

#include "net/tls/settings.h"
#include "ranges/service/options.h"
#include "server/config/flag.h"
#include "server/config/options.h"

namespace quorate::server {

struct RangesSettings {
  std::optional<Url> listen;  ///< nothing: this node has no ranges
  std::optional<Url> advertise;
  tls::Settings tls;  ///< without a certificate the port has no TLS
  ranges::KeySpaceOptions key_space;
};

/// `settings` outlive the flags.
[[nodiscard]] Flags ranges_flags(RangesSettings& settings);

/// For a node with ranges. Checks that the flags agree, and fills in what follows from them, also in `server`.
[[nodiscard]] Status complete_ranges_settings(RangesSettings& settings, ServerOptions& server);

}  // namespace quorate::server
