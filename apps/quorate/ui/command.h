#pragma once
// `quorate ui serve` serves the web UI on loopback, with the credentials of the operator who runs it. `quorate serve`
// also serves the web UI, but gives it no credentials.

#include <memory>
#include <span>
#include <string>

#include "server/web_ui_context.h"

namespace quorate {

[[nodiscard]] int ui_command(std::span<const std::string> arguments);

/// Creates a member's built-in web UI.
[[nodiscard]] std::unique_ptr<rpc::HttpHandler> make_web_ui(server::WebUiContext place);

}  // namespace quorate
