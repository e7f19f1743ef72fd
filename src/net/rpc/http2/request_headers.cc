#include "net/rpc/http2/request_headers.h"

#include <array>
#include <cstring>
#include <utility>

#include "net/rpc/grpc_message.h"

namespace quorate::rpc {

bool RequestHeaders::count(std::string_view name, std::string_view value, std::size_t max_bytes) {
  constexpr std::size_t kFieldOverhead = 32;  // RFC 9113, 6.5.2: SETTINGS_MAX_HEADER_LIST_SIZE
  size_bytes_ += name.size() + value.size() + kFieldOverhead;
  if (size_bytes_ > max_bytes) {
    return false;
  }
  check_.add(name, value);
  return true;
}

HttpRequest RequestHeaders::take_http_request() {
  HttpRequest request;
  request.method = http_method_;
  request.target = std::exchange(unknown_path_, {});
  const std::string_view all = metadata_;
  for (const Entry& entry : entries_) {
    request.headers.emplace_back(all.substr(entry.name_begin, entry.name_size),
                                 all.substr(entry.value_begin, entry.value_size));
  }
  return request;
}

void RequestHeaders::accept_as_http() {
  static const Method kNoMethod{.server_streams = true};
  method_ = &kNoMethod;
}

void RequestHeaders::clear() {
  method_ = nullptr;
  deadline_ = Instant::max();
  metadata_.clear();
  entries_.clear();
  unknown_path_.clear();
  http_method_.clear();
  encoding_.clear();
  size_bytes_ = 0;
  check_ = {};
  has_grpc_content_type_ = false;
}

std::string_view RequestHeaders::metadata(std::string_view key) const {
  const std::string_view all = metadata_;
  for (const Entry& entry : entries_) {
    if (all.substr(entry.name_begin, entry.name_size) == key) {
      return all.substr(entry.value_begin, entry.value_size);
    }
  }
  return {};
}

// Each entry is the sizes of its name and its value, in two bytes each, and then both.
void RequestHeaders::append_metadata(std::string& text) const {
  for (const Entry& entry : entries_) {
    const std::array sizes = {entry.name_size, entry.value_size};
    text.append(reinterpret_cast<const char*>(sizes.data()), sizeof sizes);
    text.append(metadata_, entry.name_begin, std::size_t{entry.name_size} + entry.value_size);
  }
}

std::string_view RequestHeaders::find_metadata(std::string_view text, std::string_view key) {
  while (!text.empty()) {
    std::array<std::uint16_t, 2> sizes{};
    std::memcpy(sizes.data(), text.data(), sizeof sizes);
    text.remove_prefix(sizeof sizes);
    if (text.substr(0, sizes[0]) == key) {
      return text.substr(sizes[0], sizes[1]);
    }
    text.remove_prefix(std::size_t{sizes[0]} + sizes[1]);
  }
  return {};
}

void RequestHeaders::add(std::string_view name, std::string_view value, const Handler& handler, Instant now) {
  if (name.starts_with(':')) {
    if (name == ":path") {
      method_ = handler.find(value);
      if (method_ == nullptr) {
        unknown_path_ = value;
      }
    } else if (name == ":method") {
      http_method_ = value;
    } else if (name == ":authority") {
      add_metadata("host", value);
    }
    return;
  }
  if (method_ == nullptr) {  // for a plain HTTP request, all headers are kept
    add_metadata(name, value);
  }
  if (name == "content-type") {
    constexpr std::string_view kGrpc = "application/grpc";
    const bool has_suffix = value.size() > kGrpc.size() && (value[kGrpc.size()] == '+' || value[kGrpc.size()] == ';');
    has_grpc_content_type_ = value.starts_with(kGrpc) && (value.size() == kGrpc.size() || has_suffix);
  } else if (name == "grpc-timeout") {
    const std::optional<Duration> timeout = parse_timeout(value);
    deadline_ = timeout ? std::optional(now + *timeout) : std::nullopt;
  } else if (name == "grpc-encoding") {
    encoding_ = value == "identity" ? std::string_view() : value;
  } else if (method_ != nullptr && name != "te" && !name.ends_with("accept-encoding")) {
    add_metadata(name, value);
  }
}

void RequestHeaders::add_metadata(std::string_view name, std::string_view value) {
  if (metadata_.size() + name.size() + value.size() > UINT16_MAX) {
    return;  // impossible, because max_header_bytes is smaller
  }
  const auto begin = static_cast<std::uint16_t>(metadata_.size());
  entries_.push_back({begin, static_cast<std::uint16_t>(name.size()), static_cast<std::uint16_t>(begin + name.size()),
                      static_cast<std::uint16_t>(value.size())});
  metadata_.append(name).append(value);
}

}  // namespace quorate::rpc
