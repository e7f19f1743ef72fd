#pragma once
// `quorate ui` serves a cluster's page on this machine's loopback, with the rights of the operator who runs it.
// `quorate serve` also serves this page, but gives it no rights of its own.

#include <memory>
#include <span>
#include <string>

#include "server/web_ui_context.h"

namespace quorate {

[[nodiscard]] int ui_command(std::span<const std::string> arguments);

/// Makes the page of a member.
[[nodiscard]] std::unique_ptr<rpc::HttpHandler> make_web_ui(server::WebUiContext place);

}  // namespace quorate
