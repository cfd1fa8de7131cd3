#include <xxhash.h>

// On x86-64, some builds of the library have this variant, which uses the processor's widest vectors.
extern XXH64_hash_t XXH3_64bits_dispatch(const void *input, size_t length) __attribute__((weak));

/// The value of `XXH3_64bits`, computed in the fastest way that the library has.
static inline XXH64_hash_t xxh3_64bits_fastest(const void *input, size_t length) {
    return XXH3_64bits_dispatch ? XXH3_64bits_dispatch(input, length) : XXH3_64bits(input, length);
}
