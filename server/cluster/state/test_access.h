// Callers, and changes of access, for tests.
#ifndef SERVER_CLUSTER_STATE_TEST_ACCESS_H_
#define SERVER_CLUSTER_STATE_TEST_ACCESS_H_

#include <memory>
#include <string>

#include "internal/v1/caller.pb.h"
#include "kv/v1/admin.pb.h"

namespace quorate::fakes {

inline std::shared_ptr<internal::v1::Caller> WithCertificate(const std::string& name) {
  auto caller = std::make_shared<internal::v1::Caller>();
  caller->set_certificate_name(name);
  caller->set_address("10.0.0.9:1");
  return caller;
}

inline kv::v1::AccessChange NewUser(const std::string& name, const std::string& hash = "") {
  kv::v1::AccessChange change;
  change.mutable_create_user()->set_user(name);
  change.mutable_create_user()->set_hash(hash);
  return change;
}

inline kv::v1::AccessChange Granting(const std::string& user, kv::v1::Right right,
                                     const std::string& keyspaces) {
  kv::v1::AccessChange change;
  change.mutable_set_grant()->set_user(user);
  change.mutable_set_grant()->mutable_grant()->set_right(right);
  change.mutable_set_grant()->mutable_grant()->set_keyspaces(keyspaces);
  return change;
}

inline kv::v1::AccessChange Revoking(const std::string& user, const std::string& keyspaces) {
  return Granting(user, kv::v1::RIGHT_UNSPECIFIED, keyspaces);
}

inline kv::v1::AccessChange RequiringNames() {
  kv::v1::AccessChange change;
  change.set_require_names(true);
  return change;
}

// `set`: a setter of KeyspaceRule.
template <class Value, class Given>
kv::v1::AccessChange Ruling(const std::string& keyspaces, void (kv::v1::KeyspaceRule::*set)(Value),
                            Given value) {
  kv::v1::AccessChange change;
  change.mutable_set_rule()->set_keyspaces(keyspaces);
  (change.mutable_set_rule()->*set)(static_cast<Value>(value));
  return change;
}

}  // namespace quorate::fakes

#endif  // SERVER_CLUSTER_STATE_TEST_ACCESS_H_
