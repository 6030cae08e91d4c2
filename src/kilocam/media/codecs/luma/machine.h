/* Vectors, and the few operations that differ between x86-64 and arm64. */

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#if defined(__x86_64__)
#include <cpuid.h>
#include <tmmintrin.h>
#define TARGET __attribute__((target("avx2,bmi,bmi2,lzcnt")))
#elif defined(__aarch64__) && defined(__AARCH64EL__)
#include <arm_neon.h>
#define TARGET
#else
#error "only for x86-64 and arm64"
#endif

/* All of a slice is one function, so that the arithmetic decoder stays in registers. */
#define INLINE static inline __attribute__((always_inline)) TARGET

typedef uint8_t Bytes __attribute__((vector_size(16)));
typedef int16_t Shorts __attribute__((vector_size(16)));
typedef uint32_t Words __attribute__((vector_size(16)));
typedef uint64_t Halves __attribute__((vector_size(16)));

#ifdef __x86_64__

/* Not `__builtin_cpu_supports`, which finds nothing in a module that Zig has linked. */
static bool processor_is_supported(void)
{
    const unsigned wanted = bit_AVX2 | bit_BMI | bit_BMI2, sse_and_avx_state = 6;
    unsigned a, b, c, d;
    if (!__get_cpuid(1, &a, &b, &c, &d) || !(c & bit_OSXSAVE))
        return false;
    __asm__ volatile("xgetbv" : "=a"(a), "=d"(d) : "c"(0));
    return (a & sse_and_avx_state) == sse_and_avx_state
           && __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b & wanted) == wanted
           && __get_cpuid(0x80000001, &a, &b, &c, &d) && c & bit_LZCNT;
}

/* `condition ? yes : no`, but never as a branch. */
INLINE uint64_t choose(uint64_t condition, uint64_t yes, uint64_t no)
{
    __asm__("test %1, %1; cmovnz %2, %0" : "+r"(no) : "r"(condition), "rm"(yes) : "cc");
    return no;
}

/* An index with its highest bit set gives 0. */
INLINE Bytes look_up_16(Bytes table, Bytes indexes)
{
    return (Bytes)_mm_shuffle_epi8((__m128i)table, (__m128i)indexes);
}

INLINE Bytes look_up_32(Bytes low, Bytes high, Bytes indexes)
{
    return look_up_16(low, indexes + 0x70) | look_up_16(high, indexes - 16);
}

INLINE Bytes clip_to_bytes(Shorts low, Shorts high)
{
    return (Bytes)_mm_packus_epi16((__m128i)low, (__m128i)high);
}

INLINE Shorts widen_low(Bytes a) { return (Shorts)_mm_unpacklo_epi8((__m128i)a, (__m128i){0}); }
INLINE Shorts widen_high(Bytes a) { return (Shorts)_mm_unpackhi_epi8((__m128i)a, (__m128i){0}); }
INLINE Bytes mean_up(Bytes a, Bytes b) { return (Bytes)_mm_avg_epu8((__m128i)a, (__m128i)b); }
INLINE Bytes mean_down(Bytes a, Bytes b) { return mean_up(a, b) - ((a ^ b) & 1); }

/* The first element is the sum of the first 8 bytes. */
INLINE Shorts sum_of_low(Bytes a) { return (Shorts)_mm_sad_epu8((__m128i)a, (__m128i){0}); }

/* The elements of the lower or the upper halves, alternately from `a` and `b`. */
INLINE Shorts zip_low(Shorts a, Shorts b)
{
    return (Shorts)_mm_unpacklo_epi16((__m128i)a, (__m128i)b);
}

INLINE Shorts zip_high(Shorts a, Shorts b)
{
    return (Shorts)_mm_unpackhi_epi16((__m128i)a, (__m128i)b);
}

#else

static bool processor_is_supported(void) { return true; }

INLINE uint64_t choose(uint64_t condition, uint64_t yes, uint64_t no)
{
    __asm__("cmp %1, 0; csel %0, %2, %0, ne" : "+r"(no) : "r"(condition), "r"(yes) : "cc");
    return no;
}

INLINE Bytes look_up_16(Bytes table, Bytes indexes) { return vqtbl1q_u8(table, indexes); }

INLINE Bytes look_up_32(Bytes low, Bytes high, Bytes indexes)
{
    return vqtbl2q_u8((uint8x16x2_t){{low, high}}, indexes);
}

INLINE Bytes clip_to_bytes(Shorts low, Shorts high)
{
    return vqmovun_high_s16(vqmovun_s16(low), high);
}

INLINE Shorts widen_low(Bytes a) { return (Shorts)vmovl_u8(vget_low_u8(a)); }
INLINE Shorts widen_high(Bytes a) { return (Shorts)vmovl_high_u8(a); }
INLINE Bytes mean_up(Bytes a, Bytes b) { return vrhaddq_u8(a, b); }
INLINE Bytes mean_down(Bytes a, Bytes b) { return vhaddq_u8(a, b); }
INLINE Shorts sum_of_low(Bytes a) { return (Shorts){(int16_t)vaddlv_u8(vget_low_u8(a))}; }
INLINE Shorts zip_low(Shorts a, Shorts b) { return vzip1q_s16(a, b); }
INLINE Shorts zip_high(Shorts a, Shorts b) { return vzip2q_s16(a, b); }

#endif

INLINE uint32_t load_4(const void *from)
{
    uint32_t value;
    memcpy(&value, from, sizeof value);
    return value;
}

INLINE uint64_t load_8(const void *from)
{
    uint64_t value;
    memcpy(&value, from, sizeof value);
    return value;
}

INLINE Bytes load_16(const void *from)
{
    Bytes value;
    memcpy(&value, from, sizeof value);
    return value;
}
