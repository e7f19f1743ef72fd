// The output of the four-letter words. The expected output was recorded from ZooKeeper 3.9.5.

#include "zookeeper/api/four_letter_words.h"

#include <string>

#include <gtest/gtest.h>

#include "zookeeper/api/fake_service_for_test.h"

namespace quorate::zookeeper {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

constexpr std::int64_t kSession = 0x10001b932520000;

class FourLetterWordsTest : public ::testing::Test {
 protected:
  FourLetterWordsTest() {
    const Latencies latencies{.count = 4, .min_ms = 0, .max_ms = 71, .total_ms = 81};
    connections = {{.number = 1,
                    .remote = "127.0.0.1:51042",
                    .traffic = {.received = 8, .sent = 8, .latencies = latencies},
                    .session = kSession,
                    .timeout_ms = 10'000,
                    .established = {1798057699875},
                    .last = {.operation = 12, .xid = 7, .zxid = 3, .at = Instant(28926294ms), .latency = 4ms},
                    .remaining = 12'500ms},
                   {.number = 2, .remote = "127.0.0.1:51092", .traffic = {.received = 1}, .remaining = 12'500ms}};
    service.session_reports = {{.id = kSession, .timeout_ms = 10'000, .remaining = 10'500ms},
                               {.id = kSession + 1, .timeout_ms = 4000, .remaining = 3000ms}};
    service.ephemerals = {{kSession, "/e2"}, {kSession, "/e1"}};
    service.watches = {{kSession, "/nn"}, {kSession, "/a"}, {kSession + 1, "/a"}};
  }

  std::string listed(std::string_view word) {
    server.listing = *Listing::for_word(word);
    EXPECT_TRUE(server.listing.collect(service));
    return word_response(word, server);
  }

  testing::FakeService service;
  testing::FakeServerInfo info;
  std::vector<ConnectionReport> connections;
  int listings = 0;
  ServerReport server{.service = service,
                      .info = info,
                      .version = "3.9.5",
                      .tree = service.tree,
                      .traffic = {},
                      .connection_count = 2,
                      .connections =
                          [this] {
                            ++listings;
                            return connections;
                          },
                      .now = {1798057700000},
                      .uptime = 12'558ms};
};

TEST_F(FourLetterWordsTest, OnlyWordsThatShowConnectionsVisitThem) {
  for (const std::string_view word : {"srvr", "mntr", "isro", "conf"}) {
    EXPECT_NE(word_response(word, server), "") << word;
  }
  EXPECT_EQ(listings, 0);
  EXPECT_NE(word_response("stat", server), "");
  EXPECT_EQ(listings, 1);
}

TEST_F(FourLetterWordsTest, ConsHasEverythingAboutConnectionsWithASession) {
  EXPECT_EQ(word_response("cons", server),
            " /127.0.0.1:51042[1](queued=0,recved=8,sent=8,sid=0x10001b932520000,lop=GETC,est=1798057699875,to=10000,"
            "lcxid=0x7,lzxid=0x3,lresp=28926294,llat=4,minlat=0,avglat=20.25,maxlat=71)\n"
            " /127.0.0.1:51092[1](queued=0,recved=1,sent=0)\n\n");
  connections.front().last = {};
  EXPECT_NE(word_response("cons", server).find(",lop=NA,est=1798057699875,to=10000,lzxid=0xffffffffffffffff,lresp=0,"),
            std::string::npos);
}

TEST_F(FourLetterWordsTest, DumpListsExpiriesAndEphemeralNodes) {
  const std::string owners =
      "ephemeral nodes dump:\nSessions with Ephemerals (1):\n0x10001b932520000:\n\t/e1\n\t/e2\n"
      "Connections dump:\nConnections Sets (1)/(2):\n2 expire at Wed Dec 23 20:28:33 UTC 2026:\n"
      "\tip: /127.0.0.1:51042 sessionId: 0x10001b932520000\n\tip: /127.0.0.1:51092 sessionId: 0x0\n";
  EXPECT_EQ(listed("dump"),
            "SessionTracker dump:\nSession Sets (2)/(2):\n1 expire at Wed Dec 23 20:28:24 UTC 2026:\n"
            "\t0x10001b932520001\n1 expire at Wed Dec 23 20:28:31 UTC 2026:\n\t0x10001b932520000\n" +
                owners);
  server.tree.is_leader = false;
  EXPECT_EQ(
      listed("dump"),
      "SessionTracker dump:\nGlobal Sessions(2):\n0x10001b932520000\t10000ms\n0x10001b932520001\t4000ms\n" + owners);
}

TEST_F(FourLetterWordsTest, WatchesAreCountedWithoutAListing) {
  server.tree.data_watches = {.connections = 2, .paths = 4, .watches = 5};
  EXPECT_FALSE(Listing::for_word("wchs").has_value());
  EXPECT_EQ(word_response("wchs", server), "2 connections watching 4 paths\nTotal watches:5\n");
}

TEST_F(FourLetterWordsTest, WatchesAreListedByConnectionAndByPath) {
  EXPECT_EQ(listed("wchc"), "0x10001b932520000\n\t/a\n\t/nn\n0x10001b932520001\n\t/a\n\n");
  EXPECT_EQ(listed("wchp"), "/a\n\t0x10001b932520000\n\t0x10001b932520001\n/nn\n\t0x10001b932520000\n\n");
}

TEST_F(FourLetterWordsTest, TheOthersAskTheNode) {
  EXPECT_EQ(word_response("conf", server), "clientPort=2181\n");
  EXPECT_EQ(word_response("dirs", server), "datadir_size: 7\nlogdir_size: 8\n");
  EXPECT_EQ(word_response("envi", server), "Environment:\nzookeeper.version=3.9.5\nhost.name=here\n");
  const std::string lines = word_response("mntr", server);
  for (const char* line :
       {"zk_version\t3.9.5\nzk_server_state\tleader\nzk_peer_state\tleading - broadcast\n",
        "\nzk_open_file_descriptor_count\t9\n", "\nzk_uptime\t12558\n", "\nzk_avg_readlatency\t0.0\n",
        "\nzk_synced_followers\t1\n", "\nzk_pending_syncs\t1\n", "\nzk_quorum_size\t3\n"}) {
    EXPECT_NE(lines.find(line), std::string::npos) << line;
  }
  Histogram& syncs = info.node_times.log_syncs;
  syncs.add(3ms);
  syncs.add(4ms);
  service.quotas["app"] = {.count_limit = 5, .bytes_limit = -1, .count = 2, .bytes = 70};
  const std::string more = word_response("mntr", server);
  for (const char* line : {"\nzk_num_alive_connections\t2\n", "\nzk_avg_fsynctime\t3.5\nzk_cnt_fsynctime\t2\n",
                           "\nzk_app_quota_count_limit_per_namespace\t5\n", "\nzk_sum_fsynctime\t7\n"}) {
    EXPECT_NE(more.find(line), std::string::npos) << line << more;
  }
  info.members = {.voters = 3, .observers = 1, .votes = false};
  server.tree.is_leader = false;
  EXPECT_NE(word_response("srvr", server).find("Mode: observer\n"), std::string::npos);
  EXPECT_NE(word_response("mntr", server).find("zk_peer_state\tobserving - broadcast\n"), std::string::npos);
  EXPECT_NE(word_response("mntr", server).find("\nzk_quorum_size\t3\nzk_observer_master_id\t1\n"), std::string::npos);
  info.members = {};
  EXPECT_EQ(word_response("mntr", server).find("quorum_size"), std::string::npos);
  EXPECT_NE(word_response("srvr", server).find("Mode: standalone\nNode count: 5\n"), std::string::npos);
}

}  // namespace
}  // namespace quorate::zookeeper
