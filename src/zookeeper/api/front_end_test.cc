// ZooKeeper's client port, byte by byte, with a fake service.

#include "zookeeper/api/front_end.h"

#include <deque>
#include <string>

#include <gtest/gtest.h>

#include "net/rpc/client_memory.h"
#include "simulator/fakes/loop.h"
#include "zookeeper/api/auth/digest_md5_client_for_test.h"
#include "zookeeper/api/fake_service_for_test.h"
#include "zookeeper/tree/long_response.h"
#include "zookeeper/tree/requests_for_test.h"

namespace quorate::zookeeper {
namespace {

using namespace std::string_literals;
using testing::FakeClient;
using testing::FakeSession;
using tree::ErrorCode;
using Mode = DisconnectReason;

constexpr std::int32_t kCreate = 1;
constexpr std::int32_t kGetData = 4;
constexpr std::int32_t kAuth = 100;
constexpr std::int32_t kSasl = 102;

std::string header(std::int32_t xid, std::int64_t zxid, ErrorCode error = ErrorCode::ok) {
  tree::JuteWriter out;
  out.int32(xid);
  out.int64(zxid);
  out.int32(static_cast<std::int32_t>(error));
  return out.take();
}

std::string auth_packet(std::string_view scheme, std::string_view credentials) {
  tree::JuteWriter out;
  out.int32(0);
  out.string(scheme);
  out.buffer(credentials);
  return FakeClient::request(-4, kAuth, out.view());
}

class FrontEndTest : public ::testing::Test {
 protected:
  FrontEndTest() { begin(); }
  void begin(FrontEndConfig config = {}) {
    client.reset();
    front_end = std::make_unique<FrontEnd>(service, info, clock, std::move(config));
    client = std::make_unique<FakeClient>(*front_end, clock);
  }
  FakeSession& session() { return *service.sessions.back(); }
  void accept_session() {
    session().client->on_connected({.id = 0x1234, .timeout_ms = 8000, .password = std::string(16, 'p')});
    client->flush();
  }
  void connect() {
    client->send_frame(FakeClient::connect_request());
    accept_session();
    client->received.clear();
  }

  auto reporter() {
    return [this](const BrokenConnection& one) {
      broken.push_back(std::string(one.client) + ": " + std::string(one.reason) + ": " + std::to_string(one.bytes) +
                       " of " + std::to_string(one.limit));
    };
  }

