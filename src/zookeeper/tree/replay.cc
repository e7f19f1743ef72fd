#include "zookeeper/tree/replay.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/path.h"
#include "zookeeper/tree/protocol.h"

namespace quorate::zookeeper::tree {
namespace {

constexpr std::int32_t kNotCounted = -1;  // stands in for the parent's cversion, which old logs do not record

/// The operations of one transaction.
class Replay {
 public:
  Replay(Tree& tree, const Transaction& transaction)
      : tree_(tree), session_(transaction.session), stamp_{transaction.zxid, transaction.time_ms} {}

  [[nodiscard]] bool apply(std::int32_t type, JuteReader& in) {
    switch (static_cast<Operation>(type)) {
      case Operation::create:
      case Operation::create2:
      case Operation::create_container:
      case Operation::create_ttl: create(static_cast<Operation>(type), in); return in.ok();
      case Operation::erase:
      case Operation::delete_container: erase(in.string()); return in.ok();
      case Operation::set_data:
      case Operation::reconfigure: set_data(in); return in.ok();
      case Operation::set_acl: set_acl(in); return in.ok();
      case Operation::check:
        static_cast<void>(in.string());
        static_cast<void>(in.int32());
        return in.ok();
      case Operation::multi: return apply_all(in);
      case Operation::close_session: close_session(in); return true;
      case Operation::error: static_cast<void>(in.int32()); return in.ok();
      default: return false;
    }
  }

 private:
  void create(Operation operation, JuteReader& in) {
    const ByteView path = in.string();
    const std::optional<ByteView> data = in.buffer();
    const Acl acl = take_acl(in);
    const bool is_plain = operation == Operation::create || operation == Operation::create2;
    std::int64_t owner = is_plain && in.boolean() ? session_ : 0;
    const std::int32_t counted = is_plain && in.at_end() ? kNotCounted : in.int32();
    if (operation == Operation::create_container) {
      owner = Tree::kContainer;
    } else if (operation == Operation::create_ttl) {
      owner = Tree::kTimeToLive | in.int64();
    }
    const NodeIndex parent = tree_.nodes().find(parent_of(path));
    if (!is_well_formed_path(path)) {
      in.set_failed();
    }
    if (!in.ok() || name_of(path).empty() || parent == kNoNode) {
      return;
    }
    const ChildrenImage before = tree_.children(parent);
    if (const NodeIndex node = tree_.nodes().find(path); node == kNoNode) {
      static_cast<void>(tree_.create(parent, path, data, tree_.acls().use(acl), owner, stamp_));
    } else if (tree_.nodes().history(node).czxid == stamp_.zxid) {
      // The node is already in the fuzzy snapshot, but its ACL may be missing, so set it. If the ACL changed
      // afterwards, later transactions set it again.
      const std::int32_t version = tree_.image(node).aversion;
      tree_.set_acl(node, tree_.acls().use(acl));
      tree_.set_aversion(node, version);
    }
    const std::uint32_t created = counted == kNotCounted ? before.created + 1 : static_cast<std::uint32_t>(counted);
    tree_.set_children(parent, created > before.created ? ChildrenImage{stamp_.zxid, created} : before);
  }

  void erase(ByteView path) {
    const NodeIndex parent = tree_.nodes().find(parent_of(path));
    if (name_of(path).empty() || parent == kNoNode || is_permanent(path)) {
      return;
    }
    const ChildrenImage before = tree_.children(parent);
    if (const NodeIndex node = tree_.nodes().find(path); node != kNoNode) {
      // The fuzzy snapshot may contain a later node with the same path, which may have children. Delete the whole
      // subtree; later transactions create it again.
      std::vector<NodeIndex> below{node};
      for (std::size_t i = 0; i < below.size(); ++i) {
        for (NodeIndex child = tree_.nodes().extra(below[i]).first_child; child != kNoNode;
             child = tree_.nodes().at(child).next) {
          below.push_back(child);
        }
      }
      for (; !below.empty(); below.pop_back()) {
        tree_.erase(below.back(), stamp_);
      }
    }
    tree_.set_children(parent, {std::max(before.zxid, stamp_.zxid), before.created});
  }

  void set_data(JuteReader& in) {
    const ByteView path = in.string();
    const std::optional<ByteView> data = in.buffer();
    const std::int32_t version = in.int32();
    if (const NodeIndex node = tree_.nodes().find(path); in.ok() && node != kNoNode) {
      tree_.set_data(node, path, data, stamp_);
      tree_.set_version(node, version);
    }
  }

  void set_acl(JuteReader& in) {
    const ByteView path = in.string();
    const Acl acl = take_acl(in);
    const std::int32_t version = in.int32();
    if (const NodeIndex node = tree_.nodes().find(path); in.ok() && node != kNoNode) {
      tree_.set_acl(node, tree_.acls().use(acl));
      tree_.set_aversion(node, version);
    }
  }

  bool apply_all(JuteReader& in) {
    std::vector<std::pair<std::int32_t, ByteView>> parts;
    for (std::size_t left = in.count(8); left > 0; --left) {
      const std::int32_t type = in.int32();
      parts.emplace_back(type, in.string());
    }
    if (!in.ok() || std::ranges::any_of(
                        parts, [](const auto& part) { return part.first == std::to_underlying(Operation::error); })) {
      return in.ok();  // one operation failed, so none was applied
    }
    return std::ranges::all_of(parts, [this](const auto& part) {
      JuteReader body(part.second);
      // ZooKeeper never nests them, and a forged log could do so until the stack overflows.
      return part.first != std::to_underlying(Operation::multi) && apply(part.first, body);
    });
  }

  /// Deletes the session's ephemeral nodes. Before ZooKeeper 3.6, the transaction does not list them, so they are also
  /// looked up in the tree.
  void close_session(JuteReader& in) {
    for (std::size_t left = in.count(4); left > 0; --left) {
      erase(in.string());
    }
    for (NodeIndex node = tree_.first_owned(session_); node != kNoNode; node = tree_.first_owned(session_)) {
      erase(tree_.nodes().path(node));
    }
  }

  Tree& tree_;
  const std::int64_t session_;
  const Stamp stamp_;
};

}  // namespace

std::optional<Transaction> decode_transaction(ByteView bytes) {
  JuteReader in(bytes);
  Transaction transaction;
  transaction.session = in.int64();
  transaction.cxid = in.int32();
  transaction.zxid = in.int64();
  transaction.time_ms = in.int64();
  transaction.type = in.int32();
  transaction.body = in.rest();
  return in.ok() ? std::optional(transaction) : std::nullopt;
}

bool replay(Tree& tree, const Transaction& transaction, std::optional<LoggedDigest>& digest) {
  JuteReader in(transaction.body);
  const bool is_good = transaction.type == Transaction::kCreateSession
                           ? (static_cast<void>(in.int32()), in.ok())
                           : Replay(tree, transaction).apply(transaction.type, in);
  constexpr std::size_t kDigestBytes = 12;
  if (is_good && in.remaining() >= kDigestBytes) {
    const std::int32_t version = in.int32();
    digest = LoggedDigest{version, in.int64()};
  }
  return is_good;
}

std::int32_t opened_timeout_ms(const Transaction& transaction) { return JuteReader(transaction.body).int32(); }

}  // namespace quorate::zookeeper::tree
