#include "ranges/tikv/destroy_range_handler.h"

#include "ranges/tikv/api_for_test.h"

namespace quorate::ranges::tikv {
namespace {

/// The ranges are split at "g" and "p".
class DestroyRange : public testing::ApiTest {
 protected:
  DestroyRange() : ApiTest(KeySpaceKind::transactional, /*has_admission=*/true) {}

  static std::string interval(const std::string& from, const std::string& to, codec::FieldWriter context = {}) {
    return codec::FieldWriter().bytes(1, context.take()).bytes(2, from).bytes(3, to).take();
  }
  const testing::FakeCall& destroy(const std::string& request = interval("a", "b")) {
    return store("UnsafeDestroyRange", request);
  }
  static std::string outcome_of(const testing::FakeCall& made) {
    if (!made.code) {
      return "pending";
    }
    if (made.messages == testing::Texts{""}) {
      return "done";
    }
    return "failed";
  }
  /// Completes the requests to the ranges, and returns the first letters of their bounds.
  std::string erase_all() {
    std::string steps;
    while (!ranges.requested.empty() && steps.size() < 100) {
      const auto step =
          std::get<mvcc::EraseRange>(std::get<mvcc::Operation>(ranges.requested.begin()->second.first.operation));
      steps.append(step.from.view().substr(0, 1)).append("-").append(step.to.view().substr(0, 1)).append(" ");
      ranges.reply({.code = ReplyCode::done});
    }
    return steps;
  }
};

TEST_F(DestroyRange, ErasesExactlyTheIntervalOfAValidRequest) {
  const struct {
    const char* description;
    std::string request;
    const char* expected;
  } rows[] = {
      {"within a range", interval("a", "c"), "a-c done"},
      {"up to the end of a range", interval("a", "g"), "a-g done"},
      {"into the last range", interval("a", "x"), "a-g g-p p-x done"},
      {"without an end", interval("h", ""), "h-p p- done"},
      {"empty", interval("c", "c"), "done"},
      {"reversed", interval("c", "a"), "done"},
      {"the longest bounds", interval(std::string(kMaxKeyBytes, 'a'), std::string(kMaxKeyBytes, 'b')), "a-b done"},
      {"a long start", interval(std::string(kMaxKeyBytes + 1, 'a'), "b"), "failed"},
      {"a long end", interval("a", std::string(kMaxKeyBytes + 1, 'b')), "failed"},
      {"API V2", interval("a", "b", codec::FieldWriter().number(21, 2)), "failed"},
      {"another cluster", interval("a", "b", codec::FieldWriter().number(35, 12345)), "failed"},
      {"truncated before its end", interval("a", "b").substr(0, 7), "failed"},
      {"a malformed context", codec::FieldWriter().bytes(1, "\xff").take(), "failed"},
  };
  for (const auto& row : rows) {
    const testing::FakeCall& made = destroy(row.request);
    const std::string steps = erase_all();
    EXPECT_EQ(steps + outcome_of(made), row.expected) << row.description;
  }
}

TEST_F(DestroyRange, AFloodWaitsAndAnotherAddressPasses) {
  for (int count = 0; count < 100; ++count) {
    EXPECT_EQ(outcome_of(destroy()), "pending");
  }
  EXPECT_EQ(ranges.requested.size(), 16U);
  client_address = "10.0.0.2:1";
  EXPECT_EQ(outcome_of(destroy()), "pending");
  EXPECT_EQ(ranges.requested.size(), 17U);
  while (!erase_all().empty()) {
    loop.pass(std::chrono::milliseconds(1));
  }
  EXPECT_TRUE(std::ranges::all_of(calls, [](const auto& made) { return outcome_of(made) == "done"; }));
}

TEST_F(DestroyRange, WaitsTwentySecondsForARangeThatIsNotListed) {
  ranges.add(1, "", "a");
  const testing::FakeCall& made = destroy();
  loop.pass(std::chrono::seconds(19));
  EXPECT_EQ(outcome_of(made), "pending");
  loop.pass(std::chrono::seconds(1));
  EXPECT_EQ(outcome_of(made), "failed");
}

TEST_F(DestroyRange, RetriesUnlessTheRequestIsInvalidOrTheNodeStops) {
  const testing::FakeCall &busy = destroy(), &invalid = destroy(), &stopped = destroy();
  ranges.reply({.code = ReplyCode::busy});
  ranges.reply({.code = ReplyCode::invalid});
  api.begin_graceful_stop();
  ranges.reply({.code = ReplyCode::busy});
  EXPECT_EQ(outcome_of(busy), "pending");
  EXPECT_EQ(outcome_of(invalid), "failed");
  EXPECT_EQ(outcome_of(stopped), "failed");
}

TEST_F(DestroyRange, AbandonsItsRequestsWhenTheApiIsDestroyed) {
  {
    Api other({.ranges = ranges,
               .loop = loop,
               .clock = loop,
               .cluster = ClusterId(77),
               .self = NodeId(1),
               .kind = ranges.kind},
              {});
    testing::FakeCall& made = calls.emplace_back(*other.find("/tikvpb.Tikv/UnsafeDestroyRange"));
    other.on_call(made);
    other.on_message(made, Buffer::copy_of(interval("a", "b")));
    EXPECT_EQ(ranges.requested.size(), 1U);
  }
  EXPECT_TRUE(ranges.requested.empty());
}

}  // namespace
}  // namespace quorate::ranges::tikv
