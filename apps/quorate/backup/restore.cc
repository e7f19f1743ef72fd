// `quorate restore`.
//
// It builds the records of all services in a scratch engine, which then becomes that of the new data directory. The
// cluster's id depends on what was restored, so members that reached different points refuse each other.

#include "etcd/files/restore.h"

#include <algorithm>
#include <filesystem>

#include "backup/restore/past_state.h"
#include "backup/services.h"
#include "backup/storage/scratch_engine.h"
#include "backup/subcommands.h"
#include "base/quoting.h"
#include "base/text.h"
#include "base/utc_text.h"
#include "data/member_flags.h"
#include "group/restored_log.h"
#include "node/context/service.h"
#include "server/command_line/output.h"
#include "zookeeper/config/config.h"

namespace quorate::backup_cli {
namespace {

class MemberRestore {
 public:
  MemberRestore(backup::ObjectStore& store, const Options& options, backup::Catalog catalog, server::MemberPlan plan,
                int bumps)
      : store_(store), options_(options), catalog_(std::move(catalog)), plan_(std::move(plan)), bumps_(bumps) {}

  Status run() {
    const server::MemberOptions& member = options_.server.member;
    plan_.engine = (std::filesystem::path(member.data_dir) / "").parent_path().string() + ".restoring-engine";
    QUORATE_TRY(engine_.open(plan_.engine));
    for (const std::string& name : services()) {
      QUORATE_TRY(restore_service(name));
    }
    if (std::ranges::count(groups_, node::kFirstGroup, &server::NewGroup::group) == 0) {
      groups_.push_back({node::kFirstGroup, plan_.protocol, etcd::write_empty_store});
      summary_ += "etcd: empty, so authentication on the client port is disabled\n";
    }
    QUORATE_TRY(engine_.close());
    content_.add(options_.prefix);
    content_.add(static_cast<std::uint64_t>(bumps_));
    plan_.restored = content_.value();
    const Result<ClusterId> cluster = server::create_member(plan_, groups_);
    QUORATE_TRY(cluster);
    print_line(summary_ + "restored member " + member.name + " of cluster " + hex(cluster->value()) + " into '" +
               member.data_dir + "'");
    fence_zookeeper_and_report(options_.zookeeper, member);
    if (member.initial_cluster.size() > 1) {
      print_line("Restore the same point on each member. All must print this cluster ID.");
    }
    return {};
  }

 private:
  /// The service whose revision or zxid is the target comes first, because it gives the time for the others.
  [[nodiscard]] std::vector<std::string> services() const {
    const Target& target = options_.target;
    std::set<std::string> others(options_.services.begin(), options_.services.end());
    for (const backup::Window& window : catalog_.windows) {
      if (target.backup.empty() || window.part.backup == target.backup) {
        others.insert(window.part.service);
      }
    }
    std::vector<std::string> names;
    if (target.revision || target.zxid || others.empty()) {
      others.erase(names.emplace_back(target.zxid ? kTree : kEtcd));
    }
    names.insert(names.end(), others.begin(), others.end());
    return names;
  }

  Result<backup::RestorePoint> point_of(const std::string& service) const {
    if (!reached_) {
      return find_point(store_, catalog_, service, options_.target);
    }
    return backup::find_point_beside(store_, catalog_, service, options_.target, *reached_);
  }

  Status restore_service(const std::string& name) {
    const Result<Service> service = find_service(name);
    QUORATE_TRY(service);
    const Result<backup::RestorePoint> point = point_of(name);
    QUORATE_TRY(point);
    const Result<std::string> state = service->has_log() ? restore_group(*service, *point) : restore_ranges(*point);
    QUORATE_TRY(state);
    const std::string line = name + ": " + *state + ", from backup " + point->window->part.backup;
    content_.add(line);
    summary_ += line + ", as of " + precise_utc_text(point->version ? *reached_->time_ms : point->time_ms) + "\n";
    return {};
  }

