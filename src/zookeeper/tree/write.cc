#include "zookeeper/tree/write.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/path.h"
#include "zookeeper/tree/quotas.h"
#include "zookeeper/tree/write_request.h"

namespace quorate::zookeeper::tree {
namespace {

/// The result of one operation. `node` is the node that it changed or checked; kNoNode after a failure or a deletion.
struct Done {
  ErrorCode error = ErrorCode::ok;
  NodeIndex node = kNoNode;
};

bool is_sequential(CreateMode mode) {
  return mode == CreateMode::persistent_sequential || mode == CreateMode::ephemeral_sequential ||
         mode == CreateMode::persistent_sequential_with_ttl;
}
bool is_ephemeral(CreateMode mode) { return mode == CreateMode::ephemeral || mode == CreateMode::ephemeral_sequential; }
bool has_ttl(CreateMode mode) {
  return mode == CreateMode::persistent_with_ttl || mode == CreateMode::persistent_sequential_with_ttl;
}

/// Appends the suffix of a sequential node, formatted like Java's "%010d" of a signed 32-bit number.
void append_sequence(std::string& path, std::uint32_t created) {
  constexpr std::size_t kDigits = 10;
  const auto number = static_cast<std::int32_t>(created);
  std::string digits = std::to_string(number);
  const std::size_t sign = number < 0 ? 1 : 0;
  if (digits.size() < kDigits) {
    digits.insert(sign, kDigits - digits.size(), '0');
  }
  path += digits;
}

ErrorCode check_mode(const WriteRequest& request, const WriteRules& rules) {
  if (request.flags < 0 || request.flags > kLastCreateMode) {
    return ErrorCode::bad_arguments;
  }
  const bool wants_ttl = has_ttl(static_cast<CreateMode>(request.flags));
  if (wants_ttl && !rules.allows_ttl) {
    return ErrorCode::unimplemented;
  }
  const bool is_good = wants_ttl ? request.ttl_ms > 0 && request.ttl_ms <= Tree::kMaxTimeToLive : request.ttl_ms < 0;
  return is_good ? ErrorCode::ok : ErrorCode::bad_arguments;
}

std::int64_t owner_for(CreateMode mode, const WriteRequest& request, std::int64_t session) {
  if (is_ephemeral(mode)) {
    return session;
  }
  if (mode == CreateMode::container) {
    return Tree::kContainer;
  }
  return has_ttl(mode) ? Tree::kTimeToLive | request.ttl_ms : 0;
}

bool may(const Tree& tree, NodeIndex node, Permission permission, const WriteContext& context) {
  return tree.allows(context.caller, permission, node);
}

/// The request's ACL in the form that is stored, or nothing if it is invalid.
std::optional<Acl> acl_for(const WriteRequest& request, const WriteContext& context) {
  const std::optional<Acl> list = decode_acl(request.acl);
  return list ? resolve_acl(*list, context.caller) : std::nullopt;
}

Done create(Tree& tree, const WriteRequest& request, const WriteContext& context) {
  if (const ErrorCode error = check_mode(request, context.rules); error != ErrorCode::ok) {
    return {error};
  }
  const auto mode = static_cast<CreateMode>(request.flags);
  if (!has_parent(request.path)) {
    return {ErrorCode::bad_arguments};
  }
  const std::optional<Acl> acl = acl_for(request, context);
  if (!acl) {
    return {ErrorCode::invalid_acl};
  }
  const NodeIndex parent = tree.nodes().find(parent_of(request.path));
  if (parent == kNoNode) {
    return {ErrorCode::no_node};
  }
  if (!may(tree, parent, Permission::create, context)) {
    return {ErrorCode::no_auth};
  }
  std::string path(request.path);
  if (is_sequential(mode)) {
    append_sequence(path, tree.nodes().extra(parent).created_children);
  }
  if (!is_valid_path(path)) {
    return {ErrorCode::bad_arguments};
  }
  if (tree.nodes().find(path) != kNoNode) {
    return {ErrorCode::node_exists};
  }
  if (Tree::is_session(tree.nodes().extra(parent).owner)) {
    return {ErrorCode::no_children_for_ephemerals};
  }
  if (tree.counted() > 0 && !Quotas::target_of_limits(path).empty()) {
    // A multi may create only one quota, because creating one requires a walk over its whole subtree.
    return {ErrorCode::bad_arguments};
  }
  const auto bytes = static_cast<std::int64_t>(request.data.value_or(ByteView()).size());
  if (context.rules.enforces_quota && tree.exceeds_quota(path, {1, bytes})) {
    return {ErrorCode::quota_exceeded};
  }
  return {.node = tree.create(parent, path, request.data, tree.acls().use(*acl),
                              owner_for(mode, request, context.session), context.stamp)};
}

Done erase(Tree& tree, const WriteRequest& request, const WriteContext& context) {
  if (!has_parent(request.path) || is_permanent(request.path)) {
    return {ErrorCode::bad_arguments};
  }
  const NodeIndex parent = tree.nodes().find(parent_of(request.path));
  if (parent == kNoNode) {
    return {ErrorCode::no_node};
  }
  if (!may(tree, parent, Permission::erase, context)) {
    return {ErrorCode::no_auth};
  }
  const NodeIndex node = tree.nodes().find(request.path);
  if (node == kNoNode) {
    return {ErrorCode::no_node};
  }
  if (request.version != -1 && request.version != tree.nodes().history(node).version) {
    return {ErrorCode::bad_version};
  }
  if (tree.nodes().extra(node).child_count > 0) {
    return {ErrorCode::not_empty};
  }
  tree.erase(node, context.stamp);
  return {};
}

/// Applies a deletion by the leader's ContainerManager. It needs no permission, and never deletes an ephemeral node.
Done erase_container(Tree& tree, const WriteRequest& request, const WriteContext& context) {
  const NodeIndex node = tree.nodes().find(request.path);
  if (node == kNoNode || is_permanent(request.path)) {
    return {ErrorCode::no_node};
  }
  const NodeExtra extra = tree.nodes().extra(node);
  if (extra.child_count > 0) {
    return {ErrorCode::not_empty};
  }
  const bool has_time_left =
      extra.owner != Tree::kContainer &&
      tree.nodes().history(node).mtime_ms >= context.stamp.time_ms - (extra.owner & Tree::kMaxTimeToLive);
  if (extra.owner == 0 || Tree::is_session(extra.owner) || has_time_left) {
    // The znode is no longer due for deletion: a client has changed it since the ContainerManager selected it.
    return {ErrorCode::bad_version};
  }
  tree.erase(node, context.stamp);
  return {};
}

Done set_data(Tree& tree, const WriteRequest& request, const WriteContext& context) {
  if (!is_valid_path(request.path)) {
    return {ErrorCode::bad_arguments};
  }
  const NodeIndex node = tree.nodes().find(request.path);
  if (node == kNoNode) {
    return {ErrorCode::no_node};
  }
  if (!may(tree, node, Permission::write, context)) {
    return {ErrorCode::no_auth};
  }
  if (context.rules.enforces_quota) {
    const std::size_t before = tree.nodes().data(node).value_or(ByteView()).size();
    const std::size_t after = request.data.value_or(ByteView()).size();
    if (tree.exceeds_quota(request.path, {0, static_cast<std::int64_t>(after) - static_cast<std::int64_t>(before)})) {
      return {ErrorCode::quota_exceeded};
    }
  }
  if (request.version != -1 && request.version != tree.nodes().history(node).version) {
    return {ErrorCode::bad_version};
  }
  tree.set_data(node, request.path, request.data, context.stamp);
  return {.node = node};
}

Done set_acl(Tree& tree, const WriteRequest& request, const WriteContext& context) {
  if (!is_valid_path(request.path)) {
    return {ErrorCode::bad_arguments};
  }
  const std::optional<Acl> acl = acl_for(request, context);
  if (!acl) {
    return {ErrorCode::invalid_acl};
  }
  const NodeIndex node = tree.nodes().find(request.path);
  if (node == kNoNode) {
    return {ErrorCode::no_node};
  }
  if (!may(tree, node, Permission::admin, context)) {
    return {ErrorCode::no_auth};
  }
  if (request.version != -1 && request.version != tree.nodes().extra(node).aversion) {
    return {ErrorCode::bad_version};
  }
  tree.set_acl(node, tree.acls().use(*acl));
  return {.node = node};
}

Done check(const Tree& tree, const WriteRequest& request, const WriteContext& context) {
  if (!is_valid_path(request.path)) {
    return {ErrorCode::bad_arguments};
  }
  const NodeIndex node = tree.nodes().find(request.path);
  if (node == kNoNode) {
    return {ErrorCode::no_node};
  }
  if (!may(tree, node, Permission::read, context)) {
    return {ErrorCode::no_auth};
  }
  const bool is_good = request.version == -1 || request.version == tree.nodes().history(node).version;
  return {is_good ? ErrorCode::ok : ErrorCode::bad_version, node};
}

// ---- ClickHouse Keeper operations

Done create_if_not_exists(Tree& tree, const WriteRequest& request, const WriteContext& context) {
  const Done done = create(tree, request, context);
  const NodeIndex node = done.error == ErrorCode::node_exists ? tree.nodes().find(request.path) : kNoNode;
  return node == kNoNode ? done : Done{.node = node};
}

Done try_erase(Tree& tree, const WriteRequest& request, const WriteContext& context) {
  const Done done = erase(tree, request, context);
  const bool is_left =
      done.error == ErrorCode::no_node || done.error == ErrorCode::bad_version || done.error == ErrorCode::not_empty;
  return is_left ? Done() : done;
}

Done erase_recursive(Tree& tree, const WriteRequest& request, const WriteContext& context) {
  constexpr std::size_t kMaxNodes = 100'000;  // limit per request, because the deletion blocks the loop
  if (!has_parent(request.path) || is_permanent(request.path)) {
    return {ErrorCode::bad_arguments};
  }
  const NodeIndex parent = tree.nodes().find(parent_of(request.path));
  if (parent != kNoNode && !may(tree, parent, Permission::erase, context)) {
    return {ErrorCode::no_auth};
  }
  const std::size_t max = std::min<std::size_t>(request.limit, kMaxNodes);
  std::vector<NodeIndex> nodes;
  if (const NodeIndex top = tree.nodes().find(request.path); top != kNoNode) {
    nodes.push_back(top);
  }
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (nodes.size() > max) {
      return {ErrorCode::not_empty};
    }
    if (!may(tree, nodes[i], Permission::erase, context)) {
      return {ErrorCode::no_auth};
    }
    for (NodeIndex child = tree.nodes().extra(nodes[i]).first_child; child != kNoNode && nodes.size() <= max;
         child = tree.nodes().at(child).next) {
      tree.add_visited(1);
      nodes.push_back(child);
    }
  }
  for (auto node = nodes.rbegin(); node != nodes.rend(); ++node) {  // children before their parents
    tree.erase(*node, context.stamp);
    if (tree.meter().is_exceeded()) {
      return {ErrorCode::bad_arguments};  // the caller rolls back
    }
  }
  return {};
}

Done check_not_exists(const Tree& tree, const WriteRequest& request, const WriteContext& context) {
  const Done found = check(tree, request, context);
  if (found.error == ErrorCode::no_node || found.error == ErrorCode::bad_version) {
    return {};
  }
  return {found.error == ErrorCode::ok ? ErrorCode::node_exists : found.error};
}

Done check_stat(const Tree& tree, const WriteRequest& request, const WriteContext& context) {
  const Done found = check(tree, request, context);
  if (found.error != ErrorCode::ok) {
    return found;
  }
  const Stat is = tree.stat(found.node);
  const Stat& wanted = request.stat;
  const auto fits = [](auto want, auto have) { return want == -1 || want == have; };
  const bool is_good = fits(wanted.czxid, is.czxid) && fits(wanted.mzxid, is.mzxid) &&
                       fits(wanted.ctime_ms, is.ctime_ms) && fits(wanted.mtime_ms, is.mtime_ms) &&
                       fits(wanted.version, is.version) && fits(wanted.cversion, is.cversion) &&
                       fits(wanted.aversion, is.aversion) && fits(wanted.ephemeral_owner, is.ephemeral_owner) &&
                       fits(wanted.data_length, is.data_length) && fits(wanted.child_count, is.child_count) &&
                       fits(wanted.pzxid, is.pzxid);
  return {is_good ? ErrorCode::ok : ErrorCode::bad_version, found.node};
}

Done apply_one(Tree& tree, const WriteRequest& request, const WriteContext& context) {
  switch (request.operation) {
    case Operation::create:
    case Operation::create2:
    case Operation::create_container:
    case Operation::create_ttl: return create(tree, request, context);
    case Operation::erase: return erase(tree, request, context);
    case Operation::delete_container: return erase_container(tree, request, context);
    case Operation::set_data: return set_data(tree, request, context);
    case Operation::set_acl: return set_acl(tree, request, context);
    case Operation::check: return check(tree, request, context);
    case Operation::create_if_not_exists: return create_if_not_exists(tree, request, context);
    case Operation::try_erase: return try_erase(tree, request, context);
    case Operation::erase_recursive: return erase_recursive(tree, request, context);
    case Operation::check_not_exists: return check_not_exists(tree, request, context);
    case Operation::check_stat: return check_stat(tree, request, context);
    default: return {ErrorCode::unimplemented};
  }
}

/// create2, create_container and create_ttl all get a create2 response.
bool responds_with_stat(const WriteRequest& request) {
  return request.is_create() && request.operation != Operation::create &&
         request.operation != Operation::create_if_not_exists;
}

void write_result(const Tree& tree, const WriteRequest& request, NodeIndex node, JuteWriter& out) {
  if (request.is_create()) {
    out.string(tree.nodes().path(node));
  }
  if (responds_with_stat(request) || request.operation == Operation::set_data ||
      request.operation == Operation::set_acl) {
    tree.stat(node).write(out);
  }
}

std::int32_t result_type(const WriteRequest& request) {
  return std::to_underlying(responds_with_stat(request) ? Operation::create2 : request.operation);
}

/// Parses the operations of a multi. Returns nullopt if the request is malformed.
std::optional<std::vector<WriteRequest>> read_multi(ByteView body) {
  JuteReader in(body);
  std::vector<WriteRequest> requests;
  for (MultiHeader header = MultiHeader::read(in); !header.is_last; header = MultiHeader::read(in)) {
    if (!in.ok() || !is_allowed_in_multi(header.type)) {
      return std::nullopt;
    }
    requests.push_back(read_write_request(static_cast<Operation>(header.type), in));
    if (requests.back().is_create() && (requests.back().flags < 0 || requests.back().flags > kLastCreateMode)) {
      return std::nullopt;
    }
  }
  return in.ok() ? std::optional(std::move(requests)) : std::nullopt;
}

void write_error(ErrorCode error, JuteWriter& out) {
  const std::int32_t code = std::to_underlying(error);
  MultiHeader{std::to_underlying(Operation::error), false, code}.write(out);
  out.int32(code);
}

ErrorCode apply_multi(Tree& tree, ByteView body, const WriteContext& context, JuteWriter& out) {
  const std::optional<std::vector<WriteRequest>> requests = read_multi(body);
  if (!requests) {
    return ErrorCode::marshalling_error;
  }
  tree.begin();
  for (std::size_t i = 0; i < requests->size(); ++i) {
    const WriteRequest& request = (*requests)[i];
    Done done = apply_one(tree, request, context);
    if (tree.meter().is_exceeded()) {
      done = {ErrorCode::bad_arguments};
    }
    if (done.error != ErrorCode::ok) {
      tree.roll_back();
      static_cast<void>(out.take());  // also frees the memory, which may be large
      for (std::size_t j = 0; j < requests->size(); ++j) {
        ErrorCode step_error = ErrorCode::runtime_inconsistency;
        if (j < i) {
          step_error = ErrorCode::ok;
        } else if (j == i) {
          step_error = done.error;
        }
        write_error(step_error, out);
      }
      MultiHeader{.is_last = true}.write(out);
      return ErrorCode::ok;
    }
    if (context.wants_result) {
      MultiHeader{result_type(request), false, 0}.write(out);
      write_result(tree, request, done.node, out);
    }
  }
  tree.commit();
  MultiHeader{.is_last = true}.write(out);
  return ErrorCode::ok;
}

/// Adds up the bytes that the operations of one write store and free.
class GrowthEstimate {
 public:
  GrowthEstimate(const Tree& tree, const Caller& caller) : tree_(tree), caller_(caller) {}

