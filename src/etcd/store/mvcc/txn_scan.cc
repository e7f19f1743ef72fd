#include "etcd/store/mvcc/txn_scan.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "codec/varint.h"
#include "etcd/store/mvcc/txn.h"

namespace quorate::etcd::store {
namespace {

using wire::RequestOp;

// Protobuf tags: the number and the wire type of a field
constexpr char kSucceeded = 0x10;      // the protobuf tag of TxnResponse.succeeded
constexpr char kResponses = 0x1A;      // the protobuf tag of TxnResponse.responses
constexpr char kHeader = 0x0A;         // the protobuf tag of `header`, the same in every response
constexpr char kRevision = 0x18;       // the tag of ResponseHeader.revision
constexpr char kRangeResponse = 0x0A;  // the tag of ResponseOp.response_range
constexpr char kTxnResponse = 0x22;    // the tag of ResponseOp.response_txn

void put_size(std::string& to, char tag, std::uint64_t size) {
  to.push_back(tag);
  codec::append_varint(to, size);
}

std::uint64_t with_size(std::uint64_t size) { return 1 + codec::varint_size(size) + size; }

/// Encodes the start of one element of TxnResponse.responses, up to and including its ResponseHeader. `size` is the
/// size of the element's remaining fields.
std::string head_of(char response, std::int64_t revision, std::uint64_t size) {
  std::string header;
  if (revision != 0) {
    put_size(header, kRevision, static_cast<std::uint64_t>(revision));
  }
  const std::uint64_t response_size = with_size(header.size()) + size;
  std::string head;
  put_size(head, kResponses, with_size(response_size));
  put_size(head, response, response_size);
  put_size(head, kHeader, header.size());
  return head + header;
}

wire::TxnRequest valid_txn(const Buffer& bytes) {
  wire::TxnRequest request;
  const bool is_read = wire::read_request(bytes.view(), request);
  QUORATE_ASSERT(is_read, "only a valid request begins a scan", bytes.size());
  return request;
}

}  // namespace

TxnScan::TxnScan(Buffer request, const KeyIndex& index, View& view, std::shared_ptr<IncrementalScan> pin,
                 BeginScan begin_scan)
    : bytes_(std::move(request)),
      request_(valid_txn(bytes_)),
      index_(index),
      view_(view),
      revision_(view.revision()),
      pin_(std::move(pin)),
      begin_scan_(std::move(begin_scan)),
      comparisons_(request_, revision_) {}

/// Runs the comparisons. It converts the work budget, because a scan counts work in keys and comparisons count it in
/// units of kKeysPerUnit keys.
group::WorkStatus TxnScan::compare(group::Work& work, Callback<> ready) {
  const std::uint64_t allowed = std::max<std::uint64_t>(work.left / kKeysPerUnit, 1);
  group::Work units{allowed};
  view_.reader().begin();
  const group::WorkStatus progress = comparisons_.run(index_, view_, units);
  (void)view_.reader().finish(ready);
  work.spend((allowed - units.left) * kKeysPerUnit);
  if (progress == group::WorkStatus::done) {
    is_compared_ = true;
    std::size_t transaction = 0;
    find_ranges(request_, transaction);
  }
  return progress;
}

void TxnScan::find_ranges(const wire::TxnRequest& txn, std::size_t& transaction) {
  RequestOp op;
  for (wire::TxnFields ops = txn.branch(comparisons_.branches()[transaction++]);
       failure_ == Failure::none && ops.next(op);) {
    if (op.kind == RequestOp::Kind::range) {
      failure_ = check_revision(op.range, revision_, pin_->revision());
      op.range.revision = op.range.revision <= 0 ? revision_ : op.range.revision;
      requests_.push_back(op.range);
    } else if (op.kind == RequestOp::Kind::txn) {
      find_ranges(op.txn, transaction);
    }
  }
}

group::WorkStatus TxnScan::prepare(group::Work& work, Callback<> ready) {
  // The work charged for starting a scan that has a limit, because that may count up to this many keys.
  constexpr std::uint64_t kKeysOfCount = 4096;
  if (!is_compared_ && !is_lost()) {
    if (const group::WorkStatus progress = compare(work, ready); progress != group::WorkStatus::done) {
      return progress;
    }
  }
  if (failure_ != Failure::none) {
    return group::WorkStatus::done;
  }
  while (prepared_ < requests_.size() && !is_lost()) {
    if (prepared_ == ranges_.size()) {
      ranges_.push_back(begin_scan_(wire::encode_request(requests_[prepared_])));
      work.spend(requests_[prepared_].limit > 0 ? kKeysOfCount : 0);
    }
    if (const group::WorkStatus progress = ranges_[prepared_]->prepare(work, ready);
        progress != group::WorkStatus::done) {
      return progress;
    }
    prepared_bytes_ += ranges_[prepared_]->held_bytes();
    prepared_ += ranges_[prepared_]->is_lost() ? 0 : 1;
    work.spend(kKeysPerUnit);  // charge even for an empty range, because a transaction may have many of them
    if (work.is_used_up()) {
      return group::WorkStatus::paused;
    }
  }
  if (!is_lost()) {
    std::size_t transaction = 0;
    std::size_t range = 0;
    response_ = encode(request_, transaction, range);
    pin_.reset();
  }
  return group::WorkStatus::done;
}

/// True if any part of the response has been invalidated. It is enough to check `pin_`, the first range scan and the
/// active ones: the store invalidates all scans together, and one can fail alone only while being prepared or read.
bool TxnScan::is_lost() const {
  const auto loses = [this](std::size_t range) { return range < ranges_.size() && ranges_[range]->is_lost(); };
  if (pin_ != nullptr && pin_->is_lost()) {
    return true;
  }
  return loses(0) || loses(prepared_) || loses(range_);
}

TxnScan::Message TxnScan::encode(const wire::TxnRequest& txn, std::size_t& transaction, std::size_t& range) const {
  Message message;
  const bool succeeded = comparisons_.branches()[transaction++];
  if (succeeded) {
    message.bytes = {kSucceeded, 1};
  }
  std::uint64_t ranges_size = 0;
  RequestOp op;
  for (wire::TxnFields ops = txn.branch(succeeded); ops.next(op);) {
    switch (op.kind) {
      case RequestOp::Kind::range: {
        const std::uint64_t size = ranges_[range++]->size_bytes();
        message.bytes += head_of(kRangeResponse, revision_, size);
        message.ranges.push_back(message.bytes.size());
        ranges_size += size;
        break;
      }
      case RequestOp::Kind::txn: {
        const Message nested = encode(op.txn, transaction, range);
        message.bytes += head_of(kTxnResponse, 0, nested.size);
        for (const std::size_t at : nested.ranges) {
          message.ranges.push_back(message.bytes.size() + at);
        }
        message.bytes += nested.bytes;
        ranges_size += nested.size - nested.bytes.size();
        break;
      }
      case RequestOp::Kind::none: put_size(message.bytes, kResponses, 0); break;
      case RequestOp::Kind::put:
      case RequestOp::Kind::delete_range: QUORATE_UNREACHABLE("a transaction of reads has a write", revision_);
    }
  }
  message.size = message.bytes.size() + ranges_size;
  return message;
}

group::WorkStatus TxnScan::read(Buffer& chunk, Callback<> ready) {
  while (range_ < ranges_.size() && sent_ == response_.ranges[range_]) {
    IncrementalScan& range = *ranges_[range_];
    if (range_sent_ < range.size_bytes()) {
      const group::WorkStatus progress = range.read(chunk, ready);
      range_sent_ += progress == group::WorkStatus::done ? chunk.size() : 0;
      return progress;
    }
    ++range_;
    range_sent_ = 0;
  }
  const std::size_t end = range_ < ranges_.size() ? response_.ranges[range_] : response_.bytes.size();
  chunk = Buffer::copy_of(ByteView(response_.bytes).substr(sent_, end - sent_));
  sent_ = end;
  return group::WorkStatus::done;
}

}  // namespace quorate::etcd::store
