#include "runtime/server/plugin/elf_file.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <memory>
#include <optional>
#include <stdexcept>

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <troupe/base/text.hpp>

namespace troupe::plugin {
namespace {

constexpr std::size_t segment_limit = 64;
constexpr std::uint64_t digest_chunk_bytes = 64 << 10;

std::optional<Elf64_Ehdr> read_elf_header(std::istream& file) {
  const auto headers = read_values<Elf64_Ehdr>(file, 0, 1);
  if (headers.empty() || std::memcmp(headers[0].e_ident, ELFMAG, SELFMAG) != 0 ||
      headers[0].e_ident[EI_CLASS] != ELFCLASS64 || headers[0].e_ident[EI_DATA] != ELFDATA2LSB ||
      headers[0].e_phentsize != sizeof(Elf64_Phdr)) {
    return std::nullopt;
  }
  return headers[0];
}

void require_sha256(bool succeeded) {
  if (!succeeded)
    throw std::runtime_error{
        "OpenSSL cannot compute the SHA-256 of a plugin; check OpenSSL's configuration"};
}

}  // namespace

std::vector<Elf64_Phdr> read_segments(std::istream& file) {
  const auto header = read_elf_header(file);
  if (!header) return {};
  return read_values<Elf64_Phdr>(file, header->e_phoff,
                                 std::min<std::size_t>(header->e_phnum, segment_limit));
}

bool is_incomplete(std::istream& file) {
  file.clear();
  const auto size = static_cast<std::uint64_t>(file.seekg(0, std::ios::end).tellg());
  if (size < sizeof(Elf64_Ehdr)) return true;
  const auto header = read_elf_header(file);
  if (!header) return false;  // The dynamic linker names what is wrong with it.
  const auto is_missing = [size](std::uint64_t offset, std::uint64_t bytes) {
    return bytes > 0 && (offset > size || bytes > size - offset);
  };
  if (is_missing(header->e_phoff, header->e_phnum * sizeof(Elf64_Phdr))) return true;
  for (const auto& segment : read_segments(file))
    if (is_missing(segment.p_offset, segment.p_filesz)) return true;
  if (header->e_shnum < 2) return false;
  // Linkers put the section table last. A copy into a preallocated file leaves zeros there.
  const auto last_section = read_values<Elf64_Shdr>(
      file, header->e_shoff + (header->e_shnum - 1) * sizeof(Elf64_Shdr), 1);
  return last_section.empty() || last_section[0].sh_type == SHT_NULL;
}

std::string code_digest(std::istream& file) {
  const auto segments = read_segments(file);
  if (segments.empty()) return {};
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> hash{EVP_MD_CTX_new(),
                                                                     EVP_MD_CTX_free};
  require_sha256(hash && EVP_DigestInit_ex(hash.get(), EVP_sha256(), nullptr) == 1);
  for (const auto& segment : segments) {
    if (segment.p_type != PT_LOAD) continue;
    // The ELF header locates the section table, which `strip` moves.
    std::uint64_t done = segment.p_offset == 0 ? sizeof(Elf64_Ehdr) : 0;
    while (done < segment.p_filesz) {
      const auto chunk = read_values<char>(file, segment.p_offset + done,
                                           std::min(segment.p_filesz - done, digest_chunk_bytes));
      if (chunk.empty()) return {};
      require_sha256(EVP_DigestUpdate(hash.get(), chunk.data(), chunk.size()) == 1);
      done += chunk.size();
    }
  }
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  require_sha256(EVP_DigestFinal_ex(hash.get(), digest.data(), nullptr) == 1);
  return to_hex(as_chars(digest));
}

}  // namespace troupe::plugin
