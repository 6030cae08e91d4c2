/* What each key frame needs: `compare_cells` and `fit_light` of motion_detection.py,
 * `measure_blocks` of pixel_blocks.py and `count_colours` of colours.py. On arrays this small, numpy
 * spends most of its time between the operations.
 *
 * The Python functions are the reference, and the names here are their names. Change both together:
 * tests/property/analysis/detection/test_pixel_loops.py compares them bit by bit.
 */
#include "../../core/compiled.h"
#include <math.h>

/* ---- Motion detection ---- */

enum { WIDTH = 96, HEIGHT = 54, CELLS = WIDTH * HEIGHT, NEIGHBOURS = 3, FIXED = 256 };
static const float NOISE_FLOOR = 1.5f, SIGMAS = 4, MIN_STEP = 6;

static float larger(float a, float b) { return a > b ? a : b; }

typedef int16_t Shorts __attribute__((vector_size(16)));
enum { LANES = 8, BIAS = 1 << 15 };

/* Vectors compare only signed numbers, so a key is its value less BIAS. */
static int count_below(const int16_t *keys, int16_t limit) {
    Shorts counts[4] = {{0}}, some;
    for (int i = 0; i < CELLS; i += 4 * LANES) {
#pragma GCC unroll 4
        for (int n = 0; n < 4; n++) {
            memcpy(&some, keys + i + n * LANES, sizeof some);
            counts[n] -= some < limit;
        }
    }
    Shorts all = counts[0] + counts[1] + counts[2] + counts[3];
    int count = 0;
    for (int lane = 0; lane < LANES; lane++) count += all[lane];
    return count;
}

/* Finds the upper median of values below 2^bits, bit by bit. That is faster than a histogram. */
static int median_of_keys(const int16_t *keys, int bits) {
    int value = 0;
    for (int bit = 1 << (bits - 1); bit; bit >>= 1)
        value += count_below(keys, (int16_t)(value + bit - BIAS)) <= CELLS / 2 ? bit : 0;
    return value;
}

/* Floats without a sign have the order of their bits: first the upper half, then the lower. */
static float median_of_positives(const float *cells) {
    int32_t bits[CELLS];
    int16_t keys[CELLS];
    memcpy(bits, cells, sizeof bits);
    for (int i = 0; i < CELLS; i++) keys[i] = (int16_t)((bits[i] >> 16) - BIAS);
    int32_t found = median_of_keys(keys, 15) << 16;
    for (int i = 0; i < CELLS; i++) {
        int32_t above = bits[i] - found;
        keys[i] = (int16_t)((above < 0 ? 0 : above > UINT16_MAX ? UINT16_MAX : above) - BIAS);
    }
    found += median_of_keys(keys, 16);
    float value;
    memcpy(&value, &found, sizeof value);
    return value;
}

static void fit_light(const uint16_t *mean, const uint8_t *now, float *restrict fitted) {
    float x[CELLS], y[CELLS], deviation[CELLS];
    int16_t keys[CELLS];
    for (int i = 0; i < CELLS; i++) keys[i] = (int16_t)(mean[i] - BIAS);
    float middle = (float)median_of_keys(keys, 16) / FIXED;
    for (int i = 0; i < CELLS; i++) keys[i] = (int16_t)(now[i] - BIAS);
    float offset = (float)median_of_keys(keys, 8) - middle;
    for (int i = 0; i < CELLS; i++) x[i] = (float)mean[i] / FIXED - middle, y[i] = now[i] - middle;
    for (int i = 0; i < CELLS; i++) fitted[i] = x[i] + offset;
    int fixed_middle = (int)(middle * FIXED);
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i < CELLS; i++) deviation[i] = fabsf(y[i] - fitted[i]);
        float limit = larger((float)(median_of_positives(deviation) * 3.0), 2);
        int64_t inside = 0, sum_x = 0, sum_y = 0, sum_xx = 0, sum_xy = 0; /* in fixed point */
        for (int i = 0; i < CELLS; i++) {
            if (deviation[i] > limit) continue;
            int64_t a = mean[i] - fixed_middle, b = now[i] * FIXED - fixed_middle;
            inside++, sum_x += a, sum_y += b, sum_xx += a * a, sum_xy += a * b;
        }
        double count = (double)inside * FIXED, x_mean = sum_x / count, y_mean = sum_y / count;
        double spread = sum_xx / (count * FIXED) - x_mean * x_mean;
        double gain = sum_xy / (count * FIXED) - x_mean * y_mean;
        gain = spread > 4 ? fmin(fmax(gain / spread, 0.4), 2.5) : 1;
        float factor = (float)gain;
        offset = (float)(y_mean - gain * x_mean);
        for (int i = 0; i < CELLS; i++) fitted[i] = x[i] * factor + offset;
    }
    for (int i = 0; i < CELLS; i++) fitted[i] += middle;
}

