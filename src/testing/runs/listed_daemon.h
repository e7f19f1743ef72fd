#pragma once
// A simulated server that is configured by a list of servers, as in a zoo.cfg. It runs the real cluster::Bootstrap.
//
// It has no fixed identity. With an empty disk it asks the listed servers for one. After its removal it waits until it
// is added again. Its host can be reused for another server.
// Owned by the cluster.

#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "cluster/discovery/bootstrap.h"
#include "cluster/discovery/server_list.h"
#include "testing/sim/daemon.h"

namespace quorate::sim {

/// The operator's configuration file.
struct ServerListFile {
  cluster::ServerList servers{};
  bool own_entry_is_wildcard = false;  ///< each server's file has 0.0.0.0 instead of its own address
  bool is_authoritative = false;       ///< a members file, not a zoo.cfg
  ClusterId cluster{};                 ///< the first cluster that a server has founded from this file
};

class ListedDaemon final : public Daemon {
 public:
  /// An unused host. `file` must outlive it.
  ListedDaemon(Cluster& cluster, Random random, ServerListFile& file);

  /// Gives a stopped host an empty disk, for the server `listed_name`. An empty name marks the host as unused.
  void install(std::string listed_name);
  void copy_disk_of(Server& other) override;
  /// This server sees no change of the file before `time`.
  void keep_list_until(Instant time);
  /// The response of the running server to a job's question (cluster/discovery/server_list.h).
  [[nodiscard]] group::JoinStatus respond_to_job(const std::string& question);

  [[nodiscard]] const std::string& listed_name() const { return listed_name_; }
  [[nodiscard]] cluster::ListedServer list_entry() const { return {listed_name_, peer_url_of(number())}; }
  [[nodiscard]] bool waits_to_be_added() const { return is_running() && !removed_.is_none(); }

 private:
  /// Why a process starts.
  enum class Start : std::uint8_t {
    by_operator,
    to_ask_again,  ///< the server was removed, or must repeat its bootstrap
    to_open_node,  ///< the bootstrap has found the identity
    as_new_member  ///< the removed server was added again, and discards its data
  };

  [[nodiscard]] Status open() override;
  void close() override;
  void on_removed(std::string_view reason) override;

  /// The file as this server sees it. Only an authoritative list may lack this server.
  [[nodiscard]] cluster::ServerList read_list() const;
  [[nodiscard]] std::string own_urls() const;
  [[nodiscard]] bool has_written_log();
  void query_others();
  void on_bootstrapped(const cluster::BootstrapResult& result);
  [[nodiscard]] cluster::ClusterIdentity identity_after(const cluster::BootstrapResult& result) const;
  [[nodiscard]] Status start_node(bool forces_new_cluster);
  void restart_after(Duration delay, Start reason);
  void restart(std::uint64_t reason);

  ServerListFile& file_;
  std::string listed_name_;
  cluster::ServerList stale_list_;
  Instant is_stale_until_ = Instant::min();
  Start next_start_ = Start::by_operator;
  NodeId removed_;                     ///< this server's former id, once it has learned of its removal
  service::StoredUrls known_members_;  ///< those that this server had stored when it was removed
  std::unique_ptr<cluster::Bootstrap> bootstrap_;
};

}  // namespace quorate::sim
