#pragma once
// The last accepted instance (data directory id and incarnation) of each other node, stored on disk. A node that
// restarts with an empty or outdated data directory has forgotten its votes and acknowledgements, and only other nodes
// can detect that. The file also has the state of this node's own disk (disk_state.h).
//
// Invariants:
// 1. An instance is durable here before its link comes up, and thus before any of its messages is delivered.
// 2. The file has two copies of its content, written sequentially. An incomplete write or damage in one copy loses no
//    recorded instance.
// 3. A start of a peer is forgotten only after that peer has compared it with its ancestry, and recorded the result.
// Owned by the node's host, on the loop. Format: docs/internals/formats/known_incarnations.md.

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/result.h"
#include "env/files.h"
#include "net/peer/disk_state.h"
#include "net/peer/process_instance.h"

namespace quorate::peer {

class KnownIncarnations {
 public:
  static constexpr std::size_t kMaxNodes = 320;  ///< the maximum number of peers at a time

  /// Creates a table that is not backed by a file.
  KnownIncarnations() = default;
  /// Loads the file, or creates it if it is missing. Blocking. Fails with ErrorCode::corrupt if both copies of the
  /// content are unreadable, and with ErrorCode::io or no_space on a file system error.
  [[nodiscard]] static Result<std::unique_ptr<KnownIncarnations>> open(env::FileSystem& files, std::string_view path);

  /// Sets the callbacks. `recorded` is called when a node's instance has become durable; the owner should then call
  /// record() again. `failed` is called if a write fails, after which no more instances can be recorded.
  void set_events(Callback<NodeId> recorded, Callback<const Error&> failed) {
    recorded_ = recorded;
    failed_ = failed;
  }

  /// The last accepted instance of `node`, even if it is not durable yet. Null if there is none.
  [[nodiscard]] const ProcessInstance* find(NodeId node) const;
  /// Records the instance. Returns true if it is durable already. Otherwise `recorded` is called once it is.
  /// `progress` is none if one of the two nodes keeps no ancestry.
  [[nodiscard]] bool record(NodeId node, const ProcessInstance& instance, std::optional<DiskProgress> progress = {});
  /// The starts of `node` that its disk must have, oldest first.
  [[nodiscard]] std::vector<SeenStart> seen_starts(NodeId node) const;
  /// Notes the progress that the last accepted instance reports on an established link. Does not write.
  void note_progress(NodeId node, DiskProgress progress);
  /// Removes a node that will never connect again.
  void forget(NodeId node);

  /// A change is durable after the next save.
  [[nodiscard]] DiskState& own() { return contents_.own; }
  /// True if this node has never met another one.
  [[nodiscard]] bool empty() const { return contents_.instances.empty(); }
  /// Writes everything, and then calls `recorded` for `waiting`. Until then, record() returns false for that node.
  void save(NodeId waiting);
  /// Writes everything if note_progress() has changed something, and no write is running.
  void save_progress();
  /// Like save(), but blocks. No other write may be running.
  [[nodiscard]] Status save_now();

 private:
  using Incarnations = std::map<NodeId, ProcessInstance>;

  /// The content of the file; empty if it was never written.
  struct Contents {
    std::uint64_t sequence = 0;
    Incarnations instances;
    std::map<NodeId, std::vector<SeenStart>> seen{};
    DiskState own{};
  };

  [[nodiscard]] static std::string encode(const Contents& kept);
  [[nodiscard]] static std::string encode_disks(const Contents& kept, std::size_t max_bytes);
  [[nodiscard]] static bool decode_disks(ByteView bytes, Contents& kept);
  /// Decodes one of the file's two copies. Fails with ErrorCode::newer_format if the copy has a critical field that
  /// this program does not know.
  [[nodiscard]] static Result<Contents> decode(ByteView copy);
  [[nodiscard]] Status read();
  [[nodiscard]] Status write_both_copies();
  void write();
  void write_copy(std::uint64_t copy);
  void on_written(std::uint64_t copy, Status status);

  Contents contents_;
  bool has_unsaved_progress_ = false;
  Callback<NodeId> recorded_;
  Callback<const Error&> failed_;
  std::vector<NodeId> waiting_;   ///< nodes whose new incarnation will be recorded by the next file write
  std::vector<NodeId> in_write_;  ///< nodes whose new incarnation is being written now
  std::string written_;           ///< the bytes of the write in progress
  ByteView written_view_;
  /// Null if nothing is stored on disk. Declared last: its destructor waits for a write that still reads `written_`.
  std::unique_ptr<env::File> file_;
};

}  // namespace quorate::peer
