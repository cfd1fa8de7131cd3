#include <math.h>

// Swift's static runtime refers to hypotf, which has a new symbol version since glibc 2.35. That reference alone would keep
// the binary from starting on glibc 2.34. hypotl has no such version.
float hypotf(float x, float y) {
    // Without volatile, the compiler could narrow the call to hypotf itself.
    volatile long double wide = x;
    return (float)hypotl(wide, y);
}
