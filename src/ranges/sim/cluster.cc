#include "ranges/sim/cluster.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include "ranges/sim/event_text.h"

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

/// Watches the state machines of one server.
struct Cluster::Watcher final : RangeWatcher {
  Watcher(Cluster& whose, NodeId watched) : cluster(whose), id(watched) {}

  void on_command_applied(const RangeStateMachine& state_machine, WallTime time, const Request& request,
                          const Reply& reply) override {
    cluster.on_command_applied(cluster.server(id),
                               {state_machine.applied(), time, request, reply, state_machine.state()});
  }
  void on_configured(const RangeStateMachine& state_machine) override {
    cluster.on_configured(cluster.server(id), state_machine);
  }
  void on_recovered(const RangeStateMachine& state_machine) override {
    cluster.on_recovered(cluster.server(id), state_machine);
  }

  Cluster& cluster;
  const NodeId id;
};

Cluster::Cluster(const sim::RunSettings& settings, ServerOptions options, sim::Random random, sim::RunResult& result)
    : FleetOf(settings.nodes.core.election_timeout, settings.print(), random, result),
      settings_(settings),
      options_(std::move(options)),
      core_checks_(*this, settings) {}

Cluster::~Cluster() { servers_.clear(); }  // destroy the servers first: they use the checkers

// ---- servers --------------------------------------------------------------------------------------------

Server& Cluster::add_server(std::span<const NodeId> members, bool is_initial_member) {
  const NodeId id = next_id();
  Watcher& watcher = *watchers_.emplace_back(std::make_unique<Watcher>(*this, id));
  ServerOptions options = options_;
  for (KeySpaceOptions& one : options.key_spaces) {
    one.address = text_of(id) + ":1";
    one.zone += one.zone.empty() ? "" : std::to_string(id.value() % 3);
    one.on_replica = [this, &watcher](RangeStateMachine& state_machine, group::GroupConfig& config) {
      state_machine.watch(watcher);
      config.factory = sim::with_observer(config.factory, {server(watcher.id).number(), config.group}, core_checks_);
    };
  }
  servers_.push_back(std::make_unique<Server>(next_identity(members, is_initial_member), settings_.nodes,
                                              std::move(options), *this, random_.split("server")));
  return server(id);
}

void Cluster::on_ended(sim::Server& ended) {
  core_checks_.on_process_ended(ended.number());
  if (on_process_ended) {
    on_process_ended(server(ended.id()));
  }
}

bool Cluster::has_spare_replicas() const {
  return std::ranges::all_of(present(), [](const RangeState* range) { return range->descriptor.voters.size() >= 3; });
}

void Cluster::set_clock(sim::Server& server, std::int64_t offset_ms) {
  server.clock.wall_offset_ms = offset_ms;
  min_offset_ms_ = std::min(min_offset_ms_, offset_ms);
  max_offset_ms_ = std::max(max_offset_ms_, offset_ms);
}

std::string Cluster::describe() const {
  std::string text;
  for (const Server* server : servers(&Server::is_running)) {
    for (const RangeStateMachine* state_machine : server->state_machines()) {
      const RangeId range = state_machine->range();
      const consensus::CoreStatus status = *server->status_of(range);
      text += "\n  " + text_of(server->id()) + " " + text_of(range) + ": " +
              std::string(consensus::name_of(status.role)) + " in term " + std::to_string(status.term.value()) +
              ", log " + std::to_string(status.last.value()) + ", committed " + std::to_string(status.commit.value()) +
              (status.loss.kind == consensus::Loss::Kind::none ? "" : ", in repair") +
              (status.uncertain_tail ? ", uncertain tail" : "") + (status.is_quiesced ? ", quiesced; " : "; ") +
              text_of(state_machine->state());
    }
  }
  return text;
}

// ---- checks ---------------------------------------------------------------------------------------------

Checker& Cluster::checker(KeySpaceKind kind) {
  Checker& found = checkers_[std::to_underlying(kind)];
  const std::int64_t wall_ms = sim::wall_time_at(now()).unix_ms;
  found.clocks = {{wall_ms + min_offset_ms_}, {wall_ms + max_offset_ms_}};
  return found;
}

std::vector<const RangeState*> Cluster::present() const {
  std::vector<const RangeState*> states = checkers_.front().present();
  std::ranges::copy(checkers_.back().present(), std::back_inserter(states));
  return states;
}

bool Cluster::has_first_ranges() const {
  return std::ranges::none_of(options_.key_spaces, [this](const KeySpaceOptions& options) {
    return checkers_[std::to_underlying(options.kind)].present().empty();
  });
}

void Cluster::check(const std::string& wrong) {
  if (!wrong.empty()) {
    fail(wrong);
  }
}

