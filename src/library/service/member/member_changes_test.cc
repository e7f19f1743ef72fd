#include "library/service/member/member_changes.h"

#include <array>

#include "library/service/member_options.h"
#include "node/scripted_node_for_test.h"

namespace quorate::library::member_changes_test {
namespace {

using namespace std::chrono_literals;
using service::Outcome;

/// Member "1" of three. Member "N" has the id N and the address "nN:1".
struct Caller : node::ScriptedNode {
  Caller() {
    options.core.heartbeat_interval = 100ms;
    open();
    for (const std::uint64_t id : {1U, 2U, 3U}) {
      store(id, std::to_string(id));
    }
    members.names[NodeId(1)].name = "1";
    following_group().membership = members.own.membership;
    changes.emplace(server(), 1s, [this](NodeId member) { return member == placed_voter; });
  }

  // ---- the cluster
  Caller& store(std::uint64_t id, const std::string& name) {
    members.stored[NodeId(id)] = Buffer::adopt(urls_of({name, "n" + name + ":1"}));
    members.own.membership.voters.emplace_back(id);
    return *this;
  }
  Caller& forget(std::uint64_t id) {
    members.stored[NodeId(id)] = {};
    std::erase(members.own.membership.voters, NodeId(id));
    return *this;
  }
  Caller& disconnect(std::uint64_t id) {
    members.down.emplace(id);
    return *this;
  }
  Caller& place_voter(std::uint64_t id) {
    placed_voter = NodeId(id);
    return *this;
  }
  /// Completes a ReadIndex or a change.
  Caller& respond(Outcome outcome = Outcome::ok) {
    members.respond(outcome);
    return *this;
  }
  Caller& after(Duration time) {
    pass(time);
    return *this;
  }

  // ---- the calls
  Caller& add(const char* name = "4", const char* address = "n4:1") {
    changes->add({name, address}, done(), NodeId(4));
    return *this;
  }
  Caller& update(const char* name, const char* address) {
    changes->update({name, address}, done());
    return *this;
  }
  Caller& remove(const char* name) {
    changes->remove(name, done());
    return *this;
  }
  Caller& stop(bool is_removed = false) {
    server().begin_graceful_stop();
    changes->shut_down(is_removed);
    return *this;
  }
  Done<void> done() {
    return [this](const v1::Result<void>& ended) {
      constexpr std::array kCodes = {"not done", "unknown", "refused", "session expired", "stopped"};
      result = ended ? "ok" : kCodes.at(static_cast<std::size_t>(ended.error().code));
    };
  }

