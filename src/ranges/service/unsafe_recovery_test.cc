#include "ranges/service/unsafe_recovery.h"

#include <gtest/gtest.h>

#include "ranges/service/node_for_test.h"

namespace quorate::ranges::service_test {
namespace {

const Descriptor kLost = make_range(2, "g-p", 2);

Copy copy_at(std::uint64_t node, const Descriptor& range = kLost, std::uint64_t last = 1) {
  return {range.start, range.end, NodeId(node), range.id, range.version, LogIndex(1), {LogIndex(last), Term(1)}};
}

std::string placed(const std::string& keys, NodeId node) { return keys + ":" + std::to_string(node.value()); }

/// Recovers the second of three ranges. At first, nodes 2 and 3 are lost, and node 1 has the only copy.
class Recoverer final : public ServiceNode {
 public:
  explicit Recoverer(const Disk& disk) : ServiceNode(disk) {
    list({kLeft, kLost, make_range(3, "p-", 2)});
    led = {1, 3};
    lose("23");
    for (const NodeId id : nodes_of("12345")) {
      calls_of(id).serve<CopiesCall>([this, id](const auto& caller, const auto&) { list_copies(id, caller); });
    }
  }

  /// Sets the nodes that are down and declared lost.
  void lose(ByteView digits) {
    command.lost = nodes_of(digits);
    table_replica.unlinked.clear();
    for (const NodeId id : command.lost) {
      table_replica.unlinked.insert(id.value());
    }
  }
  /// Begins the command unless it has begun, and lets it run.
  Recoverer& recover(Duration time) {
    if (!std::exchange(has_begun_, true)) {
      recovery_.add_command(command, context.now() + timeout, Callback<const Status&>::to<&Recoverer::on_done>(this));
    }
    pass(time);
    return *this;
  }
  /// The proposals to the range table, and then the result. "g:1" is a new range from g on node 1.
  std::string outcome() const {
    std::string text;
    for (const Buffer& bytes : table_replica.proposed) {
      add_item(text, text_of(decode_range_table_command(bytes.view()).value()));
    }
    add_item(text, result_);
    return text;
  }
  std::string plan() {
    recovery_.add_plan(command, Instant::max(), Callback<const Result<RecoveryPlan>&>::to<&Recoverer::on_plan>(this));
    pass();
    return outcome();
  }

  RecoverCommand command{.range = kLost.id};
  Duration timeout = 1h;
  std::vector<Copy> copies{copy_at(1)};
  NodeId mute;  ///< does not list its copies
  void (*alter)(service::CallMessage&) = [](service::CallMessage&) {};

 private:
  static std::string text_of(const RangeTableCommand& proposal) {
    const auto with = [](std::string text, const std::vector<Replacement>& further) {
      for (const Replacement& one : further) {
        text.append(" ").append(placed(one.start, one.node));
      }
      return text;
    };
    if (const auto* one = std::get_if<ReplaceRange>(&proposal)) {
      return with(placed("replace " + one->lost.start, one->survivor), one->further);
    }
    if (const auto* one = std::get_if<FillGap>(&proposal)) {
      return with(placed("fill " + one->left.end, one->node), one->further);
    }
    const Descriptor& range = std::get<ReportDescriptors>(proposal).ranges.at(0);
    return "report " + range.start + "-" + range.end;
  }
  void list_copies(NodeId id, service::Caller<CopiesCall> caller) {
    if (id != mute) {
      std::vector<Copy> own = copies;
      std::erase_if(own, [id](const Copy& copy) { return copy.node != id; });
      alter(caller.message);
      calls_of(id).respond(caller, own);
    }
  }
  void on_done(std::uint64_t, const Status& done) {
    const std::map<ErrorCode, const char*> names{
        {ErrorCode::invalid, "invalid"}, {ErrorCode::busy, "busy"}, {ErrorCode::not_found, "not found"}};
    result_ = done ? "done" : names.at(done.error().code);
  }
  void on_plan(std::uint64_t, const Result<RecoveryPlan>& planned) {
    result_.clear();
    for (const Copy& copy : planned.value().copies) {
      add_item(result_, placed(copy.start + "-" + copy.end, copy.node));
    }
  }

