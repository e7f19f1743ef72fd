// Handwritten histories: the checker accepts the legal ones, and names the rule that each other one breaks.

#include "ranges/sim/checker.h"

#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace quorate::ranges::simulated {
namespace {

constexpr RangeId kLeft(1);
constexpr RangeId kRight(2);

Pair pair_of(const char* key, const char* value, std::uint64_t ttl_s = 0) {
  return {Buffer::copy_of(key), Buffer::copy_of(value), ttl_s};
}
Request put_of(RangeId range, std::uint64_t version, const char* key, const char* value, std::uint64_t ttl_s = 0) {
  return {range, version, Put{{pair_of(key, value, ttl_s)}}};
}
Request get_of(RangeId range, std::uint64_t version, const char* key) {
  return {range, version, Get{{Buffer::copy_of(key)}}};
}
std::string rule_of(const std::string& violation) { return violation.substr(0, violation.find(':')); }

/// One range with all keys, in version 1.
class HandMadeHistory : public ::testing::Test {
 protected:
  HandMadeHistory() {
    states[kLeft].descriptor = {.id = kLeft, .version = 1, .voters = {NodeId(1)}};
    EXPECT_EQ(checker.on_bootstrapped(states[kLeft], {}), "");
  }

  /// The next entry of the range; `states` has its result.
  std::string apply(const Request& request, const Reply& reply = {}) {
    const LogIndex index(2 + entries[request.range]++);
    return rule_of(checker.on_command_applied({index, checker.clocks.latest, request, reply, states[request.range]}));
  }
  void write(const Request& request) {
    const Checker::Call call = checker.on_request(request);
    EXPECT_EQ(apply(request), "");
    EXPECT_EQ(checker.on_reply(call, {}), "");
  }
  std::string read(const Request& request, std::vector<Pair> pairs) {
    return rule_of(checker.on_reply(checker.on_request(request), {.pairs = std::move(pairs)}));
  }
  std::string split(const char* left_end, const char* right_start) {
    Descriptor& left = states[kLeft].descriptor;
    left.version = 2;
    states[kRight].descriptor = {.id = kRight, .start = right_start, .version = 2, .voters = left.voters};
    left.end = left_end;
    return apply({kLeft, 1, Split{}}, {.ranges = {left, states[kRight].descriptor}});
  }
  std::string absorb() {
    states[kLeft].descriptor.end = "";
    states[kLeft].descriptor.version = 3;
    return apply({kLeft, 2, Absorb{merge}});
  }