  void add(const WriteRequest& request) {
    const std::size_t data_bytes = request.data.value_or(ByteView()).size();
    const NodeIndex node = tree_.nodes().find(request.path);
    if (request.is_create()) {
      stored_bytes_ += kNodeBytes + name_of(request.path).size() + data_bytes + new_acl_bytes(request);
    } else if (request.operation == Operation::set_data) {
      stored_bytes_ += data_bytes;
      free(node, 0);
    } else if (request.operation == Operation::set_acl) {
      stored_bytes_ += new_acl_bytes(request);
      rewrites_record_ = true;
    } else if (request.operation == Operation::erase) {  // other deletions can succeed without deleting anything
      free(node, kNodeBytes + name_of(request.path).size());
    }
  }

  [[nodiscard]] Growth growth() const {
    if (stored_bytes_ > freed_bytes_) {
      return Growth::adds;
    }
    return stored_bytes_ > 0 || rewrites_record_ ? Growth::rewrite : Growth::none;
  }

 private:
  static constexpr std::size_t kNodeBytes = 64;

  /// Counts the node's data and `more_bytes`, but only once for each node.
  void free(NodeIndex node, std::size_t more_bytes) {
    if (node != kNoNode && freed_.insert(node).second) {
      freed_bytes_ += tree_.nodes().data(node).value_or(ByteView()).size() + more_bytes;
    }
  }

