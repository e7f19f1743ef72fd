#pragma once
// The command-line flags of the raw and the transactional key space, and the options that they set.

#include <optional>
#include <string_view>

#include "net/tls/settings.h"
#include "ranges/admin/key_spaces.h"
#include "ranges/service/policy/options.h"
#include "ranges/transactions/options.h"
#include "server/config/flag.h"
#include "server/config/options.h"

namespace quorate::ranges {

/// The name of a key space's service.
[[nodiscard]] constexpr std::string_view service_name(KeySpaceKind kind) {
  return kind == KeySpaceKind::raw ? "ranges" : "transactions";
}

/// The settings of one key space.
struct RangesSettings {
  std::optional<server::Url> listen{};  ///< unset if this node does not serve the key space
  std::optional<server::Url> advertise{};
  tls::Settings tls{};  ///< without a certificate the port has no TLS
  bool trusts_client_urls = false;
  bool serves_etcd_api = false;
  /// The reason why the client URLs refuse admin calls that show or change keys; empty if they are allowed.
  std::string operators_refusal{};
  KeySpaceOptions key_space{};
  TransactionOptions transactions{};  ///< only for the transactional key space
};

/// The flags for TLS and for ranges apply to both key spaces. They are parsed into `raw`, and copied from there.
struct KeySpacesSettings {
  RangesSettings raw;
  RangesSettings transactional;
};

/// Returns the flags of the two key spaces. They store their values in `both`, which must outlive them.
[[nodiscard]] server::Flags ranges_flags(KeySpacesSettings& both);

/// Checks that the flags are consistent, and fills in derived settings, including in `server`.
[[nodiscard]] Status complete_ranges_settings(KeySpacesSettings& settings, server::ServerOptions& server);

/// Fails if a key space that runs with `settings` would be less protected with the TLS settings `tikv` and `etcd`, of
/// its own port and of the client URLs.
[[nodiscard]] Status check_new_names(const RangesSettings& settings, server::ClientOptions clients,
                                     const tls::Settings& tikv, const tls::Settings& etcd);

}  // namespace quorate::ranges
