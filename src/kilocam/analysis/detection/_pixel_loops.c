/* What each key frame needs: `compare_cells` of motion_detection.py and `measure_blocks` of
 * pixel_blocks.py. On arrays this small, numpy spends most of its time between the operations.
 *
 * The Python functions are the reference, and the names here are their names. Change both together:
 * tests/property/analysis/test_pixel_loops.py compares them bit by bit.
 */
#define Py_LIMITED_API 0x030B0000
#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <math.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* ---- Motion detection ---- */

enum { WIDTH = 96, HEIGHT = 54, CELLS = WIDTH * HEIGHT, NEIGHBOURS = 3, FIXED = 256 };
static const float NOISE_FLOOR = 1.5f, SIGMAS = 4, MIN_STEP = 6;

static float larger(float a, float b) { return a > b ? a : b; }

/* Changes the bits of a float so that they have its order, as a number without a sign. */
static uint32_t to_key(float value) {
    uint32_t bits;
    memcpy(&bits, &value, sizeof bits);
    return bits ^ (-(bits >> 31) | 0x80000000u);
}

static float from_key(uint32_t key) {
    uint32_t bits = key ^ (((key >> 31) - 1) | 0x80000000u);
    float value;
    memcpy(&value, &bits, sizeof value);
    return value;
}

/* Finds the upper median digit by digit; each round keeps the values with that digit. */
static float median(const float *cells) {
    enum { BITS = 11, DIGITS = 1 << BITS };
    uint32_t keys[CELLS];
    for (int i = 0; i < CELLS; i++) keys[i] = to_key(cells[i]);
    int count = CELLS, rank = CELLS / 2;
    for (int skipped = 0; skipped < 32; skipped += BITS) {
        uint16_t many[DIGITS] = {0};
        for (int i = 0; i < count; i++) many[keys[i] << skipped >> (32 - BITS)]++;
        uint32_t digit = 0;
        while (rank >= many[digit]) rank -= many[digit++];
        int kept = 0;
        for (int i = 0; i < count; i++) {
            keys[kept] = keys[i];
            kept += keys[i] << skipped >> (32 - BITS) == digit;
        }
        count = kept;
    }
    return from_key(keys[0]);
}

static void fit_light(const uint16_t *mean, const uint8_t *now, float *restrict fitted) {
    float x[CELLS], y[CELLS], deviation[CELLS];
    for (int i = 0; i < CELLS; i++) x[i] = (float)mean[i] / FIXED;
    float middle = median(x);
    for (int i = 0; i < CELLS; i++) x[i] -= middle, y[i] = now[i] - middle;
    float offset = median(y);
    for (int i = 0; i < CELLS; i++) fitted[i] = x[i] + offset;
    int fixed_middle = (int)(middle * FIXED);
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i < CELLS; i++) deviation[i] = fabsf(y[i] - fitted[i]);
        float limit = larger((float)(median(deviation) * 3.0), 2);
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
    const uint8_t *stored, *now;
    Py_ssize_t stored_size, now_size;
    float slow, normal;
    if (!PyArg_ParseTuple(arguments, "y#y#ff", &stored, &stored_size, &now, &now_size, &slow,
                          &normal))
        return NULL;
    uint16_t cells[2 * CELLS], *mean = cells, *noise = cells + CELLS;
    if (stored_size != sizeof cells || now_size != CELLS || !is_rate(slow) || !is_rate(normal))
        return PyErr_Format(PyExc_ValueError, "an argument of compare_cells is out of range");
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

static PyMethodDef functions[] = {
    {"compare_cells", compare_cells, METH_VARARGS, NULL},
    {"measure_blocks", measure_blocks, METH_VARARGS, NULL},
    {0},
};
static PyModuleDef definition = {
    PyModuleDef_HEAD_INIT, .m_name = "_pixel_loops", .m_size = -1, .m_methods = functions,
};

PyMODINIT_FUNC PyInit__pixel_loops(void) {
    PyObject *module = PyModule_Create(&definition);
    /* hatch_build.py defines SOURCE_CRC. */
    if (module && PyModule_AddIntConstant(module, "SOURCE_CRC", SOURCE_CRC) < 0) Py_CLEAR(module);
    return module;
}
