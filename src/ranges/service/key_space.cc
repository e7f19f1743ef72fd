#include "ranges/service/key_space.h"

#include <algorithm>
#include <utility>

#include "base/match.h"
#include "cluster/recovery/survey.h"
#include "node/node_survey.h"
#include "ranges/service/admin_command_executor.h"
#include "ranges/service/descriptor_reporter.h"
#include "ranges/service/key_space_extension.h"
#include "ranges/service/leader_task_scheduler.h"
#include "ranges/service/local/log_replay.h"
#include "ranges/service/local/set_aside_reader.h"
#include "ranges/service/membership_voter_changer.h"
#include "ranges/service/placement_coordinator.h"
#include "ranges/service/readiness.h"
#include "ranges/service/rollback_watch.h"
#include "ranges/service/unsafe_recovery.h"

namespace quorate::ranges {
namespace {

constexpr int kElectionTimeoutsForFirstRange = 8;

static_assert(ids_of(KeySpaceKind::transactional).first.value() == cluster::kRangeIdsPerKeySpace + 1);

/// After a lost quorum, the range table may lack the allocation of ids that surviving ranges use. Returns an id above
/// all of those, or none if no quorum was lost.
Result<RangeId> first_unused_id(const node::Node& node, KeySpaceKind kind) {
  const Result<std::optional<group::QuorumRecovery>> recovery =
      group::read_quorum_recovery(node.environment().files, node.identity().cluster);
  QUORATE_TRY(recovery);
  const bool is_recovered = *recovery && (*recovery)->source_of(range_table_group(kind)) != nullptr;
  std::uint64_t used = is_recovered ? (*recovery)->used_range_ids : 0;
  if (node.options().host.force_new_cluster) {
    used = node::used_range_ids_of(node);
  }
  return used == 0 ? RangeId() : RangeId(ids_of(kind).first.value() + used);
}

}  // namespace

/// Connects the components (README.md), and registers the node in the range table.
struct KeySpace::Parts final : RangeEvents, RangeTableEvents {
  Parts(node::Node& node, const node::Service& the_owner, KeySpaceOptions options)
      : context(node, std::move(options)), owner(the_owner) {
    serve_calls();
  }

  template <class Event, class... Arguments>
  void notify_extension(Event event, const Arguments&... arguments) const {
    if (context.extension != nullptr) {
      (context.extension->*event)(arguments...);
    }
  }

  void update_outdated(LocalRange& range) {
    range.is_outdated = ranges.is_outdated(range);
    if (range.has_leader_role && range.is_leader == range.is_outdated) {
      on_leader_changed(range);
    }
  }
  void update_all_outdated() {
    for (const RangeId id : ranges.ids()) {
      update_outdated(*ranges.find(id));
    }
  }

