#include <gtest/gtest.h>

#include "env/memory/record_store.h"
#include "simulator/fakes/loop.h"
#include "zookeeper/backup/adapter.h"
#include "zookeeper/tree/command.h"
#include "zookeeper/tree/requests_for_test.h"
#include "zookeeper/tree/store.h"

namespace quorate::zookeeper {
namespace {

/// One session is open. Its connect command has taken the zxid 1.
class ZnodeCommandTraceTest : public ::testing::Test {
 protected:
  using Op = tree::Operation;
  using Step = tree::test::MultiOperation;

  ZnodeCommandTraceTest() {
    const std::string password(tree::kPasswordBytes, 'p');
    trace(tree::CommandKind::connect, encode(tree::ConnectCommand{.timeout_ms = 10'000, .password = password}));
    session_ = static_cast<const tree::Store&>(state_->machine()).sessions().begin()->first;
  }

  /// "+path=value@zxid(detail) " for each event, with ~ for a change and - for a deletion. The zxid lacks its epoch.
  std::string trace(tree::CommandKind kind, const Buffer& request) {
    std::string events;
    const auto add = [&events](const backup::KeyEvent& event) {
      events += "?+~-"[std::to_underlying(event.kind)] + event.key + (event.value ? "=" + *event.value : "") + "@" +
                std::to_string(event.version & UINT32_MAX) +
                (event.detail.empty() ? "" : "(" + std::string(event.detail) + ")") + " ";
    };
    const std::uint64_t decided = kind == tree::CommandKind::expire ? 1 : 0;  // the leader's term
    const Buffer command =
        group::encode_command({.kind = std::to_underlying(kind), .decided = decided}, request.view());
    EXPECT_TRUE(trace_command(*state_, {state_->machine().applied().next(), Term(1)}, command, scope_, add));
    return events;
  }
  /// Sends the steps as one batch.
  std::string write(const std::vector<Step>& steps) {
    codec::Writer out;
    for (const Step& step : steps) {
      tree::append_write(out, std::to_underlying(step.operation), step.body);
    }
    const std::string writes = out.take();
    const std::string identities = tree::Caller::encode({{"ip", "127.0.0.1"}});
    const tree::WriteBatchCommand batch{
        .session = session_, .connect_index = 1, .sequence = sent_ + 1, .identities = identities, .writes = writes};
    sent_ += steps.size();
    return trace(tree::CommandKind::write_batch, encode(batch));
  }
  static Step create(const std::string& path, tree::CreateMode mode = tree::CreateMode::persistent) {
    return {Op::create, tree::test::create_body({.path = path, .data = "new", .mode = mode})};
  }
  static Step set(ByteView path, ByteView data) { return {Op::set_data, tree::test::set_data_body(path, data)}; }
  static Step erase(ByteView path) { return {Op::erase, tree::test::erase_body(path)}; }
  static Step multi(const std::vector<Step>& steps) { return {Op::multi, tree::test::multi_body(steps)}; }

  env::MemoryRecords memory_;
  fakes::TestLoop loop_;
  fakes::TestEntropy entropy_{1};
  env::MemoryRecordStore records_{memory_, loop_, loop_, entropy_};
  const std::unique_ptr<group::OfflineState> state_ = backup_service().make_state(GroupId(1), records_);
  backup::KeyScope scope_{.key = "/"};
  std::int64_t session_ = 0;
  std::uint64_t sent_ = 0;
};

TEST_F(ZnodeCommandTraceTest, EachWriteOfABatchHasItsOwnValueAndZxid) {
  const Step set_acl{Op::set_acl, tree::test::set_acl_body("/a", tree::test::kOpen)};
  EXPECT_EQ(write({create("/a"), set("/a", "1"), set("/missing", "2"), set_acl, erase("/a")}),
            "+/a=new@2 ~/a=1@3 ~/a=1@5(ACL) -/a@6 ");
}

TEST_F(ZnodeCommandTraceTest, AMultiHasOneZxidAndNoChangeIfItFails) {
  EXPECT_EQ(write({multi({create("/a"), create("/b"), set("/a", "1")})}),
            "+/a@2(replaced in the same multi) +/b=new@2 ~/a=1@2 ");
  EXPECT_EQ(write({multi({erase("/a"), erase("/missing")})}), "");
}

TEST_F(ZnodeCommandTraceTest, TheScopeIsASubtreeOrOneZnode) {
  EXPECT_EQ(write({create("/zookeeper/quota/a")}), "");
  scope_ = {.key = "/zookeeper/quota"};
  EXPECT_EQ(write({erase("/zookeeper/quota/a")}), "-/zookeeper/quota/a@3 ");
  scope_ = {.key = "/a"};
  EXPECT_EQ(write({create("/a"), create("/ab"), create("/a/b")}), "+/a=new@4 +/a/b=new@6 ");
  scope_.is_exact = true;
  EXPECT_EQ(write({set("/a/b", "1"), set("/a", "2")}), "~/a=2@8 ");
}

TEST_F(ZnodeCommandTraceTest, AClosedSessionDeletesItsZnodesWithOneZxid) {
  write({create("/a", tree::CreateMode::ephemeral), create("/b", tree::CreateMode::ephemeral)});
  const std::string events = write({{Op::close_session, ""}});
  EXPECT_TRUE(events.contains("-/a@4(session closed) ") && events.contains("-/b@4(session closed) ")) << events;
}

TEST_F(ZnodeCommandTraceTest, DeletionsByTheServerNameTheirCause) {
  write({create("/lock", tree::CreateMode::ephemeral), create("/box", tree::CreateMode::container)});
  EXPECT_EQ(trace(tree::CommandKind::expire, encode(tree::ExpireCommand{.session = session_, .connect_index = 1})),
            "-/lock@4(session expired) ");
  const std::string body = tree::test::read_body("/box");
  EXPECT_EQ(trace(tree::CommandKind::tool, encode(tree::ToolCommand{std::to_underlying(Op::delete_container), body})),
            "-/box@5(container or TTL expired) ");
}

}  // namespace
}  // namespace quorate::zookeeper
