#include "zookeeper/service/reconfiguration.h"

#include <array>

#include "service/cluster_members_for_test.h"
#include "zookeeper/service/cluster_for_test.h"
#include "zookeeper/tree/path.h"

namespace quorate::zookeeper::reconfiguration_test {
namespace {

using namespace std::chrono_literals;
using service::Outcome;

const std::string kTwoServers = "server.1=a:1:2:participant\nserver.2=b:1:2:participant\n";
const std::string kThreeServers = kTwoServers + "server.3=c:1:2:participant\nversion=7";
constexpr ByteView kFourthServer = "server.4=e:1:2;2181";

/// A superuser's client of server 2, which is a follower.
struct Admin {
  explicit Admin(bool lists_single_server) : cluster(config_with(lists_single_server)) {
    members.own = server.own;
    members.addresses = server.known_member_urls;
    server.unlinked = {server.id};
    client.connection->set_identities({{"super", ""}});
    list(kThreeServers);
  }
  ZnodeConfig config_with(bool lists_single_server) {
    ZnodeConfig config;
    config.members = &members;
    config.lists_single_server = lists_single_server;
    return config;
  }

  Admin& after(Duration time = 5ms) {
    cluster.pass(time);
    return *this;
  }
  /// Writes /zookeeper/config.
  Admin& list(const std::string& text) {
    const auto body = tree::test::set_data_body(tree::kConfigPath, text);
    cluster[1].service->propose(encode(tree::ToolCommand{std::to_underlying(tree::Operation::set_data), body}),
                                Instant::max(), service::ResponseCallback::to<&Admin::on_listed>(this));
    return after();
  }
  void on_listed(std::uint64_t, const service::Response&) {}
  Admin& reconfig(ByteView joining = "", ByteView leaving = "", std::int64_t version = -1) {
    tree::JuteWriter request;
    for (const ByteView part : {joining, leaving, ByteView("")}) {
      request.string(part);
    }
    request.int64(version);
    client.submit(tree::Operation::reconfigure, request.view());
    return after();
  }
  Admin& respond(Outcome outcome = Outcome::ok) {
    members.respond(outcome);
    return after();
  }
  Admin& disconnect_3() {
    server.unlinked.emplace(3);
    return *this;
  }
  Admin& standalone() {
    server.own.membership.voters = {server.id};
    return list("");
  }
  /// Server 3 is an observer, and the cluster has just promoted it. The tree's group has not.
  Admin& promote_3() {
    members.own.membership = server.own.membership = {{NodeId(1), NodeId(2)}, {}, {NodeId(3)}};
    return reconfig("server.3=c:1:2;2181").respond();
  }
  Admin& stall_log() {
    cluster.commits = false;
    return *this;
  }
  Admin& lose_quorum() {
    cluster.has_quorum = false;
    return *this;
  }
  void stop() {
    server.service->shut_down();
    EXPECT_TRUE(members.pending.empty());
  }

