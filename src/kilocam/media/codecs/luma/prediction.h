/* Intra prediction of luma: H.264 section 8.3.
 *
 * The pixels around a block of N x N form its edge: the left column upwards, the corner at index N,
 * then 2 * N pixels above. Their mean follows. In each mode, each pixel is (a + 2b + c + 2) / 4 of
 * three entries of the edge. So a mode is a table of indexes, and needs no branch.
 *
 * Missing neighbours are read, too, but have no effect. The plane has a margin for that.
 */

#pragma once

#include "machine.h"

/* The neighbours of a block or macroblock that are decoded already and in the same slice. */
enum { HAS_LEFT = 1, HAS_TOP = 2, HAS_CORNER = 4, HAS_TOP_RIGHT = 8, HAS_THREE = 7 };

/* Tables 8-2 and 8-3. */
enum {
    VERTICAL,
    HORIZONTAL,
    MEAN,
    DOWN_LEFT,
    DOWN_RIGHT,
    VERTICAL_RIGHT,
    HORIZONTAL_DOWN,
    VERTICAL_LEFT,
    HORIZONTAL_UP,
    MODE_COUNT,
    PLANE = 3, /* only of 16x16 */
};

static const uint8_t NEEDS[MODE_COUNT] = {
    HAS_TOP, HAS_LEFT, 0, HAS_TOP, HAS_THREE, HAS_THREE, HAS_THREE, HAS_TOP, HAS_LEFT,
};
static const uint8_t NEEDS_16X16[4] = {HAS_TOP, HAS_LEFT, 0, HAS_THREE};

typedef struct {
    int a, b, c;
} Taps;

/* The taps of 16 pixels. */
typedef struct {
    Bytes a, b, c;
} Filter;

static Filter filters_4x4[2][MODE_COUNT]; /* without and with HAS_TOP_RIGHT */
static Filter filters_8x8[MODE_COUNT][4];
static Filter edge_filters[4][2]; /* by HAS_CORNER and HAS_TOP_RIGHT */

static Taps copy_of(int i) { return (Taps){i, i, i}; }
static Taps two_from(int i) { return (Taps){i, i + 1, i}; }
static Taps three_around(int i) { return (Taps){i - 1, i, i + 1}; }

/* Sections 8.3.1.2.1 to 8.3.1.2.9, and 8.3.2.2.2 to 8.3.2.2.10. */
static Taps taps_of(int mode, int n, int x, int y)
{
    switch (mode) {
    case VERTICAL:
        return copy_of(n + 1 + x);
    case HORIZONTAL:
        return copy_of(n - 1 - y);
    case DOWN_LEFT:
        return three_around(n + 2 + x + y);
    case DOWN_RIGHT:
        return three_around(n + x - y);
    case VERTICAL_RIGHT:
        if (2 * x < y)
            return three_around(n + 1 + 2 * x - y);
        return y % 2 ? three_around(n + x - y / 2) : two_from(n + x - y / 2);
    case HORIZONTAL_DOWN:
        if (2 * y < x)
            return three_around(n - 1 - 2 * y + x);
        return x % 2 ? three_around(n - y + x / 2) : two_from(n - 1 - y + x / 2);
    case VERTICAL_LEFT:
        return y % 2 ? three_around(n + 2 + x + y / 2) : two_from(n + 1 + x + y / 2);
    case HORIZONTAL_UP:
        return x % 2 ? three_around(n - 2 - y - x / 2) : two_from(n - 2 - y - x / 2);
    default:
        return copy_of(3 * n + 1);
    }
}

static uint8_t clamp(int index, int last)
{
    return (uint8_t)(index < 0 ? 0 : index > last ? last : index);
}

/* The ends of the edge repeat: it ends at index `last`. */
static void set_taps(Filter *filters, int pixel, Taps taps, int last)
{
    filters[pixel / 16].a[pixel % 16] = clamp(taps.a, last);
    filters[pixel / 16].b[pixel % 16] = clamp(taps.b, last);
    filters[pixel / 16].c[pixel % 16] = clamp(taps.c, last);
}

static void prepare_mode(Filter *filters, int mode, int n, int last)
{
    for (int pixel = 0; pixel < n * n; pixel++)
        set_taps(filters, pixel, taps_of(mode, n, pixel % n, pixel / n),
                 mode == MEAN ? 3 * n + 1 : last);
}

/* Section 8.3.2.2.1: the edge of an 8x8 block is smoothed first. */
static void prepare_edge_filter(Filter *filters, int neighbours)
{
    for (int i = 0; i <= 24; i++) {
        Taps taps = three_around(i);
        if (!(neighbours & HAS_CORNER)) {
            taps.a = taps.a == 8 ? i : taps.a;
            taps.c = taps.c == 8 ? i : taps.c;
        }
        set_taps(filters, i, taps, neighbours & HAS_TOP_RIGHT ? 24 : 16);
    }
}

static void prepare_filters(void)
{
    for (int mode = 0; mode < MODE_COUNT; mode++) {
        prepare_mode(&filters_4x4[false][mode], mode, 4, 8);
        prepare_mode(&filters_4x4[true][mode], mode, 4, 12);
        prepare_mode(filters_8x8[mode], mode, 8, 24);
    }
    for (int i = 0; i < 4; i++)
        prepare_edge_filter(edge_filters[i], i * HAS_CORNER);
}

INLINE Bytes filter_16(const Filter *filter, Bytes edge)
{
    Bytes outer = mean_down(look_up_16(edge, filter->a), look_up_16(edge, filter->c));
    return mean_up(outer, look_up_16(edge, filter->b));
}

INLINE Bytes filter_32(const Filter *filter, Bytes low, Bytes high)
{
    Bytes outer = mean_down(look_up_32(low, high, filter->a), look_up_32(low, high, filter->c));
    return mean_up(outer, look_up_32(low, high, filter->b));
}

