#include "ranges/tikv/batch_stream.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "codec/field_writer.h"
#include "codec/varint.h"
#include "ranges/tikv/kv_fields.h"
#include "ranges/tikv/request_reader.h"

namespace quorate::ranges::tikv {
namespace {

// Field numbers in BatchCommandsRequest.Request, and in the response.
constexpr std::uint32_t kGc = 11;
constexpr std::uint32_t kRawBatchScan = 21;
constexpr std::uint32_t kCoprocessor = 22;
constexpr std::uint32_t kRawCoprocessor = 34;
constexpr std::uint32_t kFlush = 37;
constexpr std::uint32_t kBufferBatchGet = 38;
constexpr std::uint32_t kHealthFeedback = 39;
constexpr std::uint32_t kBroadcastTxnStatus = 40;
constexpr std::uint32_t kEmpty = 255;

/// A response message is sent once it reaches this size.
constexpr std::size_t kFullResponse = 1U << 20;

/// The memory of a command in progress, besides its message.
constexpr std::size_t kBytesBesideCommand = 1024;
/// A stream with no more than this in progress never waits for memory.
constexpr std::size_t kFewRequestBytes = 256U << 10;

/// Counts a message until its last command ends, because each command keeps the whole message alive.
class MessageCharge {
 public:
  MessageCharge(rpc::ClientMemory::Charge& total, std::size_t bytes) : total_(total), bytes_(bytes) {
    total_.set(total_.bytes() + bytes_);
  }
  ~MessageCharge() { total_.set(total_.bytes() - bytes_); }
  MessageCharge(const MessageCharge&) = delete;
  MessageCharge& operator=(const MessageCharge&) = delete;

 private:
  rpc::ClientMemory::Charge& total_;
  const std::size_t bytes_;
};

constexpr std::uint32_t bytes_tag(std::uint32_t field) { return field << 3 | 2U; }

/// Appends the bytes of a BatchCommandsResponse that precede a command's response of `size` bytes.
void append_head(std::string& out, std::uint32_t kind, std::size_t size) {
  codec::append_varint(out, bytes_tag(tikvpb::BatchCommandsResponse::kResponses));
  codec::append_varint(out, codec::varint_size(bytes_tag(kind)) + codec::varint_size(size) + size);
  codec::append_varint(out, bytes_tag(kind));
  codec::append_varint(out, size);
}

std::string_view unsupported_reason(std::uint32_t kind) {
  switch (kind) {
    case kGc: return kNoGcCommand;
    case kRawBatchScan: return "quorate: RawBatchScan is not implemented; use RawScan";
    case kCoprocessor:
    case kRawCoprocessor: return "quorate: coprocessors are not implemented";
    case kFlush:
    case kBufferBatchGet: return kNoPipelining;
    default: return "quorate: this command is not implemented";
  }
}

/// The response to a command that has no handler in kCommands: empty, an echo, or a "not implemented" error.
std::string response_to_other(std::uint32_t kind, ByteView request) {
  if (std::uint64_t test_id = 0;
      kind == kEmpty && codec::read_fields<tikvpb::BatchCommandsEmptyRequest::kTestId>(request, test_id)) {
    return codec::FieldWriter().number(tikvpb::BatchCommandsEmptyResponse::kTestId, test_id).take();
  }
  // Advisory commands: an empty response is enough.
  if (kind == kEmpty || kind == kHealthFeedback || kind == kBroadcastTxnStatus) {
    return {};
  }
  return codec::FieldWriter()
      .bytes(kind == kCoprocessor ? tikvpb::CoprocessorResponse::kRegionError : kvrpcpb::AnyResponse::kRegionError,
             fatal_error(unsupported_reason(kind)).bytes)
      .take();
}

}  // namespace

class BatchStreams::BatchStream final : public rpc::CallOwner, public CommandDispatcher::Stream {
 public:
  BatchStream(BatchStreams& streams, std::uint64_t number, rpc::Call& call)
      : streams_(streams), number_(number), call_(call) {
    call_.owner = this;
  }
  ~BatchStream() override { streams_.commands_.abandon(*this); }
  BatchStream(const BatchStream&) = delete;
  BatchStream& operator=(const BatchStream&) = delete;

