/* Reads the coefficients of one block: H.264 sections 7.3.5.3.3 and 9.3.3.1.3. */

#pragma once

#include "cabac.h"

/* ctxBlockCat. */
typedef enum { LUMA_DC, LUMA_AC, LUMA_4X4, CHROMA_DC, CHROMA_AC, LUMA_8X8 } Category;

/* The number of coefficients, and the first ctxIdx of each syntax element (tables 9-34, 9-40). */
static const struct {
    int size, coded, significant, last, level;
} CATEGORIES[] = {
    [LUMA_DC] = {16, 85, 105, 166, 227},    [LUMA_AC] = {15, 89, 120, 181, 237},
    [LUMA_4X4] = {16, 93, 134, 195, 247},   [CHROMA_DC] = {4, 97, 149, 210, 257},
    [CHROMA_AC] = {15, 101, 152, 213, 266}, [LUMA_8X8] = {64, 0, 402, 417, 426},
};

enum { ESCAPE_LEVEL = 15, MAX_SUFFIX_BITS = 15 };
/* I slices do not use this ctxIdx, so ALWAYS_ONE can stand there. */
enum { SPARE_INDEX = 0 };

/* A significance map is read in steps. Step 2 * i is significant_coeff_flag of coefficient i, and
 * step 2 * i + 1 is its last_significant_coeff_flag. The final coefficient has no flags in the
 * stream. Its steps have ALWAYS_ONE, which ends the map. One more step is read ahead. */
typedef struct {
    Context by_index[CONTEXT_COUNT];
    Context by_step[LUMA_8X8][2 * 16 + 1];
} Contexts;

/* The steps of an 8x8 block share contexts, so they need their ctxIdx. */
static uint16_t index_of_8x8_step[2 * 64 + 1];

static void prepare_steps(void)
{
    int significant = CATEGORIES[LUMA_8X8].significant, last = CATEGORIES[LUMA_8X8].last;
    for (int i = 0; i < 63; i++) {
        index_of_8x8_step[2 * i] = (uint16_t)(significant + SIGNIFICANT_8X8[i]);
        index_of_8x8_step[2 * i + 1] = (uint16_t)(last + LAST_8X8[i]);
    }
    index_of_8x8_step[2 * 63] = index_of_8x8_step[2 * 63 + 1] = SPARE_INDEX;
}

static void start_contexts(Contexts *contexts, int qp)
{
    for (int index = 0; index < CONTEXT_COUNT; index++)
        contexts->by_index[index] = first_context(index, qp);
    contexts->by_index[SPARE_INDEX] = ALWAYS_ONE;
    for (Category category = LUMA_DC; category < LUMA_8X8; category++)
        for (int step = 0; step < 2 * 16 + 1; step++) {
            int first = step % 2 ? CATEGORIES[category].last : CATEGORIES[category].significant;
            int index = step / 2 < CATEGORIES[category].size - 1 ? first + step / 2 : SPARE_INDEX;
            contexts->by_step[category][step] = contexts->by_index[index];
        }
}

INLINE Context *context_of_step(Contexts *contexts, Category category, uint64_t step)
{
    if (category == LUMA_8X8)
        return contexts->by_index + index_of_8x8_step[step];
    return contexts->by_step[category] + step;
}

/* coded_block_flag, which replaces the flags of the two neighbours. */
INLINE bool read_coded(Cabac *cabac, Contexts *contexts, Category category, uint8_t *left,
                       uint8_t *top)
{
    Context *context = contexts->by_index + CATEGORIES[category].coded + *left + 2 * *top;
    fill(cabac);
    uint64_t coded = read_bin(cabac, context);
    *left = *top = (uint8_t)coded;
    return coded;
}

/* Lists the step of each coefficient that is not zero, and returns their number. The loop branches
 * only at its end, and both contexts that can follow a bin are loaded while that bin is decoded. */
INLINE size_t read_significance(Cabac *cabac, Contexts *contexts, Category category, uint8_t *steps)
{
    size_t count = 0, step = 0;
    Context context = *context_of_step(contexts, category, 0);
    for (;;) {
        uint64_t bin = read_bin(cabac, &context);
        *context_of_step(contexts, category, step) = context;
        if (bin & step)
            return count;
        steps[count] = (uint8_t)step;
        count += bin;
        uint64_t after_one = step + 1, after_zero = (step | 1) + 1;
        context = choose(bin, *context_of_step(contexts, category, after_one),
                         *context_of_step(contexts, category, after_zero));
        step = choose(bin, after_one, after_zero);
    }
}

/* The rest of a level above 1: a unary code, then an Exp-Golomb code (section 9.3.2.3). */
INLINE int read_large_level(Cabac *cabac, Context *home)
{
    Context context = *home;
    int level = 2;
    while (read_bin(cabac, &context) && ++level < ESCAPE_LEVEL) {}
    *home = context;
    if (__builtin_expect(level < ESCAPE_LEVEL, 1))
        return level;
    int bits = 0, suffix = 1;
    fill(cabac);
    while (bits < MAX_SUFFIX_BITS && read_bypass(cabac))
        bits++;
    while (bits--)
        suffix = 2 * suffix + read_bypass(cabac);
    return level + suffix - 1;
}

/* Read the sign of a coefficient, and store it. */
INLINE void finish_coefficient(Cabac *cabac, Category category, int step, int level, int16_t *out,
                               const int32_t *scales)
{
    int negative = -read_bypass(cabac), i = step / 2 + (category == LUMA_AC);
    level = (level ^ negative) - negative;
    if (category == LUMA_DC)
        out[ZIGZAG_4X4[i]] = (int16_t)level;
    else if (category != CHROMA_DC && category != CHROMA_AC)
        out[(category == LUMA_8X8 ? ZIGZAG_8X8 : ZIGZAG_4X4)[i]] =
            (int16_t)((level * scales[i] + 32) >> 6);
}

/* Chroma is dropped, so it needs no `out`. LUMA_DC is not scaled, so it needs no `scales`. */
INLINE void read_block(Cabac *cabac, Contexts *contexts, Category category, int16_t *out,
                       const int32_t *scales)
{
    uint8_t steps[64 + 1];
    size_t count = read_significance(cabac, contexts, category, steps);
    fill(cabac);
    /* Contexts 1 to 4 tell the first level above 1, and context 0 tells the later ones. */
    Context *levels = contexts->by_index + CATEGORIES[category].level;
    for (Context *first = levels + 1; !read_bin(cabac, first); first += first < levels + 4) {
        finish_coefficient(cabac, category, steps[--count], 1, out, scales);
        if (count == 0)
            return;
    }
    Context later = levels[0], *last = levels + (category == CHROMA_DC ? 8 : 9);
    for (Context *large = levels + 5; count > 0; large += large < last) {
        int level = read_large_level(cabac, large);
        do {
            finish_coefficient(cabac, category, steps[--count], level, out, scales);
            level = 1;
        } while (count > 0 && !read_bin(cabac, &later));
    }
    levels[0] = later;
}
