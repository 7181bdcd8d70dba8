#include "proto/method.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <tuple>
#include <type_traits>
#include <vector>

#include "proto/admin_methods.h"
#include "proto/key_value_methods.h"

namespace quorate {
namespace {

using InitRow = Method<kv::v1::InitRequest, kv::v1::InitResponse>;
static_assert(std::is_constructible_v<InitRow, const char*, Permission, ServedAt>);
static_assert(!std::is_constructible_v<InitRow, const char*, ServedAt> &&
                  !std::is_constructible_v<InitRow, const char*>,
              "a row without a permission must not compile");

template <class Request, class Response>
std::string SignatureOf(const Method<Request, Response>& row) {
  return std::string(row.is_admin() ? "kv.v1.Admin." : "kv.v1.KeyValue.").append(row.name) + " " +
         Request::descriptor()->name() + " " + Response::descriptor()->name();
}

// The server would leave the callers of a method without a row waiting.
TEST(MethodTableTest, HasOneRowForEachMethodOfTheProtos) {
  std::vector<std::string> declared;
  for (const auto* message :
       {kv::v1::GetRequest::descriptor(), kv::v1::InitRequest::descriptor()}) {
    const auto& service = *message->file()->service(0);
    for (int i = 0; i < service.method_count(); ++i) {
      const auto& method = *service.method(i);
      if (method.name() != "Pipeline") {  // it only carries calls of other methods
        declared.push_back(method.full_name() + " " + method.input_type()->name() + " " +
                           method.output_type()->name());
      }
    }
  }
  const auto rows = std::apply(
      [](const auto&... row) {
        return std::vector{SignatureOf(kMethodOf<kv::v1::WatchRequest>), SignatureOf(row)...};
      },
      std::tuple_cat(kKeyValueMethods, kAdminMethods));
  EXPECT_THAT(rows, testing::UnorderedElementsAreArray(declared));
}

}  // namespace
}  // namespace quorate
