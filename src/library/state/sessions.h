#pragma once
// The sessions of a group, with the replies that they remember (Ongaro's thesis, 6.3).
//
// Invariants:
//   1. The table depends only on the log. So the limits below are part of the format: they must be equal on all
//      members.
//   2. A sequence number counts as new only if the session has never applied a command with that number.
//   3. If there are too many sessions, the one that would expire first is evicted. If the replies use too much memory,
//      sessions with large replies are evicted first, so that one such session cannot displace all others.
// Times are log timestamps, in milliseconds. Owned by the apply worker.

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::library {

class Sessions {
 public:
  /// A session remembers the replies for this many of its most recent sequence numbers.
  static constexpr std::uint64_t kWindow = 64;
  static constexpr std::size_t kMaxSessions = 65'536;
  static constexpr std::uint64_t kMaxReplyBytes = 64U << 20;  ///< limit on the stored replies of all sessions together
  /// When kMaxReplyBytes is exceeded, sessions whose stored replies exceed this size are closed first.
  static constexpr std::uint64_t kLargeBytes = 1U << 20;

  struct Known {
    enum class Kind : std::uint8_t { is_new, completed, no_session, forgotten, too_early };
    Kind kind = Kind::is_new;
    const std::string* reply = nullptr;  ///< for `completed`; valid until the next change
  };

  /// Returns the new session's id. It is random, so a cluster from a backup does not repeat the old cluster's ids.
  [[nodiscard]] std::uint64_t open(std::uint64_t random, std::uint64_t timeout_ms, std::uint64_t now_ms);
  void close(std::uint64_t id);
  void expire(std::uint64_t now_ms);
  /// Checks whether the session has already applied the command `number`. A new command is `too_early` until the
  /// session has applied the number `after` or a higher one. Also renews the session.
  [[nodiscard]] Known look_up(std::uint64_t id, std::uint64_t number, std::uint64_t now_ms, std::uint64_t after = 0);
  /// Stores the reply to the command `number`. Call only after look_up() has returned `is_new`.
  void remember(std::uint64_t id, std::uint64_t number, std::string reply);

  void write(codec::Writer& out) const;
  /// Reads the output of write() into this table, which must lack those sessions. Invalid bytes put `in` into its
  /// failed state.
  void read(codec::Reader& in);

  /// Writes the sessions that were opened, used or closed since forget_changes().
  void write_changes(codec::Writer& out) const;
  /// Applies the output of write_changes().
  void read_changes(codec::Reader& in);
  /// Call it at each save, because the table remembers its changes until then.
  void forget_changes();

 private:
  struct Session {
    std::uint64_t timeout_ms = 0;
    std::uint64_t expires_ms = 0;
    std::map<std::uint64_t, std::string> replies{};  ///< by the command's sequence number
    std::uint64_t reply_bytes = 0;
    bool is_changed = false;  ///< its id is in `changed_`
  };

  static void write_session(codec::Writer& out, std::uint64_t id, const Session& session);
  void note_change(std::uint64_t id, Session& session);
  void set_reply_bytes(std::uint64_t id, Session& session, std::uint64_t bytes);

  std::map<std::uint64_t, Session> sessions_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> by_expiry_;  ///< (expires_ms, id) of each session
  std::set<std::pair<std::uint64_t, std::uint64_t>> large_;      ///< (reply_bytes, id) of sessions above kLargeBytes
  std::uint64_t reply_bytes_ = 0;
  std::vector<std::uint64_t> changed_;
};

}  // namespace quorate::library
