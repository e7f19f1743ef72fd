#include "ranges/sim/range_observer.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>
#include <variant>

#include "ranges/sim/event_text.h"
#include "ranges/sim/transaction_text.h"

namespace quorate::ranges::simulated {

std::vector<Pair> stored_pairs(const RangeStateMachine& state_machine) {
  const Descriptor& range = state_machine.state().descriptor;
  // Skip the keys that an unfinished merge has already copied from its source.
  const ByteView end = state_machine.state().is_reserved() ? ByteView(range.end) : ByteView();
  std::vector<Pair> pairs;
  for (const auto cursor = state_machine.records().scan({}, end, {}); cursor->valid(); cursor->next()) {
    const records::Value value = *records::decode_value(cursor->value());
    pairs.push_back({Buffer::copy_of(cursor->key().substr(records::kPrefixBytes)), Buffer::copy_of(value.bytes),
                     value.expiry_ms == 0 ? 0U : 1U});
  }
  return pairs;
}

/// True if the command's time is so far from the true time `now` that a key may expire early.
static bool shortens_ttl(const AppliedCommand& applied, WallTime now) {
  constexpr std::int64_t kDayMs = 86'400'000;
  const std::int64_t ahead_ms = applied.time.unix_ms - now.unix_ms;
  const Operation& write = applied.request.operation;
  if (const auto* const put = std::get_if<Put>(&write)) {
    return ahead_ms < -kDayMs && std::ranges::any_of(put->pairs, [](const Pair& pair) { return pair.ttl_s != 0; });
  }
  if (const auto* const swap = std::get_if<CompareAndSwap>(&write)) {
    return ahead_ms > kDayMs || (ahead_ms < -kDayMs && swap->pair.ttl_s != 0);
  }
  const auto* const measured = std::get_if<Measured>(&write);
  return measured != nullptr && !measured->expired.empty() && ahead_ms > kDayMs;
}

/// Watches the state machines of one server.
struct RangeObserver::Watcher final : RangeWatcher {
  Watcher(RangeObserver& whose, Server& watched) : observer(whose), server(watched) {}

  void on_command_applied(const RangeStateMachine& state_machine, WallTime time, const Request& request,
                          const Reply& reply) override {
    observer.erasure_check_.on_command_applied(server, state_machine, request, reply);
    if (observer.is_checking_) {
      observer.on_command_applied(server, {state_machine.applied(), time, request, reply, state_machine.state()});
    }
  }
  void on_configured(const RangeStateMachine& state_machine) override {
    observer.erasure_check_.on_configured(server, state_machine);
    if (observer.is_checking_) {
      observer.on_configured(server, state_machine);
    }
  }
  void on_recovered(const RangeStateMachine& state_machine) override {
    observer.erasure_check_.on_recovered(server, state_machine);
    if (observer.is_checking_) {
      observer.on_recovered(server, state_machine);
    }
  }

