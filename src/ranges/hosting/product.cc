#include "ranges/hosting/product.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/health/file_findings.h"
#include "ranges/hosting/flags.h"
#include "ranges/hosting/service.h"

namespace quorate::ranges {
namespace {

constexpr const char* kTikvPort = "tikv";

class RangesProduct final : public server::Product {
 public:
  RangesProduct(KeySpaceKind kind, std::shared_ptr<KeySpacesSettings> both) : kind_(kind), both_(std::move(both)) {}

  [[nodiscard]] server::Flags flags(server::ServerOptions& /*server*/) override {
    return is_raw() ? ranges_flags(*both_) : server::Flags();
  }

  [[nodiscard]] Status complete(server::ServerOptions& server, server::EventLog& /*log*/) override {
    return is_raw() ? complete_ranges_settings(*both_, server) : Status();
  }

  /// The ports of both key spaces share their files, so the raw one names them for both.
  [[nodiscard]] std::vector<server::TlsPort> tls_ports(const server::ServerOptions& /*server*/) const override {
    for (const RangesSettings* const space : {&both_->raw, &both_->transactional}) {
      if (is_raw() && space->listen && space->listen->is_secure()) {
        return {{.name = kTikvPort, .settings = space->tls}};
      }
    }
    return {};
  }

  [[nodiscard]] Status check_client_names(const server::ServerOptions& server,
                                          std::span<const server::TlsPort> ports) const override {
    const auto settings_of = [ports](std::string_view name) {
      const auto port = std::ranges::find(ports, name, &server::TlsPort::name);
      return port == ports.end() ? tls::Settings() : port->settings;
    };
    return is_wanted()
               ? check_new_names(settings(), server.clients, settings_of(kTikvPort), settings_of(health::kClientPort))
               : Status();
  }

  [[nodiscard]] Result<std::unique_ptr<server::HostedService>> make_service(
      const server::ServiceContext& context) override {
    if (is_wanted() && !context.protocol.keeps_log()) {
      return fail(ErrorCode::invalid, std::string(listen_flag(kind_)) + " needs a protocol with a log; " +
                                          std::string(context.protocol.name()) + " has none");
    }
    return is_wanted() ? std::make_unique<RangesService>(context, settings()) : nullptr;
  }

  [[nodiscard]] bool is_wanted() const override { return settings().listen.has_value(); }

  [[nodiscard]] std::optional<health::ServiceReport> describe(GroupId group) const override {
    const RangeId range = range_of(group);
    if (range.is_none() ? group != range_table_group(kind_) : kind_of(range) != kind_) {
      return std::nullopt;
    }
    return health::ServiceReport{.name = std::string(service_name(kind_)),
                                 .start_hint = std::string(listen_flag(kind_))};
  }

 private:
  [[nodiscard]] bool is_raw() const { return kind_ == KeySpaceKind::raw; }
  [[nodiscard]] const RangesSettings& settings() const { return is_raw() ? both_->raw : both_->transactional; }

  const KeySpaceKind kind_;
  const std::shared_ptr<KeySpacesSettings> both_;
};

}  // namespace

RangesProducts make_ranges_products() {
  const auto both = std::make_shared<KeySpacesSettings>();
  return {std::make_unique<RangesProduct>(KeySpaceKind::raw, both),
          std::make_unique<RangesProduct>(KeySpaceKind::transactional, both)};
}

}  // namespace quorate::ranges
