// ZooKeeper's snapshots and logs: they survive a round trip, and a corrupt file is never mistaken for a shorter one.

#include <utility>

#include <gtest/gtest.h>

#include "zookeeper/files/format/checksums.h"
#include "zookeeper/files/format/learner.h"
#include "zookeeper/files/format/log_file.h"
#include "zookeeper/files/format/snapshot.h"
#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper::files {
namespace {

constexpr std::int64_t kSession = 0x1000'0000'0000'0001;

/// Builds the payload of a log entry.
std::string transaction(std::int64_t zxid, std::int32_t type, const std::string& body) {
  tree::JuteWriter out;
  out.int64(kSession);
  out.int32(7);
  out.int64(zxid);
  out.int64(1000 + zxid);
  out.int32(type);
  out.encoded(body);
  return out.take();
}

std::string creation(std::int64_t zxid, std::string_view path, std::int32_t counted, bool is_ephemeral = false) {
  tree::JuteWriter out;
  out.string(path);
  out.buffer("data of " + std::string(path));
  out.encoded(tree::encode_acl({{1, {"world", "anyone"}}}));
  out.boolean(is_ephemeral);
  out.int32(counted);
  return transaction(zxid, 1, out.take());
}

std::string deletion(std::int64_t zxid, std::string_view path) {
  tree::JuteWriter out;
  out.string(path);
  return transaction(zxid, 2, out.take());
}

void add(ServerState& state, const std::string& payload) {
  std::optional<tree::LoggedDigest> digest;
  ASSERT_TRUE(state.apply(*tree::decode_transaction(payload), digest));
}

std::string log_of(const std::vector<std::string>& payloads) {
  tree::JuteWriter out;
  out.encoded("ZKLG");
  out.int32(2);
  out.int64(0);
  for (const std::string& payload : payloads) {
    out.int64(adler32(payload));
    out.buffer(payload);
    out.encoded("B");
  }
  return out.take();
}

struct LogEnd {
  std::size_t transactions = 0;
  std::string error;
};

LogEnd read_log(const std::string& bytes) {
  LogFile log(
      [&](std::uint64_t offset, std::size_t size) { return bytes.substr(std::min(offset, bytes.size()), size); });
  LogEnd end;
  while (true) {
    const Result<std::optional<tree::Transaction>> next = log.next();
    if (!next || !*next) {
      end.error = next ? "" : next.error().text;
      return end;
    }
    ++end.transactions;
  }
}

TEST(ZookeeperFiles, ASnapshotIsReadAgainAndEveryChangedByteIsFound) {
  ServerState state;
  state.sessions[kSession] = 4000;
  add(state, creation(1, "/a", 1));
  add(state, creation(2, "/a/b", 1, true));
  std::string file;
  ASSERT_TRUE(write_snapshot_file({state.tree, state.sessions, state.zxid}, [&](ByteView bytes) {
    file += bytes;
    return Status();
  }));
  const auto read = [](std::string bytes, ServerState& into) {
    return read_snapshot_file([&]() -> Result<std::string> { return std::exchange(bytes, {}); }, into);
  };
  ServerState again;
  ASSERT_TRUE(read(file, again));
  EXPECT_EQ(digest_of(again.tree), digest_of(state.tree));
  EXPECT_EQ(again.sessions, state.sessions);
  EXPECT_EQ(again.tree.owned_by(kSession).size(), 1U);
  for (std::size_t at = 0; at < file.size(); ++at) {
    std::string damaged = file;
    damaged[at] = static_cast<char>(damaged[at] ^ 1);
    ServerState ignored;
    EXPECT_FALSE(read(damaged, ignored)) << at;
  }
  for (const std::size_t size : {std::size_t{0}, std::size_t{9}, file.size() / 2, file.size() - 1}) {
    ServerState ignored;
    EXPECT_FALSE(read(file.substr(0, size), ignored)) << size;
  }
}

TEST(ZookeeperFiles, TheOwnerOfAnEphemeralNodeBecomesASessionAgain) {
  ServerState state;
  add(state, creation(1, "/a", 1));
  state.add_missing_sessions();
  EXPECT_TRUE(state.sessions.empty());
  add(state, creation(2, "/a/b", 1, true));
  state.add_missing_sessions();
  ASSERT_TRUE(state.sessions.contains(kSession));
  state.sessions[kSession] = 4000;
  state.add_missing_sessions();
  EXPECT_EQ(state.sessions.at(kSession), 4000) << "a session that is there keeps its time";
}

TEST(ZookeeperFiles, OnlyAnIncompleteLastEntryIsNoDamage) {
  const std::string whole = log_of({creation(1, "/a", 1), creation(2, "/b", 2), deletion(3, "/a")});
  const std::string zeros(100, '\0');
  EXPECT_EQ(read_log(whole + zeros).transactions, 3U);
  EXPECT_EQ(read_log(whole + zeros).error, "");
  const LogEnd torn = read_log(whole.substr(0, whole.size() - 5) + zeros);
  EXPECT_EQ(torn.transactions, 2U);
  EXPECT_EQ(torn.error, "");
  for (std::size_t at = 16; at < whole.size() - 60; ++at) {
    std::string damaged = whole + zeros;
    damaged[at] = static_cast<char>(damaged[at] ^ 1);
    EXPECT_NE(read_log(damaged).error.find("damaged at offset "), std::string::npos) << at;
  }
}

TEST(ZookeeperFiles, TransactionsThatTheSnapshotHasAlreadyChangeNothing) {
  const std::vector<std::string> log = {creation(1, "/a", 1), creation(2, "/a/b", 1), deletion(3, "/a/b"),
                                        deletion(4, "/a"),    creation(5, "/a", 2),   creation(6, "/a/c", 1, true)};
  ServerState once;
  ServerState twice;
  for (const std::string& payload : log) {
    add(once, payload);
    add(twice, payload);
  }
  for (const std::string& payload : log) {
    add(twice, payload);
  }
  EXPECT_EQ(digest_of(once.tree), digest_of(twice.tree));
  EXPECT_EQ(once.tree.nodes().path(once.tree.first_owned(kSession)), "/a/c");
  add(once, transaction(7, -11, ""));  // as old versions log the end of a session
  EXPECT_EQ(once.tree.nodes().find("/a/c"), tree::kNoNode);
}

/// A learner's connection and owner. The test sends the leader's packets.
struct ScriptedLeader final : env::Transport, LearnerEvents {
  struct Connection final : env::Stream {
    void send(std::span<const Buffer>) override {}
    std::size_t unsent_bytes() const override { return 0; }
  };
  std::unique_ptr<env::Stream> connect(std::string_view, env::StreamEvents& events) override {
    learner = &events;
    return std::make_unique<Connection>();
  }
  Status listen(std::string_view, env::AcceptEvents&) override { return {}; }
  void on_synced() override {}
  void on_transaction(const tree::Transaction&) override {}
  void on_ended(const std::string& reason) override { ADD_FAILURE() << reason; }

  void send(std::int32_t type, std::int64_t zxid, ByteView data = {}) const {
    tree::JuteWriter packet;
    packet.int32(type);
    packet.int64(zxid);
    packet.buffer(data);
    packet.count(0);  // identities
    learner->on_bytes(Buffer::adopt(packet.take()));
  }
  env::StreamEvents* learner = nullptr;
};

TEST(ZookeeperLearner, AppliesAProposalWhenItIsCommitted) {
  constexpr std::int32_t kProposal = 2;
  constexpr std::int32_t kCommit = 4;
  ScriptedLeader leader;
  Learner learner(leader, 9, leader);
  learner.connect("leader:2888");
  leader.send(kProposal, 1, creation(1, "/a", 1));
  leader.send(kProposal, 2, creation(2, "/b", 2));
  leader.send(kCommit, 1);
  EXPECT_NE(learner.state().tree.nodes().find("/a"), tree::kNoNode);
  EXPECT_EQ(learner.state().tree.nodes().find("/b"), tree::kNoNode);
}

}  // namespace
}  // namespace quorate::zookeeper::files
