#include "server/ui/sessions.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "codec/sha256.h"

namespace quorate::ui {
namespace {

std::string_view bearer_token_of(const rpc::HttpRequest& request) {
  constexpr std::string_view kBearer = "Bearer ";
  const std::string_view header = request.header("authorization");
  return header.substr(header.starts_with(kBearer) ? kBearer.size() : 0);
}

}  // namespace

std::string Sessions::begin(Credentials credentials) {
  if (sessions_.size() >= kMaxSessions) {
    sessions_.erase(std::ranges::min_element(sessions_, {}, [](const auto& one) { return one.second.last_use; }));
  }
  std::string secret(32, '\0');
  std::ranges::generate(secret, [this] { return static_cast<char>(entropy_.next()); });
  std::string id = "session-" + bytes_to_hex(secret);
  sessions_[codec::sha256(id)] = {std::move(credentials), ++uses_};
  return id;
}

void Sessions::end(const rpc::HttpRequest& request) { sessions_.erase(codec::sha256(bearer_token_of(request))); }

Credentials Sessions::credentials_of(const rpc::HttpRequest& request) {
  const std::string_view token = bearer_token_of(request);
  const auto found = sessions_.find(codec::sha256(token));
  if (found == sessions_.end()) {
    return {.token = std::string(token)};
  }
  found->second.last_use = ++uses_;
  return found->second.credentials;
}

}  // namespace quorate::ui