  // RangeEvents
  void on_command_applied(LocalRange& range, const group::RequestOrigin& origin, Reply reply) override {
    if (range.state().is_sealed() && reply.code == ReplyCode::done && range.replica != nullptr) {  // see Seal
      const group::Lineage committed = node::committed_part_of(group::LogReader::of(*range.replica).history());
      reply.records = Buffer::adopt(node::encode_held_history({committed, /*is_sealed=*/true}));
    }
    requests.on_command_applied(origin, std::move(reply));
    if (range.is_leader) {
      leader_tasks.on_command_applied(range);
    }
  }
  void on_dropped(Ticket ticket, consensus::Dropped::Outcome outcome) override { requests.on_dropped(ticket, outcome); }
  void on_read_ready(LocalRange& range, Ticket ticket) override { requests.on_read_ready(range, ticket); }
  void on_leader_changed(LocalRange& range) override {
    range.is_outdated = ranges.is_outdated(range);
    range.is_leader = range.replica != nullptr && range.has_leader_role && !range.is_outdated;
    const bool has_none = range.replica != nullptr && range.leader.is_none();
    context.counts.without_leader -= std::exchange(range.is_counted_without_leader, has_none) ? 1U : 0U;
    context.counts.without_leader += has_none ? 1U : 0U;
    ++context.changes;
    leader_tasks.on_changed(range);
    reporter.note(range);
    requests.on_leader_changed(range);
    notify_extension(&KeySpaceExtension::on_range_changed, range);
  }
  void on_changed(LocalRange& range) override {
    if (range.replica != nullptr) {
      update_outdated(range);
      cluster.note(range);
      ranges.index_start(range);
      ranges.reconcile_soon(range.id);
      leader_tasks.on_changed(range);
      reporter.note(range);
      notify_extension(&KeySpaceExtension::on_range_changed, range);
    }
  }
  bool on_split_child(LocalRange& parent, const Descriptor& child, LogIndex index) override {
    return ranges.create_child(parent, child, index);
  }
  bool may_split(LocalRange& parent, const Split& split, Callback<> ready_again) override {
    return ranges.may_split(parent, split, ready_again);
  }
  bool may_install_snapshot(LocalRange& range, const Descriptor& later) override {
    return ranges.may_install_snapshot(range, later);
  }
  bool may_campaign(const LocalRange& range) const override { return ranges.may_campaign(range); }
  void on_leaving(LocalRange& range) override {
    on_leader_changed(range);
    cluster.note(range);
    reader.forget(range.state_machine);
  }
  bool has_leader(RangeId range) const override {
    const NodeId leader = cluster.leader_of(range);
    return !leader.is_none() && cluster.health_of(leader) == NodeView::Health::up;
  }
  bool has_committed(RangeId range) const override { return cluster.has_committed(range); }
  void ask_for_proof(RangeId range, RangeId asker) override {
    const NodeId leader = cluster.leader_of(range);
    const auto on_testimony = [this, leader, range, asker](std::optional<std::string> history) {
      if (history) {
        ranges.proofs().on_testimony(leader, range, asker, std::move(*history));
        ranges.reconcile_soon(asker);
      }
    };
    range_table.calls().call<ProofCall>(proof_calls, leader, range, context.now() + context.request_timeout,
                                        on_testimony);
  }

  void serve_calls() {
    service::MemberCalls& calls = range_table.calls();
    calls.serve<RouteCall>(std::bind_front(&RequestRouter::on_routed_request, &router));
    calls.serve<CopiesCall>(std::bind_front(&Parts::list_copies, this));
    calls.serve<ProofCall>(std::bind_front(&Parts::testify, this));
    calls.serve<MembersCall>(std::bind_front(&VoterChangeApprovals::on_request, &approvals));
  }
  void list_copies(const service::Caller<CopiesCall>& caller, const CopiesCall::Request& keys) {
    if (const std::optional<std::vector<Copy>> copies = ranges.copies().list(keys.start, keys.end)) {
      range_table.calls().respond(caller, *copies);
    }
  }
  void testify(const service::Caller<ProofCall>& caller, RangeId id) {
    const LocalRange* const range = ranges.find(id);
    const std::string history = range != nullptr && range->is_leader ? node::testimony_of(*range->replica) : "";
    if (!history.empty()) {
      range_table.calls().respond(caller, history);
    }
  }

  // RangeTableEvents
  void on_entry_changed(RangeId range) override {
    if (range.is_none()) {
      update_all_outdated();
    } else if (LocalRange* const local = ranges.find(range)) {
      update_outdated(*local);
    }
    ranges.reconcile_soon(range);
    cluster.on_entry_changed(range);
    if (ready) {
      timer.arm_no_later_than(context.now());
    }
  }
  void on_range_table_changed() override { notify_extension(&KeySpaceExtension::on_range_table_changed); }
  void on_message(NodeId from, Message message) override {
    std::visit(
        Match{[&](const NodeHeartbeat& one) { cluster.on_node_heartbeat(from, one); },
              [&](const ResyncRequest&) { cluster.on_resync_request(from); },
              [&](const ExecuteStep& one) { leader_tasks.execute_step(one.step); },
              [&](AdoptStep& one) { coordinator.adopt(std::move(one.step)); },
              [&](const ExtensionMessage& one) { notify_extension(&KeySpaceExtension::on_message, from, one.bytes); }},
        message);
  }

