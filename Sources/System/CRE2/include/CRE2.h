// A C interface to RE2, so that no Swift module needs C++ interoperability. No text needs a terminating zero.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#pragma clang assume_nonnull begin

/// A compiled pattern. Several threads may match with it at the same time.
typedef struct synod_re2 synod_re2;

/// Returns an object even for an invalid pattern. `max_memory` limits the program and its cache of DFA states.
/// Without `captures`, unnamed groups only group, which makes the program smaller.
synod_re2 *synod_re2_compile(const char *pattern, size_t length, int64_t max_memory, bool captures);
void synod_re2_free(synod_re2 *compiled);

/// The error in the words of Go's parser, or null for a valid pattern.
const char *_Nullable synod_re2_error(const synod_re2 *compiled);
/// The part of the pattern that the error is about. It is valid until `synod_re2_free`.
const char *synod_re2_error_fragment(const synod_re2 *compiled, size_t *length);

int synod_re2_program_size(const synod_re2 *compiled);
int synod_re2_group_count(const synod_re2 *compiled);

/// Searches `text`. On success, `bounds` has the start and end offsets of the first `count` groups, of which the first is
/// the whole match. A group that took no part in the match is empty.
bool synod_re2_search(
    const synod_re2 *compiled, const char *text, size_t length, ptrdiff_t *_Nullable bounds, int count);

/// Reports lowercase strings without which no text matches. A matching text, in lowercase, contains all that are
/// required, and at least one of the others if there are any. A pattern such as `\d+` has no such strings.
void synod_re2_literals(
    const synod_re2 *compiled, void *context,
    void (*report)(void *context, const char *literal, size_t length, bool is_required));

#pragma clang assume_nonnull end

#ifdef __cplusplus
}
#endif
