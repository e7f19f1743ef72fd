#include "simulator/explore/replica_step.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "consensus/contract/cells.h"
#include "simulator/explore/describe.h"

namespace quorate::explore {

using namespace consensus;  // NOLINT(google-build-using-namespace)

namespace {

/// All proposals and reads of a protocol without a log are about one cell.
constexpr ByteView kCell = "k";

/// The first request id for proposals. It keeps their ids apart from those of reads.
constexpr std::uint64_t kProposals = 1000;

CoreConfig config_of(const Model& model, NodeId id, Incarnation incarnation) {
  CoreConfig config{.self = id, .incarnation = incarnation};
  for (std::size_t n = 1; n <= model.bounds.nodes; ++n) {
    config.initial_membership.voters.emplace_back(n);
  }
  // Disable pre-vote and check-quorum, which only keep nodes from campaigning. Without them any node may campaign at
  // any moment, so more cases are explored.
  config.pre_vote = false;
  config.check_quorum = false;
  // Sending a separate commit notification needs a timer, so disable it if the search's budget allows no heartbeat
  // timers. Followers then learn the commit index from later messages.
  config.commit_notice_delay = model.bounds.budget.heartbeats > 0 ? config.heartbeat_interval : Duration::max();
  config.may_quiesce = model.bounds.may_quiesce;
  config.max_entries_per_message = model.bounds.entries_per_message;
  return config;
}

/// I-02: no message is sent before the hard state that it may reveal is durable.
std::string check_sends(const Replica& replica, const std::vector<Effect>& emitted) {
  const auto holds_state = [](const Persist& write) {
    return std::ranges::any_of(write.ops, [](const PersistOp& op) { return std::holds_alternative<SetState>(op); });
  };
  WriteSeq state;
  for (const Persist& write : replica.unconfirmed) {
    state = holds_state(write) ? write.write_seq : state;
  }
  for (const Effect& effect : emitted) {
    if (const auto* write = std::get_if<Persist>(&effect); write != nullptr && holds_state(*write)) {
      state = write->write_seq;
    } else if (const auto* send = std::get_if<Send>(&effect); send != nullptr && send->after < state) {
      return "durable before revealed: " + to_text(replica.id) + " sends to " + to_text(send->to) +
             " although a crash may lose its term or vote";
    }
  }
  return "";
}

/// Checks the quiescence invariant: while all links are up, a replica may stop its election or heartbeat timer only if
/// it knows of no pending work in its group.
std::string check_quiescence(const Replica& replica) {
  const CoreStatus status = replica.core->status();
  if (replica.is_armed(status.role == Role::leader ? TimerKind::heartbeat : TimerKind::election)) {
    return "";
  }
  const auto has_all = [&](const MemberProgress& other) { return other.match == status.last && !other.is_in_repair; };
  const bool is_soundly_quiesced =
      status.is_quiesced && !status.leader.is_none() && status.loss.kind == Loss::Kind::none;
  const bool has_committed_all = status.role != Role::leader || status.commit == status.last;
  const bool is_done =
      is_soundly_quiesced && std::ranges::all_of(replica.core->progress(), has_all) && has_committed_all;
  return is_done ? "" : "quiescence: " + to_text(replica.id) + " has no timer, although its group has work left";
}

class Step {
 public:
  Step(const Model& model, StepResult& result, std::vector<std::string>* scenario)
      : model_(model), result_(result), replica_(result.next), scenario_(scenario) {}

  void give(const Input& input) {
    replica_.core->step(Instant(), input);
    take_effects();
  }

  void take_effects() {
    std::vector<Effect> effects;
    std::vector<Effect> ready;
    replica_.core->take_effects(effects);
    if (std::string broken = check_sends(replica_, effects); !broken.empty()) {
      result_.observations.emplace_back(InvariantViolated{std::move(broken)});
    }
    replica_.executor.admit(effects, ready);
    apply_action(ready);
    if (!model_.protocol.cores.keeps_log()) {
      take_outcomes();
    }
  }

