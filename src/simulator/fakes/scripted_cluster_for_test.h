#pragma once
// A cluster for the unit tests of a service. It runs no consensus protocol: the test controls the leader, the committed
// entries and the links. A product derives its node from ScriptedReplica, and adds its service and state machine.
//
// Time passes only in pass(). A message between services takes kHop. A ReadIndex takes 2 x kHop, and so does an entry
// until it is applied.

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "env/memory/record_store.h"
#include "group/host/host.h"
#include "simulator/fakes/loop.h"
#include "simulator/fakes/traces.h"

namespace quorate::fakes {

template <class Cluster>
class ScriptedReplica : public group::Replica {
 public:
  ScriptedReplica(Cluster& the_cluster, NodeId the_id) : cluster(the_cluster), id(the_id), entropy(the_id.value()) {
    own.membership.voters = {NodeId(1), NodeId(2), NodeId(3)};
  }

  /// The service's listener.
  virtual group::GroupEvents& events() = 0;
  /// Applies one entry, like StateMachine::apply().
  virtual group::WorkStatus apply(const EntryId& entry_id, const Buffer& command, Callback<> ready) = 0;

  // Replica
  [[nodiscard]] bool propose(RequestId request_id, Buffer command, NodeId /*origin*/) override {
    if (has_backpressure) {
      return false;
    }
    if (own.role != consensus::Role::leader || cluster.leader != id || cluster.drops_proposals) {
      events().on_dropped(request_id, consensus::Dropped::Outcome::never);
    } else {
      cluster.append({cluster.term, std::move(command), id, request_id});
    }
    return true;
  }
  void read(RequestId request_id) override { cluster.begin_read({id, incarnation, request_id}); }
  bool send_service_message(NodeId to, Buffer message) override {
    return cluster.send({id, to, std::move(message)}, cluster.hops_behind_bulk_data);
  }
  bool send_urgent_service_message(NodeId to, Buffer message) override {
    return cluster.send({id, to, std::move(message)}, 0);
  }
  void transfer_leadership(NodeId to) override { transfers.push_back(to); }
  void reconfigure(RequestId request_id, consensus::Membership target,
                   std::vector<consensus::MemberUrls> urls) override {
    changes.push_back({request_id, std::move(target), std::move(urls)});
  }
  [[nodiscard]] std::vector<consensus::MemberProgress> progress() const override { return known_progress; }
  [[nodiscard]] std::vector<consensus::MemberUrls> member_urls() const override { return known_member_urls; }
  [[nodiscard]] std::optional<Instant> linked_since(NodeId) const override { return all_linked_since; }
  void pin_records(Callback<group::PinnedRecords> to) override { pins.push_back(to); }
  [[nodiscard]] consensus::CoreStatus status() const override { return own; }
  [[nodiscard]] Version version() const override { return runs_as; }
  [[nodiscard]] LogIndex committed() const override { return LogIndex(cluster.committed); }
  [[nodiscard]] LogIndex applied() const override { return LogIndex(next_entry); }
  [[nodiscard]] NodeId self() const override { return id; }

  /// Applies the committed entries, until the state machine pauses or waits for a record.
  void apply_committed(std::uint64_t = 0) {
    const Callback<> again = Callback<>::to<&ScriptedReplica::apply_committed>(this);
    for (; applies && !is_cut_off && next_entry < cluster.committed; ++next_entry) {
      const auto entry = cluster.log[next_entry];
      const group::WorkStatus work_status = apply({LogIndex(next_entry + 1), entry.term}, entry.command, again);
      if (work_status == group::WorkStatus::paused) {
        ++cluster.pauses;
        cluster.after_hops(1, again);
      }
      if (work_status != group::WorkStatus::done) {
        return;
      }
    }
  }

  Cluster& cluster;
  const NodeId id;
  std::uint64_t incarnation = 1;
  Instant all_linked_since;
  bool is_cut_off = false;  ///< no messages to or from other nodes, and no new entries
  bool has_backpressure = false;
  bool applies = true;
  std::size_t next_entry = 0;
  std::vector<Callback<group::PinnedRecords>> pins;
  std::vector<NodeId> transfers;                ///< requested leadership transfers
  std::vector<consensus::Reconfigure> changes;  ///< requested membership changes
  std::vector<consensus::MemberUrls> known_member_urls;
  std::vector<consensus::MemberProgress> known_progress;
  Version runs_as = kNewestVersion;
  consensus::CoreStatus own;  ///< the status that this node reports
  TestEntropy entropy;
  env::MemoryRecords memory;
};

template <class Node>
class ScriptedCluster {
 public:
  static constexpr Duration kHop = std::chrono::microseconds(100);
  struct Entry {
    Term term;
    Buffer command;
    NodeId proposer;
    RequestId request_id;
  };
  struct Flight {
    NodeId from;
    NodeId to;
    Buffer message;
  };
  struct ReadInFlight {
    NodeId node;
    std::uint64_t incarnation = 0;
    RequestId request_id;
  };