  UnsafeRecovery recovery_{context, range_table, cluster};
  bool has_begun_ = false;
  std::string result_ = "waits";
};

std::string recovered(Recoverer& n) { return n.recover(1500ms).outcome(); }

const Table<Recoverer> kRecovery{.observe = recovered};

TEST(UnsafeRecovery, ReplacesOnlyARangeWithoutALeader) {
  kRecovery.check({
      {"it has no leader", "replace g:1, done"},
      {"it does not exist", "not found", [](Recoverer& n) { n.command.range = RangeId(7); }},
      {"it is gone", "done", [](Recoverer& n) { n.list({make_range(1, "-p", 3)}); }},
      {"it has a leader that will lose its majority", "waits", [](Recoverer& n) { n.led.insert(2); }},
      {"it has a leader and a majority", "done",
       [](Recoverer& n) {
         n.led.insert(2);
         n.lose("3");
       }},
      {"it has a leader, and changes its members", "done",
       [](Recoverer& n) {
         n.led.insert(2);
         n.list({with_members(kLost, "123+4")});
       }},
  });
}

TEST(UnsafeRecovery, IgnoresTheLeaderOfAGoneRange) {
  Recoverer n({{kLost}});
  n.local(2).leader = NodeId(4);
  n.list({make_range(1, "-p", 3)});
  EXPECT_EQ(recovered(n), "done");
}

TEST(UnsafeRecovery, RefusesUnlessEachNodeThatMayHaveANewerCopyIsUpOrLost) {
  kRecovery.check({
      {"a lost node is running", "invalid", [](Recoverer& n) { n.table_replica.unlinked = {3}; }},
      {"this node is declared lost", "invalid", [](Recoverer& n) { n.lose("123"); }},
      {"a voter is down", "invalid", [](Recoverer& n) { n.command.lost = nodes_of("2"); }},
      {"a voter is starting", "busy",
       [](Recoverer& n) {
         n.lose("2");
         n.starting = {3};
       }},
  });
  const Table<Recoverer> other_node_is_down{{}, [](Recoverer& n) { n.table_replica.unlinked.insert(5); }, recovered};
  other_node_is_down.check({
      {"a voter has the keys", "replace g:1, done"},
      {"a former voter has them", "invalid", [](Recoverer& n) { n.copies = {copy_at(4)}; }},
      {"a voter has them in another range", "invalid", [](Recoverer& n) { n.copies = {copy_at(1, kWhole)}; }},
  });
}

TEST(UnsafeRecovery, WaitsForACurrentResponseOfEachNode) {
  kRecovery.check({
      {"a node does not respond", "waits", [](Recoverer& n) { n.mute = NodeId(5); }},
      {"the responses are for another query", "waits",
       [](Recoverer& n) { n.alter = [](service::CallMessage& one) { --one.number; }; }},
      {"they are for another incarnation", "waits",
       [](Recoverer& n) { n.alter = [](service::CallMessage& one) { one.incarnation = one.incarnation.next(); }; }},
      {"one is for an earlier descriptor", "waits",
       [](Recoverer& n) {
         n.mute = NodeId(5);
         n.recover(1s).list({with_members(kLost, "123")});
         n.mute = NodeId(4);
       }},
      {"the deadline passes", "busy",
       [](Recoverer& n) {
         n.mute = NodeId(5);
         n.timeout = 1s;
       }},
  });
}

TEST(UnsafeRecovery, RepeatsAQueryAlthoughItPollsMoreOften) {
  Recoverer n({});
  n.mute = NodeId(1);
  n.recover(250ms).mute = NodeId();
  n.run(200ms);
  EXPECT_EQ(n.outcome(), "replace g:1, waits");
}

TEST(UnsafeRecovery, WaitsUntilTheLeftNeighbourCannotAbsorbTheRange) {
  kRecovery.check({
      {"it has no leader, but may elect one", "waits",
       [](Recoverer& n) {
         n.list({with_members(kLeft, "145")});
         n.led = {3};
       }},
      {"it is lost too", "replace g:1, done", [](Recoverer& n) { n.led = {3}; }},
      {"it is lost, and a log has its merge", "waits",
       [](Recoverer& n) {
         n.led = {3};
         n.copies.push_back(copy_at(1, make_range(1, "g-p", 3)));
       }},
      {"it is lost, and a node that may have its merge is down", "waits",
       [](Recoverer& n) {
         n.led = {3};
         n.table_replica.unlinked.insert(5);
       }},
      {"it is merging", "waits", [](Recoverer& n) { n.merging = {1}; }},
      {"its leader has had time to finish the merge", "replace g:1, done",
       [](Recoverer& n) {
         n.merging = {1};
         n.recover(2s);
       }},
      {"there is no left neighbour", "replace :1, done",
       [](Recoverer& n) {
         n.led = {};
         n.command.range = kLeft.id;
       }},
  });
}

TEST(UnsafeRecovery, ActsAtOnceOnlyIfTheLostNodesPreventAMajority) {
  struct Case {
    const char* description;
    const char* members;
    bool acts;
  };
  // Nodes 8 and 9 were removed from the cluster.
  const Case cases[] = {
      {"one of three voters", "149", false},
      {"two of three voters", "189", true},
      {"one of two voters", "19", true},
      {"only a learner", "145+9", false},
      {"a voter, and a learner that may vote already", "1458+9", true},
  };
  for (const Case& one : cases) {
    Recoverer n({});
    n.list({with_members(kLost, one.members)});
    EXPECT_EQ(recovered(n), one.acts ? "replace g:1, done" : "waits") << one.description;
  }
}

void lose_one_node(Recoverer& n) { n.lose("3"); }

TEST(UnsafeRecovery, NeverReplacesARangeWhoseMajorityHasItsData) {
  const Table<Recoverer> table{{}, lose_one_node, [](Recoverer& n) { return n.recover(12s).outcome(); }};
  table.check({
      {"the second voter has the data", "waits", [](Recoverer& n) { n.copies.push_back(copy_at(2)); }},
      {"its copy is damaged", "replace g:1, done",
       [](Recoverer& n) { n.copies.emplace_back(copy_at(2)).is_damaged = true; }},
      {"its copy is in another range", "replace g:1, done",
       [](Recoverer& n) { n.copies.push_back(copy_at(2, kWhole)); }},
  });
}

TEST(UnsafeRecovery, WatchesARangeThatMayRecoverForTenUninterruptedElectionTimeouts) {
  const auto prepare = [](Recoverer& n) {
    lose_one_node(n);
    EXPECT_EQ(n.recover(10s).outcome(), "waits");
  };
  const Table<Recoverer> table{{}, prepare, recovered};
  table.check({
      {"a newer copy appears at the end", "replace g:4, done",
       [](Recoverer& n) { n.copies.push_back(copy_at(4, kLost, 2)); }},
      {"a majority has the data for a while", "waits",
       [](Recoverer& n) {
         n.copies.push_back(copy_at(2));
         n.recover(3s).copies.pop_back();
       }},
      {"the range table has no leader for a while", "waits",
       [](Recoverer& n) {
         n.set_table_leader(false);
         n.recover(3s).set_table_leader(true);
       }},
  });
}

TEST(UnsafeRecovery, FillsTheGapOfAChildThatStaysUnreported) {
  for (const char* members : {"145", "124+3"}) {
    Recoverer n({});
    const Descriptor parent = make_range(2, "g-k", 3, members);
    n.list({parent});
    n.led = {2};
    n.copies = {copy_at(1, parent), copy_at(4, parent), copy_at(5, kWhole)};
    EXPECT_EQ(n.recover(10s).outcome(), "waits") << members;
    EXPECT_EQ(recovered(n), "fill k:5, done") << members;
  }
}

TEST(UnsafeRecovery, PlacesEachKeyWithItsNewestCopy) {
  kRecovery.check({
      {"another node has a longer log", "replace g:4, done",
       [](Recoverer& n) { n.copies.push_back(copy_at(4, kLost, 2)); }},
      {"another node has a child", "replace g:1 k:4, done",
       [](Recoverer& n) { n.copies.push_back(copy_at(4, make_range(7, "k-p", 3))); }},
      {"some keys have no copy", "replace g:4, done",
       [](Recoverer& n) { n.copies = {copy_at(4, make_range(7, "k-m", 3))}; }},
      {"no key has a copy", "replace g:1, done", [](Recoverer& n) { n.copies.clear(); }},
      {"the copy has missed a split", "replace g:1, done",
       [](Recoverer& n) { n.copies = {copy_at(1, make_range(2, "g-", 1))}; }},
      {"only a later version extends the range", "replace g:1, done",
       [](Recoverer& n) { n.copies = {copy_at(1, make_range(2, "g-", 2))}; }},
      {"the log has a merge", "report g-, replace g:1, done",
       [](Recoverer& n) { n.copies.push_back(copy_at(1, make_range(2, "p-", 3))); }},
      {"a later copy does not shrink the range", "report g-p, replace g:1, done",
       [](Recoverer& n) { n.copies = {copy_at(1, make_range(2, "g-k", 3))}; }},
      {"nor the last range", "report g-, replace g:1, done",
       [](Recoverer& n) {
         n.list({make_range(2, "g-", 3)});
         n.copies = {copy_at(1, make_range(2, "g-k", 4))};
       }},
  });
}

TEST(UnsafeRecovery, PlansUpToTheNextCurrentRangeAndWritesNothing) {
  const Table<Recoverer> table{.observe = [](Recoverer& n) { return n.plan(); }};
  table.check({
      {"the left neighbour has no leader", "g-p:1", [](Recoverer& n) { n.led = {}; }},
      {"the right neighbour is older", "g-p:1", [](Recoverer& n) { n.list({make_range(2, "g-p", 3)}); }},
      {"the log has absorbed it", "g-p:1, p-:1",
       [](Recoverer& n) { n.copies.push_back(copy_at(1, make_range(2, "p-", 3))); }},
      {"it has changed since that merge", "g-p:1",
       [](Recoverer& n) {
         n.copies.push_back(copy_at(1, make_range(2, "p-", 3)));
         n.list({make_range(3, "p-", 3)});
       }},
  });
}

TEST(UnsafeRecovery, ProposesOnceAndMayTakeEffectAfterItsDeadline) {
  Recoverer n({});
  n.table_commits = false;
  n.timeout = 2s;
  EXPECT_EQ(n.recover(2500ms).outcome(), "replace g:1, busy");
  n.table_commits = true;
  n.pass();
  EXPECT_TRUE(n.range_table.table().replaced.contains(kLost.id));
}

}  // namespace
}  // namespace quorate::ranges::service_test
