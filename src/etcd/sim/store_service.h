#pragma once
// etcd's store on a simulated server, without its front end.
//
// The server has one store, whose group owns the membership. A run may add more stores, each in a group with its own
// membership. They load the shared log, and let a fault change their members arbitrarily.
// Owned by the node.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "etcd/service/auto_compaction.h"
#include "etcd/service/kv_service.h"
#include "etcd/service/store_members.h"
#include "etcd/sim/backup/backup_reader.h"
#include "etcd/sim/greedy_client.h"
#include "simulator/sim/daemon.h"

namespace quorate::sim {

/// Sees what every replica applies, before the service is notified.
class StoreEvents {
 public:
  virtual ~StoreEvents() = default;
  virtual void on_events(const Server& server, GroupId group, std::int64_t revision,
                         std::span<const etcd::store::Event> events) = 0;
  /// A snapshot replaced the state of a replica.
  virtual void on_replaced(const Server& server, GroupId group, std::int64_t revision) = 0;
  virtual void on_auto_compaction(const Server& server, GroupId group, std::int64_t revision) = 0;
};

class StoreService final : public Service {
 public:
  static constexpr std::string_view kName = "etcd";

  struct Options {
    std::uint32_t groups = 1;
    etcd::KvConfig service{};  ///< the node supplies the fields of service::ServiceConfig
    etcd::store::StoreOptions store{};
    StoreEvents* events = nullptr;
    etcd::AutoCompactionConfig auto_compaction{};  ///< requires `events`
    Disk* index_disk = nullptr;      ///< if set, the saved key indexes on this disk are checked at the start
    GreedyClient::Fail on_unfair{};  ///< if set, the process has a greedy client
  };

  StoreService(Server& server, node::Node& node, Options options);
  ~StoreService() override;

  [[nodiscard]] std::string name() const override { return std::string(kName); }
  [[nodiscard]] bool owns_membership() const override { return true; }
  [[nodiscard]] Status open() override;
  void start(const std::function<void()>& ready) override;
  void shut_down() override;
  void close() override;

  [[nodiscard]] etcd::KvService& service(GroupId group) const;
  [[nodiscard]] bool has_greedy_requests() const { return greedy_ && !greedy_->is_idle(); }
  /// Takes a backup of a group. `done` is not called if the process ends first.
  void take_backup(GroupId group, BackupReader::Done done);

 private:
  struct Group;

  Server& server_;
  node::Node& node_;
  Options options_;
  std::vector<std::unique_ptr<Group>> groups_;
  std::optional<etcd::StoreMembers> members_;
  std::vector<std::unique_ptr<BackupReader>> backups_;
  std::optional<GreedyClient> greedy_;
};

/// The store's service on a member.
[[nodiscard]] inline etcd::KvService& kv_service_of(const Server& member, GroupId group = node::kFirstGroup) {
  return static_cast<StoreService&>(*member.node().services().front()).service(group);
}

}  // namespace quorate::sim
