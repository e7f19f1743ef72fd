#include "ranges/service/local/set_aside_reader.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "ranges/mvcc/key_encoding.h"
#include "ranges/store/transaction_reads.h"

namespace quorate::ranges {

Result<Reply> SetAsideReader::read_page(RangeId range, ByteView from) {
  const LocalRange* const local = ranges_.find(range);
  if (local == nullptr || !ranges_.is_set_aside(range)) {
    return fail(ErrorCode::not_found,
                "this node has set no replica of range " + std::to_string(range.value()) + " aside");
  }
  if (page_ && page_->result) {
    Page done = *std::exchange(page_, std::nullopt);
    if (done.range == range && done.from == from) {
      return std::move(*done.result);
    }
  }
  if (!page_) {
    begin(*local, from);
  }
  return fail(ErrorCode::busy, "the replica is being read");
}

void SetAsideReader::begin(const LocalRange& range, ByteView from) {
  const std::vector<Copy>* const copies = ranges_.copies().copies_of(range);
  if (copies == nullptr) {
    return;
  }
  std::vector<Copy> rest = newest_copies(*copies, is_raw() ? std::string(from) : mvcc::encode_bound(from), "");
  std::erase_if(rest, [](const Copy& copy) { return copy.range.is_none(); });
  if (rest.empty()) {
    page_ = {.range = range.id, .from = std::string(from), .copy = {}, .result = Reply()};
    return;
  }
  page_ = {.range = range.id, .from = std::string(from), .copy = rest.front(), .is_last_copy = rest.size() == 1};
  const bool is_replayed = replay_ != nullptr && replay_->base().range == range.id &&
                           replay_->state_machine().applied() == rest.front().until;
  if (!is_replayed) {
    replay_ = std::make_unique<LogReplay>(range, rest.front().until, context_.node.environment().records);
  }
  work_soon(0);
}

void SetAsideReader::work(std::uint64_t) {
  if (!page_ || page_->is_reading || page_->result) {
    return;
  }
  switch (replay_->advance(ranges_.find(page_->range), Callback<>::to<&SetAsideReader::work_soon>(this),
                           Callback<Status>::to<&SetAsideReader::on_entries>(this))) {
    case LogReplay::Progress::in_progress: work_soon(0); return;
    case LogReplay::Progress::waits: return;
    case LogReplay::Progress::is_stale:  // the next call begins again
      replay_.reset();
      page_.reset();
      return;
    case LogReplay::Progress::done: break;
  }
  const RangeStateMachine& replayed = replay_->state_machine();
  std::shared_ptr<env::RecordCursor> cursor =
      is_raw() ? replayed.records().scan(page_->copy.start, page_->copy.end, {.fills_cache = false})
               : open_transaction_read(transactional_scan(), replayed.state(), replayed.records());
  page_->is_reading = true;
  context_.node.environment().records.read_page_async(
      std::move(cursor), context_.options.page_bytes,
      Callback<Result<env::RecordPage>>::to<&SetAsideReader::on_page>(this));
}

mvcc::Scan SetAsideReader::transactional_scan() const {
  return {.from = Buffer::adopt(mvcc::decode_bound(page_->copy.start)),
          .to = Buffer::adopt(mvcc::decode_bound(page_->copy.end)),
          .snapshot = {.ts = mvcc::kLatest, .ignores_locks = true},
          .limit = UINT32_MAX,
          .is_paged = true};
}

void SetAsideReader::on_entries(std::uint64_t, Status fetched) {
  if (!fetched && page_ && !page_->is_reading) {
    page_->result = std::unexpected(fetched.error());
  }
  work_soon(0);
}

void SetAsideReader::on_page(std::uint64_t, Result<env::RecordPage> page) {
  if (context_.is_closed) {
    return;
  }
  page_->result = page ? reply_of(std::move(*page)) : std::unexpected(page.error());
  if (!*page_->result || (*page_->result)->next.empty()) {
    replay_.reset();
  }
}

Result<Reply> SetAsideReader::reply_of(env::RecordPage page) const {
  const bool is_last_page = page.is_last;
  Reply reply;
  if (is_raw()) {
    records::for_each_pair(page.bytes, page.sizes, [&reply](ByteView key, ByteView record) {
      reply.pairs.push_back({Buffer::copy_of(key), Buffer::copy_of(records::decode_value(record)->bytes)});
    });
  } else {
    mvcc::Reply read;
    QUORATE_TRY(add_page(transactional_scan(), std::move(page), read));
    for (const auto& row : read.rows) {
      reply.pairs.push_back({row.key, row.value});
    }
  }
  if (!is_last_page) {
    reply.next = Buffer::adopt(std::string(reply.pairs.back().key.view()) + '\0');
  } else if (!page_->is_last_copy) {
    reply.next = Buffer::adopt(is_raw() ? page_->copy.end : mvcc::decode_bound(page_->copy.end));
  }
  return reply;
}

}  // namespace quorate::ranges
