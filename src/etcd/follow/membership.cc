#include "etcd/follow/membership.h"

#include <algorithm>
#include <optional>

#include "base/size_text.h"
#include "base/text.h"
#include "etcd/follow/etcd_version.h"
#include "etcd/follow/quorum_fence.h"

namespace quorate::etcd::follow {
namespace {

bool has_url(const Etcd::Member& member, const std::string& url) {
  return std::ranges::count(member.peer_urls, url) != 0;
}

Result<std::optional<Etcd::Member>> find_learner(Etcd& etcd, const FollowerState& state) {
  const Result<std::vector<Etcd::Member>> members = etcd.members();
  QUORATE_TRY(members);
  const auto found = std::ranges::find_if(*members, [&](const Etcd::Member& member) {
    return state.learner != 0 ? member.id == state.learner : member.name.empty() && has_url(member, state.peer_url);
  });
  return found == members->end() ? std::nullopt : std::optional(*found);
}

/// Afterwards, Etcd::members() is up to date.
Status check_cluster(Etcd& etcd, const FollowerState& state) {
  const Result<EtcdStatus> etcd_status = etcd.status();
  QUORATE_TRY(etcd_status);
  if (etcd_status->cluster != state.cluster) {
    return fail(ErrorCode::invalid, "--from is the etcd cluster " + hex(etcd_status->cluster) +
                                        ", but the directory belongs to the cluster " + hex(state.cluster));
  }
  return {};
}

}  // namespace

Result<std::vector<std::string>> check_join(Etcd& etcd, const std::string& peer_url, env::DiskSpace disk,
                                            const SpoolOptions& spool) {
  QUORATE_TRY(etcd.list_leases_and_users());  // needs the root role, like most of what the follower does
  const Result<EtcdStatus> etcd_status = etcd.status();
  QUORATE_TRY(etcd_status);
  const EtcdVersion version(etcd_status->version);
  if (!version.can_be_followed()) {
    return fail(ErrorCode::invalid, "etcd has version " + etcd_status->version + "; only 3.4 to 3.7 can be followed");
  }
  const Result<std::vector<store::Alarm>> alarms = etcd.alarms();
  QUORATE_TRY(alarms);
  if (!alarms->empty()) {
    return fail(ErrorCode::invalid, "etcd has an active alarm", "see `etcdctl alarm list`");
  }
  if (const std::uint64_t needed = etcd_status->database_bytes + spool.reserve_bytes;
      disk.total_bytes != 0 && disk.free_bytes <= needed) {
    return fail(ErrorCode::no_space, "the follower's disk has " + size_text(disk.free_bytes) + " free, but needs " +
                                         size_text(needed) + " for the seed and the reserve");
  }
  const Result<std::vector<Etcd::Member>> members = etcd.members();
  QUORATE_TRY(members);
  std::vector<std::string> changes = {
      "etcd " + etcd_status->version + " (cluster " + hex(etcd_status->cluster) + ") gets a learner at " + peer_url +
          ", which `etcdctl member list` shows as unstarted",
      "unless etcd has a raised --max-learners, no other learner can be added meanwhile; `kubeadm join` needs one",
      "one member sends a snapshot of " + size_text(etcd_status->database_bytes) +
          ", and then reads its whole database for each comparison"};
  for (const Etcd::Member& member : *members) {
    if (has_url(member, peer_url)) {
      return fail(ErrorCode::invalid, "etcd's member " + hex(member.id) + " already has the peer URL " + peer_url);
    }
    if (!peer_url.starts_with("https:") && std::ranges::all_of(member.peer_urls, is_https)) {
      return fail(ErrorCode::invalid, "etcd's members use TLS, so --peer-url must begin with https://");
    }
    if (member.is_learner && !version.has_max_learners()) {
      return fail(ErrorCode::invalid, "etcd has no place for another learner: it has the learner " + hex(member.id));
    }
    if (member.is_learner) {
      changes.push_back("etcd already has the learner " + hex(member.id) + ", so joining needs --max-learners");
    } else if (std::ranges::none_of(member.peer_urls, [&](const std::string& url) {
                 return etcd.probe(url) == Etcd::Process::running;
               })) {
      return fail(ErrorCode::busy,
                  "etcd's member " + member.name + " does not respond at " + quorate::join(member.peer_urls, ","),
                  "start it, or check --peer-cert-file and --peer-trusted-ca-file");
    }
  }
  if (members->size() == 1) {
    changes.emplace_back(
        "etcd has one voter: it loses its quorum if somebody promotes the learner while the follower is down");
  }
  return changes;
}

Result<FollowerState> join(Etcd& etcd, env::FileSystem& files, const std::string& peer_url) {
  Result<FollowerState> state = load_state(files);
  QUORATE_TRY(state);
  if (state->is_given_up) {
    return fail(ErrorCode::invalid, "this migration was aborted; begin again with a new directory and a new standby");
  }
  if (state->cluster == 0) {
    const Result<EtcdStatus> etcd_status = etcd.status();
    QUORATE_TRY(etcd_status);
    *state = {.cluster = etcd_status->cluster, .peer_url = peer_url, .etcd_version = etcd_status->version};
    QUORATE_TRY(save_state(files, *state));
  }
  if (state->peer_url != peer_url) {
    return fail(ErrorCode::invalid, "the directory belongs to a follower with --peer-url " + state->peer_url);
  }
  if (state->learner != 0) {
    return state;
  }
  QUORATE_TRY(check_cluster(etcd, *state));
  Result<std::optional<Etcd::Member>> learner = find_learner(etcd, *state);
  if (learner && !*learner) {
    const Status added = etcd.add_member(peer_url, /*is_learner=*/true);
    if (!added && !is_temporary(added.error())) {
      QUORATE_TRY(save_state(files, {}));  // etcd has refused, so the directory is new again
    }
    QUORATE_TRY(added);
    learner = find_learner(etcd, *state);
  }
  QUORATE_TRY(learner);
  if (!*learner) {
    return fail(ErrorCode::busy, "etcd does not list the new learner yet");
  }
  state->learner = (*learner)->id;
  QUORATE_TRY(save_state(files, *state));
  return state;
}

Status check_learner(Etcd& etcd, const FollowerState& state) {
  Result<std::optional<Etcd::Member>> learner = find_learner(etcd, state);
  if (learner && !*learner) {  // the member that has responded may not have applied the addition yet
    QUORATE_TRY(check_cluster(etcd, state));
    learner = find_learner(etcd, state);
  }
  QUORATE_TRY(learner);
  if (!*learner || !(*learner)->is_learner) {
    return fail(ErrorCode::foreign, *learner ? std::string(kPromoted) : "the learner was removed from etcd");
  }
  return {};
}

Status remove_learner(Etcd& etcd, const FollowerState& state) {
  const Result<std::optional<Etcd::Member>> learner = find_learner(etcd, state);
  QUORATE_TRY(learner);
  return *learner ? etcd.remove_member((*learner)->id) : Status();
}

Status give_up(Etcd& etcd, StandbyCluster& standby, env::FileSystem& files) {
  const Result<FollowerState> loaded = load_state(files);
  QUORATE_TRY(loaded);
  const FollowerState& state = *loaded;
  const auto too_late = [] {
    return fail(ErrorCode::invalid, "the switch is complete, and cannot be undone", "see \"Migrating back to etcd\"");
  };
  if (state.has_ended) {
    return too_late();
  }
  if (state.seed_index != 0) {
    const Result<StandbyStatus> status =
        standby.write_one({.action = store::StandbyCommand::Action::abandon, .learner = state.learner});
    if (status && status->phase == store::StandbyState::Phase::ended) {
      return too_late();
    }
    if (state.may_have_ended && !state.is_given_up && !status) {
      return fail(ErrorCode::busy, "the switch may be complete, and only the standby knows: " + status.error().text);
    }
  }
  // The standby may not know that it is abandoned, so no follower must continue the switch.
  QUORATE_TRY(mark_given_up(files));
  if (const Status serves = check_cluster(etcd, state); !serves) {
    return state.last_member.empty() ? serves : fail(serves.error().code, serves.error().text + ". " + way_back(state));
  }
  if (state.learner != 0) {
    QUORATE_TRY(etcd.set_alarm(fence_of(state.learner), false));
  }
  return remove_learner(etcd, state);
}

}  // namespace quorate::etcd::follow
