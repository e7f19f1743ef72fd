#include "zookeeper/files/format/snapshot.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "codec/quoted.h"
#include "group/state_machine/offline_state.h"
#include "zookeeper/files/format/checksums.h"
#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper::files {
namespace {

constexpr std::int32_t kSnapshotMagic = 0x5A4B534E;  // "ZKSN"
constexpr std::int32_t kSnapshotVersion = 2;
constexpr std::int64_t kOpenList = -1;  // the open ACL, which is not in the file's ACL table
constexpr ByteView kLastPath = "/";     // end marker after the last node (the root's path is stored as "")
constexpr std::size_t kSealBytes = 13;  // the checksum, then "/" with its length
constexpr std::size_t kWriteBytes = 1U << 20;

std::unexpected<Error> damaged(std::uint64_t offset, const std::string& what) {
  return fail(ErrorCode::corrupt, "damaged at offset " + std::to_string(offset) + ": " + what);
}

/// A buffered reader that keeps a running checksum of the bytes consumed.
class FileBytes {
 public:
  explicit FileBytes(const std::function<Result<std::string>()>& read) : read_(read) {}

  /// Reads until at least `bytes` bytes are buffered. Returns false if the file ends first.
  [[nodiscard]] Result<bool> has(std::size_t bytes) {
    while (view().size() < bytes) {
      const Result<std::string> more = read_();
      QUORATE_TRY(more);
      if (more->empty()) {
        return false;
      }
      rest_.erase(0, std::exchange(used_, 0));
      rest_ += *more;
    }
    return true;
  }
  [[nodiscard]] ByteView view() const { return ByteView(rest_).substr(used_); }
  void use(std::size_t bytes) {
    sum_ = adler32(view().substr(0, bytes), sum_);
    used_ += bytes;
    offset_ += bytes;
  }
  [[nodiscard]] std::uint64_t offset() const { return offset_; }

  [[nodiscard]] Status use_seal() {
    const Result<bool> is_there = has(kSealBytes);
    QUORATE_TRY(is_there);
    if (!*is_there) {
      return damaged(offset_, "the file ends before its checksum");
    }
    const std::uint32_t expected = sum_;
    tree::JuteReader in(view().substr(0, kSealBytes));
    if (in.int64() != expected || in.string() != kLastPath) {
      return damaged(offset_, "the checksum is wrong");
    }
    use(kSealBytes);
    return {};
  }

 private:
  const std::function<Result<std::string>()>& read_;
  std::string rest_;
  std::size_t used_ = 0;
  std::uint64_t offset_ = 0;
  std::uint32_t sum_ = 1;
};

}  // namespace

// ---- reading --------------------------------------------------------------------------------------------------

Result<std::size_t> SnapshotReader::take(ByteView bytes) {
  std::size_t taken = 0;
  while (part_ != Part::end) {
    tree::JuteReader in(bytes.substr(taken));
    if (!take_one(in)) {
      break;
    }
    taken = bytes.size() - in.remaining();
  }
  QUORATE_TRY(outcome_);
  if (part_ != Part::end && bytes.size() - taken > kMaxRecordBytes) {
    return fail(ErrorCode::corrupt,
                "a record is unreadable, or has more than " + std::to_string(kMaxRecordBytes) + " bytes");
  }
  return taken;
}

bool SnapshotReader::refuse(const std::string& reason) {
  outcome_ = fail(ErrorCode::corrupt, reason);
  return false;
}

