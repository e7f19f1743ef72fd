#include "net/rpc/http1/parser.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "net/rpc/request_buffer.h"

namespace quorate::rpc {
namespace {

constexpr std::size_t kMaxHeaders = 100;

bool is_token(std::string_view text) {
  constexpr std::string_view kMarks = "!#$%&'*+-.^_`|~";
  return !text.empty() && std::all_of(text.begin(), text.end(), [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           kMarks.find(c) != std::string_view::npos;
  });
}

bool is_field_value(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) {
    const auto byte = static_cast<unsigned char>(c);
    return byte == '\t' || (byte >= 0x20 && byte != 0x7F);
  });
}

/// Parses a decimal size. Accepts only digits, and not so many that the number overflows.
bool parse_size(std::string_view text, std::size_t& value) {
  constexpr std::size_t kMaxDigits = 15;
  if (text.empty() || text.size() > kMaxDigits) {
    return false;
  }
  value = 0;
  for (const char c : text) {
    if (c < '0' || c > '9') {
      return false;
    }
    value = value * 10 + static_cast<std::size_t>(c - '0');
  }
  return true;
}

/// If the target is an absolute URL, as proxies send it, reduces it to its path and query, and puts its host in the
/// Host header (RFC 9112, section 3.2.2).
void use_origin_form(HttpRequest& request) {
  const std::size_t scheme = request.target.find("://");
  const std::string name = lower_case(std::string_view(request.target).substr(0, scheme));
  if (scheme == std::string::npos || (name != "http" && name != "https")) {
    return;
  }
  const std::size_t path = std::min(request.target.find_first_of("/?", scheme + 3), request.target.size());
  std::string host = request.target.substr(scheme + 3, path - scheme - 3);
  host.erase(0, host.rfind('@') + 1);
  std::erase_if(request.headers, [](const auto& header) { return header.first == "host"; });
  request.headers.emplace_back("host", std::move(host));
  request.target.replace(0, path, request.target[path] == '/' ? "" : "/");
}

}  // namespace

void Http1Parser::reset() {
  head_.clear();
  has_head_ = false;
  body_left_ = 0;
  chunks_.reset();
  keeps_alive_ = true;
  is_http_1_0_ = false;
  expects_continue_ = false;
  request_ = {};
}

bool Http1Parser::take_expects_continue() {
  return std::exchange(expects_continue_, false) && (body_left_ > 0 || chunks_.has_value());
}

Http1Parser::State Http1Parser::refuse(int status) {
  status_ = status;
  return State::refused;
}

Http1Parser::State Http1Parser::feed(std::string_view& input) {
  constexpr std::string_view kEnd = "\r\n\r\n";
  if (!has_head_) {
    if (head_.empty() && !input.empty() && !is_token(input.substr(0, 1))) {
      return refuse(400);  // not HTTP; a TLS client, for example, would hang if we did not refuse now
    }
    const std::size_t searched = head_.size() < kEnd.size() ? 0 : head_.size() - (kEnd.size() - 1);
    const std::size_t taken = std::min(input.size(), max_head_bytes_ + kEnd.size() - head_.size());
    const std::size_t before = head_.size();
    head_.append(input.substr(0, taken));
    const std::size_t end = head_.find(kEnd, searched);
    if (end == std::string::npos) {
      input.remove_prefix(taken);
      return head_.size() >= max_head_bytes_ + kEnd.size() ? refuse(431) : State::needs_more;
    }
    head_.resize(end + kEnd.size());
    input.remove_prefix(head_.size() - before);
    if (const State state = parse_head(); state == State::refused) {
      return state;
    }
  }
  if (chunks_.has_value()) {
    return feed_chunks(input);
  }
  const std::size_t size = std::min(input.size(), body_left_);
  append_to_request(request_.body, input.substr(0, size), request_.body.size() + body_left_);
  input.remove_prefix(size);
  body_left_ -= size;
  return body_left_ == 0 ? State::ready : State::needs_more;
}

Http1Parser::State Http1Parser::feed_chunks(std::string_view& input) {
  switch (chunks_->feed(input, request_.body, max_body_bytes_)) {
    case ChunkedBody::State::needs_more: return State::needs_more;
    case ChunkedBody::State::ready: return State::ready;
    case ChunkedBody::State::invalid: return refuse(400);
    case ChunkedBody::State::too_large: break;
  }
  return refuse(413);
}

