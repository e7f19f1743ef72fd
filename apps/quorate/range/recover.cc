// `quorate range recover`: replaces the ranges that cannot serve any more, from the newest copies of their keys.

#include <algorithm>
#include <cstdio>
#include <utility>

#include "base/text.h"
#include "cluster/status.h"
#include "codec/json.h"
#include "range/subcommands.h"
#include "server/command_line/output.h"

namespace quorate::range_cli {
namespace {

struct Recovery {
  ranges::Descriptor named;  ///< the lost range, or the one it was split from if the range table never learned of it
  ranges::RecoveryPlan plan;

  [[nodiscard]] std::string_view loss_of(const ranges::Copy& copy) const {
    if (copy.range.is_none()) {
      return "ALL KEYS: no copy is left, so this key range will be empty";
    }
    if (copy.version < named.version) {
      return "ALL WRITES since a split or merge that this copy has missed";
    }
    if (copy.is_damaged) {
      return "the last writes, and those that damage or a rollback took from this copy";
    }
    // Only the range's voters are known to have received its writes until the end.
    const bool is_on_voter = copy.range == plan.range && named.has_voter(copy.node);
    if (is_on_voter) {
      return "the last writes, if only the lost nodes had them; more if this node was down";
    }
    return "ALL WRITES since this copy was last updated";
  }
};

std::string copy_text(const ranges::Copy& copy) {
  return copy.range.is_none() ? "none"
                              : "range " + std::to_string(copy.range.value()) + ", version " +
                                    std::to_string(copy.version) + ", index " + std::to_string(copy.until.value());
}

bool cannot_serve(const ranges::RangeReport& range) {
  return range.condition == ranges::Condition::no_majority || range.condition == ranges::Condition::no_leader;
}

/// The ranges that have no leader or no majority, or that are followed by a gap in the key space.
Result<std::vector<ranges::Descriptor>> find_suspects(RangeClient& client, const Options& options) {
  std::vector<ranges::Descriptor> suspects;
  ranges::Descriptor left;
  const auto add = [&](const ranges::Descriptor& range) {
    const bool is_listed = !suspects.empty() && suspects.back().id == range.id;
    const bool is_selected = options.ranges.empty() || std::ranges::count(options.ranges, range.id.value()) > 0;
    if (is_selected && !is_listed) {
      suspects.push_back(range);
    }
  };
  QUORATE_TRY(client.for_each_range({.limit = options.limit}, [&](const ranges::RangeReport& range) {
    if (!left.end.empty() && left.end < range.descriptor.start) {
      add(left);
    }
    if (cannot_serve(range)) {
      add(range.descriptor);
    }
    left = range.descriptor;
  }));
  if (!left.end.empty()) {
    add(left);
  }
  return suspects;
}

Result<std::vector<Recovery>> plan_recoveries(RangeClient& client, const Options& options,
                                              const std::vector<NodeId>& lost) {
  std::vector<Recovery> recoveries;
  Progress progress;
  for (const ranges::KeySpaceKind kind : client.key_spaces()) {
    client.use(kind);
    const Result<std::vector<ranges::Descriptor>> suspects = find_suspects(client, options);
    QUORATE_TRY(suspects);
    ranges::Copy last{.end = std::string(1, '\0')};
    for (const ranges::Descriptor& range : *suspects) {
      if (!range.start.empty() && last.contains(range.start)) {
        continue;  // already covered: the left neighbour's log has a merge that absorbs this range
      }
      std::optional<ranges::RecoveryPlan> plan;
      const auto fetch = [&]() -> Status {
        const ranges::AdminCommand command = ranges::RecoverCommand{range.id, lost};
        const Result<std::string> response = client.call(Access::root, ranges::kPlanCall, ranges::encode_call(command));
        QUORATE_TRY(response);
        plan = ranges::decode_recovery_plan(*response);
        return plan ? Status() : fail(ErrorCode::invalid, "the member's response is malformed");
      };
      QUORATE_TRY(client.repeat(fetch));
      if (!plan->copies.empty()) {
        last = plan->copies.back();
        recoveries.push_back({range, std::move(*plan)});
        progress.report("planned the recovery of " + std::to_string(recoveries.size()) + " ranges");
      }
    }
  }
  return recoveries;
}

/// Confirms that an empty recovery plan is right. Fails if a named range does not exist, or any range is unavailable.
Status check_nothing_to_do(RangeClient& client, const Options& options) {
  std::vector<std::uint64_t> unknown = options.ranges;
  std::string stalled;
  for (const ranges::KeySpaceKind kind : client.key_spaces()) {
    client.use(kind);
    const auto check_range = [&](const ranges::RangeReport& range) {
      std::erase(unknown, range.descriptor.id.value());
      if (stalled.empty() && cannot_serve(range)) {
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
  std::fputs(table_of(std::move(rows)).c_str(), out);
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

}  // namespace

Status recover_ranges(RangeClient& client, const Options& options) {
  const Result<std::vector<NodeId>> lost = client.find_nodes(options.lost);
  QUORATE_TRY(lost);
  for (const ranges::NodeTotals& one : client.nodes().nodes) {
    if (one.node.health == ranges::NodeView::Health::up && std::ranges::binary_search(*lost, one.node.id)) {
      return fail(ErrorCode::invalid, one.node.name + " is up, so it is not lost", "remove it from --lost");
    }
  }
  const Result<std::vector<Recovery>> recoveries = plan_recoveries(client, options, *lost);
  if (!recoveries) {
    return fail(recoveries.error().code, recoveries.error().text + ". Nothing was changed");
  }
  if (options.is_json()) {
    print_line(recoveries_json(client, *recoveries));
  }
  std::FILE* const out = options.is_json() ? stderr : stdout;
  if (recoveries->empty()) {
    QUORATE_TRY(check_nothing_to_do(client, options));
    std::fputs("nothing to do: all ranges have a leader\n", out);
    return {};
  }
  print_recoveries(client, *recoveries, out);
  if (!options.accepts_loss) {
    return fail(
        ErrorCode::invalid,
        "nothing was changed. Acknowledged writes may be lost, as shown in the table. If a lost node can be started, "
        "do that instead. Otherwise make sure that none ever starts again, and add --accept-data-loss");
  }
  Progress progress;
  for (std::size_t done = 0; const Recovery& one : *recoveries) {
    client.use(ranges::kind_of(one.named.id));
    QUORATE_TRY(client.run_admin_command(ranges::RecoverCommand{one.named.id, *lost}));
    progress.report("recovered " + std::to_string(++done) + " of " + std::to_string(recoveries->size()) + " ranges");
  }
  std::fprintf(out, "recovered %zu %s, with new ids; the other replicas are being added\n", recoveries->size(),
               recoveries->size() == 1 ? "range" : "ranges");
  for (const NodeId node : *lost) {
    std::fprintf(out, "next: quorate range drain %s --remove\n", client.name_of(node).c_str());
  }
  return {};
}

}  // namespace quorate::range_cli