  void register_node(bool has_joined = false) {
    const NodeEntry self{.id = context.self,
                         .name = context.node.options().published.name,
                         .address = context.options.address,
                         .zone = context.options.zone,
                         .host = context.options.host};
    range_table.propose(RegisterNode{self, has_joined}, service::ResponseCallback::to<&Parts::on_registered>(this));
  }
  void on_registered(std::uint64_t, const service::Response& response) {
    is_registering = false;
    if (is_registered) {
      return;  // already registered: this is the response to a second registration, which only sets `has_joined`
    }
    is_registered = response.outcome == service::Outcome::ok;
    if (is_registered) {
      ranges.follow_range_table();
      update_all_outdated();
      cluster.set_serving(!context.is_stopping);
      coordinator.start();
      notify_extension(&KeySpaceExtension::on_registered);
    }
    timer.arm_no_later_than(context.now() + (is_registered ? Duration() : context.election_timeout / 10));
  }
  /// The other nodes wait for the leader of the range table, so the ids are skipped once.
  void skip_ids(std::uint64_t count) {
    if (range_table.is_leader() && !std::exchange(is_registering, true)) {
      range_table.propose(AllocateIds{count}, service::ResponseCallback::to<&Parts::on_ids_skipped>(this));
    }
    timer.arm_no_later_than(context.now() + context.election_timeout / 10);
  }
  void on_ids_skipped(std::uint64_t, const service::Response&) { is_registering = false; }
  void on_timer(std::uint64_t) {
    if (const RangeId next = std::max(range_table.table().next_id, ids_of(context.options.kind).first);
        next < first_new_id) {
      skip_ids(first_new_id.value() - next.value());
    } else if (!is_registered && !std::exchange(is_registering, true)) {
      register_node();
    }
    if (is_registered && !is_registering && readiness.has_just_joined()) {
      is_registering = true;
      register_node(/*has_joined=*/true);
    }
    if (is_registered) {
      rollback_watch.tick();
    }
    const bool has_ranges = !range_table.table().ranges.empty();
    if (is_registered && has_ranges && context.options.chooses_voters) {
      voters->tick(cluster.nodes());
    }
    // After a timeout, report ready even if no range exists yet. Otherwise a rolling restart that enables ranges would
    // be stuck: the other members get the new flag only after this node is ready.
    const bool waits_for_others =
        !has_ranges && (is_registered || range_table.leader().is_none()) && context.now() >= waits_for_ranges_until;
    const bool can_serve = is_registered && has_ranges;
    if (ready && (can_serve || waits_for_others)) {
      std::exchange(ready, nullptr)();
    }
    timer.arm_no_later_than(context.now() + context.election_timeout);
  }

