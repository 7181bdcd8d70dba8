// The generated headers, and those of other libraries, that most sources read
// (QuoratePrecompile.cmake). A source must still include what it uses, because other builds do not
// read this file.
#ifndef CMAKE_PRECOMPILED_H_
#define CMAKE_PRECOMPILED_H_

#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>
#include <absl/functional/any_invocable.h>
#include <absl/status/statusor.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <google/protobuf/extension_set.h>
#include <google/protobuf/generated_enum_reflection.h>
#include <google/protobuf/message.h>
#include <google/protobuf/wire_format.h>
#include <algorithm>
#include <charconv>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <list>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <thread>
#include <variant>

// This brings all messages but those of the admin API, which changes often and has few users.
#ifndef QUORATE_WITHOUT_GENERATED_HEADERS
#include <internal/v1/peer.pb.h>
#endif

// gRPC's headers must not be compiled with NDEBUG: see quorate_without_assertions.
#ifndef NDEBUG
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#endif

#ifdef QUORATE_PRECOMPILE_FOR_TESTS
#include <gmock/gmock.h>
#include <rocksdb/db.h>
#endif

#endif  // CMAKE_PRECOMPILED_H_
