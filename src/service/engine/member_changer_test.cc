// Tests membership changes through the request engine. The test plays the consensus core.

#include <deque>
#include <map>

#include <gtest/gtest.h>

#include "service/engine/request_engine.h"
#include "simulator/fakes/scripted_cluster_for_test.h"

namespace quorate::service::member_changer_test {
namespace {

using namespace std::chrono_literals;
using consensus::Membership;
using Kind = MemberChange::Kind;
using Drop = consensus::Dropped::Outcome;

std::vector<NodeId> ids(std::initializer_list<std::uint64_t> numbers) { return {numbers.begin(), numbers.end()}; }
MemberChange removal(std::uint64_t node) { return {.kind = Kind::remove, .node = NodeId(node)}; }

constexpr std::optional<Outcome> kPending;
const Membership kInitial{ids({1, 2, 3}), {}, ids({9})};
const Membership kWithoutThree{ids({1, 2}), {}, ids({9})};
const Membership kJoint{ids({1, 2}), ids({1, 2, 3}), ids({9})};
const MemberChange kSetTwoVoters{.kind = Kind::set, .voters = ids({1, 2})};

struct OtherGroups final : NodeGroups {
  std::vector<FollowingGroup> following() const override { return running; }
  std::vector<FollowingGroup> disabled() const override { return stopped; }
  bool lacks_votes() const override { return false; }
  bool is_joining() const override { return false; }
  std::optional<std::string> needs(NodeId) const override { return need; }

  void run_one_with(const Membership& members) { running = {{{.leader = NodeId(1), .membership = members}}}; }

  std::vector<FollowingGroup> running;
  std::vector<FollowingGroup> stopped;
  std::optional<std::string> need;
};

struct Member final : fakes::ScriptedReplica<fakes::ScriptedCluster<Member>>, ServiceState {
  Member(fakes::ScriptedCluster<Member>& all, NodeId node, const ServiceConfig& config)
      : ScriptedReplica(all, node),
        context(config, GroupId(1), node, Incarnation(1), all.loop, all.loop, all.traces, *this) {
    own.membership = kInitial;
    for (const NodeId other : kInitial.all_nodes()) {
      if (other != node) {
        links[other] = Instant();
        known_progress.push_back({.node = other});
      }
    }
    engine.attach(*this);
  }

  group::GroupEvents& events() override { return engine; }
  group::WorkStatus apply(const EntryId&, const Buffer&, Callback<>) override { return group::WorkStatus::done; }
  std::optional<Instant> linked_since(NodeId node) const override {
    return links.contains(node) ? std::optional(links.at(node)) : std::nullopt;
  }
  std::optional<Version> first_version_of(std::uint8_t, ByteView) const override { return 0; }
  std::optional<FailureCode> check_caller(const Request&) const override { return denial; }
  bool has_started(NodeId node) const override { return node != not_started; }

  std::map<NodeId, Instant> links;
  std::optional<FailureCode> denial;
  NodeId not_started;
  EngineContext context;
  RequestEngine engine{context};
};

struct Call {
  ResponseCallback callback() { return ResponseCallback::to<&Call::on_response>(this); }
  void on_response(std::uint64_t, const Response& response) {
    outcome = response.outcome;
    body = response.body.view();
  }

  Ticket ticket = 0;
  std::optional<Outcome> outcome;
  std::string body;
};

/// Node 1 has led kInitial for a long time.
struct Group : fakes::ScriptedCluster<Member> {
  explicit Group(const ServiceConfig& config = {}, bool confirms_reads = true) {
    has_quorum = confirms_reads;
    for (const NodeId node : kInitial.voters) {
      nodes.push_back(std::make_unique<Member>(*this, node, config));
    }
    elect(1);
    pass(confirms_reads ? 60s : 5s);
  }
  ~Group() { destroy_nodes(); }

