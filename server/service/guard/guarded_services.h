// The services as the ports get them: each call passes the Guard.
#ifndef SERVER_SERVICE_GUARD_GUARDED_SERVICES_H_
#define SERVER_SERVICE_GUARD_GUARDED_SERVICES_H_

#include <memory>

#include "server/service/admin_interface.h"
#include "server/service/guard/guard.h"
#include "server/service/services.h"

namespace quorate {

// Owned by the node. Threads and replies as in services.h. `guard` and `inner` outlive them.
[[nodiscard]] std::unique_ptr<KeyValueService> Guarded(Guard* guard, KeyValueService* inner,
                                                       ComesFrom from);
[[nodiscard]] std::unique_ptr<WatchService> Guarded(Guard* guard, WatchService* inner);
[[nodiscard]] std::unique_ptr<AdminService> Guarded(Guard* guard, AdminService* inner);

}  // namespace quorate

#endif  // SERVER_SERVICE_GUARD_GUARDED_SERVICES_H_
