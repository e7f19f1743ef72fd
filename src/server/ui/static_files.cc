#include "server/ui/static_files.h"

#include <algorithm>
#include <string>

namespace quorate::ui {
namespace {

std::string_view type_of(std::string_view file) {
  if (file == "index") {
    return "text/html; charset=utf-8";
  }
  if (file == "look" || file == "style" || file == "layout") {
    return "text/css; charset=utf-8";
  }
  if (file == "icon") {
    return "image/svg+xml";
  }
  return "text/javascript; charset=utf-8";
}

}  // namespace

rpc::HttpResponse file_response(std::span<const EmbeddedText> files, std::string_view name) {
  const std::string_view stem = name.empty() ? "index" : name.substr(0, name.find('.'));
  const auto file = std::ranges::find(files, stem, &EmbeddedText::name);
  return file == files.end()
             ? rpc::HttpResponse{.status = 404, .body = "404 page not found\n"}
             : rpc::HttpResponse{.content_type = std::string(type_of(stem)), .body = std::string(file->text)};
}

}  // namespace quorate::ui
