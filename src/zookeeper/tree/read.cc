#include "zookeeper/tree/read.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "zookeeper/tree/clickhouse_keeper.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/long_response.h"
#include "zookeeper/tree/write_request.h"

namespace quorate::zookeeper::tree {
namespace {

/// How many more names and bytes a read may copy immediately. Anything beyond that is left as a Gap for a LongResponse
/// to fill.
struct Budget {
  std::size_t names = 8192;
  std::size_t bytes = 1U << 20;
};

void write_children(const Tree& tree, NodeIndex node, Budget& budget, JuteWriter& out, std::vector<Gap>& gaps) {
  constexpr std::size_t kStatBytes = 68;
  const std::optional<ByteView> cached = tree.child_list_cache().find(tree.nodes(), node, budget.names);
  if (cached && cached->size() <= budget.bytes) {
    budget.bytes -= cached->size();
    out.reserve(cached->size() + kStatBytes);  // otherwise the Stat would double the block
    out.encoded(*cached);
    return;
  }
  const NodeExtra extra = tree.nodes().extra(node);
  if (extra.child_count <= budget.names) {
    out.count(extra.child_count);
    for (NodeIndex child = extra.first_child; child != kNoNode && out.size() <= budget.bytes;
         child = tree.nodes().at(child).next) {
      out.string(tree.nodes().name(child));
    }
    if (out.size() <= budget.bytes) {
      budget = {budget.names - extra.child_count, budget.bytes - out.size()};
      return;
    }
    budget = {0, 0};
    out.clear();
  }
  gaps.push_back({.kind = Gap::Kind::names, .id = node, .first = extra.first_child});
}

void write_data(const Tree& tree, NodeIndex node, Budget& budget, JuteWriter& out, std::vector<Gap>& gaps) {
  constexpr std::size_t kFieldsBytes = 72;
  const std::optional<ByteView> data = tree.nodes().data(node);
  if (const std::size_t bytes = data.value_or(ByteView()).size(); bytes <= budget.bytes || bytes <= Gap::kBytes) {
    budget.bytes -= std::min(bytes, budget.bytes);
    out.reserve(bytes + kFieldsBytes);  // otherwise the Stat would double the block
    out.buffer(data);
  } else {
    gaps.push_back({.kind = Gap::Kind::data, .id = node, .first = node});
  }
}

void write_acl(const Tree& tree, NodeIndex node, const Caller& caller, JuteWriter& out) {
  const Acl& list = tree.acl_of(node);
  out.encoded(encode_acl(tree.allows(caller, Permission::admin, node) ? list : hide_passwords(list)));
}

/// Writes the response for a node that exists and that the caller may read.
void write_node(const Tree& tree, Operation operation, NodeIndex node, const Caller& caller, Budget& budget,
                ReadResult& result) {
  JuteWriter out;
  switch (operation) {
    case Operation::get_data: write_data(tree, node, budget, out, result.gaps); break;
    case Operation::get_acl: write_acl(tree, node, caller, out); break;
    case Operation::get_children:
    case Operation::get_children2: write_children(tree, node, budget, out, result.gaps); break;
    case Operation::get_all_children_number: {
      const std::uint64_t count = tree.count_below(node);
      out.int32(static_cast<std::int32_t>(count));
      result.visited = node == kRoot ? 0 : count;
      break;
    }
    default: break;
  }
  if (operation != Operation::get_children && operation != Operation::get_all_children_number) {
    tree.stat(node).write(out);
  }
  result.body = out.take();
}

/// Lists the session's ephemeral nodes by a walk over the nodes whose paths start with `prefix`. Returns false if these
/// are more than the session has, or than the budget allows.
bool write_ephemerals(const Tree& tree, ByteView prefix, std::int64_t session, const Budget& budget,
                      ReadResult& result) {
  const NodeTable& nodes = tree.nodes();
  const std::size_t slash = prefix.rfind('/');
  if (slash == ByteView::npos) {
    return false;
  }
  const NodeIndex parent = nodes.find(prefix.substr(0, slash));
  std::vector<NodeIndex> left;
  const auto visit_later = [&left](NodeIndex node) { node == kNoNode ? void() : left.push_back(node); };
  visit_later(parent == kNoNode ? kNoNode : nodes.extra(parent).first_child);
  JuteWriter paths;
  std::size_t count = 0;
  for (NodeIndex owned = tree.first_owned(session); !left.empty(); owned = nodes.extra(owned).next_owned) {
    if (owned == kNoNode || ++result.visited > budget.names || paths.size() > budget.bytes) {
      return false;
    }
    const NodeIndex node = left.back();
    left.pop_back();
    visit_later(nodes.at(node).next);
    if (nodes.at(node).parent == parent && !nodes.name(node).starts_with(prefix.substr(slash + 1))) {
      continue;
    }
    const NodeExtra extra = nodes.extra(node);
    visit_later(extra.first_child);
    // The path may still differ, because find() accepts some malformed paths.
    if (const std::string path = extra.owner == session ? nodes.path(node) : ""; path.starts_with(prefix)) {
      paths.string(path);
      ++count;
    }
  }
  JuteWriter out;
  out.count(count);
  out.encoded(paths.view());
  result.body = out.take();
  return true;
}

Gap ephemerals(const Tree& tree, ByteView prefix, std::int64_t session) {
  const bool is_blank = std::ranges::all_of(prefix, [](char c) { return c == ' ' || c == '\t'; });
  return {.kind = Gap::Kind::paths,
          .id = session,
          .first = tree.first_owned(session),
          .text = std::string(is_blank ? ByteView() : prefix)};
}

std::string who_am_i(const Caller& caller) {
  JuteWriter out;
  out.count(caller.identities().size());
  for (const Identity& one : caller.identities()) {
    out.string(one.scheme);
    out.string(one.scheme == "digest" ? ByteView(one.id).substr(0, one.id.find(':')) : ByteView(one.id));
  }
  return out.take();
}

bool is_keeper_list(Operation operation) {
  return operation == Operation::list_filtered || operation == Operation::list_with_data ||
         operation == Operation::list_recursive;
}

bool has_watch(Operation operation) {
  return operation == Operation::exists || operation == Operation::get_data || operation == Operation::get_children ||
         operation == Operation::get_children2 || operation == Operation::list_filtered ||
         operation == Operation::list_with_data;
}

/// True for the operations that ClickHouse Keeper allows in a multiRead. ZooKeeper itself allows only getData and
/// getChildren.
bool is_allowed_in_multi_read(Operation operation) {
  return has_watch(operation) || operation == Operation::list_recursive;
}

/// Serves a read of one path. Large parts of the result may be left as placeholders (Gap), to be filled in later.
ReadResult read_one(const Tree& tree, Operation operation, ByteView body, const Caller& caller, std::int64_t session,
                    Budget& budget) {
  JuteReader in(body);
  ReadResult result;
  result.path = in.string();
  result.wants_watch = has_watch(operation) && in.boolean();
  const KeeperList list = is_keeper_list(operation) ? KeeperList::read(operation, in) : KeeperList();
  if (!in.ok()) {
    return {.error = ErrorCode::marshalling_error};
  }
  if (operation == Operation::get_ephemerals) {
    if (!write_ephemerals(tree, result.path, session, budget, result)) {
      result.gaps.push_back(ephemerals(tree, result.path, session));
    }
    return result;
  }
  if (operation == Operation::exists && result.path.contains('\0')) {
    return {.error = ErrorCode::bad_arguments};
  }
  const NodeIndex node = tree.nodes().find(result.path);  // as in ZooKeeper, "" is the root
  if (node == kNoNode) {
    const std::optional<ByteView> data = operation == Operation::get_data ? keeper_node(result.path) : std::nullopt;
    if (!data) {
      result.error = ErrorCode::no_node;
      return result;
    }
    JuteWriter out;
    out.buffer(data);
    Stat{.data_length = static_cast<std::int32_t>(data->size())}.write(out);
    return {.body = out.take()};
  }
  const bool is_allowed = tree.allows(caller, Permission::read, node) ||
                          (operation == Operation::get_acl && tree.allows(caller, Permission::admin, node));
  if (!is_allowed) {
    result.error = ErrorCode::no_auth;
    return result;
  }
  if (operation == Operation::list_filtered && list.filter == KeeperList::Filter::all) {
    operation = Operation::get_children2;
  }
  if (is_keeper_list(operation)) {
    ReadResult listed = list_as_keeper(tree, operation, node, list, caller);
    listed.path = result.path;
    listed.wants_watch = result.wants_watch;
    return listed;
  }
  write_node(tree, operation, node, caller, budget, result);
  return result;
}

void write_failure(std::int32_t type, ErrorCode error, ReadErrors errors, JuteWriter& out) {
  const std::int32_t code = std::to_underlying(error);
  const bool has_record = errors == ReadErrors::as_zookeeper;
  MultiHeader{has_record ? std::to_underlying(Operation::error) : type, false, code}.write(out);
  if (has_record) {
    out.int32(code);
  }
}

/// Appends the result of one read operation to the multiRead response in `out`.
void write_part(std::int32_t type, ReadResult part, ReadErrors errors, JuteWriter& out, std::vector<Gap>& gaps) {
  if (part.error != ErrorCode::ok) {
    write_failure(type, part.error, errors, out);
    return;
  }
  const std::size_t begin = out.size();
  MultiHeader{type, false, 0}.write(out);
  for (Gap& gap : part.gaps) {
    gap.at += out.size();
    // A gap of kind `check` is a permission check that runs later. If it fails, an error record must replace only this
    // read's result, so that the other reads of the multiRead still succeed.
    if (gap.kind == Gap::Kind::check) {
      JuteWriter failure;
      write_failure(type, ErrorCode::no_auth, errors, failure);
      gap.text = failure.take();
      gap.at = begin;
      gap.checked_bytes = out.size() - begin + part.body.size();
      gap.checked_gaps = part.gaps.size() - 1;
    }
    gaps.push_back(std::move(gap));
  }
  out.encoded(part.body);
}

ReadResult read_multi(const Tree& tree, ByteView body, const Caller& caller, std::int64_t session, ReadErrors errors,
                      Budget& budget) {
  constexpr std::uint64_t kMaxVisited = 1'000'000;
  JuteReader in(body);
  JuteWriter out;
  ReadResult result;
  for (MultiHeader header = MultiHeader::read(in); !header.is_last; header = MultiHeader::read(in)) {
    if (out.size() + result.gaps.size() * Gap::kBytes > kMaxReadBytes || result.visited > kMaxVisited) {
      return {.error = ErrorCode::bad_arguments, .visited = result.visited};
    }
    const auto operation = static_cast<Operation>(header.type);
    if (!in.ok() || !is_allowed_in_multi_read(operation)) {
      return {.error = ErrorCode::marshalling_error};
    }
    const ByteView rest = in.rest();
    static_cast<void>(in.string());
    if (has_watch(operation)) {
      static_cast<void>(in.boolean());  // skip the watch flag, because a multiRead never sets watches
    }
    if (is_keeper_list(operation)) {
      static_cast<void>(KeeperList::read(operation, in));
    }
    ReadResult part = read_one(tree, operation, rest.substr(0, rest.size() - in.remaining()), caller, session, budget);
    result.visited += part.visited;
    write_part(header.type, std::move(part), errors, out, result.gaps);
  }
  if (!in.ok()) {
    return {.error = ErrorCode::marshalling_error};
  }
  MultiHeader{.is_last = true}.write(out);
  result.body = out.take();
  return result;
}

/// Builds the parts of the response that were left out because they may be long (see Gap). If that is too much work for
/// one call, sets `result.long_body` instead, which builds them incrementally.
void fill_gaps(const Tree& tree, const Caller& caller, ReadResult& result) {
  auto response =
      std::make_shared<LongResponse>(tree, caller, std::exchange(result.body, {}), std::exchange(result.gaps, {}));
  response->measure();
  result.visited += response->visited();
  if (response->is_measured()) {
    result.error = response->error();
    result.body = response->read_all();
  } else {
    response->freeze();
    result.long_body = std::move(response);
  }
}

}  // namespace

bool is_read(std::int32_t operation) {
  switch (static_cast<Operation>(operation)) {
    case Operation::exists:
    case Operation::get_data:
    case Operation::get_acl:
    case Operation::get_children:
    case Operation::get_children2:
    case Operation::get_all_children_number:
    case Operation::get_ephemerals:
    case Operation::who_am_i:
    case Operation::multi_read:
    case Operation::list_filtered:
    case Operation::list_with_data:
    case Operation::list_recursive: return true;
    default: return false;
  }
}

std::size_t expected_response_bytes(const Tree& tree, Operation operation, ByteView body) {
  constexpr std::size_t kUnknownBytes = 64U << 10;
  const NodeTable& nodes = tree.nodes();
  const auto of_node = [&](const auto& size) -> std::size_t {
    const NodeIndex node = nodes.find(JuteReader(body).string());
    return node == kNoNode ? 0 : size(node);
  };
  switch (operation) {
    case Operation::get_data:
      return of_node([&](NodeIndex node) { return nodes.data(node).value_or(ByteView()).size(); });
    case Operation::get_acl: return of_node([&](NodeIndex node) { return tree.acls().bytes(nodes.at(node).acl); });
    case Operation::get_children:
    case Operation::get_children2:
    case Operation::list_filtered:
      return of_node([&](NodeIndex node) {
        const NodeExtra extra = nodes.extra(node);
        return extra.child_count == 0
                   ? 0
                   : extra.child_count * (sizeof(std::int32_t) + nodes.name(extra.first_child).size());
      });
    case Operation::get_ephemerals:
    case Operation::multi_read:
    case Operation::list_with_data:
    case Operation::list_recursive: return kUnknownBytes;
    default: return 0;
  }
}

ReadResult execute_read(const Tree& tree, Operation operation, ByteView body, const Caller& caller,
                        std::int64_t session, ReadErrors errors) {
  if (operation == Operation::who_am_i) {
    return {.body = who_am_i(caller)};
  }
  Budget budget;
  ReadResult result = operation == Operation::multi_read ? read_multi(tree, body, caller, session, errors, budget)
                                                         : read_one(tree, operation, body, caller, session, budget);
  // A client is charged for the size. The block may be far larger, for example after a list has turned out too long.
  if (constexpr std::size_t kMaxSpareBytes = 16U << 10; result.body.capacity() > result.body.size() + kMaxSpareBytes) {
    std::string(result.body).swap(result.body);  // shrink_to_fit() does nothing without exceptions
  }
  if (!result.gaps.empty()) {
    fill_gaps(tree, caller, result);
  }
  return result;
}

}  // namespace quorate::zookeeper::tree