  service::ScriptedMembers members;
  test::Cluster cluster;
  test::Node& server = cluster[2];
  test::TestClient client{cluster, 2, {.timeout_ms = 40'000}};
};

std::string text_of(const ZnodeResponse& response) {
  switch (response.error) {
    case tree::ErrorCode::ok: break;
    case tree::ErrorCode::bad_arguments: return "bad arguments";
    case tree::ErrorCode::bad_version: return "bad version";
    case tree::ErrorCode::marshalling_error: return "malformed";
    case tree::ErrorCode::new_config_no_quorum: return "no quorum";
    case tree::ErrorCode::no_auth: return "no auth";
    case tree::ErrorCode::unimplemented: return "unimplemented";
    default: return "another error";
  }
  std::string text = "voters ";
  for (const EnsembleServer& one : Ensemble::parse(tree::JuteReader(response.body.view()).string()).servers) {
    text += one.is_voter ? std::to_string(one.id) : "";
  }
  return text;
}

struct Row {
  const char* description;
  const char* expected;  ///< the requested changes, and the client's last response
  void (*act)(Admin&);
  bool lists_single_server = false;
};

void check(std::initializer_list<Row> rows) {
  constexpr std::array kKinds = {"", "add, ", "add learner, ", "remove, ", "update, ", "promote, "};
  for (const Row& row : rows) {
    Admin admin(row.lists_single_server);
    row.act(admin);
    const test::TestClient& client = admin.after().client;
    std::string seen;
    for (const service::MemberChange& change : admin.members.changes) {
      seen += kKinds.at(std::to_underlying(change.kind));
    }
    if (client.closed) {
      seen += "disconnected";
    } else if (client.responses.empty()) {
      seen += "waits";
    } else {
      seen += text_of(client.responses.back());
    }
    EXPECT_EQ(seen, row.expected) << row.description;
  }
}

TEST(Reconfiguration, AnInvalidRequestChangesNoMember) {
  check({
      {"the current version", "remove, voters 12", [](Admin& a) { a.reconfig("", "3", 7).respond(); }},
      {"another version", "bad version", [](Admin& a) { a.reconfig("", "3", 6); }},
      {"no body", "malformed", [](Admin& a) { a.client.submit(tree::Operation::reconfigure, {}); }},
      {"one voter would remain", "bad arguments", [](Admin& a) { a.reconfig("", "1,3"); }},
      {"a single server is allowed", "remove, waits", [](Admin& a) { a.reconfig("", "1,3"); }, true},
      {"a demotion", "bad arguments", [](Admin& a) { a.reconfig("server.3=c:1:2:observer;2181"); }},
      {"a standalone server", "unimplemented", [](Admin& a) { a.standalone().reconfig(kFourthServer); }},
      {"weights", "bad arguments",
       [](Admin& a) {
         a.server.own.membership.weights = {{1, NodeId(1), 1}};
         a.reconfig("", "3");
       }},
      {"no permission", "no auth",
       [](Admin& a) {
         a.client.connection->set_identities({});
         a.reconfig("", "3");
       }},
  });
}

TEST(Reconfiguration, PlansOnlyWithACurrentListOfAllMembers) {
  check({
      {"no ReadIndex", "disconnected", [](Admin& a) { a.lose_quorum().reconfig("", "3").after(21s); }},
      {"a member is not listed", "waits", [](Admin& a) { a.list(kTwoServers).reconfig(); }},
      {"it is listed later", "voters 123",
       [](Admin& a) { a.list(kTwoServers).reconfig().list(kThreeServers).after(1s); }},
      {"it is never listed", "disconnected", [](Admin& a) { a.list(kTwoServers).reconfig().after(21s); }},
      {"a single server is not listed yet", "waits", [](Admin& a) { a.standalone().reconfig(); }, true},
      {"no member is known yet", "waits",
       [](Admin& a) {
         a.members.addresses.clear();
         a.list("").reconfig();
       }},
      {"an earlier request is in progress", "remove, waits", [](Admin& a) { a.reconfig("", "3").reconfig("", "1"); }},
      {"that request has ended", "remove, bad version",
       [](Admin& a) { a.reconfig("", "3").reconfig("", "1", 6).respond(Outcome::member_is_needed); }},
  });
}

TEST(Reconfiguration, GivesADisconnectedServerThreeSecondsBeforeItIsReplaced) {
  check({
      {"a connected server", "add, waits", [](Admin& a) { a.reconfig(kFourthServer, "3"); }},
      {"this server", "add, waits", [](Admin& a) { a.reconfig(kFourthServer, "2"); }},
      {"only a removal", "remove, waits", [](Admin& a) { a.disconnect_3().reconfig("", "3"); }},
      {"a replacement", "waits", [](Admin& a) { a.disconnect_3().reconfig(kFourthServer, "3").after(2s); }},
      {"a replacement, later", "remove, waits",
       [](Admin& a) { a.disconnect_3().reconfig(kFourthServer, "3").after(4s); }},
      {"a new address", "waits", [](Admin& a) { a.disconnect_3().reconfig("server.3=e:1:2;2181"); }},
      {"a new address, later", "no quorum",
       [](Admin& a) { a.disconnect_3().reconfig("server.3=e:1:2;2181").after(4s); }},
  });
}

TEST(Reconfiguration, RetriesAChangeOnlyWhileMembersMayBeStarting) {
  check({
      {"unhealthy", "remove, remove, waits",
       [](Admin& a) { a.reconfig("", "3").respond(Outcome::unhealthy_cluster).after(1s); }},
      {"unhealthy for long", "remove, no quorum",
       [](Admin& a) { a.reconfig("", "3").after(8s).respond(Outcome::unhealthy_cluster); }},
      {"the member is needed", "remove, no quorum",
       [](Admin& a) { a.reconfig("", "3").respond(Outcome::member_is_needed); }},
      {"the outcome is unknown", "remove, disconnected",
       [](Admin& a) { a.reconfig("", "3").respond(Outcome::timed_out); }},
      {"the first change is planned again", "add, remove, waits",
       [](Admin& a) { a.reconfig(kFourthServer, "3").respond(Outcome::not_enough_started).disconnect_3().after(4s); }},
      {"a later change is repeated", "add, remove, remove, waits",
       [](Admin& a) { a.reconfig(kFourthServer, "3").respond().respond(Outcome::not_enough_started).after(1s); }},
  });
}

TEST(Reconfiguration, RespondsWhenTheTreeHasTheNewMembers) {
  check({
      {"the group has another member", "waits",
       [](Admin& a) {
         a.server.own.membership.learners = {NodeId(4)};
         a.reconfig();
       }},
      {"the group is in a joint change", "waits",
       [](Admin& a) {
         a.server.own.membership.outgoing_voters = {NodeId(1)};
         a.reconfig();
       }},
      {"the group lacks a promotion", "promote, waits", [](Admin& a) { a.promote_3(); }},
      {"it lacks it until the deadline", "promote, disconnected", [](Admin& a) { a.promote_3().after(21s); }},
      {"it follows", "promote, voters 123",
       [](Admin& a) {
         a.promote_3().server.own.membership = a.cluster[1].own.membership;
         a.after(1s);
       }},
      {"a new voter has not caught up", "add, voters 123",
       [](Admin& a) {
         a.reconfig(kFourthServer).members.addresses.push_back({NodeId(4), "http://e:1"});
         a.respond();
       }},
      {"the write times out", "disconnected", [](Admin& a) { a.stall_log().reconfig().after(21s); }},
      {"another write comes first", "remove, voters 12",
       [](Admin& a) {
         a.reconfig("", "3").stall_log().list(kThreeServers).respond().cluster.commit();
         a.after(1s).cluster.commit();
       }},
  });
}

TEST(Reconfiguration, MayBeStoppedAtEachStep) {
  check({
      {"the ReadIndex", "disconnected", [](Admin& a) { a.lose_quorum().reconfig().stop(); }},
      {"a change", "remove, disconnected", [](Admin& a) { a.reconfig("", "3").stop(); }},
      {"the write", "disconnected", [](Admin& a) { a.stall_log().reconfig().stop(); }},
  });
}

TEST(Reconfiguration, ARequestNeedsOneReadIndex) {
  Admin admin(/*lists_single_server=*/false);
  const std::size_t before = admin.cluster.reads.size();
  EXPECT_EQ(admin.reconfig().cluster.reads.size(), before + 1);
}

}  // namespace
}  // namespace quorate::zookeeper::reconfiguration_test
