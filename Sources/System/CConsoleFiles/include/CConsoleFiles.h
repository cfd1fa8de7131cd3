#pragma once

#include <stddef.h>

/// The contents of a file of the web console, or NULL if it has no file of that name.
const unsigned char *synod_console_file(const char *name, size_t *count);
