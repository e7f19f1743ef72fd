#pragma once
// `quorate ui` serves a cluster's page on this machine's loopback, with the rights of the operator who runs it.
// `quorate serve` also serves this page, but gives it no rights of its own.

#include <memory>
#include <span>
#include <string>

#include "server/operator_page.h"

namespace quorate {

[[nodiscard]] int ui_command(std::span<const std::string> arguments);

/// Makes the page of a member.
[[nodiscard]] std::unique_ptr<rpc::HttpHandler> make_operator_page(server::PageContext place);

}  // namespace quorate
