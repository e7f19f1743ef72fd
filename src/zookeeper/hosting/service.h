#pragma once
// ZooKeeper's API on a node: a tree of znodes in a group of its own, and the port for its clients.
//
// Only with --zookeeper-listen. Owned by the node, on its loop.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "env/posix/entropy.h"
#include "server/hosted_service.h"
#include "zookeeper/service/znode_service.h"

namespace quorate::zookeeper {
struct FrontEndConfig;
}

namespace quorate::server {

class ZookeeperService final : public HostedService {
 public:
  explicit ZookeeperService(const NodeContext& node);
  ~ZookeeperService() override;
  ZookeeperService(const ZookeeperService&) = delete;
  ZookeeperService& operator=(const ZookeeperService&) = delete;

  [[nodiscard]] Status open_groups() override;
  [[nodiscard]] Status open_front_end() override;
  void start(std::function<void()> ready) override { ready(); }
  [[nodiscard]] std::vector<GroupId> groups() const override { return {group_}; }

  void begin_to_stop() override;
  [[nodiscard]] bool is_answering() const override { return tree_->stats().pending > 0; }
  [[nodiscard]] bool has_clients() const override;
  void shut_down() override { tree_->shut_down(); }
  void close_front_end() override;

  /// The members that vote for the tree, and its observers. After open_groups().
  [[nodiscard]] consensus::Membership membership() const { return node_.host.status(group_).membership; }

  void add_metrics(Metrics& metrics) const override;
  [[nodiscard]] health::ServiceReport health() const override;
  /// See ZnodeReader.
  [[nodiscard]] std::optional<service::ZnodeNodeReport> report_node(const std::string& path,
                                                                    const std::string& after) const;

 private:
  struct FrontEnd;
  /// The connections that ended for one reason: see zookeeper::BrokenConnection.
  struct BrokenConnections {
    std::uint64_t count = 0;
    std::string last_client;  ///< without the port, so that one client makes one time series
    std::int64_t last_bytes = 0;
    std::size_t limit = 0;
  };

  /// Reads who may log in with SASL.
  [[nodiscard]] Status read_logins(zookeeper::FrontEndConfig& config);
  [[nodiscard]] Status open_tls();
  [[nodiscard]] Status open_admin_server(const Url& place);
  void add_broken_connections(Metrics& metrics) const;

  const NodeContext node_;
  GroupId group_;
  quorum::PhaseSizes quorum_sizes_;
  Duration recovery_{};  ///< how long the tree was read from the disk
  env_posix::SystemEntropy entropy_;
  std::map<std::string_view, BrokenConnections> broken_;  ///< by reason; the front end adds to it until its end
  std::unique_ptr<service::ZnodeService> tree_;
  std::unique_ptr<FrontEnd> front_end_;
};

}  // namespace quorate::server
