#pragma once
// etcd's API as a product of the server. It runs on every cluster with a log, and keeps its members.

#include <memory>

#include "server/operator_page.h"
#include "server/product.h"

namespace quorate::server {

/// `make_page` makes the page at /ui. It may be null.
[[nodiscard]] std::unique_ptr<Product> make_etcd_product(PageMaker make_page = {});

}  // namespace quorate::server
