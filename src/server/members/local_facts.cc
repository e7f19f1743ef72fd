#include "server/members/local_facts.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "cluster/start/member_list_check.h"
#include "consensus/contract/membership_codec.h"
#include "consensus/protocols/protocols.h"
#include "group/host/force_new_cluster.h"
#include "group/restored_log.h"
#include "server/config/quorum_sizes.h"
#include "server/data/stopped_directory.h"
#include "server/data/unused_directory.h"
#include "server/members/identity.h"
#include "server/members/last_members.h"
#include "server/members/one_time_flag.h"
#include "server/members/other_data.h"
#include "server/members/server_file_bootstrap.h"

namespace quorate::server {
namespace {

cluster::MemberSource member_source_of(const MemberOptions& options) {
  if (options.server_file) {
    return options.server_file->is_authoritative ? cluster::MemberSource::members_file
                                                 : cluster::MemberSource::server_list;
  }
  return options.join.empty() ? cluster::MemberSource::flags : cluster::MemberSource::join;
}

}  // namespace

cluster::StartSettings start_settings_of(const MemberOptions& options, const consensus::Protocol& protocol) {
  const std::string own_urls = urls_text(options.advertise_peer_urls);
  return {.source = member_source_of(options),
          .name = options.name,
          .data_dir = options.data_dir,
          .own_urls = own_urls == kDefaultPeerUrl ? "" : own_urls,
          .listed = server_list_of(options.initial_cluster),
          .founder = bootstrap_cluster(options, protocol),
          .joins = options.initial_cluster_state != "new",
          .has_fixed_members = !protocol.keeps_log(),
          .check_sizes = [options, &protocol](
                             quorum::PhaseSizes sizes,
                             const std::string& whose) { return check_stored_sizes(options, protocol, sizes, whose); },
          .forces_new_cluster = options.force_new_cluster,
          .forces_peer_urls = options.force_new_peer_urls,
          .has_forcing_order = options.server_file && options.server_file->recovery_id != 0,
          .skips_entries = options.skip_entry.has_value()};
}

Result<cluster::StartFacts> gather_local_facts(const MemberOptions& options, const consensus::Protocol& protocol) {
  cluster::StartFacts facts{.settings = start_settings_of(options, protocol),
                            .disk = {.other_data = find_other_data(options)}};
  const Result<std::optional<posix::StoredIdentity>> stored = posix::DataDirectory::look(options.data_dir);
  QUORATE_TRY(stored);
  if (!*stored) {
    return facts;
  }
  const posix::DataIdentity& who = (*stored)->who;
  facts.disk.state = is_unused(options.data_dir) ? cluster::DiskState::unused : cluster::DiskState::used;
  facts.disk.identity = identity_of(**stored, options);
  facts.disk.is_imported = who.restored != 0;

  cluster::StartSettings& settings = facts.settings;
  const bool omits_sizes = !options.phase_1_quorum && !options.phase_2_quorum;
  if (settings.founder && omits_sizes && who.protocol == protocol.name()) {
    settings.founder->quorum_sizes = who.quorum_sizes;
  }
  settings.forces_new_cluster = OneTimeFlag::force_new_cluster(options, who.effective_cluster()).is_due();
  settings.forces_peer_urls = OneTimeFlag::force_new_peer_urls(options).is_due();
  return facts;
}

void add_listed_names(cluster::CurrentMembers& current, const MemberOptions& options) {
  // A lookup can take seconds, and a stale list may have names that are gone. So it is the last resort.
  for (const auto find_name : {name_of, resolve_name}) {
    for (cluster::CurrentMembers::Member& member : current.members) {
      member.listed_name = find_name(copies_of(split_items(member.urls)), options);
    }
    const auto is_listed = [](const cluster::CurrentMembers::Member& member) { return !member.listed_name.empty(); };
    if (options.server_file || options.initial_cluster.size() == 1 || std::ranges::any_of(current.members, is_listed)) {
      return;
    }
  }
}

Result<cluster::CurrentMembers> read_logged_members(const MemberOptions& options,
                                                    const cluster::ClusterIdentity& first) {
  const Result<wal::Recovery> recovery = recover_dry_run(options.data_dir);
  QUORATE_TRY(recovery);
  const wal::RecoveredGroup empty;
  const wal::RecoveredGroup& log = recovery->groups.empty() ? empty : recovery->groups.front();
  const Result<std::optional<posix::StoredIdentity>> stored = posix::DataDirectory::look(options.data_dir);
  QUORATE_TRY(stored);
  const LastMembers file(options.data_dir, stored->value_or(posix::StoredIdentity()).data_dir_id);
  const cluster::CurrentMembers last = file.found().value_or(cluster::CurrentMembers());
  std::vector<consensus::MemberUrls> urls = last.urls();
  if (urls.empty() && log.discarded.index <= group::kRestoredEntry.index) {
    urls = first.member_urls();
  }
  for (const wal::LogEntry& entry : log.entries) {
    if (entry.kind == std::to_underlying(consensus::EntryKind::configuration)) {
      const auto change = consensus::decode_configuration(entry.payload.view()).value_or(consensus::Configuration());
      urls.insert(urls.end(), change.member_urls.begin(), change.member_urls.end());
    }
  }
  cluster::CurrentMembers current =
      cluster::current_members(first, group::latest_membership(first.first_membership(), log), urls);
  for (cluster::CurrentMembers::Member& member : current.members) {
    const cluster::CurrentMembers::Member* const known = last.find(member.id);
    member.name = known == nullptr ? "" : known->name;
  }
  current.has_lost_members = current.has_lost_members || last.has_lost_members;
  add_listed_names(current, options);
  return current;
}

Status check_new_identity(const MemberOptions& options, cluster::ClusterIdentity identity) {
  for (cluster::MemberIdentity& member : identity.members) {
    member.name = name_of(member.peer_urls, options);
  }
  cluster::LogFacts log{.current = cluster::current_members(identity, {}, identity.member_urls())};
  add_listed_names(log.current, options);
  const cluster::StartFacts facts{.settings = start_settings_of(options, protocols::default_protocol()),
                                  .disk = {.state = cluster::DiskState::used, .identity = std::move(identity)},
                                  .log = std::move(log)};
  const cluster::StartStep step = options.force_new_peer_urls ? cluster::StartStep::move : cluster::StartStep::resume;
  QUORATE_TRY(cluster::check_member_list(facts, step));
  return {};
}

}  // namespace quorate::server
