#pragma once
// Plugs etcd's API into the server (server/product.h). It runs on every cluster whose consensus protocol has a log, and
// its consensus group stores the cluster's membership.

#include <memory>

#include "server/product.h"
#include "server/web_ui_context.h"

namespace quorate::etcd {

/// `make_page` creates the web UI at /ui. It may be null.
[[nodiscard]] std::unique_ptr<server::Product> make_etcd_product(server::WebUiFactory make_page = {});

}  // namespace quorate::etcd
