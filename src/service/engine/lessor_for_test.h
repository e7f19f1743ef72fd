#pragma once
// Three request engines on a scripted cluster, over a state that has only leases. Every lease has a TTL of 10 s. The
// election timeout is 1 s, and the leader checks for expired leases every 500 ms.

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "group/state_machine/lease_checkpoint.h"
#include "service/engine/request_engine.h"
#include "simulator/fakes/scripted_cluster_for_test.h"

namespace quorate::service::lease_test {

using namespace std::chrono_literals;
using Lost = consensus::Dropped::Outcome;

class Node final : public fakes::ScriptedReplica<fakes::ScriptedCluster<Node>>, private ServiceState {
 public:
  Node(fakes::ScriptedCluster<Node>& all, NodeId number)
      : ScriptedReplica(all, number),
        context({.max_pending_requests = 8}, GroupId(1), number, Incarnation(1), all.loop, all.loop, all.traces,
                *this) {
    engine.attach(*this);
  }

  group::GroupEvents& events() override { return engine; }
  group::WorkStatus apply(const EntryId& /*entry*/, const Buffer& bytes, Callback<> /*ready*/) override {
    const group::Command command = group::decode_command(bytes.view()).value();
    if (command.header.kind == checkpoint_kind()) {
      group::apply_checkpoint(command.request, leases, [](std::int64_t, const Expiring&) {});
    } else {
      leases.erase(id_in(command.request).value());
      engine.expiry().on_removed(id_in(command.request).value());
    }
    if (Request* request = engine.on_applied(command.header.request)) {
      engine.complete(*request, {});
    }
    return group::WorkStatus::done;
  }

  std::map<std::int64_t, Expiring> leases;
  bool denies_access = false;
  EngineContext context;
  RequestEngine engine{context};

 private:
  std::optional<Version> first_version_of(std::uint8_t, ByteView) const override { return Version(); }
  std::optional<FailureCode> check_caller(const Request&) const override {
    return denies_access ? std::optional(FailureCode()) : std::nullopt;
  }
  std::vector<Expiring> expiring() const override {
    std::vector<Expiring> all;
    for (const auto& [number, lease] : leases) {
      all.push_back(lease);
    }
    return all;
  }
  std::optional<std::int64_t> id_in(ByteView query) const override {
    return query.empty() ? std::nullopt : std::optional<std::int64_t>(std::stoll(std::string(query)));
  }
  Buffer describe(const Request&, std::int64_t, const LeaseExpiryTimes::View& times) const override {
    const auto seconds = std::chrono::round<std::chrono::seconds>(times.remaining).count();
    return Buffer::adopt(times.state == LeaseExpiryTimes::State::unknown ? "gone" : std::to_string(seconds) + " s");
  }
  std::uint8_t checkpoint_kind() const override { return 1; }
  InternalCommand revoke_command(std::int64_t lease) const override {
    return {2, Buffer::adopt(std::to_string(lease))};
  }
};

struct Query {
  void complete(std::uint64_t, const Response& response) {
    outcome = response.outcome;
    text = response.body.view();
  }

  Ticket ticket = 0;
  std::optional<Outcome> outcome;
  std::string text = "waits";  ///< then "gone", or the time left
};

struct Cluster : fakes::ScriptedCluster<Node> {
  /// `first` is the first leader; 0: none.
  explicit Cluster(std::uint64_t first = 1) {
    for (std::uint64_t n = 1; n <= 3; ++n) {
      nodes.push_back(std::make_unique<Node>(*this, NodeId(n)));
    }
    elect(first);
    (*this)[1].engine.on_term_applied(term);
    settle();
  }
  ~Cluster() { destroy_nodes(); }

  Lessor& lessor(std::uint64_t n = 1) { return (*this)[n].engine.expiry(); }
  std::uint64_t& idle_ms(std::int64_t lease = 7) { return (*this)[1].leases.at(lease).idle_ms; }
  /// Creates a lease on all nodes, without a log entry.
  void grant(std::int64_t lease = 7, std::uint64_t idle = 0) {
    for (const auto& node : nodes) {
      node->engine.expiry().on_created(node->leases[lease] = {lease, 10s, idle});
    }
  }
  /// Node 1 begins a new term, in which it has inherited lease 7.
  void inherit(std::uint64_t idle) {
    grant(7, idle);
    elect(1);
  }
  const Query& ask(RequestKind kind, std::uint64_t n, ByteView lease) {
    Query& query = queries.emplace_back();
    query.ticket = (*this)[n].engine.query_expiry(kind, Buffer::copy_of(lease), Instant::max(),
                                                  ResponseCallback::to<&Query::complete>(&query));
    settle();
    return query;
  }
  const Query& renew(std::uint64_t n = 1, ByteView lease = "7") { return ask(RequestKind::renew, n, lease); }
  const Query& time_left(std::uint64_t n = 1) { return ask(RequestKind::time_to_live, n, "7"); }
  /// From now on, only confirm() completes a read round.
  void hold_rounds() {
    has_quorum = drops_reads = false;
    reads.clear();
  }
  void confirm(std::size_t round) {
    (*this)[reads.at(round).node.value()].engine.on_read_ready(reads.at(round).request_id);
    settle();
  }
  int forwarded() { return static_cast<int>(traces.counts["service.question_forwarded"]); }

  std::deque<Query> queries;
};

}  // namespace quorate::service::lease_test