  std::string result = "waits";  ///< of the call that has ended last
  NodeId placed_voter;           ///< must be demoted before its removal
  std::optional<MemberChanges> changes;
};

struct Row {
  const char* description;
  const char* expected;  ///< the requests to the leader, and the result
  void (*act)(Caller&);
};

void check(std::initializer_list<Row> rows) {
  constexpr std::array kKinds = {"", "add ", "add learner ", "remove ", "update "};
  for (const Row& row : rows) {
    Caller caller;
    row.act(caller);
    caller.pass({});
    std::string requests;
    for (const service::MemberChange& change : caller.members.changes) {
      requests.append(kKinds.at(std::to_underlying(change.kind)))
          .append(std::to_string(change.node.value()))
          .append(", ");
    }
    EXPECT_EQ(requests + caller.result, row.expected) << row.description;
  }
}

TEST(MemberChanges, EachMemberHasItsOwnNameAndAddress) {
  check({
      {"a new member", "add 4, ok", [](Caller& c) { c.add().respond().respond(); }},
      {"a repeated addition", "ok", [](Caller& c) { c.add("2", "n2:1").respond(); }},
      {"a used name", "refused", [](Caller& c) { c.add("2", "n4:1").respond(); }},
      {"a used address", "refused", [](Caller& c) { c.add("4", "n2:1").respond(); }},
      {"no address", "refused", [](Caller& c) { c.add("4", ""); }},
      {"a new address", "update 2, waits", [](Caller& c) { c.update("2", "n4:1").respond(); }},
      {"a repeated update", "ok", [](Caller& c) { c.update("2", "n2:1").respond(); }},
      {"an update to a used address", "refused", [](Caller& c) { c.update("2", "n3:1").respond(); }},
      {"an update of a stranger", "refused", [](Caller& c) { c.update("4", "n4:1").respond(); }},
  });
}

TEST(MemberChanges, ARemovalEndsWhenNoGroupNeedsTheMember) {
  check({
      {"a member", "remove 2, ok", [](Caller& c) { c.remove("2").respond().respond(); }},
      {"the last member", "refused", [](Caller& c) { c.forget(2).forget(3).remove("1").respond(); }},
      {"a later member has the name", "remove 3, ok",
       [](Caller& c) {
         c.remove("3").respond().respond(Outcome::timed_out).forget(3).store(4, "3").after(200ms).respond();
       }},
      {"the group has a majority without it", "ok", [](Caller& c) { c.forget(3).remove("3").respond(); }},
      {"that majority is not connected", "waits", [](Caller& c) { c.forget(3).disconnect(2).remove("3").respond(); }},
      {"the group has followed", "ok", [](Caller& c) { c.disconnect(2).disconnect(3).remove("4").respond(); }},
      {"the group is changing", "waits",
       [](Caller& c) {
         c.following_group().is_changing_members = true;
         c.remove("4").respond();
       }},
      {"the group's voters are unknown", "waits",
       [](Caller& c) {
         c.following_group().membership = {};
         c.remove("4").respond();
       }},
  });
}

TEST(MemberChanges, ARemovalWaitsForTheDemotionInPlacedGroups) {
  check({
      {"it still votes", "waits", [](Caller& c) { c.place_voter(2).remove("2").respond(); }},
      {"it votes until the deadline", "unknown",
       [](Caller& c) { c.place_voter(2).remove("2").after(900ms).respond(); }},
      {"only another one votes by now", "remove 2, waits",
       [](Caller& c) { c.place_voter(2).remove("2").respond().place_voter(3).after(200ms).respond(); }},
  });
}

TEST(MemberChanges, DecidesOnlyWithACurrentTable) {
  check({
      {"the ReadIndex fails", "waits", [](Caller& c) { c.remove("4").respond(Outcome::no_leader); }},
      {"this member has not published its start", "waits",
       [](Caller& c) {
         c.members.names.clear();
         c.remove("4").respond();
       }},
  });
}

TEST(MemberChanges, AnErrorSaysWhetherTheChangeMayHaveHappened) {
  check({
      {"refused until the deadline", "add 4, not done",
       [](Caller& c) { c.add().respond().after(900ms).respond(Outcome::unhealthy_cluster); }},
      {"no response", "add 4, unknown", [](Caller& c) { c.add().respond().after(900ms).respond(Outcome::timed_out); }},
      {"a stop before the call", "stopped",
       [](Caller& c) {
         c.server().begin_graceful_stop();
         c.add();
       }},
      {"a stop before the request", "stopped", [](Caller& c) { c.remove("1").stop().respond(); }},
      {"a stop during the request", "add 4, unknown", [](Caller& c) { c.add().respond().stop().respond(); }},
      {"a stop after a lost response", "add 4, unknown",
       [](Caller& c) { c.add().respond().respond(Outcome::timed_out).stop(); }},
      {"removed, as it has asked", "ok", [](Caller& c) { c.remove("1").stop(true); }},
      {"removed while it removes another", "stopped", [](Caller& c) { c.remove("2").stop(true); }},
      {"removed while it moves", "stopped", [](Caller& c) { c.update("1", "n4:1").stop(true); }},
      {"too many calls", "not done",
       [](Caller& c) {
         for (std::size_t count = 0; count <= MemberChanges::kMaxAtOnce; ++count) {
           c.add();
         }
       }},
      {"a stopped member checks nothing", "stopped", [](Caller& c) { c.stop().changes->check_stop("4", c.done()); }},
  });
}

TEST(MemberChanges, ACallWaitsForEarlierOnesOfTheSameNameOrTheOppositeKind) {
  const auto in_progress = [](Caller& caller) { return caller.after(300ms).members.pending.size(); };
  EXPECT_EQ(in_progress(Caller().remove("2").remove("3")), 2U);
  EXPECT_EQ(in_progress(Caller().remove("2").remove("2")), 1U);
  EXPECT_EQ(in_progress(Caller().add().remove("2")), 1U);
  EXPECT_EQ(in_progress(Caller().remove("2").add()), 1U);
}

TEST(MemberChanges, ACheckOfAStrangerNamesIt) {
  std::string error;
  Caller().changes->check_stop("4", [&error](const v1::Result<void>& checked) { error = checked.error().text; });
  EXPECT_EQ(error, "this member knows no member '4'");
}

}  // namespace
}  // namespace quorate::library::member_changes_test