  const Call& request(std::uint64_t at, const MemberChange& change, Duration timeout = 7s) {
    Call& call = calls.emplace_back();
    call.ticket = (*this)[at].engine.change_members(change, loop.now() + timeout, call.callback());
    settle();
    return call;
  }
  /// Tells all nodes of a configuration entry.
  void report(const Membership& members, bool is_committed, std::uint64_t index = 5) {
    for (const auto& node : nodes) {
      node->own.membership = members;
      node->engine.on_configuration_changed({members, {LogIndex(index), term}, is_committed, {}});
    }
    settle();
  }
  /// Appends and commits the last proposal of node 1.
  void commit_change() {
    const Membership target = proposals().back().target;
    report(target, false);
    report(target, true);
  }
  std::vector<consensus::Reconfigure>& proposals() { return (*this)[1].changes; }
  void await_retries() { pass(200ms); }

  std::vector<Item> sent(std::uint64_t from, ItemKind kind) const {
    std::vector<Item> items;
    for (const Flight& flight : flights) {
      codec::Reader reader(flight.message.view());
      MessageHead head;
      EXPECT_TRUE(read_head(reader, head));
      for (Item item; !reader.at_end() && read_item(reader, item);) {
        if (flight.from == NodeId(from) && item.kind == kind) {
          items.push_back(item);
        }
      }
    }
    return items;
  }
  /// Delivers an item that no engine has sent. At most once per test.
  void inject(std::uint64_t from, std::uint64_t to, const Item& item) {
    codec::Writer writer;
    write_head(writer, {Incarnation(1), Incarnation(1), 50});
    write_item(writer, item);
    (*this)[to].engine.on_service_message(NodeId(from), writer.take_buffer());
    await_retries();
  }

