/* What the checks of health measure in each analysed picture. On arrays this small, numpy spends
 * most of its time between the operations.
 *
 * The functions of the same names in features.py and frozen_picture.py are the reference. Change
 * both together: tests/property/analysis/test_picture_measures.py compares them.
 */
#include "../../core/compiled.h"
#include <math.h>
#include <stdlib.h>

enum { WIDTH = 96, HEIGHT = 54, OVERLAY_ROWS = 8, INNER_ROWS = HEIGHT - 2 * OVERLAY_ROWS };
enum { ROWS = INNER_ROWS / 2, COLUMNS = WIDTH / 2, CELLS = ROWS * COLUMNS };
enum { EDGE_ROWS = ROWS - 1, EDGE_COLUMNS = WIDTH - 2, EDGES = EDGE_ROWS * EDGE_COLUMNS };
enum { MAX_CURVATURE = 4 * 4 * 255, DIGEST = 8, LANES = 4 };

static PyObject *wrong_size(void) {
    PyErr_SetString(PyExc_ValueError, "a picture or its blocks have a wrong size");
    return NULL;
}

/* A cell is the sum of four pixels. */
static double detail_of(int16_t cells[ROWS][COLUMNS]) {
    uint16_t many[MAX_CURVATURE + 1] = {0};
    for (int y = 1; y < ROWS - 1; y++)
        for (int x = 1; x < COLUMNS - 1; x++) {
            int around = cells[y][x - 1] + cells[y][x + 1] + cells[y - 1][x] + cells[y + 1][x];
            many[abs(around - 4 * cells[y][x])]++;
        }
    int rank = (ROWS - 2) * (COLUMNS - 2) * 9 / 10, curvature = 0;
    while (rank >= many[curvature]) rank -= many[curvature++];
    return curvature / 4.0;
}

/* Subtracts the mean; returns the sum of squares. Several sums at once do not wait for each other. */
static double centre(float values[EDGES]) {
    _Static_assert(EDGES % LANES == 0, "no value is left over");
    float sums[LANES] = {0}, squares[LANES] = {0};
    for (int i = 0; i < EDGES; i += LANES)
        for (int k = 0; k < LANES; k++) sums[k] += values[i + k];
    float mean = (sums[0] + sums[1] + sums[2] + sums[3]) / EDGES;
    for (int i = 0; i < EDGES; i++) values[i] -= mean;
    for (int i = 0; i < EDGES; i += LANES)
        for (int k = 0; k < LANES; k++) squares[k] += values[i + k] * values[i + k];
    return (double)squares[0] + squares[1] + squares[2] + squares[3];
}

static void edges_of(const uint8_t *inner, double detail, float edges[2 * EDGES]) {
    float least = (float)(0.25 + detail / 8 * (detail / 8)), across[EDGES], down[EDGES];
    for (int y = 0, i = 0; y < EDGE_ROWS; y++) {
        const uint8_t *middle = inner + (2 * y + 1) * WIDTH + 1;
        for (int x = 0; x < EDGE_COLUMNS; x++, i++) {
            across[i] = middle[x + 1] - middle[x - 1];
            down[i] = middle[x + WIDTH] - middle[x - WIDTH];
        }
    }
    for (int i = 0; i < EDGES; i++) {
        float across_2 = across[i] * across[i], down_2 = down[i] * down[i];
        float strength = across_2 + down_2 + least;
        edges[i] = (across_2 - down_2) / strength;
        edges[EDGES + i] = 2 * across[i] * down[i] / strength;
    }
    double squares = centre(edges) + centre(edges + EDGES);
    float scale = (float)(1 / fmax(sqrt(squares), 1e-6));
    for (int i = 0; i < 2 * EDGES; i++) edges[i] *= scale;
}

static PyObject *measure_grey(PyObject *Py_UNUSED(module), PyObject *arguments) {
    const uint8_t *grey;
    Py_ssize_t size;
    if (!PyArg_ParseTuple(arguments, "y#", &grey, &size)) return NULL;
    if (size != WIDTH * HEIGHT) return wrong_size();
    const uint8_t *inner = grey + OVERLAY_ROWS * WIDTH;
    int16_t cells[ROWS][COLUMNS];
    int64_t sum = 0, squares = 0, peak = 0;
    for (int y = 0; y < ROWS; y++)
        for (int x = 0; x < COLUMNS; x++) {
            const uint8_t *at = inner + 2 * y * WIDTH + 2 * x;
            int cell = cells[y][x] = at[0] + at[1] + at[WIDTH] + at[WIDTH + 1];
            sum += cell, squares += cell * cell, peak = cell > peak ? cell : peak;
        }
    double spread = sqrt((double)(squares * CELLS - sum * sum)) / CELLS / 4;
    double detail = detail_of(cells);
    float edges[2 * EDGES];
    edges_of(inner, detail, edges);
    return Py_BuildValue("ddddy#", sum / 4.0 / CELLS, peak / 4.0, spread, detail,
                         (const char *)edges, (Py_ssize_t)sizeof edges);
}

static double product_of(const float *one, const float *other) {
    enum { SUMS = 2 * LANES };
    float sums[SUMS] = {0};
    for (int i = 0; i < 2 * EDGES; i += SUMS)
        for (int k = 0; k < SUMS; k++) sums[k] += one[i + k] * other[i + k];
    double product = 0;
    for (int k = 0; k < SUMS; k++) product += sums[k];
    return product;
}

