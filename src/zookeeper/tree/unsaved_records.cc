#include "zookeeper/tree/unsaved_records.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::znode {
namespace {

using Op = env::RecordBatch::Op;

template <class Place>
void remove_duplicates(std::vector<Place>& places) {
  std::ranges::sort(places);
  const auto rest = std::ranges::unique(places);
  places.erase(rest.begin(), rest.end());
}

/// A client's writes come in runs, often to the same node or parent.
template <class Place>
void add_unless_last(std::vector<Place>& places, Place place) {
  if (places.empty() || places.back() != place) {
    places.push_back(place);
  }
}

}  // namespace

void UnsavedRecords::note(const Tree& tree, std::span<const Change> changes) {
  for (const Change& change : changes) {
    const std::size_t bytes = change.path.size() + tree.access().bytes(change.access);
    if (change.kind == Change::Kind::erased) {
      erased_.push_back({change.path, change.had_children});
      bytes_ += bytes;
    } else if (tree.nodes().is_used(change.node)) {
      note_node(change.node, bytes + tree.nodes().data(change.node).value_or(ByteView()).size());
    }
    if (change.parent != kNoNode) {
      add_unless_last(parents_, change.parent);
    }
  }
}

void UnsavedRecords::note_node(NodeIndex node, std::size_t bytes) {
  if (!nodes_.empty() && nodes_.back() == node) {
    bytes_ -= last_node_bytes_;  // the node gets only one record
  } else {
    nodes_.push_back(node);
  }
  bytes_ += bytes;
  last_node_bytes_ = bytes;
}

void UnsavedRecords::note_session(std::int64_t id) { add_unless_last(sessions_, id); }

bool UnsavedRecords::is_step_full() const {
  constexpr std::size_t kManyPlaces = 4096;
  constexpr std::size_t kManyBytes = 1U << 20;
  return nodes_.size() + erased_.size() + sessions_.size() >= kManyPlaces || bytes_ >= kManyBytes;
}

void UnsavedRecords::end_step(const StateRecord& state, const Tree& tree, const Sessions& sessions,
                              state::RecordSpace space) {
  const Buffer prefix = space.first();
  std::vector<Op>& ops = steps_.emplace_back(Step{.end = state, .ops = {}}).ops;
  const auto put = [&](RecordKind kind, ByteView name, std::string value) {
    ops.push_back({Op::Kind::put, record_key(prefix, kind, name), Buffer::adopt(std::move(value))});
  };
  const auto erase = [&](RecordKind kind, ByteView name) {
    ops.push_back({Op::Kind::erase, record_key(prefix, kind, name), {}});
  };
  // Erases first, because there may be new nodes at the same paths.
  for (const Erased& erased : std::exchange(erased_, {})) {
    erase(RecordKind::node, erased.path);
    if (erased.had_children) {
      erase(RecordKind::children, erased.path);
    }
  }
  remove_duplicates(nodes_);
  for (const NodeIndex node : nodes_) {
    if (tree.nodes().is_used(node)) {
      put(RecordKind::node, tree.nodes().path(node), encode(tree.image(node), tree.access()));
    }
  }
  remove_duplicates(parents_);
  for (const NodeIndex parent : parents_) {
    // The index may now belong to another node. If that node never had children, it must not get this record.
    if (tree.nodes().is_used(parent) && tree.children(parent).created != 0) {
      put(RecordKind::children, tree.nodes().path(parent), encode(tree.children(parent)));
    }
  }
  remove_duplicates(sessions_);
  for (const std::int64_t id : sessions_) {
    const auto session = sessions.find(id);
    session == sessions.end() ? erase(RecordKind::session, session_key(id))
                              : put(RecordKind::session, session_key(id), encode(session->second));
  }
  put(RecordKind::state, {}, encode(state));
  nodes_.clear();
  parents_.clear();
  sessions_.clear();
  bytes_ = 0;
}

std::optional<StateRecord> UnsavedRecords::take_step(LogIndex durable, env::RecordBatch& batch) {
  if (steps_.empty() || steps_.front().end.index > durable) {
    return std::nullopt;
  }
  Step step = std::move(steps_.front());
  steps_.pop_front();
  if (batch.ops.empty()) {
    batch.ops = std::move(step.ops);
  } else {
    std::ranges::move(step.ops, std::back_inserter(batch.ops));
  }
  return step.end;
}

}  // namespace quorate::znode