  void on_message(rpc::Call& /*call*/, Buffer message) override {
    if (!read_ids(message.view())) {
      end_after_responses(rpc::Code::invalid_argument,
                          "quorate: a batch must be well-formed, with one id for each of " +
                              std::to_string(kMaxCommandsInMessage) + " commands at most");
      return;
    }
    const std::shared_ptr<const void> charge =
        std::make_shared<MessageCharge>(requests_, message.size() + streams_.ids_.size() * kBytesBesideCommand);
    auto id = streams_.ids_.begin();
    for (codec::FieldReader field(message.view()); field.next();) {
      if (field.is_bytes(tikvpb::BatchCommandsRequest::kRequests)) {
        start(*id++, message, field.bytes(), charge);
      }
    }
    if (pending() >= kMaxPending || is_blocked() || lacks_memory()) {
      request_flush();  // resumes the stream if no command is pending
      is_paused_ = true;
      call_.pause_messages();
    }
  }
  void on_half_close(rpc::Call& /*call*/) override { end_after_responses(rpc::Code::ok, {}); }
  void on_call_gone(rpc::Call& /*call*/) override { streams_.streams_.erase(std::uint64_t{number_}); }

  void on_response(std::uint64_t id, const Command& command, std::string response) override {
    add(id, command.batch_field, std::move(response));
  }
  bool begin_sliced(std::uint64_t id, const Command& command, std::size_t size) override {
    if (is_sending_slices_) {
      return false;
    }
    send();
    is_sending_slices_ = true;
    std::string head = codec::FieldWriter().number(tikvpb::BatchCommandsResponse::kRequestIds, id).take();
    append_head(head, command.batch_field, size);
    call_.begin_message(head.size() + size);
    call_.add_part(Buffer::adopt(std::move(head)));
    return true;
  }
  void end_sliced() override {
    is_sending_slices_ = false;
    request_flush();
  }
  [[nodiscard]] bool is_blocked() const override {
    return is_sending_slices_ && parts_bytes_ + small_.size() >= kFullResponse;
  }
  void on_broken(rpc::Code code, std::string_view text) override {
    end_after_responses(code, {});
    code_ = code;
    text_ = text;
    is_broken_ = true;
    request_flush();
  }

  void end_after_responses(rpc::Code code, std::string text) {
    if (!std::exchange(is_ending_, true)) {
      code_ = code;
      text_ = std::move(text);
      call_.pause_messages();
      request_flush();
    }
  }

  /// Sends the buffered responses. Returns false if the stream has ended.
  [[nodiscard]] bool flush() {
    is_flush_requested_ = false;
    send();
    if (is_broken_ || (is_ending_ && pending() == 0)) {
      call_.finish(code_, text_);
      return false;
    }
    const bool has_room = !is_sending_slices_ && pending() <= kMaxPending / 2 && !lacks_memory();
    if (!is_ending_ && has_room && std::exchange(is_paused_, false)) {
      call_.resume_messages();
    }
    return true;
  }

 private:
  [[nodiscard]] bool lacks_memory() const {
    return requests_.bytes() > kFewRequestBytes && streams_.context_.is_short(rpc::ClientMemory::Account::reserved);
  }

  /// Reads a batch's request ids. Returns false if the message is malformed, before any of its commands has begun.
  [[nodiscard]] bool read_ids(ByteView message) {
    std::vector<std::uint64_t>& ids = streams_.ids_;
    ids.clear();
    std::size_t commands = 0;
    for (codec::FieldReader field(message); field.next();) {
      commands += field.is_bytes(tikvpb::BatchCommandsRequest::kRequests) ? 1 : 0;
    }
    return read_numbers(message, tikvpb::BatchCommandsRequest::kRequestIds, kMaxCommandsInMessage, ids) &&
           commands == ids.size();
  }

