#include "ranges/service/step_executor.h"

#include <gtest/gtest.h>

#include "group/conditions/condition_monitor.h"
#include "ranges/service/node_for_test.h"

namespace quorate::ranges::service_test {
namespace {

/// Leads its only replica, and executes steps on it. Node 4 leads the neighbour.
class Leader final : public ServiceNode {
 public:
  explicit Leader(const Disk& disk)
      : ServiceNode(disk), range(*ranges.find(disk.replicas.at(0).id)), log(replica(range.id.value())) {
    range.is_leader = true;
    led = {range.id == kLeft.id ? 2U : 1U};
    calls_of(NodeId(4)).serve<RouteCall>([this](const service::Caller<RouteCall>& caller, const Buffer& request) {
      routed_.push_back(request);
      last_caller_ = caller;
    });
  }

  void move_to(ByteView voters) { steps.begin(range, {.voters = nodes_of(voters)}); }
  /// Advances the move. If that announces other voters, the membership group's leader responds with `members`.
  Instant advance_move(ByteView members = "12345") {
    const Instant next = steps.advance_move(range);
    if (!log.changes.empty() || next == Instant::max()) {
      return next;
    }
    approvals.on_response(range.id, MembersCall::Response{Term(9), nodes_of(members)});
    return steps.advance_move(range);
  }
  void begin_merge() { steps.begin(range, {.kind = Step::Kind::merge, .source = kRight.id}); }
  /// Advances the merge. Returns the requests since the last call: first those to the own log, then the routed ones.
  std::string requests() {
    std::ignore = steps.advance_merge(range);
    pass(500ms);
    std::string text;
    for (std::vector<Buffer>* all : {&log.proposed, &routed_}) {
      for (const Buffer& bytes : std::exchange(*all, {})) {
        add_item(text, text_of(decode_request(bytes).value().operation));
      }
    }
    return text;
  }
  /// Responds to the last routed request.
  Leader& respond(ReplyCode code, ByteView next = "") {
    const Reply reply{.code = code, .records = records::encode_exported({}), .next = Buffer::copy_of(next)};
    calls_of(NodeId(4)).respond(last_caller_, encode_reply(reply));
    process.loop.end_iteration();
    return *this;
  }

 private:
  static std::string text_of(const Operation& operation) {
    if (const auto* page = std::get_if<Export>(&operation)) {
      return std::string("export ").append(page->from.view());
    }
    if (const auto* page = std::get_if<Absorb>(&operation)) {
      return std::string("absorb ").append(page->from.view());
    }
    if (std::holds_alternative<Reserve>(operation)) {
      return "reserve";
    }
    if (std::holds_alternative<Seal>(operation)) {
      return "seal";
    }
    return "release";
  }
  void on_command_applied(LocalRange&, const group::RequestOrigin& origin, Reply reply) override {
    handler_.on_command_applied(origin, std::move(reply));
  }
  void on_command_applied(const group::RequestOrigin&, RangeId) override {}

  RangeReader reader_{record_store(), context.clock, context.loop, context.options.page_bytes, context.self};
  RequestHandler handler_{context, range_table.table(), ranges, cluster, reader_};
  RequestRouter router_{context, range_table, cluster, handler_};
  std::vector<Buffer> routed_;
  service::Caller<RouteCall> last_caller_;

