#include "zookeeper/tree/unsaved_records.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "zookeeper/tree/path.h"

namespace quorate::zookeeper::tree {
namespace {

using Op = env::RecordBatch::Op;

constexpr std::size_t kManyChanges = 4096;
constexpr std::size_t kManyChangedBytes = 1U << 20;

}  // namespace

void UnsavedRecords::note(const Tree& tree, std::span<const Change> changes) {
  for (const Change& change : changes) {
    if (change.is_retired) {
      ++steps_.back().retired;
      continue;
    }
    const std::size_t bytes =
        change.path.size() + (tree.acls().record_of(change.acl).empty() ? tree.acls().bytes(change.acl) : 0);
    if (change.kind == Change::Kind::erased) {
      erased_.push_back({change.path, change.had_children});
      bytes_ += bytes;
    } else if (tree.nodes().is_used(change.node)) {
      note_node(change.node, bytes + tree.nodes().data(change.node).value_or(ByteView()).size());
    }
    if (change.parent != kNoNode && (parents_.empty() || parents_.back() != change.parent)) {
      parents_.push_back(change.parent);
    }
  }
}

void UnsavedRecords::note_node(NodeIndex node, std::size_t bytes) {
  Recent& recent = recent_[node];
  if (recent.step == step_) {
    bytes_ -= recent.bytes;  // already dirty: the node still gets only one record in this step
  } else {
    nodes_.push_back(node);
    rare_nodes_ += recent.step == 0 ? 1 : 0;
  }
  bytes_ += bytes;
  recent = {step_, bytes};
}

void UnsavedRecords::note_session(std::int64_t id) { sessions_.insert(id); }

bool UnsavedRecords::is_step_full() const {
  return nodes_.size() + erased_.size() + sessions_.size() >= kManyChanges || bytes_ >= kManyChangedBytes;
}

bool UnsavedRecords::is_large_session(const Tree& tree, std::int64_t session) const {
  const std::size_t part = has_backlog() ? kManySteps : 1;
  std::size_t count = 0;
  std::size_t bytes = 0;
  for (NodeIndex node = tree.first_owned(session); node != kNoNode; node = tree.nodes().extra(node).next_owned) {
    bytes += tree.nodes().path(node).size();
    if (++count > kManyChanges / part || bytes > kManyChangedBytes / part) {
      return true;
    }
  }
  return false;
}

/// True if nearly all unsaved changes are to records that change often. Only then does it pay to defer encoding them;
/// otherwise the loop would merely have to encode more records at once.
bool UnsavedRecords::is_repetitive() const {
  constexpr std::size_t kFewChanges = 64;
  return rare_nodes_ + erased_.size() <= kFewChanges;
}

void UnsavedRecords::end_step(const StateRecord& state, Tree& tree, const Sessions& sessions,
                              group::RecordSpace space) {
  const Buffer prefix = space.first();
  std::vector<Op>& ops = steps_.emplace_back(Step{.end = state, .ops = {}}).ops;
  const auto put = [&](RecordKind kind, ByteView name, std::string value) {
    ops.push_back({Op::Kind::put, record_key(prefix, kind, name), Buffer::adopt(std::move(value))});
  };
  const auto erase = [&](RecordKind kind, ByteView name) {
    ops.push_back({Op::Kind::erase, record_key(prefix, kind, name), {}});
  };
  // Emit the deletions first, because new nodes may have been created at the same paths.
  for (const Erased& erased : std::exchange(erased_, {})) {
    erase(RecordKind::node, erased.path);
    if (erased.had_children) {
      erase(RecordKind::children, erased.path);
    }
  }
  AclTable& acls = tree.acls();
  for (const std::string& key : acls.take_dropped_records()) {
    erase(RecordKind::acl, key);
  }
  std::ranges::sort(nodes_);
  for (const NodeIndex node : nodes_) {
    if (tree.nodes().is_used(node)) {
      if (const AclId id = tree.nodes().at(node).acl;
          shares_acls_ && acls.bytes(id) > kMaxInlineAclBytes && acls.record_of(id).empty()) {
        std::string list = add_acl_record(id, acls);
        put(RecordKind::acl, acls.record_of(id), std::move(list));
      }
      put(RecordKind::node, tree.nodes().path(node), encode(tree.image(node), tree.acls()));
    }
  }
  std::ranges::sort(parents_);
  parents_.erase(std::ranges::unique(parents_).begin(), parents_.end());
  for (const NodeIndex parent : parents_) {
    // The index may have been reused for another node. A node that never had children must have no children record.
    if (tree.nodes().is_used(parent) && tree.has_had_children(parent)) {
      put(RecordKind::children, tree.nodes().path(parent), encode(tree.children(parent)));
    }
  }
  std::vector<std::int64_t> ids(sessions_.begin(), sessions_.end());
  std::ranges::sort(ids);
  for (const std::int64_t id : ids) {
    const auto session = sessions.find(id);
    session == sessions.end() ? erase(RecordKind::session, session_key(id))
                              : put(RecordKind::session, session_key(id), encode(session->second));
  }
  put(RecordKind::state, {}, encode(state));
  nodes_.clear();
  parents_.clear();
  sessions_.clear();
  bytes_ = 0;
  rare_nodes_ = 0;
  ++step_;
  if (recent_.size() > kManyChanges) {
    recent_.clear();
  }
}

std::optional<StateRecord> UnsavedRecords::take_step(LogIndex durable, Tree& tree, group::RecordSpace space,
                                                     env::RecordBatch& batch) {
  if (steps_.empty()) {
    return std::nullopt;
  }
  Step& step = steps_.front();
  const StateRecord end = step.end;
  const LogIndex last_entry = end.ending ? end.index.next() : end.index;
  if (last_entry > durable) {
    return std::nullopt;
  }
  std::vector<Op> ops = std::exchange(step.ops, {});
  if (batch.ops.empty()) {
    batch.ops = std::move(ops);
  } else {
    std::ranges::move(ops, std::back_inserter(batch.ops));
  }
  erase_retired(step, tree, space.first(), batch);
  if (step.retired == 0) {
    steps_.pop_front();
  }
  return end;
}

/// A parent's pzxid changes in the same batch, because a replay of the entry finds only the remaining nodes.
void UnsavedRecords::erase_retired(Step& step, Tree& tree, const Buffer& prefix, env::RecordBatch& batch) {
  std::string last_parent;
  std::size_t bytes = 0;
  for (std::size_t count = 0; step.retired > 0 && count < kManyChanges && bytes < kManyChangedBytes; ++count) {
    const NodeTable::Retired node = tree.take_retired();
    --step.retired;
    bytes += node.path.size();
    batch.erase(record_key(prefix, RecordKind::node, node.path));
    const ByteView parent = parent_of(node.path).empty() ? ByteView("/") : parent_of(node.path);
    if (parent != last_parent) {
      last_parent = parent;
      batch.put(record_key(prefix, RecordKind::children, parent),
                Buffer::adopt(encode(ChildrenImage{step.end.ending->zxid, node.created_siblings})));
    }
  }
}

}  // namespace quorate::zookeeper::tree
