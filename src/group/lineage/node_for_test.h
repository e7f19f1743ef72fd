#pragma once
// A fixture for tests of histories: the node n1, with fakes for its log and for the links to its peers.

#include <map>
#include <set>
#include <vector>

#include <gtest/gtest.h>

#include "group/fakes_for_test.h"
#include "group/lineage/lineage_message.h"

namespace quorate::group {

/// Links that a test connects one by one. It keeps the last summary that was sent to each peer.
class SummaryMesh final : public FakeMesh {
 public:
  using FakeMesh::FakeMesh;

  bool send(NodeId to, peer::Channel, GroupId, std::span<const Buffer> parts) override {
    std::string bytes;
    for (const Buffer& part : parts) {
      bytes.append(part.view());
    }
    const Buffer whole = Buffer::adopt(bytes);
    GroupMessage message;
    EXPECT_TRUE(decode_message(whole, message));
    sent[to] = decode_lineage_message(message.lineage).value().summary.value();
    return true;
  }
  void exclude(NodeId node, const peer::Refusal& refusal) override {
    linked_at[node].reset();
    excluded[node] = refusal.code;
  }
  [[nodiscard]] bool checks_history_with(NodeId node) const override {
    return is_up(node) && !unchecked.contains(node);
  }
  [[nodiscard]] bool is_up(NodeId node) const override { return up_since(node).has_value(); }
  [[nodiscard]] std::optional<Instant> up_since(NodeId node) const override {
    return linked_at.contains(node) ? linked_at.at(node) : std::nullopt;
  }
  [[nodiscard]] std::vector<peer::LinkStatus> links() const override {
    std::vector<peer::LinkStatus> all;
    for (const auto& [node, since] : linked_at) {
      all.push_back({.node = node, .up = since.has_value()});
    }
    return all;
  }

  std::map<NodeId, std::optional<Instant>> linked_at;
  std::set<NodeId> unchecked;  ///< the peers that do not check histories
  std::map<NodeId, LogSummary> sent;
  std::map<NodeId, peer::RefusalCode> excluded;
};

/// The voters are n1, n2 and n3, and their links are up.
class NodeWithHistory : public testing::Test, public FakeHost {
 protected:
  using Nodes = std::vector<NodeId>;
  static constexpr NodeId kN1{1}, kN2{2}, kN3{3}, kN4{4}, kN5{5};
  static constexpr Duration kElectionTimeout = std::chrono::seconds(1);

  NodeWithHistory() {
    node_.mesh = &links_;
    node_.history.election_timeout = kElectionTimeout;
    core_.status.membership.voters = {kN1, kN2, kN3};
    connect(kN2);
    connect(kN3);
  }

  void connect(NodeId node) { links_.linked_at[node] = loop_.now(); }
  void disconnect(NodeId node) { links_.linked_at[node].reset(); }
  /// Appends one entry for each term, with the payload "own".
  void append(const std::vector<std::uint64_t>& terms) {
    for (const std::uint64_t term : terms) {
      core_.status.last = core_.status.last.next();
      log_.put(core_.status.last.value(), term, "own");
    }
  }
  static EntryId id(std::uint64_t index, std::uint64_t term) { return {LogIndex(index), Term(term)}; }
  static Lineage::Run run(std::uint64_t first, std::uint64_t last, std::uint64_t term, ByteView payload = "own") {
    return {LogIndex(first), LogIndex(last), Term(term), codec::crc32c(payload)};
  }

  SummaryMesh links_{events_};
  FakeCore::Script core_;
};

}  // namespace quorate::group