  Result<std::string> restore_group(const Service& service, const backup::RestorePoint& point) {
    server::NewGroup group{node::kFirstGroup, plan_.protocol};
    if (service.name == kTree) {
      Result<server::NewGroup> tree = zookeeper::restored_group(options_.zookeeper.consensus, plan_.identity);
      QUORATE_TRY(tree);
      group = std::move(*tree);
    }
    groups_.push_back(group);
    backup::PastState past(store_, service, group.group, engine_);
    QUORATE_TRY(past.go_to(catalog_, point));
    if (point.version) {
      reached_ = {.backup = point.window->part.backup, .time_ms = past.replay.time_ms()};
    }
    const std::string state = version_text(point.window->part.service, past.state->version()) + ", log index " +
                              std::to_string(past.replay.position().index.value());
    QUORATE_TRY(past.state->begin_timeline(group::kRestoredEntry.index, bumps_));
    return state;
  }

  Result<std::string> restore_ranges(const backup::RestorePoint& point) {
    const backup::Part& part = point.window->part;
    auto groups = ranges::restore_key_space(store_, part, options_.prefix, plan_.identity.first_membership().voters,
                                            plan_.identity.self, engine_);
    if (!groups) {
      return backup::with_advice(
          groups.error().with_context("cannot restore " + part.service + " (--services can leave it out)"), catalog_,
          point);
    }
    groups->front().protocol = plan_.protocol;
    groups_.insert(groups_.end(), groups->begin(), groups->end());
    return version_text(part.service, part.version);
  }

  backup::ObjectStore& store_;
  const Options& options_;
  const backup::Catalog catalog_;
  server::MemberPlan plan_;
  const int bumps_;
  backup::ScratchEngine engine_;
  std::vector<server::NewGroup> groups_;
  std::optional<Target> reached_;  ///< where the target's revision or zxid was found
  Hasher content_;
  std::string summary_;
};

/// The finished directory is renamed to `data_dir`. If that cannot work, say so before the download.
Status check_replaceable(const std::string& data_dir) {
  namespace fs = std::filesystem;
  const std::string path = (fs::path(data_dir) / "").parent_path().string();
  std::error_code error;
  if (!fs::exists(path, error)) {
    return {};
  }
  if (!fs::is_symlink(path, error)) {
    fs::rename(path, path + ".moved", error);
    if (!error) {
      fs::rename(path + ".moved", path, error);
      return {};
    }
  }
  return fail(ErrorCode::invalid,
              "cannot replace '" + path + "', which may be a mount point, a link or in a read-only directory",
              "restore and serve with --data-dir " + shell_word(path + "/member"));
}

/// Tells the operator if the usual single bump is not enough.
int choose_bumps(const backup::Catalog& all, const std::string& timeline, std::optional<int> given) {
  int needed = 0;
  for (const Service& service : kServices) {
    if (service.has_log()) {
      needed = std::max(needed, backup::bumps_needed(all, timeline, std::string(service.name), service.version_bump));
    }
  }
  const int bumps = given.value_or(std::min(needed, backup::kMaxBumps));
  if (needed > 1 && bumps < needed) {
    print_format(stderr, "warning: revisions or zxids go back: the repository has higher ones, which need --bump %d\n",
                 needed);
  } else if (needed > 1 && !given) {
    print_format(
        stderr,
        "using --bump %d, because the repository has higher revisions or zxids. All members need the same value\n",
        bumps);
  }
  return bumps;
}

}  // namespace

Status restore_member(backup::ObjectStore& store, const Options& options) {
  const server::MemberOptions& member = options.server.member;
  if (member.initial_cluster.size() > 1 && std::ranges::any_of(member.advertise_peer_urls, &server::Url::is_wildcard)) {
    return fail(ErrorCode::invalid, "the address of " + member.name + " is a wildcard",
                "restore with the address that the other members use");
  }
  const Result<server::MemberPlan> plan = server::plan_member(member);
  QUORATE_TRY(plan);
  QUORATE_TRY(check_replaceable(member.data_dir));
  if (!plan->protocol->keeps_log()) {
    return fail(ErrorCode::invalid,
                "--consensus=" + std::string(plan->protocol->name()) + " runs none of the services in a backup");
  }
  const Result<backup::Catalog> all = backup::Catalog::read(store);
  QUORATE_TRY(all);
  Result<backup::Catalog> catalog = backup::select_timeline(store, *all, options.selection());
  QUORATE_TRY(catalog);
  const int bumps = choose_bumps(*all, catalog->windows.front().part.timeline, options.bumps);

  QUORATE_TRY(zookeeper::make_zookeeper_directories(options.zookeeper));
  return MemberRestore(store, options, std::move(*catalog), *plan, bumps).run();
}

}  // namespace quorate::backup_cli
