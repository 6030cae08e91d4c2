/* Reduces a plane of brightness to a few cells; see grey.py, which has the reference. */
#define Py_LIMITED_API 0x030B0000
#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

enum { MAX_SIZE = 1 << 15, RUN = 16 };

/* Positions count in 1 / cells of a pixel. So a pixel is `cells` long, and a cell `pixels`. */
static int overlap(int pixel, int cell, int pixels, int cells) {
    int start = pixel * cells > cell * pixels ? pixel * cells : cell * pixels;
    int end = (pixel + 1) * cells < (cell + 1) * pixels ? (pixel + 1) * cells : (cell + 1) * pixels;
    return end - start;
}

static void add_line(uint32_t *restrict sums, const uint8_t *restrict line, int count,
                     uint16_t weight) {
    int at = 0;
    for (; at + RUN <= count; at += RUN) /* compilers use vectors for a fixed length */
        for (int i = 0; i < RUN; i++) (sums + at)[i] += (uint32_t)weight * (line + at)[i];
    for (; at < count; at++) sums[at] += (uint32_t)weight * line[at];
}

static void reduce(const Py_buffer *luma, int width, int height, bool full_range, uint32_t *sums,
                   uint8_t *grey) {
    int rows = (int)luma->shape[0], columns = (int)luma->shape[1];
    double black = full_range ? 0 : 16, gain = full_range ? 1 : 255.0 / 219;
    for (int y = 0; y < height; y++) {
        memset(sums, 0, columns * sizeof *sums);
        for (int row = y * rows / height; row * height < (y + 1) * rows; row++)
            add_line(sums, (const uint8_t *)luma->buf + row * luma->strides[0], columns,
                     overlap(row, y, rows, height));
        uint64_t whole = 0, before = 0; /* sums up to pixel `at`, and up to the last cell's end */
        for (int x = 0, at = 0; x < width; x++) {
            int end = (x + 1) * columns;
            while ((at + 1) * width < end) whole += sums[at++];
            uint64_t until = whole * width + (uint64_t)sums[at] * (end - at * width);
            int64_t sum = (int64_t)(until - before);
            before = until;
            double level = ((double)sum / (rows * columns) - black) * gain + 0.5;
            *grey++ = level < 0 ? 0 : level > 255 ? 255 : (uint8_t)level;
        }
    }
}

static bool is_size(Py_ssize_t size) { return size > 0 && size < MAX_SIZE; }

static PyObject *reduce_plane(const Py_buffer *luma, int width, int height, bool full_range) {
    if (luma->ndim != 2 || luma->itemsize != 1 || luma->strides[1] != 1 || !is_size(width) ||
        !is_size(height) || !is_size(luma->shape[0]) || !is_size(luma->shape[1]))
        return PyErr_Format(PyExc_ValueError, "an argument of reduce_luma is out of range");
    uint32_t *sums = PyMem_Malloc(luma->shape[1] * sizeof *sums);
    if (!sums) return PyErr_NoMemory();
    PyObject *grey = PyByteArray_FromStringAndSize(NULL, width * height);
    if (grey) reduce(luma, width, height, full_range, sums, (uint8_t *)PyByteArray_AsString(grey));
    PyMem_Free(sums);
    return grey;
}

static PyObject *reduce_luma(PyObject *Py_UNUSED(module), PyObject *arguments) {
    PyObject *array;
    int width, height, full_range;
    Py_buffer luma;
    if (!PyArg_ParseTuple(arguments, "Oiip", &array, &width, &height, &full_range) ||
        PyObject_GetBuffer(array, &luma, PyBUF_STRIDES) < 0)
        return NULL;
    PyObject *grey = reduce_plane(&luma, width, height, full_range);
    PyBuffer_Release(&luma);
    return grey;
}

static PyMethodDef functions[] = {{"reduce_luma", reduce_luma, METH_VARARGS, NULL}, {0}};
static PyModuleDef definition = {
    PyModuleDef_HEAD_INIT, .m_name = "_grey", .m_size = -1, .m_methods = functions,
};

PyMODINIT_FUNC PyInit__grey(void) {
    PyObject *module = PyModule_Create(&definition);
    /* hatch_build.py defines SOURCE_CRC. */
    if (module && PyModule_AddIntConstant(module, "SOURCE_CRC", SOURCE_CRC) < 0) Py_CLEAR(module);
    return module;
}