  RangeObserver& observer;
  Server& server;
};

RangeObserver::RangeObserver(Cluster& cluster, ServerOptions options)
    : cluster_(cluster), options_(std::move(options)) {
  cluster.observers.push_back(this);
  for (const KeySpaceOptions& common : options_.key_spaces) {
    cluster.services.emplace_back([this, &common](Server& server, node::Node& node) {
      KeySpaceOptions own = common;
      own.cores = node.options().cores;
      own.address = text_of(server.id()) + ":1";
      own.zone += own.zone.empty() ? "" : std::to_string(server.id().value() % 3);
      if (server.is_observed()) {
        Watcher& watcher = *watchers_.try_emplace(server.id(), std::make_unique<Watcher>(*this, server)).first->second;
        own.on_replica = [&watcher](RangeStateMachine& state_machine) { state_machine.watch(watcher); };
      }
      return std::make_unique<KeySpaceService>(node, own, options_.transactions);
    });
  }
}

RangeObserver::~RangeObserver() = default;

void RangeObserver::observe(sim::CoreChecks& cores, const sim::RunPrinter* printer) {
  cores.add(memory_check_.emplace(cluster_, cores.logs(), printer));
  cores.add(set_aside_check_.emplace(cluster_, cores.logs()));
}

/// True if the member's range table has a new range with fewer than three voters. The checker learns of such a range
/// only when a replica has started.
static bool knows_small_new_range(const Server* member) {
  const auto is_small_and_new = [](const RangeEntry& entry) {
    return entry.is_bootstrapped && entry.descriptor.voters.size() < 3;
  };
  return std::ranges::any_of(key_spaces_of(*member), [&](const KeySpace* key_space) {
    return std::ranges::any_of(std::views::values(key_space->range_table().ranges), is_small_and_new);
  });
}

bool RangeObserver::has_spare_replicas() const {
  if (options().placement.replicas < 3 || std::ranges::any_of(cluster_.members(), knows_small_new_range)) {
    return false;
  }
  // A drain may still reduce the ranges to two voters.
  const auto has_few_nodes = [](const Server* server) {
    return std::ranges::any_of(key_spaces_of(*server), [](const KeySpace* key_space) {
      const std::vector<NodeView> nodes = key_space->nodes();
      return std::ranges::count(nodes, false, &NodeView::is_draining) < 3 &&
             std::ranges::any_of(nodes, &NodeView::is_draining);
    });
  };
  // The logs count too: a descriptor has only the applied members, and during a joint change both sets in one list.
  const auto has_few_voters = [](const Server* server) {
    return std::ranges::any_of(state_machines_of(*server), [server](const RangeStateMachine* state_machine) {
      const consensus::Membership members = status_of(*server, state_machine->range())->membership;
      return members.is_joint() && std::min(members.voters.size(), members.outgoing_voters.size()) < 3;
    });
  };
  return std::ranges::all_of(present(), [](const RangeState* range) { return range->descriptor.voters.size() >= 3; }) &&
         std::ranges::none_of(cluster_.members(), has_few_voters) &&
         std::ranges::none_of(cluster_.members(), has_few_nodes);
}

std::string RangeObserver::describe(const Server& server) const {
  std::string text;
  for (const RangeStateMachine* state_machine : state_machines_of(server)) {
    const RangeId range = state_machine->range();
    const consensus::CoreStatus status = *status_of(server, range);
    text += "\n    " + text_of(range) + ": " + std::string(consensus::name_of(status.role)) + " in term " +
            std::to_string(status.term.value()) + ", log " + std::to_string(status.last.value()) + ", committed " +
            std::to_string(status.commit.value()) +
            (status.loss.kind == consensus::Loss::Kind::none ? "" : ", in repair") +
            (status.uncertain_tail ? ", uncertain tail" : "") + (status.is_quiesced ? ", quiesced; " : "; ") +
            text_of(state_machine->state());
  }
  return text;
}

// ---- checks ---------------------------------------------------------------------------------------------

Checker& RangeObserver::checker(KeySpaceKind kind) {
  Checker& found = checkers_[std::to_underlying(kind)];
  const std::int64_t wall_ms = sim::wall_time_at(cluster_.now()).unix_ms;
  const auto [min_offset_ms, max_offset_ms] = cluster_.clock_offsets();
  found.clocks = {{wall_ms + min_offset_ms}, {wall_ms + max_offset_ms}};
  return found;
}

std::vector<const RangeState*> RangeObserver::present() const {
  std::vector<const RangeState*> states = checkers_.front().present();
  std::ranges::copy(checkers_.back().present(), std::back_inserter(states));
  return states;
}

bool RangeObserver::has_first_ranges() const {
  return std::ranges::none_of(options_.key_spaces, [this](const KeySpaceOptions& options) {
    return checkers_[std::to_underlying(options.kind)].present().empty();
  });
}

void RangeObserver::note_survivors() {
  for (const Server* server : cluster_.servers(&Server::is_running)) {
    for (const RangeStateMachine* state_machine : state_machines_of(*server)) {
      if (!state_machine->state().is_uninitialized()) {
        const sim::ReplicaId replica{server->id().value(), group_of(state_machine->range())};
        checker().on_survivor(state_machine->applied(), state_machine->state(),
                              memory_check_->commands_after(replica, state_machine->applied()));
      }
    }
  }
}

void RangeObserver::on_trace(const TraceEvent& event) {
  is_checking_ = is_checking_ && event.name != "sim.disks_rolled_back";
  if (event.name == "sim.records_lost") {
    copy_check_.on_records_lost(NodeId(event.a));
  }
  constexpr std::array<std::string_view, 5> kGivingUp = {"group.snapshot_adopted", "ranges.replica_left",
                                                         "ranges.replica_of_gone_range", "ranges.child_exists",
                                                         "sim.change_of_members"};
  if (std::ranges::count(kGivingUp, event.name) != 0) {
    check_copies_soon(RangeId());
  }
  if (event.name == "ranges.replica_left" || event.name == "ranges.replica_of_gone_range") {
    erasure_check_.on_erased(cluster_.server(NodeId(event.b)), RangeId(event.a));
  } else if (event.name == "replica.set_aside" && is_checking_) {
    set_aside_check_->on_set_aside(cluster_.server(NodeId(event.b)), range_of(GroupId(event.a)));
  }
}

void RangeObserver::on_process_ended(Server& server) {
  erasure_check_.on_process_ended(server);
  set_aside_check_->on_process_ended(server);
}

void RangeObserver::check_copies_soon(RangeId range) {
  if (unchecked_.empty()) {
    cluster_.schedule(Duration(), Callback<>::to<&RangeObserver::check_copies>(this));
  }
  unchecked_.insert(range);
}

void RangeObserver::check_copies(std::uint64_t) {
  const std::set<RangeId> unchecked = std::exchange(unchecked_, {});
  for (const RangeState* range : present()) {
    if (unchecked.contains(RangeId()) || unchecked.contains(range->descriptor.id)) {
      const std::string wrong = copy_check_.check(range->descriptor);
      cluster_.check(wrong.empty() ? "" : wrong + cluster_.describe());
    }
  }
}

void RangeObserver::audit(Server& server) {
  for (const RangeStateMachine* state_machine : state_machines_of(server)) {
    if (is_checking_ && !state_machine->state().is_uninitialized()) {
      const std::string wrong =
          checker(kind_of(state_machine->range()))
              .on_seen(state_machine->applied(), state_machine->state(), stored_pairs(*state_machine));
      cluster_.check(wrong.empty() ? "" : wrong + " (" + text_of(server.id()) + ")");
    }
  }
}

void RangeObserver::on_command_applied(Server& server, const AppliedCommand& applied) {
  Checker& judge = checker(kind_of(applied.after.descriptor.id));
  const bool is_new = judge.is_new(applied.after.descriptor.id, applied.index);
  if (cluster_.is_verbose()) {
    cluster_.log_event(text_of(server.id()) + (is_new ? " is the first to execute " : " executes ") +
                       std::to_string(applied.index.value()) + ": " + text_of(applied.request) + ": " +
                       text_of(applied.reply));
  }
  count(server, applied, is_new);
  copy_check_.on_command_applied(applied);
  set_aside_check_->on_command_applied(server, applied);
  if (is_new) {
    check_copies_soon(applied.after.descriptor.id);
  }
  if (is_new && shortens_ttl(applied, sim::wall_time_at(cluster_.now()))) {
    cluster_.fail("RG-10: " + text_of(applied.request) + " has the time of the one clock that is wrong");
  }
  cluster_.check(judge.on_command_applied(applied));
  if (const auto* operation = std::get_if<mvcc::Operation>(&applied.request.operation); operation && is_new) {
    on_transactional_write(*operation, applied.reply);
    check_safe_timestamps(server, applied);
  }
}

void RangeObserver::check_safe_timestamps(const Server& first, const AppliedCommand& applied) {
  const auto* const prewrite = applied.request.transactional<mvcc::Prewrite>();
  if (prewrite == nullptr || prewrite->mutations.empty() || applied.reply.code != ReplyCode::done) {
    return;
  }
  const mvcc::Timestamp chosen = std::max(prewrite->commit_ts, prewrite->async_commit_ts);
  for (const Server* other : cluster_.servers(&Server::is_running)) {
    if (chosen != 0 && other != &first &&
        transactions_of(*other).safe_timestamp_of(applied.after.descriptor.id) >= chosen) {
      cluster_.fail("TX-2: " + other->name() + " would serve a stale read at " + time_text(chosen) + " without " +
                    text_of(applied.request));
    }
  }
}

void RangeObserver::count(Server& server, const AppliedCommand& applied, bool is_new) {
  const Operation& operation = applied.request.operation;
  if (applied.reply.code != ReplyCode::done) {
    if (is_new && applied.reply.code != ReplyCode::mismatch) {
      cluster_.trace({"sim.refused_at_execution"});
    }
    return;
  }
  std::string_view what;
  if (std::holds_alternative<Split>(operation)) {
    what = "sim.split";
    for (const Descriptor& part : applied.reply.ranges) {
      if (part.id != applied.request.range && memory_check_->has_run({server.id().value(), group_of(part.id)})) {
        cluster_.trace({"sim.split_replayed"});
      }
      if (is_new) {
        cluster_.log_event("now " + text_of(part));
      }
    }
  } else if (const auto* absorb = std::get_if<Absorb>(&operation)) {
    what = absorb->next.empty() ? "sim.merge" : "sim.merge_page";
  } else if (std::holds_alternative<Seal>(operation)) {
    what = "sim.seal";
  } else if (std::holds_alternative<Release>(operation)) {
    what = "sim.merge_given_up";
  } else if (const auto* measured = std::get_if<Measured>(&operation);
             is_new && measured && !measured->expired.empty()) {
    cluster_.trace({"sim.expiry"});
  }
  if (is_new && !what.empty()) {
    cluster_.trace({what});
    cluster_.on_critical_step(server);
  }
}

void RangeObserver::on_configured(Server& server, const RangeStateMachine& state_machine) {
  const Descriptor& after = state_machine.state().descriptor;
  Checker& judge = checker(kind_of(after.id));
  const bool is_new = judge.is_new(after.id, state_machine.applied());
  if (is_new) {
    cluster_.log_event("now " + text_of(after));
    cluster_.trace({after.is_joint ? "sim.move" : "sim.change_of_members"});
    cluster_.on_critical_step(server);
  }
  cluster_.check(judge.on_configured(state_machine.applied(), state_machine.state()));
}

void RangeObserver::on_recovered(Server& server, const RangeStateMachine& state_machine) {
  const RangeState& state = state_machine.state();
  cluster_.log_event(text_of(server.id()) + " " + text_of(state_machine.range()) + " has the records of index " +
                     std::to_string(state_machine.applied().value()) + ": " + text_of(state));
  check_copies_soon(state_machine.range());
  if (state.is_uninitialized()) {
    return;
  }
  const std::vector<Pair> pairs = stored_pairs(state_machine);
  Checker& judge = checker(kind_of(state_machine.range()));
  if (!judge.knows(state_machine.range()) && state_machine.applied() == LogIndex(1)) {
    cluster_.trace({judge.present().empty() ? "sim.first_range" : "sim.range_recovered"});
    cluster_.check(judge.on_bootstrapped(state, pairs));
  }
  cluster_.check(judge.on_seen(state_machine.applied(), state, pairs));
}

}  // namespace quorate::ranges::simulated
