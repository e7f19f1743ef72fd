// `quorate range backup` and `restore`.
//
// A backup walks through the keys, not through the ranges. It asks for the range that has the next key, reads it as of
// one moment, and continues at the end that the range had at that moment. So splits and merges cause no gap and no
// overlap.

#include <chrono>
#include <utility>

#include "cluster/status.h"
#include "codec/json.h"
#include "env/posix/entropy.h"
#include "range/backup_file.h"
#include "range/commands.h"
#include "ranges/admin/key_text.h"
#include "server/command_line/output.h"

namespace quorate::range_cli {
namespace {

using ranges::Pair;

constexpr std::size_t kRangesPerLoad = 64;
constexpr std::size_t kBytesAroundPair = 24;

std::uint64_t unix_seconds() {
  return static_cast<std::uint64_t>(std::chrono::system_clock::now().time_since_epoch() / std::chrono::seconds(1));
}

std::string totals_text(const BackupTotals& totals) {
  return std::to_string(totals.keys) + " keys (" + size_text(totals.bytes) + ") in " + std::to_string(totals.ranges) +
         " ranges";
}

json::Object totals_json(const BackupTotals& totals) {
  return json::Object().number("ranges", totals.ranges).number("keys", totals.keys).number("bytes", totals.bytes);
}

/// One attempt. The reply has the range.
Result<ranges::Reply> dump_page(RangeClient& client, const ranges::Request& request, const std::string& from) {
  Result<std::string> answer = client.call(Access::root, ranges::kDumpCall, ranges::encode_request(request).view());
  if (!answer) {
    return fail(answer.error().code,
                answer.error().code != ErrorCode::busy
                    ? answer.error().text
                    : "the range of the key `" + ranges::key_text(from) + "`: " + answer.error().text);
  }
  std::optional<ranges::Reply> reply = ranges::decode_reply(Buffer::adopt(std::move(*answer)));
  if (!reply || reply->ranges.empty() || !reply->ranges.front().contains(from)) {
    return fail(ErrorCode::invalid, "the member's answer is malformed");
  }
  return std::move(*reply);
}

ranges::Request first_page(const std::string& from) {
  return {.operation = ranges::Dump{.from = Buffer::copy_of(from)}};
}

ranges::Request next_page(const ranges::Reply& last) {
  return {.range = last.ranges.front().id,
          .version = last.ranges.front().version,
          .operation = ranges::Dump{.view = last.view}};
}

/// One attempt to save the keys from `from` to the end of its range. On success `from` is that end.
Status save_range(RangeClient& client, BackupWriter& file, std::string& from, Progress& progress) {
  QUORATE_TRY(file.drop_open_range());
  Result<ranges::Reply> page = dump_page(client, first_page(from), from);
  QUORATE_TRY(page);
  const ranges::Descriptor range = page->ranges.front();
  const std::uint64_t moment = unix_seconds();  // the TTLs of all pages count from it
  QUORATE_TRY(file.begin_range(from, range.is_split_by_hand && range.start == from));
  for (;;) {
    for (Pair& pair : page->pairs) {
      pair.ttl_s += pair.ttl_s == 0 ? 0 : moment;
    }
    QUORATE_TRY(file.add(page->pairs));
    progress.tell("saved " + totals_text(file.totals()) + " of about " + std::to_string(client.nodes().ranges));
    if (page->view == 0) {
      break;
    }
    page = dump_page(client, next_page(*page), from);
    QUORATE_TRY(page);
  }
  file.end_range();
  from = range.end;
  return {};
}

Status check_empty(RangeClient& client) {
  std::string from;
  do {
    const auto check_range = [&]() -> Status {
      Result<ranges::Reply> page = dump_page(client, first_page(from), from);
      while (page && page->pairs.empty() && page->view != 0) {
        page = dump_page(client, next_page(*page), from);
      }
      QUORATE_TRY(page);
      from = page->ranges.front().end;
      return page->pairs.empty()
                 ? Status()
                 : fail(ErrorCode::already_exists,
                        "the key space is not empty: it has the key `" +
                            ranges::key_text(page->pairs.front().key.view()) +
                            "`. Nothing was changed. --overwrite writes the backup's keys, and keeps all others");
    };
    QUORATE_TRY(client.repeat(check_range));
  } while (!from.empty());
  return {};
}

/// Collects the pairs of a restore, and sends them in batches.
class Loader {
 public:
  Loader(RangeClient& client, std::uint64_t all_keys) : client_(client), all_keys_(all_keys) {}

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
    progress_.tell("restored " + std::to_string(keys_) + " of " + std::to_string(all_keys_) + " keys");
    return {};
  }
  [[nodiscard]] std::uint64_t expired() const { return expired_; }

