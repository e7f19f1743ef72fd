#pragma once
// The API over ranges that answer only when the test says so, and calls that keep what they get.
//
// Nodes 1 to 3 are up; this one is 1. Range 1 has the keys below "g", range 2 those below "p", range 3 the rest.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "ranges/tikv/api.h"
#include "testing/fakes/loop.h"

namespace quorate::tikv::testing {

struct FakeRanges final : Ranges {
  FakeRanges() {
    for (const std::uint64_t n : {1U, 2U, 3U}) {
      const std::string name = "n" + std::to_string(n);
      table.nodes[NodeId(n)] = {.id = NodeId(n), .name = name, .address = name + ":20160"};
      members.push_back({.id = NodeId(n), .name = name});
    }
    add(1, "", "g");
    add(2, "g", "p");
    add(3, "p", "");
  }
  void add(std::uint64_t id, const std::string& start, const std::string& end) {
    ranges::RangeEntry& entry = table.ranges[start];
    entry.descriptor = {.id = ranges::RangeId(id),
                        .start = start,
                        .end = end,
                        .version = 5,
                        .voters = {NodeId(1), NodeId(2), NodeId(3)},
                        .members_index = LogIndex(9)};
    table.by_id[ranges::RangeId(id)] = &entry;
  }
  /// Answers the oldest request.
  void reply(const ranges::Reply& with) { asked.extract(asked.begin()).mapped().second(with); }

  ranges::Ticket submit(ranges::Request request, Instant /*deadline*/, ranges::ReplyTo to) override {
    asked[++last_ticket] = {std::move(request), to};
    return last_ticket;
  }
  ranges::Ticket split(ranges::SplitOrder order, Instant /*deadline*/, Callback<const Status&> to) override {
    splits[++last_ticket] = {std::move(order), to};
    return last_ticket;
  }
  void abandon(ranges::Ticket ticket) override {
    const std::size_t erased = asked.erase(ticket) + splits.erase(ticket);
    QUORATE_ASSERT(erased == 1, "only an open request is abandoned", ticket);
  }
  const ranges::Directory& directory() const override { return table; }
  ranges::RangeView view_of(const ranges::RangeEntry& entry) const override {
    return {.descriptor = &entry.descriptor, .leader = leader};
  }
  std::optional<ranges::RangeView> locate(ByteView key) const override {
    const ranges::RangeEntry* const entry = table.find(key);
    return entry->descriptor.contains(key) ? std::optional(view_of(*entry)) : std::nullopt;
  }
  std::vector<ranges::NodeView> nodes() const override { return members; }

  ranges::Directory table;
  std::vector<ranges::NodeView> members;
  NodeId leader;
  ranges::Ticket last_ticket = 0;
  std::map<ranges::Ticket, std::pair<ranges::Request, ranges::ReplyTo>> asked;
  std::map<ranges::Ticket, std::pair<ranges::SplitOrder, Callback<const Status&>>> splits;
};

struct FakeCall final : rpc::Call {
  explicit FakeCall(const rpc::Method& called) : own_method(called) {}

  const rpc::Method& method() const override { return own_method; }
  std::string_view metadata(std::string_view /*key*/) const override { return {}; }
  Instant deadline() const override { return Instant::max(); }
  void send(std::span<const Buffer> parts) override {
    QUORATE_ASSERT(!code, "a finished call sends nothing");
    unread.insert(unread.end(), parts.begin(), parts.end());
    std::string& message = messages.emplace_back();
    for (const Buffer& part : parts) {
      message += part.view();
    }
  }
  void begin_message(std::size_t /*size*/) override {}
  void add_part(Buffer /*bytes*/) override {}
  std::size_t unsent_bytes() const override { return 0; }
  void pause_messages() override { is_paused = true; }
  void resume_messages() override { is_paused = false; }
  void finish(rpc::Code with, std::string_view why) override {
    QUORATE_ASSERT(!code, "a call finishes once");
    code = with;
    text = why;
  }

  const rpc::Method& own_method;
  std::vector<std::string> messages;
  std::vector<Buffer> unread;  ///< what a connection holds until the client reads it
  bool is_paused = false;
  std::optional<rpc::Code> code;
  std::string text;
};

struct FakeNode {
  storage::TestLoop loop;
  FakeRanges ranges;
  Api api{{.ranges = ranges, .loop = loop, .clock = loop, .cluster = ClusterId(77), .self = NodeId(1)},
          {.name = "n1", .address = "n1:20160"}};
};

}  // namespace quorate::tikv::testing
