#include "etcd/follow/take_over.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/injected_bug.h"
#include "base/text.h"
#include "etcd/follow/comparison.h"
#include "etcd/follow/membership.h"

namespace quorate::etcd::follow {
namespace {

using Action = store::StandbyCommand::Action;
using Phase = store::StandbyState::Phase;

std::unexpected<Error> disarmed() {
  return fail(ErrorCode::invalid,
              "etcd's alarms have changed, so it may accept writes again; see `etcdctl alarm list`");
}

Status check_standby(const StandbyStatus& status, std::uint64_t learner) {
  if (status.learner != learner || status.phase == Phase::abandoned) {
    return fail(ErrorCode::invalid, "the standby was given up, or was not imported from this follower's seed");
  }
  return status.difference.empty() ? Status() : fail(ErrorCode::invalid, "the standby differs: " + status.difference);
}

}  // namespace

Status TakeOver::advance() {
  Result<FollowerState> state = load_state(files_);
  QUORATE_TRY(state);
  state_ = std::move(*state);
  // This also keeps the fence from being raised while the standby is down.
  const Result<StandbyStatus> status = standby_.status();
  QUORATE_TRY(status);
  if (status->phase == Phase::ended && status->learner == state_.learner) {
    step_ = Step::done;
    return {};
  }
  QUORATE_TRY(check_standby(*status, state_.learner));
  if (step_ >= Step::await_stop && !status->is_verified) {
    return disarmed();
  }
  switch (step_) {
    case Step::compare: return compare_first(*status);
    case Step::fence:
      QUORATE_TRY(etcd_.set_alarm(fence_of(state_.learner), true));
      step_ = Step::verify;
      return {};
    case Step::verify: return verify();
    case Step::await_stop: return await_stop();
    case Step::end: return end();
    case Step::done: break;
  }
  return {};
}

Status TakeOver::compare_first(const StandbyStatus& status) {
  if (status.fence_index != 0) {
    // A switch was interrupted. If etcd is still running, the fence may have been disarmed without the follower.
    if (!status.is_verified || !is_etcd_stopped().value_or(false)) {
      return verify();
    }
    step_ = Step::end;
    return {};
  }
  const Result<StandbyStatus> compared = compare(etcd_, standby_);
  QUORATE_TRY(compared);
  QUORATE_TRY(check_standby(*compared, state_.learner));
  if (compared->is_over_quota) {
    return fail(ErrorCode::invalid, "the data exceeds the standby's --quota-backend-bytes");
  }
  if (!compared->alarms.empty() && compared->fence_index == 0) {
    return fail(ErrorCode::invalid, "etcd has an active alarm; see `etcdctl alarm list`");
  }
  QUORATE_TRY(save_members());
  step_ = Step::fence;
  return {};
}

Status TakeOver::save_members() {
  const Result<std::vector<Etcd::Member>> members = etcd_.members();
  QUORATE_TRY(members);
  std::vector<std::string> urls;
  for (const Etcd::Member& member : *members) {
    if (member.id != state_.learner) {
      urls.insert(urls.end(), member.peer_urls.begin(), member.peer_urls.end());
    }
  }
  return std::exchange(state_.etcd_peer_urls, urls) == urls ? Status() : save_state(files_, state_);
}

Status TakeOver::verify() {
  const Result<EtcdStatus> etcd_status = etcd_.status();
  QUORATE_TRY(etcd_status);
  QUORATE_TRY(save_members());
  Result<StandbyStatus> status = wait_for_entry(standby_, etcd_status->commit);
  QUORATE_TRY(status);
  if (status->fence_index == 0 || status->fence_index > etcd_status->commit) {
    return disarmed();
  }
  status = standby_.write_one({.action = Action::verify,
                               .learner = state_.learner,
                               .index = status->fence_index,
                               .revision = etcd_status->revision});
  QUORATE_TRY(status);
  if (!status->is_verified) {
    return status->fence_index == 0
               ? disarmed()
               : fail(ErrorCode::invalid, "etcd is at revision " + std::to_string(etcd_status->revision) +
                                              ", but the standby at " + std::to_string(status->revision));
  }
  step_ = Step::await_stop;
  return {};
}

Result<bool> TakeOver::is_etcd_stopped() {
  for (const std::string& url : state_.etcd_peer_urls) {
    const Etcd::Process process = etcd_.probe(url);
    if (process == Etcd::Process::running || process == Etcd::Process::silent) {
      return false;
    }
    if (process == Etcd::Process::unknown && !assumes_stopped_) {
      return fail(ErrorCode::busy, url + " does not respond; if its machine is off, add --assume-stopped");
    }
  }
  return true;
}

Status TakeOver::await_stop() {
  const Result<bool> is_stopped = is_etcd_stopped();
  QUORATE_TRY(is_stopped);
  if (*is_stopped) {
    step_ = Step::end;
    return {};
  }
  // The learner may be cut off. A failure is expected, because etcd loses its quorum while it is being stopped.
  const Result<std::vector<store::Alarm>> alarms = etcd_.alarms();
  return alarms && *alarms != std::vector{fence_of(state_.learner)} ? disarmed() : Status();
}

Status TakeOver::end() {
  // etcd may have been started again while the standby was unavailable.
  step_ = Step::await_stop;
  if (const Status stopped = await_stop(); !stopped || step_ != Step::end) {
    return stopped;
  }
  if (!std::exchange(state_.may_have_ended, true)) {
    QUORATE_TRY(save_state(files_, state_));
  }
  const LogStatus log = log_.status();
  if (log.has_unspooled_alarm) {
    return disarmed();
  }
  const Result<StandbyStatus> caught_up =
      wait_for_entry(standby_, QUORATE_INJECTED_BUG(switch_ignores_spool) ? 0 : log.last_index);
  QUORATE_TRY(caught_up);
  const Result<StandbyStatus> status =
      standby_.write_one({.action = Action::end, .learner = state_.learner, .index = caught_up->index});
  QUORATE_TRY(status);
  step_ = status->phase == Phase::ended ? Step::done : Step::end;
  return {};
}

std::string TakeOver::describe() const {
  const std::string undo = " To cancel the switch, run `etcdctl alarm disarm`.";
  switch (step_) {
    case Step::compare: return "Comparing the standby with etcd. This changes nothing.";
    case Step::fence: return "Step 1 of 4: raising etcd's alarm CORRUPT, which stops its writes." + undo;
    case Step::verify: return "Step 2 of 4: applying etcd's last writes." + undo;
    case Step::await_stop:
      return "Step 3 of 4: stop all etcd members now (" + quorate::join(state_.etcd_peer_urls, ", ") +
             "). Until the last one has stopped, `etcdctl alarm disarm` cancels the switch.";
    case Step::end: return "Step 4 of 4: ending the standby. Do not disarm the alarm any more; only --give-up is safe.";
    case Step::done: break;
  }
  return "The switch is complete: Quorate serves at its client URLs. Never disarm the alarm of the old etcd.";
}

}  // namespace quorate::etcd::follow