  Checker checker;
  std::map<RangeId, RangeState> states;
  std::map<RangeId, std::uint64_t> entries;
  const Merge merge{.target = kLeft, .source = kRight};
};

TEST_F(HandMadeHistory, AReadSeesOneMomentBetweenItsRequestAndItsResponse) {
  write(put_of(kLeft, 1, "a", "1"));
  write(put_of(kLeft, 1, "b", "1"));
  const Request scan{kLeft, 1, Scan{.limit = 9}};
  const Checker::Call call = checker.on_request(scan);
  write(put_of(kLeft, 1, "a", "2"));
  write(put_of(kLeft, 1, "b", "2"));
  const auto scan_with = [&](const char* a, const char* b) {
    return rule_of(checker.on_reply(call, {.pairs = {pair_of("a", a), pair_of("b", b)}}));
  };
  EXPECT_EQ(scan_with("1", "1"), "");
  EXPECT_EQ(scan_with("2", "1"), "");
  EXPECT_EQ(scan_with("1", "2"), "RG-1") << "no moment had these two";
  EXPECT_EQ(read(get_of(kLeft, 1, "a"), {pair_of("a", "1")}), "RG-1") << "stale";
  EXPECT_EQ(read(get_of(kLeft, 1, "a"), {}), "RG-1") << "lost";
  EXPECT_EQ(read(get_of(kLeft, 1, "c"), {pair_of("c", "1")}), "RG-1") << "never written";
  EXPECT_EQ(read(scan, {pair_of("a", "2")}), "RG-1") << "ends before its limit";
  EXPECT_EQ(read({kLeft, 1, Scan{.limit = 1, .is_backward = true}}, {pair_of("b", "2")}), "");
  EXPECT_EQ(read({kLeft, 1, Scan{.limit = 1, .is_backward = true}}, {pair_of("a", "2")}), "RG-1");
  EXPECT_EQ(read({kLeft, 1, Checksum{}}, {}), "RG-1");
}

TEST_F(HandMadeHistory, AKeyExpiresNeitherEarlyNorLate) {
  write(put_of(kLeft, 1, "a", "1", 5));
  EXPECT_EQ(read(get_of(kLeft, 1, "a"), {}), "RG-1");
  checker.clocks = {.earliest = {0}, .latest = {9000}};
  EXPECT_EQ(read(get_of(kLeft, 1, "a"), {}), "");
  EXPECT_EQ(read(get_of(kLeft, 1, "a"), {pair_of("a", "1", 1)}), "");
  checker.clocks.earliest = {9000};
  EXPECT_EQ(read(get_of(kLeft, 1, "a"), {pair_of("a", "1", 1)}), "RG-1");
}

TEST_F(HandMadeHistory, TheResponseToAWriteIsTrue) {
  const auto send_put = [&](const char* value) { return checker.on_request(put_of(kLeft, 1, "a", value)); };
  EXPECT_EQ(rule_of(checker.on_reply(send_put("not executed"), {})), "RG-2");

  EXPECT_EQ(checker.on_reply(send_put("refused"), {.code = ReplyCode::not_leader}), "");
  EXPECT_EQ(apply(put_of(kLeft, 1, "a", "refused")), "RG-2");

  EXPECT_EQ(checker.on_reply(send_put("late"), {.code = ReplyCode::unknown}), "");
  EXPECT_EQ(apply(put_of(kLeft, 1, "a", "late")), "");
  EXPECT_EQ(apply(put_of(kLeft, 1, "a", "late")), "RG-2") << "twice";

  const Checker::Call denied = send_put("denied");
  EXPECT_EQ(apply(put_of(kLeft, 1, "a", "denied")), "");
  EXPECT_EQ(rule_of(checker.on_reply(denied, {.code = ReplyCode::unavailable})), "RG-2");

  const Request swap{kLeft, 1, CompareAndSwap{pair_of("a", "swapped"), std::nullopt}};
  (void)checker.on_request(swap);
  EXPECT_EQ(apply(swap), "RG-1") << "the key exists";
}

TEST_F(HandMadeHistory, OnlyTheRangeThatHasAKeyServesIt) {
  write(put_of(kLeft, 1, "x", "1"));
  ASSERT_EQ(split("m", "m"), "");
  EXPECT_EQ(read(get_of(kRight, 2, "x"), {pair_of("x", "1")}), "");
  EXPECT_EQ(read(get_of(kLeft, 1, "x"), {pair_of("x", "1")}), "RG-3");
  EXPECT_EQ(read(get_of(kLeft, 2, "x"), {pair_of("x", "1")}), "RG-3");
  EXPECT_EQ(apply(put_of(kLeft, 1, "a", "old version")), "RG-3");
  EXPECT_EQ(apply(put_of(kLeft, 2, "x", "outside")), "RG-3");

  states[kRight].merge = merge;
  ASSERT_EQ(apply({kRight, 2, Seal{merge}}), "");
  EXPECT_EQ(read(get_of(kRight, 2, "x"), {pair_of("x", "1")}), "RG-3");
  EXPECT_EQ(apply(put_of(kRight, 2, "x", "sealed")), "RG-3");
  ASSERT_EQ(absorb(), "");
  EXPECT_EQ(read(get_of(kLeft, 3, "x"), {pair_of("x", "1")}), "");
}

TEST_F(HandMadeHistory, RangesDoNotOverlap) { EXPECT_EQ(split("n", "m"), "RG-3"); }

TEST_F(HandMadeHistory, OnlyASealedRangeIsAbsorbed) {
  ASSERT_EQ(split("m", "m"), "");
  EXPECT_EQ(absorb(), "RG-3");
}

TEST_F(HandMadeHistory, ReplicasAreEqualFromTheirCreationOn) {
  const Request put = put_of(kLeft, 1, "x", "1");
  write(put);
  RangeState other = states[kLeft];
  other.size_bytes = 1;
  EXPECT_EQ(rule_of(checker.on_command_applied({LogIndex(2), {}, put, {}, other})), "RG-4");

  ASSERT_EQ(split("m", "m"), "");
  write(put_of(kRight, 2, "x", "2"));
  const auto seen = [&](const RangeState& state, const std::vector<Pair>& keys) {
    return rule_of(checker.on_seen(LogIndex(1), state, keys));
  };
  EXPECT_EQ(seen(states[kRight], {pair_of("x", "1")}), "");
  EXPECT_EQ(seen(states[kRight], {pair_of("x", "2")}), "RG-4");
  EXPECT_EQ(seen(states[kRight], {}), "RG-4");
  other = states[kRight];
  other.descriptor.voters.emplace_back(2);
  EXPECT_EQ(seen(other, {pair_of("x", "1")}), "RG-4");
}

}  // namespace
}  // namespace quorate::ranges::simulated
