// An AdminService for tests of what stands before one.
#ifndef SERVER_FRONT_FAKE_ADMIN_H_
#define SERVER_FRONT_FAKE_ADMIN_H_

#include <utility>

#include "server/entry/admin_interface.h"
#include "server/entry/services.h"

namespace quorate {

// Init answers, nothing else does; their replies are dropped.
class FakeAdmin : public AdminService {
 public:
  void Dispatch(const CallContext&, const AdminRpc& rpc) override {
    if (const auto* init = std::get_if<Rpc<kv::v1::InitRequest>>(&rpc)) {
      kv::v1::InitResponse response;
      response.set_cluster_id("c1");
      init->done(std::move(response));
    }
  }
};

}  // namespace quorate

#endif  // SERVER_FRONT_FAKE_ADMIN_H_
