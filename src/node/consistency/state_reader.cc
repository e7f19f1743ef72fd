#include "node/consistency/state_reader.h"

#include <utility>

#include "base/hash.h"
#include "codec/crc32c.h"

namespace quorate::node {
namespace {

constexpr std::size_t kHashedPageBytes = 64U << 10;
constexpr std::size_t kStateSliceBytes = 1U << 20;
constexpr std::size_t kMaxRecordNameBytes = 200;

}  // namespace

StateReader::StateReader(const NodeView& node, ComparisonChannel& channel, const ComparisonMessage& open,
                         std::function<void()> on_ended)
    : node_(node),
      channel_(channel),
      on_ended_(std::move(on_ended)),
      view_(std::make_shared<group::StateView>()),
      request_(open),
      timer_(node.context().loop, Callback<>::to<&StateReader::advance>(this)) {
  view_->index = open.index;
  view_->on_changed = Callback<>::to<&StateReader::schedule>(this);
  expiry_ = node.context().clock.now() + 3 * channel.timeout();
  node.host().replica(open.group).open_view(view_);
  schedule();
}

void StateReader::on_request(const ComparisonMessage& request) {
  if (request.step != request_.step + 1 || owes_slice_) {
    return;
  }
  request_.step = request.step;
  expiry_ = node_.context().clock.now() + 3 * channel_.timeout();
  if (request.kind == ComparisonMessage::Kind::list) {
    respond(ComparisonMessage::Kind::slice, slices_.front());
  } else {
    if (slices_.size() == 1) {
      slices_.push_back({.is_last = true});  // another member has more records
    }
    slices_.pop_front();
    owes_slice_ = true;
    schedule();
  }
}

void StateReader::end() {
  view_->stage = group::StateView::Stage::lost;
  expiry_ = node_.context().clock.now();
  schedule();
}

void StateReader::schedule(std::uint64_t) { timer_.arm(node_.context().clock.now()); }

void StateReader::advance(std::uint64_t) {
  if (is_reading_) {
    return;
  }
  if (node_.context().clock.now() >= expiry_) {
    std::function<void()>{on_ended_}();  // a copy, because the call destroys this reader
    return;
  }
  timer_.arm(expiry_);
  if (owes_slice_ && view_->stage == group::StateView::Stage::lost) {
    respond(ComparisonMessage::Kind::declined, {});
  }
  if (!owes_slice_ || !is_current()) {
    return;
  }
  if (view_->records == nullptr) {
    add("the digest of the state machine", view_->digest, 0);
    slices_.back().is_last = true;
  }
  if (const StateSlice& slice = slices_.front(); slices_.size() > 1 || slice.is_last) {
    respond(ComparisonMessage::Kind::slice, {.hash = slice.hash, .records = slice.records, .is_last = slice.is_last});
  } else {
    is_reading_ = true;
    node_.environment().records.read_page_async(view_->records, kHashedPageBytes,
                                                Callback<Result<env::RecordPage>>::to<&StateReader::on_page>(this));
  }
}

void StateReader::on_page(std::uint64_t, Result<env::RecordPage> page) {
  is_reading_ = false;
  schedule();
  if (!page || !is_current()) {
    view_->advance(group::StateView::Stage::lost);  // the scrubber deals with unreadable records
    return;
  }
  ByteView rest = page->bytes;
  for (const env::RecordPage::Sizes& sizes : page->sizes) {
    const ByteView key = rest.substr(0, sizes.key).substr(group::kSpaceBytes);
    ByteView value = rest.substr(sizes.key, sizes.value);
    rest.remove_prefix(sizes.key + sizes.value);
    if (std::string name = key.empty() ? "" : view_->name_of(key, value); !name.empty()) {
      add(std::move(name), std::uint64_t{codec::crc32c(key)} << 32 | codec::crc32c(value), key.size() + value.size());
    }
  }
  slices_.back().is_last = page->is_last;
}

void StateReader::add(std::string name, std::uint64_t hash, std::size_t bytes) {
  if (slices_.back().records >= request_.slice_records || filled_bytes_ >= kStateSliceBytes) {
    slices_.emplace_back();
    filled_bytes_ = 0;
  }
  StateSlice& slice = slices_.back();
  Hasher hasher;
  hasher.add(slice.hash);
  hasher.add(hash);
  slice.hash = hasher.value();
  ++slice.records;
  slice.hashes.push_back(hash);
  slice.names.push_back(name.size() > kMaxRecordNameBytes ? name.substr(0, kMaxRecordNameBytes) + "..."
                                                          : std::move(name));
  filled_bytes_ += bytes;
}

void StateReader::respond(ComparisonMessage::Kind kind, StateSlice slice) {
  owes_slice_ = false;
  ComparisonMessage response = request_;
  response.kind = kind;
  response.slice = std::move(slice);
  channel_.send(request_.coordinator, response);
}

}  // namespace quorate::node
