#pragma once
// etcd's API as a product of the server. It runs on every cluster with a log, and keeps its members.

#include <memory>

#include "server/web_ui_context.h"
#include "server/product.h"

namespace quorate::etcd {

/// `make_page` makes the page at /ui. It may be null.
[[nodiscard]] std::unique_ptr<server::Product> make_etcd_product(server::WebUiFactory make_page = {});

}  // namespace quorate::etcd