bool SnapshotReader::take_one(tree::JuteReader& in) {
  switch (part_) {
    case Part::session_count:
    case Part::list_count:
      left_ = in.int32();
      part_ = in.ok() ? static_cast<Part>(std::to_underlying(part_) + 1) : part_;
      return in.ok();
    case Part::sessions: {
      if (left_ <= 0) {
        part_ = Part::list_count;
        return true;
      }
      const std::int64_t id = in.int64();
      const std::int32_t timeout_ms = in.int32();
      if (!in.ok()) {
        return false;
      }
      --left_;
      return state_.sessions.emplace(id, timeout_ms).second ||
             refuse("the session 0x" + hex(static_cast<std::uint64_t>(id)) + " occurs twice");
    }
    case Part::lists: {
      if (left_ <= 0) {
        part_ = Part::nodes;
        return true;
      }
      const std::int64_t id = in.int64();
      const tree::Acl list = tree::take_acl(in);
      if (!in.ok()) {
        return false;
      }
      --left_;
      return lists_.emplace(id, state_.tree.acls().use(list)).second ||
             refuse("the ACL " + std::to_string(id) + " occurs twice");
    }
    case Part::nodes: return take_node(in);
    case Part::end: return false;
  }
  return false;
}

bool SnapshotReader::take_node(tree::JuteReader& in) {
  const ByteView path = in.string();
  if (in.ok() && path == kLastPath) {
    state_.tree.finish_restore();
    for (const auto& [id, list] : lists_) {
      state_.tree.acls().release(list);
    }
    part_ = Part::end;
    return true;
  }
  tree::NodeImage image;
  const std::optional<ByteView> data = in.buffer();
  const std::int64_t list = in.int64();
  image.czxid = in.int64();
  image.mzxid = in.int64();
  image.ctime_ms = in.int64();
  image.mtime_ms = in.int64();
  image.version = in.int32();
  const auto created_children = static_cast<std::uint32_t>(in.int32());
  image.aversion = in.int32();
  image.owner = in.int64();
  const std::int64_t pzxid = in.int64();
  if (!in.ok()) {
    return false;
  }
  if (data) {
    image.data = std::string(*data);
  }
  const std::string name(path.empty() ? kLastPath : path);
  if (std::max({image.czxid, image.mzxid, pzxid}) > group::kMaxRestoredVersion) {
    return refuse("a zxid of the node " + codec::quoted(name) + " exceeds 0x" + hex(group::kMaxRestoredVersion));
  }
  if (const auto known = lists_.find(list); list == kOpenList || known != lists_.end()) {
    image.acl = list == kOpenList ? tree::kOpenAcl : known->second;
    state_.tree.acls().use_again(image.acl);
  } else {
    image.acl = state_.tree.acls().use(missing_acl());
    state_.without_acl.push_back(name);
  }
  if (!state_.tree.restore(name, image) || !state_.tree.restore(name, tree::ChildrenImage{pzxid, created_children})) {
    return refuse("the path " + codec::quoted(name) + " is malformed, or its parent is missing or ephemeral");
  }
  // Only the few built-in nodes exist before their records. So this notices a repetition at most that much later.
  return ++node_records_ <= state_.tree.nodes().size() || refuse("the node " + codec::quoted(name) + " occurs twice");
}

Status read_snapshot_file(const std::function<Result<std::string>()>& read, ServerState& state) {
  constexpr std::size_t kHeaderBytes = 16;
  FileBytes file(read);
  const Result<bool> has_header = file.has(kHeaderBytes);
  QUORATE_TRY(has_header);
  tree::JuteReader header(file.view());
  if (!*has_header || header.int32() != kSnapshotMagic || header.int32() != kSnapshotVersion) {
    return damaged(0, "not a ZooKeeper snapshot");
  }
  file.use(kHeaderBytes);
  SnapshotReader records(state);
  while (true) {
    const Result<std::size_t> taken = records.take(file.view());
    if (!taken) {
      return damaged(file.offset(), taken.error().text);
    }
    file.use(*taken);
    if (records.is_complete()) {
      break;
    }
    // An incomplete record is parsed again. Doubling its bytes keeps the total time linear.
    const std::size_t incomplete = file.view().size();
    QUORATE_TRY(file.has(2 * incomplete + 1));
    if (file.view().size() == incomplete) {
      return damaged(file.offset(), "the file ends here, or the record cannot be read");
    }
  }
  QUORATE_TRY(file.use_seal());
  // Later versions add a digest (3.6) and the last zxid (3.9). Each has a checksum, and may be missing.
  constexpr std::size_t kDigestBytes = 20;
  constexpr std::size_t kZxidBytes = 8;
  constexpr std::size_t kAllBytes = kDigestBytes + kZxidBytes + 2 * kSealBytes;
  const Result<bool> has_too_many = file.has(kAllBytes + 1);
  QUORATE_TRY(has_too_many);
  for (const std::size_t bytes : {kDigestBytes, kZxidBytes}) {
    if (const std::size_t left = file.view().size(); left == bytes + kSealBytes || left == kAllBytes) {
      file.use(bytes);
      QUORATE_TRY(file.use_seal());
    }
  }
  return file.view().empty() ? Status() : damaged(file.offset(), "unexpected bytes after the end of the snapshot");
}

