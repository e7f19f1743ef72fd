#pragma once
// Overload set for std::visit, with one handler per alternative of the variant:
// std::visit(Match{[](const A&) {...}, [](const B&) {...}}, value).

namespace quorate {

template <class... Handlers>
struct Match : Handlers... {
  using Handlers::operator()...;
};

}  // namespace quorate
