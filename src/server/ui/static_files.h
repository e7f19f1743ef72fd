#pragma once
// Serves static web files that are embedded in the binary (cmake/quorate_embed.cmake). File names must be unique even
// without their extensions.
//
// A pure function.

#include <span>
#include <string_view>

#include "base/embedded_text.h"
#include "net/rpc/server.h"

namespace quorate::ui {

/// The response for the file `name`, whose extension is optional. An empty name means "index". The status is 404 if
/// there is no such file.
[[nodiscard]] rpc::HttpResponse file_response(std::span<const EmbeddedText> files, std::string_view name);

}  // namespace quorate::ui
