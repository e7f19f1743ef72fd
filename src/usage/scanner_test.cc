#include "usage/scanner.h"

#include <vector>

#include <gtest/gtest.h>

#include "simulator/fakes/loop.h"

namespace quorate::usage {
namespace {

using std::chrono::milliseconds;

/// Its source has no end. A slice has one key, and takes a millisecond.
class ScannerTest : public testing::Test, private Source {
 protected:
  void send(const std::string& request = encode(Request())) {
    scanner_.call().check_and_serve(Buffer::copy_of(request), {},
                                    [this](const Result<std::string>& response) { responses_.push_back(response); });
  }

  Status authorize(const service::OperatorCaller&) override { return rights_; }
  void read_slice(Scan& scan, Callback<Status> done) override {
    loop_.stand_still(milliseconds(1));
    scan.tally.add("key", {.keys = 1});
    ++slices_;
    done({});
  }

  fakes::TestLoop loop_;
  env::Headroom headroom_;
  Status rights_;
  std::uint64_t slices_ = 0;
  std::vector<Result<std::string>> responses_;
  Scanner scanner_{*this, loop_, loop_, [this] { return headroom_; }};
};

TEST_F(ScannerTest, APageEndsInTimeAndLeavesNoWork) {
  send();
  loop_.pass(std::chrono::seconds(10));
  ASSERT_EQ(responses_.size(), 1U);
  EXPECT_EQ(decode_page(responses_[0].value())->tally.total.keys, 200U);
  EXPECT_EQ(slices_, 200U);
}

TEST_F(ScannerTest, ItPausesForClients) {
  headroom_.has_clients = true;
  send();
  loop_.pass(std::chrono::seconds(10));
  EXPECT_EQ(slices_, 101U);
}

TEST_F(ScannerTest, ManyCallersShareOneScanAndAreLimited) {
  for (std::size_t i = 0; i <= Scanner::kMaxCalls; ++i) {
    send();
  }
  ASSERT_EQ(responses_.size(), 1U);
  EXPECT_EQ(responses_[0].error().code, ErrorCode::busy);
  loop_.pass(std::chrono::seconds(10));
  EXPECT_EQ(responses_.size(), Scanner::kMaxCalls + 1);
  EXPECT_EQ(slices_, 200 + Scanner::kMaxCalls - 1);
}

TEST_F(ScannerTest, ARefusedCallReadsNothing) {
  send("\xFF");
  send(encode(Request{.prefix = std::string(kMaxNameBytes + 1, 'k')}));
  rights_ = fail(ErrorCode::permission_denied, "denied");
  send();
  loop_.pass(std::chrono::seconds(10));
  ASSERT_EQ(responses_.size(), 3U);
  EXPECT_EQ(responses_[0].error().code, ErrorCode::invalid);
  EXPECT_EQ(responses_[1].error().code, ErrorCode::invalid);
  EXPECT_EQ(responses_[2].error().code, ErrorCode::permission_denied);
  EXPECT_EQ(slices_, 0U);
}

}  // namespace
}  // namespace quorate::usage
