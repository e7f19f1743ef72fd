#pragma once
// ZooKeeper's API on a node: a tree of znodes in a dedicated group, and its client port.
//
// Only with --zookeeper-listen. Owned by the node, on its loop.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "backup/source.h"
#include "env/posix/entropy.h"
#include "server/hosted_service.h"
#include "usage/scanner.h"
#include "zookeeper/config/settings.h"
#include "zookeeper/service/znode_service.h"

namespace quorate::zookeeper {

struct FrontEndConfig;

class ZookeeperService final : public server::HostedService {
 public:
  /// `settings` must outlive the service.
  ZookeeperService(const server::ServiceContext& context, const ZookeeperSettings& settings);
  ~ZookeeperService() override;
  ZookeeperService(const ZookeeperService&) = delete;
  ZookeeperService& operator=(const ZookeeperService&) = delete;

  [[nodiscard]] std::string name() const override { return "zookeeper"; }
  [[nodiscard]] Status open() override;
  [[nodiscard]] health::ServiceReport health() const override;
  [[nodiscard]] bool has_pending_requests() const override { return tree_->stats().pending > 0; }
  void shut_down() override { tree_->shut_down(); }
  void close() override;

  [[nodiscard]] Status listen() override;
  void begin_graceful_stop() override;
  [[nodiscard]] bool has_clients() const override;
  void add_metrics(server::Metrics& metrics) const override;
  void add_watches(admission::UsageTables& watches) const override;
  void add_usage_rights(const service::OperatorCaller& caller, ByteView login, admission::UsageRights& rights) override;
  void add_load(std::vector<server::ServiceLoad>& services) const override;
  void add_ui_handlers(ui::ApiHandlers& parts) const override;
  void add_operator_calls(service::OperatorCalls& calls) override;

 private:
  struct FrontEnd;
  /// Statistics of the connections that were closed for one particular reason; see BrokenConnection.
  struct BrokenConnections {
    std::uint64_t count = 0;
    std::string last_client;  ///< without the port, so that each client has a single time series
    std::int64_t last_bytes = 0;
    std::size_t limit = 0;
  };

  /// Reads the SASL users and the Kerberos key from the JAAS file.
  [[nodiscard]] Status read_sasl_config(FrontEndConfig& config);
  [[nodiscard]] Status open_tls();
  [[nodiscard]] Status open_admin_server(const server::Url& place);
  void add_broken_connections(server::Metrics& metrics) const;

  const server::ServiceContext context_;
  const ZookeeperSettings& settings_;
  BackupRights backup_rights_;
  GroupId group_;
  std::string protocol_;
  quorum::PhaseSizes quorum_sizes_;
  Duration recovery_{};  ///< how long it took to load the tree from disk
  posix::SystemEntropy entropy_;
  std::map<std::string_view, BrokenConnections> broken_;  ///< by reason; must outlive the frontend, which adds to it
  std::unique_ptr<ZnodeService> tree_;
  std::unique_ptr<FrontEnd> front_end_;
  std::unique_ptr<backup::Source> backup_source_;
  std::unique_ptr<usage::Source> usage_source_;
  std::unique_ptr<usage::Scanner> usage_scanner_;
};

}  // namespace quorate::zookeeper
