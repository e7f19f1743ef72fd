#pragma once
// One running node: a loop, a log, links to the other members, a record store, and the services that it hosts.
//
// Order of a start: identity and lock, files, engine, log, the services' groups, their front ends, links to peers. The
// node is "ready" when each service is, and a new member has its votes. Everything runs on the thread that calls run().

#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/trace.h"
#include "consensus/contract/protocol.h"
#include "group/host/host.h"
#include "server/config/options.h"
#include "server/extra_service.h"
#include "server/hosted_service.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"

namespace quorate::server {

class Node final : public group::HostEvents, public TraceSink {
 public:
  /// Hosts the service that the cluster's protocol serves: etcd's API, or a register if there is no log. `extra`
  /// services need a log. `options` must be complete. An error says what failed, why, and what to do.
  [[nodiscard]] static Result<std::unique_ptr<Node>> open(ServeOptions options, std::span<const ExtraService> extra,
                                                          EventLog& log);
  ~Node() override;
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  /// Serves until stop(). Returns an error if the node could not continue.
  [[nodiscard]] Status run();
  /// Begins an orderly stop. May be called on any thread and in a signal handler.
  void stop() noexcept;
  /// Destroys a node after run(). Returns true if the process must open another one. A removed server of a zoo.cfg
  /// blocks here until it is added again.
  [[nodiscard]] static Result<bool> finish(std::unique_ptr<Node> node);

  void on_stopped(const Error& why) override;
  void on_peer_rejected(NodeId node, std::string_view why) override;
  void on_link_news(NodeId node, peer::LinkNews news) override;
  void on_removed(std::string_view why) override;
  group::JoinAnswer on_join_asked(std::string_view question) override;
  void trace(const TraceEvent& event) override;

 private:
  struct Parts;
  /// The next step of the process after run().
  enum class Sequel : std::uint8_t {
    exit,
    begin_again,       ///< this server of a zoo.cfg has no data, and must ask the others again who it is
    wait_until_added,  ///< this server of a zoo.cfg was removed, and may be added again
  };

  Node(ServeOptions options, const consensus::Protocol& protocol, ClusterIdentity identity, EventLog& log);
  [[nodiscard]] Sequel sequel() const;
  [[nodiscard]] bool is_only_voter() const;
  [[nodiscard]] Status open_state(std::span<const ExtraService> extra);
  [[nodiscard]] bool are_records_damaged(const Error& why) const;
  /// Renames the engine's directory, so that the next one to be opened is empty.
  [[nodiscard]] Status lay_records_aside(const Error& why);
  /// Destroys the running parts in the necessary order.
  void close();
  [[nodiscard]] Status open_records_and_groups(std::span<const ExtraService> extra);
  [[nodiscard]] Status open_records();
  [[nodiscard]] Status open_host();
  [[nodiscard]] Status open_services(std::span<const ExtraService> extra);
  /// If this member has a zoo.cfg: lets the empty servers of that file join.
  void open_admission();
  void report_recovery();
  [[nodiscard]] Status check_absent_groups() const;
  [[nodiscard]] Status open_front_ends();
  [[nodiscard]] node::Surroundings surroundings() const;
  [[nodiscard]] NodeContext context();
  [[nodiscard]] ZnodeReader znode_reader() const;
  void on_service_ready();
  void watch_for_stop(std::uint64_t);
  /// The steps of an orderly stop. First clients get GOAWAY and another member gets the leadership, while requests in
  /// progress are answered. Then the connections end, then the loop.
  void begin_to_stop();
  void end_when_answered(std::uint64_t);
  void leave_loop(std::uint64_t);
  /// Calls `visit(group, status)` for each group.
  template <class Visit>
  void for_each_group(const Visit& visit) const;
  [[nodiscard]] bool is_member_of_a_group() const;
  [[nodiscard]] bool leads_others() const;
  [[nodiscard]] std::string name_of(NodeId member) const;
  [[nodiscard]] NodeCondition condition() const;
  [[nodiscard]] std::string metrics_text() const;

  ServeOptions options_;
  const consensus::Protocol& protocol_;
  ClusterIdentity identity_;
  EventLog& log_;
  Status ended_;
  bool removed_ = false;
  Sequel sequel_ = Sequel::exit;
  bool read_damaged_records_ = false;  ///< records could not be read, which ended this node
  bool records_laid_aside_ = false;    ///< by this start or an earlier one
  std::unique_ptr<Parts> parts_;
};

}  // namespace quorate::server
