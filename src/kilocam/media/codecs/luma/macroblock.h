/* Reads the syntax of one macroblock of an I slice: H.264 sections 7.3.5 and 9.3.3.1.1. */

#pragma once

#include "prediction.h"
#include "residual.h"
#include "transform.h"

typedef enum { INTRA_4X4, INTRA_8X8, INTRA_16X16 } Partition;

enum { NO_MODE = -1 };

/* The first ctxIdx of syntax elements (table 9-34). */
enum {
    MB_TYPE = 3,
    QP_DELTA = 60,
    CHROMA_MODE = 64,
    SAME_MODE = 68,
    OTHER_MODE = 69,
    LUMA_PATTERN = 73,
    CHROMA_PATTERN = 77,
    TRANSFORM_8X8 = 399,
};

/* What the blocks along the lower or the right edge of a macroblock mean to the blocks beyond it.
 * Reading a macroblock turns the borders above it and left of it into its own, block by block. */
typedef struct {
    int8_t modes[4];
    uint8_t luma_coded[4], chroma_coded[2][2], luma_dc_coded, chroma_dc_coded[2];
    uint8_t luma_empty[2]; /* by 8x8 block */
    uint8_t chroma_pattern, has_chroma_mode, is_16x16, is_8x8;
} Border;

static const Border NO_NEIGHBOUR = {
    .modes = {NO_MODE, NO_MODE, NO_MODE, NO_MODE},
    .luma_coded = {1, 1, 1, 1},
    .chroma_coded = {{1, 1}, {1, 1}},
    .luma_dc_coded = 1,
    .chroma_dc_coded = {1, 1},
};

/* What reconstruction needs. Blocks are in coding order; an 8x8 block takes four places. */
typedef struct {
    int16_t coefficients[16 * 16]; /* reconstruction sets them to zero again */
    uint8_t modes[16];
    Partition partition;
    unsigned coded; /* one bit for each block with coefficients */
} Macroblock;

typedef struct {
    Contexts contexts;
    Quantiser quantiser;
    bool allows_8x8, qp_changed;
    int qp;
} SliceState;

/* Section 8.3.1.1. */
INLINE void read_modes(Cabac *cabac, Context *contexts, Border *left, Border *top, Macroblock *mb)
{
    Context same = contexts[SAME_MODE], other = contexts[OTHER_MODE];
    int wide = mb->partition == INTRA_8X8;
    for (int block = 0; block < 16; block += wide ? 4 : 1) {
        int8_t *beside = left->modes + BLOCK_Y[block], *above = top->modes + BLOCK_X[block];
        int mode = *beside < *above ? *beside : *above;
        mode = mode == NO_MODE ? MEAN : mode;
        if (block % 4 == 0)
            fill(cabac);
        if (!read_bin(cabac, &same)) {
            int code = (int)read_bin(cabac, &other);
            code += 2 * (int)read_bin(cabac, &other);
            code += 4 * (int)read_bin(cabac, &other);
            mode = code + (code >= mode);
        }
        beside[0] = beside[wide] = above[0] = above[wide] = (int8_t)mode;
        mb->modes[block] = (uint8_t)mode;
    }
    contexts[SAME_MODE] = same;
    contexts[OTHER_MODE] = other;
}

INLINE void skip_chroma_mode(Cabac *cabac, Context *contexts, Border *left, Border *top)
{
    Context *first = contexts + CHROMA_MODE + left->has_chroma_mode + top->has_chroma_mode;
    left->has_chroma_mode = top->has_chroma_mode = (uint8_t)read_bin(cabac, first);
    if (top->has_chroma_mode && read_bin(cabac, contexts + CHROMA_MODE + 3))
        read_bin(cabac, contexts + CHROMA_MODE + 3);
}

/* coded_block_pattern: four bits for luma, and above them 0, 1 or 2 for chroma. */
INLINE unsigned read_pattern(Cabac *cabac, Context *contexts, const Border *left, const Border *top)
{
    Context *luma = contexts + LUMA_PATTERN, *chroma = contexts + CHROMA_PATTERN;
    uint64_t a = read_bin(cabac, luma + left->luma_empty[0] + 2 * top->luma_empty[0]);
    uint64_t b = read_bin(cabac, luma + (1 - a) + 2 * top->luma_empty[1]);
    uint64_t c = read_bin(cabac, luma + left->luma_empty[1] + 2 * (1 - a));
    uint64_t d = read_bin(cabac, luma + (1 - c) + 2 * (1 - b));
    uint64_t pattern = a | b << 1 | c << 2 | d << 3;
    int beside = left->chroma_pattern, above = top->chroma_pattern;
    if (read_bin(cabac, chroma + (beside > 0) + 2 * (above > 0)))
        pattern |= 16u << read_bin(cabac, chroma + 4 + (beside > 1) + 2 * (above > 1));
    return (unsigned)pattern;
}

/* The rest of an mb_type of 16x16 prediction (table 9-36). Returns the pattern that it implies. */
INLINE unsigned read_16x16_type(Cabac *cabac, Context *contexts, Macroblock *mb)
{
    uint64_t pattern = 15 * read_bin(cabac, contexts + MB_TYPE + 3);
    if (read_bin(cabac, contexts + MB_TYPE + 4))
        pattern |= 16u << read_bin(cabac, contexts + MB_TYPE + 5);
    uint64_t high = read_bin(cabac, contexts + MB_TYPE + 6);
    mb->modes[0] = (uint8_t)(2 * high + read_bin(cabac, contexts + MB_TYPE + 7));
    return (unsigned)pattern;
}

