#include "library/service/leading.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/injected_bug.h"
#include "library/service/entry.h"
#include "library/state/group_number.h"

namespace quorate::library {
namespace {

constexpr int kLooksPerElection = 10;

}  // namespace

Leading::Leading(const GroupConfig& config, service::Parts& parts, service::RequestEngine& engine, const Feeder& feeder)
    : config_(config),
      parts_(parts),
      engine_(engine),
      feeder_(feeder),
      transfers_({.clock = parts.clock,
                  .loop = parts.loop,
                  .timeout = config.timeout,
                  .sweep_interval = parts.config.election_timeout / kLooksPerElection},
                 Transfers::OnSweep::to<&Leading::advance>(this)) {}

void Leading::transfer(NodeId to, Done<void> done) {
  transfers_.add({.target = to}, Instant::max(), std::move(done));
  on_changed();
}

bool Leading::must_survey() const {
  return parts_.leadership.is_leader() && (!feeder_.is_running() || version_ > feeder_.status().version);
}

/// Acts in the next loop iteration, because the core may be running now.
void Leading::on_changed() {
  if (!is_stopped_ && must_survey()) {
    survey_timer_.arm(parts_.clock.now());
  }
  transfers_.sweep_at(parts_.clock.now());
}

void Leading::survey(std::uint64_t) {
  const Instant now = parts_.clock.now();
  if (must_survey() && now >= next_survey_) {
    next_survey_ = now + parts_.config.election_timeout / 2;
    versions_.clear();
    has_acted_ = false;
    for (const NodeId member : parts_.replica->status().membership.all_nodes()) {
      ask(member, NodeId());
    }
    raise_version();
  }
  if (must_survey()) {
    survey_timer_.arm_no_later_than(next_survey_);
  }
}

void Leading::advance(std::uint64_t, Transfers::Call& transfer, service::CallStatus status) {
  const Instant now = parts_.clock.now();
  const NodeId leader = parts_.leadership.leader();
  const auto fail_with = [&](v1::ErrorCode code_without_effect, std::string why) {
    transfers_.pass(transfer.ticket,
                    v1::Error{transfer.was_asked ? v1::ErrorCode::unknown : code_without_effect, std::move(why)});
  };
  if (status == service::CallStatus::stopped) {
    fail_with(v1::ErrorCode::stopped, "the node has stopped");
  } else if (leader == transfer.target) {
    transfers_.pass(transfer.ticket, {});
  } else if (!transfer.was_asked && !leader.is_none() &&
             !parts_.replica->status().membership.is_voter(transfer.target)) {
    fail_with(v1::ErrorCode::refused, "that member is not a voter of " + group_text(parts_.group));
  } else if (status == service::CallStatus::timed_out) {
    fail_with(v1::ErrorCode::not_done, "that member did not become the leader of " + group_text(parts_.group) +
                                           " within " + std::to_string(config_.timeout / std::chrono::milliseconds(1)) +
                                           " ms");
  } else if (now >= transfer.next_attempt && !leader.is_none() && (leader == parts_.self || engine_.can_ask(leader))) {
    // The leader takes no commands during an attempt, which lasts one election time-out. So leave as much between two.
    transfer.was_asked = true;
    transfer.next_attempt = now + 2 * parts_.config.election_timeout;
    leader == parts_.self ? parts_.replica->transfer_leadership(transfer.target) : ask(leader, transfer.target);
  }
}

void Leading::shut_down() {
  is_stopped_ = true;
  survey_timer_.cancel();
  transfers_.shut_down();
}

// ---- questions between members --------------------------------------------------------------------------------

void Leading::ask(NodeId member, NodeId successor) {
  if (member != parts_.self) {
    codec::Writer question;
    question.u64(successor.value());
    engine_.ask_member(member, question.take_buffer(), parts_.clock.now() + parts_.config.election_timeout,
                       service::AnswerTo::to<&Leading::on_answer>(this, member.value()));
  }
}

void Leading::answer(service::Request& question) {
  const NodeId successor(codec::Reader(question.bytes.view()).u64());
  if (!successor.is_none() && parts_.leadership.is_leader()) {
    parts_.replica->transfer_leadership(successor);
  }
  codec::Writer version;
  version.u32(feeder_.is_running() ? version_ : 0);
  parts_.finish(question, service::Answer{.body = version.take_buffer()});
}

void Leading::on_answer(std::uint64_t number, const service::Answer& answer) {
  if (answer.outcome != service::Outcome::ok || is_stopped_ || has_acted_ || !must_survey()) {
    return;
  }
  const NodeId member(number);
  const std::uint32_t version = versions_[member] = codec::Reader(answer.body.view()).u32();
  if (feeder_.is_running()) {
    raise_version();
  } else if (version != 0 && parts_.replica->status().membership.is_voter(member)) {
    has_acted_ = true;
    next_survey_ = parts_.clock.now() + 2 * parts_.config.election_timeout;
    parts_.replica->transfer_leadership(member);
  }
}

void Leading::raise_version() {
  std::uint32_t lowest = feeder_.is_running() ? version_ : 0;
  for (const NodeId member : parts_.replica->status().membership.all_nodes()) {
    if (member != parts_.self && !QUORATE_INJECTED_BUG(library_version_without_all)) {
      lowest = std::min(lowest, versions_.contains(member) ? versions_.at(member) : 0);
    }
  }
  if (lowest > feeder_.status().version) {
    has_acted_ = true;
    codec::Writer operation;
    write_operation(operation, {.kind = Operation::Kind::raise_version, .number = lowest});
    engine_.write_own(kOperationsKind, operation.take_buffer(), {});
  }
}

}  // namespace quorate::library