INLINE unsigned sum_of_bytes(uint64_t bytes)
{
    return (unsigned)sum_of_low((Bytes)(Halves){bytes})[0];
}

/* The prediction of mode MEAN, from the sums of the `n` pixels at each side. */
INLINE uint8_t mean_of(unsigned left, unsigned top, unsigned n, unsigned neighbours)
{
    if (__builtin_expect((neighbours & (HAS_LEFT | HAS_TOP)) != (HAS_LEFT | HAS_TOP), 0))
        left = top = neighbours & HAS_LEFT ? left : neighbours & HAS_TOP ? top : 128 * n;
    return (uint8_t)((left + top + n) / (2 * n));
}

/* Takes whole blocks, row by row: this is faster than reading single pixels of the plane. */
INLINE Bytes predict_4x4(Bytes left, Bytes corner, Bytes top, Bytes top_right, int mode,
                         unsigned neighbours)
{
    enum { _ = 0x80 }; /* no pixel */
    const Bytes from_left = {15, 11, 7, 3, _, _, _, _, _, _, _, _, _, _, _, _};
    const Bytes from_corner = {_, _, _, _, 15, _, _, _, _, _, _, _, _, _, _, _};
    const Bytes from_top = {_, _, _, _, _, 12, 13, 14, 15, _, _, _, _, _, _, _};
    const Bytes from_top_right = {_, _, _, _, _, _, _, _, _, 12, 13, 14, 15, _, _, _};
    const Bytes from_mean = {_, _, _, _, _, _, _, _, _, _, _, _, _, 0, _, _};
    const Bytes grey = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 128, 0};
    static const Bytes IN_MEAN[4] = {
        {14, 14, 14, 14, 14, 14, 14, 14},
        [HAS_LEFT] = {0, 1, 2, 3, 0, 1, 2, 3},
        [HAS_TOP] = {5, 6, 7, 8, 5, 6, 7, 8},
        [HAS_LEFT | HAS_TOP] = {0, 1, 2, 3, 5, 6, 7, 8},
    };
    Bytes edge = look_up_16(left, from_left) | look_up_16(corner, from_corner)
                 | look_up_16(top, from_top) | look_up_16(top_right, from_top_right) | grey;
    Shorts sum = sum_of_low(look_up_16(edge, IN_MEAN[neighbours & (HAS_LEFT | HAS_TOP)]));
    edge |= look_up_16((Bytes)((sum + 4) >> 3), from_mean);
    return filter_16(&filters_4x4[neighbours / HAS_TOP_RIGHT][mode], edge);
}

/* Gives four pairs of rows. */
INLINE void predict_8x8(const uint8_t *block, ptrdiff_t stride, int mode, unsigned neighbours,
                        Bytes *pixels)
{
    const uint8_t *above = block - stride;
    uint64_t left = 0, top = load_8(above), right = load_8(above + 8);
#pragma GCC unroll 8
    for (int y = 0; y < 8; y++)
        left |= (uint64_t)block[y * stride - 1] << 8 * (7 - y);
    Bytes raw_low = (Bytes)(Halves){left, above[-1] | top << 8};
    Bytes raw_high = (Bytes)(Halves){top >> 56 | right << 8, right >> 56};
    const Filter *smooth = edge_filters[neighbours / HAS_CORNER];
    Bytes low = filter_32(smooth, raw_low, raw_high);
    Bytes high = filter_32(smooth + 1, raw_low, raw_high);
    top = ((Halves)low)[1] >> 8 | ((Halves)high)[0] << 56;
    high[25 - 16] = mean_of(sum_of_bytes(((Halves)low)[0]), sum_of_bytes(top), 8, neighbours);
#pragma GCC unroll 4
    for (int i = 0; i < 4; i++)
        pixels[i] = filter_32(&filters_8x8[mode][i], low, high);
}

/* Section 8.3.3.4. */
INLINE void predict_plane(uint8_t *block, ptrdiff_t stride)
{
    const uint8_t *above = block - stride, *left = block - 1;
    int across = 0, down = 0;
    for (int i = 1; i <= 8; i++) {
        across += i * (above[7 + i] - above[7 - i]);
        down += i * (left[(7 + i) * stride] - left[(7 - i) * stride]);
    }
    int16_t b = (int16_t)((5 * across + 32) >> 6), c = (int16_t)((5 * down + 32) >> 6);
    int16_t first = (int16_t)(16 * (left[15 * stride] + above[15]) - 7 * c + 16);
    Shorts row = (Shorts){-7, -6, -5, -4, -3, -2, -1, 0} * b + first;
    for (int y = 0; y < 16; y++, row += c) {
        Bytes pixels = clip_to_bytes(row >> 5, (row + (int16_t)(8 * b)) >> 5);
        memcpy(block + y * stride, &pixels, 16);
    }
}

/* Section 8.3.3. Writes into the plane. */
INLINE void predict_16x16(uint8_t *block, ptrdiff_t stride, int mode, unsigned neighbours)
{
    if (mode == PLANE) {
        predict_plane(block, stride);
        return;
    }
    Bytes row = load_16(block - stride);
    if (mode == MEAN) {
        unsigned left = 0, top = sum_of_bytes(((Halves)row)[0]) + sum_of_bytes(((Halves)row)[1]);
        for (int y = 0; y < 16; y++)
            left += block[y * stride - 1];
        row = (Bytes){0} + mean_of(left, top, 16, neighbours);
    }
    for (int y = 0; y < 16; y++) {
        if (mode == HORIZONTAL)
            row = (Bytes){0} + block[y * stride - 1];
        memcpy(block + y * stride, &row, 16);
    }
}