void Cluster::note_survivors() {
  for (const Server* server : servers(&Server::is_running)) {
    for (const RangeStateMachine* state_machine : server->state_machines()) {
      if (!state_machine->state().is_uninitialized()) {
        const sim::ReplicaId replica{server->number(), group_of(state_machine->range())};
        checker().on_survivor(state_machine->applied(), state_machine->state(),
                              core_checks_.commands_after(replica, state_machine->applied()));
      }
    }
  }
}

void Cluster::trace(const TraceEvent& event) {
  FleetOf::trace(event);
  constexpr std::array<std::string_view, 5> kGivingUp = {"group.snapshot_adopted", "ranges.replica_left",
                                                         "ranges.replica_of_gone_range", "ranges.child_exists",
                                                         "sim.change_of_members"};
  if (std::ranges::count(kGivingUp, event.name) != 0) {
    check_copies_soon(RangeId());
  }
}

void Cluster::check_copies_soon(RangeId range) {
  if (unchecked_.empty()) {
    schedule(Duration(), Callback<>::to<&Cluster::check_copies>(this));
  }
  unchecked_.insert(range);
}

void Cluster::check_copies(std::uint64_t) {
  const std::set<RangeId> unchecked = std::exchange(unchecked_, {});
  for (const RangeState* range : present()) {
    if (unchecked.contains(RangeId()) || unchecked.contains(range->descriptor.id)) {
      const std::string wrong = copy_check_.check(range->descriptor);
      check(wrong.empty() ? "" : wrong + describe());
    }
  }
}

void Cluster::audit(Server& server) {
  for (const RangeStateMachine* state_machine : server.state_machines()) {
    if (!state_machine->state().is_uninitialized()) {
      const std::string wrong =
          checker(kind_of(state_machine->range()))
              .on_seen(state_machine->applied(), state_machine->state(), stored_pairs(*state_machine));
      check(wrong.empty() ? "" : wrong + " (" + text_of(server.id()) + ")");
    }
  }
}

void Cluster::on_command_applied(Server& server, const AppliedCommand& applied) {
  Checker& judge = checker(kind_of(applied.after.descriptor.id));
  const bool is_new = judge.is_new(applied.after.descriptor.id, applied.index);
  if (is_verbose()) {
    log_event(text_of(server.id()) + (is_new ? " is the first to execute " : " executes ") +
              std::to_string(applied.index.value()) + ": " + text_of(applied.request) + ": " + text_of(applied.reply));
  }
  count(server, applied, is_new);
  copy_check_.on_command_applied(applied);
  if (is_new) {
    check_copies_soon(applied.after.descriptor.id);
  }
  check(judge.on_command_applied(applied));
  if (const auto* operation = std::get_if<mvcc::Operation>(&applied.request.operation); operation && is_new) {
    on_transactional_write(*operation, applied.reply);
  }
}

void Cluster::count(Server& server, const AppliedCommand& applied, bool is_new) {
  const Operation& operation = applied.request.operation;
  if (applied.reply.code != ReplyCode::done) {
    if (is_new && applied.reply.code != ReplyCode::mismatch) {
      trace({"sim.refused_at_execution"});
    }
    return;
  }
  std::string_view what;
  if (std::holds_alternative<Split>(operation)) {
    what = "sim.split";
    for (const Descriptor& part : applied.reply.ranges) {
      if (part.id != applied.request.range && core_checks_.has_run({server.number(), group_of(part.id)})) {
        trace({"sim.split_replayed"});
      }
      if (is_new) {
        log_event("now " + text_of(part));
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
    trace({"sim.expiry"});
  }
  if (is_new && !what.empty()) {
    trace({what});
    on_range_changed(server);
  }
}

void Cluster::on_configured(Server& server, const RangeStateMachine& state_machine) {
  const Descriptor& after = state_machine.state().descriptor;
  Checker& judge = checker(kind_of(after.id));
  const bool is_new = judge.is_new(after.id, state_machine.applied());
  if (is_new) {
    log_event("now " + text_of(after));
    trace({after.is_joint ? "sim.move" : "sim.change_of_members"});
    on_range_changed(server);
  }
  check(judge.on_configured(state_machine.applied(), state_machine.state()));
}

void Cluster::on_recovered(Server& server, const RangeStateMachine& state_machine) {
  const RangeState& state = state_machine.state();
  log_event(text_of(server.id()) + " " + text_of(state_machine.range()) + " has the records of index " +
            std::to_string(state_machine.applied().value()) + ": " + text_of(state));
  check_copies_soon(state_machine.range());
  if (state.is_uninitialized()) {
    return;
  }
  const std::vector<Pair> pairs = stored_pairs(state_machine);
  Checker& judge = checker(kind_of(state_machine.range()));
  if (!judge.knows(state_machine.range()) && state_machine.applied() == LogIndex(1)) {
    trace({judge.present().empty() ? "sim.first_range" : "sim.range_recovered"});
    check(judge.on_bootstrapped(state, pairs));
  }
  check(judge.on_seen(state_machine.applied(), state, pairs));
}

}  // namespace quorate::ranges::simulated
