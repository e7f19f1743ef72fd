#include "etcd/api/services/snapshot_service.h"

#include <array>
#include <string>
#include <utility>

#include "base/assert.h"
#include "codec/writer.h"
#include "etcd/api/reported_version.h"

namespace quorate::etcd {
namespace {

// The protobuf tags of SnapshotResponse's fields. These messages are sent without a response header.
constexpr std::uint8_t kRemainingTag = 0x10;
constexpr std::uint8_t kBlobTag = 0x1A;
constexpr std::uint8_t kVersionTag = 0x22;

constexpr RpcStatus kTooManySnapshots = {
    rpc::Code::resource_exhausted,
    "quorate: 4 snapshots are already in progress on this node; try again when one of them is done"};
constexpr RpcStatus kStalled = {rpc::Code::deadline_exceeded,
                                "quorate: the client has not read the snapshot for 10 minutes"};

}  // namespace

void SnapshotService::begin(Request& request) {
  Group& group = request.group;
  static_assert(kMaxStreams == 4, "the text says so");
  // An unauthorized client must not occupy one of the few snapshot streams.
  if (const service::Response auth_result = group.authorizer->check(Authorizer::Subject::backup, request.client);
      auth_result.outcome == service::Outcome::failed && !group.authorizer->must_wait(Authorizer::Subject::backup)) {
    request.fail(auth_result);
    return;
  }
  if (streams_.size() >= kMaxStreams) {
    request.finish(kTooManySnapshots);
    return;
  }
  request.call.owner = this;
  ++last_number_;
  Stream& stream = streams_.add(std::make_unique<Stream>(
      last_number_, request, Callback<>::to<&SnapshotService::on_stalled>(this, last_number_)));
  stream.ticket = group.authorizer->back_up(
      request.client, Callback<group::PinnedRecords>::to<&SnapshotService::on_pinned>(this, last_number_),
      service::ResponseCallback::to<&SnapshotService::on_refused>(this, last_number_));
}

void SnapshotService::on_refused(std::uint64_t number, const service::Response& response) {
  finish(*find(number), status_of(response.outcome, response.failure.as<store::Failure>()));
}

void SnapshotService::shut_down() {
  while (!streams_.empty()) {
    finish(streams_.back(), kStopped);
  }
}

void SnapshotService::on_pinned(std::uint64_t number, group::PinnedRecords records) {
  Stream* stream = find(number);
  stream->store = records.store;
  stream->file = std::make_shared<backup::FileCursor>(std::move(records.first), std::move(records.second),
                                                      stream->group->service->store().max_stored_revisions());
  resume(*stream);
}

void SnapshotService::resume(Stream& stream) {
  if (stream.is_reading || stream.file == nullptr || stream.call->unsent_bytes() > kMaxUnsentBytes) {
    return;
  }
  const bool is_measured = stream.file->database_bytes() > 0;
  stream.is_reading = true;
  stream.store->read_page_in_background(
      stream.file, is_measured ? kPageBytes : 1,
      Callback<Result<env::RecordPage>>::to<&SnapshotService::on_page>(this, stream.number));
}

void SnapshotService::on_page(std::uint64_t number, Result<env::RecordPage> page) {
  Stream* stream = find(number);
  if (stream == nullptr) {
    return;
  }
  stream->is_reading = false;
  if (!page) {
    const std::string text = "quorate: this node cannot create a snapshot of its data: " + page.error().text;
    finish(*stream, {rpc::Code::data_loss, text});
    return;
  }
  const bool is_last = page->is_last;
  send(*stream, std::move(*page));
  if (is_last) {
    finish(*stream, {});
    return;
  }
  if (stream->call->unsent_bytes() > kMaxUnsentBytes && !stream->stall_timer.is_armed()) {
    stream->stall_timer.arm(api_.clock.now() + kStallTimeout);
  }
  resume(*stream);
}

void SnapshotService::send(Stream& stream, env::RecordPage page) {
  const std::uint64_t total = stream.file->database_bytes();
  const Buffer bytes = Buffer::adopt(std::move(page.bytes));
  codec::Writer version;
  version.u8(kVersionTag);
  version.sized_bytes(kStorageVersion);
  const Buffer tail = version.take_buffer();
  std::size_t offset = 0;
  for (const env::RecordPage::Sizes& sizes : page.sizes) {
    offset += sizes.key;
    if (sizes.value == 0) {
      continue;  // no file data: the cursor yields empty values while it is still computing the file's size
    }
    stream.sent_bytes += sizes.value;
    codec::Writer head;
    if (stream.sent_bytes < total) {
      head.u8(kRemainingTag);
      head.varint(total - stream.sent_bytes);
    }
    head.u8(kBlobTag);
    head.varint(sizes.value);
    const std::array<Buffer, 3> parts = {head.take_buffer(), bytes.slice(offset, sizes.value), tail};
    api_.responder.send(*stream.call, parts);
    offset += sizes.value;
  }
}

void SnapshotService::on_writable(rpc::Call& call) {
  Stream& stream = *streams_.find(&Stream::call, &call);
  stream.stall_timer.cancel();
  resume(stream);
}

void SnapshotService::on_stalled(std::uint64_t number) { finish(*find(number), kStalled); }

void SnapshotService::finish(Stream& stream, RpcStatus status) {
  rpc::Call& call = *stream.call;
  erase(stream);
  api_.responder.finish(call, status);
}

void SnapshotService::erase(Stream& stream) {
  stream.group->authorizer->abandon(stream.ticket);
  streams_.remove(stream);
}

}  // namespace quorate::etcd
