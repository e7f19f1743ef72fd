// `quorate range split`, `merge` and `move`.

#include <algorithm>

#include "base/quoting.h"
#include "codec/json.h"
#include "env/posix/input/text_file.h"
#include "range/subcommands.h"
#include "ranges/admin/key_text.h"
#include "server/command_line/output.h"

namespace quorate::range_cli {
namespace {

using ranges::Step;

/// The maximum number of keys per split command. Each key creates a consensus group on three nodes at once.
constexpr std::size_t kKeysPerCommand = 250;
constexpr const char* kByOperator = "requested by an operator";

/// The lines that are not blank. A key may begin with `#`, so the file has no comments.
Result<std::vector<std::string>> read_key_lines(const std::string& path) {
  const Result<std::string> text = posix::read_text_file(path);
  QUORATE_TRY(text);
  std::vector<std::string> lines;
  for (const std::string_view line : split(*text, '\n')) {
    if (trim(line).empty()) {
      continue;
    }
    if (trim(line) != line) {
      return fail(ErrorCode::invalid, "'" + path + "': `" + std::string(line) + "` begins or ends with white space",
                  "remove it, or write a space of the key as \\x20");
    }
    lines.emplace_back(line);
  }
  return lines;
}

Result<std::vector<std::string>> collect_split_keys(const Options& options) {
  const Result<std::string> prefix = parse_key(options.key, options);
  QUORATE_TRY(prefix);
  std::vector<std::string> keys = ranges::even_keys(
      *prefix, options.count, options.uses_digits ? ranges::Alphabet::digits : ranges::Alphabet::bytes);
  std::vector<std::string> texts = options.keys;
  if (!options.file.empty()) {
    const Result<std::vector<std::string>> lines = read_key_lines(options.file == "-" ? "/dev/stdin" : options.file);
    QUORATE_TRY(lines);
    texts.insert(texts.end(), lines->begin(), lines->end());
  }
  for (const std::string& text : texts) {
    const Result<std::string> key = parse_key(text, options);
    QUORATE_TRY(key);
    keys.push_back(*key);
  }
  std::erase(keys, "");  // the first range already starts at the empty key
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

Result<ranges::RangeReport> find_range(RangeClient& client, std::uint64_t id) {
  const Result<ranges::RangeList> list = client.list({.range = ranges::RangeId(id)});
  QUORATE_TRY(list);
  return list->ranges.front();
}

Result<NodeId> find_voter(const RangeClient& client, const std::string& name, const std::vector<NodeId>& voters) {
  const Result<const ranges::NodeTotals*> node = client.find_node(name);
  QUORATE_TRY(node);
  if (std::ranges::find(voters, (*node)->node.id) == voters.end()) {
    return fail(ErrorCode::invalid, name + " is not among the range's voters, " + client.names_of(voters) +
                                        "; to give it a replica: --from NODE --to " + shell_word(name));
  }
  return (*node)->node.id;
}

/// The voters that the range should have.
Result<std::vector<NodeId>> choose_voters(const RangeClient& client, const Options& options,
                                          const ranges::Descriptor& range) {
  Result<std::vector<NodeId>> voters = client.find_nodes(options.from.empty() ? options.voters : options.to);
  QUORATE_TRY(voters);
  for (const ranges::NodeTotals& one : client.nodes().nodes) {
    const bool is_new = std::ranges::binary_search(*voters, one.node.id) && !range.has_voter(one.node.id);
    if (is_new && (one.node.health != ranges::NodeView::Health::up || one.node.is_draining)) {
      return fail(ErrorCode::invalid,
                  one.node.name + " cannot host a replica because it is " +
                      std::string(one.node.is_draining ? "being drained" : ranges::name_of(one.node.health)));
    }
  }
  if (!options.from.empty()) {
    const Result<std::vector<NodeId>> leaving = client.find_nodes(options.from);
    QUORATE_TRY(leaving);
    for (const NodeId voter : range.voters) {
      if (!std::ranges::binary_search(*leaving, voter) && std::ranges::find(*voters, voter) == voters->end()) {
        voters->push_back(voter);
      }
    }
    std::ranges::sort(*voters);
  }
  const std::uint64_t needed = std::min<std::uint64_t>(client.nodes().replicas, client.nodes().nodes.size());
  if (voters->empty() || voters->size() != needed) {
    return fail(ErrorCode::invalid, "the range would have the voters " + client.names_of(*voters) + ", but it needs " +
                                        std::to_string(needed) + " (--range-replicas); it has " +
                                        client.names_of(range.voters));
  }
  return voters;
}

/// Splits in batches. The keys must be sorted.
Status split_at(RangeClient& client, const std::vector<std::string>& keys) {
  Progress progress;
  for (std::size_t done = 0; done < keys.size();) {
    ranges::SplitCommand part;
    for (std::size_t bytes = 0;
         done < keys.size() && part.keys.size() < kKeysPerCommand && bytes < ranges::kMaxCallBytes; ++done) {
      bytes += part.keys.emplace_back(keys[done]).size();
    }
    QUORATE_TRY(client.run_admin_command(part));
    progress.report("split at " + std::to_string(done) + " of " + std::to_string(keys.size()) + " keys");
  }
  return {};
}

}  // namespace

Status split_ranges(RangeClient& client, const Options& options) {
  const Result<std::vector<std::string>> keys = collect_split_keys(options);
  QUORATE_TRY(keys);
  QUORATE_TRY(split_at(client, *keys));
  if (options.is_json()) {
    print_line(json::Object().number("keys", keys->size()).done());
  } else if (keys->size() == 1) {
    print_line("a range begins at " + ranges::key_text(keys->front()));
  } else {
    print_line("a range begins at each of the " + std::to_string(keys->size()) + " keys");
  }
  return {};
}

Status merge_range(RangeClient& client, const Options& options) {
  const Result<ranges::RangeReport> source = find_range(client, options.range);
  QUORATE_TRY(source);
  if (source->left.is_none()) {
    return fail(
        ErrorCode::invalid,
        "range " + std::to_string(options.range) + " is the first one, and a range merges into its left neighbour",
        "specify the second one");
  }
  QUORATE_TRY(client.run_admin_command(ranges::StepCommand{
      {.kind = Step::Kind::merge, .range = source->left, .source = source->descriptor.id, .reason = kByOperator}}));
  return show_range(client, {.format = options.format, .key = ranges::key_text(source->descriptor.start)});
}

Status move_range(RangeClient& client, const Options& options) {
  const Result<ranges::RangeReport> range = find_range(client, options.range);
  QUORATE_TRY(range);
  const ranges::Descriptor& descriptor = range->descriptor;
  const bool moves_replicas = !options.voters.empty() || !options.from.empty();
  const Result<std::vector<NodeId>> voters =
      moves_replicas ? choose_voters(client, options, descriptor) : descriptor.voters;
  QUORATE_TRY(voters);
  const Result<NodeId> leader = options.leader.empty() ? NodeId() : find_voter(client, options.leader, *voters);
  QUORATE_TRY(leader);
  if (moves_replicas) {
    QUORATE_TRY(client.run_admin_command(ranges::StepCommand{
        {.kind = Step::Kind::move, .range = descriptor.id, .voters = *voters, .reason = kByOperator}}));
  }
  if (!leader->is_none()) {
    QUORATE_TRY(client.run_admin_command(ranges::StepCommand{
        {.kind = Step::Kind::lead, .range = descriptor.id, .leader = *leader, .reason = kByOperator}}));
  }
  return show_range(client, options);
}

}  // namespace quorate::range_cli
