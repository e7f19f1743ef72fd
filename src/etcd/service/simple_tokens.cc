#include "etcd/service/simple_tokens.h"

#include <algorithm>
#include <charconv>

#include "codec/sha256.h"

namespace quorate::etcd {

void SimpleTokens::add(ByteView user, ByteView token, Duration age, Instant now) {
  if (age >= time_to_live_) {
    return;  // already expired; the log is being replayed after a restart
  }
  if (tokens_.size() >= clean_above_) {
    std::erase_if(tokens_, [now](const auto& entry) { return entry.second.expires <= now; });
    clean_above_ = std::max<std::size_t>(64, 2 * tokens_.size());
  }
  tokens_[codec::sha256(token)] = {Buffer::copy_of(user), now + time_to_live_ - std::max(age, Duration())};
}

std::optional<Buffer> SimpleTokens::use(ByteView token, Instant now) {
  const auto found = tokens_.find(codec::sha256(token));
  if (found == tokens_.end() || found->second.expires <= now) {
    return std::nullopt;
  }
  found->second.expires = now + time_to_live_;
  return found->second.user;
}

void SimpleTokens::invalidate_tokens_of(ByteView user) {
  std::erase_if(tokens_, [user](const auto& entry) { return entry.second.user.view() == user; });
}

std::optional<std::uint64_t> index_of_token(ByteView token) {
  const std::size_t dot = token.find('.');
  if (dot == ByteView::npos) {
    return std::nullopt;
  }
  std::uint64_t index = 0;
  const char* const end = token.data() + token.size();
  const auto [stop, error] = std::from_chars(token.data() + dot + 1, end, index);
  return error == std::errc() && stop == end ? std::optional(index) : std::nullopt;
}

}  // namespace quorate::etcd