  Context context;
  const node::Service& owner;
  RangeTableService range_table{context, context.node.group_context_of({.id = range_table_group(context.options.kind)}),
                                *this};
  LocalRanges ranges{context, range_table.state(), *this};
  RangeReader reader{context.node.environment().records, context.clock, context.loop, context.options.page_bytes,
                     context.self};
  ClusterView cluster{context, range_table, ranges};
  Readiness readiness{context, range_table.table(), cluster};
  DescriptorReporter reporter{context, range_table, ranges};
  RequestHandler requests{context, range_table.table(), ranges, cluster, reader};
  RequestRouter router{context, range_table, cluster, requests};
  Splitter splitter{context, range_table, router};
  VoterChangeApprovals approvals{context, range_table, cluster};
  LeaderTaskScheduler leader_tasks{context, {range_table, cluster, requests, router, splitter, reader, approvals}};
  PlacementCoordinator coordinator{context, range_table, cluster};
  AdminCommandExecutor admin_commands{context, range_table, cluster, splitter};
  UnsafeRecovery unsafe_recovery{context, range_table, cluster};
  SetAsideReader set_aside_reader{context, ranges};
  RollbackWatch rollback_watch{context, range_table, cluster};
  std::optional<MembershipVoterChanger> voters{context.node};
  service::CallScope proof_calls;
  std::function<void()> ready;  ///< the callback passed to start(); cleared when it is called
  Instant waits_for_ranges_until;
  /// The node does not register, and so cannot split or recover a range, until the table has skipped the lower ids.
  RangeId first_new_id;
  bool is_registering = false;
  bool is_registered = false;
  env::Timer timer{context.loop, Callback<>::to<&Parts::on_timer>(this)};
};

KeySpace::KeySpace(node::Node& node, const node::Service& owner, KeySpaceOptions options)
    : parts_(std::make_unique<Parts>(node, owner, std::move(options))) {}

KeySpace::~KeySpace() = default;

ExtensionContext KeySpace::extend(KeySpaceExtension& extension) {
  parts_->context.extension = &extension;
  return {parts_->context, parts_->range_table, parts_->ranges};
}

Status KeySpace::open() {
  const GroupId group = range_table_group(options().kind);
  QUORATE_TRY(parts_->context.node.start_following_group(parts_->owner, {.id = group}, parts_->range_table));
  QUORATE_TRY(parts_->ranges.open());
  const Result<RangeId> unused = first_unused_id(parts_->context.node, options().kind);
  QUORATE_TRY(unused);
  parts_->first_new_id = *unused;
  parts_->cluster.start();
  return {};
}

void KeySpace::start(const std::function<void()>& ready) {
  parts_->ready = ready;
  parts_->waits_for_ranges_until =
      parts_->context.now() + kElectionTimeoutsForFirstRange * parts_->context.election_timeout;
  parts_->timer.arm_no_later_than(parts_->context.now());
}

health::ServiceReport KeySpace::health() const {
  const node::NodeOptions& node_options = parts_->context.node.options();
  health::ServiceReport report{.quorum_sizes = node_options.service.quorum_sizes,
                               .not_ready = parts_->is_registered ? parts_->readiness.missing()
                                                                  : "it has not registered in the range table yet"};
  if (const std::vector<GroupId> groups = parts_->ranges.unanswered_groups(); !groups.empty()) {
    const std::string first = "range " + std::to_string(range_of(groups.front()).value());
    const std::string more = groups.size() == 1 ? "" : " and " + std::to_string(groups.size() - 1) + " more";
    report.alarms.push_back(node::unanswered_finding(node_options.published.name, first + more, parts_->owner.name()));
  }
  return report;
}

std::optional<std::string> KeySpace::needs(NodeId member) const {
  // Check the range table's log, not its contents: after a power loss the table may be empty although the log is not.
  const consensus::CoreStatus range_table = parts_->context.node.host().status(range_table_group(options().kind));
  const bool may_have_begun = !range_table.last.is_none() || !range_table.leader.is_none();
  if (may_have_begun && (!parts_->is_registered || range_table.leader.is_none())) {
    return "the leader does not know the current ranges: it has just started, or the range table has no leader; try "
           "again";
  }
  return ranges::needs(parts_->cluster.nodes(), parts_->cluster.ranges_for_removal(), member);
}

bool KeySpace::has_all_groups() const {
  return parts_->ranges.has_all_replicas() && parts_->rollback_watch.has_judged_rollback();
}

bool KeySpace::is_set_aside(GroupId group) const { return parts_->ranges.is_set_aside(range_of(group)); }

void KeySpace::begin_graceful_stop() {
  parts_->context.is_stopping = true;
  parts_->cluster.set_serving(false);
  parts_->leader_tasks.begin_graceful_stop();
}

bool KeySpace::has_pending_requests() const {
  return parts_->context.pending_calls.delays_stop() ||
         (parts_->context.is_stopping && parts_->leader_tasks.leads_others());
}

void KeySpace::shut_down() {
  parts_->context.pending_calls.shut_down();
  parts_->range_table.shut_down();
}

void KeySpace::close() {
  parts_->context.is_closed = true;
  parts_->voters.reset();
}

Ticket KeySpace::submit(Request request, Instant deadline, ReplyCallback to, Term term) {
  parts_->leader_tasks.on_request(request);
  return parts_->requests.submit(std::move(request), deadline, to, term);
}

Ticket KeySpace::read_slice(std::uint64_t view, Instant deadline, ReplyCallback to) {
  return parts_->requests.read_slice(view, deadline, to);
}

void KeySpace::end_view(std::uint64_t view) { parts_->reader.end_view(view); }

Ticket KeySpace::route(Request request, Instant deadline, ReplyCallback to) {
  return parts_->router.route(request, deadline, to);
}

Ticket KeySpace::run_admin_command(AdminCommand command, Instant deadline, Callback<const Status&> to) {
  auto* recover = std::get_if<RecoverCommand>(&command);
  return recover != nullptr ? parts_->unsafe_recovery.add_command(std::move(*recover), deadline, to)
                            : parts_->admin_commands.add(std::move(command), deadline, to);
}

Ticket KeySpace::plan_recovery(RecoverCommand command, Instant deadline, Callback<const Result<RecoveryPlan>&> to) {
  return parts_->unsafe_recovery.add_plan(std::move(command), deadline, to);
}

void KeySpace::abandon(Ticket ticket) { parts_->context.pending_calls.abandon(ticket); }

std::vector<RangeState> KeySpace::set_aside() const {
  std::vector<RangeState> states;
  for (const LocalRange* range : parts_->ranges.set_aside()) {
    states.push_back(range->state());
    states.back().descriptor.id = range->id;  // damage may have left the replica uninitialized
  }
  return states;
}

Result<Reply> KeySpace::read_set_aside(RangeId range, ByteView from) {
  return parts_->set_aside_reader.read_page(range, from);
}

Status KeySpace::delete_set_aside(RangeId range) { return parts_->ranges.delete_set_aside(range); }

const KeySpaceOptions& KeySpace::options() const { return parts_->context.options; }
const RangeTable& KeySpace::range_table() const { return parts_->range_table.table(); }
RangeView KeySpace::view_of(const RangeEntry& entry) const { return parts_->cluster.view_of(entry.descriptor); }
std::optional<RangeView> KeySpace::locate(ByteView key) const { return parts_->cluster.locate(key); }
std::vector<NodeView> KeySpace::nodes() const { return parts_->cluster.nodes(); }
std::vector<RangeView> KeySpace::ranges() const { return parts_->cluster.ranges(); }
std::span<const Step> KeySpace::steps() const { return parts_->cluster.steps(); }
KeySpaceCounts KeySpace::counts() const { return parts_->context.counts; }
std::uint64_t KeySpace::changes() const { return parts_->context.changes; }
std::vector<RangeId> KeySpace::local_ranges() const { return parts_->ranges.ids(); }

std::vector<Copy> KeySpace::local_copies() const {
  std::vector<Copy> copies;
  for (const RangeId id : parts_->ranges.ids()) {
    if (const LocalRange& range = *parts_->ranges.find(id); !range.state().is_uninitialized()) {
      Copy& copy = copies.emplace_back(applied_copy_of(range));
      copy.until = std::max(copy.until, copy.last.index);
      copy.is_damaged = range.replica->has_untrusted_state();
    }
  }
  return copies;
}

const RangeStateMachine* KeySpace::state_machine_of(RangeId range) const {
  const LocalRange* local = parts_->ranges.find(range);
  return local == nullptr ? nullptr : &local->state_machine;
}

}  // namespace quorate::ranges
