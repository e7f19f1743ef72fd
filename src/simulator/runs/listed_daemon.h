#pragma once
// A simulated server that is configured by a list of servers, as in a zoo.cfg. It follows the steps of
// cluster::decide_start(), and runs the real cluster::Bootstrap.
//
// It has no fixed identity. With an empty disk it asks the listed servers for one. After its removal it waits until it
// is added again. Its host can be reused for another server.
// Owned by the cluster.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "cluster/discovery/bootstrap.h"
#include "cluster/discovery/server_list.h"
#include "simulator/sim/daemon.h"

namespace quorate::sim {

/// The operator's configuration file.
struct ServerListFile {
  cluster::ServerList servers{};
  bool own_entry_is_wildcard = false;  ///< each server's file has 0.0.0.0 instead of its own address
  cluster::MemberSource source = cluster::MemberSource::server_list;
  ClusterId cluster{};  ///< the first cluster that a server has founded from this file
  ClusterId serving{};  ///< the cluster of the first server that has become ready with this file

  [[nodiscard]] bool is_authoritative() const { return source == cluster::MemberSource::members_file; }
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
  /// Changes the name with which the server starts, but not its disk.
  void rename(std::string listed_name) { listed_name_ = std::move(listed_name); }

  /// If set, the server reads this list instead of the file. An empty one lacks even the server's own line. A start
  /// that is then refused sets `last_error`, and is no violation.
  std::optional<cluster::ServerList> wrong_list;
  bool forces_peer_urls = false;  ///< it starts as with --force-new-peer-urls, until the move is done

 private:
  /// Why a process starts.
  enum class Start : std::uint8_t {
    by_operator,
    to_ask_again,  ///< the server was removed, or must repeat its bootstrap
    to_continue,   ///< the peers have responded, so the decision goes on
    as_new_member  ///< the removed server was added again, and discards its data
  };

  [[nodiscard]] Status open() override;
  void close() override;
  [[nodiscard]] node::NodeOptions options_for(const cluster::Opening& opening) override;
  void on_ready() override;
  void on_moved() override { forces_peer_urls = false; }
  void on_removed(std::string_view reason) override;

  /// The file as this server sees it. Only an authoritative list may lack this server.
  [[nodiscard]] cluster::ServerList read_list() const;
  [[nodiscard]] std::string own_urls() const;
  [[nodiscard]] bool has_written_log();
  [[nodiscard]] cluster::StartSettings settings_with(cluster::ServerList servers) const;
  void gather_facts();
  void ask_peers(const cluster::StartPlan& plan);
  void search_peers();
  void on_bootstrapped(const cluster::BootstrapResult& result);
  void take_reports(std::span<const peer::MembersQuery::Outcome> outcomes);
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
  std::unique_ptr<peer::MembersQuery> query_;
};

}  // namespace quorate::sim
