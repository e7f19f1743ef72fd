#pragma once
// etcd's API as a product of the server. It runs on every cluster with a log, and owns the membership.

#include <memory>

#include "server/product.h"
#include "server/web_ui_context.h"

namespace quorate::etcd {

/// `make_page` creates the web UI at /ui. It may be null.
[[nodiscard]] std::unique_ptr<server::Product> make_etcd_product(server::WebUiFactory make_page = {});

}  // namespace quorate::etcd
