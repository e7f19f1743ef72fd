#pragma once
// A product plugs into the server: it brings flags, the options that they set, and a service.
//
// The server calls flags(), complete(), prepare() and make_service() in this order. A product outlives its services.
// Owned by the program.

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/config/flag.h"
#include "server/config/options.h"
#include "server/hosted_service.h"

namespace quorate::server {

class Product {
 public:
  virtual ~Product() = default;

  /// The product's flags. They may also set options in `server`, which outlives them.
  [[nodiscard]] virtual Flags flags(ServerOptions& /*server*/) { return {}; }
  /// Called when all flags are read. Checks them, and sets the server options that follow from them. The data
  /// directory's name is already set. After ErrorCode::not_found it is called again.
  [[nodiscard]] virtual Status complete(ServerOptions& /*server*/, EventLog& /*log*/) { return {}; }
  /// The product's own settings that have no effect, for the warning about such flags.
  [[nodiscard]] virtual std::vector<std::string> without_effect() const { return {}; }
  /// Blocking work before the data directory is opened. `all`: the program's products, with this one.
  [[nodiscard]] virtual Status prepare(const ServerOptions& /*server*/, std::span<Product* const> /*all*/,
                                       EventLog& /*log*/) {
    return {};
  }
  /// Null if the product does not run on this node.
  [[nodiscard]] virtual Result<std::unique_ptr<HostedService>> make_service(const ServiceContext& context) = 0;

  /// True if it is to run beside the product that keeps the cluster's members.
  [[nodiscard]] virtual bool is_wanted() const { return false; }
  /// The name of its service and how to start it, if `group` belongs to it.
  [[nodiscard]] virtual std::optional<health::ServiceReport> describe(GroupId /*group*/) const { return std::nullopt; }
};

/// The answer of the first product that knows the group.
[[nodiscard]] inline std::optional<health::ServiceReport> describe(GroupId group, std::span<Product* const> products) {
  for (const Product* product : products) {
    if (std::optional<health::ServiceReport> report = product->describe(group)) {
      return report;
    }
  }
  return std::nullopt;
}

}  // namespace quorate::server