  void start(std::uint64_t id, const Buffer& message, ByteView request, const std::shared_ptr<const void>& charge) {
    codec::FieldReader one(request);
    if (!one.next() || one.type() != codec::WireType::bytes) {
      add(id, kEmpty, {});
    } else if (const Command* const command = std::ranges::find(kCommands, one.number(), &Command::batch_field);
               command != std::end(kCommands)) {
      streams_.commands_.start(*command, message.slice_of(one.bytes()), call_, this, id, charge);
    } else {
      add(id, one.number(), response_to_other(one.number(), one.bytes()));
    }
  }

  void add(std::uint64_t id, std::uint32_t kind, std::string response) {
    const std::size_t size = response.size();
    codec::append_varint(ids_, id);
    append_head(small_, kind, size);
    if (size < admission::kSmallMessageBytes) {
      small_ += response;
    } else {
      parts_bytes_ += small_.size() + size;
      end_small_part();
      parts_.push_back(Buffer::adopt(std::move(response)));
      parts_charge_.set(is_sending_slices_ ? 0 : parts_bytes_);  // the slices must not wait for what waits for them
    }
    if (parts_bytes_ + small_.size() >= kFullResponse) {
      send();
    }
    request_flush();
  }

  void end_small_part() {
    parts_.push_back(Buffer::copy_of(small_));
    small_.clear();
  }

  void send() {
    if (ids_.empty() || is_sending_slices_) {
      return;
    }
    codec::append_varint(small_, bytes_tag(tikvpb::BatchCommandsResponse::kRequestIds));
    codec::append_varint(small_, ids_.size());
    small_ += ids_;
    end_small_part();
    call_.send(parts_);
    parts_.clear();
    parts_bytes_ = 0;
    parts_charge_.set(0);
    ids_.clear();
    if (constexpr std::size_t kKeptBytes = 32U << 10; small_.capacity() > kKeptBytes) {
      small_.shrink_to_fit();
      ids_.shrink_to_fit();
    }
  }

  void request_flush() {
    if (!std::exchange(is_flush_requested_, true)) {
      streams_.flush_later(number_);
    }
  }

  BatchStreams& streams_;
  const std::uint64_t number_;
  rpc::Call& call_;
  rpc::ClientMemory::Charge requests_{streams_.context_.memory, rpc::ClientMemory::Account::reserved};
  rpc::ClientMemory::Charge parts_charge_{streams_.context_.memory, rpc::ClientMemory::Account::responses};

  // The next batch response is the concatenation of `parts_`, `small_` and `ids_`. Small command responses are copied
  // into `small_`; a large one becomes its own element of `parts_`, to avoid the copy.
  std::vector<Buffer> parts_;
  std::size_t parts_bytes_ = 0;
  std::string small_;
  std::string ids_;

  bool is_flush_requested_ = false;
  bool is_paused_ = false;
  bool is_sending_slices_ = false;
  bool is_broken_ = false;  ///< the stream ends without waiting for responses
  bool is_ending_ = false;  ///< the stream ends with `code_` and `text_` once all commands complete
  rpc::Code code_ = rpc::Code::ok;
  std::string text_;
};

BatchStreams::BatchStreams(Context& context, CommandDispatcher& commands) : context_(context), commands_(commands) {}
BatchStreams::~BatchStreams() = default;

void BatchStreams::open(rpc::Call& call) {
  ++last_stream_;
  streams_.emplace(last_stream_, std::make_unique<BatchStream>(*this, last_stream_, call));
}

void BatchStreams::drain() {
  for (const auto& [number, stream] : streams_) {
    stream->end_after_responses(rpc::Code::unavailable, std::string(kStopping));
  }
}

void BatchStreams::flush_later(std::uint64_t stream) {
  to_flush_.push_back(stream);
  if (to_flush_.size() == 1) {
    context_.loop.defer(Callback<>::to<&BatchStreams::flush>(this));
  }
}

void BatchStreams::flush(std::uint64_t) {
  for (const std::uint64_t number : to_flush_) {
    if (const auto found = streams_.find(number); found != streams_.end() && !found->second->flush()) {
      streams_.erase(found);
    }
  }
  to_flush_.clear();
}

}  // namespace quorate::ranges::tikv
