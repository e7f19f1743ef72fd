#include "ranges/hosting/usage_source.h"

#include <algorithm>
#include <optional>
#include <variant>

#include "base/prefix.h"
#include "ranges/admin/key_spaces.h"
#include "ranges/mvcc/records.h"
#include "ranges/store/record_format.h"

namespace quorate::ranges {
namespace {

/// `key_bytes`: of the user's key. A large value is counted with its version, so its own record counts as nothing.
std::optional<usage::Size> size_of_txn_record(mvcc::RecordKind kind, std::size_t key_bytes, ByteView record,
                                              WallTime now) {
  const auto recent_part = [now](mvcc::Timestamp ts, std::uint64_t bytes) {
    return mvcc::physical_ms_of(ts) + 1000 * usage::kRecentSeconds > static_cast<std::uint64_t>(now.unix_ms) ? bytes
                                                                                                             : 0;
  };
  if (kind == mvcc::RecordKind::head) {
    return mvcc::decode_head(record).transform([&](const mvcc::Head& head) {
      const std::uint64_t live = head.exists() ? key_bytes + head.present.value.size : 0;
      const std::uint64_t other = (head.exists() ? 0 : key_bytes) + head.pending.size;
      return usage::Size{.keys = head.exists() ? 1U : 0U,
                         .live_bytes = live,
                         .history_bytes = other,
                         .recent_bytes = recent_part(head.present.commit_ts, live)};
    });
  }
  if (kind == mvcc::RecordKind::version) {
    return mvcc::decode_version(record).transform([&](const mvcc::Version& version) {
      const std::uint64_t bytes = key_bytes + version.value.size;
      return usage::Size{
          .old_versions = 1, .history_bytes = bytes, .recent_bytes = recent_part(version.commit_ts, bytes)};
    });
  }
  return usage::Size();
}

}  // namespace

void RecentPuts::on_command_applied(const RangeStateMachine&, WallTime time, const Request& request,
                                    const Reply& reply) {
  if (reply.code != ReplyCode::done) {
    return;
  }
  const auto note = [&](const Pair& pair) {
    keys.note_write(pair.key.view(), pair.key.size() + pair.value.size(), time);
  };
  if (const auto* put = std::get_if<Put>(&request.operation)) {
    std::ranges::for_each(put->pairs, note);
  } else if (const auto* swap = std::get_if<CompareAndSwap>(&request.operation)) {
    note(swap->pair);
  }
}

Status UsageSource::authorize(const service::OperatorCaller& caller) {
  if (!caller.is_root) {
    return fail(ErrorCode::permission_denied, "permission denied: the user needs the root role");
  }
  return refusal_.empty() ? Status() : fail(ErrorCode::permission_denied, refusal_);
}

void UsageSource::read_slice(usage::Scan& scan, Callback<Status> done) {
  const KeySpaceKind kind = space_.options().kind;
  const std::string from = std::max(scan.page.position.key, bound_of(kind, scan.prefix));
  const std::string end = bound_of(kind, first_key_after(scan.prefix));
  if (!end.empty() && from >= end) {
    scan.page.is_last = true;
    done({});
    return;
  }
  const std::optional<RangeView> range = space_.locate(from);
  const NodeId leader = range ? range->leader : NodeId();
  const bool is_led_elsewhere = !leader.is_none() && leader != node_.context().self;
  const RangeStateMachine* const replica = range ? space_.state_machine_of(range->descriptor->id) : nullptr;
  const bool has_keys =
      replica != nullptr && !replica->state().is_uninitialized() && replica->state().descriptor.contains(from);
  if (!has_keys || (is_led_elsewhere && !scan.accepts_follower)) {
    if (is_led_elsewhere && (!scan.accepts_follower || scan.slices > 0)) {
      scan.page.next_member = leader;
      done({});
    } else {
      done(fail(ErrorCode::busy, "no member that responds has a replica of " +
                                     (range ? "range " + std::to_string(range->descriptor->id.value()) : "a range")));
    }
    return;
  }
  const std::string& range_end = replica->state().descriptor.end;
  next_range_ = end.empty() || range_end < end ? range_end : "";
  scan_ = &scan;
  done_ = done;
  node_.environment().records.read_page_in_background(
      replica->records().scan(from, next_range_.empty() ? end : next_range_,
                              {.limit = usage::kSliceKeys, .fills_cache = false}),
      usage::kSliceBytes, Callback<Result<env::RecordPage>>::to<&UsageSource::on_records>(this));
}

void UsageSource::on_records(std::uint64_t, Result<env::RecordPage> records) {
  if (!records) {
    done_(std::unexpected(records.error()));
    return;
  }
  const env::Clock& clock = node_.context().clock;
  const WallTime now = clock.wall();
  usage::Page& page = scan_->page;
  if (space_.options().kind == KeySpaceKind::raw) {
    puts_.keys.expire(now);
    page.coverage.is_recent_estimated |= puts_.keys.is_sampled();
    page.coverage.recent_seconds = std::min(
        usage::kRecentSeconds, static_cast<std::uint64_t>((clock.now() - puts_.since) / std::chrono::seconds(1)));
  }
  // The cursor's limit applies to each kind of record. Beyond it, the merged records may have gaps.
  const bool ends_range = records->is_last && records->sizes.size() < usage::kSliceKeys;
  records->sizes.resize(std::min(records->sizes.size(), usage::kSliceKeys));
  bool is_intact = true;
  ByteView last;
  records::for_each_pair(records->bytes, records->sizes, [&](ByteView key, ByteView record) {
    is_intact = is_intact && count_record(key, record, now);
    last = key;
  });
  page.position.key = ends_range ? next_range_ : std::string(last) + '\0';
  page.is_last = ends_range && next_range_.empty();
  done_(is_intact ? Status() : fail(ErrorCode::corrupt, "a record of a range is malformed"));
}

bool UsageSource::count_record(ByteView key, ByteView record, WallTime now) {
  const std::optional<records::Value> value = records::decode_value(record);
  if (!value) {
    return false;
  }
  if (space_.options().kind == KeySpaceKind::raw) {
    const std::uint64_t bytes = key.size() + value->bytes.size();
    usage::Size size = value->is_expired(now) ? usage::Size{.old_versions = 1, .history_bytes = bytes}
                                              : usage::Size{.keys = 1, .live_bytes = bytes};
    size.recent_bytes = puts_.keys.recent_bytes(key, bytes);
    scan_->tally.add(key, size);
    return true;
  }
  const std::optional<mvcc::RecordKey> parts = mvcc::decode_record_key(key);
  const std::optional<std::string> user_key = parts ? mvcc::decode_key(parts->encoded) : std::nullopt;
  const std::optional<usage::Size> size =
      user_key ? size_of_txn_record(parts->kind, user_key->size(), value->bytes, now) : std::nullopt;
  if (size) {
    scan_->tally.add(*user_key, *size);
  }
  return size.has_value();
}

}  // namespace quorate::ranges
