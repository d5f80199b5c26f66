/* Preloaded into a server under mimalloc's soname, so that it replaces that library. All memory
 * then comes from the C library, which counts the bytes in use, and which heap profilers can follow.
 *
 * HEAP_SOCKET=PATH: each connection to this Unix socket receives two numbers: all allocated bytes,
 * and those in small blocks of `operator new`.
 */
#define _GNU_SOURCE
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

/* heaptrack intercepts both mi_malloc and malloc, and would otherwise count each block twice. */
void* __libc_malloc(size_t size);
void __libc_free(void* memory);

enum { max_small_block_bytes = 640 };
static atomic_size_t small_bytes;

static size_t size_if_small(void* memory) {
  const size_t size = malloc_usable_size(memory);
  return size <= max_small_block_bytes ? size : 0;
}

/* The functions that runtime/program/cli/allocator.cpp calls. */
void* mi_malloc(size_t size) {
  void* const memory = __libc_malloc(size);
  small_bytes += size_if_small(memory);
  return memory;
}
void* mi_malloc_aligned(size_t size, size_t alignment) { return aligned_alloc(alignment, size); }
void mi_free(void* memory) {
  small_bytes -= size_if_small(memory);
  __libc_free(memory);
}
size_t mi_usable_size(void* memory) { return malloc_usable_size(memory); }
void mi_collect(bool force) { (void)force; }
void mi_option_set_default(int option, long value) { (void)option, (void)value; }

static int listener = -1;

static void* serve(void* unused) {
  for (int client; (client = accept4(listener, NULL, NULL, SOCK_CLOEXEC)) >= 0; close(client)) {
    const struct mallinfo2 heap = mallinfo2();
    char text[64];
    const int length =
        snprintf(text, sizeof text, "%zu %zu", heap.uordblks + heap.hblkhd, (size_t)small_bytes);
    send(client, text, (size_t)length, MSG_NOSIGNAL);
  }
  return unused;
}

__attribute__((constructor)) static void start_probe(void) {
  const char* path = getenv("HEAP_SOCKET");
  if (path == NULL) return;
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
  listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (bind(listener, (struct sockaddr*)&address, sizeof address) != 0 || listen(listener, 1) != 0) {
    perror(path);
    _exit(1);
  }
  /* The server's signals must not reach the probe's thread. */
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  pthread_t thread;
  pthread_create(&thread, NULL, serve, NULL);
  pthread_sigmask(SIG_SETMASK, &before, NULL);
}
