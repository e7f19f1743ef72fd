#include "etcd/api/services/watch_stream.h"

#include <algorithm>
#include <utility>

#include "codec/proto_fields.h"
#include "codec/varint.h"
#include "env/address.h"
#include "etcd/api/services/large_responses.h"
#include "etcd/wire/field_numbers.h"

namespace quorate::etcd {
namespace {

constexpr std::size_t kMaxUnsentBytes = 256U << 10;
constexpr std::int64_t kNoWatcher = -1;
// A response is fragmented once it exceeds --max-request-bytes by this much.
constexpr std::size_t kMessageOverhead = 512U << 10;

constexpr std::string_view kEmptyRange = "mvcc: watcher range is empty";
constexpr std::string_view kDuplicateId = "mvcc: duplicate watch ID provided on the WatchStream";
constexpr std::string_view kCompacted = "etcdserver: mvcc: required revision has been compacted";
constexpr std::string_view kRevisionTooLarge =
    "quorate: the events of one revision are larger than 2147483647 bytes; watch with `fragment`, or without `prev_kv`";
constexpr RpcStatus kTransferBroken = {rpc::Code::unavailable,
                                       "quorate: the rest of a large revision is no longer available"};
constexpr std::string_view kTooManyWatchers = "quorate: the watchers on this node exceed --max-client-memory-bytes";
// Here and in the hub, without keys. A test compares them with the allocator's figures.
constexpr std::size_t kBytesOfStream = 768;
constexpr std::size_t kBytesOfWatcher = 640;

// WatchResponse: the protobuf tags of its fields.
constexpr char kWatchIdTag = 0x10;
constexpr char kCreatedTag = 0x18;
constexpr char kCanceledTag = 0x20;
constexpr char kCompactRevisionTag = 0x28;
constexpr char kReasonTag = 0x32;
constexpr char kFragmentTag = 0x38;
constexpr char kEventTag = 0x5A;

constexpr std::size_t kFieldBytes = 1 + codec::kMaxVarintBytes;

char* put_field(char* to, char tag, std::int64_t value) {
  if (value != 0) {
    *to++ = tag;
    to = codec::store_varint(to, static_cast<std::uint64_t>(value));
  }
  return to;
}

char* put_bytes(char* to, ByteView bytes) { return std::copy(bytes.begin(), bytes.end(), to); }

/// Formats a status as Go's gRPC library does. Clients match this text.
std::string reason_of(const RpcStatus& status) {
  return "rpc error: code = " + std::string(name_of(status.code)) + " desc = " + std::string(status.text);
}

std::size_t event_size(const WatchEvent& event) { return field_size_of(event.encoded.size()); }

/// Applies one value of WatchCreateRequest.filters to `spec`: 0 is NOPUT, and 1 is NODELETE.
void add_filter(WatchSpec& spec, std::uint64_t value) {
  spec.no_put = spec.no_put || value == 0;
  spec.no_delete = spec.no_delete || value == 1;
}

}  // namespace

void WatchStream::open(BidiStreams& streams, Request& request) {
  if (const service::Outcome state = request.group.service->catch_up_state(); state != service::Outcome::ok) {
    request.finish(status_of(state, store::Failure::none));
  } else {
    streams.add(std::make_unique<WatchStream>(streams, request));
  }
}

WatchStream::~WatchStream() {
  for (const WatcherId id : hub_ids_) {
    group_.service->watches().cancel(id);
  }
}

void WatchStream::add_watches(admission::UsageTables& watches, std::size_t samples) const {
  const std::size_t stride = 1 + hub_ids_.size() / samples;
  for (std::size_t i = 0; i < hub_ids_.size(); i += stride) {
    watches.add({kUsageName, user_, call_.remote(), by_hub_id_.at(hub_ids_[i]).key.view()},
                {.watches = std::min(stride, hub_ids_.size() - i)});
  }
}

// ---- requests

void WatchStream::on_message(rpc::Call&, Buffer bytes) {
  if (const std::optional<Message> message = parse(bytes); !message || !serve(*message)) {
    finish(kMalformed);
  }
}

std::optional<WatchStream::Message> WatchStream::parse(const Buffer& bytes) {
  codec::FieldReader fields(bytes.view());
  Message message;
  while (fields.next()) {
    if (fields.is_bytes(Message::progress)) {
      message = {Message::progress, {}};
    } else if (fields.is_bytes(Message::create) || fields.is_bytes(Message::cancel)) {
      message = {static_cast<Message::Kind>(fields.number()), bytes.slice_of(fields.bytes())};
    }
  }
  return fields.ok() ? std::optional(std::move(message)) : std::nullopt;
}

bool WatchStream::serve(const Message& message) {
  if (message.kind == Message::create) {
    CreateRequest request;
    if (!parse_create(message.body.view(), request)) {
      return false;
    }
    create(request);
  } else if (message.kind == Message::cancel) {
    std::int64_t id = 0;
    if (!codec::read_fields<wire::numbers::WatchCancelRequest::kWatchId>(message.body.view(), id)) {
      return false;
    }
    cancel(id);
  } else if (message.kind == Message::progress) {
    request_progress();
  }
  return true;  // unknown kinds of requests are ignored
}

bool WatchStream::parse_create(ByteView message, CreateRequest& out) {
  using Field = wire::numbers::WatchCreateRequest;
  codec::FieldReader fields(message);
  ByteView key;
  ByteView range_end;
  while (fields.next()) {
    if (fields.is_bytes(Field::kKey)) {
      key = fields.bytes();
    } else if (fields.is_bytes(Field::kRangeEnd)) {
      range_end = fields.bytes();
    } else if (fields.is_varint(Field::kStartRevision)) {
      out.spec.start_revision = fields.int64();
    } else if (fields.is_varint(Field::kProgressNotify)) {
      out.spec.progress_notify = fields.boolean();
    } else if (fields.is_varint(Field::kFilters)) {
      add_filter(out.spec, fields.value());
    } else if (fields.is_bytes(Field::kFilters)) {  // the filters in packed encoding
      ByteView packed = fields.bytes();
      while (!packed.empty()) {
        std::uint64_t value = 0;
        const std::size_t size = codec::read_varint(packed, value);
        if (size == 0) {
          return false;
        }
        add_filter(out.spec, value);
        packed.remove_prefix(size);
      }
    } else if (fields.is_varint(Field::kPrevKv)) {
      out.spec.prev_kv = fields.boolean();
    } else if (fields.is_varint(Field::kWatchId)) {
      out.watch_id = fields.int64();
    } else if (fields.is_varint(Field::kFragment)) {
      out.fragments = fields.boolean();
    }
  }
  constexpr char kZero = '\0';
  out.spec.key = Buffer::copy_of(key.empty() ? ByteView(&kZero, 1) : key);
  out.spec.range_end = Buffer::copy_of(range_end);
  return fields.ok();
}

void WatchStream::create(CreateRequest& request) {
  Authentication authentication = identify(api_, call_, group_);
  if (api_.auditor != nullptr) {
    api_.auditor->on_request(call_, authentication.client);
  }
  request.spec.client = std::move(authentication.client);
  const RpcStatus denied = authentication.refusal.code != rpc::Code::ok
                               ? authentication.refusal
                               : status_of(group_.service->watches().check(request.spec));
  if (denied.code != rpc::Code::ok) {
    if (api_.auditor != nullptr) {
      api_.auditor->on_watcher_denied(call_, request.spec.key.view(), request.spec.range_end.view(), denied);
    }
    const std::string reason = reason_of(denied);
    send_control(
        {.header_revision = revision(), .watch_id = kNoWatcher, .created = true, .canceled = true, .reason = reason});
    return;
  }
  const ByteView range_end = request.spec.range_end.view();
  const bool is_open_ended = range_end.size() == 1 && range_end[0] == '\0';
  std::string_view refusal;
  if (!range_end.empty() && !is_open_ended && request.spec.key.view() >= range_end) {
    refusal = kEmptyRange;
  } else if (request.spec.start_revision < 0) {
    refusal = kCompacted;
  } else if (request.watch_id != 0 && by_id_.contains(request.watch_id)) {
    refusal = kDuplicateId;
  } else if (api_.config.client_memory != nullptr &&
             !api_.config.client_memory->may_keep(charge_.bytes(), env::host_of(call_.remote()))) {
    refusal = kTooManyWatchers;
  }
  if (!refusal.empty()) {
    send_control({.header_revision = revision(),
                  .watch_id = kNoWatcher,
                  .created = true,
                  .canceled = true,
                  .reason = std::string(refusal)});
    return;
  }
  Watcher watcher{.id = request.watch_id,
                  .index = hub_ids_.size(),
                  .start_revision = request.spec.start_revision,
                  .fragments = request.fragments,
                  .key = request.spec.key,
                  .held_bytes = kBytesOfWatcher + 2 * (request.spec.key.size() + range_end.size())};
  if (watcher.id == 0) {
    while (by_id_.contains(next_id_)) {
      ++next_id_;
    }
    watcher.id = next_id_++;
  }
  send_control({.header_revision = revision(), .watch_id = watcher.id, .created = true});
  watcher.hub_id = group_.service->watches().create(request.spec, *this);
  by_id_.emplace(watcher.id, watcher.hub_id);
  hub_ids_.push_back(watcher.hub_id);
  by_hub_id_.emplace(watcher.hub_id, watcher);
  user_ = user_name_of(request.spec.client, call_);
  charge_.set(std::max(charge_.bytes(), kBytesOfStream) + watcher.held_bytes);
}

void WatchStream::cancel(std::int64_t id, std::string_view reason) {
  const auto found = by_id_.find(id);
  if (found == by_id_.end()) {
    return;
  }
  const WatcherId hub_id = found->second;
  group_.service->watches().cancel(hub_id);
  remove(by_hub_id_.at(hub_id));
  send_control({.header_revision = revision(), .watch_id = id, .canceled = true, .reason = std::string(reason)});
}

void WatchStream::remove(const Watcher& watcher) {
  if (transfer_ != nullptr && transfer_->watcher == watcher.hub_id) {
    transfer_->watcher = 0;
    transfer_->timer.arm(api_.clock.now());
  }
  charge_.set(charge_.bytes() - watcher.held_bytes);
  const std::size_t index = watcher.index;
  hub_ids_[index] = hub_ids_.back();
  by_hub_id_.at(hub_ids_[index]).index = index;
  hub_ids_.pop_back();
  by_id_.erase(watcher.id);
  by_hub_id_.erase(watcher.hub_id);
}

void WatchStream::request_progress() {
  std::int64_t covered = 0;
  if (hub_ids_.empty() || !group_.service->watches().all_synced(hub_ids_, covered)) {
    return;
  }
  const bool is_any_in_future = std::any_of(by_hub_id_.begin(), by_hub_id_.end(),
                                            [&](const auto& entry) { return entry.second.start_revision > covered; });
  if (!is_any_in_future) {
    send_control({.header_revision = covered, .watch_id = kNoWatcher});
  }
}

// ---- WatchHub events

bool WatchStream::can_take() const {
  const bool is_broken = transfer_ != nullptr && transfer_->watcher == 0;
  return !is_broken && call_.unsent_bytes() <= kMaxUnsentBytes;
}

void WatchStream::on_writable(rpc::Call&) { group_.service->watches().on_sink_ready(*this); }

void WatchStream::on_events(WatcherId watcher, std::int64_t header_revision, std::span<const WatchEvent> events) {
  const auto found = by_hub_id_.find(watcher);
  if (found == by_hub_id_.end() || events.empty()) {
    return;
  }
  count_usage(found->second, events);
  if (found->second.fragments && events.size() > 1) {
    send_fragments(found->second, header_revision, events, false);
  } else {
    send_events(found->second, header_revision, events, false);
  }
}

void WatchStream::count_usage(const Watcher& watcher, std::span<const WatchEvent> events) {
  if (api_.config.admission != nullptr) {
    std::size_t bytes = 0;
    for (const WatchEvent& event : events) {
      bytes += event.encoded.size();
    }
    api_.config.admission->usage.count(
        0, admission::kCostOfEvent + admission::cost_of({.read_bytes = bytes}), bytes,
        [&] { return admission::UsageSource{kUsageName, user_, call_.remote(), watcher.key.view()}; });
  }
}

void WatchStream::on_compacted(WatcherId watcher, std::int64_t compact_revision) {
  const auto found = by_hub_id_.find(watcher);
  if (found == by_hub_id_.end()) {
    return;
  }
  const std::int64_t id = found->second.id;
  remove(found->second);
  send_control({.watch_id = id, .canceled = true, .compact_revision = compact_revision});
}

void WatchStream::on_refused(WatcherId watcher, auth::AuthError refusal) {
  if (api_.auditor != nullptr) {
    api_.auditor->on_watcher_denied(call_, by_hub_id_.at(watcher).key.view(), {}, status_of(refusal));
  }
  const std::int64_t id = by_hub_id_.at(watcher).id;
  remove(by_hub_id_.at(watcher));
  const std::string reason = reason_of(status_of(refusal));
  send_control({.header_revision = revision(), .watch_id = id, .canceled = true, .reason = reason});
}

void WatchStream::on_progress(WatcherId watcher, std::int64_t revision) {
  if (const auto found = by_hub_id_.find(watcher); found != by_hub_id_.end()) {
    send_control({.header_revision = revision, .watch_id = found->second.id});
  }
}

// ---- large revisions

void WatchStream::on_part(WatcherId id, std::int64_t header_revision, const RevisionPart& part) {
  const Watcher& watcher = by_hub_id_.at(id);
  if (part.is_first && !begin_transfer(watcher, header_revision, part)) {
    return;
  }
  count_usage(watcher, part.events);
  if (transfer_->is_fragmented) {
    send_fragments(watcher, transfer_->header_revision, part.events, !part.is_last);
  } else {
    encode({}, 0, false, part.events);
    for (Buffer& bytes : std::exchange(parts_, {})) {
      call_.add_part(std::move(bytes));
    }
  }
  if (part.is_last) {
    end_transfer();
  } else {
    transfer_->timer.arm(api_.clock.now() + LargeResponses::kStallTimeout);
  }
}

bool WatchStream::begin_transfer(const Watcher& watcher, std::int64_t header_revision, const RevisionPart& part) {
  encode(group_.header(header_revision), watcher.id, false, {});
  const Buffer head = std::exchange(parts_, {}).front();
  const std::uint64_t size = head.size() + part.revision_bytes;
  if (!watcher.fragments && size > group::StreamedReply::kMaxBytes) {
    cancel(watcher.id, kRevisionTooLarge);
    return false;
  }
  transfer_ = std::make_unique<Transfer>(*this);
  transfer_->watcher = watcher.hub_id;
  transfer_->revision = part.events.front().event->mod_revision;
  transfer_->header_revision = header_revision;
  transfer_->is_fragmented = watcher.fragments && size >= api_.config.max_request_bytes + kMessageOverhead;
  call_.pause_messages();
  if (!transfer_->is_fragmented) {
    api_.responder.begin_message(call_, size);
    call_.add_part(head);
  }
  return true;
}

void WatchStream::end_transfer() {
  const std::vector<Control> controls = std::move(transfer_->controls);
  transfer_.reset();
  for (const Control& control : controls) {
    send_control(control);
  }
  call_.resume_messages();
}

/// A client that does not read must not delay a compaction forever. When it resumes its watch, it learns of the
/// compaction.
void WatchStream::check_transfer(std::uint64_t) {
  const bool delays_compaction = group_.service->store().compact_revision() >= transfer_->revision;
  if (transfer_->watcher == 0 || (delays_compaction && call_.unsent_bytes() > 0)) {
    finish(kTransferBroken);
  } else {
    transfer_->timer.arm(api_.clock.now() + LargeResponses::kStallTimeout);
  }
}

// ---- responses

void WatchStream::send_control(const Control& control) {
  if (transfer_ != nullptr) {
    transfer_->controls.push_back(control);
    return;
  }
  const Buffer& header = group_.header(control.header_revision);
  BufferArena& arena = group_.headers.arena();
  char* to = arena.reserve(header.size() + 6 * kFieldBytes + control.reason.size());
  to = put_bytes(to, header.view());
  to = put_field(to, kWatchIdTag, control.watch_id);
  to = put_field(to, kCreatedTag, control.created ? 1 : 0);
  to = put_field(to, kCanceledTag, control.canceled ? 1 : 0);
  to = put_field(to, kCompactRevisionTag, control.compact_revision);
  if (!control.reason.empty()) {
    to = put_field(to, kReasonTag, static_cast<std::int64_t>(control.reason.size()));
    to = put_bytes(to, control.reason);
  }
  api_.responder.send(call_, arena.commit(to));
}

void WatchStream::send_events(const Watcher& watcher, std::int64_t header_revision, std::span<const WatchEvent> events,
                              bool is_fragment) {
  encode(group_.header(header_revision), watcher.id, is_fragment, events);
  api_.responder.send(call_, parts_);
  parts_.clear();
  if (constexpr std::size_t kKeptParts = 8; parts_.capacity() > kKeptParts) {
    parts_.shrink_to_fit();
  }
}

void WatchStream::encode(const Buffer& header, std::int64_t watch_id, bool is_fragment,
                         std::span<const WatchEvent> events) {
  // Events below this size are copied into the header's buffer instead of being sent as separate parts.
  constexpr std::size_t kJoinBelow = 256;
  const auto copied_bytes_of = [](const WatchEvent& event) {
    return kFieldBytes + (event.encoded.size() < kJoinBelow ? event.encoded.size() : 0);
  };
  BufferArena& arena = group_.headers.arena();
  std::size_t left = 0;
  for (const WatchEvent& event : events) {
    left += copied_bytes_of(event);
  }
  char* to = arena.reserve(header.size() + 2 * kFieldBytes + left);
  to = put_bytes(to, header.view());
  to = put_field(to, kWatchIdTag, watch_id);
  to = put_field(to, kFragmentTag, is_fragment ? 1 : 0);
  for (const WatchEvent& event : events) {
    left -= copied_bytes_of(event);
    *to++ = kEventTag;
    to = codec::store_varint(to, event.encoded.size());
    if (event.encoded.size() < kJoinBelow) {
      to = put_bytes(to, event.encoded.view());
      continue;
    }
    parts_.push_back(arena.commit(to));
    parts_.push_back(event.encoded);
    if (left == 0) {
      return;
    }
    to = arena.reserve(left);
  }
  parts_.push_back(arena.commit(to));
}

void WatchStream::send_fragments(const Watcher& watcher, std::int64_t header_revision,
                                 std::span<const WatchEvent> events, bool has_more) {
  const std::size_t limit = api_.config.max_request_bytes + kMessageOverhead;
  const std::size_t overhead = group_.header(header_revision).size() + 2 * kFieldBytes;
  while (!events.empty()) {
    std::size_t size = overhead;
    std::size_t count = 0;
    while (count < events.size() && (count == 0 || size + event_size(events[count]) < limit)) {
      size += event_size(events[count]);
      ++count;
    }
    send_events(watcher, header_revision, events.first(count), has_more || count < events.size());
    events = events.subspan(count);
  }
}

}  // namespace quorate::etcd