// ---- writing --------------------------------------------------------------------------------------------------

void SnapshotWriter::sum() {
  const std::string bytes = out_.take();
  sum_ = adler32(bytes, sum_);
  summed_ += bytes;
}

void SnapshotWriter::seal() {
  sum();
  out_.int64(sum_);
  out_.string(kLastPath);
}

std::string SnapshotWriter::take() {
  sum();
  return std::exchange(summed_, {});
}

void SnapshotWriter::begin(const std::map<std::int64_t, std::int32_t>& sessions, const std::set<tree::AclId>& lists,
                           const tree::AclTable& acl) {
  out_.int32(kSnapshotMagic);
  out_.int32(kSnapshotVersion);
  out_.int64(-1);
  out_.count(sessions.size());
  for (const auto& [id, timeout_ms] : sessions) {
    out_.int64(id);
    out_.int32(timeout_ms);
  }
  out_.count(lists.size() - lists.count(tree::kOpenAcl));
  for (const tree::AclId id : lists) {
    if (id != tree::kOpenAcl) {
      out_.int64(id);
      out_.encoded(tree::encode_acl(acl.list(id)));
    }
  }
}

void SnapshotWriter::add(ByteView path, const tree::NodeImage& node, const tree::ChildrenImage& children) {
  out_.string(path == "/" ? ByteView() : path);
  out_.buffer(node.data);
  out_.int64(node.acl == tree::kOpenAcl ? kOpenList : std::int64_t{node.acl});
  for (const std::int64_t value : {node.czxid, node.mzxid, node.ctime_ms, node.mtime_ms}) {
    out_.int64(value);
  }
  out_.int32(node.version);
  out_.int32(static_cast<std::int32_t>(children.created));
  out_.int32(node.aversion);
  out_.int64(node.owner);
  out_.int64(children.zxid);
  digest_ += digest_of(path, node, children);
}

void SnapshotWriter::finish(std::int64_t zxid) {
  out_.string(kLastPath);
  seal();
  out_.int64(zxid);
  out_.int32(kDigestVersion);
  out_.int64(static_cast<std::int64_t>(digest_));
  seal();
  out_.int64(zxid);
  seal();
}

Status write_snapshot_file(const SnapshotContent& content, const std::function<Status(ByteView)>& write) {
  const tree::Tree& tree = content.tree;
  std::set<tree::AclId> lists;
  visit_nodes(tree, [&](const std::string&, tree::NodeIndex node) { lists.insert(tree.nodes().at(node).acl); });
  SnapshotWriter out;
  out.begin(content.sessions, lists, tree.acls());
  Status status;
  visit_nodes(tree, [&](const std::string& path, tree::NodeIndex node) {
    out.add(path, tree.image(node), tree.children(node));
    if (status && out.size() >= kWriteBytes) {
      status = write(out.take());
    }
  });
  out.finish(content.zxid);
  return status ? write(out.take()) : status;
}

std::string snapshot_name(std::int64_t zxid) { return "snapshot." + hex(static_cast<std::uint64_t>(zxid)); }

}  // namespace quorate::zookeeper::files
