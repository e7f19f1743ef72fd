#include "etcd/follow/quorum_fence.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "etcd/follow/membership.h"

namespace quorate::etcd::follow {
namespace {

constexpr int kMaxMembers = 16;

bool is_absent_voter(const Etcd::Member& member) {
  return !member.is_learner && std::ranges::count(member.peer_urls, kAbsentVoterUrl) != 0;
}

bool lacks_quorum(const Etcd::LocalStatus& status) {
  return std::ranges::any_of(status.members, is_absent_voter) &&
         std::ranges::all_of(status.members, [&](const Etcd::Member& member) {
           return member.id == status.id || member.is_learner || is_absent_voter(member);
         });
}

}  // namespace

Result<Etcd::LocalStatus> connect_to_leader(Etcd& etcd) {
  for (int tried = 0; tried < kMaxMembers; ++tried) {
    Result<Etcd::LocalStatus> status = etcd.local_status();
    if (!status || status->leader == status->id || lacks_quorum(*status)) {
      return status;
    }
    etcd.use_next_member();
  }
  return fail(ErrorCode::busy, "etcd has no leader, or the follower's --from does not list it");
}

Result<std::optional<Etcd::LocalStatus>> remove_quorum(Etcd& etcd, EtcdLog& log, env::FileSystem& files,
                                                       FollowerState& state) {
  const Result<Etcd::LocalStatus> status = connect_to_leader(etcd);
  QUORATE_TRY(status);
  const auto kept = std::ranges::find(status->members, status->id, &Etcd::Member::id);
  if (kept == status->members.end()) {
    return fail(ErrorCode::busy, "etcd's leader is being removed");
  }
  if (lacks_quorum(*status)) {
    if (status->leader != 0 && log.status().last_index < status->commit) {
      return std::nullopt;  // only a leader sends the last entries
    }
    // The leader would renew leases for up to two more election timeouts. A higher term ends that. It also makes the
    // member sync its commit index, without which it could forget the absent voter in a crash.
    QUORATE_TRY(etcd.send(*kept, {.type = RaftMessage::Type::heartbeat_response,
                                  .to = kept->id,
                                  .from = state.learner,
                                  .term = status->term + 1}));
    return status->leader == 0 ? std::optional(*status) : std::nullopt;
  }
  // This call goes through etcd's log. So the previous change is complete, and Raft does not drop the next.
  const Result<std::vector<store::Alarm>> alarms = etcd.alarms();
  QUORATE_TRY(alarms);
  if (*alarms != std::vector{fence_of(state.learner)}) {
    return alarms_changed();
  }
  if (std::exchange(state.last_member, kept->name) != kept->name) {
    QUORATE_TRY(save_state(files, state));
  }
  const auto other = std::ranges::find_if(status->members, [&](const Etcd::Member& member) {
    return member.id != kept->id && member.id != state.learner && !is_absent_voter(member);
  });
  if (other != status->members.end()) {
    QUORATE_TRY(etcd.remove_member(other->id));
  } else {
    QUORATE_TRY(etcd.add_member(std::string(kAbsentVoterUrl), /*is_learner=*/false));
  }
  return std::nullopt;
}

std::unexpected<Error> alarms_changed() {
  return fail(ErrorCode::invalid, "etcd's alarms have changed, so it may accept writes again",
              "see `etcdctl alarm list`");
}

std::string way_back(const FollowerState& state) {
  return "If etcd has no quorum, restart its member " + state.last_member +
         " once with --force-new-cluster, and then remove that flag";
}

}  // namespace quorate::etcd::follow
