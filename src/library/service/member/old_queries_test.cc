// The library's calls at cluster version 6 (service/calls/old_encoding.h). The bytes are items of a service message, as
// the code of release 0.7 writes them.

#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "base/text.h"
#include "library/service/leader_tasks.h"
#include "library/service/member/member_versions.h"
#include "simulator/fakes/scripted_cluster_for_test.h"

namespace quorate::library::old_queries_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId kOldPeer{1};

class Node final : public fakes::ScriptedReplica<fakes::ScriptedCluster<Node>>, private service::ServiceState {
 public:
  explicit Node(fakes::ScriptedCluster<Node>& all)
      : ScriptedReplica(all, NodeId(2)),
        context({}, GroupId(1), id, Incarnation(1), all.loop, all.loop, all.traces, *this),
        calls({.self = id, .incarnation = Incarnation(1), .clock = all.loop, .loop = all.loop, .cluster_version = [] {
                 return Version{6};
               }}) {
    engine.attach(*this);
    calls.connect_old_queries(engine.transport());
  }

  group::GroupEvents& events() override { return engine; }
  group::WorkStatus apply(const EntryId& /*entry*/, const Buffer& /*command*/, Callback<> /*ready*/) override {
    return group::WorkStatus::done;
  }
  bool send_service_message(NodeId /*to*/, Buffer message) override {
    constexpr std::size_t kHeadBytes = 25;
    sent = bytes_to_hex(message.view().substr(kHeadBytes));
    return true;
  }
  bool send_urgent_service_message(NodeId to, Buffer message) override {
    return send_service_message(to, std::move(message));
  }

  service::EngineContext context;
  service::RequestEngine engine{context};
  service::MemberCalls calls;
  std::string sent;  ///< the items of the last message

 private:
  [[nodiscard]] std::optional<Version> first_version_of(std::uint8_t /*kind*/, ByteView /*request*/) const override {
    return Version();
  }
};

class OldQueries : public testing::Test {
 protected:
  void receive(std::string_view items) {
    codec::Writer message;
    service::write_head(message, {.from = Incarnation(7), .to = Incarnation(1), .sequence = ++sequence_});
    message.bytes(bytes_from_hex(items));
    node_.engine.on_service_message(kOldPeer, message.take_buffer());
    cluster_.settle();
  }
  void receive_hello() { receive("0600000000"); }

  /// The result goes to `ended_`: the body of the response, or "none".
  template <class Call>
  bool call(const Call::Request& request) {
    const bool is_sent =
        node_.calls.call<Call>(scope_, kOldPeer, request, cluster_.loop.now() + 1s, [this](const auto& response) {
          ended_ = response ? bytes_to_hex(service::encode_response_body<Call>(*response).view()) : "none";
        });
    cluster_.settle();
    return is_sent;
  }
  template <class Call>
  void check_as_caller(const Call::Request& request, std::string_view request_hex, const Call::Response& response,
                       std::string_view response_hex) {
    receive_hello();
    ASSERT_TRUE(call<Call>(request));
    EXPECT_EQ(node_.sent, request_hex);
    receive(response_hex);
    EXPECT_EQ(ended_, bytes_to_hex(service::encode_response_body<Call>(response).view()));
  }
  template <class Call>
  void check_as_responder(const Call::Request& request, std::string_view request_hex, const Call::Response& response,
                          std::string_view response_hex) {
    node_.calls.serve<Call>([&](const auto& caller, const Call::Request& received) {
      EXPECT_EQ(service::encode_request_body<Call>(received).view(),
                service::encode_request_body<Call>(request).view());
      node_.calls.respond(caller, response);
    });
    receive(request_hex);
    EXPECT_EQ(node_.sent, response_hex);
  }
  template <class Call>
  void check(const Call::Request& request, std::string_view request_hex, const Call::Response& response,
             std::string_view response_hex) {
    check_as_caller<Call>(request, request_hex, response, response_hex);
    check_as_responder<Call>(request, request_hex, response, response_hex);
  }

  fakes::ScriptedCluster<Node> cluster_;
  Node node_{cluster_};
  service::CallScope scope_;
  std::uint64_t sequence_ = 0;
  std::string ended_;
};

constexpr ReplicaCall::Request kReplicaRequest{.group = GroupId(5), .origin = GroupId(6)};
constexpr std::string_view kReplicaRequestHex = "03040a011005000000000000000600000000000000";
constexpr std::string_view kReportHex =
    "020000000000000005000000000000002c010000000000000700000000000000010001080000000000000007010201020001030101ab0207"
    "002a0100000000000001ab02ac020709016c0174";

ReplicaReport pinned_report(LogIndex committed) {
  return {.group = GroupId(5),
          .last = {LogIndex(300), Term(7)},
          .is_sound = true,
          .is_running = true,
          .applied = 8,
          .members = {.voters = {NodeId(1), NodeId(2)}, .learners = {NodeId(3)}},
          .slots = {.lineage = {.runs = {{LogIndex(1), LogIndex(300), Term(7)}}},
                    .committed = LogIndex(298),
                    .uncommitted = {{LogIndex(299), LogIndex(300), Term(7), Term(9)}}},
          .log = "l",
          .testimony = "t",
          .committed = committed};
}

TEST_F(OldQueries, OfAHost) {
  check<HostCall>({.successor = NodeId(3)}, "03040901080300000000000000", 2, "040009010402000000");
}

TEST_F(OldQueries, OfAnAllowedVersion) {
  check<AllowedVersionCall>(5, "03040b01140000000000000000000000000000000005000000", 4,
                            "04000b010c020000000000000004000000");
}

TEST_F(OldQueries, OfAMemberWithoutAReplica) {
  check<ReplicaCall>(kReplicaRequest, kReplicaRequestHex, {}, "04000a01080200000000000000");
}

TEST_F(OldQueries, AReportOfTheOldReleaseHasNoCommitIndex) {
  check_as_caller<ReplicaCall>(kReplicaRequest, kReplicaRequestHex, pinned_report(LogIndex()),
                               "04000a014c" + std::string(kReportHex));
}

TEST_F(OldQueries, TheCommitIndexFollowsWhatTheOldReleaseReads) {
  check<ReplicaCall>(kReplicaRequest, kReplicaRequestHex, pinned_report(LogIndex(9)),
                     "04000a0154" + std::string(kReportHex) + "0900000000000000");
}

TEST_F(OldQueries, ARefusalRepeatsTheTicketAndTheAttempt) {
  node_.calls.serve<HostCall>([this](const auto& caller, const auto& /*request*/) { node_.calls.refuse(caller); });
  receive("030481804007080000000000000000");
  EXPECT_EQ(node_.sent, "02028180400700");
}

TEST_F(OldQueries, ARefusalOrATruncatedResponseEndsTheCall) {
  receive_hello();
  for (const std::string_view reply : {"02020a0100", "04000a0209020000000000000005"}) {
    ASSERT_TRUE(call<ReplicaCall>(kReplicaRequest));
    receive(reply);
    EXPECT_EQ(std::exchange(ended_, ""), "none");
  }
}

TEST_F(OldQueries, AResponseToTheEngineEndsNoCall) {
  receive_hello();
  ASSERT_TRUE(call<HostCall>({}));
  receive("0400898040010402000000");
  EXPECT_EQ(ended_, "");
}

TEST_F(OldQueries, NoneIsSentBeforeTheHelloExchange) {
  EXPECT_FALSE(call<HostCall>({}));
  EXPECT_EQ(node_.sent, "0600000000");
}

}  // namespace
}  // namespace quorate::library::old_queries_test
