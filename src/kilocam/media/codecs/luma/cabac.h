/* The arithmetic decoder of H.264 section 9.3, without branches that depend on a bin.
 *
 * A bin is close to random, so a branch on it is mispredicted often. That costs more than the bin.
 */

#pragma once

#include "machine.h"
#include "tables.h"

/* A context variable. Bits 62 to 31 are its row of LPS_RANGE, which saves a look-up for each bin.
 * The lowest byte is 2 * pStateIdx + valMPS. */
typedef uint64_t Context;

enum { RANGE_SHIFT = 64 - 9, PADDING_BYTES = 8 };

/* PADDING_BYTES more than `size` must be readable. They are read again and again after the end. */
typedef struct {
    const uint8_t *data;
    size_t size;
    uint64_t position; /* in bits */
    uint64_t ahead;    /* at least 57 bits from that position on */
} Input;

/* Both registers have 9 bits in the standard. Here these are the highest of 64. */
typedef struct {
    uint64_t range;
    uint64_t offset; /* its 9 bits, then bits read ahead, then a single 1 that marks their end */
    Input *input;
} Cabac;

/* Not a state of the standard: it gives a 1 without using up any data. */
static const Context ALWAYS_ONE = 2 * STATE_COUNT + 1;

/* By the lowest byte of a context: its successor after the more and the less probable bin. */
static Context successors[2][2 * STATE_COUNT + 2];

static Context make_context(int state, int mps)
{
    Context context = (Context)(2 * state + mps);
    for (int quarter = 0; quarter < 4; quarter++)
        context |= (Context)LPS_RANGE[state][quarter] << (RANGE_SHIFT - 8 * quarter);
    return context;
}

static void prepare_successors(void)
{
    for (int state = 0; state < STATE_COUNT; state++)
        for (int mps = 0; mps < 2; mps++) {
            uint8_t index = (uint8_t)make_context(state, mps);
            successors[0][index] = make_context(state + (state < STATE_COUNT - 1), mps);
            successors[1][index] = make_context(STATE_AFTER_LPS[state], mps ^ (state == 0));
        }
    successors[0][ALWAYS_ONE] = ALWAYS_ONE;
}

/* Section 9.3.1.1. */
static Context first_context(int index, int qp)
{
    int state = (CONTEXT_START[index][0] * qp >> 4) + CONTEXT_START[index][1];
    state = state < 1 ? 1 : state > 126 ? 126 : state;
    return state < 64 ? make_context(63 - state, 0) : make_context(state - 64, 1);
}

INLINE void advance(Input *input, unsigned bit_count)
{
    input->position += bit_count;
    size_t at = input->position / 8 < input->size ? input->position / 8 : input->size;
    input->ahead = __builtin_bswap64(load_8(input->data + at)) << input->position % 8;
}

/* Make the offset 63 bits long. Calls at fixed places keep `fill_if_low` from branching. */
INLINE void fill(Cabac *cabac)
{
    unsigned marker = (unsigned)__builtin_ctzll(cabac->offset);
    uint64_t unmarked = cabac->offset & (cabac->offset - 1);
    cabac->offset = unmarked | 1 | cabac->input->ahead >> (63 - marker);
    advance(cabac->input, marker);
}

/* Make sure of 16 bits: a decision uses up 6 at most, and a bypass bin after it looks at 10. */
INLINE void fill_if_low(Cabac *cabac)
{
    if (__builtin_expect(cabac->offset << 16 == 0, 0))
        fill(cabac);
}

/* False if the data starts with a forbidden value. All else relies on offset < range. */
INLINE bool cabac_start(Cabac *cabac, Input *input)
{
    *cabac = (Cabac){510ull << RANGE_SHIFT, 1ull << 63, input};
    advance(input, 0);
    fill(cabac); /* at position 0, all 64 bits ahead are valid */
    return cabac->offset < cabac->range;
}

INLINE bool cabac_overran(const Cabac *cabac)
{
    size_t unused_bits = (size_t)(RANGE_SHIFT - 1 - __builtin_ctzll(cabac->offset));
    return cabac->input->position - unused_bits > 8 * cabac->input->size;
}

INLINE void renormalise(Cabac *cabac)
{
    int shift = __builtin_clzll(cabac->range);
    cabac->range <<= shift;
    cabac->offset <<= shift;
}

/* Section 9.3.3.2.1. */
INLINE uint64_t read_bin(Cabac *cabac, Context *context)
{
    fill_if_low(cabac);
    Context old = *context, next = successors[0][(uint8_t)old];
    const Context *after_lps = &successors[1][(uint8_t)old];
    uint64_t lps = old << (cabac->range >> 58 & 24) & 0xFFull << RANGE_SHIFT;
    uint64_t range = cabac->range - lps;
    /* Adding `lps` to this overflows for the less probable bin, a cycle before `range` can tell. */
    uint64_t rest = cabac->offset - cabac->range;
#ifdef __x86_64__ /* the same as below, without repeating the comparison */
    __asm__("add %[lps], %[rest]\n"
            "cmovc %[lps], %[range]\n"
            "cmovc %[rest], %[offset]\n"
            "cmovc %[after_lps], %[next]\n"
            "adc $0, %[old]"
            : [range] "+&r"(range), [rest] "+&r"(rest), [offset] "+&r"(cabac->offset),
              [next] "+&r"(next), [old] "+r"(old)
            : [lps] "r"(lps), [after_lps] "m"(*after_lps)
            : "cc");
#else
    uint64_t is_lps = __builtin_add_overflow(rest, lps, &rest);
    range = choose(is_lps, lps, range);
    cabac->offset = choose(is_lps, rest, cabac->offset);
    next = choose(is_lps, *after_lps, next);
    old += is_lps;
#endif
    *context = next;
    cabac->range = range;
    renormalise(cabac);
    return old & 1;
}

/* Section 9.3.3.2.3. One such bin may follow `read_bin`, and 54 may follow `fill`. */
INLINE int read_bypass(Cabac *cabac)
{
    uint64_t half = cabac->range >> 1, bin = cabac->offset >= half;
    cabac->offset = (cabac->offset - (half & -bin)) << 1;
    return (int)bin;
}

/* Section 9.3.3.2.2. After a 1, nothing more may be read. */
INLINE bool read_terminate(Cabac *cabac)
{
    fill(cabac);
    cabac->range -= 2ull << RANGE_SHIFT;
    if (cabac->offset >= cabac->range)
        return true;
    renormalise(cabac);
    return false;
}
