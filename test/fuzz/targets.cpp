#include "test/fuzz/targets.hpp"

namespace troupe::fuzz {

std::span<const target> targets() noexcept {
  static constexpr target all[] = {
      {"access_file", access_file},
      {"access_record", access_record},
      {"connection", connection},
      {"deployment", deployment},
      {"distinguished_name", distinguished_name},
      {"election_notification", election_notification},
      {"frames", frames},
      {"http_api", http_api},
      {"http_framing", http_framing},
      {"http_parsers", http_parsers},
      {"journal", journal},
      {"jute", jute},
      {"member_list", member_list},
      {"native", native},
      {"packed_storage", packed_storage},
      {"peer_greeting", peer_greeting},
      {"peer_link", peer_link},
      {"plugin_file", plugin_file},
      {"quorum_link", quorum_link},
      {"recipe_message", recipe_message},
      {"sasl_config", sasl_config},
      {"server_files", server_files},
      {"shell_line", shell_line},
      {"message_lines", message_lines},
      {"snapshot", snapshot},
      {"tokens_file", tokens_file},
      {"transaction", transaction},
      {"tree_lines", tree_lines},
      {"zab_message", zab_message},
      {"zookeeper_files", zookeeper_files},
      {"zoo_cfg", zoo_cfg},
  };
  return all;
}

}  // namespace troupe::fuzz
