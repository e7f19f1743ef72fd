#pragma once
// Runs one node (node/node.h) in a process. Connects the node to the data directory, RocksDB, the network, logging and
// systemd, and stops it gracefully.
//
// Startup order: identity and lock, files, record store, the node and its services, client ports, peer links.
// Everything runs on the thread that calls run().

#include <atomic>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/start/start_decision.h"
#include "env/posix/entropy.h"
#include "env/posix/tcp_transport.h"
#include "env/zstd/compressor.h"
#include "group/quorum_recovery.h"
#include "net/tls/transport.h"
#include "server/data/backup_points.h"
#include "server/faults/fault_file.h"
#include "server/file_monitor.h"
#include "server/graceful_stop.h"
#include "server/member_records.h"
#include "server/members/last_members.h"
#include "server/metrics/trace_counts.h"
#include "server/process/crash_record.h"
#include "server/process/systemd_notifier.h"
#include "server/product.h"
#include "server/resource_monitor.h"

namespace quorate::server {

class Daemon final : private node::NodeEvents, private TraceSink {
 public:
  /// Locks the data directory and opens the node, for a Starter. It succeeds with damaged records too: see log_facts().
  /// `options`, `products`, `log` and `systemd` outlive the daemon. An error says what failed, why, and what to do.
  [[nodiscard]] static Result<std::unique_ptr<Daemon>> open(
      const ServerOptions& options, std::span<Product* const> products, const consensus::Protocol& protocol,
      const cluster::StartSettings& settings, cluster::Opening opening, EventLog& log, SystemdNotifier& systemd);
  ~Daemon() override { close(); }
  Daemon(const Daemon&) = delete;
  Daemon& operator=(const Daemon&) = delete;

  // ---- between open() and run()

  [[nodiscard]] cluster::LogFacts log_facts() const;
  /// Only if the records are not damaged.
  [[nodiscard]] const node::Node& node() const { return *node_; }
  /// Renames the record store's directory, so that the next daemon creates an empty one. Closes the node.
  [[nodiscard]] Status set_records_aside(const Error& reason);
  /// Carries out --skip-entry. Closes the node.
  [[nodiscard]] Status skip_entries();
  /// Opens the ports, and starts the node. `has_data`: the member had a log before open().
  [[nodiscard]] Status start(bool has_data);

  // ---- after start()

  /// Serves until stop(). Returns an error if the node could not continue.
  [[nodiscard]] Status run();
  /// Requests a graceful stop. Thread-safe and async-signal-safe.
  void stop() noexcept { stop_requested_ = true; }
  /// Destroys a daemon after run(). Returns true if the process must open a new daemon. If the node is listed in a
  /// ServerFile and was removed from the cluster, blocks until it is added again.
  [[nodiscard]] static Result<bool> finish(std::unique_ptr<Daemon> daemon);

 private:
  /// The action that the process takes after run().
  enum class NextAction : std::uint8_t {
    exit,
    restart_bootstrap,  ///< this server is in the server list but has no data; it asks its peers again for its id
    reopen,             ///< after the node was quarantined, or was asked to rejoin or to recover
    wait_until_added,   ///< this listed server was removed, and may be added again
  };

  Daemon(const ServerOptions& options, std::span<Product* const> products, const consensus::Protocol& protocol,
         cluster::Opening opening, NodeResources resources, EventLog& log, SystemdNotifier& systemd);

  // node::NodeEvents
  void on_notice(const node::Notice& notice) override { log_.log_notice(notice); }
  void on_ready() override;
  void on_failed(const Error& reason) override;
  void on_must_restart(const Error& reason) override;
  void on_lost_data(const Error& reason) override;
  void on_removed(std::string_view reason) override;
  void on_moved() override;
  void on_link_event(NodeId peer, peer::LinkEvent update) override;
  [[nodiscard]] std::vector<peer::MemberNames> configured_names() const override;
  [[nodiscard]] history::Reading read_syncs() override;
  [[nodiscard]] std::vector<health::ResourceUsage> client_resources() const override;
  void report_files(health::NodeReport& report) const override;
  [[nodiscard]] health::ServiceReport describe_absent(GroupId group) const override;
  // TraceSink
  void trace(const TraceEvent& event) override { traces_.count(event); }

  [[nodiscard]] Status open_audit_log();
  void on_second(std::uint64_t);
  [[nodiscard]] Status open_node(const cluster::StartSettings& settings);
  void record_cluster_version();
  void restore_backup_points();
  [[nodiscard]] std::vector<BackupPoint> backup_points() const;
  [[nodiscard]] Status open_services();
  [[nodiscard]] Result<node::NodeOptions> node_options();
  [[nodiscard]] bool has_damaged_records() const;
  void close();

  [[nodiscard]] NextAction next_action() const { return stop_requested_ ? NextAction::exit : next_action_; }
  void watch_for_stop(std::uint64_t);
  void restart_for(const group::QuorumRecovery& recovery);
  void begin_graceful_stop();
  void log_evicted_client(std::string_view remote, std::size_t bytes);
  [[nodiscard]] std::string metrics_text() const;

  const ServerOptions& options_;
  const std::span<Product* const> products_;
  const consensus::Protocol& protocol_;
  const cluster::Opening opening_;
  const ClusterIdentity& identity_ = opening_.identity;
  EventLog& log_;
  SystemdNotifier& systemd_;
  // The following members are constructed in this order, and destroyed in reverse order.
  std::unique_ptr<AuditLog> audit_log_;
  NodeResources resources_;
  posix::EventLoop& loop_;
  CrashRecord crash_record_{resources_, log_};
  LastMembers last_members_{options_.member.data_dir, resources_.directory->data_dir_id()};
  posix::SystemEntropy entropy_;
  const std::unique_ptr<env::Compressor> compressor_ = env::make_zstd_compressor(loop_.shared_task_runner());
  TraceCounts traces_;
  rpc::ClientMemory client_memory_{
      options_.clients.max_memory_bytes, loop_, loop_,
      [this](std::string_view remote, std::size_t bytes) { log_evicted_client(remote, bytes); }};
  admission::Admission admission_{loop_, loop_, &client_memory_};
  admission::ConnectionLimit connections_{[this](std::string_view host) { return client_memory_.may_keep(0, host); }};
  MemberRecords records_{options_, resources_, entropy_};
  std::unique_ptr<posix::TcpTransport> transport_;
  std::unique_ptr<tls::TlsTransport> peers_;  ///< wraps `transport_`
  std::unique_ptr<FaultFile> faults_;         ///< null, except in `quorate dev` nodes
  std::unique_ptr<node::Node> node_;
  std::unique_ptr<ServiceFrontend> members_port_;  ///< serves the client URLs; null if a service such as etcd does
  std::vector<ServiceFrontend*> frontends_;
  std::unique_ptr<ResourceMonitor> resource_monitor_;  ///< null until run()
  std::unique_ptr<FileMonitor> file_monitor_;          ///< null until run()

  Status ended_;  ///< an error: the node has failed, or could not be opened
  std::atomic<bool> stop_requested_{false};
  std::optional<GracefulStop> graceful_stop_;  ///< set once the stop has begun
  std::vector<BackupPoint> points_at_stop_;
  Instant next_eviction_log_{};
  NextAction next_action_ = NextAction::exit;
  bool was_ready_ = false;
  bool is_removed_ = false;
};

}  // namespace quorate::server
