#include "zookeeper/api/long_answers.h"

#include <array>
#include <string>
#include <utility>

#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/long_answer.h"

namespace quorate::zookeeper {

bool LongAnswers::is_lost() const { return !answers_.empty() && answers_.front().answer.long_body->is_lost(); }

void LongAnswers::add(std::vector<Buffer> before, const service::ZnodeAnswer& answer) {
  for (const Buffer& bytes : before) {
    waiting_bytes_ += bytes.size();
  }
  answers_.push_back({std::move(before), answer});
  write_before_first();
}

void LongAnswers::write_before_first() {
  if (answers_.empty() || answers_.front().before.empty()) {
    return;
  }
  const std::vector<Buffer> before = std::exchange(answers_.front().before, {});
  for (const Buffer& bytes : before) {
    waiting_bytes_ -= bytes.size();
  }
  output_.write(before);
}

std::optional<std::size_t> LongAnswers::make_slice() {
  static constexpr std::size_t kAnswerHeaderBytes = 16;
  place_.end();
  const service::ZnodeAnswer& answer = answers_.front().answer;
  znode::LongAnswer& body = *answer.long_body;
  const auto frame_bytes = [&body] { return kAnswerHeaderBytes + body.size_bytes(); };
  if (body.is_measured()) {
    if (std::string slice = body.read(); !slice.empty()) {
      output_.write(std::array{Buffer::adopt(std::move(slice))});
    }
  } else if (body.measure(); body.is_measured()) {
    codec::JuteWriter header;
    header.integers(static_cast<std::int32_t>(frame_bytes()), answer.xid, answer.zxid,
                    std::to_underlying(body.error()));
    output_.write(std::array{Buffer::adopt(header.take())});
  }
  if (!body.is_read()) {
    return std::nullopt;
  }
  const std::size_t sent = frame_bytes();
  answers_.pop_front();
  write_before_first();
  return sent;
}

void LongAnswers::ask_for_slice() {
  if (!answers_.empty() && output_.unsent_bytes() < znode::LongAnswer::kSliceBytes) {
    place_.ask();
  }
}

}  // namespace quorate::zookeeper
