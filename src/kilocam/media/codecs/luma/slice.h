/* Decodes the luma of one I slice: reads each macroblock, predicts it and adds its residual. */

#pragma once

#include "macroblock.h"

/* Pictures of up to 8192 x 8192 pixels. */
enum { MAX_SIDE_MBS = 512, MARGIN_ROWS = 2, NOT_DECODED = -1 };

typedef struct {
    uint8_t *pixels; /* rows of 16 * width_mbs pixels; MARGIN_ROWS before them must be readable */
    int width_mbs, height_mbs;
    int first_mb, qp;
    bool allows_8x8;
    const uint8_t *weights;
    Input input;
} Slice;

/* By partition, the neighbours of a macroblock and the number of a block: its neighbours. */
static uint8_t block_neighbours[2][16][16];

/* Section 6.4.11.4, for a block that is `size` 4x4 blocks wide. */
static uint8_t neighbours_of_block(int outer, int block, int size)
{
    int x = BLOCK_X[block], y = BLOCK_Y[block];
    bool left = x || outer & HAS_LEFT, top = y || outer & HAS_TOP;
    bool corner = x ? top : y ? left : outer & HAS_CORNER;
    bool top_right = !y && outer & (x + size < 4 ? HAS_TOP : HAS_TOP_RIGHT);
    for (int earlier = 0; earlier < block; earlier++)
        top_right |= BLOCK_X[earlier] == x + size && BLOCK_Y[earlier] == y - 1;
    return (uint8_t)(left * HAS_LEFT | top * HAS_TOP | corner * HAS_CORNER
                     | top_right * HAS_TOP_RIGHT);
}

/* Must be called once, before `decode_slice`. */
static void prepare_tables(void)
{
    prepare_successors();
    prepare_steps();
    prepare_filters();
    for (int outer = 0; outer < 16; outer++)
        for (int block = 0; block < 16; block++) {
            block_neighbours[INTRA_4X4][outer][block] = neighbours_of_block(outer, block, 1);
            block_neighbours[INTRA_8X8][outer][block] = neighbours_of_block(outer, block, 2);
        }
}

INLINE uint8_t *block_at(uint8_t *origin, ptrdiff_t stride, int block)
{
    return origin + 4 * (BLOCK_Y[block] * stride + BLOCK_X[block]);
}

INLINE Bytes load_4x4(const uint8_t *at, ptrdiff_t stride)
{
    return (Bytes)(Words){load_4(at), load_4(at + stride), load_4(at + 2 * stride),
                          load_4(at + 3 * stride)};
}

INLINE void store_4x4(uint8_t *at, ptrdiff_t stride, Bytes pixels)
{
#pragma GCC unroll 4
    for (int y = 0; y < 4; y++)
        memcpy(at + y * stride, &(uint32_t){((Words)pixels)[y]}, 4);
}

/* Each of the three returns the neighbours that a mode needs, but that are missing. */
INLINE unsigned draw_4x4(Macroblock *mb, uint8_t *origin, ptrdiff_t stride, unsigned outer)
{
    /* The blocks by row and column, with one more row above and one more column at each side. */
    Bytes grid[5][6];
#pragma GCC unroll 6
    for (int x = 0; x < 6; x++)
        grid[0][x] = (Bytes)((Words){0} + load_4(origin - stride + 4 * (x - 1)));
#pragma GCC unroll 4
    for (int y = 0; y < 4; y++)
        grid[y + 1][0] = load_4x4(origin + 4 * y * stride - 4, stride);
    unsigned missing = 0;
#pragma GCC unroll 16
    for (int i = 0; i < 16; i++) {
        int y = i / 4, x = i % 4, block = y / 2 * 8 + x / 2 * 4 + y % 2 * 2 + x % 2;
        unsigned neighbours = block_neighbours[INTRA_4X4][outer][block];
        missing |= NEEDS[mb->modes[block]] & ~neighbours;
        Bytes top_right = y == 0 || x < 3 ? grid[y][x + 2] : (Bytes){0};
        Bytes pixels = predict_4x4(grid[y + 1][x], grid[y][x], grid[y][x + 1], top_right,
                                   mb->modes[block], neighbours);
        /* Adding zeros costs less than a mispredicted branch. */
        grid[y + 1][x + 1] = add_4x4(pixels, mb->coefficients + 16 * block);
        store_4x4(block_at(origin, stride, block), stride, grid[y + 1][x + 1]);
    }
    return missing;
}

