#include "net/rpc/http1/chunks.h"

#include <algorithm>
#include <charconv>

namespace quorate::rpc {
namespace {

constexpr std::size_t kMaxLineBytes = 4096;
constexpr std::size_t kMaxSizeDigits = 8;

}  // namespace

bool ChunkedBody::read_line(std::string_view& input) {
  const std::size_t end = input.find('\n');
  const std::size_t size = end == std::string_view::npos ? input.size() : end + 1;
  const std::size_t kept = std::min(size, kMaxLineBytes + 1 - std::min(line_bytes_, kMaxLineBytes));
  line_.append(input.substr(0, kept));
  line_bytes_ += kept;
  input.remove_prefix(size);
  if (end == std::string_view::npos || !line_.ends_with("\r\n")) {
    return false;
  }
  line_.resize(line_.size() - 2);
  return true;
}

bool ChunkedBody::parse_size() {
  const std::string_view digits = std::string_view(line_).substr(0, line_.find(';'));
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), left_, 16);
  return error == std::errc() && end == digits.data() + digits.size() && digits.size() <= kMaxSizeDigits;
}

ChunkedBody::State ChunkedBody::feed(std::string_view& input, std::string& body, std::size_t max_body_bytes) {
  while (!input.empty()) {
    if (part_ == Part::data) {
      const std::size_t size = std::min(input.size(), left_);
      body.append(input.substr(0, size));
      input.remove_prefix(size);
      left_ -= size;
      if (left_ == 0) {
        part_ = Part::data_end;
      }
      continue;
    }
    const bool has_line = read_line(input);
    if (line_bytes_ > kMaxLineBytes || (!has_line && line_.ends_with('\n'))) {
      return State::invalid;
    }
    if (!has_line) {
      return State::needs_more;
    }
    const bool is_empty = line_.empty();
    if (part_ == Part::trailers) {
      line_.clear();
      if (is_empty) {
        return State::ready;
      }
      continue;
    }
    if (part_ == Part::size ? !parse_size() : !is_empty) {
      return State::invalid;
    }
    if (part_ == Part::size && left_ > max_body_bytes - body.size()) {
      return State::too_large;
    }
    if (part_ == Part::data_end) {
      part_ = Part::size;
    } else if (left_ == 0) {
      part_ = Part::trailers;
    } else {
      part_ = Part::data;
    }
    line_.clear();
    line_bytes_ = 0;
  }
  return State::needs_more;
}

}  // namespace quorate::rpc