  [[nodiscard]] std::size_t new_acl_bytes(const WriteRequest& request) const {
    const std::optional<Acl> acl = acl_for(request, {.caller = caller_});
    return acl ? tree_.acls().added_bytes(*acl) : 0;
  }

  const Tree& tree_;
  const Caller& caller_;
  std::set<NodeIndex> freed_;
  std::size_t stored_bytes_ = 0;
  std::size_t freed_bytes_ = 0;
  bool rewrites_record_ = false;
};

}  // namespace

bool has_invalid_acl(Operation operation, ByteView body, const Caller& caller) {
  if (operation == Operation::set_data || operation == Operation::erase) {
    return false;  // the most frequent writes have no ACL
  }
  // The size of each ACL is limited, because each request for a node may check all entries of its ACL.
  constexpr std::size_t kMaxBytes = 32U << 10;
  constexpr std::size_t kMaxBytesOfAll = 16U << 20;
  std::size_t bytes_of_all = 0;
  const auto is_refused = [&](const WriteRequest& request) {
    const std::size_t bytes = resolved_bytes(request.acl, caller, kMaxBytes);
    bytes_of_all += bytes;
    return bytes > kMaxBytes || bytes_of_all > kMaxBytesOfAll || has_malformed_name(request.acl);
  };
  if (operation == Operation::multi) {
    const std::optional<std::vector<WriteRequest>> requests = read_multi(body);
    return requests && std::ranges::any_of(*requests, is_refused);
  }
  JuteReader in(body);
  return is_refused(read_write_request(operation, in));
}

