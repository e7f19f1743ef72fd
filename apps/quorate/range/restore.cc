// `quorate range restore`.
//
// It checks the whole file, splits at the saved bounds, and writes the keys in batches. In a transactional key space
// the batches are ordinary transactions with this cluster's timestamps, so later transactions see them even if the two
// clusters' clocks differ.

#include <utility>

#include "env/posix/entropy.h"
#include "range/backup_file.h"
#include "range/paged_reader.h"
#include "range/subcommands.h"
#include "ranges/admin/key_text.h"
#include "server/command_line/output.h"

namespace quorate::range_cli {
namespace {

using ranges::Pair;

constexpr std::size_t kRangesPerLoad = 64;
constexpr std::size_t kBytesAroundPair = 24;

/// Makes one attempt to find a key at or after `from`. If the result has no pair, no key exists between `from` and its
/// Reply::next.
Result<ranges::Reply> look_for_key(RangeClient& client, const std::string& from) {
  if (client.kind() == ranges::KeySpaceKind::transactional) {
    const Result<ranges::mvcc::Timestamp> now = take_timestamp(client);
    QUORATE_TRY(now);
    return read_page_at(client, *now, from);
  }
  Result<ranges::Reply> page = read_first_page(client, from);
  while (page && page->pairs.empty() && page->view != 0) {
    page = read_next_page(client, *page, from);
  }
  QUORATE_TRY(page);
  page->next = Buffer::copy_of(page->ranges.front().end);
  return page;
}

Status check_empty(RangeClient& client) {
  std::string from;
  const auto check_part = [&]() -> Status {
    const Result<ranges::Reply> page = look_for_key(client, from);
    QUORATE_TRY(page);
    if (!page->pairs.empty()) {
      return fail(ErrorCode::already_exists,
                  "the key space is not empty: it has the key `" + ranges::key_text(page->pairs.front().key.view()) +
                      "`. Nothing was changed. --overwrite writes the backup's keys, and keeps all others");
    }
    from = page->next.view();
    return {};
  };
  do {
    QUORATE_TRY(client.repeat(check_part));
  } while (!from.empty());
  return {};
}

/// Collects the pairs of a restore, and sends them in batches.
class Loader {
 public:
  Loader(RangeClient& client, const BackupTotals& all) : client_(client), all_(all) {}

  Status begin_range() { return ++ranges_ > kRangesPerLoad ? flush() : Status(); }
  Status add(std::vector<Pair> pairs) {
    for (Pair& pair : pairs) {
      const std::size_t bytes = pair.key.size() + pair.value.size() + kBytesAroundPair;
      QUORATE_TRY(bytes_ + bytes > ranges::kMaxCallBytes ? flush() : Status());
      bytes_ += bytes;
      batch_.push_back(std::move(pair));
    }
    return {};
  }
  Status flush() {
    std::uint64_t written = 0;
    QUORATE_TRY(client_.repeat([&] {
      const std::vector<Pair> living = living_pairs();
      written = living.size();
      return upload(ranges::encode_pairs(living));
    }));
    expired_ += batch_.size() - written;
    keys_ += batch_.size();
    batch_.clear();
    ranges_ = bytes_ = 0;
    progress_.report("restored " + std::to_string(keys_) + " of " + std::to_string(all_.keys) + " keys");
    return {};
  }
  [[nodiscard]] std::uint64_t expired() const { return expired_; }

 private:
  /// The unexpired pairs of the batch, with their remaining TTLs.
  [[nodiscard]] std::vector<Pair> living_pairs() const {
    const std::uint64_t now = unix_seconds();
    std::vector<Pair> living;
    for (const Pair& pair : batch_) {
      if (pair.ttl_s == 0 || pair.ttl_s > now) {
        living.push_back({pair.key, pair.value, pair.ttl_s == 0 ? 0 : pair.ttl_s - now});
      }
    }
    return living;
  }
  Status upload(ByteView bytes) {
    // Move this cluster's timestamps past the backup's, because an application may have stored old ones in its data.
    const Result<ranges::mvcc::Timestamp> start_ts =
        all_.timestamp == 0 ? Result<ranges::mvcc::Timestamp>() : take_timestamp(client_, all_.timestamp);
    QUORATE_TRY(start_ts);
    const std::uint64_t number = entropy_.next();
    for (std::size_t offset = 0; offset < bytes.size(); offset += ranges::kMaxCallBytes) {
      const ranges::LoadPiece piece{.upload = number,
                                    .offset = offset,
                                    .bytes = bytes.substr(offset, ranges::kMaxCallBytes),
                                    .is_last = offset + ranges::kMaxCallBytes >= bytes.size(),
                                    .start_ts = *start_ts};
      QUORATE_TRY(client_.call(Access::root, ranges::kLoadCall, ranges::encode_call(piece)));
    }
    return {};
  }

  RangeClient& client_;
  const BackupTotals& all_;
  posix::SystemEntropy entropy_;
  Progress progress_;
  std::vector<Pair> batch_;
  std::size_t bytes_ = 0;   ///< approximate encoded size of `batch_`
  std::size_t ranges_ = 0;  ///< number of ranges that begin in `batch_`
  std::uint64_t keys_ = 0;
  std::uint64_t expired_ = 0;
};

Status load_file(const std::string& path, Loader& loader) {
  QUORATE_TRY(
      read_backup(path, {.on_range = [&loader](ByteView, bool) { return loader.begin_range(); },
                         .on_pairs = [&loader](std::vector<Pair> pairs) { return loader.add(std::move(pairs)); }}));
  return loader.flush();
}

}  // namespace

Status restore(RangeClient& client, const Options& options) {
  ranges::SplitCommand manual;
  ranges::SplitCommand others{.is_manual = false};
  const auto note_range = [&](ByteView start, bool is_manual_split) {
    if (!start.empty()) {
      (is_manual_split ? manual : others).keys.emplace_back(start);
    }
    return Status();
  };
  const Result<BackupTotals> totals = read_backup(options.file, {.on_range = note_range});
  QUORATE_TRY(totals);
  const std::string what =
      "'" + options.file + "' is a backup of a " + std::string(ranges::adjective_of(totals->kind())) + " key space";
  if (options.key_space.value_or(totals->kind()) != totals->kind()) {
    return fail(ErrorCode::invalid, what + ", and cannot be restored to the other one");
  }
  if (options.is_dry_run) {
    print_line(options.is_json() ? totals->as_json().done()
                                 : what + (totals->timestamp == 0 ? "" : " at " + timestamp_text(totals->timestamp)) +
                                       ". It is intact, and has " + totals->text());
    return {};
  }
  if (const Status connected = client.connect(totals->kind()); !connected) {
    return std::unexpected(connected.error().with_context(what));
  }
  catch_interruptions();
  QUORATE_TRY(options.overwrites ? Status() : check_empty(client));
  QUORATE_TRY(split_at(client, manual));
  QUORATE_TRY(split_at(client, others));
  Loader loader(client, *totals);
  if (const Status loaded = load_file(options.file, loader); !loaded) {
    return fail(loaded.error().code, loaded.error().text +
                                         ". The key space may contain some of the backup's keys. Stop its clients, and "
                                         "repeat the command with --overwrite");
  }
  const std::string expired = "; " + std::to_string(loader.expired()) + " of them had expired and were skipped";
  print_line(options.is_json() ? totals->as_json().number("expired", loader.expired()).done()
                               : "restored " + totals->text() + (loader.expired() == 0 ? "" : expired));
  return {};
}

}  // namespace quorate::range_cli
