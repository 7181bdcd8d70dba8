#ifndef QUORATE_CREDENTIALS_H_
#define QUORATE_CREDENTIALS_H_

#include <string>

namespace quorate::client {

// Paths of the files with which a Client verifies nodes and authenticates itself. The first three
// are PEM. They can be replaced while the program runs: connections made at least a second later
// use the new contents. If no path is set, connections are plaintext.
struct Credentials {
  // The trusted certificate authorities. If set, every connection uses TLS, and the server must
  // present a node certificate from one of them. Its address is not checked.
  std::string ca_file{};
  // The client's certificate and key; set both or neither. Nodes reject an untrusted certificate.
  std::string cert_file{};
  std::string key_file{};
  // Holds a user's token (quorate/access.h), which then determines the client's identity. It needs
  // ca_file. Requests use a replaced token within a second.
  std::string token_file{};
};

}  // namespace quorate::client

#endif  // QUORATE_CREDENTIALS_H_
