#pragma once
// Reads the keys of a replica that is set aside, one page at a time.
//
// Like an unsafe recovery, it reads the replica with its whole log: any entry may have been acknowledged. Of a
// transactional key it returns the latest committed value.
// The caller polls, and one page is read at a time. Owned by the key space, on the loop.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "ranges/service/local/local_ranges.h"

namespace quorate::ranges {

class SetAsideReader {
 public:
  SetAsideReader(Context& context, LocalRanges& ranges) : context_(context), ranges_(ranges) {}

  /// Returns the user's keys from `from` on in Reply::pairs. Reply::next is the `from` of the next page, or empty after
  /// the last one. ErrorCode::busy: the page is being read, so call again.
  [[nodiscard]] Result<Reply> read_page(RangeId range, ByteView from);

 private:
  struct Page {
    RangeId range;
    std::string from;  ///< as requested
    Copy copy;         ///< the interval that is read, with the log index at which the replica has it
    bool is_last_copy = false;
    bool is_reading = false;
    std::optional<Result<Reply>> result{};
  };

  [[nodiscard]] bool is_raw() const { return context_.options.kind == KeySpaceKind::raw; }
  void begin(const LocalRange& range, ByteView from);
  void work(std::uint64_t);
  void work_soon(std::uint64_t) { timer_.arm_no_later_than(context_.now()); }
  void on_entries(std::uint64_t, Status fetched);
  void on_page(std::uint64_t, Result<env::RecordPage> page);
  [[nodiscard]] Result<Reply> reply_of(env::RecordPage page) const;
  [[nodiscard]] mvcc::Scan transactional_scan() const;

  Context& context_;
  LocalRanges& ranges_;
  std::optional<Page> page_;
  std::unique_ptr<LogReplay> replay_;  ///< kept for the next page of the same copy
  env::Timer timer_{context_.loop, Callback<>::to<&SetAsideReader::work>(this)};
};

}  // namespace quorate::ranges