  std::deque<Call> calls;
};

// ---- planning

TEST(member_changer, chooses_an_id_only_for_a_new_member_without_one) {
  for (const NodeId given : ids({0, 5})) {
    Group group;
    EXPECT_EQ(group.request(1, removal(0)).outcome, Outcome::bad_member_change);
    const Call& call = group.request(1, {.kind = Kind::add, .node = given, .urls = "http://e:1"});
    group.commit_change();
    const NodeId added = read_member_response(call.body);
    EXPECT_TRUE(!added.is_none() && group[1].own.membership.contains(added));
    EXPECT_TRUE(given.is_none() || added == given);
  }
}

TEST(member_changer, proposes_an_unchanged_membership_only_for_new_urls) {
  Group group;
  EXPECT_EQ(group.request(1, {.kind = Kind::add, .node = NodeId(2), .urls = "http://b:1"}).outcome, Outcome::ok);
  EXPECT_TRUE(group.proposals().empty() && group[1].transfers.empty());
  group.request(1, {.kind = Kind::update, .node = NodeId(2), .urls = "http://b:2"});
  EXPECT_EQ(group.proposals().size(), 1U);
}

TEST(member_changer, plans_a_change_only_after_the_previous_one) {
  Group group;
  const Call& first = group.request(1, removal(3));
  const Call& second = group.request(1, removal(3));
  const Call& impatient = group.request(1, removal(2), 10ms);
  group.await_retries();
  EXPECT_EQ(group.proposals().size(), 1U);
  EXPECT_EQ(impatient.outcome, Outcome::timed_out);
  group.commit_change();
  group.await_retries();
  EXPECT_EQ(first.outcome, Outcome::ok);
  EXPECT_EQ(second.outcome, Outcome::member_not_found);
}

TEST(member_changer, plans_nothing_in_a_joint_configuration) {
  Group group;
  group.report(kJoint, true);
  EXPECT_EQ(group.request(1, removal(9)).outcome, kPending);
  EXPECT_TRUE(group.proposals().empty());
}

TEST(member_changer, counts_only_connected_voters) {
  const struct {
    const char* description;
    MemberChange change;
    std::optional<Duration> age_of_link;
    bool is_proposed;
  } rows[] = {
      {"a removal with a steady link", removal(3), 5s, true},
      {"a removal with a new link", removal(3), 4s, false},
      {"a removal without a link", removal(3), std::nullopt, false},
      {"new voters with a new link", kSetTwoVoters, 0s, true},
      {"new voters without a link", kSetTwoVoters, std::nullopt, false},
  };
  for (const auto& row : rows) {
    Group group;
    group[1].links.erase(NodeId(2));
    if (row.age_of_link) {
      group[1].links[NodeId(2)] = group.loop.now() - *row.age_of_link;
    }
    EXPECT_EQ(group.request(1, row.change).outcome, row.is_proposed ? kPending : Outcome::unhealthy_cluster)
        << row.description;
    EXPECT_EQ(!group.proposals().empty(), row.is_proposed) << row.description;
  }
}

TEST(member_changer, both_the_receiver_and_the_leader_check_permissions) {
  for (const std::uint64_t at : {1U, 2U}) {
    Group group;
    group[at].denial.emplace();
    EXPECT_EQ(group.request(at, removal(3)).outcome, Outcome::failed);
    EXPECT_TRUE(group.proposals().empty());
  }
}

TEST(member_changer, a_clients_change_waits_for_entries_that_may_revoke_its_permission) {
  for (const std::string caller : {"", "alice"}) {
    Group group;
    group.log.emplace_back();
    group.committed = 1;
    group.request(1, {.kind = Kind::remove, .node = NodeId(3), .caller = caller});
    EXPECT_EQ(group.proposals().empty(), !caller.empty());
    group.commit();
    group.await_retries();
    EXPECT_EQ(group.proposals().size(), 1U);
  }
}

TEST(member_changer, promotes_a_joining_voter_once_it_is_ready) {
  const struct {
    const char* description;
    void (*arrange)(Member& leader);
    std::size_t proposals = 0;
    bool follows_members = false;
  } rows[] = {
      {"ready", [](Member&) {}, 1},
      {"another group decides", [](Member&) {}, 0, true},
      {"added as a learner", [](Member& leader) { leader.known_member_urls[0].will_vote = false; }},
      {"behind", [](Member& leader) { leader.own.commit = LogIndex(100); }},
      {"disconnected", [](Member& leader) { leader.links.erase(NodeId(9)); }},
      {"not started", [](Member& leader) { leader.not_started = NodeId(9); }},
      {"joint configuration", [](Member& leader) { leader.own.membership = kJoint; }},
      {"deposed", [](Member& leader) { leader.cluster.elect(2); }},
  };
  for (const auto& row : rows) {
    Group group({.follows_members = row.follows_members});
    group[1].known_member_urls = {{NodeId(9), "http://i:1", true}};
    row.arrange(group[1]);
    group.report(Membership(group[1].own.membership), true);
    group.await_retries();
    EXPECT_EQ(group.proposals().size(), row.proposals) << row.description;
  }
}

// ---- the result

TEST(member_changer, succeeds_only_when_its_own_final_entry_is_committed) {
  const Membership other_learners{ids({1, 2}), {}, {}};
  const struct {
    const char* description;
    std::vector<Membership> appended;  ///< from index 5 on
    Membership committed;
    std::uint64_t commit_index;
    std::optional<Outcome> outcome;
  } rows[] = {
      {"its entry", {kWithoutThree}, kWithoutThree, 5, Outcome::ok},
      {"its entry, with a later one appended", {kWithoutThree, kWithoutThree}, kWithoutThree, 5, Outcome::ok},
      {"both steps of a joint change", {kJoint, kWithoutThree}, kWithoutThree, 6, Outcome::ok},
      {"only the first step", {kJoint}, kJoint, 5, kPending},
      {"other voters", {kInitial}, kInitial, 5, kPending},
      {"other learners", {other_learners}, other_learners, 5, kPending},
      {"an earlier entry, before its own is appended", {}, kWithoutThree, 4, kPending},
      {"an earlier entry, after its own is appended", {kWithoutThree}, kWithoutThree, 4, kPending},
  };
  for (const auto& row : rows) {
    Group group;
    const Call& call = group.request(1, removal(3));
    for (std::size_t i = 0; i < row.appended.size(); ++i) {
      group.report(row.appended[i], false, 5 + i);
    }
    group.report(row.committed, true, row.commit_index);
    EXPECT_EQ(call.outcome, row.outcome) << row.description;
  }
}

TEST(member_changer, retries_a_change_only_if_it_was_certainly_not_appended) {
  using enum consensus::ReconfigureRefusal;
  const struct {
    const char* description;
    void (*happen)(Group& group, RequestId id);
    bool is_retried;
    std::optional<Outcome> outcome{};
  } rows[] = {
      {"dropped", [](Group& group, RequestId id) { group[1].engine.on_dropped(id, Drop::never); }, true},
      {"unknown result", [](Group& group, RequestId id) { group[1].engine.on_dropped(id, Drop::unknown); }, false},
      {"another is dropped", [](Group& group, RequestId id) { group[1].engine.on_dropped(id.next(), Drop::never); },
       false},
      {"refused for now",
       [](Group& group, RequestId id) { group[1].engine.on_reconfiguration_refused(id, not_leader); }, true},
      {"another is refused",
       [](Group& group, RequestId id) { group[1].engine.on_reconfiguration_refused(id.next(), not_leader); }, false},
      {"refused for good",
       [](Group& group, RequestId id) { group[1].engine.on_reconfiguration_refused(id, voters_in_repair); }, false,
       Outcome::unhealthy_cluster},
      {"deposed before the append", [](Group& group, RequestId) { group.elect(2); }, true},
      {"still the leader",
       [](Group& group, RequestId) {
         group.announce(group[1], NodeId(1));
         group.commit_change();
       },
       false, Outcome::ok},
  };
  for (const auto& row : rows) {
    for (const bool is_abandoned : {false, true}) {
      Group group;
      const Call& call = group.request(1, removal(3));
      if (is_abandoned) {
        group[1].engine.abandon(call.ticket);
      }
      row.happen(group, group.proposals().back().request_id);
      group.await_retries();
      EXPECT_EQ(group[1].changes.size() + group[2].changes.size(), row.is_retried && !is_abandoned ? 2U : 1U)
          << row.description;
      EXPECT_EQ(call.outcome, is_abandoned ? kPending : row.outcome) << row.description;
    }
  }
}

TEST(member_changer, a_deposed_leader_waits_for_the_change_that_it_has_appended) {
  Group group;
  const Call& call = group.request(1, removal(3));
  group.report(kWithoutThree, false);
  group.elect(2);
  group.await_retries();
  group.report(kWithoutThree, true);
  EXPECT_EQ(call.outcome, Outcome::ok);
  EXPECT_TRUE(group.sent(1, ItemKind::query).empty());
}

TEST(member_changer, a_change_of_an_earlier_term_does_not_block_the_leader) {
  Group group;
  group.request(1, removal(3));
  group.report(kWithoutThree, false);
  group.elect(2);
  group.elect(1);
  group.request(1, removal(9));
  EXPECT_EQ(group.proposals().size(), 2U);
}

TEST(member_changer, reports_no_leader_only_if_nothing_was_appended) {
  Group group;
  const Call& forwarded = group.request(2, removal(3));
  group.report(kWithoutThree, false);
  group.elect(0);
  const Call& unsent = group.request(2, removal(9));
  EXPECT_EQ(unsent.outcome, kPending);
  group.pass(8s);
  EXPECT_EQ(forwarded.outcome, Outcome::timed_out);
  EXPECT_EQ(unsent.outcome, Outcome::no_leader);
  EXPECT_TRUE(group.sent(1, ItemKind::refuse).empty()) << "a refusal would permit a retry";
}

TEST(member_changer, success_waits_for_a_read_barrier_until_this_node_is_removed) {
  Group group;
  group.has_quorum = false;
  const Call& committed = group.request(1, removal(9));
  group.commit_change();
  group.report({ids({1, 2, 3}), {}, ids({8})}, true);
  EXPECT_EQ(committed.outcome, kPending);

  const Call& own_removal = group.request(1, removal(1));
  const Call& queued = group.request(1, removal(8));
  Call read;
  group[1].engine.barrier_read(RequestEngine::ReadConsistency::linearizable, Instant::max(), read.callback());
  group.commit_change();
  EXPECT_EQ(committed.outcome, Outcome::ok);
  EXPECT_EQ(own_removal.outcome, Outcome::ok);
  EXPECT_EQ(queued.outcome, kPending);
  EXPECT_EQ(read.outcome, kPending);
}

TEST(member_changer, a_new_member_that_is_catching_up_does_not_count_as_removed) {
  Group group({}, /*confirms_reads=*/false);
  group[2].own.membership = {};
  EXPECT_EQ(group.request(2, {.kind = Kind::set, .voters = kInitial.voters}).outcome, kPending);
  EXPECT_EQ(group.sent(1, ItemKind::response).size(), 1U);
}

// ---- forwarding

TEST(member_changer, a_follower_returns_the_leaders_result) {
  OtherGroups others;
  Group group({.node_groups = &others});
  group[2].engine.on_peer_down(NodeId(1));
  EXPECT_EQ(group.request(2, removal(7)).outcome, Outcome::member_not_found);
  const Call& accepted = group.request(2, removal(3));
  group.commit_change();
  EXPECT_EQ(accepted.outcome, Outcome::ok);
  others.need = "it has data";
  const Call& refused = group.request(2, removal(9));
  EXPECT_EQ(refused.outcome, Outcome::member_is_needed);
  EXPECT_EQ(refused.body, "it has data");
}

TEST(member_changer, a_node_that_does_not_lead_returns_a_forwarded_change) {
  Group group;
  group.report(kJoint, true);
  group.request(2, removal(9));
  group.announce(group[1], NodeId(3));
  group.report(kWithoutThree, true);
  group.await_retries();
  EXPECT_TRUE(group.proposals().empty() && group.sent(1, ItemKind::query).empty());
  group.elect(2);
  group.await_retries();
  EXPECT_EQ(group[2].changes.size(), 1U);
}

TEST(member_changer, a_node_never_forwards_to_itself) {
  Group group;
  group[1].engine.on_role_changed({.to = consensus::Role::candidate, .term = group.term, .leader = NodeId(1)});
  EXPECT_EQ(group.request(1, removal(3)).outcome, kPending);
  EXPECT_TRUE(group.sent(1, ItemKind::query).empty());
}

TEST(member_changer, the_leader_refuses_what_it_cannot_read_or_queue) {
  Group group({.max_pending_requests = 1});
  group.inject(2, 1,
               {.kind = ItemKind::query,
                .detail = static_cast<std::uint8_t>(QueryKind::member_change),
                .number = 1,
                .attempt = 1,
                .bytes = "?"});
  group.request(1, removal(3));
  EXPECT_EQ(group.request(1, removal(9)).outcome, Outcome::too_many_requests);
  group.request(2, removal(9));
  EXPECT_EQ(group.sent(1, ItemKind::refuse).size(), 2U);
}

TEST(member_changer, stale_replies_are_ignored_and_unreadable_ones_mean_an_unknown_result) {
  const struct {
    const char* description;
    ItemKind kind;
    ByteView bytes;
    std::optional<Outcome> outcome;
    bool is_other_attempt = false;
    bool has_succeeded = false;
  } rows[] = {
      {"an empty response", ItemKind::response, "", Outcome::timed_out},
      {"an outcome of a later version", ItemKind::response, "\x7F", Outcome::timed_out},
      {"a response to another attempt", ItemKind::response, "\x10", kPending, true},
      {"a refusal of another attempt", ItemKind::refuse, "", kPending, true},
      {"a response after the success", ItemKind::response, "\x10", kPending, false, true},
      {"a refusal after the success", ItemKind::refuse, "", kPending, false, true},
  };
  for (const auto& row : rows) {
    Group group;
    group.has_quorum = false;
    const Call& call = group.request(2, removal(3));
    if (row.has_succeeded) {
      group.commit_change();
    }
    Item reply = group.sent(2, ItemKind::query).back();
    reply.kind = row.kind;
    reply.detail = row.kind == ItemKind::refuse ? static_cast<std::uint8_t>(Refusal::busy) : 0;
    reply.attempt += row.is_other_attempt ? 1 : 0;
    reply.bytes = row.bytes;
    group.inject(1, 2, reply);
    EXPECT_EQ(call.outcome, row.outcome) << row.description;
    EXPECT_EQ(group.sent(2, ItemKind::query).size(), 1U) << row.description;
  }
}

TEST(member_changer, the_committed_membership_replaces_the_response_of_a_deposed_leader) {
  const struct {
    const char* description;
    MemberChange change;
    std::uint64_t leader;
    Membership members;
    bool is_committed;
    std::optional<Outcome> outcome;
  } rows[] = {
      {"it has happened", kSetTwoVoters, 3, kWithoutThree, true, Outcome::ok},
      {"the leader can still respond", kSetTwoVoters, 1, kWithoutThree, true, kPending},
      {"only appended", kSetTwoVoters, 3, kWithoutThree, false, kPending},
      {"still joint", kSetTwoVoters, 3, kJoint, true, kPending},
      {"another change", kSetTwoVoters, 3, kInitial, true, kPending},
      {"it was so before", removal(7), 3, kInitial, true, kPending},
  };
  for (const auto& row : rows) {
    Group group;
    group.commits = false;
    group.broken.emplace(NodeId(1), NodeId(2));
    Call write;
    group[2].engine.write(1, Buffer::copy_of("write"), Instant::max(), write.callback());
    const Call& call = group.request(2, row.change);
    group.elect(row.leader);
    Call completed;
    group[2].engine.refuse(Outcome::failed, {}, completed.callback());
    group.report(row.members, row.is_committed);
    EXPECT_EQ(call.outcome, row.outcome) << row.description;
    EXPECT_EQ(write.outcome, kPending) << "other requests are not affected";
  }
}

// ---- groups that follow the membership group

TEST(member_changer, only_the_membership_group_consults_the_other_groups) {
  const struct {
    const char* description;
    void (*arrange)(OtherGroups& others);
    Outcome outcome;
    bool is_immediate;
  } rows[] = {
      {"a service needs it", [](OtherGroups& others) { others.need = "why"; }, Outcome::member_is_needed, true},
      {"a disabled group needs it",
       [](OtherGroups& others) { others.stopped.emplace_back().status.membership.voters = ids({3}); },
       Outcome::member_is_needed, true},
      {"a group has no leader", [](OtherGroups& others) { others.running.emplace_back(); }, Outcome::unhealthy_cluster,
       false},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(row.description);
    OtherGroups others;
    row.arrange(others);
    Group group({.node_groups = &others});
    const Call& call = group.request(1, removal(3));
    EXPECT_EQ(call.outcome.has_value(), row.is_immediate);
    group.pass(3s);
    EXPECT_EQ(call.outcome, row.outcome);

    Group follower({.follows_members = true, .node_groups = &others});
    follower.request(1, removal(3));
    EXPECT_EQ(follower.proposals().size(), 1U);
  }
}

TEST(member_changer, a_change_of_votes_succeeds_only_when_the_other_groups_have_followed) {
  const struct {
    const char* description;
    MemberChange change;
    bool waits;
    bool is_strict = true;
  } rows[] = {
      {"remove", removal(3), true},
      {"demote", {.kind = Kind::demote, .node = NodeId(3)}, true},
      {"promote", {.kind = Kind::promote, .node = NodeId(9)}, true},
      {"set", kSetTwoVoters, true},
      {"add", {.kind = Kind::add, .urls = "http://e:1"}, false},
      {"remove, without the strict check", removal(3), false, false},
  };
  for (const auto& row : rows) {
    OtherGroups others;
    others.run_one_with(kInitial);
    Group group({.strict_reconfiguration = row.is_strict, .node_groups = &others});
    const Call& call = group.request(1, row.change);
    group.commit_change();
    group.await_retries();
    EXPECT_EQ(call.outcome, row.waits ? kPending : Outcome::ok) << row.description;
    others.run_one_with(group[1].own.membership);
    group.await_retries();
    EXPECT_EQ(call.outcome, Outcome::ok) << row.description;
  }
}

TEST(member_changer, a_group_that_lacks_a_voter_passes_late_if_connected_members_are_its_quorum) {
  const struct {
    const char* description;
    std::vector<NodeId> voters;
    Outcome outcome;
  } rows[] = {
      {"connected members", ids({1, 9}), Outcome::ok},
      {"it needs a disconnected member", ids({2, 9}), Outcome::timed_out},
      {"it needs the removed member", ids({1, 3}), Outcome::timed_out},
      {"it lacks no voter, and must drop the removed one", ids({1, 2, 3, 8, 9}), Outcome::timed_out},
  };
  for (const auto& row : rows) {
    OtherGroups others;
    Group group({.node_groups = &others});
    group[1].own.membership.learners = ids({8, 9});
    group[1].links[NodeId(8)] = Instant();
    const Call& call = group.request(1, removal(3));
    others.run_one_with({row.voters, {}, {}});
    group[1].links.erase(NodeId(2));
    group.commit_change();
    group.pass(8s);
    EXPECT_EQ(call.outcome, row.outcome) << row.description;
  }
}

TEST(member_changer, a_following_group_queues_no_change_that_could_become_stale) {
  Group group({.follows_members = true});
  group.elect(0);
  EXPECT_EQ(group.request(1, {.kind = Kind::follow, .voters = ids({1, 2})}).outcome, Outcome::no_leader);
}

TEST(member_changer, a_following_group_ignores_a_request_that_expects_another_membership) {
  Group group({.follows_members = true});
  const consensus::Membership present = group[1].status().membership;
  for (const consensus::Membership& other : {consensus::Membership{.voters = ids({2, 3})}, consensus::Membership()}) {
    for (const std::uint64_t sender : {1U, 2U}) {
      group.request(sender, {.kind = Kind::follow, .voters = ids({2, 3}), .expected = other});
    }
  }
  EXPECT_TRUE(group.proposals().empty());
  EXPECT_TRUE(group[1].transfers.empty());
  group.request(2, {.kind = Kind::follow, .voters = ids({2, 3}), .expected = present});
  EXPECT_EQ(group.proposals().size(), 1U);
}

TEST(member_changer, a_removed_voter_leaves_before_its_successor_is_ready_only_if_it_is_long_gone) {
  for (const Duration absence : {0s, 29s, 31s}) {
    Group group({.follows_members = true});
    if (absence > 0s) {
      group[1].links.erase(NodeId(3));
      group[1].engine.on_peer_down(NodeId(3));
      group.pass(absence);
    }
    group.request(1, {.kind = Kind::follow, .voters = ids({2, 5})});
    EXPECT_EQ(group.proposals().back().target.voters, absence > 30s ? ids({1, 2}) : ids({1, 2, 3}));
  }
}

TEST(member_changer, a_removed_leader_tries_a_transfer_every_ten_seconds) {
  Group group({.follows_members = true});
  group[1].links.erase(NodeId(9));
  for (const std::size_t transfers : {1U, 1U, 2U}) {
    const Instant next = group.loop.now() + 5s;
    group.request(1, {.kind = Kind::follow, .voters = ids({2, 3, 9})});
    EXPECT_EQ(group[1].transfers, std::vector(transfers, NodeId(2)));
    group.pass(next - group.loop.now());
  }
}

}  // namespace
}  // namespace quorate::service::member_changer_test
