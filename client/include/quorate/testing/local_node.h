// A whole Quorate node inside the process of an application's unit test.
//
//   auto node = quorate::testing::LocalNode::Start();
//   auto orders = (*node)->CreateKeyspace("orders");
//   ShoppingCart cart(*orders);                      // what is under test
//   (*node)->SetFaults({.refuse_writes = true});     // and now when the store is full
//
// It is the server that kvd runs, reached over gRPC on a loopback port, not an imitation: versions,
// conditions, request ids and errors are the real ones. What one node cannot show is what replicas
// do when machines fail.
//
// Link quorate::testing. In a file that also includes <gtest/gtest.h>, code inside namespace
// quorate has to write ::testing for GoogleTest's.
#ifndef QUORATE_TESTING_LOCAL_NODE_H_
#define QUORATE_TESTING_LOCAL_NODE_H_

#include <chrono>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "quorate/client.h"

namespace quorate::testing {

struct LocalNodeOptions {
  // The node's data directory. It is created if missing (its parent must exist), is kept
  // afterwards, and serves one node at a time. If empty, files live in memory until the destructor
  // runs.
  std::string data_dir{};
  // Serves every account of the machine, as `kvd --insecure` does. Otherwise it serves only the
  // process's own and root, and Start fails in a sandbox that does not tell the owners of sockets.
  bool insecure = false;
};

// Faults to inject into every client's reads and writes. Admin calls are not affected.
struct Faults {
  // Delays every response. The request itself is executed without delay.
  std::chrono::nanoseconds answer_delay{0};
  // Writes are refused at once, as by a node whose log is full: kNotDone with kOverloaded.
  bool refuse_writes = false;
  // Applies writes but drops their responses, so calls return kUnknown at their timeout; use a
  // short one. After SetFaults({}), a retry with the same request id gets the response.
  bool lose_write_answers = false;
};

// A single-node cluster. It owns a client, the server's threads and one loopback port, which never
// changes. A process may have any number. Only server errors are logged, to standard error.
//
// SetFaults is thread-safe. Call the other methods from one thread at a time, and not from a
// client's handler. Clients may have calls in flight during any of them.
class LocalNode {
 public:
  // Returns once the node is serving. It creates a cluster, or reopens the one in the data
  // directory. Errors name the cause, such as an unusable directory or no free port.
  static absl::StatusOr<std::unique_ptr<LocalNode>> Start(const LocalNodeOptions& options = {});
  // Ends calls in flight, writes as kUnknown. Keyspaces of client() then return kCancelled.
  ~LocalNode();
  LocalNode(const LocalNode&) = delete;
  LocalNode& operator=(const LocalNode&) = delete;

  // "127.0.0.1:PORT", for clients made by the application.
  [[nodiscard]] const std::string& endpoint() const;
  // Returns a connected client that lives as long as this object.
  [[nodiscard]] client::Client& client();

  // Creates a keyspace through client(). policy.replicas defaults to 1, the most that one node can
  // hold. Other settings have the server's defaults.
  [[nodiscard]] absl::StatusOr<client::Keyspace> CreateKeyspace(const std::string& name,
                                                                client::Policy policy = {});

  // Replaces the faults for requests that arrive from now on, across restarts too. {} clears them.
  void SetFaults(const Faults& faults);

  // Shuts the node down as SIGTERM does kvd, and drops responses that a fault delays. Idempotent.
  void Stop();
  // Stops the node if it is running, and starts it with the same data and port. After an error the
  // node is stopped, and Restart may be called again.
  absl::Status Restart();

 private:
  struct Parts;
  explicit LocalNode(std::unique_ptr<Parts> parts);

  std::unique_ptr<Parts> parts_;
};

}  // namespace quorate::testing

#endif  // QUORATE_TESTING_LOCAL_NODE_H_
