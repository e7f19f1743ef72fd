#include "zookeeper/tree/read.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/keeper_read.h"
#include "zookeeper/tree/write_request.h"

namespace quorate::znode {
namespace {

void write_children(const Tree& tree, NodeIndex node, codec::JuteWriter& out) {
  const NodeExtra extra = tree.nodes().extra(node);
  out.count(extra.child_count);
  for (NodeIndex child = extra.first_child; child != kNoNode; child = tree.nodes().at(child).next) {
    out.string(tree.nodes().name(child));
  }
}

void write_access(const Tree& tree, NodeIndex node, const Caller& caller, codec::JuteWriter& out) {
  const AccessList& list = tree.access_of(node);
  out.encoded(encode_access(tree.allows(caller, Permission::admin, node) ? list : hide_passwords(list)));
}

/// The response for a node that exists and that the caller may read.
void write_node(const Tree& tree, Operation operation, NodeIndex node, const Caller& caller, codec::JuteWriter& out) {
  switch (operation) {
    case Operation::get_data: out.buffer(tree.nodes().data(node)); break;
    case Operation::get_acl: write_access(tree, node, caller, out); break;
    case Operation::get_children:
    case Operation::get_children_with_stat: write_children(tree, node, out); break;
    case Operation::get_all_children_number: out.int32(static_cast<std::int32_t>(tree.count_below(node))); return;
    default: break;
  }
  if (operation != Operation::get_children) {
    tree.stat(node).write(out);
  }
}

std::string ephemerals(const Tree& tree, ByteView prefix, std::int64_t session, std::uint64_t& visited) {
  std::vector<std::string> paths;
  const bool is_blank = std::ranges::all_of(prefix, [](char c) { return c == ' ' || c == '\t'; });
  for (const NodeIndex node : tree.owned_by(session)) {
    ++visited;
    if (std::string path = tree.nodes().path(node); is_blank || path.starts_with(prefix)) {
      paths.push_back(std::move(path));
    }
  }
  std::ranges::sort(paths);
  codec::JuteWriter out;
  out.count(paths.size());
  for (const std::string& path : paths) {
    out.string(path);
  }
  return out.take();
}

std::string who_am_i(const Caller& caller) {
  codec::JuteWriter out;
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
         operation == Operation::get_children_with_stat || operation == Operation::list_filtered ||
         operation == Operation::list_with_data;
}

/// ZooKeeper has only two of these in a multiRead, ClickHouse Keeper all.
bool is_allowed_in_multi_read(Operation operation) {
  return has_watch(operation) || operation == Operation::list_recursive;
}

ReadResult read_multi(const Tree& tree, ByteView body, const Caller& caller, std::int64_t session, ReadErrors errors) {
  codec::JuteReader in(body);
  codec::JuteWriter out;
  constexpr std::uint64_t kMaxVisited = 1'000'000;
  std::uint64_t visited = 0;
  for (MultiHeader header = MultiHeader::read(in); !header.is_last; header = MultiHeader::read(in)) {
    if (out.size() > kMaxReadBytes || visited > kMaxVisited) {  // a short request may ask for one large node many times
      return {.error = ErrorCode::bad_arguments, .visited = visited};
    }
    const auto operation = static_cast<Operation>(header.type);
    if (!in.ok() || !is_allowed_in_multi_read(operation)) {
      return {.error = ErrorCode::marshalling_error};
    }
    const ByteView rest = in.rest();
    static_cast<void>(in.string());
    if (has_watch(operation)) {
      static_cast<void>(in.boolean());  // a watch is never set
    }
    if (is_keeper_list(operation)) {
      static_cast<void>(KeeperList::read(operation, in));
    }
    const ReadResult one = execute_read(tree, operation, rest.substr(0, rest.size() - in.remaining()), caller, session);
    visited += one.visited;
    const bool is_ok = one.error == ErrorCode::ok;
    const auto error = static_cast<std::int32_t>(one.error);
    const bool has_record = !is_ok && errors == ReadErrors::as_zookeeper;
    MultiHeader{has_record ? static_cast<std::int32_t>(Operation::error) : header.type, false, error}.write(out);
    if (has_record) {
      out.int32(error);
    } else if (is_ok) {
      out.encoded(one.body);
    }
  }
  if (!in.ok()) {
    return {.error = ErrorCode::marshalling_error};
  }
  MultiHeader{.is_last = true}.write(out);
  return {.body = out.take(), .visited = visited};
}

}  // namespace

bool is_read(std::int32_t operation) {
  switch (static_cast<Operation>(operation)) {
    case Operation::exists:
    case Operation::get_data:
    case Operation::get_acl:
    case Operation::get_children:
    case Operation::get_children_with_stat:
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

ReadResult execute_read(const Tree& tree, Operation operation, ByteView body, const Caller& caller,
                        std::int64_t session, ReadErrors errors) {
  if (operation == Operation::who_am_i) {
    return {.body = who_am_i(caller)};
  }
  if (operation == Operation::multi_read) {
    return read_multi(tree, body, caller, session, errors);
  }
  codec::JuteReader in(body);
  ReadResult result;
  result.path = in.string();
  result.wants_watch = has_watch(operation) && in.boolean();
  const KeeperList list = is_keeper_list(operation) ? KeeperList::read(operation, in) : KeeperList();
  if (!in.ok()) {
    return {.error = ErrorCode::marshalling_error};
  }
  if (operation == Operation::get_ephemerals) {
    result.body = ephemerals(tree, result.path, session, result.visited);
    return result;
  }
  if (operation == Operation::exists && result.path.contains('\0')) {
    return {.error = ErrorCode::bad_arguments};
  }
  const NodeIndex node = result.path.empty() ? kNoNode : tree.nodes().find(result.path);
  if (node == kNoNode) {
    const std::optional<ByteView> data = operation == Operation::get_data ? keeper_node(result.path) : std::nullopt;
    if (!data) {
      result.error = ErrorCode::no_node;
      return result;
    }
    codec::JuteWriter out;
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
  if (is_keeper_list(operation)) {
    ReadResult listed = list_as_keeper(tree, operation, node, list, caller);
    listed.path = result.path;
    listed.wants_watch = result.wants_watch;
    return listed;
  }
  codec::JuteWriter out;
  write_node(tree, operation, node, caller, out);
  result.body = out.take();
  if (operation == Operation::get_all_children_number && node != kRoot) {
    result.visited = static_cast<std::uint64_t>(codec::JuteReader(result.body).int32());
  }
  return result;
}

}  // namespace quorate::znode
