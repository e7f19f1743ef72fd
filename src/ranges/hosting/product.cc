#include "ranges/hosting/product.h"

#include <string>

#include "ranges/hosting/service.h"
#include "ranges/hosting/settings.h"

namespace quorate::server {
namespace {

class RangesProduct final : public Product {
 public:
  [[nodiscard]] Flags flags(ServerOptions& /*server*/) override { return ranges_flags(settings_); }

  [[nodiscard]] Status complete(ServerOptions& server, EventLog& /*log*/) override {
    return is_wanted() ? complete_ranges_settings(settings_, server) : Status();
  }

  [[nodiscard]] Result<std::unique_ptr<HostedService>> make_service(const ServiceContext& context) override {
    if (is_wanted() && !context.protocol.keeps_log()) {
      return fail(ErrorCode::invalid, "--tikv-raw-listen needs a protocol with a log; " +
                                          std::string(context.protocol.name()) + " has none");
    }
    return is_wanted() ? std::make_unique<RangesService>(context, settings_) : nullptr;
  }

  [[nodiscard]] bool is_wanted() const override { return settings_.listen.has_value(); }

  [[nodiscard]] std::optional<health::ServiceReport> describe(GroupId group) const override {
    if (group != ranges::directory_group(ranges::KeySpaceKind::raw) && ranges::range_of(group).is_none()) {
      return std::nullopt;
    }
    return health::ServiceReport{.name = std::string(kRangesName), .start_with = std::string(kRangesFlag)};
  }

 private:
  RangesSettings settings_;
};

}  // namespace

std::unique_ptr<Product> make_ranges_product() { return std::make_unique<RangesProduct>(); }

}  // namespace quorate::server