  void propose(const Buffer& payload, RequestId request_id) {
    if (model_.protocol.cores.keeps_log()) {
      give(Propose{{{.request_id = request_id, .payload = payload}}});
      return;
    }
    const CellProposal proposal{.request_id = request_id, .cell = Buffer::copy_of(kCell), .value = payload};
    cells_of(*replica_.core).propose({&proposal, 1});
    take_effects();
  }

  void read(RequestId request_id) {
    if (model_.protocol.cores.keeps_log()) {
      give(Read{request_id});
      return;
    }
    cells_of(*replica_.core).read({request_id, Buffer::copy_of(kCell)});
    take_effects();
  }

  void confirm_one() {
    const Persist write = std::move(replica_.unconfirmed.front());
    replica_.unconfirmed.erase(replica_.unconfirmed.begin());
    replica_.durable.apply(write);
    if (model_.protocol.cores.keeps_log()) {
      say("its disk holds ", replica_.durable.log);
    }
    std::vector<Effect> ready;
    replica_.executor.confirm(write.write_seq, ready);
    apply_action(ready);
    give(Persisted{write.write_seq});
  }

  /// Fires the election timer up to three times, until the term or role changes. One timeout may be too few: it might
  /// merely make the node stop trusting its leader, which no other node can observe.
  void expire_election_timer() {
    say("its election timer runs out");
    const CoreStatus before = replica_.core->status();
    constexpr int kLimit = 3;
    for (int i = 0; i < kLimit && replica_.is_armed(TimerKind::election); ++i) {
      fire(TimerKind::election);
      const CoreStatus now = replica_.core->status();
      if (now.term != before.term || now.role != before.role) {
        return;
      }
    }
  }

  /// Handles the initial effects of a newly created core. If the cores may quiesce, also reports all links as up.
  void begin() {
    take_effects();
    for (std::size_t n = 1; model_.bounds.may_quiesce && n <= model_.bounds.nodes; ++n) {
      if (NodeId(n) != replica_.id) {
        give(PeerUp{NodeId(n), Incarnation(1)});
      }
    }
  }

  void hang() {
    say("its disk hangs: what it writes from now on is not synced");
    replica_.disk_hangs = true;
  }

  void fire(TimerKind kind) {
    replica_.arm(kind, false);
    give(TimerFired{kind});
  }

  /// Adds a line to the counterexample, if one is being printed.
  template <class... Parts>
  void say(const Parts&... parts) {
    if (scenario_ != nullptr) {
      scenario_->push_back(to_text(replica_.id) + ": " + (to_text(parts) + ...));
    }
  }

  void print_arrival(const Packet& packet) {
    if (scenario_ != nullptr) {
      say("<- ", packet.from, " ", format_packet(packet));
    }
  }

 private:
  void apply_action(const std::vector<Effect>& effects) {
    for (const Effect& effect : effects) {
      std::visit([this](const auto& one) { on(one); }, effect);
    }
  }

  void take_outcomes() {
    std::vector<CellOutcome> outcomes;
    cells_of(*replica_.core).take_outcomes(outcomes);
    for (const CellOutcome& outcome : outcomes) {
      std::visit([this](const auto& one) { on(one); }, outcome);
    }
  }

  /// Ignores effects for clients, users and snapshots, which the model does not have.
  template <class Other>
  void on(const Other& /*effect*/) {}

  void on(const Persist& write) {
    replica_.written.apply(write);
    replica_.unconfirmed.push_back(write);
    say("writes, unsynced: ", model_.protocol.cores.keeps_log() ? to_text(replica_.written.log) : describe_cell(write));
  }

  void on(const Send& send) {
    Packet packet{.from = replica_.id, .to = send.to, .message = send.message, .entries = {}};
    if (send.attach) {
      if (!replica_.written.has({send.attach->last, send.attach->last_term})) {
        give(SendDropped{send.to, send.attach->first, send.attach->last});
        return;
      }
      for (LogIndex at = send.attach->first; at <= send.attach->last; at = at.next()) {
        packet.entries.push_back(*replica_.written.find(at));
      }
    }
    if (scenario_ != nullptr) {
      say("-> ", send.to, " ", format_packet(packet));
    }
    if (send.to.value() <= model_.bounds.nodes) {
      packet.seal();
      result_.sent.push_back(std::move(packet));
    }
  }