INLINE bool read_qp_delta(Cabac *cabac, SliceState *slice)
{
    Context *contexts = slice->contexts.by_index + QP_DELTA;
    int code = 0;
    for (Context *next = contexts + slice->qp_changed; read_bin(cabac, next);) {
        next = contexts + (code ? 3 : 2);
        if (++code > QP_COUNT)
            return false;
    }
    slice->qp_changed = code != 0;
    slice->qp = (slice->qp + QP_COUNT + (code & 1 ? (code + 1) / 2 : -code / 2)) % QP_COUNT;
    return true;
}

INLINE void read_luma(Cabac *cabac, SliceState *slice, Border *left, Border *top, Macroblock *mb,
                      unsigned pattern)
{
    Contexts *contexts = &slice->contexts;
    const Scales *scales = scales_at(&slice->quantiser, slice->qp);
    unsigned coded = 0;
    for (int first = 0; first < 16; first += 4, pattern >>= 1) {
        if (!(pattern & 1) || mb->partition == INTRA_8X8) {
            memset(left->luma_coded + BLOCK_Y[first], pattern & 1, 2);
            memset(top->luma_coded + BLOCK_X[first], pattern & 1, 2);
            int16_t *out = mb->coefficients + 16 * first;
            if (pattern & 1)
                read_block(cabac, contexts, LUMA_8X8, out, scales->of_8x8);
            coded |= (pattern & 1) << first;
            continue;
        }
        for (int block = first; block < first + 4; block++) {
            uint8_t *beside = left->luma_coded + BLOCK_Y[block];
            uint8_t *above = top->luma_coded + BLOCK_X[block];
            int16_t *out = mb->coefficients + 16 * block;
            if (mb->partition == INTRA_4X4) {
                if (read_coded(cabac, contexts, LUMA_4X4, beside, above))
                    read_block(cabac, contexts, LUMA_4X4, out, scales->of_4x4);
            } else if (read_coded(cabac, contexts, LUMA_AC, beside, above))
                read_block(cabac, contexts, LUMA_AC, out, scales->of_4x4);
            coded |= (unsigned)*above << block;
        }
    }
    mb->coded = coded;
}

/* The first coefficient of each 4x4 block of a macroblock with 16x16 prediction. */
INLINE void read_luma_dc(Cabac *cabac, SliceState *slice, Macroblock *mb)
{
    int16_t levels[16] = {0};
    read_block(cabac, &slice->contexts, LUMA_DC, levels, NULL);
    spread_dc(levels, scales_at(&slice->quantiser, slice->qp), mb->coefficients);
}

INLINE void skip_chroma(Cabac *cabac, Contexts *contexts, Border *left, Border *top,
                        unsigned pattern)
{
    for (int plane = 0; plane < 2; plane++) {
        uint8_t *beside = left->chroma_dc_coded + plane, *above = top->chroma_dc_coded + plane;
        if (pattern == 0)
            *beside = *above = 0;
        else if (read_coded(cabac, contexts, CHROMA_DC, beside, above))
            read_block(cabac, contexts, CHROMA_DC, NULL, NULL);
    }
    if (pattern < 2) {
        memset(left->chroma_coded, 0, sizeof left->chroma_coded);
        memset(top->chroma_coded, 0, sizeof top->chroma_coded);
        return;
    }
    for (int block = 0; block < 8; block++) {
        uint8_t *beside = &left->chroma_coded[block >> 2][block >> 1 & 1];
        uint8_t *above = &top->chroma_coded[block >> 2][block & 1];
        if (read_coded(cabac, contexts, CHROMA_AC, beside, above))
            read_block(cabac, contexts, CHROMA_AC, NULL, NULL);
    }
}

/* False for I_PCM and for an impossible value. */
INLINE bool read_macroblock(Cabac *cabac, SliceState *slice, Border *left, Border *top,
                            Macroblock *mb)
{
    Context *contexts = slice->contexts.by_index;
    unsigned pattern;
    bool is_16x16 = read_bin(cabac, contexts + MB_TYPE + left->is_16x16 + top->is_16x16);
    if (is_16x16) {
        if (read_terminate(cabac))
            return false;
        mb->partition = INTRA_16X16;
        pattern = read_16x16_type(cabac, contexts, mb);
        memset(left->modes, MEAN, 4);
        memset(top->modes, MEAN, 4);
        skip_chroma_mode(cabac, contexts, left, top);
    } else {
        Context *size = contexts + TRANSFORM_8X8 + left->is_8x8 + top->is_8x8;
        mb->partition = slice->allows_8x8 && read_bin(cabac, size) ? INTRA_8X8 : INTRA_4X4;
        read_modes(cabac, contexts, left, top, mb);
        skip_chroma_mode(cabac, contexts, left, top);
        pattern = read_pattern(cabac, contexts, left, top);
    }
    left->is_16x16 = top->is_16x16 = is_16x16;
    left->is_8x8 = top->is_8x8 = mb->partition == INTRA_8X8;
    left->chroma_pattern = top->chroma_pattern = (uint8_t)(pattern >> 4);
    left->luma_empty[0] = !(pattern & 2);
    top->luma_empty[0] = !(pattern & 4);
    left->luma_empty[1] = top->luma_empty[1] = !(pattern & 8);

    if (!is_16x16 && !pattern)
        slice->qp_changed = false;
    else if (!read_qp_delta(cabac, slice))
        return false;

    uint8_t *beside = &left->luma_dc_coded, *above = &top->luma_dc_coded;
    if (!is_16x16)
        *beside = *above = 0;
    else if (read_coded(cabac, &slice->contexts, LUMA_DC, beside, above))
        read_luma_dc(cabac, slice, mb);
    read_luma(cabac, slice, left, top, mb, pattern);
    if (top->luma_dc_coded)
        mb->coded = 0xFFFF;
    skip_chroma(cabac, &slice->contexts, left, top, pattern >> 4);
    return true;
}