static int are_edges(const char *bytes, Py_ssize_t size) {
    return size == sizeof(float[2 * EDGES]) && (uintptr_t)bytes % _Alignof(float) == 0;
}

static PyObject *multiply_edges(PyObject *Py_UNUSED(module), PyObject *arguments) {
    const char *one, *other;
    Py_ssize_t one_size, other_size;
    if (!PyArg_ParseTuple(arguments, "y#y#", &one, &one_size, &other, &other_size)) return NULL;
    if (!are_edges(one, one_size) || !are_edges(other, other_size)) return wrong_size();
    return PyFloat_FromDouble(product_of((const float *)one, (const float *)other));
}

static PyObject *blend_edges(PyObject *Py_UNUSED(module), PyObject *arguments) {
    const char *usual, *new;
    Py_ssize_t usual_size, new_size;
    float rate, edges[2 * EDGES];
    if (!PyArg_ParseTuple(arguments, "y#y#f", &usual, &usual_size, &new, &new_size, &rate))
        return NULL;
    if (!are_edges(usual, usual_size) || !are_edges(new, new_size)) return wrong_size();
    const float *one = (const float *)usual, *other = (const float *)new;
    for (int i = 0; i < 2 * EDGES; i++) edges[i] = one[i] + rate * (other[i] - one[i]);
    float scale = (float)(1 / fmax(sqrt(product_of(edges, edges)), 1e-6));
    for (int i = 0; i < 2 * EDGES; i++) edges[i] *= scale;
    return PyBytes_FromStringAndSize((const char *)edges, sizeof edges);
}

static PyObject *count_changed(PyObject *Py_UNUSED(module), PyObject *arguments) {
    const uint8_t *before, *now;
    Py_ssize_t before_size, size;
    unsigned char step;
    if (!PyArg_ParseTuple(arguments, "y#y#b", &before, &before_size, &now, &size, &step)) return NULL;
    if (before_size != WIDTH * HEIGHT || size != WIDTH * HEIGHT) return wrong_size();
    int inside = 0, all = 0;
    for (int y = 0; y < HEIGHT; y++, before += WIDTH, now += WIDTH) {
        uint8_t changed = 0;
        for (int x = 0; x < WIDTH; x++) changed += abs(before[x] - now[x]) >= step;
        all += changed;
        if (y >= OVERLAY_ROWS && y < HEIGHT - OVERLAY_ROWS) inside += changed;
    }
    return Py_BuildValue("ii", inside, all);
}

static PyObject *count_equal(PyObject *Py_UNUSED(module), PyObject *arguments) {
    const char *digests, *earlier;
    const uint8_t *contrasts;
    Py_ssize_t digests_size, blocks, earlier_size;
    int least;
    if (!PyArg_ParseTuple(arguments, "y#y#y#i", &digests, &digests_size, &contrasts, &blocks,
                          &earlier, &earlier_size, &least))
        return NULL;
    if (!blocks || digests_size != blocks * DIGEST || earlier_size % digests_size)
        return wrong_size();
    Py_ssize_t sum = 0, textured = 0, pictures = earlier_size / digests_size;
    for (Py_ssize_t i = 0; i < blocks; i++) sum += contrasts[i];
    if (sum / blocks > least) least = (int)(sum / blocks);
    for (Py_ssize_t i = 0; i < blocks; i++) textured += contrasts[i] >= least;
    PyObject *counts = PyList_New(pictures);
    for (Py_ssize_t n = 0; counts && n < pictures; n++, earlier += digests_size) {
        Py_ssize_t equal = 0;
        for (Py_ssize_t i = 0; i < blocks; i++)
            equal += (contrasts[i] >= least) &
                     !memcmp(digests + i * DIGEST, earlier + i * DIGEST, DIGEST);
        PyObject *count = PyLong_FromSsize_t(equal);
        if (!count || PyList_SetItem(counts, n, count) < 0) Py_CLEAR(counts);
    }
    return counts ? Py_BuildValue("nN", textured, counts) : NULL;
}

static PyObject *strongest_contrast(PyObject *Py_UNUSED(module), PyObject *arguments) {
    const uint8_t *contrasts;
    Py_ssize_t blocks, many[256] = {0}, sum = 0;
    if (!PyArg_ParseTuple(arguments, "y#", &contrasts, &blocks)) return NULL;
    if (!blocks) return wrong_size();
    for (Py_ssize_t i = 0; i < blocks; i++) many[contrasts[i]]++;
    Py_ssize_t wanted = blocks - blocks * 4 / 5;
    for (Py_ssize_t contrast = 255, left = wanted; left; contrast--) {
        Py_ssize_t taken = many[contrast] < left ? many[contrast] : left;
        sum += taken * contrast, left -= taken;
    }
    return PyFloat_FromDouble((double)sum / wanted);
}

static PyMethodDef functions[] = {
    {"measure_grey", measure_grey, METH_VARARGS, NULL},
    {"multiply_edges", multiply_edges, METH_VARARGS, NULL},
    {"blend_edges", blend_edges, METH_VARARGS, NULL},
    {"count_changed", count_changed, METH_VARARGS, NULL},
    {"count_equal", count_equal, METH_VARARGS, NULL},
    {"strongest_contrast", strongest_contrast, METH_VARARGS, NULL},
    {0},
};
static PyModuleDef definition = {
    PyModuleDef_HEAD_INIT, .m_name = "_picture_measures", .m_size = -1, .m_methods = functions,
};

PyMODINIT_FUNC PyInit__picture_measures(void) { return new_module(&definition); }
