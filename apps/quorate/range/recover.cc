// `quorate range recover`: continues with all survivors after a permanent loss of nodes. It recovers the groups that
// span all members (survivors.h), replaces the ranges that cannot serve any more, and removes the lost nodes.

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <future>
#include <iterator>
#include <utility>

#include "base/text.h"
#include "cluster/status.h"
#include "codec/json.h"
#include "etcd/rpc.pb.h"
#include "range/subcommands.h"
#include "range/survivors.h"
#include "ranges/admin/recovery_preview.h"
#include "ranges/admin/recovery_selection.h"
#include "server/command_line/output.h"

namespace quorate::range_cli {
namespace {

constexpr std::size_t kRangesAtOnce = 32;

using Recovery = ranges::RangeRecovery;

std::string copy_text(const ranges::Copy& copy) {
  return copy.range.is_none() ? "none"
                              : "range " + std::to_string(copy.range.value()) + ", version " +
                                    std::to_string(copy.version) + ", index " + std::to_string(copy.until.value());
}

/// Calls `work` for many recoveries at once, until one fails. They begin in key order, because a range may wait for its
/// left neighbour.
Status for_all_together(const RangeClient& client, std::vector<Recovery>& recoveries, const std::string& verb,
                        const std::function<Status(RangeClient&, Recovery&)>& work) {
  std::atomic<std::size_t> next = 0;
  std::atomic<std::size_t> done = 0;
  const auto run_worker = [&]() -> Status {
    RangeClient own = client.quiet_copy();
    for (std::size_t i = next++; i < recoveries.size(); i = next++, ++done) {
      own.use(ranges::kind_of(recoveries[i].named.id));
      if (Status status = work(own, recoveries[i]); !status) {
        next = recoveries.size();
        return status;
      }
    }
    return {};
  };
  std::vector<std::future<Status>> workers;
  while (workers.size() < std::min(kRangesAtOnce, recoveries.size())) {
    workers.push_back(std::async(std::launch::async, run_worker));
  }
  Progress progress(Progress::Style::one_line);
  Status result;
  for (std::future<Status>& worker : workers) {
    while (worker.wait_for(std::chrono::milliseconds(100)) != std::future_status::ready) {
      progress.report(verb + " " + std::to_string(done) + " of " + std::to_string(recoveries.size()) + " ranges");
    }
    const Status status = worker.get();
    result = result ? status : result;
  }
  return result;
}

Result<std::vector<Recovery>> plan_recoveries(RangeClient& client, const Options& options,
                                              const std::vector<NodeId>& lost) {
  std::vector<Recovery> suspects;
  for (const ranges::KeySpaceKind kind : client.key_spaces()) {
    client.use(kind);
    ranges::SuspectRanges found(options.ranges);
    const auto visit = [&found](const ranges::RangeReport& range) { found.visit(range); };
    QUORATE_TRY(client.for_each_range({.limit = options.limit}, visit));
    for (const ranges::Descriptor& range : found.finish()) {
      suspects.push_back({range, {}});
    }
  }
  const auto fetch_plan = [&lost](RangeClient& own, Recovery& one) {
    return own.repeat([&]() -> Status {
      const ranges::AdminCommand command = ranges::RecoverCommand{one.named.id, lost};
      const Result<std::string> response = own.call(Access::root, ranges::kPlanCall, ranges::encode_call(command));
      QUORATE_TRY(response);
      const std::optional<ranges::RecoveryPlan> plan = ranges::decode_recovery_plan(*response);
      one.plan = plan.value_or(ranges::RecoveryPlan());
      return plan ? Status() : fail(ErrorCode::invalid, "the member's response is malformed");
    });
  };
  QUORATE_TRY(for_all_together(client, suspects, "planned", fetch_plan));
  return ranges::needed_recoveries(std::move(suspects));
}

std::vector<NodeId> survivors_of(const cluster::RecoveryStep& step) {
  std::vector<NodeId> nodes;
  for (const consensus::MemberUrls& survivor : step.recovery.survivors) {
    nodes.push_back(survivor.node);
  }
  return nodes;
}

/// The plan for the ranges, as far as it can be known before the range tables have a leader.
struct Preview {
  std::vector<Recovery> recoveries;
  std::size_t intact = 0;   ///< the number of ranges that have kept their majority
  bool is_complete = true;  ///< false if a range table has entries that are not applied
};

/// Adds the client's current key space to `preview`.
Status preview_recoveries(const RangeClient& client, const Survivors& survivors, const cluster::RecoveryStep& step,
                          Preview& preview) {
  const std::vector<NodeId> nodes = survivors_of(step);
  std::vector<ranges::Copy> copies;
  for (const NodeId survivor : nodes) {
    const Result<std::string> response =
        survivors.call(survivor, ranges::call_name(client.kind(), ranges::kCopiesCall), "");
    if (!response && response.error().code == ErrorCode::foreign) {
      continue;  // it does not serve this key space
    }
    QUORATE_TRY(response);
    std::optional<ranges::RecoveryPlan> own = ranges::decode_recovery_plan(*response);
    if (!own) {
      return fail(ErrorCode::invalid, "the member's response is malformed");
    }
    std::ranges::move(own->copies, std::back_inserter(copies));
  }
  for (const cluster::RecoveryStep::Group& group : step.groups) {
    if (group.source.group != ranges::range_table_group(client.kind())) {
      continue;
    }
    preview.is_complete = preview.is_complete && group.is_applied;
    RangeClient source = survivors.client_of(group.source.node);
    source.use(client.kind());
    QUORATE_TRY(source.for_each_range({.limit = UINT64_MAX}, [&](const ranges::RangeReport& range) {
      if (std::optional<ranges::RecoveryPlan> plan = ranges::preview_recovery(range.descriptor, nodes, copies)) {
        preview.recoveries.push_back({range.descriptor, std::move(*plan)});
      } else {
        ++preview.intact;
      }
    }));
  }
  return {};
}

/// Confirms that an empty recovery plan is right. Fails if a named range does not exist, or any range is unavailable.
Status check_nothing_to_do(RangeClient& client, const Options& options) {
  std::vector<std::uint64_t> unknown = options.ranges;
  std::string stalled;
  for (const ranges::KeySpaceKind kind : client.key_spaces()) {
    client.use(kind);
    const auto check_range = [&](const ranges::RangeReport& range) {
      std::erase(unknown, range.descriptor.id.value());
      if (stalled.empty() && ranges::cannot_serve(range)) {
        stalled = "range " + std::to_string(range.descriptor.id.value()) + " cannot serve. " +
                  (range.pending.empty() || range.leader.is_none()
                       ? "Run this command again, without the ids of ranges"
                       : "It needs no recovery: its leader " + client.name_of(range.leader) +
                             " has all data, and brings " + client.names_of(range.pending) + " up to date");
      }
    };
    QUORATE_TRY(client.for_each_range({.limit = options.limit}, check_range));
  }
  if (!unknown.empty()) {
    return fail(ErrorCode::not_found, "there is no range " + std::to_string(unknown.front()) +
                                          "; it may have been merged or recovered. See `quorate range list`");
  }
  return stalled.empty() ? Status() : fail(ErrorCode::busy, stalled);
}

void print_recoveries(const RangeClient& client, const std::vector<Recovery>& recoveries, std::FILE* out) {
  std::vector<std::vector<std::string>> rows = {
      {"RANGE", "VERSION", "VOTERS", "KEYS", "CONTINUES ON", "NEWEST COPY", "MAY BE LOST"}};
  for (const Recovery& one : recoveries) {
    const bool is_known = !one.plan.range.is_none();
    for (const ranges::Copy& copy : one.plan.copies) {
      rows.push_back({is_known ? std::to_string(one.named.id.value()) : "unknown",
                      is_known ? std::to_string(one.named.version) : "",
                      is_known ? client.names_of(one.named.voters) : "",
                      interval_text({.start = copy.start, .end = copy.end}), client.name_of(copy.node), copy_text(copy),
                      std::string(one.loss_of(copy))});
    }
  }
  print_text(table_of(std::move(rows)), out);
  if (ranges::kind_of(recoveries.back().named.id) == ranges::KeySpaceKind::transactional) {
    std::fputs(
        "A transaction that loses a write here keeps its other writes. Restoring a backup avoids such partial "
        "transactions.\n",
        out);
  }
  std::fflush(out);
}

/// One JSON object for each interval.
std::string recoveries_json(const RangeClient& client, const std::vector<Recovery>& recoveries) {
  std::vector<std::string> objects;
  for (const Recovery& one : recoveries) {
    for (const ranges::Copy& copy : one.plan.copies) {
      objects.push_back(json::Object()
                            .number("id", one.plan.range.value())
                            .text("key_space", ranges::label_of(ranges::kind_of(one.named.id)))
                            .text("start_hex", bytes_to_hex(copy.start))
                            .text("end_hex", bytes_to_hex(copy.end))
                            .text("survivor", client.name_of(copy.node))
                            .number("copy_range", copy.range.value())
                            .number("copy_version", copy.version)
                            .number("copy_index", copy.until.value())
                            .text("may_be_lost", one.loss_of(copy))
                            .done());
    }
  }
  return json::list(objects, [](const std::string& object) { return object; });
}

void print_removal(const std::string& names, std::FILE* out) {
  if (!names.empty()) {
    print_format(out, "The recovery permanently removes %s from the cluster.\n", names.c_str());
  }
}

void print_groups(const Survivors& survivors, const cluster::RecoveryStep& step, std::FILE* out) {
  print_format(out, "The cluster has lost its quorum. It continues with %s, under a new cluster ID.\n",
               survivors.names_of(survivors_of(step)).c_str());
  print_removal(survivors.names_of(step.recovery.lost), out);
  std::vector<std::vector<std::string>> rows = {{"GROUP", "CONTINUES ON", "NEWEST COPY", "MAY BE LOST"}};
  for (const cluster::RecoveryStep::Group& group : step.groups) {
    rows.push_back({group.name, survivors.names_of({group.source.node}),
                    "index " + std::to_string(group.source.end.index.value()),
                    group.has_quorum ? "nothing" : "the last writes, if only the lost nodes had them"});
  }
  print_format(out, "%s\n", table_of(std::move(rows)).c_str());
  std::fflush(out);
}

std::unexpected<Error> needs_consent() {
  return fail(ErrorCode::invalid,
              "nothing was changed. The recovery cannot be undone, and may lose the writes that are shown. If a lost "
              "node can be "
              "started, do that instead. Otherwise make sure that none ever starts again, and add --accept-data-loss");
}

Result<std::vector<NodeId>> find_lost(const Survivors& survivors, std::string_view names) {
  if (survivors.surveys().empty()) {
    return fail(ErrorCode::busy, "no member has responded to the survey. No range was changed");
  }
  const Result<cluster::LostMembers> lost = cluster::find_lost_members(survivors.surveys(), names);
  QUORATE_TRY(lost);
  for (const std::string& name : lost->unknown) {
    print_format(stderr, "%s is not a member; it may have been removed already\n", name.c_str());
  }
  return lost->nodes;
}

/// Only a recovery of all ranges removes nodes, because ranges that were not selected may still need them.
bool is_whole(const Options& options) { return options.ranges.empty() && !options.key_space; }

/// Recovers the membership group and the others that span all members, if one of them has lost its quorum.
Status recover_groups(RangeClient& client, Survivors& survivors, const Options& options,
                      const std::vector<NodeId>& lost, std::FILE* out) {
  const Result<std::optional<cluster::RecoveryStep>> step = cluster::plan_recovery_step(survivors.surveys(), lost);
  QUORATE_TRY(step);
  if (!*step) {
    return {};
  }
  if (!is_whole(options)) {
    return fail(ErrorCode::invalid, "the cluster has lost its quorum, so it can only be recovered as a whole",
                "leave out the IDs of ranges and --key-space");
  }
  print_groups(survivors, **step, out);
  const std::vector<NodeId> nodes = survivors_of(**step);
  if (options.accepts_loss && nodes.size() > 1) {
    QUORATE_TRY(survivors.recover(nodes, lost));
    std::fputs("the cluster has a leader again, and refuses the lost nodes\n", out);
    return {};
  }
  Preview preview;
  for (const ranges::KeySpaceKind kind : client.key_spaces()) {
    client.use(kind);
    QUORATE_TRY(preview_recoveries(client, survivors, **step, preview));
  }
  if (options.is_json()) {
    print_data(recoveries_json(client, preview.recoveries));
  }
  if (!preview.recoveries.empty()) {
    print_recoveries(client, preview.recoveries, out);
  }
  print_format(out, "Ranges that have kept their majority, according to the survivors: %zu.\n", preview.intact);
  if (!preview.is_complete) {
    std::fputs(
        "THIS LIST MAY BE OUTDATED: the range table has changes that only a leader can apply. A range that they have "
        "moved to the lost nodes loses ALL WRITES since, or all its keys.\n",
        out);
  }
  if (nodes.size() == 1) {
    return fail(ErrorCode::invalid,
                "nothing was changed. " + survivors.names_of(nodes) +
                    " is the only survivor, so no second member can confirm your rights",
                "restart it with --force-new-cluster, and then repeat this command");
  }
  return needs_consent();
}

/// The members refuse a removed node, which then stops and keeps its data.
Status remove_lost(const RangeClient& client, const std::vector<NodeId>& lost, std::FILE* out) {
  ClusterClient cluster = client.cluster();
  for (const NodeId node : lost) {
    const auto remove = [&]() -> Status {
      const Result<MembershipView> view = cluster.fetch_view();
      if (!view || view->find(node.value()) == nullptr) {
        return view ? Status() : busy_unless_denied(view.error());
      }
      etcdserverpb::MemberRemoveRequest request;
      request.set_id(node.value());
      const std::string name = view->label(node.value());
      if (const Result<std::string> removed = cluster.change("/etcdserverpb.Cluster/MemberRemove", request); !removed) {
        return busy_unless_denied(
            removed.error().with_context("all ranges serve, but " + name + " is not removed yet"));
      }
      print_format(out, "removed %s from the cluster\n", name.c_str());
      return {};
    };
    QUORATE_TRY(client.repeat(remove));
  }
  return {};
}

}  // namespace

Status recover_ranges(RangeClient& client, const Options& options) {
  std::FILE* const out = options.is_json() ? stderr : stdout;
  Survivors survivors(client);
  const Result<std::vector<NodeId>> lost = find_lost(survivors, options.lost);
  QUORATE_TRY(lost);
  QUORATE_TRY(recover_groups(client, survivors, options, *lost, out));
  Result<std::vector<Recovery>> recoveries = plan_recoveries(client, options, *lost);
  if (!recoveries) {
    return fail(recoveries.error().code, recoveries.error().text + ". No range was changed");
  }
  if (options.is_json()) {
    print_data(recoveries_json(client, *recoveries));
  }
  const std::string removed = is_whole(options) ? survivors.names_of(*lost) : "";
  if (recoveries->empty()) {
    QUORATE_TRY(check_nothing_to_do(client, options));
    std::fputs(removed.empty() ? "nothing to do: all ranges have a leader\n" : "All ranges have a leader.\n", out);
  } else {
    print_recoveries(client, *recoveries, out);
  }
  print_removal(removed, out);
  if (!options.accepts_loss) {
    return recoveries->empty() && removed.empty() ? Status() : needs_consent();
  }
  if (!recoveries->empty()) {
    const auto replace = [&lost](RangeClient& own, const Recovery& one) {
      return own.run_admin_command(ranges::RecoverCommand{one.named.id, *lost});
    };
    QUORATE_TRY(for_all_together(client, *recoveries, "recovered", replace));
    print_format(out, "recovered %zu %s, with new ids; the other replicas are being added\n", recoveries->size(),
                 recoveries->size() == 1 ? "range" : "ranges");
  }
  return removed.empty() ? Status() : remove_lost(client, *lost, out);
}

}  // namespace quorate::range_cli
