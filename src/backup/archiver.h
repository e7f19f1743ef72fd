#pragma once
// Copies one service's snapshot and log from any member to a repository.
//
// Invariants:
//   1. Everything in one backup is from one timeline.
//   2. The log continues only with a member whose history has the last archived entry.
// Blocking. Each thread needs its own Archiver and Members.

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "backup/catalog.h"
#include "backup/upload_pace.h"

namespace quorate::backup {

class Members {
 public:
  virtual ~Members() = default;
  [[nodiscard]] virtual std::size_t size() const = 0;
  [[nodiscard]] virtual Result<Response> call(std::size_t member, const std::string& service, Request request) = 0;
};

class Archiver {
 public:
  /// Returns Part::version if this record has it.
  using VersionIn = std::optional<std::int64_t> (*)(ByteView key, ByteView value);

  /// `part` names the backup and the service. If it has no timeline, the first member to respond decides.
  Archiver(Members& members, ObjectStore& store, Part part)
      : members_(members), store_(store), part_(std::move(part)) {}

  /// The current position and time. With Part::lacks_quorum, selects the member that has applied the most.
  [[nodiscard]] Result<Response> head();
  /// The member that has responded last.
  [[nodiscard]] std::size_t member() const { return member_; }
  [[nodiscard]] Result<Part> save_snapshot(VersionIn version_in);

  /// Sets the entry after which save_log() continues. It must not be later than the snapshot.
  void begin_log(LogPoint after) { archived_ = after; }
  [[nodiscard]] LogPoint archived() const { return archived_; }
  /// Continues at the end of the log that an earlier process has written.
  [[nodiscard]] Status resume_log(const Window& window);
  /// Archives everything that is committed now. After an error, call it again unless has_gap().
  /// With a `pace`, the window of an idle cluster may stay as it is.
  [[nodiscard]] Status save_log(UploadPace* pace = nullptr);
  /// True if the last save_log() found that the members cannot continue the log. A new backup is needed.
  [[nodiscard]] bool has_gap() const { return has_gap_; }
  /// The report for all members, after a successful save_log().
  [[nodiscard]] Request report() const;

 private:
  /// Runs `attempt` with each member in turn, until it succeeds or the store fails.
  [[nodiscard]] Status with_any_member(const std::function<Status()>& attempt);
  [[nodiscard]] Result<Response> call(Request request);
  [[nodiscard]] Status copy_snapshot(PartWriter& out, VersionIn version_in);
  [[nodiscard]] Status copy_segment(const Response& head, bool skips_empty);

  Members& members_;
  ObjectStore& store_;
  Part part_;
  std::size_t member_ = 0;
  bool has_member_failed_ = false;  ///< in the last call()
  bool has_gap_ = false;
  LogPoint archived_;
  std::optional<Segment> last_segment_;
  std::uint64_t busy_rounds_ = 0;  ///< UploadPace::busy_rounds() before the last round that succeeded
};

}  // namespace quorate::backup
