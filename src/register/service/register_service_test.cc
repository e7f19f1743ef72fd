#include "register/service/register_service.h"

#include <vector>

#include <gtest/gtest.h>

#include "simulator/fakes/loop.h"

namespace quorate::write_once {
namespace {

using RegisterOutcome = RegisterResponse::Outcome;

/// A replica that records its requests.
class RecordingReplica final : public group::CellReplica {
 public:
  [[nodiscard]] bool propose(RequestId request_id, Buffer, Buffer) override {
    proposed.push_back(request_id);
    return takes;
  }
  void read(RequestId request_id, Buffer) override { reads.push_back(request_id); }
  [[nodiscard]] consensus::CoreStatus status() const override { return {}; }

  bool takes = true;
  std::vector<RequestId> proposed;
  std::vector<RequestId> reads;
};

class RegisterServiceTest : public ::testing::Test {
 protected:
  void SetUp() override { service_.attach(replica_, keys_); }
  void on_response(std::uint64_t token, const RegisterResponse& response) { responses_.emplace_back(token, response); }
  RegisterCallback to_me(std::uint64_t token) {
    return RegisterCallback::to<&RegisterServiceTest::on_response>(this, token);
  }
  Instant in(int milliseconds) { return loop_.now() + std::chrono::milliseconds(milliseconds); }
  static Buffer bytes(std::string_view text) { return Buffer::copy_of(text); }

  fakes::TestLoop loop_;
  RecordingReplica replica_;
  RegisterService service_{{.max_pending_requests = 3}, loop_, loop_};
  Register keys_{service_};
  std::vector<std::pair<std::uint64_t, RegisterResponse>> responses_;
};

TEST_F(RegisterServiceTest, AllProposersGetTheDecidedValue) {
  service_.propose(bytes("k"), bytes("mine"), in(100), to_me(1));
  service_.propose(bytes("k"), bytes("yours"), in(100), to_me(2));
  service_.propose(bytes("other"), bytes("x"), in(100), to_me(3));
  keys_.decide(bytes("k"), bytes("yours"));
  ASSERT_EQ(responses_.size(), 2U);
  EXPECT_EQ(responses_[0].second.value, bytes("yours"));
  EXPECT_EQ(responses_[0].second.outcome, RegisterOutcome::decided);
  keys_.decide(bytes("k"), bytes("yours"));
  EXPECT_EQ(responses_.size(), 2U) << "once each";
  EXPECT_EQ(service_.pending(), 1U);
}

TEST_F(RegisterServiceTest, ALearnSeesAllEarlierDecisions) {
  service_.learn(bytes("k"), in(100), to_me(1));
  service_.learn(bytes("empty"), in(100), to_me(2));
  keys_.decide(bytes("k"), bytes("v"));
  EXPECT_TRUE(responses_.empty()) << "a decision that comes by answers nobody";
  service_.on_read_ready(replica_.reads.at(0));
  service_.on_read_ready(replica_.reads.at(1));
  ASSERT_EQ(responses_.size(), 2U);
  EXPECT_EQ(responses_[0].second.value, bytes("v"));
  EXPECT_EQ(responses_[1].second.outcome, RegisterOutcome::not_decided);
}

TEST_F(RegisterServiceTest, EveryRequestCompletesByItsDeadline) {
  service_.propose(bytes("k"), bytes("v"), in(100), to_me(1));
  service_.learn(bytes("k"), in(50), to_me(2));
  loop_.pass(std::chrono::milliseconds(60));
  ASSERT_EQ(responses_.size(), 1U);
  EXPECT_EQ(responses_[0].first, 2U);
  EXPECT_EQ(responses_[0].second.outcome, RegisterOutcome::timed_out);
  loop_.pass(std::chrono::milliseconds(60));
  ASSERT_EQ(responses_.size(), 2U);
  keys_.decide(bytes("k"), bytes("v"));
  service_.on_read_ready(replica_.reads.at(0));
  EXPECT_EQ(responses_.size(), 2U) << "too late";
}

TEST_F(RegisterServiceTest, RefusalsComeInALaterLoopIteration) {
  service_.propose(Buffer(), bytes("v"), in(100), to_me(1));
  service_.learn(bytes(std::string(4097, 'k')), in(100), to_me(2));
  replica_.takes = false;
  service_.propose(bytes("k"), bytes("v"), in(100), to_me(3));
  service_.learn(bytes("k"), in(100), to_me(4));
  EXPECT_TRUE(responses_.empty());
  loop_.end_iteration();
  ASSERT_EQ(responses_.size(), 4U);
  EXPECT_EQ(responses_[0].second.outcome, RegisterOutcome::refused);
  EXPECT_EQ(responses_[1].second.outcome, RegisterOutcome::refused);
  EXPECT_EQ(responses_[2].second.outcome, RegisterOutcome::busy) << "pushed back";
  EXPECT_EQ(responses_[3].second.outcome, RegisterOutcome::busy) << "three wait already";
  replica_.takes = true;
  service_.propose(bytes("k"), bytes("v"), in(100), to_me(5));
  service_.on_refused(replica_.proposed.back());
  EXPECT_EQ(responses_.back().second.outcome, RegisterOutcome::busy);
}

}  // namespace
}  // namespace quorate::write_once
