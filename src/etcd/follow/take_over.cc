#include "etcd/follow/take_over.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/text.h"
#include "etcd/follow/comparison.h"
#include "etcd/follow/membership.h"
#include "etcd/follow/quorum_fence.h"
#include "etcd/follow/readiness.h"

namespace quorate::etcd::follow {
namespace {

using Action = store::StandbyCommand::Action;
using Phase = store::StandbyState::Phase;

// While etcd is being stopped, its clients may see elections and entries that never reach the follower.
constexpr std::uint64_t kUnseenTerms = 1000;
constexpr std::uint64_t kUnseenEntries = 1'000'000;
constexpr Duration kConfirmTimeout = std::chrono::seconds(15);

}  // namespace

Status TakeOver::advance() {
  Result<FollowerState> state = load_state(files_);
  QUORATE_TRY(state);
  state_ = std::move(*state);
  // This also keeps the fence from being raised while the standby is down.
  const Result<StandbyStatus> status = standby_.status();
  QUORATE_TRY(status);
  if (status->phase == Phase::ended && status->learner == state_.learner) {
    step_ = Step::confirm;
    return confirm();
  }
  QUORATE_TRY(check_standby(*status, state_.learner));
  if (step_ >= Step::remove_quorum && !status->is_verified) {
    return alarms_changed();
  }
  switch (step_) {
    case Step::compare: return status->fence_index != 0 ? resume(*status) : compare_first();
    case Step::fence:
      QUORATE_TRY(etcd_.set_alarm(fence_of(state_.learner), true));
      step_ = Step::verify;
      return {};
    case Step::verify: return verify();
    case Step::remove_quorum: return take_quorum(*status);
    case Step::await_stop:
      QUORATE_TRY(await_stop());
      return step_ == Step::end && state_.shares_addresses ? await_addresses() : Status();
    case Step::end: return end();
    case Step::confirm:
    case Step::done: break;
  }
  return {};
}

/// Continues a switch that was interrupted after its checks. The standby or the options may have changed since.
Status TakeOver::resume(const StandbyStatus& status) {
  if (options_.removes_quorum && state_.last_member.empty()) {
    const Result<Readiness> readiness = check_readiness(etcd_, &standby_, /*removes_quorum=*/true);
    QUORATE_TRY(readiness);
    QUORATE_TRY(readiness->verdict(options_.accepted));
    QUORATE_TRY(record_etcd(readiness->shares_addresses));
  }
  const Result<std::vector<StandbyCluster::Member>> members = standby_.members(/*probes_urls=*/false);
  QUORATE_TRY(members);
  for (const StandbyCluster::Member& member : *members) {
    if (!member.errors.empty()) {
      return fail(ErrorCode::invalid, "member " + member.name + " cannot listen at " + member.errors.front());
    }
  }
  if (needs_stop()) {
    QUORATE_TRY(Readiness{{supervisor_finding()}}.verdict(options_.accepted));
  }
  const bool is_quorum_settled = !options_.removes_quorum || state_.has_lost_quorum;
  if (status.is_verified && is_quorum_settled && is_etcd_stopped().value_or(false)) {
    step_ = Step::await_stop;
    return {};
  }
  if (status.is_verified && options_.removes_quorum && !state_.last_member.empty()) {
    step_ = Step::remove_quorum;
    return {};
  }
  return verify();  // the alarm may have been disarmed without the follower
}

Status TakeOver::compare_first() {
  const Result<StandbyStatus> compared = compare(etcd_, standby_);
  if (!compared) {
    return explain_lag(compared.error());
  }
  QUORATE_TRY(check_before_fence(*compared, state_.learner));
  const Result<Readiness> readiness = check_readiness(etcd_, &standby_, options_.removes_quorum);
  QUORATE_TRY(readiness);
  QUORATE_TRY(readiness->verdict(options_.accepted));
  QUORATE_TRY(record_etcd(readiness->shares_addresses));
  step_ = Step::fence;
  return {};
}

/// A standby never catches up once the learner has left etcd. A follower that has restarted since then gets no message
/// that would tell it so, and the switch would wait for ever, possibly with etcd fenced.
Status TakeOver::explain_lag(const Error& error) {
  if (error.code == ErrorCode::busy) {
    if (Status member = check_learner(etcd_, state_); !member && member.error().code == ErrorCode::foreign) {
      return member;
    }
  }
  return std::unexpected(error);
}

Result<EtcdStatus> TakeOver::record_etcd(bool shares_addresses) {
  Result<EtcdStatus> etcd_status = etcd_.status();
  QUORATE_TRY(etcd_status);
  const Result<std::vector<Etcd::Member>> members = etcd_.members();
  QUORATE_TRY(members);
  const FollowerState saved = state_;
  std::set<std::string> urls;
  if (!state_.last_member.empty()) {  // the members that the fence has removed must be stopped too
    urls.insert(saved.etcd_peer_urls.begin(), saved.etcd_peer_urls.end());
  }
  for (const Etcd::Member& member : *members) {
    if (member.id != state_.learner) {
      urls.insert(member.peer_urls.begin(), member.peer_urls.end());
    }
  }
  urls.erase(std::string(kAbsentVoterUrl));
  state_.etcd_peer_urls.assign(urls.begin(), urls.end());
  state_.etcd_term = etcd_status->term;
  state_.has_lost_quorum = false;
  state_.shares_addresses = shares_addresses;
  if (state_ != saved) {
    QUORATE_TRY(save_state(files_, state_));
  }
  return etcd_status;
}

Status TakeOver::verify() {
  const Result<EtcdStatus> etcd_status = record_etcd(state_.shares_addresses);
  QUORATE_TRY(etcd_status);
  Result<StandbyStatus> status = wait_for_entry(standby_, etcd_status->commit);
  if (!status) {
    return explain_lag(status.error());
  }
  if (status->fence_index == 0 || status->fence_index > etcd_status->commit) {
    return alarms_changed();
  }
  status = standby_.write_one({.action = Action::verify,
                               .learner = state_.learner,
                               .index = status->fence_index,
                               .revision = etcd_status->revision});
  QUORATE_TRY(status);
  if (!status->is_verified) {
    return status->fence_index == 0
               ? alarms_changed()
               : fail(ErrorCode::invalid, "etcd is at revision " + std::to_string(etcd_status->revision) +
                                              ", but the standby at " + std::to_string(status->revision));
  }
  step_ = options_.removes_quorum ? Step::remove_quorum : Step::await_stop;
  return {};
}

Status TakeOver::take_quorum(const StandbyStatus& status) {
  const Result<std::optional<Etcd::LocalStatus>> last = remove_quorum(etcd_, log_, files_, state_);
  if (!last && is_temporary(last.error())) {
    if (state_.has_lost_quorum && is_etcd_stopped().value_or(false)) {
      step_ = Step::await_stop;
      return {};
    }
    return fail(ErrorCode::busy,
                last.error().text + ". If this lasts, stop all etcd members, and repeat the command with --fence stop");
  }
  QUORATE_TRY(last);
  if (!*last) {
    return {};
  }
  if (!(*last)->has_corrupt_alarm || (*last)->revision != status.revision) {
    // The learner may never get the entries that show this. So the standby must refuse to end, also with another fence.
    QUORATE_TRY(standby_.write_one({.action = Action::abandon, .learner = state_.learner}));
    return alarms_changed();
  }
  if (needs_stop() && !std::exchange(state_.has_lost_quorum, true)) {
    QUORATE_TRY(save_state(files_, state_));
  }
  has_removed_quorum_ = true;
  step_ = needs_stop() ? Step::await_stop : Step::end;
  return {};
}

Result<bool> TakeOver::is_etcd_stopped() {
  for (const std::string& url : state_.etcd_peer_urls) {
    const Etcd::Process process = etcd_.probe(url);
    if (process == Etcd::Process::running || process == Etcd::Process::silent) {
      return false;
    }
    if (process == Etcd::Process::unknown && !options_.assumes_stopped) {
      return fail(ErrorCode::busy, url + " does not respond; if its machine is off, add --assume-stopped");
    }
  }
  return true;
}

Status TakeOver::await_stop() {
  const Result<bool> is_stopped = is_etcd_stopped();
  if (!is_stopped.value_or(false)) {
    const bool was_stopped = std::exchange(stopped_at_, std::nullopt).has_value();
    QUORATE_TRY(is_stopped);
    if (was_stopped) {
      return fail(ErrorCode::busy, "etcd has started again. Disable its supervisor, and stop it once more");
    }
    if (has_removed_quorum_) {
      return {};
    }
    // The learner may be cut off. A failure is expected, because etcd loses its quorum while it is being stopped.
    const Result<std::vector<store::Alarm>> alarms = etcd_.alarms();
    return alarms && *alarms != std::vector{fence_of(state_.learner)} ? alarms_changed() : Status();
  }
  stopped_at_ = stopped_at_.value_or(now_());
  if (now_() >= *stopped_at_ + std::chrono::seconds(options_.restart_wait_seconds)) {
    step_ = Step::end;
  }
  return {};
}

Status TakeOver::await_addresses() {
  step_ = Step::await_stop;
  const Result<std::vector<StandbyCluster::Member>> members = standby_.members(/*probes_urls=*/false);
  QUORATE_TRY(members);
  for (const StandbyCluster::Member& member : *members) {
    if (!member.busy_urls.empty()) {
      return fail(ErrorCode::busy, "member " + member.name + " needs " + member.busy_urls.front(),
                  "stop the program that listens there");
    }
  }
  step_ = Step::end;
  return {};
}

Status TakeOver::end() {
  // While the standby was unavailable, etcd may have been started again, even with --force-new-cluster.
  if (needs_stop()) {
    step_ = Step::await_stop;
    if (const Status stopped = await_stop(); !stopped || step_ != Step::end) {
      return stopped;
    }
  } else if (etcd_.local_status().value_or(Etcd::LocalStatus()).leader != 0) {
    step_ = Step::remove_quorum;
    return {};
  }
  if (!std::exchange(state_.may_have_ended, true)) {
    QUORATE_TRY(save_state(files_, state_));
  }
  const LogStatus log = log_.status();
  if (log.has_unspooled_alarm && !has_removed_quorum_) {  // without a quorum, it is never committed
    return alarms_changed();
  }
  const Result<StandbyStatus> caught_up = wait_for_entry(standby_, log.last_index);
  QUORATE_TRY(caught_up);
  const Result<StandbyStatus> status =
      standby_.write_one({.action = Action::end,
                          .learner = state_.learner,
                          .index = caught_up->index,
                          .payload = quorate::join(state_.etcd_peer_urls, ","),
                          .term_offset = std::max(state_.etcd_term, log.term) + kUnseenTerms,
                          .index_offset = log.etcd_commit + kUnseenEntries});
  QUORATE_TRY(status);
  step_ = status->phase == Phase::ended ? Step::confirm : Step::end;
  return {};
}

Status TakeOver::confirm() {
  ended_at_ = ended_at_.value_or(now_());
  const Result<std::vector<StandbyCluster::Member>> members = standby_.members(/*probes_urls=*/false);
  QUORATE_TRY(members);
  std::string failures;
  for (const StandbyCluster::Member& member : *members) {
    failures += member.error.empty() ? "" : "\n- member " + member.name + ": " + member.error;
    for (const std::string& url : member.advertised_urls) {
      const Status written = url.starts_with("unix") ? Status() : standby_.write_through(url);
      failures += written ? "" : "\n- " + url + ": " + written.error().text;
    }
  }
  if (failures.empty()) {
    step_ = Step::done;
  } else if (now_() > *ended_at_ + kConfirmTimeout) {
    return fail(ErrorCode::invalid,
                "Quorate has taken over, but a client cannot write everywhere. Do not go back to etcd. Correct this, "
                "and repeat the command:" +
                    failures);
  }
  return {};
}

std::string TakeOver::describe() const {
  const std::string members = " (" + quorate::join(state_.etcd_peer_urls, ", ") + ")";
  switch (step_) {
    case Step::compare: return "Comparing and checking. This changes nothing.";
    case Step::fence: return "Raising etcd's alarm CORRUPT, which stops its writes. To cancel, use `abort`.";
    case Step::verify: return "Applying etcd's last writes.";
    case Step::remove_quorum: return "Removing etcd's quorum. From here on, `abort` needs a restart of etcd.";
    case Step::await_stop:
      return stopped_at_ ? "etcd has stopped. Watching for a restart for " +
                               std::to_string(options_.restart_wait_seconds) + " s."
                         : "Stop all etcd members now" + members + ".";
    case Step::end: return "Ending the standby. This cannot be undone.";
    case Step::confirm: return "Writing through each client URL.";
    case Step::done: break;
  }
  return "The switch is complete: Quorate serves at its client URLs." +
         (needs_stop() ? "" : " Now stop etcd, and disable its service" + members + ".");
}

}  // namespace quorate::etcd::follow
