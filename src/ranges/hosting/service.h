#pragma once
// The hosted service for one key space, raw or transactional, with its port for TiKV's clients.
//
// Exists only if its listen_flag() is set. Owned by the node, on its loop.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ranges/admin/rpc_handlers.h"
#include "ranges/hosting/flags.h"
#include "ranges/hosting/usage_source.h"
#include "ranges/service/key_space.h"
#include "ranges/transactions/transactions.h"
#include "server/hosted_service.h"
#include "usage/scanner.h"

namespace quorate::ranges {

class TikvPort;

class RangesService final : public server::HostedService {
 public:
  /// `settings` outlive the service.
  RangesService(const server::ServiceContext& context, const RangesSettings& settings);
  ~RangesService() override;
  RangesService(const RangesService&) = delete;
  RangesService& operator=(const RangesService&) = delete;

  [[nodiscard]] std::string name() const override { return std::string(service_name(kind())); }
  [[nodiscard]] Status open() override;
  void start(const std::function<void()>& ready) override { key_space_.start(ready); }
  [[nodiscard]] bool has_all_groups() const override { return key_space_.has_all_groups(); }
  [[nodiscard]] bool is_set_aside(GroupId group) const override { return key_space_.is_set_aside(group); }
  [[nodiscard]] std::optional<std::string> needs(NodeId member) const override { return key_space_.needs(member); }
  [[nodiscard]] health::ServiceReport health() const override;
  [[nodiscard]] bool has_pending_requests() const override;
  void shut_down() override { key_space_.shut_down(); }
  void close() override;

  [[nodiscard]] Status listen() override;
  void begin_graceful_stop() override;
  [[nodiscard]] bool has_clients() const override;
  void add_metrics(server::Metrics& metrics) const override;
  void add_load(std::vector<server::ServiceLoad>& services) const override;
  void release_client_api() override;
  void add_operator_calls(service::OperatorCalls& calls) override;

 private:
  [[nodiscard]] KeySpaceKind kind() const { return settings_.key_space.kind; }

  const server::ServiceContext context_;
  const RangesSettings& settings_;
  RecentPuts recent_puts_;
  KeySpace key_space_;
  std::unique_ptr<Transactions> transactions_;  ///< null in the raw key space
  mutable StatisticsCache statistics_;
  std::unique_ptr<AdminRpcHandlers> admin_;  ///< null after close()
  std::unique_ptr<TikvPort> port_;           ///< null before listen() and after close()
  UsageSource usage_source_;
  std::unique_ptr<usage::Scanner> usage_scanner_;  ///< null after close()
};

}  // namespace quorate::ranges
