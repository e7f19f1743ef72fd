#pragma once
// A product plugs into the server. It provides flags, the options that they set, and a service.
//
// The server calls flags(), complete(), prepare(), migrate() and make_service() in this order. A product outlives
// its services. Owned by the program.

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/start/start_facts.h"
#include "server/config/flag.h"
#include "server/config/options.h"
#include "server/config/setting.h"
#include "server/hosted_service.h"
#include "server/listen/tls_port.h"

namespace quorate::migration {
class Peers;
}

namespace quorate::server {

class StoppedMember;

class Product {
 public:
  virtual ~Product() = default;

  /// The product's flags. They may also set options in `server`, which outlives them.
  [[nodiscard]] virtual Flags flags(ServerOptions& /*server*/) { return {}; }
  /// Called after all flags are parsed. Validates them, and sets the server options derived from them. The data
  /// directory path is already set. Called again if it returns ErrorCode::not_found (a host name does not resolve yet).
  [[nodiscard]] virtual Status complete(ServerOptions& /*server*/, EventLog& /*log*/) { return {}; }
  /// The product's settings that were given but have no effect. They are included in the warning about such flags.
  [[nodiscard]] virtual std::vector<std::string> without_effect() const { return {}; }
  /// The settings in force that came from the product's own files and variables, rather than from flags.
  [[nodiscard]] virtual std::vector<Setting> own_settings() const { return {}; }
  /// The product's own ports that have TLS. The server checks their files, for --check and while it runs.
  [[nodiscard]] virtual std::vector<TlsPort> tls_ports(const ServerOptions& /*server*/) const { return {}; }
  /// For --check: reads the other files that the product's service would read. Changes nothing, and may block.
  [[nodiscard]] virtual Status check_files(const ServerOptions& /*server*/) const { return {}; }
  /// For a reload, on another thread: fails if the running product would not be safe with the allowed names of `ports`.
  /// They are the client port, and the ports of tls_ports() that have reloadable names of their own.
  [[nodiscard]] virtual Status check_client_names(const ServerOptions& /*server*/,
                                                  std::span<const TlsPort> /*ports*/) const {
    return {};
  }
  /// The peer URLs of `member` in the product's records; empty if there are none. The log has only recent changes.
  [[nodiscard]] virtual std::string stored_peer_urls(const StoppedMember& /*stopped*/, NodeId /*member*/) const {
    return {};
  }
  /// The product's part of a migration (old_data.h). Nothing has changed yet. It may replace the whole directory.
  [[nodiscard]] virtual Status migrate(const ServerOptions& /*server*/, migration::Peers& /*peers*/,
                                       EventLog& /*log*/) {
    return {};
  }
  /// Data that the original would serve with these settings, outside the data directory. Changes nothing, and may
  /// block.
  [[nodiscard]] virtual std::vector<cluster::OtherData> other_data(const ServerOptions& /*server*/) const { return {}; }
  /// Does blocking work before the data directory is opened. `all`: the program's products, including this one.
  [[nodiscard]] virtual Status prepare(const ServerOptions& /*server*/, std::span<Product* const> /*all*/,
                                       EventLog& /*log*/) {
    return {};
  }
  /// Creates the product's service; null if the product does not run on this node.
  [[nodiscard]] virtual Result<std::unique_ptr<HostedService>> make_service(const ServiceContext& context) = 0;

  /// True if this product is configured to run alongside the product that owns the membership.
  [[nodiscard]] virtual bool is_wanted() const { return false; }
  /// If `group` belongs to this product, returns the name of its service and how to enable it.
  [[nodiscard]] virtual std::optional<health::ServiceReport> describe(GroupId /*group*/) const { return std::nullopt; }
};

/// Returns the report of the first product that recognizes `group`.
[[nodiscard]] inline std::optional<health::ServiceReport> describe(GroupId group, std::span<Product* const> products) {
  for (const Product* product : products) {
    if (std::optional<health::ServiceReport> report = product->describe(group)) {
      return report;
    }
  }
  return std::nullopt;
}

}  // namespace quorate::server