Growth growth_of(const Tree& tree, Operation operation, ByteView body, const Caller& caller) {
  GrowthEstimate estimate(tree, caller);
  if (operation != Operation::multi) {
    JuteReader in(body);
    estimate.add(read_write_request(operation, in));
  } else if (const std::optional<std::vector<WriteRequest>> requests = read_multi(body)) {
    for (const WriteRequest& request : *requests) {
      estimate.add(request);
    }
  }
  return estimate.growth();
}

ErrorCode apply_write(Tree& tree, Operation operation, ByteView body, const WriteContext& context, JuteWriter& result) {
  tree.set_budget(context.rules.budget);
  if (operation == Operation::multi) {
    return apply_multi(tree, body, context, result);
  }
  JuteReader in(body);
  const WriteRequest request = read_write_request(operation, in);
  if (!in.ok()) {
    return ErrorCode::marshalling_error;
  }
  if (operation == Operation::erase_recursive) {
    tree.begin();
    const ErrorCode error = erase_recursive(tree, request, context).error;
    error == ErrorCode::ok ? tree.commit() : tree.roll_back();
    return error;
  }
  const Done done = apply_one(tree, request, context);
  if (done.error == ErrorCode::ok && context.wants_result) {
    write_result(tree, request, done.node, result);
  }
  return done.error;
}

}  // namespace quorate::zookeeper::tree
