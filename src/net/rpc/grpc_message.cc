#include "net/rpc/grpc_message.h"

#include <algorithm>

#include "net/rpc/request_buffer.h"

namespace quorate::rpc {
namespace {

// Each compressed input byte is charged this much work, in addition to the output bytes, because crafted input can make
// zlib rebuild its tables often.
constexpr std::size_t kWorkPerCompressedByte = 8;
constexpr std::size_t kWorkOfStep = 512;

std::uint32_t read_length(const char* bytes) {
  std::uint32_t length = 0;
  for (int i = 0; i < 4; ++i) {
    length = length << 8 | static_cast<unsigned char>(bytes[i]);
  }
  return length;
}

}  // namespace

MessageReader::Event MessageReader::next(ByteView& input, std::size_t max_bytes, Buffer& message) {
  if (prefix_filled_ < kMessagePrefixBytes) {
    const std::size_t size = std::min<std::size_t>(input.size(), kMessagePrefixBytes - prefix_filled_);
    std::copy_n(input.data(), size, prefix_.data() + prefix_filled_);
    prefix_filled_ = static_cast<std::uint8_t>(prefix_filled_ + size);
    input.remove_prefix(size);
    if (prefix_filled_ < kMessagePrefixBytes) {
      return Event::needs_more;
    }
    length_ = read_length(prefix_.data() + 1);
    if (length_ > max_bytes) {
      return Event::too_large;
    }
    if (prefix_[0] != 0) {
      return prefix_[0] == 1 ? Event::compressed : Event::bad_flag;
    }
  }
  if (partial_.empty() && input.size() >= length_) {
    message = Buffer::copy_of(input.substr(0, length_));
    input.remove_prefix(length_);
    prefix_filled_ = 0;
    return Event::message;
  }
  const std::size_t size = std::min<std::size_t>(input.size(), length_ - partial_.size());
  append_to_request(partial_, input.substr(0, size), length_);
  input.remove_prefix(size);
  if (partial_.size() < length_) {
    return Event::needs_more;
  }
  message = Buffer::adopt(std::move(partial_));
  partial_ = {};
  prefix_filled_ = 0;
  return Event::message;
}

MessageReader::Event MessageReader::decompress(ByteView& input, std::size_t max_bytes, std::ptrdiff_t& budget,
                                               Buffer& message) {
  if (decompressor_ == nullptr) {
    decompressor_ = std::make_unique<Decompressor>();
  }
  ByteView packed = input.substr(0, length_ - compressed_bytes_);
  const std::size_t offered = packed.size();
  const std::size_t had = partial_.size();
  const bool is_gzip = decompressor_->step(packed, partial_);
  const std::size_t taken = offered - packed.size();
  input.remove_prefix(taken);
  compressed_bytes_ += taken;
  budget -= static_cast<std::ptrdiff_t>(partial_.size() - had + taken * kWorkPerCompressedByte + kWorkOfStep);
  if (partial_.size() > max_bytes) {
    return Event::decompressed_too_large;
  }
  // If all input is consumed and the stream is not complete, it is truncated. zlib cannot be holding back output at
  // that point, because the gzip checksum comes last.
  if (!is_gzip || (compressed_bytes_ == length_ && !decompressor_->is_complete())) {
    return Event::bad_gzip;
  }
  if (compressed_bytes_ < length_) {
    return Event::needs_more;
  }
  message = Buffer::adopt(std::move(partial_));
  reset();
  return Event::message;
}

void MessageReader::reset() {
  decompressor_ = nullptr;
  compressed_bytes_ = 0;
  prefix_filled_ = 0;
  length_ = 0;
  std::string().swap(partial_);  // frees the memory, which an assignment would keep
}

std::array<char, kMessagePrefixBytes> message_prefix(std::size_t size) {
  return {0, static_cast<char>(size >> 24), static_cast<char>(size >> 16), static_cast<char>(size >> 8),
          static_cast<char>(size)};
}

std::string percent_encode(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string encoded;
  encoded.reserve(text.size());
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0x20 && byte <= 0x7E && c != '%') {
      encoded.push_back(c);
    } else {
      encoded.push_back('%');
      encoded.push_back(kDigits[byte >> 4]);
      encoded.push_back(kDigits[byte & 15]);
    }
  }
  return encoded;
}

std::optional<Duration> parse_timeout(std::string_view text) {
  if (text.size() < 2 || text.size() > 9) {
    return std::nullopt;
  }
  std::int64_t value = 0;
  for (const char c : text.substr(0, text.size() - 1)) {
    if (c < '0' || c > '9') {
      return std::nullopt;
    }
    value = value * 10 + (c - '0');
  }
  switch (text.back()) {
    case 'H':  // 99,999,999 hours would overflow; a century is long enough
      return std::chrono::hours(std::min<std::int64_t>(value, 876'000));
    case 'M': return std::chrono::minutes(std::min<std::int64_t>(value, 52'560'000));
    case 'S': return std::chrono::seconds(value);
    case 'm': return std::chrono::milliseconds(value);
    case 'u': return std::chrono::microseconds(value);
    case 'n': return std::chrono::nanoseconds(value);
    default: return std::nullopt;
  }
}

}  // namespace quorate::rpc