static void remove_speckles(uint8_t *mask) {
    uint8_t padded[HEIGHT + 2][WIDTH + 2] = {{0}};
    for (int row = 0; row < HEIGHT; row++) memcpy(&padded[row + 1][1], &mask[row * WIDTH], WIDTH);
    for (int row = 0; row < HEIGHT; row++) {
        const uint8_t *a = padded[row], *b = padded[row + 1], *c = padded[row + 2];
        for (int i = 0; i < WIDTH; i++) {
            uint8_t around = a[i] + a[i + 1] + a[i + 2] + b[i] + b[i + 1] + b[i + 2] + c[i] +
                             c[i + 1] + c[i + 2];
            mask[row * WIDTH + i] &= around >= NEIGHBOURS;
        }
    }
}

static uint16_t to_fixed(float value) {
    int fixed = (int)(value * FIXED + 0.5f);
    return fixed < 0 ? 0 : fixed > UINT16_MAX ? UINT16_MAX : fixed;
}

static bool is_rate(float value) { return value >= 0 && value <= 1; }

static PyObject *compare_cells(PyObject *Py_UNUSED(module), PyObject *arguments) {
    const uint8_t *stored, *grey;
    Py_ssize_t stored_size, now_size;
    float slow, normal;
    if (!PyArg_ParseTuple(arguments, "y#y#ff", &stored, &stored_size, &grey, &now_size, &slow,
                          &normal))
        return NULL;
    uint16_t cells[2 * CELLS], *mean = cells, *noise = cells + CELLS;
    if (stored_size != sizeof cells || now_size != CELLS || !is_rate(slow) || !is_rate(normal))
        return PyErr_Format(PyExc_ValueError, "an argument of compare_cells is out of range");
    uint8_t now[CELLS]; /* the compiler uses vectors only for arrays that cannot overlap */
    memcpy(now, grey, sizeof now);
    memcpy(cells, stored, sizeof cells);
    float fitted[CELLS];
    fit_light(mean, now, fitted);
    uint8_t mask[CELLS];
    for (int i = 0; i < CELLS; i++) {
        float deviation = fabsf(now[i] - fitted[i]);
        mask[i] = (deviation > SIGMAS * ((float)noise[i] / FIXED)) & (deviation > MIN_STEP);
    }
    remove_speckles(mask);
    for (int i = 0; i < CELLS; i++) {
        float step = now[i] - fitted[i], usual = (float)noise[i] / FIXED;
        float changed = mask[i], unchanged = 1 - mask[i];
        mean[i] = to_fixed(fitted[i] + (changed * slow + unchanged * normal) * step);
        uint16_t next = to_fixed(usual + unchanged * normal * (fabsf(step) - usual));
        noise[i] = next > to_fixed(NOISE_FLOOR) ? next : to_fixed(NOISE_FLOOR);
    }
    return Py_BuildValue("y#y#", mask, (Py_ssize_t)CELLS, cells, stored_size);
}

static PyObject *fit_light_for_python(PyObject *Py_UNUSED(module), PyObject *arguments) {
    const uint8_t *stored, *now;
    Py_ssize_t stored_size, now_size;
    if (!PyArg_ParseTuple(arguments, "y#y#", &stored, &stored_size, &now, &now_size)) return NULL;
    uint16_t mean[CELLS];
    if (stored_size != 2 * sizeof mean || now_size != CELLS)
        return PyErr_Format(PyExc_ValueError, "an argument of fit_light is out of range");
    memcpy(mean, stored, sizeof mean);
    float fitted[CELLS];
    fit_light(mean, now, fitted);
    return PyBytes_FromStringAndSize((const char *)fitted, sizeof fitted);
}

/* ---- Blocks of unscaled pixels ---- */

enum { BLOCK = 8 };
static const uint64_t MIXER = 0x9E3779B97F4A7C15u;

static void measure_block(const uint8_t *pixels, Py_ssize_t stride, char *digest, char *contrast) {
    uint8_t block[BLOCK * BLOCK], darkest = UINT8_MAX, brightest = 0;
    uint64_t lines[BLOCK], sum = 0;
    for (int row = 0; row < BLOCK; row++) memcpy(&lines[row], pixels + row * stride, BLOCK);
    for (int row = 0; row < BLOCK; row++) sum += (2 * row + 1) * MIXER * lines[row];
    memcpy(block, lines, sizeof block);
    for (int i = 0; i < BLOCK * BLOCK; i++) {
        darkest = block[i] < darkest ? block[i] : darkest;
        brightest = block[i] > brightest ? block[i] : brightest;
    }
    memcpy(digest, &sum, sizeof sum);
    *contrast = (char)(brightest - darkest);
}