Http1Parser::State Http1Parser::parse_head() {
  has_head_ = true;
  std::string_view rest(head_);
  rest.remove_suffix(2);  // removes the empty line, but keeps the end of the last header line
  bool is_first = true;
  while (!rest.empty()) {
    const std::size_t end = rest.find("\r\n");
    const std::string_view line = rest.substr(0, end);
    rest.remove_prefix(end + 2);
    if (is_first) {
      if (!parse_request_line(line)) {
        return refuse(status_ != 0 ? status_ : 400);
      }
      is_first = false;
    } else if (request_.headers.size() >= kMaxHeaders) {
      return refuse(431);
    } else if (!parse_header(line)) {
      return refuse(400);
    }
  }
  return apply_headers() ? State::ready : refuse(status_);
}

bool Http1Parser::parse_request_line(std::string_view line) {
  const std::size_t first = line.find(' ');
  const std::size_t last = line.rfind(' ');
  if (first == std::string_view::npos || first == last) {
    return false;
  }
  const std::string_view method = line.substr(0, first);
  const std::string_view target = line.substr(first + 1, last - first - 1);
  const std::string_view version = line.substr(last + 1);
  const bool is_target = !target.empty() && std::all_of(target.begin(), target.end(), [](char c) {
    return static_cast<unsigned char>(c) > 0x20 && static_cast<unsigned char>(c) < 0x7F;
  });
  if (!is_token(method) || !is_target) {
    return false;
  }
  if (version != "HTTP/1.1" && version != "HTTP/1.0") {
    status_ = version.starts_with("HTTP/") ? 505 : 400;
    return false;
  }
  is_http_1_0_ = version == "HTTP/1.0";
  keeps_alive_ = !is_http_1_0_;
  request_.method = method;
  request_.target = target;
  return true;
}

bool Http1Parser::parse_header(std::string_view line) {
  const std::size_t colon = line.find(':');
  if (colon == std::string_view::npos || !is_token(line.substr(0, colon))) {
    return false;
  }
  const std::string_view value = trim(line.substr(colon + 1));
  if (!is_field_value(value)) {
    return false;
  }
  request_.headers.emplace_back(lower_case(line.substr(0, colon)), value);
  return true;
}

bool Http1Parser::apply_headers() {
  bool has_length = false;
  bool has_host = false;
  status_ = 400;
  for (const auto& [name, value] : request_.headers) {
    if (name == "content-length") {
      if (has_length || !parse_size(value, body_left_)) {
        return false;
      }
      has_length = true;
    } else if (name == "transfer-encoding") {
      if (lower_case(value) != "chunked" || is_http_1_0_) {
        status_ = 501;
        return false;
      }
      if (chunks_.has_value()) {
        return false;
      }
      chunks_.emplace();
    } else if (name == "host") {
      if (has_host) {
        return false;
      }
      has_host = true;
    } else if (name == "connection") {
      const std::string options = lower_case(value);
      if (options.find("close") != std::string::npos) {
        keeps_alive_ = false;
      } else if (options.find("keep-alive") != std::string::npos) {
        keeps_alive_ = true;
      }
    } else if (name == "expect") {
      expects_continue_ = lower_case(value) == "100-continue";
    }
  }
  const bool lacks_host = !has_host && !is_http_1_0_;
  // A proxy could choose the other framing, which allows request smuggling (RFC 9112, section 6.3).
  const bool has_two_framings = has_length && chunks_.has_value();
  if (lacks_host || has_two_framings) {
    return false;
  }
  use_origin_form(request_);
  if (body_left_ > max_body_bytes_) {
    status_ = 413;
    return false;
  }
  status_ = 0;
  return true;
}

std::string_view http_reason(int status) {
  switch (status) {
    case 101: return "Switching Protocols";
    case 200: return "OK";
    case 204: return "No Content";
    case 400: return "Bad Request";
    case 401: return "Unauthorized";
    case 403: return "Forbidden";
    case 404: return "Not Found";
    case 405: return "Method Not Allowed";
    case 408: return "Request Timeout";
    case 409: return "Conflict";
    case 413: return "Content Too Large";
    case 415: return "Unsupported Media Type";
    case 421: return "Misdirected Request";
    case 429: return "Too Many Requests";
    case 431: return "Request Header Fields Too Large";
    case 500: return "Internal Server Error";
    case 501: return "Not Implemented";
    case 503: return "Service Unavailable";
    case 504: return "Gateway Timeout";
    case 505: return "HTTP Version Not Supported";
    default: return "Status";
  }
}

}  // namespace quorate::rpc
