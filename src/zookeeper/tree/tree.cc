#include "zookeeper/tree/tree.h"

#include <utility>

#include "base/assert.h"
#include "zookeeper/tree/frozen_nodes.h"
#include "zookeeper/tree/path.h"

namespace quorate::zookeeper::tree {
namespace {

/// Maps an owner to the key of its list of owned nodes. All containers share one list, and all TTL nodes share another.
std::int64_t list_of(std::int64_t owner) {
  return (owner & Tree::kTimeToLive) == Tree::kTimeToLive ? Tree::kTimeToLive : owner;
}

std::int64_t size_of(const std::optional<ByteView>& data) { return data ? static_cast<std::int64_t>(data->size()) : 0; }

NodeHistory history_of(const NodeImage& image) {
  return {.czxid = image.czxid,
          .mzxid = image.mzxid,
          .ctime_ms = image.ctime_ms,
          .mtime_ms = image.mtime_ms,
          .version = image.version};
}

std::int32_t next_version(std::int32_t version) {
  const auto next = static_cast<std::int32_t>(static_cast<std::uint32_t>(version) + 1);
  return next == -1 ? 0 : next;  // -1 means "any version" in requests
}

}  // namespace

bool Tree::is_session(std::int64_t owner) { return owner != 0 && owner != kContainer && list_of(owner) != kTimeToLive; }

Tree::Tree(HashKey hash_key) : nodes_(hash_key), acls_(hash_key) {
  const NodeIndex zookeeper = nodes_.add(kRoot, "zookeeper", {}, ByteView());
  static_cast<void>(nodes_.add(zookeeper, "quota", {}, ByteView()));
  nodes_.at(nodes_.add(zookeeper, "config", {}, ByteView())).acl = kReadOnlyAcl;
  for (const NodeIndex node : {kRoot, zookeeper, nodes_.find(kQuotaRoot), nodes_.find(kConfigPath)}) {
    acls_.use_again(nodes_.at(node).acl);
  }
}

Stat Tree::stat(NodeIndex index) const {
  const NodeContent content = nodes_.content(index);
  const NodeHistory& history = content.history;
  const NodeExtra extra = nodes_.extra(index, history);
  return {.czxid = history.czxid,
          .mzxid = history.mzxid,
          .ctime_ms = history.ctime_ms,
          .mtime_ms = history.mtime_ms,
          .version = history.version,
          // cversion counts child creations plus deletions. Only creations are stored, because sequential names are
          // numbered by them.
          .cversion = static_cast<std::int32_t>(2 * extra.created_children - extra.child_count),
          .aversion = extra.aversion,
          .ephemeral_owner = is_session(extra.owner) ? extra.owner : 0,
          .data_length = static_cast<std::int32_t>(size_of(content.data)),
          .child_count = static_cast<std::int32_t>(extra.child_count),
          .pzxid = extra.pzxid};
}

Usage Tree::usage_of(NodeIndex top) const {
  Usage usage;
  std::vector<NodeIndex> left{top};
  while (!left.empty()) {
    const NodeIndex node = left.back();
    left.pop_back();
    ++usage.count;
    usage.bytes += size_of(nodes_.data(node));
    for (NodeIndex child = nodes_.extra(node).first_child; child != kNoNode; child = nodes_.at(child).next) {
      left.push_back(child);
    }
  }
  return usage;
}

std::uint64_t Tree::count_below(NodeIndex node) const {
  if (node == kRoot) {
    return nodes_.size() - 1;
  }
  std::uint64_t count = 0;
  std::vector<NodeIndex> left{node};
  while (!left.empty()) {
    const NodeExtra extra = nodes_.extra(left.back());
    left.pop_back();
    count += extra.child_count;
    for (NodeIndex child = extra.first_child; child != kNoNode; child = nodes_.at(child).next) {
      if (nodes_.at(child).extra != 0) {  // a node without a NodeExtra has no children
        left.push_back(child);
      }
    }
  }
  return count;
}

std::vector<NodeIndex> Tree::owned_by(std::int64_t owner) const {
  std::vector<NodeIndex> nodes;
  const auto found = owned_.find(owner);
  for (NodeIndex node = found == owned_.end() ? kNoNode : found->second; node != kNoNode;
       node = nodes_.extra(node).next_owned) {
    nodes.push_back(node);
  }
  return nodes;
}

NodeIndex Tree::first_owned(std::int64_t owner) const {
  const auto found = owned_.find(owner);
  return found == owned_.end() ? kNoNode : found->second;
}

const std::shared_ptr<FrozenReaders>& Tree::frozen_readers() const {
  if (frozen_readers_ == nullptr) {
    frozen_readers_ = std::make_shared<FrozenReaders>();
  }
  return frozen_readers_;
}

// ---- changes --------------------------------------------------------------------------------------------------

void Tree::before_change(NodeIndex node) {
  if (frozen_readers_ != nullptr && !frozen_readers_->empty()) {
    frozen_readers_->before_change(nodes_, node);
  }
}

void Tree::charge(NodeIndex node, ByteView path) {
  // The Change, the Undo, the list of unsaved records and the record each hold the path. The data only moves to the
  // Undo.
  constexpr std::uint64_t kPathCopies = 4;
  constexpr std::uint64_t kFixedBytes = 512;
  meter_.charge({.work = nodes_.data(node).value_or(ByteView()).size() / kBytesPerWork,
                 .bytes = kFixedBytes + kPathCopies * path.size()});
}

NodeIndex Tree::create(NodeIndex parent, ByteView path, std::optional<ByteView> data, AclId acl, std::int64_t owner,
                       Stamp stamp) {
  const ChildrenImage before = children(parent);
  if (undo_) {
    undo_->push_back({.kind = Change::Kind::created, .path = std::string(path), .siblings = before});
    if (const NodeIndex usage = usage_node_of(path); usage != kNoNode) {
      undo_->back().usage = image(usage);
    }
  }
  const NodeIndex node = link(parent, path,
                              {.czxid = stamp.zxid,
                               .mzxid = stamp.zxid,
                               .ctime_ms = stamp.time_ms,
                               .mtime_ms = stamp.time_ms,
                               .owner = owner,
                               .acl = acl},
                              data);
  set_children(parent, {stamp.zxid, before.created + 1});
  note(Change::Kind::created, node, path);
  return node;
}

void Tree::erase(NodeIndex node, Stamp stamp) {
  const NodeIndex parent = nodes_.at(node).parent;
  const std::string path = nodes_.path(node);
  const ChildrenImage before = children(parent);
  note(Change::Kind::erased, node, path);
  if (undo_) {
    charge(node, path);
    const Quotas::Quota* const quota = quotas_.find(Quotas::target_of_limits(path));
    undo_->push_back({Change::Kind::erased, node, path, image(node), children(node), before,
                      quota == nullptr ? std::nullopt : std::optional(*quota)});
  }
  acls_.release(nodes_.at(node).acl);
  unlink(node, path);
  nodes_.remove(node);
  set_children(parent, {stamp.zxid, before.created});
}

void Tree::retire(NodeIndex node, Stamp stamp) {
  QUORATE_ASSERT(!undo_, "a multi retires no node", node);
  const std::string path = nodes_.path(node);
  if (has_had_children(node) || !Quotas::target_of_limits(path).empty()) {
    erase(node, stamp);  // further records must change together with this one
    return;
  }
  const NodeIndex parent = nodes_.at(node).parent;
  note(Change::Kind::erased, node, path);
  changes_.back().is_retired = true;
  acls_.release(nodes_.at(node).acl);
  unlink(node, path);
  nodes_.retire(node);
  set_children(parent, {stamp.zxid, children(parent).created});
}

void Tree::set_data(NodeIndex index, ByteView path, std::optional<ByteView> data, Stamp stamp) {
  if (undo_) {
    charge(index, path);
    undo_->push_back({.kind = Change::Kind::data_set, .path = std::string(path), .image = image(index)});
  }
  before_change(index);
  NodeContent before = nodes_.content(index);
  const std::int64_t more = size_of(data) - size_of(before.data);
  NodeHistory& history = before.history;
  history.mzxid = stamp.zxid;
  history.mtime_ms = stamp.time_ms;
  history.version = next_version(history.version);
  nodes_.change(index, history, data);
  account(path, {0, more});
  note(Change::Kind::data_set, index, path);
}

void Tree::set_acl(NodeIndex index, AclId acl) {
  QUORATE_ASSERT(!undo_, "a multi never changes ACLs", index);
  before_change(index);
  Node& node = nodes_.at(index);
  acls_.release(std::exchange(node.acl, acl));
  NodeExtra& extra = nodes_.mutable_extra(index);
  extra.aversion = next_version(extra.aversion);
  note(Change::Kind::acl_set, index, nodes_.path(index));
}

void Tree::set_aversion(NodeIndex node, std::int32_t version) {
  before_change(node);
  nodes_.mutable_extra(node).aversion = version;
}

void Tree::set_version(NodeIndex node, std::int32_t version) {
  before_change(node);
  NodeHistory history = nodes_.history(node);
  history.version = version;
  nodes_.change(node, history, nodes_.data(node));
}

void Tree::roll_back() {
  for (; !undo_->empty(); undo_->pop_back()) {
    const Undo& undo = undo_->back();
    const NodeIndex node = nodes_.find(undo.path);
    const NodeIndex parent = nodes_.find(parent_of(undo.path));
    switch (undo.kind) {
      case Change::Kind::created:
        acls_.release(nodes_.at(node).acl);
        unlink(node, undo.path);
        nodes_.remove(node);
        nodes_.reclaim(node);
        set_children(parent, undo.siblings);
        if (undo.usage) {
          nodes_.change(usage_node_of(undo.path), history_of(*undo.usage), undo.usage->data);
        }
        break;
      case Change::Kind::erased: {
        acls_.use_again(undo.image.acl);
        nodes_.reclaim(undo.node);
        const NodeIndex again = link(parent, undo.path, undo.image, undo.image.data, undo.quota);
        QUORATE_ASSERT(again == undo.node, "a node comes back at its index: see Change::node", again, undo.node);
        set_children(again, undo.children);
        set_children(parent, undo.siblings);
        break;
      }
      case Change::Kind::data_set: {
        const std::int64_t more = size_of(undo.image.data) - size_of(nodes_.data(node));
        nodes_.change(node, history_of(undo.image), undo.image.data);
        account(undo.path, {0, more});
        break;
      }
      case Change::Kind::acl_set: QUORATE_UNREACHABLE("see set_acl()");
    }
  }
  undo_.reset();
  changes_.clear();
  exceeded_quotas_.clear();
}

void Tree::finish() {
  changes_.clear();
  exceeded_quotas_.clear();
  counted_ = visited_ = 0;
  meter_ = CostMeter();
  acls_.sweep();
}

void Tree::note(Change::Kind kind, NodeIndex node, ByteView path) {
  const bool has_parent = node != kRoot && (kind == Change::Kind::created || kind == Change::Kind::erased);
  const NodeIndex parent = has_parent ? nodes_.at(node).parent : kNoNode;
  changes_.push_back({.kind = kind,
                      .path = std::string(path),
                      .node = node,
                      .acl = nodes_.at(node).acl,
                      .had_children = kind == Change::Kind::erased && has_had_children(node),
                      .parent = parent,
                      .parent_acl = has_parent ? nodes_.at(parent).acl : kOpenAcl});
}

NodeIndex Tree::link(NodeIndex parent, ByteView path, const NodeImage& image, std::optional<ByteView> data,
                     const std::optional<Quotas::Quota>& quota) {
  before_change(parent);
  child_list_cache_.invalidate(parent);
  const NodeIndex index = nodes_.add(parent, name_of(path), history_of(image), data);
  nodes_.at(index).acl = image.acl;
  if (image.aversion != 0) {
    nodes_.mutable_extra(index).aversion = image.aversion;
  }
  if (image.owner != 0) {
    own(index, image.owner);
  }
  const ByteView target = Quotas::target_of_limits(path);
  if (quota) {
    quotas_.add(target) = *quota;
    show_usage(target, quota->usage);
  } else if (!target.empty() && !is_restoring_) {
    begin_quota(target, data.value_or(ByteView()));
  }
  account(path, {1, size_of(data)});
  return index;
}

void Tree::unlink(NodeIndex node, ByteView path) {
  if (frozen_readers_ != nullptr && !frozen_readers_->empty()) {
    frozen_readers_->before_removal(nodes_, node);
  }
  child_list_cache_.invalidate(nodes_.at(node).parent);
  account(path, {-1, -size_of(nodes_.data(node))});
  if (const ByteView target = Quotas::target_of_limits(path); !target.empty()) {
    quotas_.remove(target);
    if (const NodeIndex usage = nodes_.find(Quotas::usage_path(target)); usage != kNoNode) {
      // With the quota gone, the usage node's data is no longer recomputed, so its last value must be saved now.
      note(Change::Kind::data_set, usage, Quotas::usage_path(target));
    }
  }
  if (nodes_.extra(node).owner != 0) {
    disown(node);
  }
}

void Tree::set_children(NodeIndex node, const ChildrenImage& children) {
  before_change(node);
  NodeExtra& extra = nodes_.mutable_extra(node);
  extra.pzxid = children.zxid;
  extra.created_children = children.created;
}

void Tree::own(NodeIndex node, std::int64_t owner) {
  NodeExtra& extra = nodes_.mutable_extra(node);
  NodeIndex& first = owned_[list_of(owner)];
  extra.owner = owner;
  extra.next_owned = first;
  if (first != kNoNode) {
    nodes_.mutable_extra(first).previous_owned = node;
  }
  first = node;
  ephemerals_ += is_session(owner) ? 1 : 0;
}

void Tree::disown(NodeIndex node) {
  const NodeExtra extra = nodes_.extra(node);
  if (extra.next_owned != kNoNode) {
    nodes_.mutable_extra(extra.next_owned).previous_owned = extra.previous_owned;
  }
  if (extra.previous_owned != kNoNode) {
    nodes_.mutable_extra(extra.previous_owned).next_owned = extra.next_owned;
  } else if (extra.next_owned != kNoNode) {
    owned_[list_of(extra.owner)] = extra.next_owned;
  } else {
    owned_.erase(list_of(extra.owner));
  }
  ephemerals_ -= is_session(extra.owner) ? 1 : 0;
}

// ---- quotas ---------------------------------------------------------------------------------------------------

void Tree::account(ByteView path, Usage more) {
  if (is_restoring_ || quotas_.empty()) {
    return;
  }
  for (auto* above = quotas_.nearest(path); above != nullptr; above = quotas_.nearest(parent_of(above->first))) {
    auto& [target, quota] = *above;
    meter_.charge({.work = target.size()});  // show_usage() looks up each component of the path
    update(target, quota, {quota.limits, {quota.usage.count + more.count, quota.usage.bytes + more.bytes}});
    show_usage(target, quota.usage);
  }
  if (const ByteView limited = Quotas::target_of_limits(path); !limited.empty() && more.count == 0) {
    Quotas::Quota& quota = quotas_.add(limited);
    update(std::string(limited), quota,
           {QuotaLimits::parse(nodes_.data(nodes_.find(path)).value_or(ByteView())), quota.usage});
  }
  const ByteView shown = Quotas::target_of_usage(path);
  if (Quotas::Quota* const quota = quotas_.find(shown); quota != nullptr && more.count >= 0) {
    show_usage(shown, quota->usage);
  }
}

void Tree::begin_quota(ByteView target, ByteView limits) {
  const NodeIndex top = nodes_.find(target);
  const Usage usage = top == kNoNode ? Usage() : usage_of(top);
  counted_ += static_cast<std::uint64_t>(usage.count);
  visited_ += static_cast<std::uint64_t>(usage.count);
  update(std::string(target), quotas_.add(target), {QuotaLimits::parse(limits), usage});
  show_usage(target, usage);
}

void Tree::update(const std::string& target, Quotas::Quota& quota, const Quotas::Quota& after) {
  if (after.is_above_soft_limit() && !quota.is_above_soft_limit()) {
    exceeded_quotas_.push_back({.path = target, .usage = after.usage, .limit = after.limits.soft});
  }
  quota = after;
}

void Tree::show_usage(ByteView target, const Usage& usage) {
  // Write the usage to the quota's statistics znode. Only its data changes: its stat stays the same, and no watch
  // fires.
  if (const NodeIndex node = nodes_.find(Quotas::usage_path(target)); node != kNoNode) {
    before_change(node);
    nodes_.change(node, nodes_.history(node), Quotas::usage_text(usage));
  }
}

NodeIndex Tree::usage_node_of(ByteView path) const {
  const ByteView target = Quotas::target_of_limits(path);
  return target.empty() ? kNoNode : nodes_.find(Quotas::usage_path(target));
}

bool Tree::exceeds_quota(ByteView path, Usage more) {
  const auto* const nearest = quotas_.nearest(path);
  if (nearest == nullptr) {
    return false;
  }
  const auto& [limits, usage] = nearest->second;
  const Usage& limit = limits.hard;
  const bool exceeds_count = more.count > 0 && limit.count >= 0 && usage.count + more.count > limit.count;
  const bool exceeds_bytes = more.bytes > 0 && limit.bytes >= 0 && usage.bytes + more.bytes > limit.bytes;
  return exceeds_count || exceeds_bytes;
}

// ---- records --------------------------------------------------------------------------------------------------

NodeImage Tree::image(NodeIndex index) const {
  const NodeContent content = nodes_.content(index);
  const NodeHistory& history = content.history;
  const NodeExtra extra = nodes_.extra(index, history);
  return {.czxid = history.czxid,
          .mzxid = history.mzxid,
          .ctime_ms = history.ctime_ms,
          .mtime_ms = history.mtime_ms,
          .version = history.version,
          .aversion = extra.aversion,
          .owner = extra.owner,
          .acl = nodes_.at(index).acl,
          .data = content.data.transform([](ByteView data) { return std::string(data); })};
}

ChildrenImage Tree::children(NodeIndex node) const {
  const NodeExtra extra = nodes_.extra(node);
  return {extra.pzxid, extra.created_children};
}

bool Tree::has_had_children(NodeIndex node) const {
  const ChildrenImage now = children(node);
  return now.created != 0 || now.zxid != nodes_.history(node).czxid;
}

bool Tree::restore(ByteView path, const NodeImage& image) {
  is_restoring_ = true;
  const NodeIndex parent = nodes_.find(parent_of(path));
  if (!is_well_formed_path(path) || parent == kNoNode || is_session(nodes_.extra(parent).owner)) {
    return false;
  }
  const NodeIndex node = nodes_.find(path);
  if (node == kNoNode) {
    static_cast<void>(link(parent, path, image, image.data));
    return true;
  }
  // Only the built-in nodes exist before they are restored. Update such a node in place.
  acls_.release(std::exchange(nodes_.at(node).acl, image.acl));
  nodes_.mutable_extra(node).aversion = image.aversion;
  nodes_.change(node, history_of(image), image.data);
  return true;
}

bool Tree::restore(ByteView path, const ChildrenImage& children) {
  const NodeIndex node = nodes_.find(path);
  if (node != kNoNode) {
    set_children(node, children);
  }
  return node != kNoNode;
}

void Tree::finish_restore() {
  is_restoring_ = false;
  std::vector<NodeIndex> left{nodes_.find(kQuotaRoot)};
  while (!left.empty()) {
    const NodeIndex node = left.back();
    left.pop_back();
    const std::string path = nodes_.path(node);
    if (const ByteView target = Quotas::target_of_limits(path); !target.empty()) {
      begin_quota(target, nodes_.data(node).value_or(ByteView()));
    }
    for (NodeIndex child = nodes_.extra(node).first_child; child != kNoNode; child = nodes_.at(child).next) {
      left.push_back(child);
    }
  }
  finish();
}

void Tree::hash_into(Hasher& hasher) const {
  // A restore changes the order of siblings, so the node hashes are summed to make the result order-independent.
  struct Hashed {
    NodeIndex node = kNoNode;
    std::uint64_t path = 0;
  };
  std::uint64_t sum = 0;
  std::vector<Hashed> left{{kRoot, 0}};
  while (!left.empty()) {
    const Hashed top = left.back();
    left.pop_back();
    JuteWriter bytes;
    stat(top.node).write(bytes);
    bytes.int64(nodes_.extra(top.node).owner);
    bytes.buffer(nodes_.data(top.node));
    bytes.encoded(encode_acl(acl_of(top.node)));
    Hasher one;
    one.add(top.path);
    one.add(bytes.view());
    sum += one.value();
    for (NodeIndex child = nodes_.extra(top.node).first_child; child != kNoNode; child = nodes_.at(child).next) {
      Hasher path;
      path.add(top.path);
      path.add(nodes_.name(child));
      left.push_back({child, path.value()});
    }
  }
  hasher.add(sum);
  hasher.add(std::uint64_t{nodes_.size()});
}

}  // namespace quorate::zookeeper::tree