  void on(const Commit& commit) {
    say("decides up to ", commit.up_to.value());
    const CoreStatus status = replica_.core->status();
    result_.observations.emplace_back(DecidedUpTo{
        .before = replica_.commit, .up_to = commit.up_to, .term = status.term, .leads = status.role == Role::leader});
    replica_.commit = commit.up_to;
  }

  void on(const Chosen& chosen) {
    const std::string cell(chosen.cell.view());
    const std::string value(chosen.value.view());
    say("knows that ", cell + " is " + value);
    replica_.decided.try_emplace(cell, value);
    result_.observations.emplace_back(DecidedCell{cell, value});
  }

  void on(const ServeRead& served) { note_served(served.request_id, served.index); }
  void on(const CellReadServed& served) { note_served(served.request_id, LogIndex(replica_.decided.size())); }

  void note_served(RequestId request_id, LogIndex index) {
    say("serves the read at ", index.value());
    result_.observations.emplace_back(ReadServed{request_id, index});
  }

  void on(const Dropped& dropped) { note_dropped(dropped.request_id); }
  void on(const CellRefused& refused) { note_dropped(refused.request_id); }

  void note_dropped(RequestId request_id) {
    say("refuses the request");
    result_.observations.emplace_back(ReadDropped{request_id});
  }

  void on(const SetTimer& timer) { replica_.arm(timer.kind, true); }
  void on(const CancelTimer& timer) { replica_.arm(timer.kind, false); }

  void on(const RoleChanged& change) {
    const bool campaigns = change.to == Role::candidate || change.to == Role::pre_candidate;
    const char* verb = "follows in term ";
    if (change.to == Role::leader) {
      verb = "leads term ";
    } else if (campaigns) {
      verb = "campaigns in term ";
    }
    say(verb, change.term.value(), ": ", std::string(change.reason));
    if (change.to == Role::leader) {
      result_.observations.emplace_back(BecameLeader{change.term});
    }
  }

  void on(const ConfigurationChanged& change) {
    say("uses the members ", change.membership, change.committed ? ", decided" : "");
  }

  [[nodiscard]] std::string describe_cell(const Persist& write) const {
    std::string text;
    for (const PersistOp& op : write.ops) {
      if (const auto* cell = std::get_if<SetCell>(&op); cell != nullptr && model_.protocol.describe_cell != nullptr) {
        text += (text.empty() ? "" : ", ") + model_.protocol.describe_cell(cell->key.view(), cell->blob.view());
      }
    }
    return text;
  }

  [[nodiscard]] std::string format_packet(const Packet& packet) const {
    return model_.protocol.describe_message(packet.message.view()) +
           (packet.entries.empty() ? "" : " " + to_text(packet.entries));
  }

