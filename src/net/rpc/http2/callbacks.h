#pragma once
// The interface to nghttp2: creates its session with our memory, options and callbacks. No other file depends on its
// callback signatures.

#include <nghttp2/nghttp2.h>

namespace quorate::rpc {

class Http2Session;

/// A server session that reports to `owner`, which must outlive it.
[[nodiscard]] nghttp2_session* make_server_session(Http2Session& owner);

}  // namespace quorate::rpc