 public:
  LocalRange& range;
  StubReplica& log;
  VoterChangeApprovals approvals{context, range_table, cluster};
  StepExecutor steps{context, range_table, cluster, handler_, router_, approvals};
};

// ---- moves --------------------------------------------------------------------------------------------------

TEST(StepExecutor, ALeaderWithAFullDiskLeavesAMoveToAnother) {
  for (const bool is_full : {false, true}) {
    Leader n({.replicas = {kLeft}});
    n.process.files.reported_space = {is_full ? 0 : 1ULL << 40, 1ULL << 40};
    const_cast<group::ConditionMonitor&>(n.server->host().conditions()).tick({});  // this node has no ticks
    n.move_to("124");
    std::ignore = n.steps.advance_move(n.range);
    EXPECT_EQ(n.log.transfers.size(), is_full ? 1U : 0U);
  }
}

TEST(StepExecutor, PromotesALearnerOnlyOnceTheRangeTableListsIt) {
  const auto prepare = [](Leader& n) {
    n.log.append().change_members("123+4").apply();
    n.move_to("124");
  };
  const auto observe = [](Leader& n) {
    std::ignore = n.advance_move();
    EXPECT_EQ(n.context.counts.moves, n.log.changes.size());
    return yes_if(n.log.changes == std::vector{membership_of("124")});
  };
  const Table<Leader> table{{{kLeft}}, prepare, observe};
  table.check({
      {"it is listed", "yes", [](Leader& n) { n.list({n.range.descriptor()}); }},
      {"the range is not listed", "no"},
      {"it is listed from an earlier stay", "no", [](Leader& n) { n.list({with_members(kLeft, "123+4", 2)}); }},
      {"its return is not applied yet", "no",
       [](Leader& n) {
         n.log.change_members("123").apply().change_members("123+4").commit();
         n.list({n.range.descriptor()});
       }},
      {"the step has expired", "no",
       [](Leader& n) {
         n.list({n.range.descriptor()});
         n.process.loop.stand_still(5s);
       }},
      {"the step is cancelled", "no",
       [](Leader& n) {
         n.list({n.range.descriptor()});
         n.steps.cancel(n.range.id);
       }},
  });
}

TEST(StepExecutor, DoesNotPromoteANodeThatIsAboutToBeRemoved) {
  for (const auto& [listed, is_promoted] : {std::pair("1235", false), {"145", true}}) {
    Leader n({.replicas = {kLeft}, .members_file = listed});
    n.pass(250ms);
    n.log.append().change_members("123+4").apply();
    n.list({n.range.descriptor()});
    n.move_to("124");
    std::ignore = n.advance_move();
    EXPECT_EQ(n.log.changes.size(), is_promoted ? 1U : 0U) << listed;
  }
}

TEST(StepExecutor, ChangesTheVotersOnlyIfAMajorityOfTheNextOnesAreConfirmedMembers) {
  const auto prepare = [](Leader& n) {
    n.log.append().change_members("123+4").apply();
    n.list({n.range.descriptor()});
    n.move_to("134");
  };
  const Table<Leader> table{{{kLeft}}, prepare, [](Leader& n) { return yes_if(!n.log.changes.empty()); }};
  table.check({
      {"all are members", "yes", [](Leader& n) { n.advance_move(); }},
      {"nobody has responded", "no",
       [](Leader& n) {
         std::ignore = n.steps.advance_move(n.range);
         std::ignore = n.steps.advance_move(n.range);
         EXPECT_EQ(n.approvals.next_voters_of(n.range), nodes_of("134"));
       }},
      {"the learner was removed", "no", [](Leader& n) { n.advance_move("1235"); }},
      {"a voter that stays was removed", "yes", [](Leader& n) { n.advance_move("1245"); }},
      {"both voters that stay were removed", "no", [](Leader& n) { n.advance_move("245"); }},
  });
}

TEST(StepExecutor, AnnouncesLoggedVotersUntilTheRangeTableHasThem) {
  Leader n({{kLeft}});
  n.list({kLeft});
  EXPECT_TRUE(n.approvals.next_voters_of(n.range).empty());
  n.log.change_members("12").apply();
  EXPECT_EQ(n.approvals.next_voters_of(n.range), nodes_of("12"));
  n.list({n.range.descriptor()});
  EXPECT_TRUE(n.approvals.next_voters_of(n.range).empty());
}

TEST(StepExecutor, PollsAMoveUntilItIsDoneAndCountsOnlyItsLastChangeOfVoters) {
  Leader n({{kLeft}});
  for (const auto& [target, next] : {std::pair("4", "123+4"), {"123", "123"}, {"4", "123+4"}, {"4", "14"}}) {
    n.move_to(target);
    EXPECT_NE(n.advance_move(), Instant::max());
    EXPECT_EQ(std::exchange(n.log.changes, {}), std::vector{membership_of(next)});
    n.log.change_members(next).apply();
    n.list({n.range.descriptor()});
  }
  n.move_to("14");
  EXPECT_EQ(n.advance_move(), Instant::max());
  EXPECT_EQ(n.context.counts.moves, 0U);
  EXPECT_TRUE(n.log.transfers.empty());
}

TEST(StepExecutor, TransfersLeadershipOnlyToAnotherVoterThatIsReady) {
  Leader n({{kLeft}});
  n.log.change_members("123+4").apply().unlinked = {3};
  for (const NodeId to : nodes_of("12345")) {
    n.steps.begin(n.range, {.kind = Step::Kind::lead, .leader = to});
  }
  EXPECT_EQ(n.log.transfers, nodes_of("2"));
}

// ---- merges -------------------------------------------------------------------------------------------------

std::string requested(Leader& n) { return n.requests(); }

void send_seal(Leader& n) {
  n.list({kLeft, kRight});
  n.begin_merge();
  EXPECT_EQ(n.requests(), "reserve");
  n.log.apply();
  EXPECT_EQ(n.requests(), "seal");
}

void send_export(Leader& n) {
  send_seal(n);
  EXPECT_EQ(n.respond(ReplyCode::done).requests(), "export g");
}

TEST(StepExecutor, ReservesOnlyForAListedSourceAndOnlyOnce) {
  Leader n({{kLeft}});
  n.begin_merge();
  EXPECT_EQ(n.requests(), "");
  send_seal(n);
  n.begin_merge();
  EXPECT_EQ(n.requests(), "");
}

TEST(Merger, ReleasesTheTargetOnlyIfTheSealCanNeverSucceed) {
  const auto observe = [](Leader& n) {
    std::string sent = n.requests();
    n.log.apply();
    n.requests();
    EXPECT_EQ(n.context.counts.merges, 0U);
    return sent;
  };
  const Table<Leader> table{{{kLeft}}, send_seal, observe};
  table.check({
      {"the source refuses", "release", [](Leader& n) { n.respond(ReplyCode::mismatch); }},
      {"it has another version", "release", [](Leader& n) { n.respond(ReplyCode::version_mismatch); }},
      {"it is busy", "seal", [](Leader& n) { n.respond(ReplyCode::busy); }},
      {"it is gone", "release", [](Leader& n) { n.respond(ReplyCode::busy).commit(ReplaceRange{kRight, NodeId(4)}); }},
  });
}

TEST(Merger, AbsorbsEachPageAndStartsOverAfterAFailure) {
  const Table<Leader> table{{{kLeft}}, send_export, requested};
  table.check({
      {"a page", "absorb g, export k", [](Leader& n) { n.respond(ReplyCode::done, "k").log.apply(); }},
      {"the last page", "absorb g", [](Leader& n) { n.respond(ReplyCode::done); }},
      {"the export fails", "seal", [](Leader& n) { n.respond(ReplyCode::busy); }},
      {"the target refuses the page", "absorb g, seal",
       [](Leader& n) {
         n.log.append(kLeft, Absorb{merge_of(kLeft, kRight), Buffer::copy_of("g"), records::encode_exported({}),
                                    Buffer::copy_of("k")});
         n.respond(ReplyCode::done).log.apply();
       }},
  });
}

TEST(Merger, EndsWhenTheTargetHasTheKeys) {
  Leader n({{kLeft}});
  send_export(n);
  n.respond(ReplyCode::done).log.apply();
  EXPECT_EQ(n.requests(), "absorb g");
  EXPECT_EQ(n.range.descriptor(), make_range(1, "-", 3));
  EXPECT_EQ(n.context.counts.merges, 1U);
}

TEST(StepExecutor, ReplacesASealedSourceOnlyIfItsTargetWasReplaced) {
  const auto prepare = [](Leader& n) {
    n.list({kLeft, kRight});
    n.log.append(kRight, Seal{merge_of(kLeft, kRight)}).apply();
  };
  const auto observe = [](Leader& n) {
    n.pass();
    const std::string sent = n.requests();
    return n.range_table.table().replaced.contains(kRight.id) ? "replace" : sent;
  };
  const Table<Leader> table{{{kRight}}, prepare, observe};
  table.check({
      {"the target is merging", "", [](Leader& n) { n.merging = {1}; }},
      {"it has forgotten the merge", "reserve"},
      {"it was replaced", "replace", [](Leader& n) { n.commit(ReplaceRange{kLeft, NodeId(4)}); }},
  });
}

}  // namespace
}  // namespace quorate::ranges::service_test
