#include "env/memory/run_length_compressor.h"

#include <algorithm>
#include <string>
#include <utility>

namespace quorate::env {
namespace {

constexpr std::size_t kShortestRun = 2;
constexpr std::size_t kLongestRun = kShortestRun + UINT8_MAX;

Buffer encode_runs(ByteView bytes) {
  std::string out;
  while (!bytes.empty()) {
    const ByteView ahead = bytes.substr(0, kLongestRun);
    const std::size_t run = std::min(ahead.find_first_not_of(ahead.front()), ahead.size());
    out.append(std::min(run, kShortestRun), ahead.front());
    if (run >= kShortestRun) {
      out.push_back(static_cast<char>(run - kShortestRun));
    }
    bytes.remove_prefix(run);
  }
  return Buffer::adopt(std::move(out));
}

Result<Buffer> decode_runs(ByteView bytes, std::size_t size_bytes) {
  std::string out;
  while (!bytes.empty()) {
    const bool is_run = bytes.size() > kShortestRun && bytes[0] == bytes[1];
    const std::size_t run = is_run ? kShortestRun + static_cast<unsigned char>(bytes[kShortestRun]) : 1;
    if (out.size() + run > size_bytes) {
      break;
    }
    out.append(run, bytes.front());
    bytes.remove_prefix(is_run ? kShortestRun + 1 : 1);
  }
  if (!bytes.empty() || out.size() != size_bytes) {
    return fail(ErrorCode::corrupt, "a block does not expand to " + std::to_string(size_bytes) + " bytes");
  }
  return Buffer::adopt(std::move(out));
}

}  // namespace

Compressor::Job RunLengthCompressor::compress(std::vector<Buffer> parts, Done done) {
  std::string bytes;
  for (const Buffer& part : parts) {
    bytes.append(part.view());
  }
  return complete_later(encode_runs(bytes), done);
}

Compressor::Job RunLengthCompressor::decompress(Buffer compressed, std::size_t size_bytes, Done done) {
  return complete_later(decode_runs(compressed.view(), size_bytes), done);
}

Compressor::Job RunLengthCompressor::complete_later(Result<Buffer> result, Done done) {
  Job job = std::make_shared<Done>(done);
  pending_.push_back({job, std::move(result)});
  timer_.arm_no_later_than(clock_.now() + time_per_job);
  return job;
}

void RunLengthCompressor::complete_next(std::uint64_t) {
  Pending next = std::move(pending_.front());
  pending_.pop_front();
  if (!pending_.empty()) {
    timer_.arm(clock_.now() + time_per_job);
  }
  if (const Job callback = next.job.lock()) {
    (*callback)(std::move(next.result));
  }
}

}  // namespace quorate::env