  Node& operator[](std::uint64_t number) { return *nodes[number - 1]; }
  void pass(Duration time) { loop.pass(time); }
  void settle() { pass(std::chrono::milliseconds(5)); }

  /// Tells one node who leads the current term.
  void announce(Node& node, NodeId leads) {
    const consensus::Role before = node.own.role;
    node.own.role = leads == node.id ? consensus::Role::leader : consensus::Role::follower;
    node.own.term = term;
    node.own.leader = leads;
    if (appends_no_op) {
      node.apply_committed();
    }
    node.events().on_role_changed({before, node.own.role, term, leads, "the test said so"});
  }
  /// Makes node `number` the leader (0: no leader). Nodes that are cut off do not learn of it.
  void elect(std::uint64_t number) {
    term = term.next();
    leader = NodeId(number);
    if (appends_no_op) {
      log.push_back({.term = term});
      committed = log.size();
    }
    for (auto& node : nodes) {
      if (!node->is_cut_off) {
        announce(*node, leader);
      }
    }
    loop.end_iteration();
  }
  /// Commits all appended entries, and applies them on the nodes where applying is not stopped.
  void commit() {
    committed = log.size();
    for (auto& node : nodes) {
      node->apply_committed();
    }
  }
  /// Drops the entries that are not committed, as after an election that a node with another log won.
  void lose_uncommitted(consensus::Dropped::Outcome outcome) {
    while (log.size() > committed) {
      const Entry entry = log.back();
      log.pop_back();
      (*this)[entry.proposer.value()].events().on_dropped(entry.request_id, outcome);
    }
    loop.end_iteration();
  }
  [[nodiscard]] bool is_linked(NodeId from, NodeId to) {
    return !(*this)[from.value()].is_cut_off && !(*this)[to.value()].is_cut_off && !broken.contains({from, to});
  }
  /// Delivers flights[number]. A test may call it to repeat a message.
  void deliver(std::uint64_t number) {
    const Flight flight = flights[number];
    if (is_linked(flight.from, flight.to)) {
      (*this)[flight.to.value()].events().on_service_message(flight.from, flight.message);
    }
  }

  // ---- for ScriptedReplica
  void after_hops(int hops, Callback<> fired) { loop.arm(loop.now() + kHop * hops, fired); }
  void append(Entry entry) {
    log.push_back(std::move(entry));
    if (commits) {
      committed = log.size();
      for (auto& node : nodes) {
        after_hops(2, Callback<>::to<&Node::apply_committed>(node.get()));
      }
    }
  }
  void begin_read(const ReadInFlight& request) {
    reads.push_back(request);
    after_hops(2, Callback<>::to<&ScriptedCluster::respond_to_read>(this, reads.size() - 1));
  }
  bool send(const Flight& flight, int extra_hops) {
    if (!is_linked(flight.from, flight.to)) {
      return false;
    }
    flights.push_back(flight);
    for (int i = 0; i < copies; ++i) {
      after_hops(1 + extra_hops + 7 * i, Callback<>::to<&ScriptedCluster::deliver>(this, flights.size() - 1));
    }
    return true;
  }

  TestLoop loop;
  TestTraces traces;
  NodeId leader;
  Term term;
  bool has_quorum = true;
  bool commits = true;           ///< commit each entry as soon as it is appended
  bool drops_proposals = false;  ///< like a core that is about to lose its leadership
  bool drops_reads = true;       ///< if false, a read that cannot be confirmed gets no response
  /// A new leader commits an empty entry. Each node applies it before its service learns of the leader.
  bool appends_no_op = false;
  /// A node applies what it can before a read is confirmed. If false, the reads of a node that lags are not confirmed.
  bool applies_before_reads = false;
  int copies = 1;                 ///< how often each message between services arrives
  int hops_behind_bulk_data = 0;  ///< how much longer the messages take that are not urgent
  int pauses = 0;                 ///< how often a state machine has paused
  std::set<std::pair<NodeId, NodeId>> broken;
  std::vector<Flight> flights;
  std::vector<ReadInFlight> reads;
  std::vector<Entry> log;
  std::size_t committed = 0;
  std::vector<std::unique_ptr<Node>> nodes;

 protected:
  /// The derived destructor must call this, because the nodes may use members of the derived class.
  void destroy_nodes() {
    loop.crash();
    nodes.clear();
  }

 private:
  void respond_to_read(std::uint64_t number) {
    const ReadInFlight request = reads[number];
    Node& reader = (*this)[request.node.value()];
    if (reader.incarnation != request.incarnation) {
      return;
    }
    if (applies_before_reads) {
      reader.apply_committed();
    }
    if (has_quorum && !leader.is_none() && is_linked(request.node, leader) &&
        (applies_before_reads || reader.next_entry >= committed)) {
      reader.events().on_read_ready(request.request_id);
    } else if (drops_reads) {
      reader.events().on_dropped(request.request_id, consensus::Dropped::Outcome::never);
    }
  }
};

}  // namespace quorate::fakes
