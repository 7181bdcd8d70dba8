#include "server/runtime/coroutine.h"

#include "common/check.h"

namespace quorate {

Coroutine<> ForEachIndex(size_t count, size_t running_max,
                         std::function<Coroutine<>(size_t)> step) {
  QUORATE_CHECK(running_max > 0 || count == 0);
  absl::Status status;
  absl::AnyInvocable<void(absl::Status)> wake;  // called by the first step that ends
  std::list<Coroutine<>> running;
  std::list<Coroutine<>> ended;  // a frame cannot be destroyed from within its own co_return
  for (size_t next = 0; !running.empty() || (next < count && status.ok()); ended.clear()) {
    CO_TRY(coroutine_internal::SuspendFor<void>([&](const auto& strand, auto done) {
      wake = std::move(done);
      while (next < count && status.ok() && running.size() + ended.size() < running_max) {
        const auto child = running.insert(running.end(), step(next++));
        child->Start(strand, [&, child](const absl::Status& result) {
          status.Update(result);
          ended.splice(ended.end(), running, child);
          if (ended.size() == 1) {
            wake(absl::OkStatus());
          }
        });
      }
    }));
  }
  co_return status;
}

void CoroutineScope::Spawn(Coroutine<> coroutine) {
  const auto root = std::make_shared<Coroutine<>>(std::move(coroutine));
  const auto position = roots_->insert(roots_->end(), root);
  root->Start({.loop = loop_, .root = root},
              [scope = std::weak_ptr(roots_), position](const absl::Status&) {
                if (const auto roots = scope.lock()) {
                  roots->erase(position);
                }
              });
}

}  // namespace quorate