  const Model& model_;
  StepResult& result_;
  Replica& replica_;
  std::vector<std::string>* scenario_;
};

Replica new_incarnation(const Model& model, NodeId id, Incarnation incarnation, Disk disk) {
  PersistedState state;
  state.state = disk.state;
  if (!disk.removed.empty()) {
    state.loss = {Loss::Kind::tail, disk.removed.back()};
  }
  for (const Entry& entry : disk.log) {
    if (entry.id.index.is_none()) {
      continue;
    }
    state.log.push_back({entry.id, entry.kind, entry.kind == EntryKind::configuration ? entry.payload : Buffer()});
  }
  for (const auto& [name, blob] : disk.cells) {
    state.cells.emplace_back(Buffer::copy_of(name), blob);
  }
  Replica replica{.id = id, .incarnation = incarnation, .durable = disk, .written = std::move(disk)};
  replica.core = make_core(model.protocol.cores, config_of(model, id, incarnation), std::move(state));
  return replica;
}

/// The disk after a crash that kept the first `kept` unsynced writes.
Disk disk_after_crash(const Replica& replica, std::size_t kept) {
  Disk disk = replica.durable;
  for (std::size_t i = 0; i < kept; ++i) {
    disk.apply(replica.unconfirmed[i]);
  }
  return disk;
}

Replica after_crash(const Model& model, const Replica& replica, std::size_t kept) {
  Disk disk = disk_after_crash(replica, kept);
  if (!model.bounds.returns_uninitialized) {
    return new_incarnation(model, replica.id, replica.incarnation.next(), std::move(disk));
  }
  const std::vector<Entry> log = std::exchange(disk.log, {});
  const auto order = [](const EntryId& id) { return std::pair(id.term, id.index); };
  if (!log.empty() && (disk.removed.empty() || order(log.back().id) > order(disk.removed.back()))) {
    disk.removed.clear();
    for (const Entry& entry : log) {
      disk.removed.push_back(entry.id);
    }
  }
  return new_incarnation(model, replica.id, replica.incarnation, std::move(disk));
}

void act(const Model& model, const StepInput& input, const Packet* packet, const Replica& replica, Step& step) {
  switch (input.kind) {
    case InputKind::election: step.expire_election_timer(); break;
    case InputKind::heartbeat:
      step.say("its heartbeat is due");
      step.fire(TimerKind::heartbeat);
      break;
    case InputKind::retry:
      step.say("sends again");
      step.fire(TimerKind::retry);
      break;
    case InputKind::notice:
      step.say("its commit notification is due");
      step.fire(TimerKind::notice);
      break;
    case InputKind::deliver:
      QUORATE_ASSERT(packet != nullptr, "a delivery has a packet", input.argument);
      step.print_arrival(*packet);
      step.give(Receive{.from = packet->from, .message = packet->message.view(), .entries = packet->entries});
      break;
    case InputKind::confirm:
      step.say("a write is synced");
      step.confirm_one();
      break;
    case InputKind::hang: step.hang(); break;
    case InputKind::propose: {
      const std::string payload = "x" + std::to_string(input.argument);
      step.say("is asked to append ", payload);
      step.propose(Buffer::copy_of(payload), RequestId(kProposals + input.argument));
      break;
    }
    case InputKind::read:
      step.say("is asked for a read");
      step.read(RequestId(input.argument));
      break;
    case InputKind::reconfigure:
      step.say("is asked for the membership ", model.bounds.targets[input.argument]);
      step.give(Reconfigure{RequestId(kProposals), model.bounds.targets[input.argument]});
      break;
    case InputKind::crash:
      step.say("crashes; of ", std::uint64_t{replica.unconfirmed.size()}, " unsynced writes its disk kept ",
               std::uint64_t{input.argument},
               model.bounds.returns_uninitialized ? "; returns without its log" : "; restarts");
      step.begin();
      break;
  }
}

void seal(const Model& model, Replica& replica) {
  const Term term = replica.core->status().term;
  replica.seal(model.protocol.round_of == nullptr ? term.value() : model.protocol.round_of(term));
}

}  // namespace

Replica first_incarnation(const Model& model, NodeId id) {
  StepResult result;
  result.next = new_incarnation(model, id, Incarnation(1), Disk());
  Step(model, result, nullptr).begin();
  seal(model, result.next);
  return std::move(result.next);
}

StepResult take_step(const Model& model, const Replica& replica, const StepInput& input, const Packet* packet,
                     std::vector<std::string>* scenario) {
  StepResult result;
  result.next = input.kind == InputKind::crash ? after_crash(model, replica, input.argument) : replica.copy();
  Step step(model, result, scenario);
  act(model, input, packet, replica, step);
  while (model.bounds.reduced && !result.next.disk_hangs && !result.next.unconfirmed.empty()) {
    step.confirm_one();
  }
  if (std::string broken = model.bounds.may_quiesce ? check_quiescence(result.next) : ""; !broken.empty()) {
    result.observations.emplace_back(InvariantViolated{std::move(broken)});
  }
  seal(model, result.next);
  return result;
}

}  // namespace quorate::explore
