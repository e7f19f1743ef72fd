#include "server/starter.h"

#include <algorithm>
#include <chrono>
#include <ranges>
#include <thread>
#include <utility>

#include "base/text.h"
#include "consensus/protocols/protocols.h"
#include "migration/old_directory.h"
#include "server/config/consensus_protocol.h"
#include "server/data/wal_directory.h"
#include "server/members/join_as_learner.h"
#include "server/members/local_facts.h"
#include "server/members/other_data.h"
#include "server/members/peer_queries.h"
#include "server/members/server_file_bootstrap.h"
#include "server/old_data.h"

namespace quorate::server {
namespace {

using cluster::StartStep;

constexpr auto kStartPause = std::chrono::milliseconds(250);
constexpr int kWaitsBetweenNotices = 40;
constexpr int kWaitsToJoin = 2;  // for --initial-cluster-state=existing

/// True until the products have dealt with what etcd's tools have done to the directory.
bool has_work_for_products(const MemberOptions& member) {
  return member.has_restored_data || posix::DataDirectory::has_lost_marker(member.data_dir);
}

struct LocalFacts {
  const consensus::Protocol* protocol = nullptr;
  cluster::StartFacts facts;
};

Result<LocalFacts> gather_with_products(const ServerOptions& options, std::span<Product* const> products,
                                        bool are_prepared) {
  const MemberOptions& member = options.member;
  LocalFacts local;
  if (!are_prepared && has_work_for_products(member)) {
    local.facts.settings.data_dir = member.data_dir;
    local.facts.disk = {.state = cluster::DiskState::original, .other_data = find_other_data(member)};
  } else {
    const Result<const consensus::Protocol*> protocol = choose_protocol(member);
    QUORATE_TRY(protocol);
    Result<cluster::StartFacts> facts = gather_local_facts(member, **protocol);
    QUORATE_TRY(facts);
    local = {*protocol, std::move(*facts)};
    if (migration::look(member.data_dir).value_or(std::nullopt)) {
      local.facts.disk.state = cluster::DiskState::old;
    }
  }
  for (const Product* product : products) {
    std::ranges::move(product->other_data(options), std::back_inserter(local.facts.disk.other_data));
  }
  return local;
}

/// The refusals with which the data directory and the log would be opened.
Status check_directories(const MemberOptions& member) {
  QUORATE_TRY(posix::DataDirectory::check_has_identity(member.data_dir, {.allows_foreign_files = true}));
  const Result<std::optional<posix::StoredIdentity>> stored = posix::DataDirectory::look(member.data_dir);
  QUORATE_TRY(stored);
  return check_wal_directory(member.data_dir, member.wal_dir, *stored ? (*stored)->data_dir_id : 0);
}

std::string describe_step(const cluster::StartPlan& plan, const cluster::StartSettings& settings) {
  const std::string member = "member " + hex(plan.opening.identity.self.value());
  const std::string directory = "'" + settings.data_dir + "'";
  switch (plan.step) {
    case StartStep::ask_peers:
    case StartStep::ask_to_join: return "ask the running cluster for this member's identity, and join it";
    case StartStep::search_peers: return "ask the listed servers, and join their cluster or found one with them";
    case StartStep::check_order:
      return "check the line force-new-cluster of the members file, and obey it if it is valid";
    case StartStep::wait: return "wait for other servers: " + plan.notices.front().fields.front().second;
    case StartStep::take_over:
      return "carry out the restore, import or reset that etcd or its tools left in " + directory;
    case StartStep::migrate: return "migrate " + directory + " from an earlier release, and resume";
    case StartStep::skip_entries: return "skip log entries";
    case StartStep::bootstrap:
      return "found a cluster of " + join(settings.listed, ", ", &cluster::ListedServer::name) + " in " + directory;
    case StartStep::join: return "join as " + member;
    case StartStep::move: return "resume as " + member + ", and give the members the peer URLs of --initial-cluster";
    case StartStep::recover: return "force a new cluster of this member alone, with the data in " + directory;
    case StartStep::read_log:
    case StartStep::repair:
    case StartStep::resume: break;
  }
  return "resume as " + member + " with the data in " + directory;
}

/// For `systemctl status`.
std::string activity_of(StartStep step) {
  switch (step) {
    case StartStep::ask_peers:
    case StartStep::ask_to_join:
    case StartStep::search_peers:
    case StartStep::check_order:
    case StartStep::wait: return "waiting for other members";
    case StartStep::take_over: return "preparing the data directory";
    case StartStep::migrate: return "migrating the data of an earlier release";
    case StartStep::read_log: return "reading the log and the store";
    case StartStep::repair: return "setting the damaged store aside";
    case StartStep::skip_entries: return "skipping log entries";
    default: return "starting the services";
  }
}

}  // namespace

Result<std::unique_ptr<Daemon>> Starter::start() {
  waits_ = 0;
  facts_ = {};
  QUORATE_TRY(gather());
  while (true) {
    facts_.may_ask_again = waits_ < kWaitsToJoin;
    const Result<cluster::StartPlan> plan = cluster::decide_start(facts_);
    QUORATE_TRY(plan);
    systemd_.set_activity("starting: " + activity_of(are_products_prepared_ ? plan->step : StartStep::take_over));
    if (!are_products_prepared_) {
      QUORATE_TRY(prepare_products());
    } else if (!cluster::is_final(plan->step)) {
      QUORATE_TRY(carry_out(*plan));
    } else {
      std::ranges::for_each(plan->notices, [this](const node::Notice& notice) { log_.log_notice(notice); });
      QUORATE_TRY(daemon_->start(/*has_data=*/facts_.disk.state == cluster::DiskState::used));
      return std::move(daemon_);
    }
  }
}

/// Closes the node, and forgets what it had found.
Status Starter::gather() {
  daemon_.reset();
  Result<LocalFacts> local = gather_with_products(options_, products_, are_products_prepared_);
  QUORATE_TRY(local);
  protocol_ = local->protocol;
  facts_.settings = std::move(local->facts.settings);
  facts_.disk = std::move(local->facts.disk);
  facts_.log.reset();
  facts_.peers.reset();
  return {};
}

/// This is the step `take_over`. It precedes any other step too, because it also cleans up after an interrupted one.
Status Starter::prepare_products() {
  // The first product may replace the data directory, so it runs last, after the others had a chance to fail.
  for (Product* product : std::views::reverse(products_)) {
    QUORATE_TRY(product->prepare(options_, products_, log_));
  }
  are_products_prepared_ = true;
  return gather();
}

Status Starter::carry_out(const cluster::StartPlan& plan) {
  switch (plan.step) {
    case StartStep::ask_peers:
      facts_.peers = read_reports(query_members(plan.addresses, options_.peers, plan.question), options_.member);
      return {};
    case StartStep::search_peers: return search_listed_servers(options_, *protocol_, facts_, log_);
    case StartStep::ask_to_join: return ask_to_join();
    case StartStep::check_order: return check_order();
    case StartStep::read_log: return read_log(plan.opening);
    case StartStep::wait: wait(plan); return {};
    case StartStep::migrate: QUORATE_TRY(migrate_old_data(options_, products_, log_)); return gather();
    case StartStep::repair:
      QUORATE_TRY(daemon_->set_records_aside(facts_.log->records.error()));
      facts_.has_repaired = true;
      return gather();
    case StartStep::skip_entries: QUORATE_TRY(daemon_->skip_entries()); return gather();
    default: QUORATE_UNREACHABLE("start() carries out the other steps");
  }
}

Status Starter::read_log(const cluster::Opening& opening) {
  Result<std::unique_ptr<Daemon>> opened =
      Daemon::open(options_, products_, *protocol_, facts_.settings, opening, log_, systemd_);
  QUORATE_TRY(opened);
  daemon_ = std::move(*opened);
  facts_.log = daemon_->log_facts();
  return {};
}

Status Starter::ask_to_join() {
  const cluster::DiskFacts& disk = facts_.disk;
  const bool has_joined = disk.state == cluster::DiskState::unused && !disk.identity.bootstrapped;
  Result<ClusterIdentity> identity = self_join(options_, has_joined ? disk.identity.self : NodeId(), log_);
  QUORATE_TRY(identity);
  facts_.peers = {{.address = options_.member.join.front(), .reply = {}, .identity = std::move(*identity)}};
  return {};
}

Status Starter::check_order() {
  const Result<bool> is_valid = is_forced_by_file(options_, daemon_->node(), log_);
  QUORATE_TRY(is_valid);
  facts_.is_order_valid = *is_valid;
  return *is_valid ? gather() : Status();
}

void Starter::wait(const cluster::StartPlan& plan) {
  if (waits_++ % kWaitsBetweenNotices == 0) {
    std::ranges::for_each(plan.notices, [this](const node::Notice& notice) { log_.log_notice(notice); });
  }
  std::this_thread::sleep_for(kStartPause);
  facts_.peers.reset();
  if (options_.member.server_file) {
    facts_.settings.listed = read_server_list(options_.member);
  }
}

Result<std::string> describe_start(const ServerOptions& options, std::span<Product* const> products) {
  Result<LocalFacts> local = gather_with_products(options, products, /*are_prepared=*/false);
  QUORATE_TRY(local);
  cluster::StartFacts& facts = local->facts;
  const bool has_data = facts.disk.state == cluster::DiskState::used;
  while (true) {
    const Result<cluster::StartPlan> plan = cluster::decide_start(facts);
    QUORATE_TRY(plan);
    if (plan->step != StartStep::take_over && plan->step != StartStep::migrate) {
      QUORATE_TRY(check_directories(options.member));
    }
    if (plan->step == StartStep::ask_peers && (has_data || !facts.settings.joins)) {
      facts.peers.emplace();
    } else if (plan->step == StartStep::read_log) {
      // A running member may delete a segment meanwhile. Without members, the decision compares no list.
      facts.log.emplace();
      const bool is_inside_member = options.source != nullptr;  // whose memory has no room for a second log
      if (has_data && !is_inside_member) {
        facts.log->current = read_logged_members(options.member, facts.disk.identity).value_or(facts.log->current);
      }
    } else {
      return "a start would " + describe_step(*plan, facts.settings);
    }
  }
}

}  // namespace quorate::server
