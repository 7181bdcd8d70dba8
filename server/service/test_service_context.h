// What services work on, where other nodes answer as a test says.
#ifndef SERVER_SERVICE_TEST_SERVICE_CONTEXT_H_
#define SERVER_SERVICE_TEST_SERVICE_CONTEXT_H_

#include "server/exchange/test_clients.h"
#include "server/service/service_context.h"

namespace quorate::fakes {

// Is its own line to the pages of other nodes.
struct FakeServiceContext : public ServiceContext, public FakePageClient {
  FakeServiceContext() { pages = this; }
};

}  // namespace quorate::fakes

#endif  // SERVER_SERVICE_TEST_SERVICE_CONTEXT_H_
