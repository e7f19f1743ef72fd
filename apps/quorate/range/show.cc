// `quorate range list`, `show` and `list-nodes`.

#include <algorithm>
#include <cstdio>
#include <functional>
#include <utility>

#include "base/size_text.h"
#include "base/text.h"
#include "cluster/status.h"
#include "codec/json.h"
#include "range/subcommands.h"
#include "ranges/admin/blocker_text.h"
#include "ranges/admin/key_text.h"
#include "ranges/admin/range_map.h"
#include "server/command_line/output.h"

namespace quorate::range_cli {
namespace {

using ranges::RangeReport;
using Rows = std::vector<std::vector<std::string>>;

std::string or_dash(const std::string& text) { return text.empty() ? "-" : text; }

std::string names_json(const RangeClient& client, const std::vector<NodeId>& nodes) {
  const std::string names = client.names_of(nodes);
  return json::list(split_items(names), json::text);
}

std::string_view step_kind_text(ranges::Step::Kind kind) {
  if (kind == ranges::Step::Kind::move) {
    return "move";
  }
  if (kind == ranges::Step::Kind::lead) {
    return "lead";
  }
  return "merge";
}

std::string step_json(const RangeClient& client, const ranges::Step& step) {
  return json::Object()
      .text("kind", step_kind_text(step.kind))
      .add("voters", names_json(client, step.voters))
      .text("leader", client.name_of(step.leader))
      .number("source", step.source.value())
      .text("why", step.reason)
      .done();
}

bool is_blocked(const RangeReport& range) { return range.blocker.goal != ranges::Blocker::Goal::none; }

std::string blocker_json(const RangeClient& client, const ranges::Blocker& blocker) {
  return json::Object()
      .text("goal", ranges::name_of(blocker.goal))
      .text("cause", ranges::name_of(blocker.cause))
      .text("node", client.name_of(blocker.node))
      .done();
}

std::string range_json(const RangeClient& client, const RangeReport& range) {
  const ranges::Descriptor& descriptor = range.descriptor;
  return json::Object()
      .number("id", descriptor.id.value())
      .text("key_space", ranges::label_of(client.kind()))
      .text("start", ranges::key_text(descriptor.start))
      .text("end", ranges::key_text(descriptor.end))
      .text("start_hex", bytes_to_hex(descriptor.start))
      .text("end_hex", bytes_to_hex(descriptor.end))
      .number("version", descriptor.version)
      .add("voters", names_json(client, descriptor.voters))
      .add("learners", names_json(client, descriptor.learners))
      .add("pending", names_json(client, range.pending))
      .flag("is_joint", descriptor.is_joint)
      .flag("is_split_by_hand", descriptor.is_manual_split)
      .text("leader", client.name_of(range.leader))
      .number("size_bytes", range.size_bytes)
      .number("load", range.load)
      .text("state", ranges::name_of(range.condition))
      .add("step", range.step ? step_json(client, *range.step) : "null")
      .add("blocker", is_blocked(range) ? blocker_json(client, range.blocker) : "null")
      .done();
}

std::string replicas_text(const RangeClient& client, const std::vector<NodeId>& replicas) {
  std::vector<std::string> texts;
  for (const NodeId replica : replicas) {
    const Result<const ranges::NodeTotals*> found = client.find_node(hex(replica.value()));
    std::string text =
        client.name_of(replica) + " (" + std::string(found ? ranges::name_of((*found)->node.health) : "removed");
    if (found) {
      const ranges::NodeView& node = (*found)->node;
      text += (node.is_draining ? ", draining" : "") + (node.zone.empty() ? "" : ", zone " + node.zone) +
              (node.host.empty() ? "" : ", host " + terminal_text(node.host));
    }
    texts.push_back(text + ")");
  }
  std::ranges::sort(texts);
  return or_dash(join(texts, ", "));
}

std::string placement_text(const RangeClient& client, const RangeReport& range) {
  if (range.step) {
    return "range " + std::to_string(range.step->range.value()) + " " +
           ranges::step_text(*range.step, client.nodes().nodes) + "; why: " + range.step->reason;
  }
  if (is_blocked(range)) {
    const auto& [goal, cause, node] = range.blocker;
    return ranges::blocker_text(goal, cause, client.name_of(node)) + "; " + std::string(ranges::advice_for(cause));
  }
  switch (range.condition) {
    case ranges::Condition::no_majority: return "blocked until quorum is restored; run `quorate doctor` for advice";
    case ranges::Condition::no_leader: return "waiting for a leader";
    case ranges::Condition::under_replicated:
      return range.pending.empty() ? "waiting for a node that can host a replica"
                                   : "waiting for data to be replicated to " + client.names_of(range.pending);
    default: return "nothing in progress";
  }
}

/// Prints a table for each key space, or one JSON array for all. `add` adds the rows or objects of the current key
/// space.
Status print_key_spaces(RangeClient& client, const Options& options, const std::vector<std::string>& heading,
                        const std::function<Status(Rows& rows, std::vector<std::string>& objects)>& add) {
  std::vector<std::string> objects;
  std::vector<std::string> tables;
  for (const ranges::KeySpaceKind kind : client.key_spaces()) {
    client.use(kind);
    Rows rows = {heading};
    QUORATE_TRY(add(rows, objects));
    const std::string title = "key space " + std::string(ranges::label_of(kind)) + ":\n";
    tables.push_back((client.key_spaces().size() > 1 ? title : "") + table_of(std::move(rows)));
  }
  options.is_json() ? print_data(json::list(objects)) : print_text(join(tables, "\n"));
  return {};
}

std::vector<std::string> range_row(const RangeClient& client, const RangeReport& range, bool is_hex) {
  const ranges::Descriptor& descriptor = range.descriptor;
  return {std::to_string(descriptor.id.value()),
          std::string(ranges::name_of(range.condition)),
          or_dash(client.name_of(range.leader)),
          client.names_of(descriptor.voters),
          size_text(range.size_bytes),
          std::to_string(range.load),
          or_dash(is_hex ? bytes_to_hex(descriptor.start) : ranges::key_text(descriptor.start))};
}

std::vector<std::string> node_row(const ranges::NodeTotals& one) {
  const ranges::NodeView& node = one.node;
  return {node.name,
          std::string(ranges::name_of(node.health)) + (node.is_draining ? ", draining" : ""),
          or_dash(node.zone),
          or_dash(node.host),
          std::to_string(one.replicas),
          std::to_string(one.leaders),
          size_text(one.size_bytes),
          std::to_string(one.load),
          one.address,
          hex(node.id.value())};
}

}  // namespace

Result<std::string> parse_key(std::string_view text, const Options& options) {
  const std::optional<std::string> key = options.is_hex ? bytes_from_hex(text) : ranges::parse_key_text(text);
  if (!key || (options.is_hex && 2 * key->size() != text.size())) {
    return fail(ErrorCode::invalid,
                "`" + std::string(text) + "` is not a key: " +
                    (options.is_hex ? "--hex needs two hexadecimal digits for each byte"
                                    : "a backslash must begin \\xNN; \\x5c is the backslash itself"));
  }
  if (key->size() > ranges::kMaxKeyBytes) {
    return fail(ErrorCode::invalid, "a key has " + std::to_string(key->size()) + " bytes; the limit is " +
                                        std::to_string(ranges::kMaxKeyBytes));
  }
  return *key;
}

std::string interval_text(const ranges::Descriptor& range) {
  return "[" + (range.start.empty() ? "the beginning" : ranges::key_text(range.start)) + ", " +
         (range.end.empty() ? "the end" : ranges::key_text(range.end)) + ")";
}

Status list_ranges(RangeClient& client, const Options& options) {
  const Result<std::string> from = parse_key(options.key, options);
  QUORATE_TRY(from);
  const auto add = [&](Rows& rows, std::vector<std::string>& objects) {
    return client.for_each_range({.from = *from, .limit = options.limit}, [&](const RangeReport& range) {
      if (options.is_json()) {
        objects.push_back(range_json(client, range));
      } else {
        rows.push_back(range_row(client, range, options.is_hex));
      }
    });
  };
  return print_key_spaces(client, options, {"ID", "STATE", "LEADER", "VOTERS", "SIZE", "REQUESTS/S", "FIRST KEY"}, add);
}

Status show_range(RangeClient& client, const Options& options) {
  const Result<std::string> key = parse_key(options.key, options);
  QUORATE_TRY(key);
  const Result<ranges::RangeList> list = client.list({.from = *key, .range = ranges::RangeId(options.range)});
  QUORATE_TRY(list);
  const RangeReport& range = list->ranges.front();
  const ranges::Descriptor& descriptor = range.descriptor;
  if (options.is_json()) {
    print_data(range_json(client, range));
    return {};
  }
  const std::string table = table_of(
      {{"range", std::to_string(descriptor.id.value()) + ", version " + std::to_string(descriptor.version) +
                     (descriptor.is_manual_split ? "; split manually, so it is only merged manually" : "")},
       {"keys", interval_text(descriptor)},
       {"state", std::string(ranges::name_of(range.condition))},
       {"size", size_text(range.size_bytes) + ", " + std::to_string(range.load) + " requests a second"},
       {"leader", or_dash(client.name_of(range.leader))},
       {"voters", replicas_text(client, descriptor.voters) + (descriptor.is_joint ? "; old and new ones" : "")},
       {"learners", replicas_text(client, descriptor.learners)},
       {"placement", placement_text(client, range)}});
  print_text(table);
  return {};
}

Status list_nodes(RangeClient& client, const Options& options) {
  const auto add = [&client](Rows& rows, std::vector<std::string>& objects) {
    std::vector<ranges::NodeTotals> nodes = client.nodes().nodes;
    std::ranges::sort(nodes, {}, [](const ranges::NodeTotals& one) { return one.node.name; });
    for (const ranges::NodeTotals& one : nodes) {
      rows.push_back(node_row(one));
      objects.push_back(ranges::node_json(one).text("key_space", ranges::label_of(client.kind())).done());
    }
    return Status();
  };
  return print_key_spaces(
      client, options, {"NAME", "STATE", "ZONE", "HOST", "REPLICAS", "LEADERS", "SIZE", "REQUESTS/S", "ADDRESS", "ID"},
      add);
}

}  // namespace quorate::range_cli