INLINE unsigned draw_8x8(Macroblock *mb, uint8_t *origin, ptrdiff_t stride, unsigned outer)
{
    unsigned missing = 0;
    for (int block = 0; block < 16; block += 4) {
        uint8_t *at = block_at(origin, stride, block);
        unsigned neighbours = block_neighbours[INTRA_8X8][outer][block];
        missing |= NEEDS[mb->modes[block]] & ~neighbours;
        Bytes pixels[4];
        predict_8x8(at, stride, mb->modes[block], neighbours, pixels);
        if (mb->coded >> block & 1)
            add_8x8(pixels, mb->coefficients + 16 * block);
#pragma GCC unroll 8
        for (int y = 0; y < 8; y++)
            memcpy(at + y * stride, &(uint64_t){((Halves)pixels[y / 2])[y % 2]}, 8);
    }
    return missing;
}

INLINE unsigned draw_16x16(Macroblock *mb, uint8_t *origin, ptrdiff_t stride, unsigned outer)
{
    predict_16x16(origin, stride, mb->modes[0], outer);
    for (unsigned coded = mb->coded; coded; coded &= coded - 1) {
        int block = __builtin_ctz(coded);
        uint8_t *at = block_at(origin, stride, block);
        store_4x4(at, stride, add_4x4(load_4x4(at, stride), mb->coefficients + 16 * block));
    }
    return NEEDS_16X16[mb->modes[0]] & ~outer;
}

/* False if the macroblock predicts from a missing neighbour. */
static __attribute__((noinline)) TARGET bool draw_macroblock(Macroblock *mb, uint8_t *origin,
                                                             ptrdiff_t stride, unsigned outer)
{
    if (mb->partition == INTRA_4X4)
        return !draw_4x4(mb, origin, stride, outer);
    if (mb->partition == INTRA_8X8)
        return !draw_8x8(mb, origin, stride, outer);
    return !draw_16x16(mb, origin, stride, outer);
}

/* Section 6.4.9, for the macroblock in column `x` that follows `count` others of its slice. */
INLINE unsigned neighbours_of_macroblock(int count, int x, int width)
{
    return (x > 0 && count > 0 ? HAS_LEFT : 0) | (count >= width ? HAS_TOP : 0)
           | (x > 0 && count > width ? HAS_CORNER : 0)
           | (x + 1 < width && count >= width - 1 ? HAS_TOP_RIGHT : 0);
}

/* Returns the number of the macroblock after the slice, or NOT_DECODED. */
static TARGET int decode_slice(Slice *slice)
{
    const int width = slice->width_mbs;
    const ptrdiff_t stride = 16 * width;
    Cabac cabac;
    if (!cabac_start(&cabac, &slice->input))
        return NOT_DECODED;
    SliceState state;
    start_contexts(&state.contexts, slice->qp);
    state.quantiser.weights = slice->weights;
    state.quantiser.known = 0;
    state.allows_8x8 = slice->allows_8x8;
    state.qp_changed = false;
    state.qp = slice->qp;
    Macroblock mb = {0};
    Border left = NO_NEIGHBOUR, tops[MAX_SIDE_MBS];
    for (int x = 0; x < width; x++)
        tops[x] = NO_NEIGHBOUR;

    int count = 0;
    for (int y = slice->first_mb / width, x = slice->first_mb % width; y < slice->height_mbs; y++) {
        for (; x < width; x++) {
            unsigned neighbours = neighbours_of_macroblock(count++, x, width);
            if (!read_macroblock(&cabac, &state, &left, tops + x, &mb) || cabac_overran(&cabac)
                || !draw_macroblock(&mb, slice->pixels + 16 * (y * stride + x), stride, neighbours))
                return NOT_DECODED;
            if (read_terminate(&cabac))
                return slice->first_mb + count;
        }
        x = 0;
        left = NO_NEIGHBOUR;
    }
    return NOT_DECODED;
}
