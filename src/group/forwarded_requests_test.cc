#include "group/forwarded_requests.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "group/state_machine/command.h"

namespace quorate::group {
namespace {

class ForwardedRequestsTest : public testing::Test, public GroupEvents {
 protected:
  static constexpr RequestOrigin kOwn{NodeId(2), Incarnation(1), 7};
  static constexpr RequestOrigin kForeign{NodeId(3), Incarnation(1), 7};

  void append(const RequestOrigin& origin, ByteView request) {
    log_.push_back({{LogIndex(log_.size() + 1), Term(1)}, 1, encode_command({.request = origin}, request)});
  }

  /// Sends the log to the origin of kOwn, and returns the size of the message.
  std::size_t send() {
    std::vector<wal::LogEntry> entries = log_;
    const std::string omitted = omit_forwarded_requests(kOwn.origin, entries);
    std::string scratch;
    std::vector<Buffer> parts;
    encode_message("append", entries, scratch, parts, /*lineage=*/{}, omitted);
    std::string bytes;
    for (const Buffer& part : parts) {
      bytes.append(part.view());
    }
    wire_ = Buffer::adopt(std::move(bytes));
    EXPECT_TRUE(decode_message(wire_, received_));
    return wire_.size();
  }

  void on_role_changed(const consensus::RoleChanged&) override {}
  void on_dropped(RequestId, consensus::Dropped::Outcome) override {}
  void on_read_ready(RequestId) override {}
  void on_service_message(NodeId, Buffer) override {}
  void on_peer_down(NodeId) override {}
  [[nodiscard]] ByteView pending_request(const RequestOrigin& origin) const override {
    return origin == kOwn ? ByteView(request_) : ByteView();
  }

  std::string request_ = std::string(kMinOmittedBytes, 'r');
  std::vector<wal::LogEntry> log_;
  Buffer wire_;
  GroupMessage received_;
};

TEST_F(ForwardedRequestsTest, OnlyTheLargeRequestsOfTheReceiverAreOmitted) {
  append(kForeign, request_);
  append(kOwn, request_);
  append(kOwn, "small");
  EXPECT_LT(send(), request_.size() + 200);
  EXPECT_EQ(restore_forwarded_requests(received_, *this), request_.size());
  ASSERT_EQ(received_.entries.size(), log_.size());
  for (std::size_t i = 0; i < log_.size(); ++i) {
    EXPECT_EQ(received_.entries[i].payload, log_[i].payload);
  }
}

TEST_F(ForwardedRequestsTest, TheMessageIsLostIfTheRequestIsGone) {
  append(kOwn, request_);
  send();
  request_.clear();
  EXPECT_EQ(restore_forwarded_requests(received_, *this), std::nullopt);
}

TEST_F(ForwardedRequestsTest, AnotherRequestWithTheSameNumberIsNotUsed) {
  append(kOwn, request_);
  send();
  request_.back() = 'x';
  EXPECT_EQ(restore_forwarded_requests(received_, *this), std::nullopt);
}

TEST_F(ForwardedRequestsTest, AMalformedListIsRefused) {
  append(kOwn, request_);
  send();
  const std::string valid(received_.omitted);
  for (const std::string& list : {valid + valid, valid.substr(0, 3), '\x01' + valid.substr(1)}) {
    send();
    received_.omitted = list;
    EXPECT_EQ(restore_forwarded_requests(received_, *this), std::nullopt);
  }
}

}  // namespace
}  // namespace quorate::group