static PyObject *measure_plane(const Py_buffer *luma, Py_ssize_t down, Py_ssize_t across) {
    if (luma->ndim != 2 || luma->itemsize != 1 || luma->strides[1] != 1 || down < 1 || across < 1)
        return PyErr_Format(PyExc_ValueError, "an argument of measure_blocks is out of range");
    Py_ssize_t rows = (luma->shape[0] / BLOCK + down - 1) / down, stride = luma->strides[0];
    Py_ssize_t columns = (luma->shape[1] / BLOCK + across - 1) / across, count = rows * columns;
    char *digests = PyMem_Malloc(count * (BLOCK + 1));
    if (!digests) return PyErr_NoMemory();
    char *contrasts = digests + count * BLOCK;
    for (Py_ssize_t row = 0, n = 0; row < rows; row++) {
        const uint8_t *line = (const uint8_t *)luma->buf + row * down * BLOCK * stride;
        for (Py_ssize_t column = 0; column < columns; column++, n++)
            measure_block(line + column * across * BLOCK, stride, digests + n * BLOCK, contrasts + n);
    }
    PyObject *result = Py_BuildValue("y#y#", digests, count * BLOCK, contrasts, count);
    PyMem_Free(digests);
    return result;
}

static PyObject *measure_blocks(PyObject *Py_UNUSED(module), PyObject *arguments) {
    PyObject *array;
    int down, across;
    Py_buffer luma;
    if (!PyArg_ParseTuple(arguments, "Oii", &array, &down, &across) ||
        PyObject_GetBuffer(array, &luma, PyBUF_STRIDES) < 0)
        return NULL;
    PyObject *result = measure_plane(&luma, down, across);
    PyBuffer_Release(&luma);
    return result;
}

/* ---- Colours ---- */

enum { COLOUR_COUNT = 11, DROPPED_BITS = 3, TABLE_SIZE = 1 << 15 };

static PyObject *count_in_part(const Py_buffer *part, const uint8_t *table, Py_ssize_t table_size) {
    if (part->ndim != 3 || part->itemsize != 1 || part->shape[2] != 3 || table_size != TABLE_SIZE)
        return PyErr_Format(PyExc_ValueError, "an argument of count_colours is out of range");
    const Py_ssize_t *steps = part->strides;
    long counts[UINT8_MAX + 1] = {0};
    for (Py_ssize_t row = 0; row < part->shape[0]; row++)
        for (Py_ssize_t column = 0; column < part->shape[1]; column++) {
            const uint8_t *at = (const uint8_t *)part->buf + row * steps[0] + column * steps[1];
            int red = at[0] >> DROPPED_BITS, green = at[steps[2]] >> DROPPED_BITS;
            counts[table[red << 10 | green << 5 | at[2 * steps[2]] >> DROPPED_BITS]]++;
        }
    PyObject *list = PyList_New(COLOUR_COUNT);
    for (int i = 0; list && i < COLOUR_COUNT; i++) {
        PyObject *count = PyLong_FromLong(counts[i]);
        if (!count || PyList_SetItem(list, i, count) < 0) Py_CLEAR(list);
    }
    return list;
}

static PyObject *count_colours(PyObject *Py_UNUSED(module), PyObject *arguments) {
    PyObject *array;
    const uint8_t *table;
    Py_ssize_t table_size;
    Py_buffer part;
    if (!PyArg_ParseTuple(arguments, "Oy#", &array, &table, &table_size) ||
        PyObject_GetBuffer(array, &part, PyBUF_STRIDES) < 0)
        return NULL;
    PyObject *result = count_in_part(&part, table, table_size);
    PyBuffer_Release(&part);
    return result;
}

static PyMethodDef functions[] = {
    {"compare_cells", compare_cells, METH_VARARGS, NULL},
    {"fit_light", fit_light_for_python, METH_VARARGS, NULL},
    {"count_colours", count_colours, METH_VARARGS, NULL},
    {"measure_blocks", measure_blocks, METH_VARARGS, NULL},
    {0},
};
static PyModuleDef definition = {
    PyModuleDef_HEAD_INIT, .m_name = "_pixel_loops", .m_size = -1, .m_methods = functions,
};

PyMODINIT_FUNC PyInit__pixel_loops(void) { return new_module(&definition); }
