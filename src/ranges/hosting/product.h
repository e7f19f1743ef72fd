#pragma once
// The key space in ranges as a product of the server. It runs beside etcd's API, with --tikv-raw-listen.

#include <memory>

#include "server/product.h"

namespace quorate::server {

[[nodiscard]] std::unique_ptr<Product> make_ranges_product();

}  // namespace quorate::server
