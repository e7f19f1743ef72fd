#include "zookeeper/files/format/server_state.h"

#include <algorithm>
#include <array>
#include <utility>

#include "codec/quoted.h"
#include "group/state_machine/offline_state.h"
#include "zookeeper/files/format/checksums.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/record.h"

namespace quorate::zookeeper::files {

bool ServerState::apply(const tree::Transaction& transaction, std::optional<tree::LoggedDigest>& digest) {
  if (transaction.zxid < 0 || transaction.zxid > group::kMaxRestoredVersion) {
    return false;
  }
  if (transaction.type == tree::Transaction::kCreateSession) {
    sessions[transaction.session] = tree::opened_timeout_ms(transaction);
  } else if (transaction.type == std::to_underlying(tree::Operation::close_session)) {
    sessions.erase(transaction.session);
  }
  const bool is_good = tree::replay(tree, transaction, digest);
  tree.finish();
  zxid = transaction.zxid;
  return is_good;
}

const tree::Acl& missing_acl() {
  static const tree::Acl list{{0, {"missing", ""}}};
  return list;
}

bool ServerState::is_complete() const {
  return std::ranges::none_of(without_acl, [this](const std::string& path) {
    const tree::NodeIndex node = tree.nodes().find(path);
    return node != tree::kNoNode && tree.acl_of(node) == missing_acl();
  });
}

Status ServerState::check_ephemerals() const {
  Status has_no_children;
  visit_nodes(tree, [&](const std::string& path, tree::NodeIndex node) {
    const auto& extra = tree.nodes().extra(node);
    if (tree::Tree::is_session(extra.owner) && extra.first_child != tree::kNoNode) {
      has_no_children = fail(ErrorCode::corrupt, "the ephemeral node " + codec::quoted(path) + " has children");
    }
  });
  return has_no_children;
}

Status ServerState::check_sessions() const {
  const auto count =
      std::ranges::count_if(sessions, [](const auto& one) { return !tree::Tree::is_session(one.first); });
  return count == 0 ? Status()
                    : fail(ErrorCode::invalid,
                           std::to_string(count) +
                               " sessions were created on server.255, and their ephemeral nodes would never "
                               "expire. Give that server another id, and restart these clients");
}

void ServerState::add_missing_sessions() {
  visit_nodes(tree, [this](const std::string&, tree::NodeIndex node) {
    constexpr std::int32_t kTimeoutMs = 10'000;
    if (const std::int64_t owner = tree.nodes().extra(node).owner; tree::Tree::is_session(owner)) {
      sessions.try_emplace(owner, kTimeoutMs);
    }
  });
}

void visit_nodes(const tree::Tree& tree,
                 const std::function<void(const std::string& path, tree::NodeIndex node)>& visit) {
  struct Waiting {
    tree::NodeIndex node = tree::kNoNode;
    std::size_t parent_bytes = 0;  ///< length of the parent's path
  };
  std::vector<Waiting> left{{tree::kRoot, 0}};
  std::string path;
  while (!left.empty()) {
    const Waiting next = left.back();
    left.pop_back();
    path.resize(next.parent_bytes);
    if (next.node != tree::kRoot) {
      path += '/';
      path += tree.nodes().name(next.node);
    }
    visit(next.node == tree::kRoot ? "/" : path, next.node);
    for (tree::NodeIndex child = tree.nodes().extra(next.node).first_child; child != tree::kNoNode;
         child = tree.nodes().at(child).next) {
      left.push_back({child, path.size()});
    }
  }
}

std::uint64_t digest_of(ByteView path, const tree::NodeImage& node, const tree::ChildrenImage& children) {
  if (path.starts_with("/zookeeper/")) {
    return 0;  // excluded, because nodes under /zookeeper may differ between servers
  }
  tree::JuteWriter stat;
  for (const std::int64_t value : {node.czxid, node.mzxid, children.zxid, node.ctime_ms, node.mtime_ms}) {
    stat.int64(value);
  }
  stat.int32(node.version);
  stat.int32(static_cast<std::int32_t>(children.created));
  stat.int32(node.aversion);
  stat.int64(node.owner);
  const ByteView name = path == "/" ? ByteView() : path;
  return crc32(stat.view(), crc32(node.data ? ByteView(*node.data) : ByteView(), crc32(name)));
}

std::int64_t digest_of(const tree::Tree& tree) {
  std::uint64_t sum = 0;
  visit_nodes(tree, [&](const std::string& path, tree::NodeIndex node) {
    sum += digest_of(path, tree.image(node), tree.children(node));
  });
  return static_cast<std::int64_t>(sum);
}

std::string session_password(std::int64_t session) {
  // java.util.Random(session ^ secret).nextBytes(16)
  constexpr std::uint64_t kSecret = 0xB3415C00;
  constexpr std::uint64_t kMultiplier = 0x5DEECE66D;
  constexpr std::uint64_t kMask = (std::uint64_t{1} << 48) - 1;
  std::uint64_t seed = ((static_cast<std::uint64_t>(session) ^ kSecret) ^ kMultiplier) & kMask;
  std::string password;
  while (password.size() < tree::kPasswordBytes) {
    seed = (seed * kMultiplier + 0xB) & kMask;
    const auto word = static_cast<std::uint32_t>(seed >> 16);
    for (int shift = 0; shift < 32; shift += 8) {
      password.push_back(static_cast<char>(word >> shift));
    }
  }
  return password;
}

Status write_records(const ServerState& state, group::RecordSpace space, LogIndex applied,
                     const std::function<Status(Buffer key, Buffer value)>& put) {
  const Buffer first = space.first();
  Status status;
  const auto write = [&](tree::RecordKind kind, ByteView name, std::string value) {
    const char kind_byte = std::to_underlying(kind);
    const std::array<ByteView, 3> key{first.view(), ByteView(&kind_byte, 1), name};
    status = status ? put(Buffer::concat(key), Buffer::adopt(std::move(value))) : status;
  };
  visit_nodes(state.tree, [&](const std::string& path, tree::NodeIndex node) {
    write(tree::RecordKind::node, path, tree::encode(state.tree.image(node), state.tree.acls()));
    if (state.tree.has_had_children(node)) {
      write(tree::RecordKind::children, path, tree::encode(state.tree.children(node)));
    }
  });
  for (const auto& [id, timeout_ms] : state.sessions) {
    tree::Session session{.timeout_ms = timeout_ms};
    std::ranges::copy(session_password(id), session.password.begin());
    write(tree::RecordKind::session, tree::session_key(id), tree::encode(session));
  }
  write(tree::RecordKind::state, {}, tree::encode(tree::StateRecord{applied, state.zxid}));
  return status;
}

}  // namespace quorate::zookeeper::files