  std::vector<std::string> broken;
  testing::FakeClock clock;
  testing::FakeService service;
  testing::FakeServerInfo info;
  std::unique_ptr<FrontEnd> front_end;
  std::unique_ptr<FakeClient> client;
};

TEST_F(FrontEndTest, ConnectsWithTheSessionThatTheServiceOpens) {
  client->send_frame(FakeClient::connect_request());
  EXPECT_EQ(session().connect.last_zxid_seen, 0x77);
  EXPECT_EQ(session().connect.timeout_ms, 10'000);
  EXPECT_EQ(session().identities, (std::vector<tree::Identity>{{"ip", "10.0.0.7"}}));
  EXPECT_EQ(client->received, "");
  accept_session();
  EXPECT_EQ(client->next_frame(), "\0\0\0\0\0\0\x1f\x40\0\0\0\0\0\0\x12\x34\0\0\0\x10pppppppppppppppp\0"s);
  EXPECT_TRUE(client->is_open);
}

TEST_F(FrontEndTest, AClientWithoutTheReadOnlyFieldGetsNone) {
  client->send_frame(FakeClient::connect_request(0, false));
  accept_session();
  EXPECT_EQ(client->next_frame().size(), 36U);
}

TEST_F(FrontEndTest, RequestsRightBehindTheConnectRequestWaitForTheSession) {
  client->send(FakeClient::framed(FakeClient::connect_request()) + FakeClient::framed(FakeClient::request(1, kCreate)));
  EXPECT_TRUE(session().requests.empty());
  EXPECT_FALSE(client->is_read);  // more bytes wait in the client's socket
  accept_session();
  ASSERT_EQ(session().requests.size(), 1U);
  EXPECT_EQ(session().requests.front().xid, 1);
  EXPECT_TRUE(client->is_read);
}

TEST_F(FrontEndTest, AnExpiredSessionIsToldAndTheClientMayReadIt) {
  client->send_frame(FakeClient::connect_request(5));
  EXPECT_EQ(session().connect.session, 5);
  EXPECT_EQ(session().connect.password, std::string(16, 'p'));
  session().end(Mode::session_expired);
  client->flush();
  EXPECT_EQ(client->next_frame(), std::string(16, '\0') + "\0\0\0\x10"s + std::string(17, '\0'));
  EXPECT_TRUE(client->is_open);
  client->send_frame(FakeClient::request(1, kCreate));  // read and dropped
  EXPECT_TRUE(client->is_open);
  EXPECT_TRUE(client->connection->check_timeouts(clock.time + std::chrono::seconds(1)));
  EXPECT_FALSE(client->connection->check_timeouts(clock.time + std::chrono::seconds(3)));
}

TEST_F(FrontEndTest, AClientThatHasSeenMoreGetsNoResponse) {
  client->send_frame(FakeClient::connect_request(5));
  session().end(Mode::behind);
  client->flush();
  EXPECT_EQ(client->received, "");
  EXPECT_FALSE(client->is_open);
}

TEST_F(FrontEndTest, ResponsesAndEventsLeaveInTheOrderOfTheService) {
  connect();
  client->send(FakeClient::framed(FakeClient::request(1, kCreate, "body")) +
               FakeClient::framed(FakeClient::request(2, kGetData)));
  ASSERT_EQ(session().requests.size(), 2U);
  EXPECT_EQ(session().requests.front().body.view(), "body");
  session().client->on_event({.zxid = 1, .type = tree::EventType::created, .path = "/a"});
  session().respond("created");
  session().respond("", ErrorCode::no_node);
  EXPECT_GT(client->flushes, 0);
  client->flush();
  EXPECT_EQ(client->next_frame(), header(-1, 1) + "\0\0\0\1\0\0\0\3\0\0\0\2/a"s);
  EXPECT_EQ(client->next_frame(), header(1, 1) + "created");
  EXPECT_EQ(client->next_frame(), header(2, 2, ErrorCode::no_node));
}

TEST_F(FrontEndTest, FramesMayComeInAnyPieces) {
  connect();
  session().responds_at_once = true;
  const std::string large(10'000, 'x');
  const std::string bytes =
      FakeClient::framed(FakeClient::request(1, kCreate, large)) + FakeClient::framed(FakeClient::request(2, kGetData));
  for (const std::size_t chunk : {1U, 3U, 4096U, 10'020U}) {
    client->received.clear();
    for (std::size_t at = 0; at < bytes.size(); at += chunk) {
      client->send(std::string_view(bytes).substr(at, chunk));
    }
    client->next_frame();
    EXPECT_EQ(client->next_frame().substr(0, 4), "\0\0\0\2"s) << chunk;
  }
}

TEST_F(FrontEndTest, ALargeResponseIsNotCut) {
  connect();
  client->send_frame(FakeClient::request(1, kGetData));
  const std::string large(3'000'000, 'x');
  session().respond(large);
  client->flush();
  EXPECT_EQ(client->next_frame(), header(1, 1) + large);
}

/// The service responds with the children of the root: 5 MB.
class LongListTest : public FrontEndTest {
 protected:
  LongListTest() {
    for (int i = 0; i < 50; ++i) {
      tree->create(tree::kRoot, "/" + std::to_string(i) + std::string(100'000, 'n'), "",
                   tree->acls().use(tree::test::kOpen), 0, {});
    }
    begin({.on_broken_connection = reporter()});
    connect();
  }
  [[nodiscard]] std::shared_ptr<tree::LongResponse> list() const {
    return execute_read(*tree, tree::Operation::get_children, tree::test::read_body("/"), tree::Caller({}), 0)
        .long_body;
  }
  void respond_with_list() {
    const std::int32_t xid = session().requests.front().xid;
    session().requests.pop_front();
    session().client->on_response({.xid = xid, .zxid = 9, .body = {}, .long_body = list()});
  }
  /// Flushes as the listener does. Returns the number of flushes.
  static int flush_while_requested(FakeClient& one) {
    int count = 0;
    for (; std::exchange(one.flushes, 0) > 0 && one.is_open; ++count) {
      one.flush();
    }
    return count;
  }

  std::unique_ptr<tree::Tree> tree = std::make_unique<tree::Tree>();
};

TEST_F(LongListTest, ItKeepsItsPlaceAmongResponsesAndEvents) {
  for (int xid = 1; xid <= 4; ++xid) {
    client->send_frame(FakeClient::request(xid, kGetData));
  }
  session().respond("before");
  respond_with_list();
  session().client->on_event({.zxid = 10, .type = tree::EventType::created, .path = "/a"});
  respond_with_list();
  session().respond("after");
  EXPECT_FALSE(session().client->accepts_responses());
  session().end(Mode::session_closed);
  EXPECT_GT(flush_while_requested(*client), 20);
  const std::string body = list()->read_all();
  EXPECT_EQ(client->next_frame(), header(1, 1) + "before");
  EXPECT_TRUE(client->next_frame() == header(2, 9) + body);
  EXPECT_TRUE(client->next_frame().starts_with(header(-1, 10)));
  EXPECT_TRUE(client->next_frame() == header(3, 9) + body);
  EXPECT_EQ(client->next_frame(), header(4, 2) + "after");
  EXPECT_FALSE(client->is_open);
  EXPECT_TRUE(broken.empty());
}

TEST_F(LongListTest, ItWaitsForASlowClientWhichHoldsUpNoOther) {
  client->send_frame(FakeClient::request(1, kGetData));
  client->reads = false;
  respond_with_list();
  FakeSession& slow = session();
  FakeClient other(*front_end, clock);
  other.send_frame(FakeClient::connect_request());
  session().client->on_connected({.id = 2, .timeout_ms = 8000, .password = "p"});
  other.send_frame(FakeClient::request(1, kGetData));
  other.received.clear();
  respond_with_list();
  while (flush_while_requested(*client) + flush_while_requested(other) > 0) {
  }
  EXPECT_GT(other.next_frame().size(), 5'000'000U);
  EXPECT_LT(client->unread.size(), 3 * tree::LongResponse::kSliceBytes);

  client->reads = true;
  client->received = std::exchange(client->unread, {});
  ASSERT_TRUE(client->connection->on_drained());
  client->flush();
  const int resumptions = slow.resumptions;
  flush_while_requested(*client);
  EXPECT_GT(client->next_frame().size(), 5'000'000U);
  EXPECT_GT(slow.resumptions, resumptions);
  EXPECT_TRUE(client->is_open);
}

TEST_F(LongListTest, IfItsRestIsLostTheConnectionEndsWithThatReason) {
  client->send_frame(FakeClient::request(1, kGetData));
  respond_with_list();
  tree.reset();
  flush_while_requested(*client);
  EXPECT_FALSE(client->is_open);
  EXPECT_EQ(client->ended, "long_answer_lost");
}

TEST_F(FrontEndTest, ALongTextLeavesWhole) {
  begin({.allowed_words = {"*"}, .on_broken_connection = reporter()});
  service.watches = {{1, std::string(2U << 20, 'p')}};
  client->reads = false;
  client->send("wchp");
  EXPECT_GT(client->unread.size(), 2U << 20);
  EXPECT_TRUE(client->is_open);
  EXPECT_FALSE(client->is_read) << "the client may have closed its half";
  EXPECT_TRUE(broken.empty());
}

TEST_F(FrontEndTest, ListsOfFourLetterWordsAreCollectedInSlicesAndOneAtATime) {
  begin({.allowed_words = {"*"}});
  service.watches = {{1, "/a"}};
  service.watch_slices = 3;
  FakeClient second(*front_end, clock);
  client->send("wchc");
  second.send("wchp");
  for (int slice = 2; slice <= 3; ++slice) {
    EXPECT_EQ(client->received + second.received, "");
    EXPECT_GT(std::exchange(client->flushes, 0), 0);
    EXPECT_EQ(second.flushes, 0);
    second.flush();
    client->flush();
  }
  EXPECT_EQ(client->received, "0x1\n\t/a\n\t/a\n\t/a\n\n");
  while (std::exchange(second.flushes, 0) > 0) {
    second.flush();
  }
  EXPECT_EQ(second.received, "/a\n\t0x1\n/a\n\t0x1\n/a\n\t0x1\n\n");
}

TEST_F(FrontEndTest, AFullServiceStopsReadingFromTheClient) {
  connect();
  session().max_pending = 2;
  std::string bytes;
  for (int xid = 1; xid <= 5; ++xid) {
    bytes += FakeClient::framed(FakeClient::request(xid, kCreate));
  }
  client->send(bytes);
  EXPECT_EQ(session().requests.size(), 2U);
  EXPECT_FALSE(client->is_read);
  while (!session().requests.empty()) {
    session().respond("");
    client->flush();
  }
  for (int xid = 1; xid <= 5; ++xid) {
    EXPECT_EQ(client->next_frame(), header(xid, xid));
  }
  EXPECT_TRUE(client->is_read);
}

TEST_F(FrontEndTest, AClientThatDoesNotReadIsNotRead) {
  connect();
  client->reads = false;
  client->send_frame(FakeClient::request(1, kGetData));
  session().respond(std::string(5U << 20, 'x'));
  client->flush();
  client->send_frame(FakeClient::request(2, kGetData));
  EXPECT_TRUE(session().requests.empty());
  EXPECT_FALSE(client->is_read);
  EXPECT_TRUE(client->is_open);

  const int touches = session().touches;
  const auto is_open_after = [this](int elapsed) {
    clock.time += std::chrono::seconds(elapsed);
    const bool is_open = client->connection->check_timeouts(clock.time);
    client->flush();
    return is_open;
  };
  EXPECT_TRUE(is_open_after(3));
  EXPECT_EQ(session().touches, touches) << "waiting is no sign of life";
  client->socket = {.arrived_bytes = 100, .has_unread = true};
  EXPECT_TRUE(is_open_after(3));
  EXPECT_GT(session().touches, touches) << "a ping waits in the socket";
  EXPECT_TRUE(is_open_after(9));
  EXPECT_FALSE(is_open_after(1));
}

TEST_F(FrontEndTest, ALargeRequestWaitsForItsReservation) {
  connect();
  client->grants_reservations = false;
  const std::string large = FakeClient::framed(FakeClient::request(2, kCreate, std::string(100'000, 'x')));
  client->send(FakeClient::framed(FakeClient::request(1, kGetData)) + large.substr(0, 2));
  client->send(large.substr(2, 98));
  EXPECT_EQ(session().requests.size(), 1U);
  EXPECT_FALSE(client->is_read);
  EXPECT_EQ(client->connection->memory_use().incomplete, 0U) << "the client is not to blame";

  clock.time += std::chrono::seconds(7);
  EXPECT_TRUE(client->connection->check_timeouts(clock.time));
  client->flush();
  EXPECT_EQ(client->received, "") << "no response without a request";

  client->connection->on_reserved();
  client->flush();
  EXPECT_TRUE(client->is_read);
  const std::size_t reserved = client->connection->memory_use().reserved;
  EXPECT_GT(reserved, large.size());
  client->send(large.substr(100));
  ASSERT_EQ(session().requests.size(), 2U);
  EXPECT_EQ(client->connection->memory_use().reserved, reserved);
  session().respond("");
  session().respond("");
  client->flush();
  EXPECT_TRUE(client->connection->memory_use() == rpc::MemoryUse());
}

TEST_F(FrontEndTest, AfterItsOutputHasLeftOnlyAClientThatWaitsNeedsAFlush) {
  connect();
  client->reads = false;
  client->send_frame(FakeClient::request(1, kGetData));
  EXPECT_TRUE(client->connection->on_drained()) << "the service may hold its answer back";
  session().respond(std::string(5U << 20, 'x'));
  client->flush();
  EXPECT_FALSE(client->connection->on_drained());
  client->send_frame(FakeClient::request(2, kGetData));
  ASSERT_TRUE(session().requests.empty());
  EXPECT_TRUE(client->connection->on_drained()) << "a request waits in the connection";
  session().end(Mode::unavailable);
  EXPECT_TRUE(client->connection->on_drained()) << "the connection closes now";
}

TEST_F(FrontEndTest, AFrameAboveTheLimitIsReportedAndEndsTheConnection) {
  begin({.max_frame_bytes = 2000, .on_broken_connection = reporter()});
  connect();
  client->send_frame(std::string(2001, 'x'));
  EXPECT_EQ(broken, std::vector<std::string>{"10.0.0.7:4711: a request is too long: 2001 of 2000"});
  EXPECT_FALSE(client->is_open);
  EXPECT_EQ(session().client, nullptr);  // the service connection is closed too
}

TEST_F(FrontEndTest, MalformedBytesAreReported) {
  begin({.on_broken_connection = reporter()});
  client->send("GET / HTTP/1.1\r\n\r\n");
  client = std::make_unique<FakeClient>(*front_end, clock);
  client->send_frame("short");
  client = std::make_unique<FakeClient>(*front_end, clock);
  connect();
  client->send_frame("short");
  EXPECT_EQ(broken, (std::vector<std::string>{
                        "10.0.0.7:4711: the first message is too long, or not ZooKeeper's: 1195725856 of 1024",
                        "10.0.0.7:4711: the first message is malformed: 5 of 1024",
                        "10.0.0.7:4711: a request has no header: 5 of 1048575"}));
}

TEST_F(FrontEndTest, AHalfSentRequestIsReportedWhenItsConnectionEnds) {
  begin({.on_broken_connection = reporter()});
  connect();
  client->send_frame(FakeClient::request(1, kCreate));
  client.reset();
  EXPECT_TRUE(broken.empty()) << "a client may leave without a word";
  client = std::make_unique<FakeClient>(*front_end, clock);
  connect();
  client->send("\0\0\x10\0half"s);
  client.reset();
  EXPECT_EQ(broken, std::vector<std::string>{"10.0.0.7:4711: only part of a request arrived: 4096 of 1048575"});
}

TEST_F(FrontEndTest, RequestsOfAllClientsMayHaveALimit) {
  begin({.max_outstanding_requests = 2});
  connect();
  FakeSession& first = session();
  client->send(
      FakeClient::framed(FakeClient::request(1, kGetData)) + FakeClient::framed(FakeClient::request(2, kGetData)) +
      FakeClient::framed(FakeClient::request(3, kGetData)) + FakeClient::framed(FakeClient::request(4, kGetData)));
  EXPECT_EQ(first.requests.size(), 3U);
  EXPECT_FALSE(client->is_read) << "the rest waits in its socket";
  FakeClient other(*front_end, clock);
  other.send_frame(FakeClient::connect_request());
  accept_session();
  other.flush();
  other.send(FakeClient::framed(FakeClient::request(1, kGetData)) +
             FakeClient::framed(FakeClient::request(2, kGetData)));
  EXPECT_EQ(session().requests.size(), 1U) << "everybody may send one request";
  first.respond("");
  client->flush();
  EXPECT_EQ(first.requests.size(), 2U);
  first.respond("");
  client->flush();
  first.respond("");
  client->flush();
  EXPECT_EQ(first.requests.size(), 1U) << "the last one";
  EXPECT_TRUE(client->is_read);
}

TEST_F(FrontEndTest, AClientThatDoesNotReadUsesNothingOfTheLimitOfAllRequests) {
  begin({.max_outstanding_requests = 3});
  connect();
  FakeSession& lazy = session();
  client->reads = false;
  for (int xid = 1; xid <= 4; ++xid) {
    client->send_frame(FakeClient::request(xid, kGetData));
  }
  ASSERT_EQ(lazy.requests.size(), 4U);
  lazy.respond(std::string(5U << 20, 'x'));
  client->flush();
  FakeClient other(*front_end, clock);
  other.send_frame(FakeClient::connect_request());
  accept_session();
  other.flush();
  const std::string two =
      FakeClient::framed(FakeClient::request(1, kGetData)) + FakeClient::framed(FakeClient::request(2, kGetData));
  other.send(two);
  EXPECT_EQ(session().requests.size(), 2U);
  client->reads = true;
  client->unread.clear();
  client->flush();
  other.send(two);
  EXPECT_EQ(session().requests.size(), 2U) << "the requests of the first client count again";
  while (!lazy.requests.empty()) {
    lazy.respond("");
    client->flush();
  }
  session().respond("");
  other.flush();
  EXPECT_EQ(session().requests.size(), 3U);
  EXPECT_TRUE(other.is_read);
}

TEST_F(FrontEndTest, TooManyNewSessionsAreSentAway) {
  begin({.connection_throttle = {.tokens = 1, .fill_time = std::chrono::seconds(1)}});
  connect();
  FakeClient other(*front_end, clock);
  other.send_frame(FakeClient::connect_request());
  EXPECT_EQ(other.ended, "connection_throttle");
  EXPECT_EQ(service.sessions.size(), 1U);
  EXPECT_EQ(front_end->report().traffic.rejected_connections, 1U);
  clock.time += std::chrono::seconds(1);
  FakeClient later(*front_end, clock);
  later.send_frame(FakeClient::connect_request());
  EXPECT_EQ(service.sessions.size(), 2U);
}

TEST_F(FrontEndTest, XidsMayWrapAround) {
  connect();
  std::int64_t zxid = 0;
  for (const std::int32_t xid : {INT32_MAX, INT32_MIN, -4, -2, 0, 1}) {  // -4 and -2 usually mean a login and a ping
    client->send_frame(FakeClient::request(xid, kCreate, "12345678"));
    ASSERT_EQ(session().requests.size(), 1U);
    session().respond("");
    client->flush();
    EXPECT_EQ(client->next_frame(), header(xid, ++zxid));
  }
}

TEST_F(FrontEndTest, ADigestProvesAnIdentity) {
  connect();
  client->send_frame(auth_packet("digest", "super:test"));
  EXPECT_EQ(client->next_frame(), header(-4, 0));
  EXPECT_EQ(session().identities,
            (std::vector<tree::Identity>{{"ip", "10.0.0.7"}, {"digest", "super:D/InIHSb7yEEbrWz8b9l71RjZJU="}}));
  client->send_frame(auth_packet("digest", "long:" + std::string(5000, 'x')));
  EXPECT_EQ(client->next_frame(), header(-4, 0, ErrorCode::auth_failed));
  EXPECT_EQ(session().client, nullptr);
}

TEST_F(FrontEndTest, AClientOfAnotherEnsembleIsSentAwayWithoutAnError) {
  begin({.ensemble_names = std::vector<std::string>{"red", "blue"}});
  connect();
  for (const char* const name : {"blue", ""}) {
    client->send_frame(auth_packet("ensemble", name));
    EXPECT_EQ(client->next_frame(), header(-4, 0));
  }
  EXPECT_EQ(session().identities.size(), 1U) << "the name proves nothing";
  client->send_frame(auth_packet("ensemble", "green"));
  EXPECT_EQ(client->received, "");
  EXPECT_FALSE(client->is_open);
}

TEST_F(FrontEndTest, TheSchemeKeyTakesMultiplesOfTheKey) {
  const auto passes = [this](bool is_known, std::string_view number) {
    begin({.knows_key_scheme = is_known});
    connect();
    client->send_frame(auth_packet("key", number));
    return client->next_frame() == header(-4, 0) && session().identities.back().scheme == "key";
  };
  EXPECT_FALSE(passes(false, "25"));
  EXPECT_TRUE(passes(true, "anything")) << "there is no key yet";
  service.data = "5";
  EXPECT_TRUE(passes(true, "25"));
  EXPECT_FALSE(passes(true, "26"));
  EXPECT_FALSE(passes(true, "anything"));
  service.data = "0";
  EXPECT_TRUE(passes(true, "26"));
  service.data = "no number";
  EXPECT_FALSE(passes(true, "26"));
}

TEST_F(FrontEndTest, TheTimeToAskForASessionIsASetting) {
  begin({.time_to_connect = std::chrono::seconds(2)});
  EXPECT_TRUE(client->connection->check_timeouts(clock.time + std::chrono::seconds(1)));
  EXPECT_FALSE(client->connection->check_timeouts(clock.time + std::chrono::seconds(2)));
}

TEST_F(FrontEndTest, ClientsWithSaslGoOnWithoutIt) {
  connect();
  client->send_frame(FakeClient::request(1, kSasl, "\0\0\0\0"s));
  EXPECT_EQ(client->next_frame(), header(1, 0) + "\xff\xff\xff\xff");
}

TEST_F(FrontEndTest, AClientThatFailsWithSaslIsDisconnected) {
  begin({.sasl_users = {{{"alice", "secret"}}}});
  connect();
  client->send_frame(FakeClient::request(1, kSasl, "\0\0\0\0"s));
  EXPECT_NE(client->next_frame().find("realm=\"zk-sasl-md5\",nonce="), std::string::npos);
  client->send_frame(FakeClient::request(2, kSasl, "\0\0\0\3a=b"s));
  EXPECT_EQ(client->next_frame(), header(2, 0, ErrorCode::auth_failed) + "\xff\xff\xff\xff");
  EXPECT_EQ(session().client, nullptr);
  EXPECT_EQ(session().identities.size(), 1U);
}

TEST_F(FrontEndTest, AnAuthPacketGivesOnlyTheIdentityThatItProves) {
  const auto truncated = [](const std::string& packet) { return packet.substr(0, packet.size() - 1); };
  const struct {
    const char* description;
    std::string packet;
    const char* certificate;
    const char* added;  ///< how the new identity begins; empty: there is none; null: the client is refused
  } rows[] = {
      {"another address", auth_packet("ip", "10.0.0.8"), "", ""},
      {"another subject", auth_packet("x509", "CN=root"), "CN=a", "x509:CN=a"},
      {"no certificate", auth_packet("x509", "CN=root"), "", nullptr},
      {"a scheme that no packet proves", auth_packet("super", ""), "CN=a", nullptr},
      {"the longest credentials", auth_packet("digest", "a:" + std::string(4094, 'x')), "", "digest:a:"},
      {"truncated credentials", truncated(auth_packet("digest", "a:b")), "", nullptr},
      {"any ensemble", auth_packet("ensemble", "red"), "", ""},
      {"a truncated ensemble", truncated(auth_packet("ensemble", "red")), "", nullptr},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(row.description);
    begin({.ensemble_names = std::vector<std::string>(), .knows_key_scheme = true});
    connect();
    client->common_name = row.certificate;
    client->send_frame(row.packet);
    EXPECT_EQ(client->next_frame(), header(-4, 0, row.added != nullptr ? ErrorCode::ok : ErrorCode::auth_failed));
    const std::string added = row.added != nullptr ? row.added : "";
    const std::vector<tree::Identity>& identities = session().identities;
    EXPECT_EQ(identities.size(), added.empty() ? 1U : 2U);
    EXPECT_TRUE((identities.back().scheme + ":" + identities.back().id).starts_with(added));
  }
  begin();
  connect();
  client->send_frame(auth_packet("ensemble", ""));
  EXPECT_EQ(client->next_frame(), header(-4, 0, ErrorCode::auth_failed)) << "the scheme is not enabled";
}

class DigestLoginTest : public FrontEndTest {
 protected:
  void connect_with(FrontEndConfig config) {
    config.sasl_users = SaslUsers{{"alice", "secret"}};
    config.on_failed_login = [this](std::string_view, std::string_view) { ++failures; };
    begin(std::move(config));
    connect();
  }
  std::string send_token(std::string_view token) {
    client->send_frame(FakeClient::request(1, kSasl, FakeClient::framed(token)));
    return client->next_frame();
  }
  /// Returns the header of the last response.
  std::string log_in(const char* password) {
    std::string nonce = send_token("");
    nonce = nonce.substr(nonce.find("nonce=")).substr(std::string_view("nonce=\"").size());
    nonce.erase(nonce.find('"'));
    return send_token(testing::DigestMd5Client{.nonce = nonce, .password = password}.response()).substr(0, 16);
  }
  int failures = 0;
};

TEST_F(DigestLoginTest, AClientThatIsKeptAfterAFailureHasNoIdentityUntilItSucceeds) {
  connect_with({.keeps_failed_sasl_clients = true});
  EXPECT_EQ(log_in("wrong"), header(1, 0));
  EXPECT_EQ(session().identities.size(), 1U);
  for (int login = 0; login < 2; ++login) {
    EXPECT_EQ(log_in("secret"), header(1, 0));
    EXPECT_EQ(session().identities, (std::vector<tree::Identity>{{"ip", "10.0.0.7"}, {"sasl", "alice"}}));
  }
  EXPECT_EQ(failures, 1);
}

TEST_F(DigestLoginTest, AFailureSaysThatSaslIsRequired) {
  connect_with({.required_schemes = {"sasl"}});
  EXPECT_EQ(log_in("wrong"), header(1, 0, ErrorCode::authentication_required));
}

TEST_F(DigestLoginTest, AClientHasAtMostAHundredIdentities) {
  connect_with({});
  for (int i = 1; i < 100; ++i) {
    client->send_frame(auth_packet("digest", std::to_string(i)));
  }
  client->received.clear();
  log_in("secret");
  EXPECT_EQ(session().identities.size(), 100U);
}

/// A fake Kerberos: the test performs the worker thread's steps.
struct FakeKerberos final : Kerberos {
  struct Login final : KerberosLogin {
    explicit Login(FakeKerberos& made_by) : owner(made_by) {}
    ~Login() override { owner.done = {}; }
    void advance(std::string token) override { owner.tokens.push_back(std::move(token)); }
    FakeKerberos& owner;
  };
  std::unique_ptr<KerberosLogin> begin(Callback<SaslStep> callback) override {
    done = callback;
    return std::make_unique<Login>(*this);
  }
  Callback<SaslStep> done;
  std::vector<std::string> tokens;
};

class KerberosTest : public FrontEndTest {
 protected:
  explicit KerberosTest(FrontEndConfig config = {}) {
    auto made = std::make_unique<FakeKerberos>();
    kerberos = made.get();
    config.kerberos = std::move(made);
    begin(std::move(config));
    connect();
    client->send(FakeClient::framed(FakeClient::request(1, kSasl, "\0\0\0\6ticket"s)) +
                 FakeClient::framed(FakeClient::request(2, kGetData)));
  }
  FakeKerberos* kerberos = nullptr;
};

TEST_F(KerberosTest, RequestsWaitForTheLogin) {
  EXPECT_EQ(kerberos->tokens, std::vector<std::string>{"ticket"});
  EXPECT_TRUE(session().requests.empty());
  kerberos->done({.user = "alice"});
  client->flush();
  EXPECT_EQ(client->next_frame(), header(1, 0) + "\xff\xff\xff\xff");
  EXPECT_EQ(session().identities.back(), (tree::Identity{"sasl", "alice"}));
  EXPECT_EQ(session().requests.size(), 1U);
  EXPECT_FALSE(kerberos->done) << "the login is over";
}

TEST_F(KerberosTest, AFailedLoginEndsTheConnection) {
  kerberos->done({.failure = "no key"});
  client->flush();
  EXPECT_EQ(client->next_frame(), header(1, 0, ErrorCode::auth_failed) + "\xff\xff\xff\xff");
  EXPECT_EQ(session().client, nullptr);
}

TEST_F(KerberosTest, ALoginEndsWithItsConnection) {
  session().end(Mode::session_expired);
  EXPECT_FALSE(kerberos->done);
}

TEST_F(KerberosTest, AllTokensGoToOneLogin) {
  kerberos->done({.response = "challenge"});
  client->send_frame(FakeClient::request(3, kSasl, FakeClient::framed("second")));
  EXPECT_EQ(kerberos->tokens.back(), "second");
  EXPECT_TRUE(kerberos->done);
}

class FrontEndAdmissionTest : public ::testing::Test {
 protected:
  /// A connection as the memory accounts see it.
  struct Reader final : rpc::ClientMemory::Holder {
    Reader(FrontEndAdmissionTest& test, std::string from)
        : Holder(&test.memory), client(test.front_end, test.clock, &test.memory, std::move(from)) {}
    std::string_view remote() const override { return client.remote(); }
    std::size_t kept_bytes() const override { return 0; }
    std::size_t response_bytes() const override { return client.unread.size(); }
    std::size_t stalled_bytes() const override { return 0; }
    void cut_off() override {}
    FakeClient client;
  };

  FakeClient& open(const std::string& host) {
    return readers.emplace_back(*this, host + ":" + std::to_string(readers.size())).client;
  }
  FakeClient& open_session(const std::string& host) {
    FakeClient& made = open(host);
    made.send_frame(FakeClient::connect_request());
    service.sessions.back()->client->on_connected({.id = 1, .timeout_ms = 8000, .password = "p"});
    made.flush();
    made.received.clear();
    return made;
  }
  void run() {
    for (int i = 0; i < 20; ++i) {
      loop.pass(std::chrono::milliseconds(10));
      for (Reader& reader : readers) {
        reader.client.flush();
      }
    }
  }

  fakes::TestLoop loop;
  rpc::ClientMemory memory{8U << 20, loop, loop, {}};
  admission::Admission admission{loop, loop, &memory};
  testing::FakeClock clock;
  testing::FakeService service;
  testing::FakeServerInfo info;
  FakeKerberos* const kerberos = new FakeKerberos();
  FrontEnd front_end{
      service,
      info,
      clock,
      {.allowed_words = {"*"}, .admission = &admission, .kerberos = std::unique_ptr<Kerberos>(kerberos)}};
  std::deque<Reader> readers;
};

TEST_F(FrontEndAdmissionTest, UnreadListingsDelayOnlyTheListingsOfTheirAddress) {
  service.watches = {{1, std::string(3U << 20, 'p')}};
  service.watch_slices = 2;  // so all are admitted before the first one is built
  const auto ask = [this](const std::string& host, std::string_view word) -> FakeClient& {
    FakeClient& made = open(host);
    made.reads = false;
    made.send(word);
    return made;
  };
  FakeClient& first = ask("10.0.0.1", "wchp");
  const FakeClient& second = ask("10.0.0.1", "wchp");
  const FakeClient& other = ask("10.0.0.2", "wchp");
  run();
  EXPECT_TRUE(second.unread.empty() && second.is_open);
  EXPECT_FALSE(second.is_read) << "the client may have closed its half";
  EXPECT_FALSE(other.unread.empty());
  EXPECT_EQ(ask("10.0.0.1", "ruok").unread, "imok");
  first.unread.clear();
  run();
  EXPECT_FALSE(second.unread.empty());
}

TEST_F(FrontEndAdmissionTest, AFloodOfKerberosLoginsWaitsAndAnotherAddressPasses) {
  for (int i = 0; i < 50; ++i) {
    open_session("10.0.0.1").send_frame(FakeClient::request(1, kSasl, FakeClient::framed("guess")));
  }
  EXPECT_EQ(kerberos->tokens.size(), 20U);
  open_session("10.0.0.2").send_frame(FakeClient::request(1, kSasl, FakeClient::framed("ticket")));
  EXPECT_EQ(kerberos->tokens.back(), "ticket");
  readers.pop_front();
  readers.pop_front();
  run();
  EXPECT_EQ(kerberos->tokens.size(), 22U);
}

TEST_F(FrontEndAdmissionTest, LoginsWaitForAdmissionAndLaterRequestsWaitForThem) {
  FakeClient& flooding = open_session("10.0.0.1");
  std::string frames;
  std::string responses;
  for (int i = 0; i < 1000; ++i) {
    frames += FakeClient::framed(auth_packet("digest", "user:password"));
    responses += FakeClient::framed(header(-4, 0));
  }
  flooding.send(frames + FakeClient::framed(FakeClient::request(1, kGetData)));
  EXPECT_LT(flooding.received.size(), responses.size() / 2);
  EXPECT_TRUE(service.sessions.back()->requests.empty());
  run();
  EXPECT_EQ(flooding.received, responses);
  EXPECT_EQ(service.sessions.back()->requests.size(), 1U);
}

class LenientKerberosTest : public KerberosTest {
 protected:
  LenientKerberosTest() : KerberosTest({.keeps_failed_sasl_clients = true}) {}
};

TEST_F(LenientKerberosTest, AFailedLoginCannotBeContinued) {
  kerberos->done({.failure = "no key"});
  EXPECT_FALSE(kerberos->done);
  EXPECT_NE(session().client, nullptr);
}

TEST_F(FrontEndTest, IdentitiesOfOneClientStaySmallTogether) {
  connect();
  for (const char* user : {"a", "b", "c", "d"}) {
    client->send_frame(auth_packet("digest", user + std::string(4000, 'x')));
    EXPECT_EQ(client->next_frame(), header(-4, 0));
  }
  client->send_frame(auth_packet("digest", std::string(4000, 'e')));
  EXPECT_EQ(client->next_frame(), header(-4, 0, ErrorCode::auth_failed)) << "each write would carry them";
}

TEST_F(FrontEndTest, AuthenticationMayBeRequired) {
  begin({.required_schemes = {"sasl", "digest"}});
  connect();
  client->send_frame(auth_packet("digest", "a:b"));
  client->next_frame();
  client->send_frame(FakeClient::request(1, kGetData));
  EXPECT_EQ(session().requests.size(), 1U);

  client = std::make_unique<FakeClient>(*front_end, clock);
  connect();
  client->send_frame(FakeClient::request(1, kGetData));
  EXPECT_EQ(client->next_frame(), header(1, 0, ErrorCode::authentication_required));
  EXPECT_TRUE(session().requests.empty());
  EXPECT_EQ(session().client, nullptr);
}

TEST_F(FrontEndTest, ASilentClientIsDisconnected) {
  EXPECT_TRUE(client->connection->check_timeouts(clock.time + std::chrono::seconds(9)));
  EXPECT_FALSE(client->connection->check_timeouts(clock.time + std::chrono::seconds(11)));
  connect();
  EXPECT_TRUE(client->connection->check_timeouts(clock.time + std::chrono::milliseconds(7999)));
  EXPECT_FALSE(client->connection->check_timeouts(clock.time + std::chrono::milliseconds(8001)));
}

TEST_F(FrontEndTest, WaitingForItsSessionIsNoSilenceOfTheClient) {
  client->send_frame(FakeClient::connect_request());
  clock.time += std::chrono::seconds(7);
  accept_session();
  EXPECT_TRUE(client->connection->check_timeouts(clock.time + std::chrono::milliseconds(7999)));
}

TEST_F(FrontEndTest, CountsHowConnectionsBeginAndEnd) {
  client->send_frame(FakeClient::connect_request(0x1234));
  accept_session();
  session().client->on_event({.zxid = 1, .type = tree::EventType::created, .path = "/a"});
  client.reset();  // without closing its session
  client = std::make_unique<FakeClient>(*front_end, clock);
  connect();
  client->send(std::string("\x7f\xff\xff\xff", 4));  // a frame of 2 GiB
  client = std::make_unique<FakeClient>(*front_end, clock);
  EXPECT_FALSE(client->connection->check_timeouts(clock.time + std::chrono::seconds(11)));
  client.reset();
  const ServerTraffic traffic = front_end->report().traffic;
  EXPECT_EQ(traffic.connect_requests, 2U);
  EXPECT_EQ(traffic.continued_sessions, 1U);
  EXPECT_EQ(traffic.dropped_connections, 1U);
  EXPECT_EQ(traffic.rejected_requests, 1U);
  EXPECT_EQ(traffic.expired_without_session, 1U);
  EXPECT_EQ(traffic.event_bytes, 30U) << "16 of the header, and type, state and path";
}

TEST_F(FrontEndTest, AStopWaitsForTheResponsesToWhatWasSubmitted) {
  connect();
  client->send_frame(FakeClient::request(1, kCreate));
  client->connection->shut_down();
  client->send_frame(FakeClient::request(2, kCreate));
  EXPECT_EQ(session().requests.size(), 1U);
  EXPECT_TRUE(client->is_open);
  session().respond("");
  client->flush();
  EXPECT_EQ(client->next_frame(), header(1, 1));
  EXPECT_FALSE(client->is_open);
}

TEST_F(FrontEndTest, FourLetterWordsAreServedIfTheyAreAllowed) {
  begin({.allowed_words = {"ruok", "mntr"}});
  const auto send_word = [this](std::string_view word) {
    FakeClient asking(*front_end, clock);
    asking.send(word);
    EXPECT_FALSE(asking.is_open);
    return asking.received;
  };
  EXPECT_EQ(send_word("ruok\n"), "imok");
  EXPECT_EQ(send_word("stat"), "stat is not executed because it is not in the whitelist.\n");
  EXPECT_EQ(send_word("GET / HTTP/1.1\r\n"), "");
  EXPECT_EQ(send_word("srvr"),
            "Zookeeper version: 3.9.5\nLatency min/avg/max: 0/0.0/0\nReceived: 3\nSent: 2\nConnections: 2\n"
            "Outstanding: 0\nZxid: 0x1d\nMode: leader\nNode count: 5\nProposal sizes last/min/max: -1/-1/-1\n");
  EXPECT_EQ(send_word("stmk"), "stmk is not executed because it is not in the whitelist.\n");
  EXPECT_NE(send_word("mntr").find("zk_znode_count\t5\n"), std::string::npos);
  service.tree.has_leader = service.tree.is_serving = false;
  EXPECT_EQ(send_word("srvr"), "This ZooKeeper instance is not currently serving requests\n");
  EXPECT_EQ(send_word("ruok"), "imok");
}

TEST_F(FrontEndTest, SomeWordsResetCountersAndTheTraceMask) {
  begin({.allowed_words = {"*"}});
  connect();
  session().responds_at_once = true;
  client->send_frame(FakeClient::request(1, kGetData));
  const auto send_word = [this](std::string_view word) {
    FakeClient asking(*front_end, clock);
    asking.send(word.substr(0, 6));  // the mask comes in two parts
    asking.send(word.substr(std::min<std::size_t>(word.size(), 6)));
    return asking.received;
  };
  EXPECT_NE(send_word("stat").find("(queued=0,recved=2,sent=2)"), std::string::npos);
  EXPECT_EQ(send_word("crst"), "Connection stats reset.\n");
  EXPECT_NE(send_word("stat").find("(queued=0,recved=0,sent=0)"), std::string::npos);
  EXPECT_EQ(send_word("srst"), "Server stats reset.\n");
  EXPECT_NE(send_word("srvr").find("\nReceived: 1\nSent: 1\n"), std::string::npos);
  EXPECT_EQ(send_word("gtmk"), "306");
  EXPECT_EQ(send_word("stmk\0\0\0\0\0\0\1\2"s), "258");
  EXPECT_EQ(send_word("gtmk"), "258");
}

TEST_F(FrontEndTest, ConnectionsFromOneAddressHaveALimit) {
  int reports = 0;
  begin(
      {.max_connections_per_address = 2, .on_too_many_connections = [&](std::string_view, std::size_t) { ++reports; }});
  auto second = std::make_unique<FakeClient>(*front_end, clock);
  for (int i = 0; i < 3; ++i) {
    FakeClient third(*front_end, clock);
    third.flush();
    EXPECT_FALSE(third.is_open);
    EXPECT_EQ(third.ended, "too_many_connections_from_address");
  }
  EXPECT_EQ(reports, 1);
  second.reset();
  FakeClient next(*front_end, clock);
  next.flush();
  EXPECT_TRUE(next.is_open);
}

TEST_F(FrontEndTest, WithoutALimitNoAddressIsReportedAsRefused) {
  begin({.max_connections_per_address = 0});
  auto second = std::make_unique<FakeClient>(*front_end, clock);
  second.reset();
  EXPECT_TRUE(front_end->refused_addresses(1).empty());
}

TEST_F(FrontEndTest, TheSuperUserPassesAllAccessLists) {
  begin({.super_users = {{"digest", "super:D/InIHSb7yEEbrWz8b9l71RjZJU="}}});
  connect();
  client->send_frame(auth_packet("digest", "super:other"));
  EXPECT_EQ(session().identities.size(), 2U);
  client->send_frame(auth_packet("digest", "super:test"));
  ASSERT_EQ(session().identities.size(), 4U);
  EXPECT_EQ(session().identities[2], (tree::Identity{"super", ""}));
}

}  // namespace
}  // namespace quorate::zookeeper