 private:
  /// With the seconds that they have left.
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
    const std::uint64_t number = entropy_.next();
    for (std::size_t offset = 0; offset < bytes.size(); offset += ranges::kMaxCallBytes) {
      const ranges::LoadPiece piece{.upload = number,
                                    .offset = offset,
                                    .bytes = bytes.substr(offset, ranges::kMaxCallBytes),
                                    .is_last = offset + ranges::kMaxCallBytes >= bytes.size()};
      QUORATE_TRY(client_.call(Access::root, ranges::kLoadCall, ranges::encode_call(piece)));
    }
    return {};
  }

  RangeClient& client_;
  const std::uint64_t all_keys_;
  env_posix::SystemEntropy entropy_;
  Progress progress_;
  std::vector<Pair> batch_;
  std::size_t bytes_ = 0;   ///< of the batch
  std::size_t ranges_ = 0;  ///< of the batch
  std::uint64_t keys_ = 0;
  std::uint64_t expired_ = 0;
};

}  // namespace

Status back_up(RangeClient& client, const Options& options) {
  BackupWriter file(options.file);
  QUORATE_TRY(file.open());
  Progress progress;
  std::string from;
  do {
    QUORATE_TRY(client.repeat([&] { return save_range(client, file, from, progress); }));
  } while (!from.empty());
  QUORATE_TRY(file.finish());
  print_line(options.is_json() ? totals_json(file.totals()).done()
                               : "saved " + totals_text(file.totals()) + " to " + options.file +
                                     "; each range at a moment of its own");
  return {};
}

Status restore(RangeClient& client, const Options& options) {
  ranges::SplitOrder by_hand;
  ranges::SplitOrder others{.is_by_hand = false};
  const auto note_range = [&](ByteView start, bool is_split_by_hand) {
    if (!start.empty()) {
      (is_split_by_hand ? by_hand : others).keys.emplace_back(start);
    }
    return Status();
  };
  const Result<BackupTotals> totals = read_backup(options.file, {.on_range = note_range});
  QUORATE_TRY(totals);
  if (options.is_dry_run) {
    print_line(options.is_json() ? totals_json(*totals).done()
                                 : options.file + " is intact, and has " + totals_text(*totals));
    return {};
  }
  QUORATE_TRY(client.connect());
  QUORATE_TRY(options.overwrites ? Status() : check_empty(client));
  QUORATE_TRY(split_at(client, by_hand));
  QUORATE_TRY(split_at(client, others));
  Loader loader(client, totals->keys);
  const Result<BackupTotals> read = read_backup(
      options.file, {.on_range = [&loader](ByteView, bool) { return loader.begin_range(); },
                     .on_pairs = [&loader](std::vector<Pair> pairs) { return loader.add(std::move(pairs)); }});
  if (const Status done = read ? loader.flush() : std::unexpected(read.error()); !done) {
    return fail(done.error().code,
                done.error().text + ". Some keys may be restored; repeat the command with --overwrite");
  }
  print_line(options.is_json() ? totals_json(*totals).number("expired", loader.expired()).done()
                               : "restored " + totals_text(*totals) +
                                     (loader.expired() == 0 ? ""
                                                            : "; " + std::to_string(loader.expired()) +
                                                                  " of them had expired, and were left out"));
  return {};
}

}  // namespace quorate::range_cli
