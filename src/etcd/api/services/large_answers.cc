#include "etcd/api/services/large_answers.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "codec/writer.h"

namespace quorate::etcd {
namespace {

constexpr std::uint64_t kMaxAnswerBytes = INT32_MAX;  // the limit of etcd's servers and clients

constexpr std::uint8_t kRangeResponseTag = 0x0A;  // RangeStreamResponse.range_response

constexpr RpcStatus kAnswerTooLarge = {
    rpc::Code::resource_exhausted,
    "quorate: the answer is larger than 2147483647 bytes; read it in parts, with a limit"};
constexpr RpcStatus kStateReplaced = {rpc::Code::unavailable,
                                      "quorate: a snapshot replaced the state that was being read; try again"};
constexpr RpcStatus kAnswerStalled = {rpc::Code::deadline_exceeded,
                                      "quorate: the client read nothing of the answer for 1 minute"};

}  // namespace

LargeAnswers::~LargeAnswers() {
  for (const auto& answer : answers_) {
    api_.loop_.cancel(answer->stall_timer);
  }
}

void LargeAnswers::begin(rpc::Call& call, const Buffer& header, std::shared_ptr<state::LongReply> reply) {
  const bool is_stream = call.method().server_streams;
  const std::uint64_t size = header.size() + reply->size_bytes();
  if (!is_stream && size > kMaxAnswerBytes) {
    api_.finish(call, kAnswerTooLarge);
    return;
  }
  if (!is_stream) {
    ++api_.methods_.stats_of(call.method()).sent;
    call.begin_message(size);
    call.add_part(header);
  }
  answers_.push_back(std::make_unique<Answer>(Answer{
      .number = ++last_number_, .call = &call, .reply = std::move(reply), .header = is_stream ? header : Buffer()}));
  go_on(*answers_.back());
}

void LargeAnswers::forget(const rpc::Call& call) {
  if (Answer* answer = find(call); answer != nullptr) {
    erase(*answer);
  }
}

void LargeAnswers::shut_down() {
  while (!answers_.empty()) {
    finish(*answers_.back(), kStopped);
  }
}

LargeAnswers::Answer* LargeAnswers::find(std::uint64_t number) {
  const auto found = std::ranges::find_if(answers_, [&](const auto& each) { return each->number == number; });
  return found == answers_.end() ? nullptr : found->get();
}

LargeAnswers::Answer* LargeAnswers::find(const rpc::Call& call) {
  const auto found = std::ranges::find_if(answers_, [&](const auto& each) { return each->call == &call; });
  return found == answers_.end() ? nullptr : found->get();
}

void LargeAnswers::go_on(Answer& answer) {
  const std::uint64_t number = answer.number;
  while (answer.made_bytes < answer.reply->size_bytes()) {
    if (answer.call->unsent_bytes() > kMaxUnsentBytes) {
      if (answer.stall_timer == 0) {
        answer.stall_timer =
            api_.loop_.arm(api_.clock_.now() + kPatience, Callback<>::to<&LargeAnswers::on_stalled>(this, number));
      }
      return;
    }
    Buffer piece;
    if (answer.reply->read(piece, Callback<>::to<&LargeAnswers::on_read>(this, number)) == state::Execution::pending) {
      return;
    }
    if (answer.reply->is_lost()) {
      finish(answer, kStateReplaced);
      return;
    }
    send(answer, std::move(piece));
  }
  finish(answer, {});
}

void LargeAnswers::send(Answer& answer, Buffer piece) {
  answer.made_bytes += piece.size();
  if (answer.header.empty()) {
    answer.call->add_part(std::move(piece));
  } else {
    const bool is_last = answer.made_bytes == answer.reply->size_bytes();
    send_part(*answer.call, is_last ? answer.header : Buffer(), piece);
  }
}

void LargeAnswers::send_part(rpc::Call& call, const Buffer& header, const Buffer& fields) {
  codec::Writer front;
  front.u8(kRangeResponseTag);
  front.varint(header.size() + fields.size());
  const std::array<Buffer, 3> parts = {front.take_buffer(), header, fields};
  api_.answer(call, parts);
}

void LargeAnswers::on_read(std::uint64_t number) {
  if (Answer* answer = find(number); answer != nullptr) {
    go_on(*answer);
  }
}

void LargeAnswers::on_writable(const rpc::Call& call) {
  if (Answer* answer = find(call); answer != nullptr) {
    api_.loop_.cancel(std::exchange(answer->stall_timer, 0));
    go_on(*answer);
  }
}

void LargeAnswers::on_stalled(std::uint64_t number) {
  if (Answer* answer = find(number); answer != nullptr) {
    answer->stall_timer = 0;
    finish(*answer, kAnswerStalled);
  }
}

void LargeAnswers::finish(Answer& answer, RpcStatus status) {
  rpc::Call& call = *answer.call;
  erase(answer);
  api_.took_ = api_.time_since_begin(call);
  api_.finish(call, status);
  api_.took_ = {};
}

void LargeAnswers::erase(Answer& answer) {
  api_.loop_.cancel(answer.stall_timer);
  std::erase_if(answers_, [&](const auto& each) { return each.get() == &answer; });
}

}  // namespace quorate::etcd
