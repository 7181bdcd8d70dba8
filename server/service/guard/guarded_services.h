#ifndef SERVER_SERVICE_GUARD_GUARDED_SERVICES_H_
#define SERVER_SERVICE_GUARD_GUARDED_SERVICES_H_

#include <memory>

#include "server/entry/admin_interface.h"
#include "server/entry/services.h"
#include "server/service/guard/guard.h"

namespace quorate {

// These wrap a service so that every call goes through the Guard. The node owns the wrappers, and
// `guard` and `inner` must outlive them. See services.h for threads and replies.
[[nodiscard]] std::unique_ptr<KeyValueService> Guarded(Guard* guard, KeyValueService* inner,
                                                       CallOrigin from);
[[nodiscard]] std::unique_ptr<WatchService> Guarded(Guard* guard, WatchService* inner);
[[nodiscard]] std::unique_ptr<AdminService> Guarded(Guard* guard, AdminService* inner);

}  // namespace quorate

#endif  // SERVER_SERVICE_GUARD_GUARDED_SERVICES_H_
