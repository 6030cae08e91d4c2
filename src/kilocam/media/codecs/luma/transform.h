/* Scaling and the inverse transforms: H.264 section 8.5.
 *
 * Blocks are stored column by column. Valid streams keep all values within 16 bits.
 */

#pragma once

#include "machine.h"
#include "tables.h"

enum { QP_COUNT = 52, WEIGHT_COUNT = 16 + 64 };

/* For each coefficient in scan order: 64 times the factor of its level. */
typedef struct {
    int32_t of_4x4[16], of_8x8[64];
} Scales;

typedef struct {
    const uint8_t *weights; /* the scaling lists for intra luma: 4x4, then 8x8 */
    uint64_t known;         /* one bit for each QP whose scales are computed */
    Scales scales[QP_COUNT];
} Quantiser;

static void compute_scales(Scales *scales, const uint8_t *weights, int qp)
{
    for (int i = 0; i < 16; i++) {
        int class = CLASS_4X4[ZIGZAG_4X4[i] / 4 % 2][ZIGZAG_4X4[i] % 2];
        scales->of_4x4[i] = weights[i] * NORM_4X4[qp % 6][class] << (qp / 6 + 2);
    }
    for (int i = 0; i < 64; i++) {
        int class = CLASS_8X8[ZIGZAG_8X8[i] / 8 % 4][ZIGZAG_8X8[i] % 4];
        scales->of_8x8[i] = weights[16 + i] * NORM_8X8[qp % 6][class] << qp / 6;
    }
}

INLINE const Scales *scales_at(Quantiser *quantiser, int qp)
{
    if (!(quantiser->known >> qp & 1))
        compute_scales(quantiser->scales + qp, quantiser->weights, qp);
    quantiser->known |= 1ull << qp;
    return quantiser->scales + qp;
}

INLINE void hadamard(int *v, int step)
{
    int a = v[0] + v[step], b = v[0] - v[step];
    int c = v[2 * step] + v[3 * step], d = v[2 * step] - v[3 * step];
    v[0] = a + c, v[step] = a - c, v[2 * step] = b - d, v[3 * step] = b + d;
}

/* Section 8.5.10: turn the DC levels of a macroblock into the first coefficient of each block. */
INLINE void spread_dc(const int16_t *levels, const Scales *scales, int16_t *coefficients)
{
    int values[16];
    for (int i = 0; i < 16; i++)
        values[i] = levels[i];
    for (int i = 0; i < 4; i++)
        hadamard(values + i, 4);
    for (int i = 0; i < 4; i++)
        hadamard(values + 4 * i, 1);
    for (int block = 0; block < 16; block++) {
        int value = values[4 * BLOCK_X[block] + BLOCK_Y[block]];
        coefficients[16 * block] = (int16_t)((value * scales->of_4x4[0] + 128) >> 8);
    }
}

INLINE Shorts upper_half(Shorts a) { return (Shorts)(Halves){((Halves)a)[1], ((Halves)a)[1]}; }
INLINE Shorts lower_halves(Shorts a, Shorts b)
{
    return (Shorts)(Halves){((Halves)a)[0], ((Halves)b)[0]};
}

/* Section 8.5.12.2, in one direction. Each argument has two lines; results are in lower halves. */
INLINE void transform_4(Shorts first, Shorts second, Shorts *out)
{
    Shorts v1 = upper_half(first), v3 = upper_half(second);
    Shorts a = first + second, b = first - second, c = (v1 >> 1) - v3, d = v1 + (v3 >> 1);
    out[0] = a + d, out[1] = b + c, out[2] = b - c, out[3] = a - d;
}

/* Add the residual of a block to its 16 pixels, and set its coefficients to zero. */
INLINE Bytes add_4x4(Bytes pixels, int16_t *coefficients)
{
    Shorts v[4], rounding = {32};
    transform_4((Shorts)load_16(coefficients) + rounding, (Shorts)load_16(coefficients + 8), v);
    memset(coefficients, 0, 16 * sizeof *coefficients);
    Shorts even = zip_low(v[0], v[2]), odd = zip_low(v[1], v[3]);
    transform_4(zip_low(even, odd), zip_high(even, odd), v);
    return clip_to_bytes(widen_low(pixels) + (lower_halves(v[0], v[1]) >> 6),
                         widen_high(pixels) + (lower_halves(v[2], v[3]) >> 6));
}

/* Section 8.5.13, in one direction. */
INLINE void transform_8(Shorts *v)
{
    Shorts e0 = v[0] + v[4], e2 = v[0] - v[4], e4 = (v[2] >> 1) - v[6], e6 = v[2] + (v[6] >> 1);
    Shorts e1 = v[5] - v[3] - v[7] - (v[7] >> 1), e3 = v[1] + v[7] - v[3] - (v[3] >> 1);
    Shorts e5 = v[7] - v[1] + v[5] + (v[5] >> 1), e7 = v[3] + v[5] + v[1] + (v[1] >> 1);
    Shorts f0 = e0 + e6, f2 = e2 + e4, f4 = e2 - e4, f6 = e0 - e6;
    Shorts f1 = e1 + (e7 >> 2), f3 = e3 + (e5 >> 2), f5 = (e3 >> 2) - e5, f7 = e7 - (e1 >> 2);
    v[0] = f0 + f7, v[1] = f2 + f5, v[2] = f4 + f3, v[3] = f6 + f1;
    v[4] = f6 - f1, v[5] = f4 - f3, v[6] = f2 - f5, v[7] = f0 - f7;
}

/* Three of these transpose 8x8 values. */
INLINE void interleave(const Shorts *in, Shorts *out)
{
#pragma GCC unroll 4
    for (int i = 0; i < 4; i++) {
        out[2 * i] = zip_low(in[i], in[i + 4]);
        out[2 * i + 1] = zip_high(in[i], in[i + 4]);
    }
}

/* Add the residual of a block to its four pairs of rows, and set its coefficients to zero. */
INLINE void add_8x8(Bytes *pixels, int16_t *coefficients)
{
    Shorts columns[8], rows[8], zero = {0}, rounding = {32};
#pragma GCC unroll 8
    for (int i = 0; i < 8; i++) {
        columns[i] = (Shorts)load_16(coefficients + 8 * i);
        memcpy(coefficients + 8 * i, &zero, sizeof zero);
    }
    columns[0] += rounding;
    transform_8(columns);
    interleave(columns, rows);
    interleave(rows, columns);
    interleave(columns, rows);
    transform_8(rows);
#pragma GCC unroll 4
    for (int i = 0; i < 4; i++)
        pixels[i] = clip_to_bytes(widen_low(pixels[i]) + (rows[2 * i] >> 6),
                                  widen_high(pixels[i]) + (rows[2 * i + 1] >> 6));
}
