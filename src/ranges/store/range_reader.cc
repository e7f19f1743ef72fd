#include "ranges/store/range_reader.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/hash.h"
#include "base/match.h"
#include "ranges/store/transaction_reads.h"

namespace quorate::ranges {
namespace {

constexpr std::size_t kClientPageBytes = 64U << 10;
constexpr std::size_t kMaxInlineBytes = 4U << 20;
/// The page size of GC scans. It is small, because all garbage found in one page is removed without yielding.
constexpr std::size_t kGarbagePageBytes = 256U << 10;
/// A node offsets the ids of its dump views by its node id times this number, so that nodes that start at the same time
/// use different ids. The number is odd, so that the multiplication loses no bit of the node id.
constexpr std::uint64_t kDistanceOfNodes = (1ULL << 32) + 1;
constexpr std::size_t kMaxHeldBytes = 128U << 20;
/// Limits concurrent page reads to bound memory: a page holds at least one pair, which may be megabytes, and its actual
/// size is accounted only when the page reaches the loop. So a burst begins with few, and gets more while they are
/// small.
constexpr std::uint32_t kFirstPageWindow = 8;
constexpr std::size_t kPageWindowBytes = 16U << 20;
constexpr std::size_t kMaxClientPagesAtOnce = 32;
constexpr std::size_t kMaxViews = 64;  // of dumps, and as many of sliced reads
constexpr Duration kViewLifetime = std::chrono::seconds(30);

using PageCallback = Callback<Result<env::RecordPage>>;

/// CRC-64/XZ of the concatenated parts.
std::uint64_t crc64_of(ByteView first, ByteView second) {
  static constexpr std::array<std::uint64_t, 256> kTable = [] {
    std::array<std::uint64_t, 256> table{};
    for (std::size_t byte = 0; byte < table.size(); ++byte) {
      table[byte] = byte;
      for (int bit = 0; bit < 8; ++bit) {
        table[byte] = table[byte] >> 1 ^ ((table[byte] & 1) != 0 ? 0xC96C5795D7870F42ULL : 0);
      }
    }
    return table;
  }();
  std::uint64_t crc = UINT64_MAX;
  for (const ByteView part : {first, second}) {
    for (const char byte : part) {
      crc = kTable[static_cast<unsigned char>(crc ^ static_cast<unsigned char>(byte))] ^ crc >> 8;
    }
  }
  return ~crc;
}

/// Like env::read_page(), but stops where the cursor would block.
Result<env::RecordPage> read_cached_page(env::RecordCursor& cursor) {
  env::RecordPage page;
  for (; cursor.is_cached(); cursor.next()) {
    page.is_last = !cursor.valid();
    if (page.is_last || page.bytes.size() >= kClientPageBytes) {
      break;
    }
    page.sizes.push_back(
        {static_cast<std::uint32_t>(cursor.key().size()), static_cast<std::uint32_t>(cursor.value().size())});
    page.bytes.append(cursor.key()).append(cursor.value());
  }
  QUORATE_TRY(cursor.status());
  return page;
}

bool ascend_strictly(const std::vector<Buffer>& keys) {
  return std::ranges::adjacent_find(keys, std::ranges::greater_equal(), &Buffer::view) == keys.end();
}

std::unique_ptr<env::RecordCursor> cursor_for(const Operation& operation, const RangeStateMachine& state_machine,
                                              WallTime now) {
  const Descriptor& range = state_machine.state().descriptor;
  const auto start_of = [&](const Buffer& from) { return std::max<ByteView>(from.view(), range.start); };
  const auto end_of = [&](const Buffer& to) -> ByteView {
    return !to.empty() && (range.end.empty() || to.view() < range.end) ? to.view() : range.end;
  };
  const auto interval = [&](const Buffer& from, const Buffer& to, const PairFilter& filter) {
    return state_machine.records().scan(start_of(from), end_of(to), filter);
  };
  const auto of_get = [&](const Get& get) {
    if (ascend_strictly(get.keys)) {
      return state_machine.records().select(get.keys, now);
    }
    std::vector<Buffer> keys = get.keys;
    std::ranges::sort(keys, {}, &Buffer::view);
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
    return state_machine.records().select(keys, now);
  };
  const auto of_scan = [&](const Scan& scan) {
    return state_machine.records().scan_present(
        start_of(scan.from), end_of(scan.to), {now, scan.limit, scan.is_backward, scan.keys_only},
        {.range_version = range.version, .time = static_cast<std::uint64_t>(now.unix_ms)});
  };
  const PairFilter all_live{.now = now, .fills_cache = false};
  return std::visit(Match{of_get, of_scan, [&](const Checksum& sum) { return interval(sum.from, sum.to, all_live); },
                          [&](const Dump& dump) { return interval(dump.from, {}, all_live); },
                          [&](const Export& page) { return interval(page.from, {}, {.fills_cache = false}); },
                          [&](const mvcc::Operation& read) {
                            return open_transaction_read(read, state_machine.state(), state_machine.records());
                          },
                          [](const auto& /*write*/) { return std::unique_ptr<env::RecordCursor>(); }},
                    operation);
}

/// Returns the pairs of `found`, which must be sorted, in the order of `keys`. Skips missing keys, and sets `bytes` to
/// the total size.
std::vector<Pair> in_order_of(const std::vector<Buffer>& keys, const std::vector<Pair>& found, std::uint64_t& bytes) {
  std::vector<Pair> pairs;
  bytes = 0;
  for (const Buffer& key : keys) {
    const auto at = std::ranges::lower_bound(found, key.view(), {}, [](const Pair& pair) { return pair.key.view(); });
    if (at != found.end() && at->key == key) {
      pairs.push_back(*at);
      bytes += key.size() + at->value.size();
    }
  }
  return pairs;
}

void add_to_digest(const env::RecordPage& page, Digest& digest) {
  records::for_each_pair(page.bytes, page.sizes, [&](ByteView key, ByteView record) {
    const ByteView value = records::decode_value(record)->bytes;
    digest.crc ^= crc64_of(key, value);
    ++digest.pairs;
    digest.bytes += key.size() + value.size();
  });
}

/// Turns `page` into the reply to an Export. On entry, `reply` holds the range's GC state.
void export_page(env::RecordPage page, Reply& reply) {
  const Buffer block = Buffer::adopt(std::move(page.bytes));
  records::Exported exported{.gc_state = reply.transactional().gc_state};
  reply.txn_reply.reset();
  records::for_each_pair(block.view(), page.sizes, [&](ByteView key, ByteView record) {
    exported.pairs.push_back({block.slice_of(key), block.slice_of(record)});
  });
  reply.records = records::encode_exported(exported);
  if (!page.is_last) {
    reply.next = Buffer::adopt(std::string(exported.pairs.back().key.view()) + '\0');
  }
}

bool is_short_read(const Request& request) {
  if (const auto* txn_op = std::get_if<mvcc::Operation>(&request.operation)) {
    return is_for_client(*txn_op);
  }
  return std::holds_alternative<Get>(request.operation) || std::holds_alternative<Scan>(request.operation);
}

std::uint64_t hash_of_time(const env::Clock& clock) {
  Hasher hasher;
  hasher.add(static_cast<std::uint64_t>(clock.wall().unix_ms));
  hasher.add(static_cast<std::uint64_t>(clock.now().time_since_epoch().count()));
  return hasher.value();
}

std::uint32_t next_page_window(std::uint32_t window, std::size_t page_bytes, bool is_idle) {
  const std::size_t max = is_idle ? kFirstPageWindow : kMaxClientPagesAtOnce;
  const std::size_t fitting = std::clamp<std::size_t>(kPageWindowBytes / (page_bytes + 1), 1, max);
  return std::min(window + 1, static_cast<std::uint32_t>(fitting));
}

Reply too_large_reply() {
  return {.code = ReplyCode::invalid,
          .reason = "the reply has more than " + std::to_string(kMaxUnslicedBytes) +
                    " bytes of keys and values, which is the limit; ask for fewer keys",
          .needs_slices = true};
}

Reply too_many_reads() {
  return {.code = ReplyCode::busy, .reason = "too many reads are waiting for this node's disk"};
}

}  // namespace

RangeReader::RangeReader(env::RecordStore& records, const env::Clock& clock, env::Loop& loop, std::size_t page_bytes,
                         NodeId self)
    : records_(records),
      clock_(clock),
      loop_(loop),
      page_bytes_(page_bytes),
      last_number_(((hash_of_time(clock) >> 1) + self.value() * kDistanceOfNodes) % (1ULL << 63)),
      page_window_(kFirstPageWindow) {}

// ---- reads --------------------------------------------------------------------------------------------------

void RangeReader::read(const RangeStateMachine& state_machine, Request request, Callback<Reply&&> done) {
  Read read{std::move(request), done, clock_.majority_time().earliest};
  if (!begin(state_machine, read) || (is_short_read(read.request) && read_inline(read))) {
    read.cursor.reset();
    done(std::move(read.reply));
    return;
  }
  const std::uint64_t number = ++last_number_;
  read_next_page(number, reads_.emplace(number, std::move(read)).first->second);
}

void RangeReader::read_slice(std::uint64_t view, Callback<Reply&&> done) {
  auto kept = views_.extract(view);
  if (!kept) {
    done({.code = ReplyCode::unavailable, .reason = "the read has expired, or its range has left this node"});
    return;
  }
  Read read{std::move(kept.mapped().request), done, kept.mapped().now, std::move(kept.mapped().cursor)};
  read.reply.ranges = {std::move(kept.mapped().range)};
  if (kind_of(read.request.range) == KeySpaceKind::transactional) {
    read.reply.txn_reply = read.txn_reply = std::make_shared<mvcc::Reply>();
  }
  const std::uint64_t number = ++last_number_;
  read_next_page(number, reads_.emplace(number, std::move(read)).first->second);
}

bool RangeReader::read_inline(Read& read) {
  constexpr std::size_t kBytesOfARecord = 128;  // finding a record costs as much as copying this many bytes
  // Extra cost, in bytes, of a read that stopped before its end, because it may have skipped over many records.
  constexpr std::size_t kBytesOfAMiss = 16U << 10;
  if (inline_timer_.is_armed()) {
    return false;
  }
  Result<env::RecordPage> page = read_cached_page(*read.cursor);
  if (page) {
    inline_bytes_ += page->bytes.size() + kBytesOfARecord * page->sizes.size() + (page->is_last ? 0 : kBytesOfAMiss);
  }
  if (inline_bytes_ >= kMaxInlineBytes) {
    inline_timer_.arm(clock_.now());
  }
  return take(read, std::move(page));
}

bool RangeReader::begin(const RangeStateMachine& state_machine, Read& read) {
  const Dump* dump = std::get_if<Dump>(&read.request.operation);
  const bool needs_view = read.request.read.is_sliced || (dump != nullptr && dump->view == 0);
  if (held_bytes_ > kMaxHeldBytes || (needs_view && count_views(read.request.read.is_sliced) >= kMaxViews)) {
    read.reply = too_many_reads();
  } else if (dump != nullptr && dump->view != 0) {
    return resume_dump(dump->view, read);
  } else if (!read.request.is_read()) {
    read.reply = {.code = ReplyCode::invalid, .reason = "a write must go through the log"};
  } else if (std::optional<Reply> refusal = state_machine.state().refusal_of(read.request)) {
    read.reply = std::move(*refusal);
  } else if (read.request.read.is_sliced) {
    open_slices(state_machine, read);
  } else {
    read.cursor = cursor_for(read.request.operation, state_machine, read.now);
    if (dump != nullptr) {
      read.reply.ranges = {state_machine.state().descriptor};
    } else if (kind_of(state_machine.range()) == KeySpaceKind::transactional) {
      read.txn_reply = std::make_shared<mvcc::Reply>(mvcc::Reply{.gc_state = state_machine.state().gc_state});
      read.reply.txn_reply = read.txn_reply;
    }
  }
  return read.cursor != nullptr;
}

void RangeReader::open_slices(const RangeStateMachine& state_machine, Read& read) {
  read.reply.ranges = {state_machine.state().descriptor};
  for (int cursors = 0; cursors < 2; ++cursors) {
    read.cursor = cursor_for(read.request.operation, state_machine, read.now);
    keep_view(read);
  }
  const std::uint64_t second = read.reply.view--;
  views_.at(read.reply.view).twin = second;
  expire_later(read.reply.view);
}

void RangeReader::read_next_page(std::uint64_t number, Read& read) {
  const Operation& operation = read.request.operation;
  // Short reads use small pages. So does Checksum, because hashing a large page would block the loop.
  const bool is_small = is_short_read(read.request) || std::holds_alternative<Checksum>(operation);
  const bool is_pass = read.request.transactional<mvcc::FindGarbage>() != nullptr;
  std::size_t wanted_bytes = kPageBytes;
  if (is_small) {
    wanted_bytes = kClientPageBytes;
  } else if (is_pass) {
    wanted_bytes = kGarbagePageBytes;
  }
  const std::size_t page_bytes = std::min(page_bytes_, wanted_bytes);
  // Reserve less memory for a get: most return one small value, and many may be waiting at once.
  const bool is_get = std::holds_alternative<Get>(operation) || read.request.transactional<mvcc::Get>() != nullptr;
  read.held_bytes = (is_get ? page_bytes / 8 : page_bytes) + read.request.size_bytes() +
                    static_cast<std::size_t>(read.reply_bytes) + read.reply.pairs.capacity() * sizeof(Pair);
  if (read.txn_reply != nullptr) {
    read.held_bytes += read.txn_reply->rows.capacity() * sizeof(mvcc::Row) +
                       read.txn_reply->locks.capacity() * sizeof(mvcc::Lock) +
                       read.txn_reply->errors.capacity() * sizeof(mvcc::KeyError);
  }
  held_bytes_ += read.held_bytes;
  if (is_short_read(read.request)) {
    queued_.push_back(number);
    read_queued_pages();
  } else {
    records_.read_page_async(read.cursor, page_bytes, PageCallback::to<&RangeReader::on_page>(this, number));
  }
}

void RangeReader::read_queued_pages() {
  for (; !queued_.empty() && client_pages_ < page_window_; queued_.pop_front()) {
    ++client_pages_;
    records_.read_page_for_client(reads_.at(queued_.front()).cursor, std::min(page_bytes_, kClientPageBytes),
                                  PageCallback::to<&RangeReader::on_page>(this, queued_.front()));
  }
}

void RangeReader::on_page(std::uint64_t number, Result<env::RecordPage> page) {
  Read& read = reads_.at(number);
  held_bytes_ -= read.held_bytes;
  if (is_short_read(read.request)) {
    --client_pages_;
    page_window_ = next_page_window(page_window_, page ? page->bytes.size() : 0, client_pages_ == 0 && queued_.empty());
    read_queued_pages();
  }
  if (!take(read, std::move(page))) {
    if (held_bytes_ <= kMaxHeldBytes || read.request.read.is_sliced) {  // slices are bounded by kMaxViews
      read_next_page(number, read);
      return;
    }
    read.reply = too_many_reads();
  }
  const auto ended = reads_.extract(number);
  ended.mapped().done(std::move(ended.mapped().reply));
}

bool RangeReader::take(Read& read, Result<env::RecordPage> page) {
  const Operation& operation = read.request.operation;
  if (!page) {
    read.reply = {.code = ReplyCode::unavailable, .reason = page.error().text};
    return true;
  }
  if (const auto* txn_op = std::get_if<mvcc::Operation>(&operation)) {
    return take_for_transaction(read, *txn_op, std::move(*page));
  }
  if (std::holds_alternative<Checksum>(operation)) {
    add_to_digest(*page, read.reply.checksum);
    return page->is_last;
  }
  if (std::holds_alternative<Export>(operation)) {
    export_page(std::move(*page), read.reply);
    return true;
  }
  const Buffer block = Buffer::adopt(std::move(page->bytes));
  records::for_each_pair(block.view(), page->sizes, [&](ByteView key, ByteView record) {
    const records::Value value = *records::decode_value(record);
    read.reply.pairs.push_back({block.slice_of(key), block.slice_of(value.bytes), value.seconds_left(read.now)});
    read.reply_bytes += key.size() + value.bytes.size();
  });
  if (const Get* get = std::get_if<Get>(&operation);
      get != nullptr && page->is_last && !read.request.read.is_sliced && !ascend_strictly(get->keys)) {
    read.reply.pairs = in_order_of(get->keys, read.reply.pairs, read.reply_bytes);
  }
  return limit_reply(read, page->is_last);
}

bool RangeReader::limit_reply(Read& read, bool is_last_page) {
  const bool is_full = read.request.read.is_sliced ? read.reply_bytes >= page_bytes_
                                                   : std::holds_alternative<Dump>(read.request.operation);
  if (read.reply_bytes > kMaxUnslicedBytes && !read.request.read.is_sliced) {
    read.reply = too_large_reply();
  } else if (read.reply_bytes > read.request.read.max_reply_bytes && !read.request.read.is_sliced) {
    read.reply = {.code = ReplyCode::busy,
                  .needed_bytes = is_last_page ? static_cast<std::size_t>(read.reply_bytes) : kMaxUnslicedBytes};
  } else if (is_full && !is_last_page) {
    keep_view(read);
  } else {
    return is_last_page;
  }
  return true;
}

bool RangeReader::take_for_transaction(Read& read, const mvcc::Operation& operation, env::RecordPage page) {
  const bool is_complete = page.is_last || !is_for_client(operation);
  const Result<std::size_t> added = add_page(operation, std::move(page), *read.txn_reply);
  if (!added) {
    read.reply = {.code = ReplyCode::unavailable, .reason = added.error().text};
    return true;
  }
  read.reply_bytes += *added;
  return limit_reply(read, is_complete);
}

// ---- views --------------------------------------------------------------------------------------------------

/// Saves a read's cursor for the request for the next page. The view id changes with each page, so a retried request
/// fails instead of skipping a page.
void RangeReader::keep_view(Read& read) {
  read.reply.view = ++last_number_;
  views_.emplace(read.reply.view, View{read.request, std::move(read.cursor), read.reply.ranges.front(), read.now});
  if (!read.request.read.is_sliced) {
    expire_later(read.reply.view);
  }
}

void RangeReader::expire_later(std::uint64_t view) {
  std::unique_ptr<env::Timer>& expiry = views_.at(view).expiry;
  expiry = std::make_unique<env::Timer>(loop_, Callback<>::to<&RangeReader::end_view>(this, view));
  expiry->arm(clock_.now() + kViewLifetime);
}

void RangeReader::end_view(std::uint64_t view) {
  if (const auto ended = views_.extract(view)) {
    views_.erase(ended.mapped().twin);
  }
}

std::size_t RangeReader::count_views(bool are_sliced) const {
  const auto is_sliced = [](const auto& view) { return view.second.request.read.is_sliced; };
  return static_cast<std::size_t>(std::ranges::count(views_, are_sliced, is_sliced));
}

bool RangeReader::resume_dump(std::uint64_t view, Read& read) {
  const auto found = views_.find(view);
  if (found == views_.end() || found->second.range.id != read.request.range) {
    read.reply = {.code = ReplyCode::mismatch, .reason = "this node no longer has the view of that dump"};
    return false;
  }
  read.cursor = found->second.cursor;
  read.now = found->second.now;
  read.reply.ranges = {found->second.range};
  end_view(view);
  return true;
}

void RangeReader::forget(const RangeStateMachine& state_machine) {
  std::erase_if(views_, [&](const auto& view) { return view.second.range.id == state_machine.state().descriptor.id; });
}

// ---- measurements -------------------------------------------------------------------------------------------

void RangeReader::measure(const RangeStateMachine& state_machine, std::uint64_t part_bytes,
                          Callback<Result<Measurement>> done) {
  const Descriptor& range = state_machine.state().descriptor;
  measurings_.emplace(++last_number_,
                      Measuring{state_machine.records().scan(range.start, range.end, {.fills_cache = false}),
                                Measurer(state_machine.state(), clock_.majority_time().earliest, part_bytes), done});
  measure_next_page(last_number_);
}

void RangeReader::measure_next_page(std::uint64_t number) {
  records_.read_page_async(measurings_.at(number).cursor, page_bytes_ / 4,
                           PageCallback::to<&RangeReader::on_measured_page>(this, number));
}

void RangeReader::on_measured_page(std::uint64_t number, Result<env::RecordPage> page) {
  if (!page) {
    measurings_.extract(number).mapped().done(std::unexpected(page.error()));
    return;
  }
  Measurer& measurer = measurings_.at(number).measurer;
  records::for_each_pair(page->bytes, page->sizes,
                         [&](ByteView key, ByteView record) { measurer.add(key, *records::decode_value(record)); });
  if (!page->is_last) {
    measure_next_page(number);
    return;
  }
  const auto ended = measurings_.extract(number);
  ended.mapped().done(ended.mapped().measurer.finish());
}

}  // namespace quorate::ranges
