#pragma once
// etcd's API on a node: one or more key-value stores, each a group of its own.
//
// Owned by the node, on its loop.

#include <memory>
#include <vector>

#include "etcd/api/api.h"
#include "etcd/http/pages.h"
#include "etcd/service/corruption_check.h"
#include "server/hosted_service.h"

namespace quorate::server {

class EtcdService final : public HostedService {
 public:
  explicit EtcdService(const NodeContext& node);
  ~EtcdService() override;
  EtcdService(const EtcdService&) = delete;
  EtcdService& operator=(const EtcdService&) = delete;

  [[nodiscard]] Status open_groups() override;
  [[nodiscard]] Status open_front_end() override;
  void start(std::function<void()> ready) override;
  [[nodiscard]] std::vector<GroupId> groups() const override;

  void begin_to_stop() override;
  [[nodiscard]] bool is_answering() const override;
  [[nodiscard]] bool has_clients() const override;
  void shut_down() override;
  void close_front_end() override;

  /// Passes the members that the state machine knows to the host. An error: this member was removed.
  [[nodiscard]] Status learn_members();
  /// The store whose group decides about the cluster's members. After open_groups().
  [[nodiscard]] service::KvService& first_store() const;

  void add_metrics(Metrics& metrics) const override;
  [[nodiscard]] health::ServiceReport health() const override;
  [[nodiscard]] std::map<NodeId, Buffer> published_members() const override;

 private:
  struct Group;
  struct FrontEnd;

  [[nodiscard]] Status open_group(GroupId group);
  [[nodiscard]] std::string name_of(NodeId member) const;
  [[nodiscard]] etcd::NodeReport report_node() const;
  [[nodiscard]] std::vector<http::ServiceCheck> check_other_services() const;
  /// This member's name and URLs are committed.
  void on_published();
  void on_data_compared(std::uint64_t group, const service::CorruptionCheck::Report& report);

  const NodeContext node_;
  std::vector<std::unique_ptr<Group>> groups_;  ///< group 1 first
  std::unique_ptr<FrontEnd> front_end_;
  std::function<void()> ready_;  ///< until it was called
};

}  // namespace quorate::server
