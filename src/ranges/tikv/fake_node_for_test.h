#pragma once
// The API on top of fake ranges, which respond only when the test says so, and fake calls, which record their output.
//
// Nodes 1 to 3 are up; this one is 1. Range 1 has the keys below "g", range 2 those below "p", range 3 the rest.

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/tikv/api.h"
#include "simulator/fakes/loop.h"

namespace quorate::ranges::tikv::testing {

struct FakeRanges final : Ranges {
  explicit FakeRanges(KeySpaceKind own) : kind(own) {
    for (const std::uint64_t n : {1U, 2U, 3U}) {
      const std::string name = "n" + std::to_string(n);
      table.nodes[NodeId(n)] = {.id = NodeId(n), .name = name, .address = name + ":20160"};
      members.push_back({.id = NodeId(n), .name = name});
    }
    add(1, "", "g");
    add(2, "g", "p");
    add(3, "p", "");
  }
  void add(std::uint64_t id, const std::string& from, const std::string& to) {
    const bool is_raw = kind == KeySpaceKind::raw;
    const std::string start = is_raw ? from : mvcc::encode_bound(from);
    const std::string end = is_raw ? to : mvcc::encode_bound(to);
    RangeEntry& entry = table.ranges[start];
    entry.descriptor = {.id = RangeId(id),
                        .start = start,
                        .end = end,
                        .version = 5,
                        .voters = {NodeId(1), NodeId(2), NodeId(3)},
                        .members_index = LogIndex(9)};
    table.by_id[RangeId(id)] = &entry;
  }
  /// Completes the oldest request.
  void reply(const Reply& with) { requested.extract(requested.begin()).mapped().second(with); }
  /// Completes the oldest call for a timestamp, and returns its count or its timestamp.
  std::uint64_t give(const Result<mvcc::Timestamp>& with) {
    const auto [number, to] = numbers.extract(numbers.begin()).mapped();
    to(with);
    return number;
  }
  Ticket change_safe_point(const std::string& which, mvcc::Timestamp at, TimestampTo to) {
    last_change = which + " at " + std::to_string(at);
    numbers[++last_ticket] = {at, to};
    return last_ticket;
  }

  Ticket submit(Request request, Instant /*deadline*/, ReplyCallback to, Duration wait) override {
    requested[++last_ticket] = {std::move(request), to};
    lock_wait = wait;
    return last_ticket;
  }
  Ticket read_slice(std::uint64_t view, Instant deadline, ReplyCallback to) override {
    return submit({.operation = Dump{.view = view}}, deadline, to, {});
  }
  void end_view(std::uint64_t view) override { ended_views.push_back(view); }
  Ticket route(Request request, Instant deadline, ReplyCallback to) override {
    return submit(std::move(request), deadline, to, {});
  }
  Ticket timestamps(std::uint32_t count, Instant /*deadline*/, TimestampTo to) override {
    numbers[++last_ticket] = {count, to};
    return last_ticket;
  }
  Ticket raise_safe_point(mvcc::Timestamp at, Instant /*deadline*/, TimestampTo to) override {
    return change_safe_point("gc", at, to);
  }
  Ticket raise_txn_safe_point(mvcc::Timestamp at, Instant /*deadline*/, TimestampTo to) override {
    return change_safe_point("txn", at, to);
  }
  Ticket set_service_safe_point(std::string name, mvcc::Timestamp at, Duration ttl, Instant /*deadline*/,
                                TimestampTo to) override {
    return change_safe_point(name + " for " + std::to_string(ttl / std::chrono::seconds(1)) + " s", at, to);
  }
  Ticket split(SplitCommand command, Instant /*deadline*/, Callback<const Status&> to) override {
    splits[++last_ticket] = {std::move(command), to};
    return last_ticket;
  }
  void abandon(Ticket ticket) override {
    const std::size_t erased = requested.erase(ticket) + splits.erase(ticket) + numbers.erase(ticket);
    QUORATE_ASSERT(erased == 1, "only an open request is abandoned", ticket);
  }
  const KeySpaceOptions& options() const override { return settings; }
  mvcc::Timestamp safe_timestamp() override { return state.safe_point; }
  const RangeTable& range_table() const override { return table; }
  RangeView view_of(const RangeEntry& entry) const override {
    return {.descriptor = &entry.descriptor, .leader = leader};
  }
  std::optional<RangeView> locate(ByteView key) const override {
    const RangeEntry* const entry = table.find(key);
    return entry->descriptor.contains(key) ? std::optional(view_of(*entry)) : std::nullopt;
  }
  std::vector<NodeView> nodes() const override { return members; }
  const TransactionState& transaction_state() const override { return state; }
  NodeId timestamp_leader() const override { return leader; }

  const KeySpaceKind kind;
  KeySpaceOptions settings;
  RangeTable table;
  std::vector<std::uint64_t> ended_views;
  std::vector<NodeView> members;
  NodeId leader;
  TransactionState state;
  Duration lock_wait{};     ///< of the newest request
  std::string last_change;  ///< describes the newest call for a safe point
  Ticket last_ticket = 0;
  std::map<Ticket, std::pair<Request, ReplyCallback>> requested;
  std::map<Ticket, std::pair<SplitCommand, Callback<const Status&>>> splits;
  std::map<Ticket, std::pair<std::uint64_t, TimestampTo>> numbers;
};

struct FakeCall final : rpc::Call {
  explicit FakeCall(const rpc::Method& called) : own_method(called) {}

  const rpc::Method& method() const override { return own_method; }
  std::string_view remote() const override { return address; }
  std::string_view metadata(std::string_view /*key*/) const override { return {}; }
  Instant deadline() const override { return Instant::max(); }
  void send(std::span<const Buffer> parts) override {
    QUORATE_ASSERT(!code && missing_bytes == 0, "a finished call sends nothing, and messages do not mix");
    std::string& message = messages.emplace_back();
    for (const Buffer& part : parts) {
      message += part.view();
    }
  }
  void begin_message(std::size_t size) override {
    QUORATE_ASSERT(missing_bytes == 0, "the previous message is complete");
    missing_bytes = size;
    messages.emplace_back();
  }
  void add_part(Buffer bytes) override {
    QUORATE_ASSERT(bytes.size() <= missing_bytes, "a message has its announced size");
    missing_bytes -= bytes.size();
    messages.back() += bytes.view();
  }
  std::size_t unsent_bytes() const override { return unsent; }
  void pause_messages() override { is_paused = true; }
  void resume_messages() override { is_paused = false; }
  void finish(rpc::Code with, std::string_view reason) override {
    QUORATE_ASSERT(!code, "a call finishes once");
    code = with;
    text = reason;
  }

  const rpc::Method& own_method;
  std::string address;
  std::vector<std::string> messages;
  std::size_t missing_bytes = 0;  ///< of the last message
  std::size_t unsent = 0;
  bool is_paused = false;
  std::optional<rpc::Code> code;
  std::string text;
};

struct FakeNode {
  explicit FakeNode(KeySpaceKind kind, bool has_admission = false) : admits(has_admission), ranges(kind) {}

  const bool admits;
  fakes::TestLoop loop;
  FakeRanges ranges;
  rpc::ClientMemory memory{1U << 30, loop, loop, {}};
  admission::Admission admission{loop, loop, &memory};
  Api api{{.ranges = ranges,
           .loop = loop,
           .clock = loop,
           .cluster = ClusterId(77),
           .self = NodeId(1),
           .kind = ranges.kind,
           .admission = admits ? &admission : nullptr,
           .memory = &memory},
          {.name = "n1", .address = "n1:20160"}};
};

}  // namespace quorate::ranges::tikv::testing
